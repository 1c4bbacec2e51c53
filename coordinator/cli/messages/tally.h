/* Counts the outcomes of a bulk command: progress on stderr, totals on stdout. */
#ifndef LEASE_CLI_TALLY_H
#define LEASE_CLI_TALLY_H

#include "common/lease.h"
#include "coordinator/cli/cli.h"

struct tally {
    struct cli *cli;
    size_t expected; /* 0: unknown */
    size_t total, counts[LEASE_OUTCOME_COUNT];
    int64_t reported_us;
};

void tally_add(struct tally *tally, enum lease_outcome outcome, size_t count);
/* Adds one by its name. Fails for an outcome that this version does not know. */
bool tally_add_named(struct tally *tally, const char *outcome, struct error *error) MUST_USE;
/* Prints a row for each outcome that occurred. CLI_NO if one of them is a refusal. */
enum cli_exit tally_print(const struct tally *tally);

#endif

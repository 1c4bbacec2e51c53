/* Reports on a terminal: what ls, show, timeline and dlq ls have in common. */
#ifndef LEASE_CLI_LISTING_H
#define LEASE_CLI_LISTING_H

#include "coordinator/cli/cli.h"
#include "coordinator/report/report.h"

/* What no query can tell. `values` are a row's, in the order of the columns; what is put there must live until the next row. */
struct listing_fill {
    void (*fill)(void *context, const char **values);
    void *context;
};

struct listing {
    const struct report *report;
    const char *nothing; /* said on stderr when there is no row */
    const struct listing_fill *fill; /* NULL: the query tells all */
};

/* Asks with texts, one for each parameter of the report (NULL: not asked for), and prints up to --limit rows. CLI_YES, also when
 * nothing was found: an empty list is an answer. */
enum cli_exit listing_run(struct cli *cli, const struct listing *listing, const char *const *parameters);

/* The same, after rows from elsewhere: `first` has `first_count` times a value for each column. Such a row replaces
 * those of the report that have the same first two values. */
enum cli_exit listing_run_after(struct cli *cli, const struct listing *listing, const char *const *parameters,
                                const char *const *first, size_t first_count);

/* One row, upright. *ret_found is false when there is none. */
bool listing_show(struct cli *cli, const struct listing *listing, const char *const *parameters, bool *ret_found,
                  struct error *error) MUST_USE;

/* "kind/id" at its first slash; the parts are copied. */
enum { LISTING_NAME_SIZE = 256 };
bool listing_split_lease(const char *text, char ret_kind[static LISTING_NAME_SIZE], const char **ret_id,
                         struct error *error) MUST_USE;

#endif

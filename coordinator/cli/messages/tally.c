/* Outcome counts; see tally.h. */
#include "coordinator/cli/messages/tally.h"

#include "common/clock.h"

#include <string.h>

enum { PROGRESS_US = 2000000 };

void tally_add(struct tally *tally, enum lease_outcome outcome, size_t count) {
    int64_t now_us = clock_monotonic_us();
    tally->counts[outcome] += count;
    tally->total += count;
    if (tally->reported_us == 0)
        tally->reported_us = now_us;
    if (now_us - tally->reported_us < PROGRESS_US)
        return;
    tally->reported_us = now_us;
    if (tally->expected > 0)
        cli_note(tally->cli, "%zu of %zu processed", tally->total, tally->expected);
    else
        cli_note(tally->cli, "%zu processed", tally->total);
}

bool tally_add_named(struct tally *tally, const char *outcome, struct error *error) {
    enum lease_outcome known;
    if (outcome == NULL || !lease_outcome_parse(outcome, strlen(outcome), &known))
        return error_set(error, ERROR_FATAL, "outcome", "a result has an unknown outcome: upgrade leasectl");
    tally_add(tally, known, 1);
    return true;
}

enum cli_exit tally_print(const struct tally *tally) {
    static const struct output_column columns[] = {
        {"outcome", "OUTCOME", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"count", "COUNT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    };
    const struct cli *cli = tally->cli;
    enum cli_exit code = CLI_YES;
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof columns[0]);
    for (enum lease_outcome outcome = 0; outcome < LEASE_OUTCOME_COUNT; outcome++) {
        char count[24];
        if (tally->counts[outcome] == 0)
            continue;
        snprintf(count, sizeof count, "%zu", tally->counts[outcome]);
        output_row(&output, (const char *const[]){lease_outcome_name(outcome), count});
        if (lease_outcome_is_refusal(outcome))
            code = CLI_NO;
    }
    output_end(&output);
    return code;
}

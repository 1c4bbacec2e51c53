/* Dead letters as operators choose them on a command line, and what they do with them, one by one: 'leasectl dlq'. */
#ifndef LEASE_CLI_LETTERS_H
#define LEASE_CLI_LETTERS_H

#include "coordinator/cli/cli.h"
#include "coordinator/report/report.h"

/* The columns of report_dead_letters, in their order. */
enum {
    LETTER_NUMBER, LETTER_AT, LETTER_REASON, LETTER_DETAIL, LETTER_TOPIC, LETTER_PARTITION, LETTER_OFFSET, LETTER_BYTES,
    LETTER_STATE, LETTER_ACTOR, LETTER_WHY, LETTER_ACTED_AT, LETTER_ACTS, LETTER_COLUMNS
};

/* What the report is asked with: its parameters in their order, borrowed but for the numbers. */
enum { LETTERS_REASON, LETTERS_TOPIC, LETTERS_STATE, LETTERS_SINCE, LETTERS_UNTIL, LETTERS_NUMBERS, LETTERS_PARAMETERS };

#define LETTERS_TIMES                                                                                                  \
    {"since", 0, "WHEN", "only since this age or time, such as 2h or 2026-10-01T08:00:00Z"},                         \
        {"until", 0, "WHEN", "only before this age or time"}

/* Reads --code, --topic, --since and --until, and the words as numbers into `numbers`. The rest is the caller's. */
bool letters_read_filters(const struct arguments *arguments, struct buf *numbers, const char *ret_parameters[static LETTERS_PARAMETERS],
                          struct error *error) MUST_USE;

/* What was wrong with a letter is its code wherever letters are chosen: --reason is an operator's, who says why he acts. */
#define LETTERS_CODE {"code", 0, "CODE", "only this reason code, such as invalid_json"}

/* What 'dlq replay' and 'dlq drop' have in common: which letters, and who says so. */
#define LETTERS_ACT_OPTIONS                                                                                            \
    LETTERS_CODE, {"topic", 't', "TOPIC", "only from this topic"},                                                     \
        LETTERS_TIMES, {"again", 0, NULL, "include dead letters that were already replayed or dropped"},                      \
        {"limit", 'n', "N", "do nothing if more than this many match (100)"},                                  \
        {"dry-run", 0, NULL, "list the matches; change nothing"}

struct letters_act {
    const char *state; /* what the letters are from then on */
    /* Makes ready what can be made ready before anybody is kept waiting; *ret_fits false: not this one, and it has said why. May be NULL. */
    bool (*prepare)(void *context, struct db *db, const char *const *letter, bool *ret_fits, struct error *error);
    /* Does it. The letter is nobody else's meanwhile, and stays as it was if this fails. May be NULL. */
    bool (*perform)(void *context, struct error *error);
    void *context;
    int64_t per_second; /* at most; 0: no bound */
};

/* Chooses by the arguments, acts, oldest first, and prints those that were acted on. Stops at the first error. CLI_NO if one that was chosen is left as
 * it was. */
enum cli_exit letters_run(struct cli *cli, const struct letters_act *act);

#endif

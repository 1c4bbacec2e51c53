/* An application's periods beside what the coordinator remembers of them. lease.compare_periods has the verdicts. */
#ifndef LEASE_CLI_LOST_PERIODS_H
#define LEASE_CLI_LOST_PERIODS_H

#include "coordinator/cli/appdb/app_db.h"

#include <jansson.h>

/* What leasehold_job has. Starts as zero. */
struct period_records {
    json_t *by_run;       /* the `run`, `state`, `fence` and `seal` of each period and calendar */
    json_t *kinds_by_job; /* the kind of the transfers of each sealed job, such as settlement/royalties */
    json_t *unreleased;   /* the plan of each sealed period that no release has begun, by its run */
};

/* Reads them anew: all, or with a `run` that one. A database without the table has none. */
bool period_records_read(struct app_db *db, const char *run, struct period_records *records, struct error *error)
    MUST_USE;
void period_records_release(struct period_records *records);
bool period_records_sends_to(const struct period_records *records, const char *kind);

/* The columns of a comparison. None is NULL, and a truth value is 1 or 0. */
enum { PERIOD_RUN, PERIOD_VERDICT, PERIOD_IS_SEALED, PERIOD_IS_FINISHED, PERIOD_SEAL, PERIOD_FORMER, PERIOD_RELEASES };
/* Compares the periods of the application that has the `kinds` of transfers, a JSON array, or with a `run` that one. */
bool periods_compare(struct db *coordinator, const struct period_records *records, const char *kinds, const char *run,
                     struct db_result **ret_rows, struct error *error) MUST_USE;
bool period_has(const struct db_result *rows, size_t row, size_t column, const char *text);
/* Finds out whether the period has statements, and the job's books have gone on to another period since. */
bool periods_has_successor(struct app_db *db, const char *run, bool *ret_has_successor, struct error *error) MUST_USE;

/* Keeps the transfers of each lost period from leaving with the backup's amounts, until it has been computed again.
 * Adds the run of each period whose result is intact to `intact`, a JSON object. */
bool periods_withdraw_lost(struct db *coordinator, struct app_db *db, const char *kind, json_t *intact,
                           struct error *error) MUST_USE;
/* Before a start-over: notes the seal that a lost period must get again. A redo that is meant removes that note. */
bool periods_note_lost_seal(struct db *coordinator, struct app_db *db, const char *run, struct error *error) MUST_USE;
/* Notes that nobody knows which periods were paid in that time. */
bool periods_note_gap(struct app_db *db, int64_t since_us, int64_t until_us, struct error *error) MUST_USE;
/* Finds out whether that note covers the time. */
bool periods_is_in_gap(struct app_db *db, int64_t time_us, bool *ret_is_in_gap, struct error *error) MUST_USE;
/* Appends the end of that time if the period may have been paid in it. The clients' doubt has the same rule. */
bool periods_read_gap(struct app_db *db, const char *run, struct buf *until, struct error *error) MUST_USE;

#endif

/* A run's work in the application's database: the record that a job's client keeps in the table leasehold_job, and the
 * rows of fenced tables. `run` is KIND/NAME. */
#ifndef LEASE_CLI_APP_JOB_H
#define LEASE_CLI_APP_JOB_H

#include "coordinator/cli/appdb/app_db.h"

struct app_job {
    bool has_table;
    size_t row_count;
    struct buf fences;     /* of the attempts that may have written output, each after a comma */
    struct buf text, json; /* the period's state and each part's position; empty without rows */
};

/* Release the job in either case. */
bool app_job_read(struct app_db *db, const char *run, struct app_job *ret_job, struct error *error) MUST_USE;
void app_job_release(struct app_job *job);

/* Deletes the record in one statement. Rows of attempts above `fence` stay, so a late call cannot harm a successor. */
bool app_job_delete(struct app_db *db, const char *run, int64_t fence, struct error *error) MUST_USE;

/* Fails with the code has_output if a fenced table has a row with one of `fences`, which are digits and commas. */
bool app_job_check_discarded(struct cli *cli, struct app_db *db, const char *fences, struct error *error) MUST_USE;

#endif

/* A transfer that an operator names while the coordinator has no item for it: before its release, or after an adoption.
 * Its record in the application's database takes the decision. */
#ifndef LEASE_CLI_ITEMLESS_TRANSFER_H
#define LEASE_CLI_ITEMLESS_TRANSFER_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/appdb/transfer_record.h"

/* A decision about a misspelled name would protect nobody. So this checks `reference`, KIND/JOB/PERIOD/PAYEE, against
 * the job's other periods, and appends its currency. Errors are for books_fail. */
bool itemless_transfer_check(struct cli *cli, struct app_db *db, const char *reference, struct buf *currency,
                             struct error *error) MUST_USE;

/* A redo that is not released yet may add the payee. So this empties the seal of a record that transfer_record_read has
 * given, if the period is being redone and its earlier release lacks the payee. */
bool itemless_transfer_ignore_old_release(struct app_db *db, const char *reference, struct transfer_record *record,
                                          struct error *error) MUST_USE;

/* The parts of `leasectl cancel` and `retry` for such a transfer. They return false if the word is anything else. */
bool itemless_transfer_stop(struct cli *cli, enum cli_exit *ret_code);
bool itemless_transfer_retry(struct cli *cli, enum cli_exit *ret_code);

#endif

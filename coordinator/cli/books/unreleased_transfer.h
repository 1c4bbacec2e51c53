/* A transfer that an operator names before it has an item. Its record in the application's database takes the decision. */
#ifndef LEASE_CLI_UNRELEASED_TRANSFER_H
#define LEASE_CLI_UNRELEASED_TRANSFER_H

#include "coordinator/cli/appdb/app_db.h"

/* A decision about a misspelled name would protect nobody. So this checks `reference`, KIND/JOB/PERIOD/PAYEE, against
 * the job's other periods, and appends its currency. Errors are for books_fail. */
bool unreleased_transfer_check(struct cli *cli, struct app_db *db, const char *reference, struct buf *currency,
                               struct error *error) MUST_USE;

/* The part of `leasectl cancel` for such a transfer. Returns false if the command's word is anything else. */
bool unreleased_transfer_stop(struct cli *cli, enum cli_exit *ret_code);

#endif

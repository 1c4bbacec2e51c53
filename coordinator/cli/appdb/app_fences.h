/* What an application's database remembers of the coordinator that has served it. */
#ifndef LEASE_CLI_APP_FENCES_H
#define LEASE_CLI_APP_FENCES_H

#include "coordinator/cli/appdb/app_db.h"

/* The highest fence of its pins, its gate and its jobs, or 0. With `reads_transfers` also of the record of transfers,
 * which is read whole. What does not exist, or the login may not read, is left out. */
bool app_fences_find_highest(struct app_db *db, bool reads_transfers, int64_t *ret_fence, struct error *error) MUST_USE;

/* Whether a run holds a pin with a higher fence now. */
bool app_fences_has_pin_above(struct app_db *db, int64_t fence, bool *ret_found, struct error *error) MUST_USE;

/* Appends what lease.adopt takes: the leases that have effect keys of a second or later generation. */
bool app_fences_append_generations(struct app_db *db, struct buf *json, struct error *error) MUST_USE;

#endif

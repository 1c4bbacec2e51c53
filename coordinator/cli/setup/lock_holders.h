/* Lets a migration wait for long transactions, such as a backup's, without asking for their locks. Such a request would
 * make every later statement on those tables wait too. */
#ifndef LEASE_CLI_LOCK_HOLDERS_H
#define LEASE_CLI_LOCK_HOLDERS_H

#include "coordinator/cli/cli.h"

struct lock_wait {
    const char *scripts; /* Their text says which tables and views they lock. */
    bool needs_all;      /* Every table and view of Leasehold's counts, and so does autovacuum. */
    int64_t until_us;    /* This is on the monotonic clock. */
};

/* Waits until no long transaction has a lock that is needed, and prints whose it is. At the limit, it fails with 55P03.
 */
bool lock_holders_await(struct cli *cli, struct db *db, const struct lock_wait *wait, struct error *error) MUST_USE;

#endif

/* recovery: the jump after a restore or a failover. In one transaction, it gives the database the published decisions
 * that it lacks and calls lease.jump, which raises the fences and ends the leases that had ended (ARCHITECTURE.md,
 * "Failover and restore"). It runs in the caller's thread, and may take minutes after the restore of an old backup. */
#ifndef LEASE_RECOVERY_H
#define LEASE_RECOVERY_H

#include "common/db.h"
#include "common/kafka_config.h"

#include <stdbool.h>
#include <stdint.h>

struct recovery_options {
    const struct kafka_settings *kafka;
    const char *topic_prefix;
    const char *group;
    int64_t topic_number, topic_fence; /* the published high-water mark */
    const char *actor, *reason;        /* for the journal. actor NULL: only report what would be recovered */
    bool pauses_transfers;             /* if it jumps, because the application's database may have been restored too */
};

struct recovery {
    int64_t floor;                       /* new fences are above it; 0 if there was no jump */
    int64_t finished, cancelled, failed; /* leases whose end was lost; `failed` includes dead items */
    int64_t results_deleted;             /* at most so many lost results are no longer on lease.results */
    int64_t results_from_ms;             /* if there are any: results are complete from this time on; 0 if unknown */
    bool has_paused;                     /* any kind of transfers */
};

/* The connection must have no open transaction. After a failure nothing has changed, or the jump is complete. */
bool recovery_run(struct db *db, const struct recovery_options *options, struct recovery *ret_recovery,
                  struct error *error) MUST_USE;

#endif

/* Gives the coordinator what only the application's database still has: the operators' decisions, the unpaid transfers,
 * and the sealed periods that await their release. lease.load_from_application takes them. */
#ifndef LEASE_CLI_LOST_HANDOVER_H
#define LEASE_CLI_LOST_HANDOVER_H

#include "coordinator/cli/appdb/app_db.h"

struct handover {
    struct db *coordinator;
    struct app_db *db;
    const char *actor, *reason;
    int64_t count; /* of the facts that the coordinator has lacked */
};

/* Whether a forwarder has copied the decisions. Those of release 0.9.0 and earlier have not. */
bool handover_has_decisions(struct app_db *db, bool *ret_has_decisions, struct error *error) MUST_USE;
/* It changes nothing that the coordinator knows better, so it can be repeated at any time. */
bool handover_run(struct handover *handover, struct error *error) MUST_USE;
/* Pauses the kinds to which the application releases transfers. */
bool handover_pause(struct handover *handover, struct error *error) MUST_USE;

#endif

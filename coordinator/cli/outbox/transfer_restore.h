/* The part of `leasectl outbox restored` that gives transfers their records back, from the coordinator's copies. */
#ifndef LEASE_CLI_TRANSFER_RESTORE_H
#define LEASE_CLI_TRANSFER_RESTORE_H

#include "coordinator/cli/outbox/outbox_action.h"

struct transfer_restore {
    struct outbox_action *action;
    size_t count;       /* of the transfers that have had an attempt or a verdict */
    bool has_lost_redo; /* The dump has the amounts of an earlier seal. */
};

/* Restores the transfers among `keys`, a JSON array, and lets a Sender look at each again. It can be repeated. */
bool transfer_restore_keys(struct transfer_restore *restore, const char *keys, struct error *error) MUST_USE;

#endif

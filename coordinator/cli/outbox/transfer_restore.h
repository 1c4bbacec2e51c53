/* The part of `leasectl outbox restored` that gives transfers their records back, from the coordinator's copies. */
#ifndef LEASE_CLI_TRANSFER_RESTORE_H
#define LEASE_CLI_TRANSFER_RESTORE_H

#include "coordinator/cli/outbox/outbox_action.h"

#include <jansson.h>

struct transfer_restore {
    struct outbox_action *action;
    json_t *intact_periods; /* by run: those whose last result the backup has */
    /* The transfers whose record the backup lacks, by what has become of them. */
    size_t sent, perhaps_sent, held, unpaid;
};

/* Restores the transfers among `keys`, a JSON array, and lets a Sender look at each again. It can be repeated. */
bool transfer_restore_keys(struct transfer_restore *restore, const char *keys, struct error *error) MUST_USE;

#endif

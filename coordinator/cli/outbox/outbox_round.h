/* One round of a forwarder for one kind: takes due rows, requests them in bulk, and stores the answers. It keeps
 * nothing between rounds, so a forwarder may die at any point. */
#ifndef LEASE_CLI_OUTBOX_ROUND_H
#define LEASE_CLI_OUTBOX_ROUND_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/messages/exchange.h"

/* Starts as zero. */
struct outbox_round {
    size_t taken, ended; /* by the last round */

    struct outbox_row *rows;
    size_t first, end; /* the rows of the message that is on its way */
};

/* The exchange's on_result; its context is the round. */
exchange_result_fn outbox_round_take_result;

/* The exchange is set to the kind. After an error it must be replaced. */
bool outbox_round_run(struct outbox_round *round, struct app_db *db, struct exchange *exchange, const char *kind,
                      struct error *error) MUST_USE;

#endif

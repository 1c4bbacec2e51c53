/* The rows of one kind that a forwarder has taken, until the answers to their requests are stored. Nothing else is kept
 * of them, so a forwarder may die at any point. */
#ifndef LEASE_CLI_OUTBOX_ROUND_H
#define LEASE_CLI_OUTBOX_ROUND_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/messages/exchange.h"
#include "coordinator/cli/outbox/outbox_endings.h"
#include "coordinator/compose/compose.h"

/* Starts as zero, but for the first two. It is all zero after its release. */
struct outbox_round {
    const char *kind;
    struct outbox_endings *endings;

    struct outbox_row *rows;
    size_t taken, ended, messages;
    int64_t newest;                /* serial */
    char subject[COMPOSE_ID_SIZE]; /* of its messages, before their numbers */
};

/* Takes the repeats that are due, and new rows while fewer than `window` are in progress. */
bool outbox_round_take(struct outbox_round *round, struct app_db *db, int64_t window, struct error *error) MUST_USE;
/* The exchange is set to the kind. The caller drains it, and passes the results to outbox_round_note. */
bool outbox_round_send(struct outbox_round *round, struct exchange *exchange, struct error *error) MUST_USE;
void outbox_round_note(struct outbox_round *round, const struct document *result);
bool outbox_round_settle(struct outbox_round *round, struct app_db *db, struct error *error) MUST_USE;
void outbox_round_release(struct outbox_round *round);

#endif

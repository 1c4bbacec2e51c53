/* The connections between an outbox and the coordinator, for a forwarder or an operator's command. */
#ifndef LEASE_CLI_OUTBOX_SENDER_H
#define LEASE_CLI_OUTBOX_SENDER_H

#include "coordinator/cli/outbox/outbox_purge.h"
#include "coordinator/cli/outbox/outbox_round.h"
#include "coordinator/cli/outbox/outbox_source.h"

/* Starts as zero. After an error it must be closed. */
struct outbox_sender {
    struct app_db *db;
    struct exchange *exchange;
    struct outbox_endings endings;
    size_t taken, ended;    /* by the last outbox_sender_run */
    bool has_seen_decision; /* An operator's command has passed on the results. */

    struct outbox_purge *purge; /* gets the fence floor; may be NULL */
    int64_t highest_fence, fence_read_us;

    struct outbox_round *round; /* these two await results */
    struct outbox_source *source;
};

/* Opens what is not open yet. */
bool outbox_sender_open(struct outbox_sender *sender, struct cli *cli, struct error *error) MUST_USE;
void outbox_sender_close(struct outbox_sender *sender);

/* From here on, the exchange is set to the source's kind. */

/* Learns whether the source is allowed. It takes `members`, an object with further fields. */
bool outbox_sender_announce(struct outbox_sender *sender, struct outbox_source *source, json_t *members,
                            struct error *error) MUST_USE;
/* The same for a forwarder, which also tells how the outbox stands. */
bool outbox_sender_report(struct outbox_sender *sender, struct outbox_source *source, struct error *error) MUST_USE;
/* Runs up to `rounds` rounds, while they are full and the source is allowed. New rows are taken unless the kind is
 * paused. */
bool outbox_sender_run(struct outbox_sender *sender, struct outbox_source *source, size_t rounds, struct error *error)
    MUST_USE;

#endif

/* A forwarder's purge of the gate in its database, in small steps between its rounds. See docs/basics/gates.md. */
#ifndef LEASE_CLI_OUTBOX_PURGE_H
#define LEASE_CLI_OUTBOX_PURGE_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/compose/document.h"

/* Starts as zero, but for keep_effects_ms. */
struct outbox_purge {
    int64_t keep_effects_ms; /* 0: it never purges */
    int64_t due_us;
    int64_t floor;   /* the coordinator's; 0 until it is known */
    struct buf live; /* its exceptions, separated by commas */
    bool has_floor;
};

/* Whether the next announcement should ask for the floor. */
bool outbox_purge_needs_floor(const struct outbox_purge *purge);
/* Takes the floor from the answer to an announcement, if that has one. */
void outbox_purge_note(struct outbox_purge *purge, const struct document *result);
/* Deletes one batch, if a purge is due. Call it only while the coordinator allows the outbox. After an error, the next
 * try is an hour later. */
bool outbox_purge_step(struct outbox_purge *purge, struct app_db *db, struct error *error) MUST_USE;
void outbox_purge_release(struct outbox_purge *purge);

#endif

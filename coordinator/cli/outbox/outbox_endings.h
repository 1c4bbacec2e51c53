/* A shortcut for kinds with bundles: a bundle's published `finished` ends the rows of its items, which then need no
 * repeat. That is only trusted for a message whose names were all new to the coordinator, and if it follows that
 * message's answer in the journal. Whatever this misses or forgets, the repeats find. */
#ifndef LEASE_CLI_OUTBOX_ENDINGS_H
#define LEASE_CLI_OUTBOX_ENDINGS_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/compose/document.h"

/* Starts as zero. */
struct outbox_endings {
    struct ending *awaited; /* a hash table, oldest first */
    struct ending *ended;   /* a list */
};

/* Before the row is sent. */
void outbox_endings_await(struct outbox_endings *endings, const char *kind, const char *name, int64_t serial);
/* `answer` is the journal number of the answer that put the row into a bundle, or 0 if it is not known to be in one. */
void outbox_endings_confirm(struct outbox_endings *endings, const char *kind, const char *name, int64_t answer);
/* Takes any result. */
void outbox_endings_note(struct outbox_endings *endings, const struct document *result);

/* Removes the kind's rows that have ended from the outbox, and adds their number. */
bool outbox_endings_settle(struct outbox_endings *endings, struct app_db *db, const char *kind, size_t *count,
                           struct error *error) MUST_USE;
void outbox_endings_release(struct outbox_endings *endings);

#endif

/* The kinds that a coordinator knows. The list only grows, so any thread may read its first `count` entries without a
 * lock. A kind that is deleted stays listed until a restart; SQL refuses its commands. */
#ifndef LEASE_KINDS_H
#define LEASE_KINDS_H

#include "common/event.h"
#include "common/log.h"
#include "coordinator/startup/needs.h"

#include <pthread.h>
#include <stdatomic.h>

struct kinds {
    struct event_kind list[NEEDS_KINDS_MAX];
    _Atomic size_t count;
    pthread_mutex_t mutex; /* among writers */
    bool has_overflowed;
};

void kinds_init(struct kinds *kinds);
void kinds_release(struct kinds *kinds);

/* Adds the kinds that are new in the database. If they do not all fit, that is logged once and is no error. */
bool kinds_refresh(struct kinds *kinds, struct db *db, struct log *log, struct error *error) MUST_USE;

#endif

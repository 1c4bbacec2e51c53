/* See kinds.h. Refreshed by the heartbeat and intake threads. */
#include "coordinator/intake/kinds.h"

#include "common/buf.h"

#include <stdlib.h>
#include <string.h>

void kinds_init(struct kinds *kinds) {
    *kinds = (struct kinds){0};
    pthread_mutex_init(&kinds->mutex, NULL);
}

void kinds_release(struct kinds *kinds) {
    for (size_t i = 0; i < atomic_load(&kinds->count); i++)
        free((void *)(uintptr_t)kinds->list[i].name);
    pthread_mutex_destroy(&kinds->mutex);
}

/* False if the list is full. */
static bool put(struct kinds *kinds, const char *name, enum lease_mode mode) {
    size_t count = atomic_load(&kinds->count), at = 0;
    while (at < count && strcmp(kinds->list[at].name, name) != 0)
        at++;
    if (at == NEEDS_KINDS_MAX)
        return false;
    atomic_store(&kinds->list[at].mode, mode);
    if (at == count) {
        kinds->list[at].name = memory_copy_text(name);
        atomic_store(&kinds->count, count + 1);
    }
    return true;
}

bool kinds_refresh(struct kinds *kinds, struct db *db, struct log *log, struct error *error) {
    struct db_result *rows = NULL;
    if (!db_query(db, NULL, "SELECT kind, mode FROM lease.kinds ORDER BY kind", NULL, &rows, error))
        return false;
    pthread_mutex_lock(&kinds->mutex);
    for (size_t row = 0; row < db_rows(rows); row++) {
        const char *name = db_text(rows, row, 0, NULL), *mode_name = db_text(rows, row, 1, NULL);
        enum lease_mode mode;
        if (!lease_mode_parse(mode_name, strlen(mode_name), &mode) || put(kinds, name, mode) || kinds->has_overflowed)
            continue;
        kinds->has_overflowed = true;
        log_write(log, LOG_ERROR, "too many kinds", "ignored", name, "limit", LOG_N(NEEDS_KINDS_MAX), NULL);
    }
    pthread_mutex_unlock(&kinds->mutex);
    db_result_free(rows);
    return true;
}

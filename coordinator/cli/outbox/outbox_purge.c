/* See outbox_purge.h. */
#include "coordinator/cli/outbox/outbox_purge.h"

#include "common/clock.h"
#include "common/log.h"
#include "coordinator/cli/appdb/app_job.h"

#include <string.h>

#define EVERY_US (INT64_C(3600) * 1000000)
#define BATCH "1000" /* rows, whose deletion delays the next round by some milliseconds */

bool outbox_purge_needs_floor(const struct outbox_purge *purge) {
    return purge->keep_effects_ms > 0 && !purge->has_floor && clock_monotonic_us() >= purge->due_us;
}

void outbox_purge_note(struct outbox_purge *purge, const struct document *result) {
    if (!outbox_purge_needs_floor(purge) || !document_number(result, "outbox.floor.fence_floor", &purge->floor))
        return;
    buf_reset(&purge->live);
    struct document *fence = NULL;
    for (size_t i = 0; (fence = document_element(result, "outbox.floor.live_fences", i)) != NULL; i++) {
        buf_append_text(&purge->live, i > 0 ? "," : "");
        document_format(fence, &purge->live);
        document_free(fence);
    }
    purge->has_floor = true;
}

static void note_deleted(void *has_deleted, const struct app_row *row) {
    *(bool *)has_deleted = strcmp(row->values[0], "0") != 0 || strcmp(row->values[1], "0") != 0;
}

bool outbox_purge_step(struct outbox_purge *purge, struct app_db *db, struct error *error) {
    if (!purge->has_floor)
        return true;
    const char *const parameters[] = {LOG_N(purge->floor), buf_text(&purge->live),
                                      LOG_N(purge->keep_effects_ms / 1000)};
    bool has_deleted = false;
    const struct app_reader reader = {note_deleted, &has_deleted};
    bool is_ok =
        purge->floor == 0 || (app_db_dialect(db) == APP_MYSQL
                                  ? app_db_query(db,
                                                 "CALL lease_gate.expire_in(DATABASE(), $1, CONCAT('[', $2, ']'), "
                                                 "UTC_TIMESTAMP(6) - INTERVAL $3 SECOND, " BATCH ")",
                                                 parameters, 3, &reader, error)
                                  : app_job_query(db,
                                                  "SELECT * FROM lease_gate.expire($1, ('{' || $2 || '}')::bigint[], "
                                                  "now() - $3::bigint * interval '1 s', " BATCH ")",
                                                  parameters, 3, &reader, error));
    if (!is_ok || !has_deleted) {
        purge->has_floor = false;
        purge->due_us = clock_monotonic_us() + EVERY_US;
    }
    return is_ok;
}

void outbox_purge_release(struct outbox_purge *purge) {
    buf_release(&purge->live);
}

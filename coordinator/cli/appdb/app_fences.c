/* See app_fences.h. */
#include "coordinator/cli/appdb/app_fences.h"

#include "common/log.h"
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/json_build.h"

#include <stdlib.h>
#include <string.h>

/* On MySQL, a pin whose fence another database has used is stored with a multiple of 2^53 added. */
#define OWN_FENCE "h.fence % 9007199254740992"

/* A floor is the lowest fence that passes. The databases of a MySQL server may have separate coordinators. */
static const char *const highest[][6] = {
    [APP_POSTGRESQL] =
        {"SELECT max(fence) FROM lease.pin", "SELECT max(greatest(fence, min_fence - 1)) FROM lease_gate.resource",
         "SELECT greatest(f.fence_floor, b.last_value) - 1 FROM lease_gate.fence_floor f, lease_gate.base b",
         "SELECT max(fence) FROM leasehold_job"},
    [APP_MYSQL] = {("SELECT MAX(" OWN_FENCE ") FROM lease_guard.pin_home h WHERE h.home = DATABASE()"),
                   "SELECT fence FROM lease_guard.home_floor WHERE home = DATABASE()",
                   "SELECT fence FROM lease_gate.resource WHERE home = DATABASE() ORDER BY fence DESC LIMIT 1",
                   "SELECT fence_floor - 1 FROM lease_gate.home WHERE name = DATABASE()",
                   "SELECT MAX(fence) FROM leasehold_job"},
};

static bool ask(struct app_db *db, const char *sql, const char *parameter, const struct app_reader *reader,
                struct error *error) {
    bool is_ok = (app_db_dialect(db) == APP_MYSQL ? app_db_query : app_job_query)(db, sql, &parameter,
                                                                                  parameter != NULL, reader, error);
    return is_ok || app_db_is_unavailable(error);
}

static void keep_highest(void *context, const struct app_row *row) {
    int64_t *fence = context, found = row->values[0] != NULL ? strtoll(row->values[0], NULL, 10) : 0;
    *fence = found > *fence ? found : *fence;
}

bool app_fences_find_highest(struct app_db *db, bool reads_transfers, int64_t *ret_fence, struct error *error) {
    const struct app_reader reader = {keep_highest, ret_fence};
    *ret_fence = 0;
    for (const char *const *sql = highest[app_db_dialect(db)]; *sql != NULL; sql++)
        if (!ask(db, *sql, NULL, &reader, error))
            return false;
    return !reads_transfers || ask(db, "SELECT MAX(fence) FROM leasehold_transfer", NULL, &reader, error);
}

bool app_fences_has_pin_above(struct app_db *db, int64_t fence, bool *ret_found, struct error *error) {
    const char *sql = app_db_dialect(db) == APP_MYSQL
                          ? "SELECT 1 FROM lease_guard.intact_pins p JOIN lease_guard.pin_home h ON h.fence = p.fence "
                            "WHERE h.home = DATABASE() AND p.until > UTC_TIMESTAMP(6) AND " OWN_FENCE " > $1"
                          : "SELECT 1 FROM lease_guard.pinned WHERE fence > $1 LIMIT 1";
    *ret_found = false;
    return ask(db, sql, LOG_N(fence), &(struct app_reader){app_db_note_row, ret_found}, error);
}

static void keep_generation(void *generations, const struct app_row *row) {
    json_build_set(generations, row->values[0], json_integer(strtoll(row->values[1], NULL, 10)));
}

/* The clients' `once` takes the lease's name as the resource, and ends the key with #GENERATION from the second on. */
bool app_fences_append_generations(struct app_db *db, struct buf *json, struct error *error) {
    const char *sql =
        app_db_dialect(db) == APP_MYSQL
            ? "SELECT CONVERT(resource USING utf8mb4), MAX(CAST(SUBSTRING_INDEX(effect, '#', -1) AS SIGNED)) "
              "FROM leasehold_effect WHERE CONVERT(effect USING latin1) REGEXP '#[1-9][0-9]{0,8}$' GROUP BY resource"
            : "SELECT resource, max(substring(effect FROM '#([1-9][0-9]{0,8})$')::int) FROM lease_gate.effect "
              "WHERE effect ~ '#[1-9][0-9]{0,8}$' GROUP BY resource";
    json_t *generations = json_build_object();
    bool is_ok = ask(db, sql, NULL, &(struct app_reader){keep_generation, generations}, error);
    json_build_finish(generations, json);
    return is_ok;
}

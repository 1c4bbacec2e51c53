/* The history of migrations as the database has it; see migration.h. */
#include "coordinator/startup/migration.h"

#include "common/buf.h"

static char *copy_column(const struct db_result *result, size_t row, size_t column) {
    return db_is_null(result, row, column) ? NULL : memory_copy_text(db_text(result, row, column, NULL));
}

static bool is_there(struct db *db, bool *ret_is_there, struct error *error) {
    struct db_result *result = NULL;
    if (!db_query(db, NULL, embedded_query("history_exists"), NULL, &result, error))
        return false;
    *ret_is_there = db_bool(result, 0, 0);
    db_result_free(result);
    return true;
}

bool migration_history_read(struct migration_history *history, struct db *db, struct error *error) {
    bool exists = false;
    struct db_result *result = NULL;
    migration_history_release(history);
    if (!is_there(db, &exists, error))
        return false;
    if (!exists)
        return true;
    if (!db_query(db, NULL, embedded_query("history_read"), NULL, &result, error))
        return false;
    history->count = db_rows(result);
    history->rows = memory_alloc_array(history->count + 1, sizeof *history->rows);
    for (size_t i = 0; i < history->count; i++)
        history->rows[i] = (struct migration_row){
            .rank = db_int4(result, i, 0),
            .version = copy_column(result, i, 1),
            .description = copy_column(result, i, 2),
            .type = copy_column(result, i, 3),
            .script = copy_column(result, i, 4),
            .has_checksum = !db_is_null(result, i, 5),
            .checksum = db_int4(result, i, 5),
            .is_success = db_bool(result, i, 6),
        };
    db_result_free(result);
    return true;
}

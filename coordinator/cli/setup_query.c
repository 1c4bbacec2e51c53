/* See setup_query.h. */
#include "coordinator/cli/setup_query.h"

bool setup_query(struct db *db, const char *sql, const char *const *parameters, struct db_result **ret_rows,
                 struct error *error) {
    struct db_params params;
    db_params_init(&params);
    for (; *parameters != NULL; parameters++)
        db_param_text(&params, *parameters);
    bool is_ok = db_query_text(db, sql, &params, ret_rows, error);
    db_params_release(&params);
    return is_ok;
}

bool setup_write(struct db *db, const char *sql, const char *const *parameters, struct error *error) {
    struct db_result *rows = NULL;
    struct error later; /* a failed rollback breaks the connection, which the next call reports */
    bool is_ok = db_begin(db, error) && db_execute(db, "SET LOCAL ROLE lease_owner", error) &&
                 setup_query(db, sql, parameters, &rows, error) && db_commit(db, error) == COMMIT_DONE;
    (void)db_rollback(db, &later);
    db_result_free(rows);
    return is_ok;
}

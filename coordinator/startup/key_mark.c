/* Marks of token keys; see key_mark.h. */
#include "coordinator/startup/key_mark.h"

/* Classes of these locks: one for the key that tokens are derived with, one for the other that is accepted. (That of all others of Leasehold is 1279611205.) */
#define DERIVES "1279611206"
#define ACCEPTS "1279611207"

bool key_mark_check(struct db *db, const struct token_keys *keys, struct error *error) {
    static const char sql[] = "WITH mark AS (SELECT l.pid, l.classid, l.objid::int8 AS key"
                              " FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_database d ON d.oid = l.database"
                              " WHERE d.datname = current_database() AND l.locktype = 'advisory' AND l.granted AND l.objsubid = 2"
                              " AND l.classid IN (" DERIVES ", " ACCEPTS "))"
                              " SELECT EXISTS (SELECT FROM mark m WHERE m.classid = " DERIVES " AND (m.key NOT IN ($1, $2)"
                              " OR NOT EXISTS (SELECT FROM mark a WHERE a.pid = m.pid AND a.key = $1)))";
    struct db_params params;
    struct db_result *found = NULL;
    db_params_init(&params);
    db_param_int4(&params, token_keys_mark(keys, false));
    db_param_int4(&params, token_keys_mark(keys, true));
    bool is_good = db_query(db, NULL, sql, &params, &found, error);
    if (is_good && db_bool(found, 0, 0))
        is_good = error_set(error, ERROR_RETRY, "token_key_differs",
                            "token key differs from a running coordinator's: use the same token_key or, while rotating, give each "
                            "coordinator the other's key as token_key_previous");
    db_result_free(found);
    db_params_release(&params);
    return is_good;
}

bool key_mark_show(struct db *db, const struct token_keys *keys, struct error *error) {
    struct db_params params;
    struct db_result *taken = NULL;
    db_params_init(&params);
    db_param_int4(&params, token_keys_mark(keys, false));
    db_param_int4(&params, token_keys_mark(keys, true));
    bool is_good = db_query(db, NULL, "SELECT pg_catalog.pg_advisory_lock_shared(" ACCEPTS ", $2), pg_catalog.pg_advisory_lock_shared(" DERIVES ", $1)", &params, &taken, error);
    db_result_free(taken);
    db_params_release(&params);
    return is_good;
}

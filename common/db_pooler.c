/* Detects a connection pooler between this process and PostgreSQL, without changing any session. */
#include "common/db_private.h"

enum {
    PROBE_ROUNDS = 8,     /* a busy pool may return the same backends a few times by chance */
    PROBE_WAIT_MS = 1000, /* for the second client, which a full session pool never serves */
};

static bool read_backend(struct db *db, int32_t *ret_pid, struct error *error) {
    struct db_result *rows = NULL;
    if (!db_query(db, NULL, "SELECT pg_catalog.pg_backend_pid()", NULL, &rows, error))
        return error_prefix(error, "connect");
    *ret_pid = db_int4(rows, 0, 0);
    db_result_free(rows);
    return true;
}

/* Backends are shared if the other client gets ours, or we get another. The first catches a pool that reuses the most
 * recent backend; asking twice in a row catches one that rotates them. */
static bool probe(struct db *db, int32_t own, struct db *other, bool *ret_is_shared, struct error *error) {
    bool is_shared = false;
    for (int round = 0; round < PROBE_ROUNDS && !is_shared; round++) {
        struct error unserved;
        int32_t others = 0, first = 0, second = 0;
        is_shared = read_backend(other, &others, &unserved) && others == own;
        if (!read_backend(db, &first, error) || !read_backend(db, &second, error))
            return false;
        is_shared |= first != own || second != own;
    }
    *ret_is_shared = is_shared;
    return true;
}

static bool require_session(struct db *db, int32_t own, const struct db_options *options, struct error *error) {
    struct db other = {.deadline_ms = PROBE_WAIT_MS};
    bool is_shared = false;
    bool is_ok = db_open_connection(options, &other.connection, error) && probe(db, own, &other, &is_shared, error);
    PQfinish(other.connection);
    if (is_ok && is_shared)
        return error_set(error, ERROR_FATAL, "db_transaction_pooling",
                         "the database connection uses transaction pooling (such as PgBouncer with pool_mode = "
                         "transaction), but coordinators and migrations hold session locks: connect directly to "
                         "PostgreSQL, or use session pooling");
    return is_ok;
}

bool db_detect_pooler(struct db *db, const struct db_options *options, struct error *error) {
    int32_t pid = 0;
    if (!read_backend(db, &pid, error))
        return false;
    /* A pooler routes cancel requests itself, so it announces a process id of its own. */
    if (pid == PQbackendPID(db->connection))
        return true;
    if (options->needs_session)
        return require_session(db, pid, options, error);
    db->is_pooled = true;
    return true;
}

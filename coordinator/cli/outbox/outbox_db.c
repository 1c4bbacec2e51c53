/* See outbox_db.h. */
#include "coordinator/cli/outbox/outbox_db.h"

#include "coordinator/compose/document.h"
#include "coordinator/report/embedded.h"

#include <string.h>

bool outbox_db_is_missing(const struct error *error) {
    return strcmp(error->code, "3F000") == 0 || strcmp(error->code, "42883") == 0;
}

bool outbox_db_fail_missing(struct error *error) {
    return error_set(error, ERROR_FATAL, "no_outbox",
                     "the application's database has no outbox, or one of an older release: run 'leasectl apply' or "
                     "'leasectl outbox install'");
}

bool outbox_db_call(struct app_db *db, const char *routine, const char *const *parameters,
                    const struct app_reader *reader, struct error *error) {
    struct buf sql = BUF_INIT;
    size_t count = 0;
    buf_appendf(&sql, "%s%s(",
                app_db_dialect(db) == APP_MYSQL ? "CALL leasehold_outbox_" : "SELECT * FROM lease_outbox.", routine);
    for (; parameters[count] != NULL; count++)
        buf_appendf(&sql, "%s$%zu", count > 0 ? ", " : "", count + 1);
    buf_append_byte(&sql, ')');
    bool is_ok = app_db_query(db, buf_text(&sql), parameters, count, reader, error);
    buf_release(&sql);
    if (!is_ok && outbox_db_is_missing(error))
        return outbox_db_fail_missing(error);
    return is_ok;
}

/* The outbox outgrows its statistics during a restore. A generic plan would compare each of its rows with each key. */
bool outbox_db_rerun(struct app_db *db, const char *kind, const char *keys, bool is_dry,
                     const struct app_reader *reader, struct error *error) {
    const char *sql =
        app_db_dialect(db) == APP_MYSQL
            ? "CALL leasehold_outbox_rerun($1, $2, $3)"
            : "SELECT lease_outbox.rerun($1, $2, $3) FROM set_config('plan_cache_mode', 'force_custom_plan', true)";
    return app_db_query(db, sql, (const char *const[]){kind, keys, is_dry ? "1" : "0"}, 3, reader, error);
}

bool outbox_db_clear_refusal(struct app_db *db, const char *kind, struct error *error) {
    const char *sql = app_db_dialect(db) == APP_MYSQL ? "CALL leasehold_outbox_report($1, NULL)"
                                                      : "SELECT lease_outbox.report($1, NULL)";
    return app_db_query(db, sql, (const char *const[]){kind}, 1, NULL, error);
}

/* The payload is as in clients/records.md. */
static void note_transfer(void *context, const struct app_row *row) {
    enum { SEAL_DIGITS = 64 };
    struct document *payload = NULL;
    struct error unread; /* what is no JSON is no transfer */
    if (row->values[0] == NULL || !document_parse(row->values[0], row->sizes[0], &payload, &unread))
        return;
    const char *seal = document_text(payload, "seal");
    *(bool *)context = seal != NULL && strlen(seal) == SEAL_DIGITS && document_text(payload, "amount") != NULL;
    document_free(payload);
}

bool outbox_db_has_transfers(struct app_db *db, const char *kind, bool *ret_has_transfers, struct error *error) {
    const char *sql = app_db_dialect(db) == APP_MYSQL
                          ? "SELECT payload FROM leasehold_outbox WHERE kind = $1 ORDER BY name LIMIT 1"
                          : "SELECT payload FROM lease_outbox.item WHERE kind = $1 ORDER BY name LIMIT 1";
    *ret_has_transfers = false;
    return app_db_query(db, sql, &kind, 1, &(struct app_reader){note_transfer, ret_has_transfers}, error);
}

json_t *outbox_db_add_answer(json_t *answers, const char *name, int64_t serial, bool has_ended) {
    json_t *answer = json_build_object();
    json_build_set_text(answer, "name", name);
    json_build_set(answer, "serial", json_integer(serial));
    json_build_set(answer, "ended", json_boolean(has_ended));
    json_build_add(answers, answer);
    return answer;
}

bool outbox_db_settle(struct app_db *db, const char *kind, json_t *answers, struct error *error) {
    if (json_array_size(answers) == 0)
        return true;
    struct buf text = BUF_INIT;
    json_build_finish(json_incref(answers), &text);
    json_array_clear(answers);
    bool is_ok = outbox_db_call(db, "settle", (const char *const[]){kind, buf_text(&text), NULL}, NULL, error);
    buf_release(&text);
    return is_ok;
}

static bool has_table(struct app_db *db, const char *name, bool *ret_found, struct error *error) {
    const char *sql = app_db_dialect(db) == APP_MYSQL
                          ? "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND "
                            "table_name = CONCAT('leasehold_', $1)"
                          : "SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "
                            "WHERE n.nspname = 'lease_outbox' AND c.relname = $1";
    *ret_found = false;
    return app_db_query(db, sql, &name, 1, &(struct app_reader){app_db_note_row, ret_found}, error);
}

bool outbox_db_is_named(struct app_db *db, bool *ret_is_named, struct error *error) {
    return has_table(db, "source", ret_is_named, error);
}

bool outbox_db_has_fates(struct app_db *db, bool *ret_has_fates, struct error *error) {
    return has_table(db, "fate", ret_has_fates, error);
}

#define NOT_DURABLE "a crash can undo commits, so that a deleted file is taken back into use"

bool outbox_db_check_settings(struct app_db *db, const struct app_reader *reader, struct error *error) {
    static const char mysql[] =
        "SELECT 'binlog_format', 'binlog_format is STATEMENT, so no row can be sent: set it to ROW or MIXED', 1"
        " FROM DUAL WHERE @@log_bin AND 'STATEMENT' IN (@@binlog_format, @@global.binlog_format)"
        " UNION ALL SELECT 'innodb_flush_log_at_trx_commit', CONCAT('with innodb_flush_log_at_trx_commit = ',"
        " @@innodb_flush_log_at_trx_commit, ', " NOT_DURABLE ": set it to 1'), 0"
        " FROM DUAL WHERE @@innodb_flush_log_at_trx_commit NOT IN (1, 3)"
        " UNION ALL SELECT 'sync_binlog', CONCAT('with sync_binlog = ', @@sync_binlog, ', " NOT_DURABLE
        ": set it to 1'), 0 FROM DUAL WHERE @@log_bin AND @@sync_binlog <> 1";
    static const char postgresql[] =
        "SELECT 'fsync', 'with fsync = off, " NOT_DURABLE ": turn it on', 0 WHERE current_setting('fsync') = 'off'"
        " UNION ALL SELECT 'server_encoding', 'the database is encoded in ' || current_setting('server_encoding') ||"
        " ', so some keys are refused, and hold up their kind: move it to UTF8', 0"
        " WHERE current_setting('server_encoding') <> 'UTF8'";
    return app_db_query(db, app_db_dialect(db) == APP_MYSQL ? mysql : postgresql, NULL, 0, reader, error);
}

bool outbox_db_select_waiting(struct app_db *db, const char *kind, const char *what, bool is_aside,
                              const struct app_reader *reader, struct error *error) {
    struct buf sql = BUF_INIT;
    buf_appendf(&sql, "SELECT %s FROM %s AND kind = $1 AND due_at %c '5000-01-01'", what,
                app_db_dialect(db) == APP_MYSQL ? "leasehold_outbox FORCE INDEX (by_time) WHERE is_sent = 0"
                                                : "lease_outbox.item WHERE serial IS NULL",
                is_aside ? '>' : '<');
    bool is_ok = app_db_query(db, buf_text(&sql), (const char *const[]){kind}, 1, reader, error);
    buf_release(&sql);
    return is_ok;
}

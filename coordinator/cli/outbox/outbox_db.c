/* See outbox_db.h. */
#include "coordinator/cli/outbox/outbox_db.h"

#include "common/lease.h"

#include <stdlib.h>
#include <string.h>

/* As in deploy/prometheus/rules.yml. A forwarder reports every five seconds, unless it waits for a server. */
enum { SILENT_MS = 60000, BACKLOG_MS = 300000 };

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
    if (!is_ok && (strcmp(error->code, "3F000") == 0 || strcmp(error->code, "42883") == 0))
        return error_set(error, ERROR_FATAL, "no_outbox",
                         "the application's database has no outbox: run 'leasectl outbox install'");
    return is_ok;
}

bool outbox_db_clear_refusal(struct app_db *db, const char *kind, struct error *error) {
    const char *sql = app_db_dialect(db) == APP_MYSQL ? "CALL leasehold_outbox_report($1, NULL)"
                                                      : "SELECT lease_outbox.report($1, NULL)";
    return app_db_query(db, sql, (const char *const[]){kind}, 1, NULL, error);
}

void outbox_db_add_answer(struct buf *answers, const char *name, int64_t serial, const char *members) {
    buf_append_text(answers, answers->size == 0 ? "[{\"name\":" : ",{\"name\":");
    buf_json_string(answers, name, strlen(name));
    buf_appendf(answers, ",\"serial\":%lld,%s}", (long long)serial, members);
}

bool outbox_db_settle(struct app_db *db, const char *kind, struct buf *answers, struct error *error) {
    if (answers->size == 0)
        return true;
    buf_append_byte(answers, ']');
    bool is_ok = outbox_db_call(db, "settle", (const char *const[]){kind, buf_text(answers), NULL}, NULL, error);
    buf_reset(answers);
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

struct search {
    bool is_mysql;
    outbox_problem_fn *report;
    void *context;
    struct buf kinds; /* each is followed by a NUL */
    const char *kind;
};

static void report_one(const struct search *search, const char *problem, const char *subject, const char *cause,
                       const char *condition, const char *command) {
    search->report(search->context, &(struct app_problem){problem, subject, cause, .choices = {{condition, command}}});
}

static void report_refused(const struct search *search, const char *const *row) {
    const char *resolve = search->is_mysql ? "CALL leasehold_outbox_resolve" : "SELECT lease_outbox.resolve";
    struct buf cause = BUF_INIT, list = BUF_INIT, resend = BUF_INIT, discard = BUF_INIT;
    buf_appendf(&cause, "%s refused, such as %s", row[OUTBOX_REFUSED], row[OUTBOX_EXAMPLE]);
    buf_appendf(&list, "SELECT kind, %s, payload, refusal FROM %s WHERE kind = '%s' AND %s AND refusal IS NOT NULL",
                search->is_mysql ? "CONVERT(name USING utf8mb4)" : "name",
                search->is_mysql ? "leasehold_outbox" : "lease_outbox.item", row[OUTBOX_KIND],
                search->is_mysql ? "is_sent = 1" : "serial IS NOT NULL");
    buf_appendf(&resend, "%s('%s', 'KEY', 'resend')", resolve, row[OUTBOX_KIND]);
    buf_appendf(&discard, "%s('%s', 'KEY', 'discard')", resolve, row[OUTBOX_KIND]);
    search->report(
        search->context,
        &(struct app_problem){
            "outbox_refused", row[OUTBOX_KIND], buf_text(&cause),
            .choices = {{"to list their keys", buf_text(&list)},
                        {"if the file with the key KEY should be deleted", buf_text(&resend), "that file"},
                        {"if it should stay", buf_text(&discard), "its row, so nothing will delete the file"}}});
    buf_release(&cause);
    buf_release(&list);
    buf_release(&resend);
    buf_release(&discard);
}

static void report_backlog(const struct search *search, const char *const *row, long long late_ms) {
    struct buf cause = BUF_INIT, command = BUF_INIT;
    buf_appendf(&cause,
                "a row has been due for %lld min, and %s of at most %d are in progress or dead. Unless many items "
                "wait for workers, or many are dead, start another forwarder",
                late_ms / 60000, row[OUTBOX_SENT], OUTBOX_WINDOW);
    buf_appendf(&command, "leasectl ls --kind %s --state ready", row[OUTBOX_KIND]);
    report_one(search, "outbox_backlog", row[OUTBOX_KIND], buf_text(&cause), "to list the items that wait",
               buf_text(&command));
    buf_release(&cause);
    buf_release(&command);
}

static void report_setting(void *context, const struct app_row *row) {
    const struct search *search = context;
    struct buf command = BUF_INIT;
    buf_appendf(&command, search->is_mysql ? "SELECT @@global.%s" : "SELECT current_setting('%s')", row->values[0]);
    report_one(search, "outbox_setting", row->values[0], row->values[1], "to check the setting", buf_text(&command));
    buf_release(&command);
}

static void report_withdrawn(void *context, const struct app_row *row) {
    static const char rest[] = "--app-database URL --actor NAME --reason TEXT";
    const struct search *search = context;
    if (strcmp(row->values[0], "0") == 0)
        return;
    struct buf cause = BUF_INIT, safe = BUF_INIT, list = BUF_INIT, requeue = BUF_INIT, discard = BUF_INIT;
    buf_appendf(&cause, "%s rows were withdrawn or cancelled, so their files stay for good", row->values[0]);
    buf_appendf(&safe, "leasectl outbox withdraw %s --requeue --dry-run", search->kind);
    buf_appendf(&list, "%s --app-database URL", buf_text(&safe));
    buf_appendf(&requeue, "leasectl outbox withdraw %s --requeue %s", search->kind, rest);
    buf_appendf(&discard, "leasectl outbox withdraw %s --discard %s", search->kind, rest);
    search->report(search->context,
                   &(struct app_problem){
                       "outbox_withdrawn",
                       search->kind,
                       buf_text(&cause),
                       buf_text(&safe),
                       {{"to list their keys", buf_text(&list), NULL},
                        {"once the wanted files are in use again", buf_text(&requeue), "the other files"},
                        {"to keep all files", buf_text(&discard), "the rows, so nothing will delete their files"}}});
    buf_release(&cause);
    buf_release(&safe);
    buf_release(&list);
    buf_release(&requeue);
    buf_release(&discard);
}

bool outbox_db_select_waiting(struct app_db *db, const char *kind, const char *what, bool is_aside,
                              const struct app_reader *reader, struct error *error) {
    struct buf sql = BUF_INIT;
    buf_appendf(&sql, "SELECT %s FROM %s AND kind = $1 AND due_at %c '5000-01-01'", what,
                app_db_dialect(db) == APP_MYSQL ? "leasehold_outbox WHERE is_sent = 0"
                                                : "lease_outbox.item WHERE serial IS NULL",
                is_aside ? '>' : '<');
    bool is_ok = app_db_query(db, buf_text(&sql), (const char *const[]){kind}, 1, reader, error);
    buf_release(&sql);
    return is_ok;
}

static void judge_status(void *context, const struct app_row *status) {
    struct search *search = context;
    const char *const *row = status->values;
    long long late_ms = strtoll(row[OUTBOX_LATE_MS], NULL, 10);
    if (*row[OUTBOX_KIND] == '\0' && late_ms > SILENT_MS)
        report_one(search, "no_forwarder", "outbox",
                   "no forwarder has worked for a minute, so no row is sent: start one, or check its log",
                   "to see how to start one", "leasectl outbox forward --help");
    if (!lease_kind_is_well_formed(row[OUTBOX_KIND], strlen(row[OUTBOX_KIND])))
        return;
    buf_append(&search->kinds, row[OUTBOX_KIND], strlen(row[OUTBOX_KIND]) + 1);
    if (row[OUTBOX_REFUSAL] != NULL)
        report_one(search, "outbox_refused", row[OUTBOX_KIND], row[OUTBOX_REFUSAL], "to list the kinds",
                   "leasectl kind ls");
    else if (late_ms > BACKLOG_MS)
        report_backlog(search, row, late_ms);
    if (row[OUTBOX_EXAMPLE] != NULL)
        report_refused(search, row);
}

bool outbox_db_find_problems(struct app_db *db, outbox_problem_fn *report, void *context, struct error *error) {
    struct search search = {.is_mysql = app_db_dialect(db) == APP_MYSQL, .report = report, .context = context};
    bool is_installed = false;
    const char *sql = search.is_mysql ? "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND "
                                        "table_name = 'leasehold_outbox'"
                                      : "SELECT 1 FROM pg_namespace WHERE nspname = 'lease_outbox'";
    bool is_ok =
        app_db_query(db, sql, NULL, 0, &(struct app_reader){app_db_note_row, &is_installed}, error) &&
        (!is_installed || (outbox_db_check_settings(db, &(struct app_reader){report_setting, &search}, error) &&
                           outbox_db_call(db, "status", (const char *const[]){NULL},
                                          &(struct app_reader){judge_status, &search}, error)));
    for (size_t at = 0; is_ok && at < search.kinds.size; at += strlen(search.kind) + 1) {
        search.kind = search.kinds.data + at;
        is_ok = outbox_db_select_waiting(db, search.kind, "COUNT(*)", true,
                                         &(struct app_reader){report_withdrawn, &search}, error);
    }
    buf_release(&search.kinds);
    return is_ok;
}

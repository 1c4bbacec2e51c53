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

struct search {
    bool is_mysql;
    outbox_problem_fn *report;
    void *context;
};

static void report_refused(const struct search *search, const char *const *row) {
    struct buf detail = BUF_INIT, command = BUF_INIT;
    buf_appendf(&detail, "%s refused, such as %s. Decide with %sresolve(KIND, KEY, 'resend' or 'discard')",
                row[OUTBOX_REFUSED], row[OUTBOX_EXAMPLE], search->is_mysql ? "leasehold_outbox_" : "lease_outbox.");
    buf_appendf(&command, "SELECT kind, %s, payload, refusal FROM %s WHERE kind = '%s' AND %s AND refusal IS NOT NULL",
                search->is_mysql ? "CONVERT(name USING utf8mb4)" : "name",
                search->is_mysql ? "leasehold_outbox" : "lease_outbox.item", row[OUTBOX_KIND],
                search->is_mysql ? "is_sent = 1" : "serial IS NOT NULL");
    search->report(search->context, "outbox_refused", row[OUTBOX_KIND], buf_text(&detail), buf_text(&command));
    buf_release(&detail);
    buf_release(&command);
}

static void report_backlog(const struct search *search, const char *const *row, long long late_ms) {
    struct buf detail = BUF_INIT, command = BUF_INIT;
    buf_appendf(&detail,
                "a row has been due for %lld min, and %s of at most %d are in progress or dead. Unless this lists many "
                "items that wait for workers, or many are dead, start another forwarder",
                late_ms / 60000, row[OUTBOX_SENT], OUTBOX_WINDOW);
    buf_appendf(&command, "leasectl ls --kind %s --state ready", row[OUTBOX_KIND]);
    search->report(search->context, "outbox_backlog", row[OUTBOX_KIND], buf_text(&detail), buf_text(&command));
    buf_release(&detail);
    buf_release(&command);
}

static void judge_status(void *context, const struct app_row *status) {
    const struct search *search = context;
    const char *const *row = status->values;
    long long late_ms = strtoll(row[OUTBOX_LATE_MS], NULL, 10);
    if (*row[OUTBOX_KIND] == '\0' && late_ms > SILENT_MS)
        search->report(search->context, "no_forwarder", "outbox",
                       "no forwarder has worked for a minute, so no row is sent: start one, or check its log",
                       "leasectl outbox forward --help");
    if (!lease_kind_is_well_formed(row[OUTBOX_KIND], strlen(row[OUTBOX_KIND])))
        return;
    if (row[OUTBOX_REFUSAL] != NULL)
        search->report(search->context, "outbox_refused", row[OUTBOX_KIND], row[OUTBOX_REFUSAL], "leasectl kind ls");
    else if (late_ms > BACKLOG_MS)
        report_backlog(search, row, late_ms);
    if (row[OUTBOX_EXAMPLE] != NULL)
        report_refused(search, row);
}

bool outbox_db_find_problems(struct app_db *db, outbox_problem_fn *report, void *context, struct error *error) {
    struct search search = {app_db_dialect(db) == APP_MYSQL, report, context};
    bool is_installed = false;
    const char *sql = search.is_mysql ? "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND "
                                        "table_name = 'leasehold_outbox'"
                                      : "SELECT 1 FROM pg_namespace WHERE nspname = 'lease_outbox'";
    return app_db_query(db, sql, NULL, 0, &(struct app_reader){app_db_note_row, &is_installed}, error) &&
           (!is_installed || outbox_db_call(db, "status", (const char *const[]){NULL},
                                            &(struct app_reader){judge_status, &search}, error));
}

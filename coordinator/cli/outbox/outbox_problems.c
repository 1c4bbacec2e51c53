/* See outbox_problems.h. */
#include "coordinator/cli/outbox/outbox_problems.h"

#include "common/lease.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/report/text.h"

#include <stdlib.h>
#include <string.h>

/* As in deploy/prometheus/rules.yml. A forwarder reports every five seconds, unless it waits for a server. */
enum { SILENT_MS = 60000, BACKLOG_MS = 300000 };

struct search {
    bool is_mysql;
    outbox_problem_fn *report;
    void *context;
    const char *kind;
    bool has_transfers; /* the kind's rows are transfers, so its remedies send money or drop it */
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
    struct app_problem problem = {"outbox_refused", row[OUTBOX_KIND], buf_text(&cause),
                                  .choices = {{"to list their keys", buf_text(&list)}}};
    if (search->has_transfers) {
        problem.choices[1] = (struct choice){
            "to send the transfer with the key KEY, unless its record says that the bank has it or may have it",
            buf_text(&resend), NULL};
    } else {
        problem.choices[1] =
            (struct choice){"if the file with the key KEY should be deleted", buf_text(&resend), "that file"};
        problem.choices[2] =
            (struct choice){"if it should stay", buf_text(&discard), "its row, so nothing will delete the file"};
    }
    search->report(search->context, &problem);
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

/* The row has the number of the withdrawn rows, and the first of their keys. */
static void report_withdrawn(void *context, const struct app_row *row) {
    static const char rest[] = "--actor NAME --reason TEXT";
    const struct search *search = context;
    if (strcmp(row->values[0], "0") == 0)
        return;
    struct buf cause = BUF_INIT, safe = BUF_INIT, requeue = BUF_INIT, discard = BUF_INIT;
    buf_appendf(&safe, "leasectl outbox withdraw %s --requeue --dry-run", search->kind);
    buf_appendf(&requeue, "leasectl outbox withdraw %s ", search->kind);
    if (search->has_transfers) {
        text_append_shell_word(&requeue, row->values[1]);
        buf_append_byte(&requeue, ' ');
    }
    buf_appendf(&requeue, "--requeue %s", rest);
    buf_appendf(&discard, "leasectl outbox withdraw %s --discard %s", search->kind, rest);
    struct app_problem problem = {"outbox_withdrawn", search->kind, .command = buf_text(&safe),
                                  .choices = {{"to list their keys", buf_text(&safe), NULL}}};
    if (search->has_transfers) {
        buf_appendf(&cause,
                    "cancelled transfers (%s) are not paid; 'leasectl retry' sends one. Before you pay one by other "
                    "means, record that with "
                    "'leasectl transfer resolve --paid-elsewhere'",
                    row->values[0]);
        problem.choices[1] = (struct choice){"if the bank should pay this one, and nobody has paid it by other means",
                                             buf_text(&requeue), NULL};
        problem.choices[2] = (struct choice){"if none of them is owed", buf_text(&discard),
                                             "these transfers, so their payees are not paid unless you retry them"};
    } else {
        buf_appendf(&cause, "%s rows were withdrawn or cancelled, so their files stay for good", row->values[0]);
        problem.choices[1] =
            (struct choice){"once the wanted files are in use again", buf_text(&requeue), "the other files"};
        problem.choices[2] =
            (struct choice){"to keep all files", buf_text(&discard), "the rows, so nothing will delete their files"};
    }
    problem.cause = buf_text(&cause);
    search->report(search->context, &problem);
    buf_release(&cause);
    buf_release(&safe);
    buf_release(&requeue);
    buf_release(&discard);
}

/* The row has the number of the files, and the key and the reason of one of them. */
static void report_doubts(void *context, const struct app_row *row) {
    const struct search *search = context;
    if (strcmp(row->values[0], "0") == 0)
        return;
    struct buf cause = BUF_INIT, list = BUF_INIT, recheck = BUF_INIT;
    buf_appendf(&cause,
                "files were kept at their last check (%s), such as %s. Move each file to its new name, or give its "
                "row the old name back",
                row->values[0], row->values[1]);
    buf_appendf(&list, "leasectl outbox fate %s --fate kept", search->kind);
    /* MySQL locks each row that it reads, so its statement leaves out the purges of later days. */
    buf_appendf(&recheck, "%s AND kind = '%s' AND payload %s",
                search->is_mysql ? "UPDATE leasehold_outbox FORCE INDEX (by_time) SET due_at = UTC_TIMESTAMP(6) "
                                   "WHERE is_sent = 0 AND due_at < UTC_TIMESTAMP(6) + INTERVAL 25 HOUR"
                                 : "SELECT lease_outbox.enqueue(kind, name) FROM lease_outbox.item "
                                   "WHERE serial IS NULL AND due_at < now() + interval '25 hours'",
                search->kind, OUTBOX_IS_RECHECK);
    struct app_problem problem = {
        "successor_missing", search->kind, buf_text(&cause),
        .choices = {{"to list the kept files with their reasons", buf_text(&list), NULL},
                    {"once they are repaired, to check them now instead of within a day; use the application's login",
                     buf_text(&recheck), NULL}}};
    search->report(search->context, &problem);
    buf_release(&cause);
    buf_release(&list);
    buf_release(&recheck);
}

/* The row has a reason, the number of the files that it keeps, and the key of one of them. */
static void report_undeclared(void *context, const struct app_row *row) {
    const struct search *search = context;
    struct buf cause = BUF_INIT, list = BUF_INIT;
    buf_appendf(&cause, "files were not purged (%s), such as %s, because %s", row->values[1], row->values[2],
                row->values[0]);
    buf_appendf(&list, "leasectl outbox fate %s --fate quarantined", search->kind);
    struct app_problem problem = {
        "column_undeclared", search->kind, buf_text(&cause),
        .choices = {{"to list the quarantined files with their reasons", buf_text(&list), NULL}}};
    search->report(search->context, &problem);
    buf_release(&cause);
    buf_release(&list);
}

/* A purge that the worker's search has put off is due again within a day. */
static bool find_undeclared(struct app_db *db, struct search *search, struct error *error) {
    static const char postgresql[] =
        "SELECT replace(f.reason, ' [column_undeclared]', ''), count(*), min(i.name) "
        "FROM lease_outbox.item i JOIN lease_outbox.fate f ON f.kind = i.kind AND f.name = i.name "
        "WHERE i.kind = $1 AND i.serial IS NULL AND i.due_at < now() + interval '25 hours' "
        "AND f.reason LIKE '%[column_undeclared]' GROUP BY 1 ORDER BY 2 DESC LIMIT 10";
    static const char mysql[] =
        "SELECT REPLACE(f.reason, ' [column_undeclared]', ''), COUNT(*), MIN(i.name) "
        "FROM leasehold_outbox i FORCE INDEX (by_time) "
        "STRAIGHT_JOIN leasehold_fate f ON f.kind = i.kind AND f.name = i.name "
        "WHERE i.kind = $1 AND i.is_sent = 0 AND i.due_at < UTC_TIMESTAMP(6) + INTERVAL 25 HOUR "
        "AND f.reason LIKE '%[column_undeclared]' GROUP BY 1 ORDER BY 2 DESC LIMIT 10";
    return app_db_query(db, search->is_mysql ? mysql : postgresql, (const char *const[]){search->kind}, 1,
                        &(struct app_reader){report_undeclared, search}, error);
}

/* A file in doubt is checked again within a day, so the rows that are due later need not be read. */
static bool find_doubts(struct app_db *db, struct search *search, struct error *error) {
    static const char postgresql[] =
        "SELECT count(*), min(concat(i.name, ': ', replace(f.reason, ' [successor_missing]', ''))) "
        "FROM lease_outbox.item i JOIN lease_outbox.fate f ON f.kind = i.kind AND f.name = i.name "
        "WHERE i.kind = $1 AND i.serial IS NULL AND i.due_at < now() + interval '25 hours' "
        "AND i.payload " OUTBOX_IS_RECHECK;
    static const char mysql[] =
        "SELECT COUNT(*), MIN(CONCAT(i.name, ': ', REPLACE(f.reason, ' [successor_missing]', ''))) "
        "FROM leasehold_outbox i FORCE INDEX (by_time) "
        "STRAIGHT_JOIN leasehold_fate f ON f.kind = i.kind AND f.name = i.name "
        "WHERE i.kind = $1 AND i.is_sent = 0 AND i.due_at < UTC_TIMESTAMP(6) + INTERVAL 25 HOUR "
        "AND i.payload " OUTBOX_IS_RECHECK;
    bool has_fates = false;
    if (!search->has_transfers && !outbox_db_has_fates(db, &has_fates, error))
        return false;
    if (!has_fates)
        return true;
    return app_db_query(db, search->is_mysql ? mysql : postgresql, (const char *const[]){search->kind}, 1,
                        &(struct app_reader){report_doubts, search}, error) &&
           find_undeclared(db, search, error);
}

/* A kind's row of `status`. The texts are owned. */
struct status {
    char *values[OUTBOX_COLUMNS];
};

static void keep_status(void *statuses, const struct app_row *row) {
    struct status status;
    for (size_t i = 0; i < OUTBOX_COLUMNS; i++)
        status.values[i] = memory_copy_text(row->values[i]);
    buf_append(statuses, &status, sizeof status);
}

static bool judge_status(struct app_db *db, struct search *search, const char *const *row, struct error *error) {
    long long late_ms = strtoll(row[OUTBOX_LATE_MS], NULL, 10);
    search->kind = row[OUTBOX_KIND];
    if (*search->kind == '\0' && late_ms > SILENT_MS)
        report_one(search, "no_forwarder", "outbox",
                   "no forwarder has worked for a minute, so no row is sent: start one, or check its log",
                   "to see how to start one", "leasectl outbox forward --help");
    if (!lease_kind_is_well_formed(search->kind, strlen(search->kind)))
        return true;
    if (!outbox_db_has_transfers(db, search->kind, &search->has_transfers, error))
        return false;
    struct app_problem refused = {
        "outbox_refused", search->kind, row[OUTBOX_REFUSAL],
        .choices = {{"to list the kinds", "leasectl kind ls", NULL},
                    {"if the outbox is held, to see the remedies", "leasectl stuck --problem outbox_held", NULL}}};
    if (row[OUTBOX_REFUSAL] != NULL)
        search->report(search->context, &refused);
    else if (late_ms > BACKLOG_MS)
        report_backlog(search, row, late_ms);
    if (row[OUTBOX_EXAMPLE] != NULL)
        report_refused(search, row);
    if (!find_doubts(db, search, error))
        return false;
    return outbox_db_select_waiting(db, search->kind, "COUNT(*), MIN(name)", true,
                                    &(struct app_reader){report_withdrawn, search}, error);
}

bool outbox_problems_find(struct app_db *db, outbox_problem_fn *report, void *context, struct error *error) {
    struct search search = {.is_mysql = app_db_dialect(db) == APP_MYSQL, .report = report, .context = context};
    struct buf statuses = BUF_INIT;
    bool is_installed = false;
    const char *sql = search.is_mysql ? "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND "
                                        "table_name = 'leasehold_outbox'"
                                      : "SELECT 1 FROM pg_namespace WHERE nspname = 'lease_outbox'";
    bool is_ok =
        app_db_query(db, sql, NULL, 0, &(struct app_reader){app_db_note_row, &is_installed}, error) &&
        (!is_installed || (outbox_db_check_settings(db, &(struct app_reader){report_setting, &search}, error) &&
                           outbox_db_call(db, "status", (const char *const[]){NULL},
                                          &(struct app_reader){keep_status, &statuses}, error)));
    for (size_t at = 0; at < statuses.size; at += sizeof(struct status)) {
        struct status status;
        memcpy(&status, statuses.data + at, sizeof status);
        is_ok = is_ok && judge_status(db, &search, (const char *const *)status.values, error);
        for (size_t i = 0; i < OUTBOX_COLUMNS; i++)
            free(status.values[i]);
    }
    buf_release(&statuses);
    return is_ok;
}

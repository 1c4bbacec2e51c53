/* See app_reports.h. */
#include "coordinator/cli/appdb/app_reports.h"

#include <string.h>

static bool has_code(const struct error *error, const char *code) {
    return strcmp(error->code, code) == 0;
}

static bool finds_on_mysql(struct app_db *db, const char *sql) {
    struct error unread;
    bool found = false;
    return app_db_dialect(db) == APP_MYSQL &&
           app_db_query(db, sql, NULL, 0, &(struct app_reader){app_db_note_row, &found}, &unread) && found;
}

static bool can_read_pins(struct app_db *db, struct error *error) {
    return app_db_query(db, "SELECT 1 FROM lease_guard.pinned LIMIT 0", NULL, 0, NULL, error);
}

/* MySQL denies a login even a lease_guard that does not exist. */
static bool has_only_an_outbox(struct app_db *db) {
    static const char sql[] =
        "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'leasehold_outbox' "
        "AND NOT EXISTS (SELECT 1 FROM information_schema.triggers WHERE event_object_schema = DATABASE() "
        "AND LEFT(trigger_name, 12) = 'lease_guard_')";
    return finds_on_mysql(db, sql);
}

bool app_reports_has_only_records(struct app_db *db) {
    static const char sql[] =
        "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'leasehold_job' "
        "AND NOT EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() "
        "AND table_name = 'leasehold_effect') "
        "AND NOT EXISTS (SELECT 1 FROM information_schema.triggers WHERE event_object_schema = DATABASE() "
        "AND LEFT(trigger_name, 12) = 'lease_guard_')";
    /* MySQL hides triggers from a restricted login, so the guard's own tables are asked too. */
    struct error unread;
    return finds_on_mysql(db, sql) && !can_read_pins(db, &unread);
}

bool app_reports_has_pins(struct app_db *db, bool *ret_found, struct error *error) {
    *ret_found = can_read_pins(db, error);
    return *ret_found || has_code(error, "42P01") || has_code(error, "3D000") ||
           (has_code(error, "42501") && has_only_an_outbox(db));
}

struct question {
    const char *call, *subject;
    const char *parameters[2];
    size_t parameter_count;
};

static bool ask(struct cli *cli, struct app_db *db, const struct question *question, const struct app_reader *reader,
                struct error *error) {
    bool has_pins = false;
    if (!app_reports_has_pins(db, &has_pins, error))
        return false;
    if (!has_pins)
        return true;
    struct buf sql = BUF_INIT;
    buf_appendf(&sql, "%s lease_guard.%s", app_db_dialect(db) == APP_MYSQL ? "CALL" : "SELECT * FROM", question->call);
    bool is_ok = app_db_query(db, buf_text(&sql), question->parameters, question->parameter_count, reader, error);
    buf_release(&sql);
    if (is_ok || !has_code(error, "42883"))
        return is_ok;
    cli_note(cli, "the guard in the application's database is too old to report %s; 'leasectl guard add' upgrades it",
             question->subject);
    return true;
}

bool app_reports_find_open_results(struct cli *cli, struct app_db *db, const char *type, const char *id,
                                   const struct app_reader *reader, struct error *error) {
    const struct question question = {"find_open_results($1, $2)", "a paused holder's transaction", {type, id}, 2};
    return ask(cli, db, &question, reader, error);
}

bool app_reports_find_late_edits(struct cli *cli, struct app_db *db, const char *run, const struct app_reader *reader,
                                 struct error *error) {
    const struct question question = {"find_late_edits($1)", "late edits", {run}, 1};
    return ask(cli, db, &question, reader, error);
}

bool app_reports_find_damage(struct cli *cli, struct app_db *db, const struct app_reader *reader, struct error *error) {
    if (app_db_dialect(db) == APP_MYSQL)
        return ask(cli, db, &(struct question){.call = "check_guards(DATABASE())", .subject = "its damage"}, reader,
                   error);
    bool has_pins = false;
    if (!app_reports_has_pins(db, &has_pins, error))
        return false;
    if (!has_pins || app_db_query(db, "SELECT * FROM lease.guard_findings", NULL, 0, reader, error))
        return true;
    if (has_code(error, "42501"))
        cli_note(cli, "to check the guard for damage too, connect as the tables' owner");
    return has_code(error, "42501");
}

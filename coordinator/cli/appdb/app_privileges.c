/* See app_privileges.h. */
#include "coordinator/cli/appdb/app_privileges.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

#define WRITE "SELECT, INSERT, UPDATE, DELETE"
/* Without that mode, MariaDB would create a misspelled account, with no password. */
#define MYSQL_GRANT "/*M! SET STATEMENT sql_mode = 'NO_AUTO_CREATE_USER' FOR */ GRANT "

enum { GATE = APP_USE_GUARD | APP_USE_OUTBOX, EITHER_END = APP_USE_OUTBOX | APP_USE_FORWARDING };

/* Not the gate's roles, which reach all of the server's databases, and which only an administrator could grant. */
static const struct app_privilege postgresql[] = {
    {APP_USE_GUARD, "USAGE", "SCHEMA", "lease_guard"},
    {GATE | APP_USE_FORWARDING, "USAGE", "SCHEMA", "lease_gate"},
    {GATE, "EXECUTE", "FUNCTION",
     "lease_gate.version, lease_gate.admit, lease_gate.require, lease_gate.require_shared, "
     "lease_gate.admit_each(text[],bigint,uuid,text), lease_gate.admit_each(text[],bigint[],uuid[],text[]), "
     "lease_gate.require_each(text[],bigint,uuid,text), lease_gate.require_each(text[],bigint[],uuid[],text[])"},
    {GATE, "SELECT", "TABLE", "lease_gate.effect"},
    {APP_USE_JOBS, WRITE, "TABLE", "leasehold_job"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_due, leasehold_transfer, leasehold_return, leasehold_returned"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_approval, leasehold_account, leasehold_entry, leasehold_statement"},
    {EITHER_END, "USAGE", "SCHEMA", "lease_outbox"},
    {EITHER_END, "SELECT", "TABLE", "lease_outbox.item, lease_outbox.fate"},
    {APP_USE_TRANSFERS, "SELECT", "TABLE", "lease_outbox.decision, lease_outbox.source"},
    {EITHER_END, "EXECUTE", "FUNCTION", "lease_outbox.version, lease_outbox.status"},
    {APP_USE_OUTBOX, "EXECUTE", "FUNCTION",
     "lease_outbox.enqueue, lease_outbox.enqueue_all, lease_outbox.withdraw, lease_outbox.reference, "
     "lease_outbox.lock_sent, lease_outbox.begin_work, lease_outbox.confirm, lease_outbox.remember"},
    {APP_USE_FORWARDING, "EXECUTE", "FUNCTION",
     "lease_outbox.due, lease_outbox.take, lease_outbox.settle, lease_outbox.report, lease_outbox.resolve, "
     "lease_outbox.identify, lease_outbox.forwarded, lease_outbox.shift, lease_outbox.rerun, lease_outbox.raise_mark, "
     "lease_outbox.adopt, lease_outbox.keep_decisions, lease_gate.expire"},
    {APP_USE_FORWARDING, "SELECT", "TABLE", "lease_gate.resource, lease_gate.fence_floor"},
    {APP_USE_FORWARDING, "SELECT", "SEQUENCE", "lease_gate.base"},
    {APP_USE_JOB_FENCES, "SELECT", "TABLE", "leasehold_job"},
    {0},
};

/* The outbox's procedures, and those that purge the gate, run with their caller's privileges. EXECUTE is granted on
 * whole databases, because an upgrade replaces procedures and with them their grants. */
static const struct app_privilege mysql[] = {
    {EITHER_END, "EXECUTE", "DATABASE", ""},
    {APP_USE_GUARD | APP_USE_GUARD_INSPECTION, "SELECT, EXECUTE", "DATABASE", "lease_guard"},
    {GATE | APP_USE_FORWARDING | APP_USE_INSPECTION, "SELECT, EXECUTE", "DATABASE", "lease_gate"},
    {APP_USE_FORWARDING, "INSERT, UPDATE, DELETE", "DATABASE", "lease_gate"},
    {APP_USE_JOBS, WRITE, "TABLE", "leasehold_job"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_due"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_transfer"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_return"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_returned"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_approval"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_account"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_entry"},
    {APP_USE_TRANSFERS, WRITE, "TABLE", "leasehold_statement"},
    {EITHER_END, WRITE, "TABLE", "leasehold_outbox"},
    {EITHER_END, WRITE, "TABLE", "leasehold_fate"},
    {APP_USE_OUTBOX, "SELECT", "TABLE", "leasehold_forwarder"},
    {APP_USE_OUTBOX, "SELECT", "TABLE", "leasehold_source"},
    {APP_USE_FORWARDING, WRITE, "TABLE", "leasehold_forwarder"},
    {APP_USE_FORWARDING, WRITE, "TABLE", "leasehold_source"},
    {APP_USE_TRANSFERS, "SELECT", "TABLE", "leasehold_decision"},
    {APP_USE_FORWARDING, WRITE, "TABLE", "leasehold_decision"},
    {APP_USE_JOB_FENCES, "SELECT", "TABLE", "leasehold_job"},
    {0},
};

const struct app_privilege *app_privileges_of(enum app_dialect dialect) {
    return dialect == APP_MYSQL ? mysql : postgresql;
}

static void append_account(enum app_dialect dialect, const char *login, char quote, struct buf *sql) {
    const char *at = dialect == APP_MYSQL ? strrchr(login, '@') : NULL;
    buf_append_byte(sql, quote);
    for (const char *next = login; *next != '\0'; next++) {
        if (*next == quote || next == at)
            buf_append_byte(sql, quote);
        buf_append_byte(sql, *next);
        if (next == at)
            buf_append_byte(sql, quote);
    }
    buf_append_byte(sql, quote);
}

void app_privileges_append_login(enum app_dialect dialect, const char *login, struct buf *sql) {
    append_account(dialect, login, dialect == APP_MYSQL ? '`' : '"', sql);
}

void app_privileges_append_grantee(enum app_dialect dialect, const char *login, struct buf *text) {
    if (dialect != APP_MYSQL) {
        buf_append_text(text, login);
        return;
    }
    append_account(dialect, login, '\'', text);
    buf_append_text(text, strchr(login, '@') != NULL ? "" : "@'%'");
}

static void append_mysql_text(const char *text, struct buf *sql) {
    buf_append_byte(sql, '\'');
    for (; *text != '\0'; text++) {
        buf_append(sql, text, *text == '\'');
        buf_append_byte(sql, *text);
    }
    buf_append_byte(sql, '\'');
}

/* MySQL applies only the most specific of a login's grants on databases. So a new one on `shop` would take away what it
 * has through `shop%`, and one on `my_shop` would have no effect beside `my\_shop`. This adds to the one that is in
 * force. */
static void append_database_grant(const char *privileges, const char *login, struct buf *script) {
    struct buf text = BUF_INIT;
    buf_appendf(&text, MYSQL_GRANT "%s ON `", privileges);
    buf_append_text(script, "SET @leasehold_sql = CONCAT(");
    append_mysql_text(buf_text(&text), script);
    buf_append_text(script, ", REPLACE(COALESCE((\n  SELECT table_schema FROM information_schema.schema_privileges\n"
                            "   WHERE grantee = ");
    buf_reset(&text);
    app_privileges_append_grantee(APP_MYSQL, login, &text);
    append_mysql_text(buf_text(&text), script);
    buf_append_text(script, " AND CAST(DATABASE() AS BINARY) LIKE table_schema\n"
                            "   ORDER BY LOCATE('%', table_schema) > 0, LENGTH(table_schema) DESC LIMIT 1), "
                            "DATABASE()), '`', '``'), ");
    buf_reset(&text);
    buf_append_text(&text, "`.* TO ");
    app_privileges_append_login(APP_MYSQL, login, &text);
    append_mysql_text(buf_text(&text), script);
    static const char rest[] = ")\0PREPARE leasehold_statement FROM @leasehold_sql\0EXECUTE leasehold_statement\0"
                               "DEALLOCATE PREPARE leasehold_statement";
    buf_append(script, rest, sizeof rest);
    buf_release(&text);
}

void app_privileges_append_grant(enum app_dialect dialect, const struct app_privilege *privilege, const char *login,
                                 struct buf *script) {
    if (privilege->objects[0] == '\0') {
        append_database_grant(privilege->privileges, login, script);
        return;
    }
    if (dialect == APP_MYSQL)
        buf_appendf(script, MYSQL_GRANT "%s ON %s%s TO ", privilege->privileges, privilege->objects,
                    strcmp(privilege->type, "DATABASE") == 0 ? ".*" : "");
    else
        buf_appendf(script, "GRANT %s ON %s %s TO ", privilege->privileges, privilege->type, privilege->objects);
    app_privileges_append_login(dialect, login, script);
    buf_append_byte(script, '\0');
}

bool app_privileges_check(struct app_db *db, const struct app_privilege *privilege, const char *login, bool *ret_has,
                          struct error *error) {
    struct buf grantee = BUF_INIT;
    app_privileges_append_grantee(app_db_dialect(db), login, &grantee);
    const char *const parameters[] = {buf_text(&grantee), privilege->privileges, privilege->type, privilege->objects};
    const char *sql = cli_query(app_db_dialect(db) == APP_MYSQL ? "appdb/has_privilege_mysql" : "appdb/has_privilege");
    *ret_has = false;
    bool is_ok = app_job_query(db, sql, parameters, 4, &(struct app_reader){app_db_note_row, ret_has}, error);
    buf_release(&grantee);
    return is_ok;
}

bool app_privileges_find_login(struct app_db *db, const char *login, bool *ret_found, bool *ret_sees_all,
                               struct error *error) {
    struct buf grantee = BUF_INIT;
    bool is_mysql = app_db_dialect(db) == APP_MYSQL;
    app_privileges_append_grantee(app_db_dialect(db), login, &grantee);
    *ret_found = false;
    *ret_sees_all = !is_mysql;
    bool is_ok =
        app_db_query(db,
                     is_mysql ? "SELECT 1 FROM information_schema.user_privileges WHERE grantee = $1 LIMIT 1"
                              : "SELECT FROM pg_roles WHERE rolname = $1",
                     (const char *const[]){buf_text(&grantee)}, 1, &(struct app_reader){app_db_note_row, ret_found},
                     error) &&
        (!is_mysql ||
         app_db_query(db, "SELECT 1 FROM information_schema.user_privileges HAVING COUNT(DISTINCT grantee) > 1", NULL,
                      0, &(struct app_reader){app_db_note_row, ret_sees_all}, error));
    buf_release(&grantee);
    return is_ok;
}

void app_privileges_append_locks_grant(const char *login, struct buf *sql) {
    buf_append_text(sql, "/*!80000 GRANT SELECT ON performance_schema.metadata_locks TO ");
    app_privileges_append_login(APP_MYSQL, login, sql);
    buf_append_text(sql, " */");
}

/* On MariaDB it needs a restart, and a grant that shows other sessions' statements. */
void app_privileges_grant_locks(struct cli *cli, struct app_db *db, const char *login) {
    struct buf sql = BUF_INIT;
    struct error error;
    bool is_mariadb = false;
    app_privileges_append_locks_grant(login, &sql);
    bool is_ok = app_db_query(db, "SELECT 1 FROM DUAL WHERE VERSION() LIKE '%MariaDB%'", NULL, 0,
                              &(struct app_reader){app_db_note_row, &is_mariadb}, &error) &&
                 (is_mariadb || app_db_query(db, buf_text(&sql), NULL, 0, NULL, &error));
    if (!is_ok || is_mariadb)
        cli_note(cli,
                 "jobs cannot report a table that they use unprotected, until the login can read the server's locks "
                 "(see docs/jobs/jobs.md): %s",
                 is_ok ? "MariaDB needs two settings and two grants for that" : error.message);
    buf_release(&sql);
}

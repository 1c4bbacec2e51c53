/* The steps of `leasectl apply` that give a login its privileges.
 *
 * On MySQL, only an administrator sees another account's privileges. So each grant is also recorded in
 * lease_gate.granted, which belongs to the server as the grants do, and other logins ask a procedure there. */
#include "coordinator/cli/appdb/app_privileges.h"
#include "coordinator/cli/apply/plan.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

static bool is_login(const struct plan *plan, const struct step *step, const char *key) {
    const char *login = setup_file_get(&plan->file, key);
    return login != NULL && strcmp(login, step->subject) == 0;
}

static unsigned uses_of(const struct plan *plan, const struct step *step) {
    const struct setup_file *file = &plan->file;
    bool has_jobs = setup_file_has_jobs(file), has_outbox = setup_file_has_outbox(file);
    unsigned uses = 0;
    if (is_login(plan, step, "login"))
        uses = (has_jobs ? APP_USE_JOBS : 0U) | (setup_file_has_guard(file) ? APP_USE_GUARD : 0U) |
               (has_outbox ? APP_USE_OUTBOX : 0U) | (setup_file_find(file, SETUP_TRANSFERS) ? APP_USE_TRANSFERS : 0U);
    if (has_outbox && (is_login(plan, step, "forwarder_login") || setup_file_get(file, "forwarder_login") == NULL))
        uses |= APP_USE_FORWARDING | (has_jobs && uses == 0 ? APP_USE_JOB_FENCES : 0U);
    return uses;
}

/* The step `access` has only the privilege on the application's own database. */
static bool is_needed(const struct plan *plan, const struct step *step, const struct app_privilege *privilege) {
    return (privilege->uses & uses_of(plan, step)) != 0 &&
           (step->type != &step_access || privilege->objects[0] == '\0');
}

static bool has_record(const struct plan *plan) {
    return plan->dialect == APP_MYSQL && (setup_file_has_guard(&plan->file) || setup_file_has_outbox(&plan->file));
}

static bool is_recorded(struct plan *plan, const struct step *step, const struct app_privilege *privilege,
                        bool *ret_has, struct error *error) {
    static const char sql[] = "CALL lease_gate.still_granted(DATABASE(), $1, $2, $3)";
    return app_db_query(plan->db, sql, (const char *const[]){step->subject, privilege->objects, privilege->privileges},
                        3, &(struct app_reader){app_db_note_row, ret_has}, error) ||
           app_db_is_unavailable(error);
}

/* Appends the grants that the login lacks, and returns in `ret_is_seen` whether the server has told. */
static bool write_missing(struct plan *plan, struct step *step, struct buf *script, bool *ret_is_seen) {
    struct error error;
    bool sees_all = false;
    if (!app_privileges_find_login(plan->db, step->subject, ret_is_seen, &sees_all, &error))
        return step_fail_with(plan, step, &error);
    if (sees_all && !*ret_is_seen)
        return step_fail(step, CLI_DATA, "the server has no login %s: create it, or correct the file%s", step->subject,
                         plan->dialect == APP_MYSQL ? ". Write USER@HOST unless its host is %" : "");
    for (const struct app_privilege *one = app_privileges_of(plan->dialect); one->uses != 0; one++) {
        bool has = false;
        if (!is_needed(plan, step, one))
            continue;
        if (!(*ret_is_seen ? app_privileges_check(plan->db, one, step->subject, &has, &error)
                           : is_recorded(plan, step, one, &has, &error)))
            return step_fail_with(plan, step, &error);
        if (!has)
            app_privileges_append_grant(plan->dialect, one, step->subject, script);
    }
    return true;
}

static void write_record(const struct plan *plan, const struct step *step, struct buf *script) {
    if (!has_record(plan) || step->type == &step_access)
        return;
    buf_append_text(script, strstr(cli_query("apply/granted_table_mysql"), "CREATE"));
    buf_append(script, "\0INSERT IGNORE INTO lease_gate.granted VALUES",
               sizeof "\0INSERT IGNORE INTO lease_gate.granted VALUES" - 1);
    const char *separator = "";
    struct buf grantee = BUF_INIT;
    app_privileges_append_grantee(APP_MYSQL, step->subject, &grantee);
    for (const struct app_privilege *one = app_privileges_of(APP_MYSQL); one->uses != 0; one++) {
        if (!is_needed(plan, step, one))
            continue;
        buf_appendf(script, "%s\n  (DATABASE(), ", separator);
        mysql_append_quoted(step->subject, '\'', script);
        buf_appendf(script, ", '%s', '%s', '%s', ", one->objects, one->privileges, one->type);
        mysql_append_quoted(buf_text(&grantee), '\'', script);
        buf_append_byte(script, ')');
        separator = ",";
    }
    static const char commit[] = "\0COMMIT\0DROP PROCEDURE IF EXISTS lease_gate.still_granted";
    const char *procedure = strstr(cli_query("apply/still_granted_mysql"), "CREATE");
    buf_append(script, commit, sizeof commit);
    buf_append(script, procedure, strlen(procedure) + 1);
    buf_release(&grantee);
}

static bool look(struct plan *plan, struct step *step) {
    struct buf script = BUF_INIT;
    bool is_seen = false, is_ok = write_missing(plan, step, &script, &is_seen);
    if (is_ok && !is_seen && !has_record(plan))
        step_set(step, STEP_UNSEEN, "only an administrator sees them; --print-sql prints the grants");
    else if (is_ok && script.size > 0)
        step_set(step, STEP_MISSING, "%s",
                 step->type == &step_access ? "EXECUTE on the database, from its next connection on" : "grants");
    else if (is_ok)
        step->state = STEP_IN_PLACE;
    buf_release(&script);
    return is_ok;
}

static bool sees_locks(const struct plan *plan, const struct step *step) {
    return plan->dialect == APP_MYSQL && step->type == &step_privileges && (uses_of(plan, step) & APP_USE_JOBS) != 0;
}

/* PostgreSQL only warns of a grant by a login that uses the object and does not own it. */
static bool make(struct plan *plan, struct step *step) {
    struct buf script = BUF_INIT, left = BUF_INIT;
    bool is_seen = false, is_ok = write_missing(plan, step, &script, &is_seen);
    write_record(plan, step, &script);
    is_ok = is_ok && step_run_script(plan, step, &script) &&
            (plan->dialect == APP_MYSQL || write_missing(plan, step, &left, &is_seen)) &&
            (left.size == 0 ||
             step_fail(step, CLI_PERMISSION, "only the owner of Leasehold's schemas and tables can grant"));
    if (is_ok && sees_locks(plan, step))
        app_privileges_grant_locks(plan->cli, plan->db, step->subject);
    buf_release(&script);
    buf_release(&left);
    return is_ok;
}

/* A test database may lack the login. */
static void print_for_migration(const struct plan *plan, const struct step *step, struct buf *sql) {
    struct buf script = BUF_INIT, body = BUF_INIT;
    for (const struct app_privilege *one = app_privileges_of(APP_POSTGRESQL); one->uses != 0; one++)
        if (is_needed(plan, step, one))
            app_privileges_append_grant(APP_POSTGRESQL, one, step->subject, &script);
    buf_append_text(&body, "BEGIN IF EXISTS (SELECT FROM pg_roles WHERE rolname = ");
    guard_sql_literal(&body, step->subject);
    buf_append_text(&body, ") THEN\n");
    step_print_script(plan, &script, &body);
    buf_append_text(&body, "END IF; END");
    buf_append_text(sql, "DO ");
    guard_sql_literal(sql, buf_text(&body));
    buf_append_text(sql, ";\n");
    buf_release(&script);
    buf_release(&body);
}

static bool print(struct plan *plan, struct step *step, struct buf *sql) {
    if (plan->db == NULL) {
        if (plan->dialect == APP_POSTGRESQL)
            print_for_migration(plan, step, sql);
        return true;
    }
    struct buf script = BUF_INIT;
    bool is_seen = false, is_ok = write_missing(plan, step, &script, &is_seen);
    write_record(plan, step, &script);
    step_print_script(plan, &script, sql);
    buf_release(&script);
    return is_ok;
}

void step_privileges_write_all(const struct plan *plan, struct buf *script) {
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        for (const struct app_privilege *one = app_privileges_of(plan->dialect); one->uses != 0; one++)
            if (step->type == &step_privileges && is_needed(plan, step, one))
                app_privileges_append_grant(plan->dialect, one, step->subject, script);
}

const struct step_type step_access = {"access", look, make, print};
const struct step_type step_privileges = {"privileges", look, make, print};

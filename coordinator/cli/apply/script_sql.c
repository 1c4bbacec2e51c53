/* The SQL that `leasectl apply` prints; see scripts.h. */
#include "coordinator/cli/appdb/app_privileges.h"
#include "coordinator/cli/apply/scripts.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

static bool is_printed(const struct step *step) {
    return step->type->print != NULL &&
           (step_needs_work(step) || step->state == STEP_LEFT || step->state == STEP_UNSEEN);
}

static bool append_steps(struct plan *plan, struct buf *sql) {
    plan->has_printed_guard = false;
    for (struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (is_printed(step) && !step->type->print(plan, step, sql))
            return false;
    return true;
}

static void append_lines(void *sql, const struct app_row *row) {
    buf_appendf(sql, "%s;\n", row->values[0]);
}

/* The objects get the tables' owner also if an administrator runs it, so that the owner can upgrade them. */
static bool append_postgresql(struct plan *plan, struct step *first, struct buf *sql) {
    const struct setup_section *guard = setup_file_find(&plan->file, SETUP_GUARD);
    guard = guard != NULL ? guard : setup_file_find(&plan->file, SETUP_FENCED);
    buf_append_text(sql, "\nBEGIN ISOLATION LEVEL READ COMMITTED;\n");
    bool is_ok = step_query(plan, first, cli_query("apply/owner"),
                            (const char *const[]){guard != NULL ? setup_section_table(guard) : "leasehold_job", NULL},
                            &(struct app_reader){append_lines, sql});
    buf_append_text(sql, cli_query("apply/become_owner"));
    is_ok = is_ok && append_steps(plan, sql);
    buf_append_text(sql, cli_query("apply/leave_owner"));
    buf_append_text(sql, "COMMIT;\n");
    return is_ok;
}

/* The login that has printed it may then see what is installed. The grant on the server's locks comes last, because a
 * hosted server may refuse it. */
static bool append_mysql(struct plan *plan, struct step *first, struct buf *sql) {
    const struct setup_file *file = &plan->file;
    const char *login = setup_file_get(file, "login");
    unsigned uses = setup_file_has_guard(file)    ? APP_USE_INSPECTION | APP_USE_GUARD_INSPECTION
                    : setup_file_has_outbox(file) ? APP_USE_INSPECTION
                                                  : 0U;
    struct buf self = BUF_INIT, grants = BUF_INIT;
    buf_append_text(sql, "-- Triggers and procedures will run as the account that loads this, so keep that account.\n\n"
                         "DELIMITER //\nSET NAMES utf8mb4\n//\n");
    bool is_ok = step_query(plan, first, "SELECT CURRENT_USER()", NULL, &(struct app_reader){step_list_rows, &self}) &&
                 append_steps(plan, sql);
    for (const struct app_privilege *one = app_privileges_of(APP_MYSQL); is_ok && one->uses != 0; one++)
        if ((one->uses & uses) != 0)
            app_privileges_append_grant(APP_MYSQL, one, buf_text(&self), &grants);
    step_print_script(plan, &grants, sql);
    if (login != NULL && setup_file_has_jobs(file)) {
        buf_append_text(sql, "-- A hosted server may refuse this last grant. Jobs work without it.\n");
        app_privileges_append_locks_grant(login, sql);
        buf_append_text(sql, "\n//\n");
    }
    buf_append_text(sql, "DELIMITER ;\n");
    buf_release(&self);
    buf_release(&grants);
    return is_ok;
}

const char *script_get_command(const struct plan *plan) {
    return plan->dialect == APP_MYSQL ? "mysql DATABASE < FILE" : "psql -v ON_ERROR_STOP=1 -f FILE DATABASE";
}

bool script_append_sql(struct plan *plan, struct buf *sql) {
    struct step *first = plan->steps;
    while (first < plan->steps + plan->count && !is_printed(first))
        first++;
    if (first == plan->steps + plan->count)
        return true;
    buf_appendf(
        sql, "-- What Leasehold still needs in the database of %s. Run it as an administrator; it can be repeated:\n",
        setup_file_get(&plan->file, "name"));
    buf_appendf(sql, "--   %s\n", script_get_command(plan));
    return (plan->dialect == APP_MYSQL ? append_mysql : append_postgresql)(plan, first, sql);
}

/* MySQL's has the form of mysql_script_print, which Flyway, Liquibase and Django's InstallGuard read. */
bool script_append_migration(struct plan *plan, struct buf *sql) {
    if (plan->dialect == APP_POSTGRESQL)
        return append_steps(plan, sql);
    struct buf settings = BUF_INIT, body = BUF_INIT;
    mysql_script_begin(&settings, MYSQL_PRINTED_LOCK_WAIT_S);
    step_print_script(plan, &settings, &body);
    bool is_ok = append_steps(plan, &body);
    buf_reset(&settings);
    mysql_script_end(&settings);
    step_print_script(plan, &settings, &body);
    mysql_script_append_frame(buf_text(&body), setup_file_get(&plan->file, "name"), sql);
    buf_release(&settings);
    buf_release(&body);
    return is_ok;
}

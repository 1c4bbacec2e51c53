/* What is installed for an application, as the sections of a set-up file; see scripts.h. */
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/apply/scripts.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/outbox/outbox_marks.h"

#include <string.h>

struct listing {
    installed_fn *on_section;
    void *context;
};

static bool ask(struct plan *plan, const char *sql, const struct app_reader *reader, struct error *error) {
    return app_job_query(plan->db, sql, NULL, 0, reader, error) || app_db_is_unavailable(error);
}

static const char *query_of(const struct plan *plan, const char *name) {
    struct buf path = BUF_INIT;
    buf_appendf(&path, "%s%s", name, plan->dialect == APP_MYSQL ? "_mysql" : "");
    const char *sql = cli_query(buf_text(&path));
    buf_release(&path);
    return sql;
}

static void pass_section(void *context, const struct app_row *row) {
    const struct listing *listing = context;
    listing->on_section(listing->context, row->values[0], row->values[1] != NULL ? row->values[1] : "");
}

/* Reads one row of each kind, because '0' follows '/'. */
static bool list_job_kinds(struct plan *plan, struct buf *kinds, struct error *error) {
    const char *sql =
        plan->dialect == APP_MYSQL
            ? "SELECT SUBSTRING_INDEX(MIN(run), '/', 1) FROM leasehold_job WHERE run > $1"
            : "SELECT split_part(min(run COLLATE \"C\"), '/', 1) FROM leasehold_job WHERE run COLLATE \"C\" > $1";
    struct buf after = BUF_INIT, kind = BUF_INIT;
    bool is_ok = true;
    do {
        buf_reset(&kind);
        is_ok = app_job_query(plan->db, sql, (const char *const[]){buf_text(&after)}, 1,
                              &(struct app_reader){step_list_rows, &kind}, error);
        buf_appendf(kinds, "%s%s", kinds->size > 0 && kind.size > 0 ? ", " : "", buf_text(&kind));
        buf_reset(&after);
        buf_appendf(&after, "%s0", buf_text(&kind));
    } while (is_ok && kind.size > 0);
    buf_release(&after);
    buf_release(&kind);
    return is_ok || app_db_is_unavailable(error);
}

static bool list_kinds(struct plan *plan, const char *name, const struct listing *listing, struct error *error) {
    struct buf fed = BUF_INIT, of_jobs = BUF_INIT;
    struct db_params params;
    struct db_result *rows = NULL;
    bool is_mysql = plan->dialect == APP_MYSQL;
    const struct app_reader into_fed = {step_list_rows, &fed};
    bool is_ok = ask(plan, is_mysql ? "CALL leasehold_outbox_forwarded()" : "SELECT lease_outbox.forwarded()",
                     &into_fed, error) &&
                 ask(plan, is_mysql ? "CALL leasehold_outbox_status()" : "SELECT kind FROM lease_outbox.status()",
                     &into_fed, error) &&
                 list_job_kinds(plan, &of_jobs, error);
    /* A backup from before a kind's first row does not name it, and `leasectl recover` must still reconcile it. */
    if (is_ok && plan->is_described)
        is_ok = outbox_marks_list_kinds(plan->cli, plan->db, &fed, error) || app_db_is_unavailable(error);
    db_params_init(&params);
    db_param_text(&params, name);
    db_param_text(&params, buf_text(&fed));
    db_param_text(&params, buf_text(&of_jobs));
    is_ok = is_ok && db_query_text(plan->coordinator, cli_query("apply/installed_kinds"), &params, &rows, error);
    for (size_t i = 0; is_ok && i < db_rows(rows); i++)
        listing->on_section(listing->context, db_text(rows, i, 0, NULL), db_text(rows, i, 1, NULL));
    db_result_free(rows);
    db_params_release(&params);
    buf_release(&fed);
    buf_release(&of_jobs);
    return is_ok;
}

bool installed_list(struct plan *plan, const char *name, installed_fn *on_section, void *context, struct error *error) {
    struct listing listing = {on_section, context};
    return (plan->dialect != APP_MYSQL || ask(plan, "SET group_concat_max_len = 1000000", NULL, error)) &&
           ask(plan, query_of(plan, "apply/installed_guards"), &(struct app_reader){pass_section, &listing}, error) &&
           (plan->coordinator == NULL || list_kinds(plan, name, &listing, error));
}

static void append_section(void *text, const char *header, const char *lines) {
    buf_appendf(text, "\n[%s]\n%s%s", header, lines, lines[0] != '\0' ? "\n" : "");
}

/* The application has the name under which its kinds are fed, or else that of its database. */
static bool find_name(struct plan *plan, struct buf *name, struct error *error) {
    struct buf database = BUF_INIT, kinds = BUF_INIT;
    struct db_params params;
    struct db_result *row = NULL;
    bool is_mysql = plan->dialect == APP_MYSQL;
    bool is_ok = ask(plan, is_mysql ? "SELECT DATABASE()" : "SELECT current_database()",
                     &(struct app_reader){step_list_rows, &database}, error) &&
                 ask(plan, is_mysql ? "CALL leasehold_outbox_forwarded()" : "SELECT lease_outbox.forwarded()",
                     &(struct app_reader){step_list_rows, &kinds}, error);
    db_params_init(&params);
    db_param_text(&params, buf_text(&database));
    db_param_text(&params, buf_text(&kinds));
    is_ok = is_ok && db_query_text(plan->coordinator, cli_query("apply/installed_name"), &params, &row, error);
    if (is_ok)
        buf_append_text(name, db_text(row, 0, 0, NULL));
    db_result_free(row);
    db_params_release(&params);
    buf_release(&database);
    buf_release(&kinds);
    return is_ok;
}

bool installed_append_file(struct plan *plan, struct buf *text, struct error *error) {
    struct buf name = BUF_INIT, logins = BUF_INIT;
    bool has_jobs = false;
    plan->is_described = true;
    bool is_ok =
        find_name(plan, &name, error) &&
        ask(plan, query_of(plan, "apply/installed_logins"), &(struct app_reader){step_list_rows, &logins}, error) &&
        ask(plan, "SELECT MIN(run) FROM leasehold_job", &(struct app_reader){app_db_note_row, &has_jobs}, error);
    buf_appendf(text, "[application]\nname = %s\n", buf_text(&name));
    if (logins.size > 0 && strstr(buf_text(&logins), ", ") == NULL)
        buf_appendf(text, "login = %s\n", buf_text(&logins));
    else
        buf_append_text(text,
                        "# Unless the application connects as the tables' owner, name its login:\n# login = NAME\n");
    if (has_jobs)
        append_section(text, "jobs", "");
    is_ok = is_ok && installed_list(plan, buf_text(&name), append_section, text, error);
    buf_release(&name);
    buf_release(&logins);
    return is_ok;
}

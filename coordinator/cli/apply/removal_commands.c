/* See removal_commands.h. A staging copy has production's file and records, so neither proves that a name is its own.
 */
#include "coordinator/cli/apply/removal_commands.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/text.h"

struct advice {
    struct plan *plan;
    struct buf notes, commands;
    bool is_shared; /* Another database uses something of the application's. */
};

static void note_owner(struct advice *advice, const char *what, const char *name, const char *owner) {
    buf_appendf(&advice->notes, "The %s %s stays as it is, because %s has used it.\n", what, name, owner);
    advice->is_shared = true;
}

/* Appends the query's only value. */
static enum cli_exit ask(struct plan *plan, const char *query, const char *const *parameters, struct buf *answer) {
    struct db_result *row = NULL;
    struct error error;
    if (!setup_query(plan->coordinator, cli_query(query), parameters, &row, &error))
        return cli_fail_with(plan->cli, &error);
    buf_append_text(answer, db_text(row, 0, 0, NULL));
    db_result_free(row);
    return CLI_YES;
}

static enum cli_exit add_kind(struct advice *advice, const struct setup_section *section) {
    struct step *step = plan_add_step(advice->plan, &step_kind, section, section->name);
    struct buf owner = BUF_INIT;
    enum cli_exit code = CLI_YES;
    if (!step_kind_find_owner(advice->plan, step, &owner))
        code = cli_fail(advice->plan->cli, step->code, NULL, "kind %s: %s", section->name, buf_text(&step->detail));
    else if (owner.size == 0)
        code = ask(advice->plan, "apply/removal_shards", (const char *const[]){section->name, NULL}, &owner);
    if (owner.size > 0)
        note_owner(advice, "kind", section->name, buf_text(&owner));
    else
        buf_appendf(&advice->commands, "  leasectl kind set %s --outbox-of ''\n", section->name);
    buf_release(&owner);
    return code;
}

static enum cli_exit add_application(struct advice *advice) {
    const char *name = setup_file_get(&advice->plan->file, "name");
    struct buf other = BUF_INIT;
    enum cli_exit code = ask(advice->plan, "apply/removal_namesake",
                             (const char *const[]){name, advice->plan->database.text, NULL}, &other);
    if (other.size > 0)
        note_owner(advice, "application", name, buf_text(&other));
    else if (!advice->is_shared)
        buf_appendf(&advice->commands, "  leasectl apply --dismiss %s\n", name);
    buf_release(&other);
    return code;
}

static void add_element(void *array, const struct app_row *row) {
    json_build_add_text(array, row->values[0]);
}

/* Appends a JSON array. An application without jobs has no record of them. */
static bool list_jobs(struct plan *plan, struct buf *json, struct error *error) {
    const char *sql =
        plan->dialect == APP_MYSQL
            ? "SELECT DISTINCT SUBSTRING_INDEX(run, '/', 2) FROM leasehold_job WHERE run NOT LIKE '%/~%'"
            : "SELECT DISTINCT substring(run FROM '^[^/]*/?[^/]*') FROM leasehold_job WHERE run NOT LIKE '%/~%'";
    json_t *jobs = json_build_array();
    bool is_ok = app_job_query(plan->db, sql, NULL, 0, &(struct app_reader){add_element, jobs}, error);
    json_build_finish(jobs, json);
    return is_ok || app_db_is_unavailable(error);
}

/* Appends nothing if the server does not tell, and then it has told no job either. */
static bool read_place(struct plan *plan, struct buf *place, struct error *error) {
    const char *sql = cli_query(plan->dialect == APP_MYSQL ? "apply/job_place_mysql" : "apply/job_place");
    return app_job_query(plan->db, sql, NULL, 0, &(struct app_reader){step_list_rows, place}, error) ||
           app_db_is_unavailable(error);
}

static void add_job(struct advice *advice, const char *job, const char *owner) {
    if (*owner != '\0') {
        note_owner(advice, "job", job, owner);
        return;
    }
    buf_append_text(&advice->commands, "  leasectl retire ");
    text_append_shell_word(&advice->commands, job);
    buf_append_text(&advice->commands, " --actor NAME --reason TEXT\n");
}

static enum cli_exit add_jobs(struct advice *advice) {
    struct plan *plan = advice->plan;
    struct buf jobs = BUF_INIT, place = BUF_INIT;
    struct db_result *rows = NULL;
    struct error error;
    enum cli_exit code = CLI_YES;
    if (!list_jobs(plan, &jobs, &error) || !read_place(plan, &place, &error))
        code = app_db_fail(plan->cli, &error);
    else if (!setup_query(plan->coordinator, cli_query("apply/removal_job_owners"),
                          (const char *const[]){buf_text(&jobs), buf_text(&place), NULL}, &rows, &error))
        code = cli_fail_with(plan->cli, &error);
    for (size_t i = 0; code == CLI_YES && i < db_rows(rows); i++)
        add_job(advice, db_text(rows, i, 0, NULL), db_text(rows, i, 1, NULL));
    db_result_free(rows);
    buf_release(&jobs);
    buf_release(&place);
    return code;
}

enum cli_exit removal_commands_append(struct plan *plan, struct buf *text) {
    const struct setup_file *file = &plan->file;
    struct advice advice = {.plan = plan};
    enum cli_exit code = add_jobs(&advice);
    for (const struct setup_section *one = file->sections; code == CLI_YES && one < file->sections + file->count; one++)
        if (setup_section_is_queue(one))
            code = add_kind(&advice, one);
    if (code == CLI_YES)
        code = add_application(&advice);
    if (advice.is_shared)
        buf_appendf(text,
                    "%sIf that database has left too, or was this one, docs/operating/removal.md has the commands.\n",
                    buf_text(&advice.notes));
    if (advice.commands.size > 0)
        buf_appendf(text, "After the script, tell the coordinator to expect nothing more of this application:\n%s",
                    buf_text(&advice.commands));
    buf_release(&advice.notes);
    buf_release(&advice.commands);
    return code;
}

/* See plan.h. */
#include "coordinator/cli/apply/plan.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/apply/history.h"
#include "coordinator/compose/document.h"

#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum { DETAIL_SIZE = 4096 };

/* ---- the list ---- */

struct step *plan_add_step(struct plan *plan, const struct step_type *type, const struct setup_section *section,
                           const char *subject) {
    plan->steps = memory_resize(plan->steps, ++plan->count, sizeof *plan->steps);
    plan->steps[plan->count - 1] =
        (struct step){.type = type, .section = section, .subject = memory_copy_text(subject), .state = STEP_MISSING};
    return &plan->steps[plan->count - 1];
}

void plan_drop_steps(struct plan *plan, const struct step_type *type) {
    size_t kept = 0;
    for (size_t i = 0; i < plan->count; i++) {
        if (type != NULL && plan->steps[i].type != type) {
            plan->steps[kept++] = plan->steps[i];
        } else {
            free(plan->steps[i].subject);
            buf_release(&plan->steps[i].detail);
        }
    }
    plan->count = kept;
}

static void add_sections(struct plan *plan, enum setup_type section_type, const struct step_type *type,
                         const char *key) {
    for (const struct setup_section *one = plan->file.sections; one < plan->file.sections + plan->file.count; one++)
        if (one->type == section_type && (key == NULL || setup_section_get(one, key) != NULL))
            plan_add_step(plan, type, one, one->name);
}

/* The gate comes before the tables of jobs, or MySQL's would take the database for a copy. On MySQL, a login gets
 * EXECUTE before the outbox exists, because each save that changes a file would fail in between. */
void plan_list_steps(struct plan *plan) {
    const struct setup_file *file = &plan->file;
    const char *login = setup_file_get(file, "login"), *forwarder = setup_file_get(file, "forwarder_login");
    bool has_outbox = setup_file_has_outbox(file);
    plan_drop_steps(plan, NULL);
    history_note_file(plan);
    add_sections(plan, SETUP_KIND, &step_kind, NULL);
    add_sections(plan, SETUP_TRANSFERS, &step_kind, NULL);
    add_sections(plan, SETUP_FILES, &step_kind, NULL);
    for (const struct setup_section *one = file->sections; one < file->sections + file->count; one++)
        if (one->type == SETUP_GUARD)
            history_add_steps(plan, &step_former_open_table, one, HISTORY_RELATED_TABLE);
    add_sections(plan, SETUP_GUARD, &step_guard, NULL);
    add_sections(plan, SETUP_FENCED, &step_fenced, NULL);
    add_sections(plan, SETUP_GUARD, &step_open_tables, "leave_open");
    if (has_outbox && login != NULL && plan->dialect == APP_MYSQL)
        plan_add_step(plan, &step_access, NULL, login);
    if (has_outbox)
        plan_add_step(plan, &step_outbox, NULL, setup_file_get(file, "name"));
    if (setup_file_has_jobs(file))
        plan_add_step(plan, &step_tables, NULL, setup_file_get(file, "name"));
    if (login != NULL)
        plan_add_step(plan, &step_privileges, NULL, login);
    if (has_outbox && forwarder != NULL && (login == NULL || strcmp(login, forwarder) != 0))
        plan_add_step(plan, &step_privileges, NULL, forwarder);
    history_add_steps(plan, &step_former_login, NULL, HISTORY_LOGIN);
    history_add_steps(plan, &step_former_login, NULL, HISTORY_FORWARDER);
    plan_add_step(plan, &step_fences, NULL, setup_file_get(file, "name"));
}

void plan_release(struct plan *plan) {
    plan_drop_steps(plan, NULL);
    free(plan->steps);
    document_free(plan->earlier);
    buf_release(&plan->entries);
    kafka_admin_free(plan->admin);
    db_free(plan->coordinator);
    app_db_free(plan->db);
    setup_file_release(&plan->file);
}

/* ---- a step ---- */

bool step_needs_work(const struct step *step) {
    return step->state == STEP_MISSING || step->state == STEP_OUTDATED;
}

__attribute__((format(printf, 3, 0))) static void set_state(struct step *step, enum step_state state,
                                                            const char *format, va_list arguments) {
    char text[DETAIL_SIZE];
    vsnprintf(text, sizeof text, format, arguments);
    buf_reset(&step->detail);
    buf_append_text(&step->detail, text);
    step->state = state;
}

bool step_set(struct step *step, enum step_state state, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    set_state(step, state, format, arguments);
    va_end(arguments);
    return true;
}

bool step_fail(struct step *step, enum cli_exit code, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    set_state(step, STEP_FAILED, format, arguments);
    va_end(arguments);
    step->code = code;
    return false;
}

bool step_fail_with(struct plan *plan, struct step *step, const struct error *error) {
    struct buf failure = BUF_INIT;
    struct cli cli = *plan->cli;
    cli.failure = &failure;
    enum cli_exit code = app_db_fail(&cli, error);
    step_fail(step, code, "%s", buf_text(&failure));
    buf_release(&failure);
    return false;
}

bool step_fail_in_leasehold(struct step *step, const struct error *error) {
    const char *advice = cli_advice(error);
    return step_fail(step, cli_exit_of(error), "%s%s%s", error->message, advice ? "; " : "", advice ? advice : "");
}

bool step_query(struct plan *plan, struct step *step, const char *sql, const char *const *parameters,
                const struct app_reader *reader) {
    struct error error;
    size_t count = 0;
    while (parameters != NULL && parameters[count] != NULL)
        count++;
    return app_job_query(plan->db, sql, parameters, count, reader, &error) || step_fail_with(plan, step, &error);
}

void step_list_rows(void *context, const struct app_row *row) {
    struct buf *list = context;
    buf_appendf(list, "%s%s", list->size > 0 ? ", " : "", row->values[0] != NULL ? row->values[0] : "");
}

bool step_run_script(struct plan *plan, struct step *step, const struct buf *script) {
    struct db *postgresql = app_db_get_postgresql(plan->db);
    struct error error, later;
    bool is_ok = postgresql == NULL ||
                 (db_begin(postgresql, &error) && db_execute(postgresql, "SET LOCAL search_path TO DEFAULT", &error));
    for (size_t at = 0; is_ok && at < script->size; at += strlen(script->data + at) + 1)
        is_ok = postgresql != NULL ? db_execute(postgresql, script->data + at, &error)
                                   : app_db_query(plan->db, script->data + at, NULL, 0, NULL, &error);
    is_ok = is_ok && (postgresql == NULL || db_commit(postgresql, &error) == COMMIT_DONE);
    if (postgresql != NULL)
        (void)db_rollback(postgresql, &later);
    return is_ok || step_fail_with(plan, step, &error);
}

void step_print_script(const struct plan *plan, const struct buf *script, struct buf *sql) {
    for (size_t at = 0; at < script->size; at += strlen(script->data + at) + 1)
        buf_appendf(sql, "%s%s", script->data + at, plan->dialect == APP_MYSQL ? "\n//\n" : ";\n");
}

/* ---- the single commands ---- */

bool call_begin(struct call *call, struct plan *plan, struct step *step, const char *argument) {
    struct error error;
    return call_open(call, plan->cli, argument, &error) || step_fail(step, CLI_DATA, "%s", error.message);
}

bool call_end(struct call *call, struct step *step, enum cli_exit code) {
    fflush(call->cli.out);
    return code == CLI_YES || step_fail(step, code, "%s", buf_text(&call->failure));
}

bool call_run(struct call *call, struct plan *plan, struct step *step, const char *argument, struct buf *sql) {
    bool is_ok = call_begin(call, plan, step, argument) && call_end(call, step, call->command->run(&call->cli));
    if (is_ok && sql != NULL)
        buf_append(sql, call->output, call->output_size);
    call_release(call);
    return is_ok;
}

/* Runs the checks of an application, and reports what apply, guard check and stuck find; see checks.h. */
#include "coordinator/cli/doctor/checks.h"

#include "coordinator/cli/appdb/app_plans.h"
#include "coordinator/cli/apply/scripts.h"
#include "coordinator/cli/commands.h"
#include "coordinator/compose/document.h"
#include "coordinator/report/choices.h"
#include "coordinator/report/problems.h"

#include <stdarg.h>
#include <string.h>

static const struct output_column columns[] = {
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},       {"check", "CHECK", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"subject", "SUBJECT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},   {"seen", "SEEN", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"advice", "WHAT TO DO", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

void checks_say(struct checks *checks, enum doctor_state state, const char *code, const char *subject,
                const char *advice, const char *format, ...) {
    char seen[2048];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(seen, sizeof seen, format, arguments);
    va_end(arguments);
    const struct finding_type *type = state != DOCTOR_OK ? finding_type_find(code) : NULL;
    const char *reason = type != NULL && type->is_check ? setup_file_silence(&checks->plan.file, code, subject) : NULL;
    checks->lines++;
    checks->counts[reason != NULL ? DOCTOR_OK : state]++;
    if (advice == NULL && type != NULL && reason == NULL && output_is_table(checks->output.format)) {
        buf_appendf(&checks->explained, ",%s,", code);
        advice = "see below";
    } else if (advice == NULL && type != NULL) {
        advice = type->explanation;
    }
    output_row(&checks->output, (const char *const[]){reason != NULL ? "silenced" : doctor_state_names[state], code,
                                                      subject, seen, reason != NULL ? reason : advice});
}

void checks_say_unseen(struct checks *checks, const char *subject, const char *cause) {
    checks_say(checks, DOCTOR_WARNING, "not_visible", subject,
               "connect as the tables' owner, and to Leasehold's database with the role lease_reader", "%s", cause);
}

static void look_at_steps(struct checks *checks, struct buf *fine) {
    struct plan *plan = &checks->plan;
    plan_list_steps(plan);
    for (struct step *step = plan->steps; step < plan->steps + plan->count; step++) {
        (void)step->type->look(plan, step);
        const char *detail = buf_text(&step->detail), *name = step->type->name;
        if (step->state == STEP_UNSEEN || (step->state == STEP_FAILED && step->code == CLI_PERMISSION))
            checks_say(checks, DOCTOR_WARNING, "not_visible", step->subject, "run this with an administrator's login",
                       "%s: %s", name, detail);
        else if (step->state == STEP_UNDECLARED)
            checks_say(checks, DOCTOR_OK, "former_login", step->subject, NULL, "%s", detail);
        else if (step->type == &step_outbox && step->state == STEP_IN_PLACE && step->has_warning)
            checks_say(checks, DOCTOR_WARNING, "procedures_outdated", step->subject, NULL, "%s", detail);
        else if (step->state != STEP_IN_PLACE && step->type != &step_fences) /* stuck lists that as not_adopted */
            checks_say(checks, DOCTOR_PROBLEM, "not_applied", step->subject,
                       step_needs_work(step) ? NULL : "'leasectl apply --plan' has the details", "%s: %s", name,
                       detail[0] != '\0' ? detail : "missing");
    }
    buf_appendf(fine, "all %zu steps are in place%s", plan->count,
                setup_file_get(&plan->file, "login") != NULL ? "" : "; the file names no login, so none was checked");
}

/* Passes each row that another command prints, and releases the call. */
static void ask_command(struct checks *checks, struct call *call,
                        void (*on_row)(struct checks *, const struct document *)) {
    const struct cli_command *command = call->command;
    struct step step = {0};
    call->is_quiet = true;
    if (call_begin(call, &checks->plan, &step, NULL)) {
        call->cli.format = OUTPUT_JSONL;
        (void)command->run(&call->cli); /* its status is also 1 if it has findings */
        fflush(call->cli.out);
    }
    if (call->failure.size > 0)
        checks_say_unseen(checks, command->name, buf_text(&call->failure));
    for (const char *line = call->output; line != NULL && *line != '\0'; line += *line == '\n') {
        struct document *row = NULL;
        struct error error;
        size_t size = strcspn(line, "\n");
        if (document_parse(line, size, &row, &error))
            on_row(checks, row);
        else
            checks_say_unseen(checks, command->name, error.message);
        document_free(row);
        line += size;
    }
    buf_release(&step.detail);
    call_release(call);
}

/* A job that reads such a table without naming its guard reports that itself. */
static bool has_own_guard(const struct setup_file *file, const char *table) {
    struct buf wanted = BUF_INIT, guarded = BUF_INIT;
    bool is_found = false;
    app_plans_append_bare(table, &wanted);
    for (const struct setup_section *one = file->sections; one < file->sections + file->count; one++) {
        buf_reset(&guarded);
        if (one->type == SETUP_GUARD)
            app_plans_append_bare(setup_section_table(one), &guarded);
        is_found |= strcmp(buf_text(&guarded), buf_text(&wanted)) == 0;
    }
    buf_release(&wanted);
    buf_release(&guarded);
    return is_found;
}

static void say_guard_finding(struct checks *checks, const struct document *row) {
    const char *table = document_text(row, "table"), *finding = document_text(row, "finding");
    bool is_related = strcmp(document_text(row, "code"), "related_not_guarded") == 0;
    if (is_related && has_own_guard(&checks->plan.file, table))
        return;
    if (is_related)
        checks_say(checks, DOCTOR_WARNING, "related_table_open", table, NULL, "%s", finding);
    else
        checks_say(checks, document_is_true(row, "stops_starts") ? DOCTOR_PROBLEM : DOCTOR_WARNING, "guard", table,
                   document_text(row, "remedy"), "%s", finding);
}

static void look_at_guards(struct checks *checks, struct buf *fine) {
    const struct plan *plan = &checks->plan;
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if ((step->type == &step_guard || step->type == &step_fenced) && step->state != STEP_MISSING)
            buf_appendf(fine, "%s%s", fine->size > 0 ? ", " : "intact: ", step->subject);
    if (fine->size > 0)
        ask_command(checks, &(struct call){.command = &command_guard_check}, say_guard_finding);
}

/* Only the coordinator's rows have a count. What this login cannot see of that server is no finding of an application.
 */
static void say_stuck(struct checks *checks, const struct document *row) {
    const char *code = document_text(row, "code"), *cause = document_text(row, "cause");
    if (document_has(row, "count") && strcmp(code, "not_visible") == 0)
        return;
    if (!document_has(row, "count") && strcmp(code, "guard") == 0) /* look_at_guards reports it. */
        return;
    bool is_critical = strcmp(document_text(row, "severity"), problem_severity_name(PROBLEM_CRITICAL)) == 0;
    const char *remedy = choices_find_remedy(document_text(row, "detail"), cause, document_text(row, "command"));
    checks_say(checks, is_critical ? DOCTOR_PROBLEM : DOCTOR_WARNING, code, document_text(row, "subject"), remedy, "%s",
               cause);
}

static void look_at_work(struct checks *checks, struct buf *fine) {
    struct call call = {.command = &command_stuck};
    call_add_option(&call, "application", setup_file_get(&checks->plan.file, "name"));
    call_add_option(&call, "limit", "100000"); /* The query bounds the rows of each problem. */
    ask_command(checks, &call, say_stuck);
    buf_append_text(fine, setup_file_has_outbox(&checks->plan.file) ? "a forwarder reports, and nothing is stuck"
                                                                    : "nothing is stuck");
}

static const struct {
    const char *name;
    void (*look)(struct checks *checks, struct buf *fine);
} parts[] = {
    {"set-up", look_at_steps},     {"keys", checks_look_at_keys},
    {"guards", look_at_guards},    {"server", checks_look_at_server},
    {"jobs", checks_look_at_jobs}, {"kinds", checks_look_at_kinds},
    {"work", look_at_work},
};

static void explain(struct checks *checks) {
    struct buf code = BUF_INIT;
    for (const struct finding_type *type = finding_types; type->code != NULL; type++) {
        buf_reset(&code);
        buf_appendf(&code, ",%s,", type->code);
        if (strstr(buf_text(&checks->explained), buf_text(&code)) != NULL) {
            fputc('\n', checks->plan.cli->out);
            finding_print_explanation(type, checks->plan.cli->out);
        }
    }
    fflush(checks->plan.cli->out);
    buf_release(&code);
    buf_release(&checks->explained);
}

static enum cli_exit look(struct cli *cli, struct checks *checks) {
    output_begin(&checks->output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        struct buf fine = BUF_INIT;
        size_t before = checks->lines;
        parts[i].look(checks, &fine);
        if (checks->lines == before && fine.size > 0)
            checks_say(checks, DOCTOR_OK, parts[i].name, NULL, NULL, "%s", buf_text(&fine));
        buf_release(&fine);
    }
    struct buf unchecked = BUF_INIT;
    doctor_check_installation(cli, checks, &unchecked);
    output_end(&checks->output);
    explain(checks);
    if (unchecked.size > 0)
        cli_note(cli,
                 "of the installation, these were not checked: %s. 'leasectl doctor' checks them with a coordinator's "
                 "settings",
                 buf_text(&unchecked));
    buf_release(&unchecked);
    cli_note(cli, "problems: %zu, warnings: %zu%s", checks->counts[DOCTOR_PROBLEM], checks->counts[DOCTOR_WARNING],
             checks->counts[DOCTOR_WARNING] > 0
                 ? ". To accept a check, add 'CODE SUBJECT = REASON' under [silenced] in the set-up file"
                 : "");
    return checks->counts[DOCTOR_PROBLEM] > 0 ? CLI_NO : CLI_YES;
}

/* Without a file, what is installed stands in for one. */
static bool read_file(struct plan *plan, const char *path, struct error *error) {
    if (path != NULL)
        return setup_file_read(path, &plan->file, error);
    struct buf text = BUF_INIT;
    bool is_ok = installed_append_file(plan, &text, error) &&
                 setup_file_parse("the installed set-up", buf_text(&text), &plan->file, error);
    buf_release(&text);
    return is_ok;
}

enum cli_exit checks_run(struct cli *cli) {
    const char *url = cli->options.app_database;
    if (cli->settings_error.kind != ERROR_NONE)
        return cli_fail_with(cli, &cli->settings_error);
    if (url == NULL)
        return app_db_fail_unnamed(cli);
    struct cli of_apply = *cli; /* the steps ask for that command's options */
    struct checks checks = {.plan = {.cli = &of_apply, .dialect = app_db_dialect_of(url)}};
    struct plan *plan = &checks.plan;
    struct error error;
    if (!arguments_parse(&of_apply.arguments, 0, NULL, command_apply.options, cli_common_options, &error))
        return cli_fail_usage(cli, &error);
    enum cli_exit code =
        !app_db_open(url, CLI_UNBOUNDED, &plan->db, &error) ? app_db_fail(cli, &error)
        : cli_connect(cli, 0, CLI_QUERY_MS, &plan->coordinator, &error) && read_file(plan, setup_file_path(cli), &error)
            ? look(cli, &checks)
            : cli_fail_with(cli, &error);
    plan_release(plan);
    return code;
}

/* leasectl stuck: what keeps work from going on, and what to do about each. */
#include "coordinator/cli/appdb/app_reports.h"
#include "coordinator/cli/apply/adoption.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/outbox/outbox_marks.h"
#include "coordinator/cli/outbox/outbox_problems.h"
#include "coordinator/report/problems.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static const struct argument_option options[] = {
    {"problem", 0, "CODE", "only this problem, and not only its first five"},
    {"application", 0, "NAME", "leave out other applications' kinds and set-ups, and show five entries for each job"},
    {"types", 0, NULL, "list the types of problems, with their severity and alerts"},
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

enum { OF_A_PROBLEM_MAX = 5 }; /* as for each problem of the coordinator */

/* The problems in the application's database, as rows of report_stuck. The texts are owned. */
struct app_problems {
    const char *only; /* --problem */
    char **values;
    size_t count;
};

static void add_row(struct app_problems *problems, const struct problem_type *type, const struct app_problem *found) {
    const char *command = found->command != NULL ? found->command : found->choices[0].command;
    struct buf detail = BUF_INIT, choices = BUF_INIT;
    buf_append_text(&detail, found->cause);
    choices_append_prose(&detail, found->choices, command);
    choices_append_json(&choices, found->choices);
    const char *const row[STUCK_COLUMNS] = {[STUCK_PROBLEM] = type->code,
                                            [STUCK_SUBJECT] = found->subject,
                                            [STUCK_DETAIL] = buf_text(&detail),
                                            [STUCK_COMMAND] = command,
                                            [STUCK_SEVERITY] = problem_severity_name(type->severity),
                                            [STUCK_TITLE] = type->title,
                                            [STUCK_CAUSE] = found->cause,
                                            [STUCK_CHOICES] = buf_text(&choices),
                                            [STUCK_CODE] = type->code};
    problems->values = memory_resize(problems->values, ++problems->count, sizeof row);
    for (size_t i = 0; i < STUCK_COLUMNS; i++)
        problems->values[((problems->count - 1) * STUCK_COLUMNS) + i] = memory_copy_text(row[i]);
    buf_release(&detail);
    buf_release(&choices);
}

/* A failed check is listed even with --problem, because an empty list would be a wrong answer. */
static void add_problem(void *context, const struct app_problem *found) {
    struct app_problems *problems = context;
    const struct problem_type *type = problem_type_find(found->problem);
    assert(type != NULL);
    size_t alike = 0;
    for (size_t i = 0; i < problems->count; i++)
        alike += strcmp(problems->values[(STUCK_COLUMNS * i) + STUCK_PROBLEM], type->code) == 0;
    bool is_asked = problems->only != NULL && strcmp(problems->only, type->code) == 0;
    if ((problems->only == NULL || is_asked || strcmp(type->code, "not_visible") == 0) &&
        alike < (is_asked ? PROBLEMS_COUNTED_MAX : OF_A_PROBLEM_MAX))
        add_row(problems, type, found);
}

static void keep_open_result(void *context, const struct app_row *row) {
    struct buf cause = BUF_INIT;
    buf_appendf(&cause,
                "its pin has expired, but its transaction in %s of the application's database is still open and blocks "
                "edits: resume or end that session",
                row->values[APP_RESULT_SESSION]);
    add_problem(context,
                &(struct app_problem){"open_result", row->values[APP_RESULT_RUN], buf_text(&cause),
                                      .choices = {{"if its process will not resume", row->values[APP_RESULT_REMEDY],
                                                   "what that session has not committed"}}});
    buf_release(&cause);
}

static void keep_damage(void *context, const struct app_row *row) {
    if (*row->values[APP_DAMAGE_STOPS_STARTS] != 't')
        return;
    const char *table = row->values[APP_DAMAGE_TABLE];
    struct buf cause = BUF_INIT;
    buf_appendf(&cause, "%s: no run over the guard %s can start", row->values[APP_DAMAGE_FINDING],
                row->values[APP_DAMAGE_TYPE]);
    add_problem(
        context,
        &(struct app_problem){
            "guard", table != NULL ? table : row->values[APP_DAMAGE_TYPE], buf_text(&cause), "leasectl guard check",
            .choices = {{"as the tables' owner, once the set-up file has the present names",
                         "leasectl apply FILE"},
                        {"without a set-up file, to see the repair", "leasectl guard check"}}});
    buf_release(&cause);
}

/* The listing itself reports a coordinator's database that cannot be reached. */
static bool find_adoption(struct cli *cli, struct app_db *db, struct app_problems *problems, struct error *error) {
    struct db *coordinator = NULL;
    struct adoption adoption;
    struct buf cause = BUF_INIT;
    if (!cli_connect(cli, 0, CLI_QUERY_MS, &coordinator, error))
        return true;
    bool is_ok = adoption_look(coordinator, db, true, &adoption, error);
    if (is_ok && adoption_is_needed(&adoption)) {
        adoption_append_cause(&adoption, &cause);
        add_problem(problems,
                    &(struct app_problem){"not_adopted", "app_database", buf_text(&cause), "leasectl adopt --help",
                                          .choices = {{ADOPTION_CONDITION, ADOPTION_COMMAND}}});
    }
    buf_release(&cause);
    db_free(coordinator);
    return is_ok;
}

static bool ask_guard(struct cli *cli, struct app_db *db, struct app_problems *problems, struct error *error) {
    if (app_reports_has_only_records(db))
        return true;
    return app_reports_find_damage(cli, db, &(struct app_reader){keep_damage, problems}, error) &&
           app_reports_find_open_results(cli, db, NULL, NULL, &(struct app_reader){keep_open_result, problems}, error);
}

/* The coordinator's problems are worth listing even if this fails. */
static void ask_application(struct cli *cli, struct app_problems *problems) {
    struct app_db *db = NULL;
    struct error error;
    if (!app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error) || !ask_guard(cli, db, problems, &error))
        add_problem(problems, &(struct app_problem){"not_visible", "app_database", error.message,
                                                    .choices = {{"to check the guard", "leasectl guard check"}}});
    if (db != NULL && !(outbox_problems_find(db, add_problem, problems, &error) &&
                        outbox_marks_find_restores(cli, db, add_problem, problems, &error) &&
                        find_adoption(cli, db, problems, &error)))
        add_problem(problems, &(struct app_problem){
                                  "not_visible", "outbox", error.message,
                                  .choices = {{"to see how to give it the privileges", "leasectl apply --help"}}});
    app_db_free(db);
}

static enum cli_exit list_types(struct cli *cli) {
    static const struct output_column columns[] = {
        {"problem", "PROBLEM", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"severity", "SEVERITY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"title", "TITLE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"help", "MEANING", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
        {"alerts", "ALERTS", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"needs", "NEEDS", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    };
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    for (const struct problem_type *type = problem_types; type->code != NULL; type++)
        output_row(&output,
                   (const char *const[]){type->code, problem_severity_name(type->severity), type->title, type->help,
                                         type->alerts, type->is_in_application ? "--app-database" : NULL});
    output_end(&output);
    return CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    if (arguments_has(&cli->arguments, "types"))
        return list_types(cli);
    struct app_problems problems = {.only = arguments_text(&cli->arguments, "problem")};
    const struct problem_type *only = problems.only != NULL ? problem_type_find(problems.only) : NULL;
    struct report report = report_stuck;
    if (only != NULL && cli->options.app_database != NULL)
        report.check = NULL; /* which refuses what only that database can tell */
    const char *nothing = cli->options.app_database != NULL ? "nothing is stuck" : "nothing is stuck in the coordinator";
    const struct listing listing = {&report, only != NULL ? "nothing has this problem" : nothing, NULL};
    if (cli->options.app_database != NULL)
        ask_application(cli, &problems);
    const char *const parameters[] = {problems.only, arguments_text(&cli->arguments, "application"), NULL};
    enum cli_exit code =
        listing_run_after(cli, &listing, parameters, (const char *const *)problems.values, problems.count);
    if (code == CLI_YES || code == CLI_NO)
        app_db_note_if_unnamed(cli, "the problems of its guard, and the details of its outbox");
    for (size_t i = 0; i < problems.count * STUCK_COLUMNS; i++)
        free(problems.values[i]);
    free(problems.values);
    return code;
}

static void append_types(struct buf *help) {
    for (const struct problem_type *type = problem_types; type->code != NULL; type++)
        buf_appendf(help, "  %-21s %s%s\n", type->code, type->help, type->is_in_application ? " (*)" : "");
}

const struct cli_command command_stuck = {
    .name = "stuck",
    .usage = "[--problem CODE] [--limit N]",
    .summary = "list problems that block work, worst first, with a remedy for each",
    .help =
        "Shows up to five entries for each problem. Under each are its choices: a condition, and a command in which\n"
        "you fill in NAME, TEXT, FILE and KEY. A choice that destroys data says so. Run commands that do not\n"
        "begin with leasectl in an SQL client. 'leasectl explain CODE' explains an entry's code.\n"
        "\n"
        "With --app-database, the problems there are listed first. Only it finds those with (*).\n"
        "\n",
    .append_help = append_types,
    .examples = "$ leasectl stuck\n"
                "  lists current problems\n"
                "$ leasectl stuck --problem failed\n"
                "  lists the failed runs\n"
                "$ leasectl stuck -o json | jq -r '.[].problem' | sort | uniq -c\n"
                "  counts the entries by problem\n",
    .options = options,
    .run = run,
};

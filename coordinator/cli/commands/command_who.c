/* leasectl who, leasectl can-edit: who has a resource, and may it be changed now? */
#include "coordinator/cli/appdb/app_reports.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/guard/pins.h"

#include <assert.h>
#include <string.h>

/* What the database answered, kept while the row is printed. */
struct answer {
    const struct report *report;
    char state[16], can_edit[8];
    char session[256]; /* in the application's database: whose open transaction keeps an expired pin's rows */
};

static const char *value_of(const struct report *report, const char **values, const char *column) {
    for (size_t i = 0; i < report->column_count; i++)
        if (strcmp(report->columns[i].name, column) == 0)
            return values[i] ? values[i] : "";
    return "";
}

static void keep_answer(void *context, const char **values) {
    struct answer *answer = context;
    snprintf(answer->state, sizeof answer->state, "%s", value_of(answer->report, values, "state"));
    snprintf(answer->can_edit, sizeof answer->can_edit, "%s", value_of(answer->report, values, "can_edit"));
}

/* What is said of a row that no pin names, by the outcome of find_row. The last entry is for any other outcome. */
static const struct row_state {
    const char *outcome, *state, *reason, *because, *answer, *can_edit, *advice;
} row_states[] = {
    {"found", "free", "", "no live run has pinned it", "yes", "true", ""},
    {"absent", "absent", "", "the table has no such row", "not known", "", ""},
    {"busy", "unknown", "locked", "the table is locked by another session", "not known", "", "try again in a moment"},
    {NULL, "unknown", "damaged", "the table cannot be read", "not known", "", "leasectl guard check"},
};

static const struct row_state pinned_state = {NULL, "taken", "", "a run is using it", "no", "false", "try again when the run has ended"};

static const struct row_state open_state = {NULL, "taken", "open_transaction", "", "no", "false", "resume or end that session: leasectl stuck"};

struct open_result {
    struct pins_holder *pin;
    struct answer *answer;
};

static void keep_open_result(void *context, const struct app_row *row) {
    const struct open_result *found = context;
    const char *const *values = row->values;
    if (found->pin->run[0] != '\0')
        return;
    snprintf(found->pin->run, sizeof found->pin->run, "%s", values[APP_RESULT_RUN]);
    snprintf(found->pin->holder, sizeof found->pin->holder, "%s", values[APP_RESULT_HOLDER]);
    snprintf(found->pin->fence, sizeof found->pin->fence, "%s", values[APP_RESULT_FENCE]);
    snprintf(found->answer->session, sizeof found->answer->session, "%s", values[APP_RESULT_SESSION]);
}

/* A live pin, or else an expired one whose transaction is open. */
static bool find_pin(struct cli *cli, struct app_db *db, const struct pins_type *type, struct pins_holder *ret_pin, struct answer *answer,
                     struct error *error) {
    const char *resource = cli->arguments.words[0];
    struct open_result found = {ret_pin, answer};
    return pins_find_holder(db, type, resource, ret_pin, error) &&
           (ret_pin->run[0] != '\0' ||
            app_reports_find_open_results(cli, db, type->name, resource + strlen(type->type) + 1, &(struct app_reader){keep_open_result, &found}, error));
}

static bool find_state(struct app_db *db, const struct pins_type *type, const char *resource, const struct pins_holder *pin,
                       const struct row_state **ret_state, struct error *error) {
    const char *id = resource + strlen(type->type) + 1;
    struct app_answer row = {.outcome = "found"};
    if (strcmp(id, "*") != 0 && !app_db_call(db, "find_row", (const char *const[]){type->name, id}, 2, &row, error))
        return false;
    const struct row_state *state = row_states;
    while (state->outcome != NULL && strcmp(state->outcome, row.outcome) != 0)
        state++;
    *ret_state = pin->run[0] != '\0' && strcmp(row.outcome, "absent") != 0 ? &pinned_state : state;
    return true;
}

/* In the columns of the coordinator's answer; those that the application's database cannot fill are absent. */
static void print_pin(struct cli *cli, const char *resource, const struct pins_holder *pin, const struct row_state *state,
                      struct answer *answer) {
    char kind[LISTING_NAME_SIZE] = "", because[sizeof pin->run + sizeof answer->session + 64];
    const char *lease = "", *values[OUTPUT_COLUMNS_MAX] = {0};
    struct error unnamed;
    snprintf(because, sizeof because, "%s", state->because);
    if (pin->run[0] != '\0' && listing_split_lease(pin->run, kind, &lease, &unnamed) && state == &pinned_state)
        snprintf(because, sizeof because, "%s %.1200s is using it", kind, lease);
    if (state == &pinned_state && answer->session[0] != '\0') {
        state = &open_state;
        snprintf(because, sizeof because, "%s %.1200s is over, but its transaction in %s is still open", kind, lease, answer->session);
    }
    const char *const cells[][2] = {
        {"resource", resource}, {"state", state->state}, {"reason", state->reason}, {"because", because},
        {"answer", state->answer}, {"can_edit", state->can_edit},
        {"id", pin->run}, {"kind", kind}, {"lease", lease}, {"holder", pin->holder}, {"fence", pin->fence},
        {"lease_until", pin->until}, {"remaining_ms", pin->remaining_ms},
        {"advice", state->advice}, {"session", answer->session},
    };
    for (size_t i = 0; i < answer->report->column_count; i++)
        for (size_t j = 0; j < sizeof cells / sizeof *cells; j++)
            if (strcmp(answer->report->columns[i].name, cells[j][0]) == 0 && cells[j][1][0] != '\0')
                values[i] = cells[j][1];
    keep_answer(answer, values);
    output_record(cli->out, cli->format, cli->colored, answer->report->columns, answer->report->column_count, values);
}

/* *ret_found is false for a type that needs no pin there: the coordinator knows about those. */
static bool ask_application(struct cli *cli, const char *type, struct answer *answer, bool *ret_found, struct error *error) {
    const char *resource = cli->arguments.words[0];
    struct app_db *db = NULL;
    struct pins_type found;
    struct pins_holder pin;
    const struct row_state *state = NULL;
    bool is_ok = app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, error) && pins_find_guard(db, type, &found, error);
    *ret_found = is_ok && found.guard == PINS_NEEDED;
    if (*ret_found && (is_ok = find_pin(cli, db, &found, &pin, answer, error) && find_state(db, &found, resource, &pin, &state, error)))
        print_pin(cli, resource, &pin, state, answer);
    app_db_free(db);
    return is_ok;
}

/* The row is always there: the name is what is asked about, not what must exist. */
static enum cli_exit ask(struct cli *cli, struct answer *answer) {
    const struct listing_fill fill = {keep_answer, answer};
    const struct listing listing = {answer->report, "", &fill};
    const char *const name = cli->arguments.words[0], *id = NULL;
    char type[LISTING_NAME_SIZE];
    struct error error;
    bool is_found = false;
    if (!listing_split_lease(name, type, &id, &error)) {
        error_set(&error, ERROR_REJECT, "usage", "invalid resource '%s': use TYPE/ID, such as contract/42", name);
        return cli_fail_usage(cli, &error);
    }
    if (cli->options.app_database != NULL && !ask_application(cli, type, answer, &is_found, &error))
        return app_db_fail(cli, &error);
    if (!is_found && cli->options.app_database != NULL && cli->options.database == NULL)
        return cli_fail(cli, CLI_DATA, "'leasectl guard ls' lists the types; add --database to ask the coordinator",
                        "no table is guarded as %s in the application's database", type);
    if (!is_found && !listing_show(cli, &listing, &name, &is_found, &error))
        return cli_fail_with(cli, &error);
    assert(is_found);
    if (strcmp(answer->state, "no_such_type") == 0)
        return CLI_DATA;
    return strcmp(answer->state, "unknown") == 0 ? CLI_TEMPORARY : CLI_YES;
}

static enum cli_exit run_who(struct cli *cli) {
    struct answer answer = {.report = &report_who};
    return ask(cli, &answer);
}

static enum cli_exit run_can_edit(struct cli *cli) {
    struct answer answer = {.report = &report_can_edit};
    enum cli_exit code = ask(cli, &answer);
    if (code != CLI_YES)
        return code;
    if (answer.can_edit[0] == '\0') /* no such row */
        return CLI_DATA;
    return strcmp(answer.can_edit, "true") == 0 ? CLI_YES : CLI_NO;
}

const struct cli_command command_who = {
    .name = "who",
    .usage = "TYPE/ID",
    .summary = "show the lease that covers a resource",
    .help =
        "Shows the lease that covers a resource or guarded row, and how many starts and edits wait for it. It\n"
        "also accepts a lease's KIND/ID if no resource has that name. With --app-database, it shows the pin\n"
        "on a row that is guarded there.\n"
        "\n"
        "  taken         a live lease covers it, or the open transaction in `session` of one that is over\n"
        "  free          no live lease covers it; one that has just expired is still shown\n"
        "  absent        the guarded table has no such row\n"
        "  unknown       the table could not be read; see `reason`. Exit code 75: try again\n"
        "  no_such_type  the type is unknown; `reason` lists the types. Exit code 65\n",
    .examples =
        "$ leasectl who contract/42\n"
        "  which settlement uses contract 42\n"
        "$ leasectl who file/17 -o json | jq -r .holder\n"
        "  prints only the holder\n",
    .words_least = 1,
    .words_most = 1,
    .run = run_who,
};

const struct cli_command command_can_edit = {
    .name = "can-edit",
    .usage = "TYPE/ID",
    .summary = "check whether a resource can be edited now",
    .help =
        "If the resource cannot be edited, shows its holder, the expiry and your options. Only the listed\n"
        "columns of a row are guarded. Operator exceptions for your login are taken into account. This check\n"
        "is optional and can be outdated immediately: the database enforces the guard on every edit. With\n"
        "--app-database, it looks for a pin on a row that is guarded there.\n"
        "\n"
        "Exit code 0: yes. 1: no. 65: no such row or type. 75: the table could not be read.\n",
    .examples =
        "$ leasectl can-edit contract/42\n"
        "  why an edit of contract 42 was refused, and until when\n"
        "$ leasectl can-edit contract/42 -o json > answer.json && ./change-the-rate\n"
        "  changes it only if no lease covers it\n",
    .words_least = 1,
    .words_most = 1,
    .run = run_can_edit,
};

/* leasectl who, leasectl can-edit: who has a resource, and may it be changed now? */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

#include <assert.h>
#include <string.h>

/* What the database answered, kept while the row is printed. */
struct answer {
    const struct report *report;
    char state[16], can_edit[8];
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
    if (!listing_show(cli, &listing, &name, &is_found, &error))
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
        "also accepts a lease's KIND/ID if no resource has that name.\n"
        "\n"
        "  taken         a live lease covers it\n"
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
        "is optional and can be outdated immediately: PostgreSQL enforces the guard on every edit.\n"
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

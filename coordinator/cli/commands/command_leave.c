/* leasectl leave: takes a start out of the line. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"

static const struct argument_option options[] = {
    {"holder", 0, "NAME", "the queued holder, as 'leasectl line' shows it; required"},
    WORD_WAIT,
    {0},
};

static bool add_holder(struct compose *compose, const struct arguments *arguments, const void *context, struct error *error) {
    (void)context;
    const char *holder = arguments_text(arguments, "holder");
    if (!holder)
        return error_set(error, ERROR_REJECT, "usage", "--holder NAME is required; 'leasectl line' shows the queued holders");
    return document_set_text(compose->data, "holder", holder) || error_set(error, ERROR_REJECT, "usage", "--holder is not UTF-8");
}

static enum cli_exit run(struct cli *cli) {
    return word_send_command(cli, LEASE_COMMAND_LEAVE, add_holder, NULL);
}

const struct cli_command command_leave = {
    .name = "leave",
    .usage = "KIND/ID --holder NAME",
    .summary = "remove a start from the wait queue",
    .help =
        "A blocked start with wait_ms is queued, and later starts for its resources wait behind it. This\n"
        "command cancels it. A client that sends the start again, as liblease-worker does while waiting,\n"
        "rejoins the queue at the end, so stop the client first.\n"
        "\n"
        "Outcomes: `cancelled`. `held`: the lease has been granted, possibly to this holder; see\n"
        "'leasectl release'. `unknown`: this holder is not queued. `final`: the run has ended. Exit code 1 if\n"
        "refused. Needs write access to the kind's topic.\n",
    .examples =
        "$ leasectl line\n"
        "  lists the queued starts\n"
        "$ leasectl leave settlement/2026-11 --holder run-b\n"
        "  removes one from the queue\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

/* leasectl dlq drop: dead letters that need no more looking at. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/dlq/letters.h"
#include "coordinator/cli/messages/word.h"

static const struct argument_option options[] = {
    LETTERS_ACT_OPTIONS,
    WORD_WHO("why they are dropped"),
    {0},
};

static enum cli_exit run(struct cli *cli) {
    return letters_run(cli, &(struct letters_act){.state = "dropped"});
}

const struct cli_command command_dlq_drop = {
    .name = "dlq drop",
    .usage = "NUMBER... | --code CODE | --topic TOPIC | --since WHEN [--until WHEN], --actor NAME --reason TEXT",
    .summary = "close dead letters without replaying them",
    .help =
        "Closes the dead letters that match all filters. 'leasectl dlq ls' and the journal show the actor and\n"
        "the reason. They are kept for the usual retention period, and 'leasectl dlq replay --again' can\n"
        "still send them. Needs the role lease_operator.\n",
    .examples =
        "$ leasectl dlq drop 4711 4712 --actor ann --reason 'a test of the new producer'\n"
        "  drops two dead letters\n"
        "$ leasectl dlq drop --code invalid_json --since 2h --dry-run\n"
        "  lists the dead letters that would be dropped\n",
    .options = options,
    .words_most = ARGUMENTS_WORDS_MAX,
    .run = run,
};

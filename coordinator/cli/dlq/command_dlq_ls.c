/* leasectl dlq ls: messages that could not be identified. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/dlq/letters.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    LETTERS_CODE,
    {"topic", 't', "TOPIC", "only from this topic"},
    {"state", 's', "STATE", "only those that are open, replayed or dropped"},
    LETTERS_TIMES,
    {"limit", 'n', "N", "show the last N rows (100)"},
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_dead_letters, "no matching dead letters", NULL};
    const char *parameters[LETTERS_PARAMETERS];
    struct buf numbers = BUF_INIT;
    struct error error;
    if (!letters_read_filters(&cli->arguments, &numbers, parameters, &error))
        return cli_fail_usage(cli, &error);
    parameters[LETTERS_STATE] = arguments_text(&cli->arguments, "state");
    return listing_run(cli, &listing, parameters);
}

const struct cli_command command_dlq_ls = {
    .name = "dlq ls",
    .usage = "[--code CODE] [--topic TOPIC] [--state STATE] [--since WHEN] [--until WHEN] [--limit N]",
    .summary = "list dead letters: messages that could not be identified",
    .help =
        "Shows each dead letter's origin, size and reason code. A message that is identified but invalid gets\n"
        "a `malformed` result on lease.results instead. A dead letter stays open until 'leasectl dlq replay'\n"
        "or 'leasectl dlq drop' closes it; the list then shows the actor, time and reason. To read the\n"
        "messages, use 'leasectl dlq show' or 'leasectl tail dead-letters'.\n",
    .examples =
        "$ leasectl dlq ls\n"
        "  the last hundred, oldest first\n"
        "$ leasectl dlq ls --state open --since 1d\n"
        "  open dead letters since yesterday\n"
        "$ leasectl dlq ls --code invalid_json -o jsonl\n"
        "  dead letters with invalid JSON, one per line\n",
    .options = options,
    .run = run,
};

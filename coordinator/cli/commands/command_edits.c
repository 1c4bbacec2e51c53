/* leasectl edits: edits that are parked until a lease ends. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_edits, "no parked edits", NULL};
    const struct arguments *arguments = &cli->arguments;
    const char *const words[] = {arguments->word_count > 0 ? arguments->words[0] : NULL};
    char type[LISTING_NAME_SIZE];
    const char *id = NULL;
    struct error error;
    if (words[0] != NULL && !listing_split_lease(words[0], type, &id, &error))
        return cli_fail_usage(cli, &error);
    return listing_run(cli, &listing, (const char *const[]){words[0] != NULL ? type : NULL, id});
}

const struct cli_command command_edits = {
    .name = "edits",
    .usage = "[TYPE/ID] [--limit N]",
    .summary = "list edits that are parked until a lease ends",
    .help =
        "Lists parked edits in the order in which they will be applied, with the row, editor, new values and\n"
        "blocking lease. An edit is applied when the lease ends or expires. It is bounced if the row has\n"
        "changed, or after EXPIRES. Its editor can withdraw it by sending `cancel` with the message id shown\n"
        "here.\n",
    .examples =
        "$ leasectl edits\n"
        "  lists all parked edits\n"
        "$ leasectl edits album-contract/42 -o json\n"
        "  lists one row's edits as JSON\n"
        "$ leasectl send contract.cancel album-contract/42 editor=ann edit=ID --wait\n"
        "  cancels that message's edit\n",
    .options = options,
    .words_most = 1,
    .run = run,
};

/* leasectl line: starts that wait in line. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    {"kind", 'k', "KIND", "only starts of this kind"},
    {"resource", 'r', "TYPE/ID", "only starts that need this resource"},
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_line, "no starts are queued", NULL};
    const struct arguments *arguments = &cli->arguments;
    return listing_run(cli, &listing,
                       (const char *const[]){arguments_text(arguments, "kind"), arguments_text(arguments, "resource")});
}

const struct cli_command command_line = {
    .name = "line",
    .usage = "[--kind KIND] [--resource TYPE/ID] [--limit N]",
    .summary = "list queued starts in order",
    .help =
        "Lists queued starts by ticket, with the holder, the number of resources, and the lease or earlier\n"
        "start that blocked the last try. A start is dropped at LEAVES unless it is sent again.\n"
        "'leasectl leave' removes it immediately.\n",
    .examples =
        "$ leasectl line\n"
        "  lists the queued starts\n"
        "$ leasectl line --resource album-contract/42\n"
        "  lists the starts queued for one contract\n",
    .options = options,
    .run = run,
};

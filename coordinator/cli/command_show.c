/* leasectl show: everything about one lease. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_lease, "", NULL};
    const char *const name = cli->arguments.words[0];
    const char *id = NULL;
    char kind[LISTING_NAME_SIZE];
    struct error error;
    bool is_found = false;
    if (!listing_split_lease(name, kind, &id, &error))
        return cli_fail_usage(cli, &error);
    if (!listing_show(cli, &listing, (const char *const[]){kind, id}, &is_found, &error))
        return cli_fail_with(cli, &error);
    if (!is_found)
        return cli_fail(cli, CLI_NO, "'leasectl ls' lists leases; ended ones are eventually purged, but "
                                     "'leasectl timeline' may still have their history", "there is no lease %s", name);
    return CLI_YES;
}

const struct cli_command command_show = {
    .name = "show",
    .usage = "KIND/ID",
    .summary = "show the current state of one lease",
    .help =
        "Shows a lease's holder, fence, expiry and resources (the first 20, or 1000 in JSON), but no token.\n"
        "For its history, use 'leasectl timeline'. Exit code 1 if there is no such lease.\n",
    .examples =
        "$ leasectl show settlement/2026-10\n"
        "  shows the October settlement's holder and remaining time\n"
        "$ leasectl show cleanup/file-17 -o json | jq .fence\n"
        "  prints only the fence\n",
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

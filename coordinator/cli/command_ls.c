/* leasectl ls: leases, with what is left of them beside their expiry. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    {"kind", 'k', "KIND", "only this kind"},
    {"state", 's', "STATE", "only this stored state: free, ready, held, finished, failed, dead"},
    {"condition", 'c', "CONDITION", "only this condition: the state, and covering, lapsed, unfenced as of now"},
    {"holder", 0, "NAME", "only what this one has, or had last"},
    {"expiring", 'e', "DURATION", "only what lapses within this time; soonest first"},
    {"limit", 'n', "N", "at most so many (100)"},
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_leases, "no lease is like that", NULL};
    const struct arguments *arguments = &cli->arguments;
    struct error error;
    int64_t expiring_ms = 0;
    char expiring[24];
    if (!arguments_duration_ms(arguments, "expiring", &expiring_ms, &error))
        return cli_fail_usage(cli, &error);
    snprintf(expiring, sizeof expiring, "%lld", (long long)expiring_ms);
    const char *const parameters[] = {arguments_text(arguments, "kind"), arguments_text(arguments, "state"),
                                      arguments_text(arguments, "condition"), arguments_text(arguments, "holder"),
                                      arguments_has(arguments, "expiring") ? expiring : NULL, NULL};
    return listing_run(cli, &listing, parameters);
}

const struct cli_command command_ls = {
    .name = "ls",
    .usage = "[--kind KIND] [--state STATE] [--condition CONDITION] [--holder NAME] [--expiring DURATION] [--limit N]",
    .summary = "list leases and their remaining time",
    .help =
        "Lists leases with their current condition. `held` is live. `lapsed` has expired, whether or not it\n"
        "has been reaped. `covering` is still acquiring resources. `unfenced` was claimed before fencing and\n"
        "needs an operator. Remaining time is measured by the database clock.\n",
    .examples =
        "$ leasectl ls --expiring 30s\n"
        "  what lapses within half a minute, soonest first\n"
        "$ leasectl ls --kind settlement --condition held -o json\n"
        "  the settlements that run now, for a program\n"
        "$ leasectl ls --holder run-a\n"
        "  what run-a has, or had last\n",
    .options = options,
    .run = run,
};

/* leasectl ls: leases, with what is left of them beside their expiry. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    {"kind", 'k', "KIND", "only this kind"},
    {"state", 's', "STATE", "only this stored state: free, ready, held, finished, failed, dead, cancelled"},
    {"condition", 'c', "CONDITION", "only this current condition: a state, or covering, lapsed, unfenced or resting"},
    {"holder", 0, "NAME", "only leases with this current or last holder"},
    {"prefix", 0, "TEXT", "only names that start with this text, including items in bundles"},
    {"expiring", 'e', "DURATION", "only leases that expire within this time, soonest first"},
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_leases, "no matching leases", NULL};
    const struct arguments *arguments = &cli->arguments;
    struct error error;
    int64_t expiring_ms = 0;
    char expiring[24];
    if (!arguments_duration_ms(arguments, "expiring", &expiring_ms, &error))
        return cli_fail_usage(cli, &error);
    snprintf(expiring, sizeof expiring, "%lld", (long long)expiring_ms);
    const char *const parameters[] = {arguments_text(arguments, "kind"), arguments_text(arguments, "state"),
                                      arguments_text(arguments, "condition"), arguments_text(arguments, "holder"),
                                      arguments_has(arguments, "expiring") ? expiring : NULL, arguments_text(arguments, "prefix"), NULL};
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
        "  lists leases that expire within 30 seconds, soonest first\n"
        "$ leasectl ls --kind settlement --condition held -o json\n"
        "  lists running settlements as JSON\n"
        "$ leasectl ls --holder run-a\n"
        "  lists leases that run-a holds or held last\n",
    .options = options,
    .run = run,
};

/* leasectl timeline: what the journal says about one lease, in order. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    {"limit", 'n', "N", "show the last N rows (100)"},
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_timeline, "no journal entries for this lease", NULL};
    const char *id = NULL;
    char kind[LISTING_NAME_SIZE];
    struct error error;
    if (!listing_split_lease(cli->arguments.words[0], kind, &id, &error))
        return cli_fail_usage(cli, &error);
    return listing_run(cli, &listing, (const char *const[]){kind, id});
}

const struct cli_command command_timeline = {
    .name = "timeline",
    .usage = "KIND/ID [--limit N]",
    .summary = "show what happened to one lease, in order",
    .help =
        "Shows a lease's journal entries, oldest first: results, expiries and operator actions, with the\n"
        "holder, fence and command position (topic/partition@offset). Refusals are included, so a late finish\n"
        "appears as `stale` after the newer grant. Journal numbers order events across leases. Entries older\n"
        "than the journal's retention period are deleted. For what became of a file, use 'leasectl outbox fate'.\n",
    .examples =
        "$ leasectl timeline settlement/2026-10\n"
        "  the full history of a settlement\n"
        "$ leasectl timeline cleanup/file-17 --limit 5 -o jsonl\n"
        "  the last five events, one per line\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

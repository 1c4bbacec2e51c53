/* leasectl jobs, leasectl workers: how runs have fared, and who works on the pools. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    {"kind", 'k', "KIND", "only this kind"},
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

static enum cli_exit run_jobs(struct cli *cli) {
    const struct listing listing = {&report_jobs, "no run has failed or is expected", NULL};
    return listing_run(cli, &listing, (const char *const[]){arguments_text(&cli->arguments, "kind")});
}

static enum cli_exit run_workers(struct cli *cli) {
    const struct listing listing = {&report_workers, "no worker was seen within the last hour", NULL};
    return listing_run(cli, &listing, (const char *const[]){arguments_text(&cli->arguments, "kind")});
}

const struct cli_command command_jobs = {
    .name = "jobs",
    .usage = "[--kind KIND] [--limit N]",
    .summary = "list jobs, and runs that are unfinished or must succeed regularly",
    .help =
        "A run is `failed` from a failure until its next success, or until 'leasectl dismiss'. It is `overdue` if\n"
        "it has not succeeded as often as its start said, until it succeeds or 'leasectl retire'.\n"
        "`refused`: its scheduled start could not be granted. `unfinished`: an attempt may have committed and did\n"
        "not finish. `blocked`: the job refuses to begin the period. `owed`: the period is late. `late_change`: it\n"
        "has finished, and its watched rows have changed since. A job has a row for each such period, and one of its\n"
        "own if it has a calendar, must succeed regularly, or reads a table that is `unprotected`.\n",
    .examples = "$ leasectl jobs\n  shows each job's last success and last error\n",
    .options = options,
    .run = run_jobs,
};

const struct cli_command command_workers = {
    .name = "workers",
    .usage = "[--kind KIND] [--limit N]",
    .summary = "list the workers of pools",
    .help = "HELD counts items, also in bundles. CREDIT is how many more leases the worker asks for. A worker without\n"
            "either is listed for an hour after its last claim.\n",
    .examples = "$ leasectl workers --kind cleanup\n  shows who deletes files\n",
    .options = options,
    .run = run_workers,
};

/* leasectl jobs, leasectl workers: how runs have fared, and who works on the pools. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

#include <string.h>

static const struct argument_option options[] = {
    {"kind", 'k', "KIND", "only this kind"},
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

static enum cli_exit list_history(struct cli *cli) {
    const char *kind = arguments_text(&cli->arguments, "kind"), *job = cli->arguments.words[0];
    char named_kind[LISTING_NAME_SIZE];
    struct error error;
    if (strchr(job, '/') != NULL) {
        if (!listing_split_lease(job, named_kind, &job, &error))
            return cli_fail_usage(cli, &error);
        kind = named_kind;
    }
    struct buf lease = BUF_INIT;
    buf_append_text(&lease, job);
    if (cli->arguments.word_count > 1)
        buf_appendf(&lease, "/%s", cli->arguments.words[1]);
    const struct listing periods = {
        &report_periods, "no period of such a job has begun or is due; 'leasectl jobs' lists the jobs", NULL};
    const struct listing attempts = {&report_attempts, "no attempt at such a period is recorded", NULL};
    enum cli_exit code = listing_run(cli, strchr(buf_text(&lease), '/') != NULL ? &attempts : &periods,
                                     (const char *const[]){kind, buf_text(&lease), NULL, NULL, NULL});
    buf_release(&lease);
    return code;
}

static enum cli_exit run_jobs(struct cli *cli) {
    if (cli->arguments.word_count > 0)
        return list_history(cli);
    const struct listing listing = {&report_jobs, "no run has failed or is expected", NULL};
    return listing_run(cli, &listing, (const char *const[]){arguments_text(&cli->arguments, "kind")});
}

static enum cli_exit run_workers(struct cli *cli) {
    const struct listing listing = {&report_workers, "no worker was seen within the last hour", NULL};
    return listing_run(cli, &listing, (const char *const[]){arguments_text(&cli->arguments, "kind")});
}

const struct cli_command command_jobs = {
    .name = "jobs",
    .usage = "[JOB [PERIOD]] [--kind KIND] [--limit N]",
    .summary = "list jobs, and runs that are unfinished or must succeed regularly",
    .help =
        "A run is `failed` from a failure until its next success, or until 'leasectl dismiss'. It is `overdue` if\n"
        "it has not succeeded as often as its start said, until it succeeds or 'leasectl retire'.\n"
        "`refused`: its scheduled start could not be granted. `unfinished`: an attempt may have committed and did\n"
        "not finish. `blocked`: the job refuses to begin the period. `owed`: the period is late. `late_change`: it\n"
        "has finished, and its watched rows have changed since. A job has a row for each such period, and one of its\n"
        "own until it is retired. That is `blocked` or `owed` if a period is, and `unprotected` if the job uses a\n"
        "table that nothing protects. It is `unknown_zone` if the coordinator's PostgreSQL lacks the job's time zone.\n"
        "A release whose transfers do not get through has the code of that problem, such as `transfer_refused`.\n"
        "Of a job's late periods that have not begun, the oldest 31 are listed.\n"
        "\n"
        "With JOB or KIND/JOB, it lists that job's last periods, with their durations, row counts and totals. With\n"
        "PERIOD too, it lists that period's attempts, and why one started over. This history is never purged by age.\n",
    .examples = "$ leasectl jobs\n  shows each job's last success and last error\n"
                "$ leasectl jobs royalties\n  shows which periods are finished, running or owed\n"
                "$ leasectl jobs royalties 2026-06\n  shows each attempt at June\n",
    .options = options,
    .words_most = 2,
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

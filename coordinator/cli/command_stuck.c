/* leasectl stuck: what keeps work from going on, and what to do about each. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    {"limit", 'n', "N", "at most so many lines (100)"},
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_stuck, "nothing is stuck", NULL};
    return listing_run(cli, &listing, (const char *const[]){NULL});
}

const struct cli_command command_stuck = {
    .name = "stuck",
    .usage = "[--limit N]",
    .summary = "list what keeps work from going on, worst first, each with the command that deals with it",
    .help =
        "One screen for whoever is called at night. Of each problem the oldest five are shown, and a line that says where the others are.\n"
        "\n"
        "  no_coordinator        no coordinator has reached both Kafka and PostgreSQL for 30 s\n"
        "  no_leader             an input or output partition without a leader\n"
        "  unpublished           decisions that no topic tells of after 10 s\n"
        "  not_reaped            a lease that lapsed 10 s ago, and no coordinator has turned it over\n"
        "  guard                 a guarded table that was altered, so that no run can cover its rows\n"
        "  no_worker             items that have been ready for 1 min while no worker claims their kind\n"
        "  old_transaction       open for 5 min: vacuum waits for it, and everything gets slower. Also prepared_transaction\n"
        "  standby               a query on a standby that is a million transactions old; likewise\n"
        "  replication_slot      one that nobody reads: rows and write-ahead log are kept for it\n"
        "  case                  work that only a person can decide about; a run whose holder has been silent for a minute\n"
        "  waiting               a start that has waited in line for 5 min\n"
        "  parked_edit           an edit that is dropped within 15 min, if the lease that covers its row does not end\n"
        "  dead_letters          messages of the last day that nobody could read\n"
        "  dead                  items of the last day whose attempts are spent\n"
        "  not_visible           what your role may not see, and the right that it lacks\n"
        "\n"
        "What messages wait in the topics is a question to the broker: 'leasectl lag'. Commands that begin with SELECT, GRANT or ROLLBACK are\n"
        "for psql.\n",
    .examples =
        "$ leasectl stuck\n"
        "  what is wrong now\n"
        "$ leasectl stuck -o json | jq -r '.[].problem' | sort | uniq -c\n"
        "  how many of each, for a program\n",
    .options = options,
    .run = run,
};

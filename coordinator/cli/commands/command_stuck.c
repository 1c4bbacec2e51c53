/* leasectl stuck: what keeps work from going on, and what to do about each. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

static const struct argument_option options[] = {
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const struct listing listing = {&report_stuck, "nothing is stuck", NULL};
    return listing_run(cli, &listing, (const char *const[]){NULL});
}

const struct cli_command command_stuck = {
    .name = "stuck",
    .usage = "[--limit N]",
    .summary = "list problems that block work, worst first, with a remedy for each",
    .help =
        "Shows up to five entries for each problem, and the command that lists the rest.\n"
        "\n"
        "  no_coordinator        no coordinator has reached both Kafka and PostgreSQL for 30 s\n"
        "  no_leader             an input or output partition without a leader\n"
        "  no_topic              a kind whose topic is missing or may not be read\n"
        "  unpublished           decisions that are unpublished after 10 s\n"
        "  not_reaped            a lease that expired 10 s ago and has not been reaped\n"
        "  guard                 a guarded table that was altered, so that no run can cover its rows\n"
        "  paused                a kind that an operator has paused\n"
        "  no_worker             items that have been ready for 1 min while no worker claims their kind\n"
        "  old_transaction       open for 5 min, which blocks vacuum and slows decisions; also prepared_transaction\n"
        "  standby               a standby query that is a million transactions old, with the same effect\n"
        "  replication_slot      an inactive slot, which retains dead rows and write-ahead log\n"
        "  case                  unfenced work, or a run that began over 1 min ago, expired and was not restarted\n"
        "  overdue               a recurring run that has not succeeded as often as it is expected to\n"
        "  refused               a scheduled run whose start was refused, until it is granted or dismissed\n"
        "  failed                a run that has failed since its last success, unless it was dismissed\n"
        "  waiting               a start that has been queued for 5 min\n"
        "  parked_edit           an edit that expires within 15 min unless the blocking lease ends\n"
        "  dead_letters          dead letters from the last day\n"
        "  dead                  items that died in the last day, unless they were dismissed\n"
        "  not_visible           checks that your role lacks a privilege for\n"
        "\n"
        "For commands waiting in Kafka, use 'leasectl lag'. Run remedies that begin with SELECT, GRANT or\n"
        "ROLLBACK in psql.\n",
    .examples =
        "$ leasectl stuck\n"
        "  lists current problems\n"
        "$ leasectl stuck -o json | jq -r '.[].problem' | sort | uniq -c\n"
        "  counts the entries by problem\n",
    .options = options,
    .run = run,
};

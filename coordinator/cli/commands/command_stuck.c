/* leasectl stuck: what keeps work from going on, and what to do about each. */
#include "coordinator/cli/appdb/app_reports.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/outbox/outbox_db.h"

#include <stdlib.h>
#include <string.h>

static const struct argument_option options[] = {
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

enum { PROBLEM, SUBJECT, SINCE, AGE, DETAIL, COMMAND, COLUMNS };
enum { OF_A_PROBLEM_MAX = 5, APP_ROWS_MAX = 35 }; /* as for each problem of the coordinator */

/* The problems in the application's database. The texts are owned. */
struct app_problems {
    char *values[APP_ROWS_MAX * COLUMNS];
    size_t count;
};

static void add_problem(void *context, const char *problem, const char *subject, const char *detail, const char *command) {
    struct app_problems *problems = context;
    size_t alike = 0;
    for (size_t i = 0; i < problems->count; i++)
        alike += strcmp(problems->values[COLUMNS * i + PROBLEM], problem) == 0;
    if (alike == OF_A_PROBLEM_MAX || problems->count == APP_ROWS_MAX)
        return;
    char **row = problems->values + COLUMNS * problems->count++;
    row[PROBLEM] = memory_copy_text(problem);
    row[SUBJECT] = memory_copy_text(subject);
    row[DETAIL] = memory_copy_text(detail);
    row[COMMAND] = memory_copy_text(command);
}

static void keep_open_result(void *context, const struct app_row *row) {
    struct buf detail = BUF_INIT;
    buf_appendf(&detail, "its pin has expired, but its transaction in %s of the application's database is still open and blocks "
                         "edits: resume or end that session", row->values[APP_RESULT_SESSION]);
    add_problem(context, "open_result", row->values[APP_RESULT_RUN], buf_text(&detail), row->values[APP_RESULT_REMEDY]);
    buf_release(&detail);
}

/* The coordinator's problems are worth listing even if this fails. */
static void ask_application(struct cli *cli, struct app_problems *problems) {
    struct app_db *db = NULL;
    struct error error;
    if (!app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error) ||
        !app_reports_find_open_results(cli, db, NULL, NULL, &(struct app_reader){keep_open_result, problems}, &error))
        add_problem(problems, "not_visible", "app_database", error.message, "leasectl guard check");
    if (db != NULL && !outbox_db_find_problems(db, add_problem, problems, &error))
        add_problem(problems, "not_visible", "outbox", error.message, "leasectl outbox install --help");
    app_db_free(db);
}

static enum cli_exit run(struct cli *cli) {
    const char *nothing = cli->options.app_database != NULL
                              ? "nothing is stuck"
                              : "nothing is stuck in the coordinator; to check an outbox too, add --app-database";
    const struct listing listing = {&report_stuck, nothing, NULL};
    struct app_problems problems = {0};
    if (cli->options.app_database != NULL)
        ask_application(cli, &problems);
    enum cli_exit code =
        listing_run_after(cli, &listing, (const char *const[]){NULL}, (const char *const *)problems.values, problems.count);
    for (size_t i = 0; i < problems.count * COLUMNS; i++)
        free(problems.values[i]);
    return code;
}

const struct cli_command command_stuck = {
    .name = "stuck",
    .usage = "[--limit N]",
    .summary = "list problems that block work, worst first, with a remedy for each",
    .help =
        "Shows up to five entries for each problem, and the command that lists the rest.\n"
        "\n"
        "  halted                input partitions that a coordinator refuses to read; see 'leasectl accept'\n"
        "  no_coordinator        no coordinator has reached both Kafka and PostgreSQL for 30 s\n"
        "  no_leader             an input or output partition without a leader\n"
        "  no_topic              a kind whose topic is missing or may not be read\n"
        "  not_ready             a coordinator whose readiness check has failed for about 15 s\n"
        "  unpublished           decisions that are unpublished after 10 s\n"
        "  late_commands         renewals that have waited in Kafka for 10 s, or other commands for 5 min\n"
        "  not_reaped            a lease that expired 10 s ago and has not been reaped\n"
        "  guard                 a guarded table that was altered, so that no run can cover its rows\n"
        "  open_result           a run that is over, but whose open transaction blocks edits; see --app-database\n"
        "  no_forwarder          an outbox that no forwarder has served for 1 min; this and the next four need --app-database\n"
        "  outbox_backlog        a row of the outbox that has been due for 5 min\n"
        "  outbox_refused        rows of the outbox that the coordinator refused, or whose kind has no topic\n"
        "  outbox_setting        a setting of the application's server under which a file in use can be deleted, or none is\n"
        "  outbox_withdrawn      rows that an operator has withdrawn or cancelled, until they are requeued or discarded\n"
        "  outbox_held           an outbox that is a copy, was restored, or is not the one that feeds its kind\n"
        "  paused                a kind that an operator or its budget has paused\n"
        "  braked                a kind whose items all fail, so that only probes are granted\n"
        "  no_worker             items that have been ready for 1 min while no worker claims their kind\n"
        "  old_transaction       open for 5 min, which blocks vacuum and slows decisions; also prepared_transaction\n"
        "  standby               a standby query that is a million transactions old, with the same effect\n"
        "  replication_slot      an inactive slot, which retains dead rows and write-ahead log\n"
        "  case                  unfenced work, or a run that began over 1 min ago, expired and was not restarted\n"
        "  blocked               a period that its job refuses to begin, such as over rows that it did not write\n"
        "  overdue               a recurring run that has not succeeded as often as it is expected to\n"
        "  refused               a scheduled run whose start was refused, until it is granted or dismissed\n"
        "  unfinished            a run that may have committed and did not finish, or a job's cancelled period\n"
        "  failed                a run that has failed since its last success, unless it was dismissed\n"
        "  owed                  a job's period that is late, with what it waits for\n"
        "  late_change           a finished period whose watched rows have changed since, until it is dismissed or redone\n"
        "  unprotected           a job whose chunks use a table that nothing protects\n"
        "  waiting               a start that has been queued for 5 min\n"
        "  parked_edit           an edit that has waited for a day, or expires within 15 min unless the blocking lease "
        "ends\n"
        "  many_stale            more than 5% of the recent commands, and at least five, came from replaced holders\n"
        "  dead_letters          dead letters from the last day\n"
        "  dead                  dead items, until they are retried or dismissed\n"
        "  metrics_poll          database metrics that a coordinator fails to read, so that their alerts cannot fire\n"
        "  not_visible           checks that your role lacks a privilege for\n"
        "\n"
        "Run remedies that begin with SELECT or GRANT in an SQL client.\n"
        "With --app-database, the problems there are listed first.\n",
    .examples = "$ leasectl stuck\n"
                "  lists current problems\n"
                "$ leasectl stuck -o json | jq -r '.[].problem' | sort | uniq -c\n"
                "  counts the entries by problem\n",
    .options = options,
    .run = run,
};

/* See problems.h. */
#include "coordinator/report/problems.h"

#include "coordinator/report/embedded.h"

#include <assert.h>
#include <string.h>

const struct problem_type problem_types[] = {
    {"halted", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Topics with halted partitions",
     .help = "input partitions that a coordinator refuses to read; see 'leasectl accept'",
     .alerts = "LeaseholdPartitionHalted", .list = "leasectl lag"},
    {"no_coordinator", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "No coordinator",
     .help = "no coordinator has reached both Kafka and PostgreSQL for 30 s",
     .alerts = "LeaseholdNoCoordinator LeaseholdDatabaseAway"},
    {"no_leader", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Partitions without a leader",
     .help = "an input or output partition without a leader", .alerts = "LeaseholdPartitionLeaderless",
     .list = "SELECT * FROM lease.stalls"},
    {"no_topic", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Missing topics",
     .help = "a topic that is missing or may not be read", .alerts = "LeaseholdTopicMissing",
     .list = "SELECT * FROM lease.stalls"},
    {"no_owner", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Partitions without an owner",
     .help = "an input partition that no coordinator has read for 1 min", .alerts = "LeaseholdPartitionStalled",
     .list = "SELECT * FROM lease.stalls"},
    {"no_progress", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Partitions without progress",
     .help = "an input partition whose commands wait, and none has been decided for 1 min",
     .alerts = "LeaseholdPartitionStalled", .list = "leasectl lag"},
    {"not_ready", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Coordinators that are not ready",
     .help = "a coordinator whose readiness check has failed for about 15 s", .alerts = "LeaseholdNotReady",
     .list = "SELECT * FROM lease.coordinator_faults"},
    {"unpublished", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Unpublished decisions",
     .help = "decisions that are unpublished after 10 s", .alerts = "LeaseholdNothingPublished"},
    {"late_commands", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Topics with delayed commands",
     .help = "renewals that have waited in Kafka for 10 s, or other commands for 5 min",
     .alerts = "LeaseholdRenewalsLate LeaseholdBacklog", .list = "leasectl lag"},
    {"not_reaped", PROBLEM_CRITICAL, PROBLEM_OF_DECISIONS, "Expired leases that are not reaped",
     .help = "a lease that expired 10 s ago and has not been reaped", .alerts = "LeaseholdLapsesLate",
     .list = "leasectl ls --condition lapsed"},
    {"guard", PROBLEM_CRITICAL, PROBLEM_OF_JOBS, "Broken guards",
     .help = "a guarded table that was altered, so that no run can cover its rows", .alerts = "LeaseholdGuardBroken",
     .list = "SELECT * FROM lease.guard_findings"},
    {"state_incomplete", PROBLEM_WARNING, PROBLEM_OF_UPKEEP, "Topic gates wait for lease.state",
     .help = "lease.state is being rebuilt, as after the loss of Kafka's data", .alerts = "LeaseholdStateIncomplete"},
    {"open_result", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Transactions of ended runs",
     .help = "a run that is over, but whose open transaction blocks edits; see --app-database",
     .list = "SELECT * FROM lease.open_results()"},
    {"not_adopted", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Databases of another installation",
     .help = "an application's database that another installation has served, as before a new install",
     .alerts = "LeaseholdNotAdopted", .list = "SELECT * FROM lease.outbox_problems"},
    {"no_forwarder", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "No forwarder",
     .help = "an outbox that no forwarder has served for 1 min", .alerts = "LeaseholdForwarderStopped",
     .list = "SELECT * FROM lease.outbox_problems"},
    {"outbox_backlog", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Outbox backlogs",
     .help = "a row of the outbox that has been due for 5 min", .alerts = "LeaseholdOutboxBacklog",
     .list = "SELECT * FROM lease.outbox_problems"},
    {"outbox_refused", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Kinds with refused outbox rows",
     .help = "rows of the outbox that the coordinator refused, or whose kind has no topic",
     .alerts = "LeaseholdOutboxRefused", .list = "SELECT * FROM lease.outbox_problems"},
    {"outbox_setting", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Unsafe server settings",
     .help = "a setting of the application's server under which a file in use can be deleted, or none is",
     .is_in_application = true},
    {"outbox_withdrawn", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Kinds with withdrawn outbox rows",
     .help = "rows that an operator has withdrawn or cancelled, until they are requeued or discarded",
     .is_in_application = true},
    {"paused", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Paused kinds",
     .help = "a kind that an operator or its budget has paused", .alerts = "LeaseholdBudgetSpent",
     .list = "SELECT kind FROM lease.kinds WHERE is_paused"},
    {"outbox_held", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Held outboxes",
     .help = "an outbox that is a copy, was restored, or is not the one that feeds its kind",
     .alerts = "LeaseholdOutboxRefused", .list = "SELECT * FROM lease.outbox_sources"},
    {"braked", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Kinds whose items all fail",
     .help = "a kind whose items all fail, so that only probes are granted", .alerts = "LeaseholdKindBraked",
     .list = "SELECT * FROM lease.brakes"},
    {"no_worker", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Kinds without a worker",
     .help = "items that have been ready for 1 min while no worker claims their kind", .alerts = "LeaseholdNoWorker",
     .list = "leasectl ls --state ready"},
    {"old_transaction", PROBLEM_WARNING, PROBLEM_OF_UPKEEP, "Old transactions",
     .help = "a transaction that has been open for 5 min, which blocks vacuum and slows decisions",
     .alerts = "LeaseholdVacuumHeldBack", .list = "SELECT * FROM pg_stat_activity ORDER BY xact_start"},
    {"standby", PROBLEM_WARNING, PROBLEM_OF_UPKEEP, "Old queries on a standby",
     .help = "a standby query that is a million transactions old, which blocks vacuum",
     .alerts = "LeaseholdVacuumHeldBack", .list = "SELECT * FROM pg_stat_replication"},
    {"prepared_transaction", PROBLEM_WARNING, PROBLEM_OF_UPKEEP, "Prepared transactions",
     .help = "a transaction that was prepared 5 min ago and has not ended, which blocks vacuum",
     .alerts = "LeaseholdVacuumHeldBack", .list = "SELECT * FROM pg_prepared_xacts"},
    {"replication_slot", PROBLEM_WARNING, PROBLEM_OF_UPKEEP, "Inactive replication slots",
     .help = "an inactive slot, which retains dead rows and write-ahead log",
     .list = "SELECT * FROM pg_replication_slots"},
    {"case", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Cases for an operator",
     .help = "unfenced work, or a run that began over 1 min ago, expired and was not restarted",
     .alerts = "LeaseholdCases", .list = "leasectl cases"},
    {"unknown_zone", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Jobs with an unknown time zone",
     .help = "a job whose time zone the coordinator's PostgreSQL no longer has, so that its calls are refused",
     .alerts = "LeaseholdZoneUnknown"},
    {"blocked", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Blocked periods",
     .help = "a period that its job refuses to begin, or a job whose first call has failed",
     .alerts = "LeaseholdPeriodBlocked", .list = "leasectl jobs"},
    {"doubted", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Sealed periods in doubt",
     .help = "a sealed period whose amounts may be wrong, so that its release waits",
     .alerts = "LeaseholdPeriodDoubted", .list = "leasectl jobs"},
    {"transfer_undecided", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Undecided transfers",
     .help = "a transfer that the bank may or may not have made", .alerts = "LeaseholdItemsDie"},
    {"transfer_refused", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Refused transfers",
     .help = "a transfer that the bank has refused, or whose amount is negative", .alerts = "LeaseholdItemsDie"},
    {"transfer_differs", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Transfers whose amount has changed",
     .help = "a payee who was paid before the period was redone, and is now due another amount",
     .alerts = "LeaseholdItemsDie"},
    {"unsent", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Periods with unsent transfers",
     .help = "a period that was released 6 h ago, and still has waiting transfers", .alerts = "LeaseholdPeriodUnsent"},
    {"overdue", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Overdue runs",
     .help = "a recurring run that has not succeeded as often as it is expected to", .alerts = "LeaseholdRunOverdue",
     .list = "leasectl jobs"},
    {"refused", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Refused starts",
     .help = "a scheduled run whose start was refused, until it is granted or dismissed",
     .alerts = "LeaseholdRunRefused", .list = "leasectl jobs"},
    {"unfinished", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Unfinished runs",
     .help = "a run that may have committed and did not finish, or a job's cancelled period",
     .alerts = "LeaseholdRunUnfinished", .list = "leasectl jobs"},
    {"failed", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Failed runs",
     .help = "a run that has failed since its last success, unless it was dismissed", .alerts = "LeaseholdRunFailed",
     .list = "leasectl jobs"},
    {"owed", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Late periods",
     .help = "a job's period that is late, with what it waits for",
     .counted_max = 31 /* of one job, by lease.run_problems */, .alerts = "LeaseholdPeriodOwed",
     .list = "leasectl jobs"},
    {"late_change", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Finished periods that changed",
     .help = "a finished period whose watched rows have changed since, until it is dismissed or redone",
     .alerts = "LeaseholdPeriodChanged", .list = "leasectl jobs"},
    {"unprotected", PROBLEM_WARNING, PROBLEM_OF_JOBS, "Jobs whose totals may be wrong",
     .help = "a job that uses an unprotected table, repeats a position, or may watch other hours than it pays",
     .alerts = "LeaseholdJobUnprotected", .list = "leasectl jobs"},
    {"waiting", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Starts that wait",
     .help = "a start that has been queued for 5 min", .alerts = "LeaseholdStartsWait", .list = "leasectl line"},
    {"parked_edit", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Edits that wait",
     .help = "an edit that has waited for a day, or expires within 15 min unless the blocking lease ends",
     .alerts = "LeaseholdEditsWait", .list = "leasectl edits"},
    {"many_stale", PROBLEM_WARNING, PROBLEM_OF_UPKEEP, "Many stale holders",
     .help = "more than 5% of the recent commands, and at least five, came from replaced holders",
     .alerts = "LeaseholdManyStale"},
    {"dead_letters", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Sources of dead letters",
     .help = "dead letters from the last day", .alerts = "LeaseholdDeadLetters", .list = "leasectl dlq ls"},
    {"dead", PROBLEM_WARNING, PROBLEM_OF_QUEUES, "Kinds with dead items",
     .help = "dead items, until they are retried or dismissed", .alerts = "LeaseholdItemsDie",
     .list = "leasectl ls --state dead"},
    {"metrics_poll", PROBLEM_WARNING, PROBLEM_OF_UPKEEP, "Unreadable metrics",
     .help = "database metrics that a coordinator fails to read, so that their alerts cannot fire",
     .alerts = "LeaseholdStateUnknown LeaseholdLeasesUnknown"},
    {"not_visible", PROBLEM_NOTICE, PROBLEM_OF_UPKEEP, "Checks that were not made",
     .help = "checks that your role lacks a privilege for"},
    {0},
};

const struct problem_type *problem_type_find(const char *code) {
    for (const struct problem_type *type = problem_types; type->code != NULL; type++)
        if (strcmp(type->code, code) == 0)
            return type;
    return NULL;
}

const char *problem_severity_name(enum problem_severity severity) {
    static const char *const names[] = {
        [PROBLEM_CRITICAL] = "critical", [PROBLEM_WARNING] = "warning", [PROBLEM_NOTICE] = "notice"};
    return names[severity];
}

static void append_literal(struct buf *sql, const char *text) {
    buf_appendf(sql, text != NULL ? ", $text$%s$text$::text" : ", %s::text", text != NULL ? text : "NULL");
}

static void append_branch(struct buf *sql, const struct problem_type *type) {
    struct buf name = BUF_INIT;
    buf_appendf(&name, "problems/%s", type->code);
    buf_appendf(sql, "SELECT %td", type - problem_types);
    append_literal(sql, type->code);
    append_literal(sql, problem_severity_name(type->severity));
    append_literal(sql, type->title);
    append_literal(sql, type->list);
    buf_appendf(sql,
                ", row_number() OVER (), count(*) OVER (), subject::text, since::timestamptz, cause::text, "
                "command::text, choices FROM (\n%s LIMIT %d) AS q WHERE $1::text IS NULL OR $1 = '%s'\n",
                embedded_query(buf_text(&name)), PROBLEMS_COUNTED_MAX, type->code);
    buf_release(&name);
}

void problems_append_query(struct buf *sql) {
    static const char mark[] = "/* problems */";
    const char *frame = embedded_query("stuck"), *at = strstr(frame, mark), *separator = "";
    assert(at != NULL);
    buf_append(sql, frame, (size_t)(at - frame));
    for (const struct problem_type *type = problem_types; type->code != NULL; type++) {
        if (type->is_in_application)
            continue;
        buf_append_text(sql, separator);
        append_branch(sql, type);
        separator = "UNION ALL\n";
    }
    buf_append_text(sql, at + strlen(mark));
}

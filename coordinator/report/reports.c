/* The reports: what people and programs may ask of the state of things, one row for each column; see report.h. The queries are in queries/. */
#include "coordinator/report/report.h"

#include "coordinator/report/problems.h"
#include "coordinator/report/text.h"

#define COLUMNS(table) .columns = (table), .column_count = sizeof (table) / sizeof (table)[0]

static const struct output_column leases_columns[] = {
    {"id", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"condition", "CONDITION", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"holder", "HOLDER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"fence", "FENCE", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"claim_id", "CLAIM", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"remaining_ms", "EXPIRES", OUTPUT_REMAINING, OUTPUT_EVERYWHERE},
    {"lease_until", "EXPIRY", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"since", "SINCE", OUTPUT_TIME, OUTPUT_ONLY_JSON},
    {"attempt", "ATTEMPT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"step", "STEP", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"resources_covered", "COVERS", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"ready_at", "READY", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"overtaken", "OVERTAKEN", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"ended_at", "ENDED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"dismissed_at", "DISMISSED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"last_error", "LAST ERROR", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

const struct report report_leases = {
    .name = "leases",
    .summary = "leases and their remaining time",
    COLUMNS(leases_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "state", .type = REPORT_STATE}, {.name = "condition", .type = REPORT_CONDITION}, {.name = "holder"}, {.name = "expiring_ms", .type = REPORT_MS}, {.name = "prefix"}, {.name = "after"}},
};

static const struct output_column lease_columns[] = {
    {"id", "lease", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"kind", "kind", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "lease", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"state", "state", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"condition", "condition", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"holder", "holder", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"claim_id", "claim id", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"fence", "fence", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"since", "since", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"lease_until", "expiry", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"remaining_ms", "expires", OUTPUT_REMAINING, OUTPUT_EVERYWHERE},
    {"attempt", "attempt", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"step", "step", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"ready_at", "ready", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"overtaken", "overtaken", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"ended_at", "ended", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"resources_covered", "covers", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"some_resources", "resources", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"resources", "resources", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"generation", "generation", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"bundle", "bundle", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"dismissed_at", "dismissed", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"seen", "seen", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"rerun", "runs again", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"basis", "basis", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"error_summary", "errors", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"errors", "errors", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"payload", "payload", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"result", "result", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"job", "job", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"progress", "progress", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"code", "code", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"advice", "problem", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"cause", "problem", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"edit_summary", "late edits", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"late_edits", "late edits", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"record_summary", "record", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"record", "record", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"choices", "what to do", OUTPUT_CHOICES, OUTPUT_EVERYWHERE},
};

const struct report report_lease = {
    .name = "lease",
    .summary = "the current state of one lease",
    COLUMNS(lease_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "lease"}},
};

const struct report report_payload = {
    .name = "payload",
    .columns = lease_columns + sizeof lease_columns / sizeof lease_columns[0] + LEASE_PAYLOAD_COLUMN,
    .column_count = 2,
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "lease"}},
};

static const struct output_column timeline_columns[] = {
    {"number", "NUMBER", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"at", "WHEN", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"command", "COMMAND", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"event", "EVENT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"holder", "HOLDER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"fence", "FENCE", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"claim_id", "CLAIM", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease_until", "EXPIRY", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"attempt", "ATTEMPT", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"step", "STEP", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"why", "WHY", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"reason", "REASON", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"field", "FIELD", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"held_by", "HELD BY", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"operator", "OPERATOR", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"basis", "BASIS", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"source", "SOURCE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"message_id", "ID", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"place", "FROM", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"topic", "TOPIC", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"partition", "PARTITION", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"offset", "OFFSET", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"bundle", "BUNDLE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

const struct report report_timeline = {
    .name = "timeline",
    .summary = "the journal entries of one lease",
    COLUMNS(timeline_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "lease"}},
    .is_tail = true,
};

static const struct output_column line_columns[] = {
    {"place", "PLACE", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"id", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"holder", "FOR", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"resources", "RESOURCES", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"in_the_way", "WAITS FOR", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"held_by", "HELD BY", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"behind", "BEHIND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"asked_at", "ASKED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"open_until", "UNTIL", OUTPUT_TIME, OUTPUT_ONLY_JSON},
    {"remaining_ms", "LEAVES", OUTPUT_REMAINING, OUTPUT_EVERYWHERE},
    {"tries", "TRIES", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
};

const struct report report_line = {
    .name = "line",
    .summary = "queued starts",
    COLUMNS(line_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "resource"}},
};

static const struct output_column edits_columns[] = {
    {"no", "NO", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"row", "ROW", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"type", "TYPE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"id", "ID", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"editor", "EDITOR", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"change", "CHANGE", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"old", "OLD", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"new", "NEW", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"held_by", "WAITS FOR", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"source", "SOURCE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"message_id", "MESSAGE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"asked_at", "ASKED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"expires_at", "UNTIL", OUTPUT_TIME, OUTPUT_ONLY_JSON},
    {"remaining_ms", "EXPIRES", OUTPUT_REMAINING, OUTPUT_EVERYWHERE},
    {"tries", "TRIES", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
};

const struct report report_edits = {
    .name = "edits",
    .summary = "edits that are parked until a lease ends",
    COLUMNS(edits_columns),
    .parameters = {{.name = "type"}, {.name = "id"}},
};

static const struct output_column cases_columns[] = {
    {"id", "CASE", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"what", "WHAT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"holder", "HOLDER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"claimed_at", "CLAIMED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"fence", "FENCE", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"claim_id", "CLAIM", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"renewed_at", "RENEWED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"lease_until", "EXPIRY", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"remaining_ms", "EXPIRES", OUTPUT_REMAINING, OUTPUT_EVERYWHERE},
    {"attempt", "ATTEMPT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"step", "STEP", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"last", "LAST", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"last_number", "NUMBER", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"last_event", "EVENT", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"last_at", "AT", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"last_operator", "OPERATOR", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"place", "FROM", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"last_message", "MESSAGE", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"is_published", "PUBLISHED", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"path", "PATH", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"file", "FILE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"topics", "TOPICS", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"file_id", "FILE ID", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
};

const struct report report_cases = {
    .name = "cases",
    .summary = "leases that need an operator's decision",
    COLUMNS(cases_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "lease"}},
};

static const struct output_column dead_letters_columns[] = {
    {"number", "NUMBER", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"at", "WHEN", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"reason", "REASON", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"detail", "DETAIL", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"topic", "TOPIC", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"partition", "PARTITION", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"offset", "OFFSET", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"bytes", "BYTES", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"actor", "BY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"why", "WHY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"acted_at", "ACTED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"acts", "ACTS", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
};

const struct report report_dead_letters = {
    .name = "dead_letters",
    .summary = "messages that could not be identified, and their status",
    COLUMNS(dead_letters_columns),
    .parameters = {{.name = "reason"}, {.name = "topic"}, {.name = "state", .type = REPORT_LETTER_STATE}, {.name = "since", .type = REPORT_MOMENT}, {.name = "until", .type = REPORT_MOMENT}, {.name = "numbers", .type = REPORT_NUMBERS}},
    .is_tail = true,
};

static const struct output_column who_columns[] = {
    {"resource", "resource", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"state", "state", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"reason", "reason", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"named", "is a", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"table", "table", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"id", "lease", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"kind", "kind", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "lease", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"condition", "condition", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"holder", "holder", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"fence", "fence", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"claim_id", "claim id", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"since", "since", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"lease_until", "until", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"remaining_ms", "expires", OUTPUT_REMAINING, OUTPUT_EVERYWHERE},
    {"in_line", "queued starts", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"parked", "parked edits", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"session", "session", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

const struct report report_who = {
    .name = "who",
    .summary = "the lease that covers a resource",
    COLUMNS(who_columns),
    .parameters = {{.name = "resource"}},
};

static const struct output_column can_edit_columns[] = {
    {"resource", "resource", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"answer", "can be edited", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"can_edit", "can be edited", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"state", "state", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"because", "because", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"id", "held by", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"kind", "kind", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "lease", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"holder", "holder", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"fence", "fence", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"lease_until", "until", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"remaining_ms", "expires", OUTPUT_REMAINING, OUTPUT_EVERYWHERE},
    {"guarded", "guarded columns", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"columns", "guarded columns", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"advice", "what to do", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"session", "session", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
};

const struct report report_can_edit = {
    .name = "can_edit",
    .is_personal = true,
    .summary = "whether a resource can be edited now, and what blocks it",
    COLUMNS(can_edit_columns),
    .parameters = {{.name = "resource"}},
};

static const struct output_column stuck_columns[] = {
    {"problem", "PROBLEM", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"subject", "SUBJECT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"since", "SINCE", OUTPUT_TIME, OUTPUT_ONLY_JSON},
    {"age_ms", "FOR", OUTPUT_DURATION, OUTPUT_EVERYWHERE},
    {"detail", "DETAIL", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"command", "COMMAND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"severity", "SEVERITY", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"title", "TITLE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"count", "COUNT", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"cause", "WHAT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"choices", "WHAT TO DO", OUTPUT_CHOICES, OUTPUT_EVERYWHERE},
    {"code", "CODE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};
_Static_assert(sizeof stuck_columns / sizeof *stuck_columns == STUCK_COLUMNS, "report.h names each column");

static bool check_problem(const char *const *parameters, struct error *error) {
    if (parameters[0] == NULL)
        return true;
    const struct problem_type *type = problem_type_find(parameters[0]);
    if (type == NULL)
        return error_set(error, ERROR_REJECT, "problem", "unknown problem '%s'; 'leasectl stuck --types' lists them", parameters[0]);
    return !type->is_in_application || error_set(error, ERROR_REJECT, "problem", "%s is found only in the application's database, which 'leasectl stuck' reads if LEASE_APP_DATABASE_FILE is set", type->code);
}

const struct report report_stuck = {
    .name = "stuck",
    .summary = "problems that block work, worst first",
    COLUMNS(stuck_columns),
    .parameters = {{.name = "problem"}, {.name = "application"}, {.name = "subject"}},
    .check = check_problem,
    .append_query = problems_append_query,
};

static const struct output_column lag_columns[] = {
    {"topic", "TOPIC", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"partition", "PARTITION", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"next_offset", "NEXT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"end_offset", "END", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"behind", "BEHIND", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"behind_ms", "OLDEST WAITS", OUTPUT_DURATION, OUTPUT_EVERYWHERE},
    {"halted", "HALTED", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"owner", "BY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

const struct report report_lag = {
    .name = "lag",
    .summary = "consumer lag and publishing lag",
    COLUMNS(lag_columns),
    .is_made = true,
};

static const struct output_column stats_columns[] = {
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"event", "EVENT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"count", "COUNT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"per_second", "PER SECOND", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"from", "FROM", OUTPUT_TIME, OUTPUT_ONLY_JSON},
    {"every_ms", "EVERY", OUTPUT_DURATION, OUTPUT_ONLY_JSON},
    {"counts", "COUNTS", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"plot", "PLOT", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
};

/* As many steps as a plot has room for, and the query time to make. */
static bool check_steps(const char *const *parameters, struct error *error) {
    enum { SINCE, EVERY, STEPS_MAX = REPORT_STEPS_MAX };
    int64_t since_ms = 0, every_ms = 0;
    bool is_told = text_parse_number(parameters[SINCE], &since_ms) && (parameters[EVERY] == NULL || text_parse_number(parameters[EVERY], &every_ms));
    if (parameters[EVERY] == NULL)
        every_ms = since_ms; /* the query makes sixty of it at most */
    return (is_told && since_ms >= 1 && every_ms >= 1 && (since_ms - 1) / every_ms < STEPS_MAX) ||
           error_set(error, ERROR_REJECT, "steps", "the period must have between 1 and %d steps", STEPS_MAX);
}

const struct report report_stats = {
    .name = "stats",
    .check = check_steps,
    .summary = "decisions in a period, by kind and outcome",
    COLUMNS(stats_columns),
    .parameters = {{.name = "since_ms", .type = REPORT_MS, .initial = "3600000"}, {.name = "every_ms", .type = REPORT_MS}, {.name = "kind", .type = REPORT_KIND}},
};

static const struct output_column kinds_columns[] = {
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"held", "HELD", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"lapsed", "LAPSED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"unfenced", "UNFENCED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"covering", "COVERING", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"ready", "READY", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"free", "FREE", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"dead", "DEAD", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"failed", "FAILED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"finished", "FINISHED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"cancelled", "CANCELLED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"paused", "PAUSED", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"estimated", "ESTIMATED", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"resting", "RESTING", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"needs_operator", "NEEDS OPERATOR", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
};

const struct report report_kinds = {
    .name = "kinds",
    .looks_at_everything = true,
    .summary = "lease counts by kind and condition",
    COLUMNS(kinds_columns),
};

static const struct output_column jobs_columns[] = {
    {"id", "RUN", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"health", "HEALTH", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"succeeded_at", "SUCCEEDED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"expect_every_ms", "EVERY", OUTPUT_DURATION, OUTPUT_EVERYWHERE},
    {"due_at", "DUE", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"failures", "FAILURES", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"failed_at", "FAILED", OUTPUT_TIME, OUTPUT_ONLY_JSON},
    {"last_error", "LAST ERROR", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"cause", "LAST ERROR", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"job", "JOB", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"progress", "PROGRESS", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"code", "CODE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"refusal", "REFUSED", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"unfinished_since", "UNFINISHED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"finding", "FINDING", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"seen", "SEEN", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"choices", "WHAT TO DO", OUTPUT_CHOICES, OUTPUT_EVERYWHERE},
};

const struct report report_jobs = {
    .name = "jobs",
    .summary = "jobs, and runs that are unfinished or must succeed regularly",
    COLUMNS(jobs_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}},
};

static const struct output_column periods_columns[] = {
    {"id", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"job", "JOB", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"period", "PERIOD", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"attempts", "ATTEMPTS", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"start_overs", "STARTED OVER", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"due_at", "DUE", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"began_at", "BEGAN", OUTPUT_TIME, OUTPUT_ONLY_JSON},
    {"ended_at", "ENDED", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"duration_ms", "DURATION", OUTPUT_DURATION, OUTPUT_EVERYWHERE},
    {"version", "VERSION", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"row_summary", "ROWS", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"rows", "ROWS", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"total_summary", "TOTALS", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"totals", "TOTALS", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"holder", "HOLDER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"progress", "PROGRESS", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"advice", "PROBLEM", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"command", "COMMAND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"cause", "PROBLEM", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"choices", "WHAT TO DO", OUTPUT_CHOICES, OUTPUT_EVERYWHERE},
    {"seal", "SEAL", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"doubts", "DOUBTS", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"doubts_dismissed_by", "DISMISSED BY", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"accepted", "ACCEPTED", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"needs_operator", "NEEDS OPERATOR", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"dropped", "DROPPED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
};

const struct report report_periods = {
    .name = "periods",
    .summary = "the periods of a job, or the period that has a lease's name",
    COLUMNS(periods_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "job"}, {.name = "lease"}, {.name = "before"}, {.name = "recent", .type = REPORT_COUNT}},
    .is_tail = true,
};

static const struct output_column attempts_columns[] = {
    {"number", "NUMBER", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"attempt", "ATTEMPT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"outcome", "OUTCOME", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"holder", "HOLDER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"fence", "FENCE", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"began_at", "BEGAN", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"ended_at", "ENDED", OUTPUT_TIME, OUTPUT_ONLY_JSON},
    {"duration_ms", "DURATION", OUTPUT_DURATION, OUTPUT_EVERYWHERE},
    {"started_over", "STARTED OVER BECAUSE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"progress", "PROGRESS", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"version", "VERSION", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"row_summary", "ROWS", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"rows", "ROWS", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"total_summary", "TOTALS", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"totals", "TOTALS", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"actor", "BY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"reason", "REASON", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

const struct report report_attempts = {
    .name = "attempts",
    .summary = "the attempts at one period of a job, and operators' actions on it",
    COLUMNS(attempts_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "lease"}},
    .is_tail = true,
};

static const struct output_column workers_columns[] = {
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"worker", "WORKER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"held", "HELD", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"credit", "CREDIT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"seen_at", "LAST SEEN", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"silent_ms", "AGO", OUTPUT_DURATION, OUTPUT_ONLY_TABLE},
};

const struct report report_workers = {
    .name = "workers",
    .summary = "the workers of pools",
    COLUMNS(workers_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}},
};

static const struct output_column selection_fields[SELECTION_COLUMNS] = {
    {"lease", "NAME", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"bundle", "BUNDLE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

const struct report report_selection = {
    .name = "selection",
    COLUMNS(selection_fields),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "states"}, {.name = "prefix"}},
};

static const struct output_column start_over_columns[START_OVER_COLUMNS] = {
    {.name = "condition"}, {.name = "holder"},  {.name = "fence", .kind = OUTPUT_NUMBER}, {.name = "job"},
    {.name = "code"},      {.name = "has_pin"}, {.name = "has_commits"},                  {.name = "fences"},
};

static const struct output_column follower_fields[] = {{.name = "job"}};

const struct report report_start_over_followers = {
    .name = "start_over_followers",
    COLUMNS(follower_fields),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "lease"}},
};

const struct report report_start_over = {
    .name = "start_over",
    COLUMNS(start_over_columns),
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "lease"}},
};

const struct report *const reports[] = {
    &report_leases,       &report_lease, &report_timeline, &report_line,    &report_edits,    &report_cases,
    &report_dead_letters, &report_who,   &report_can_edit, &report_stuck,   &report_lag,      &report_stats,
    &report_kinds,        &report_jobs,  &report_workers,  &report_periods, &report_attempts, &report_transfers,
    &report_transfer_counts, NULL,
};

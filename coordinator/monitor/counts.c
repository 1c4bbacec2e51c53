/* The coordinator's metrics; see counts.h. */
#include "coordinator/monitor/counts.h"

#include "common/buf.h"
#include "common/clock.h"
#include "coordinator/intake/kinds.h"

#include <stdlib.h>
#include <string.h>

enum { US = 1000000, MS = 1000 };

const struct metric_row counts_rows[COUNT_ROWS] = {
    [COUNT_MESSAGES] = {.name = "lease_messages_total", .type = METRIC_COUNTER, .labels = {"topic"},
                        .help = "Messages read from the input topics"},
    [COUNT_BYTES] = {.name = "lease_message_bytes_total", .type = METRIC_COUNTER, .labels = {"topic"},
                     .help = "Key and value bytes read from the input topics"},
    [COUNT_ANSWERS] = {.name = "lease_answers_total", .type = METRIC_COUNTER, .labels = {"kind", "outcome"},
                       .help = "Results committed, by outcome"},
    [COUNT_REFUSALS] = {.name = "lease_refusals_total", .type = METRIC_COUNTER, .labels = {"outcome", "reason"},
                        .help = "Commands refused, by outcome; malformed ones rejected before reaching the database also have a reason"},
    [COUNT_DEAD_LETTERS] = {.name = "lease_dead_letters_total", .type = METRIC_COUNTER, .labels = {"reason"},
                            .help = "Messages that could not be identified or applied, by reason"},
    [COUNT_BATCH_MESSAGES] = {.name = "lease_batch_messages", .type = METRIC_HISTOGRAM, .bounds = metric_batch_sizes,
                              .help = "Messages per transaction"},
    [COUNT_BATCH_SECONDS] = {.name = "lease_batch_seconds", .type = METRIC_HISTOGRAM, .labels = {"lane"}, .per_unit = US,
                             .bounds = metric_latency_us, .help = "Transaction duration from begin to commit, in seconds"},
    [COUNT_QUEUED] = {.name = "lease_queued_messages", .type = METRIC_GAUGE, .labels = {"lane"},
                      .help = "Messages read and not yet in a transaction"},
    [COUNT_LAG_RECORDS] = {.name = "lease_topic_lag_records", .type = METRIC_GAUGE, .labels = {"topic"},
                           .help = "Consumer lag in records, for the partitions assigned to this process"},
    [COUNT_LAG_AGE] = {.name = "lease_topic_lag_seconds", .type = METRIC_GAUGE, .labels = {"topic"}, .per_unit = MS,
                       .help = "Upper bound on the age of the oldest unprocessed record, in seconds"},
    [COUNT_RETRIES] = {.name = "lease_retries_total", .type = METRIC_COUNTER, .labels = {"what"},
                       .help = "Attempts that failed with a transient error"},
    [COUNT_REFUSED] = {.name = "lease_claims_refused_total", .type = METRIC_COUNTER,
                       .help = "Batches that the database rejected because this process no longer owned the partition"},
    [COUNT_ASSIGNED] = {.name = "lease_partitions_assigned", .type = METRIC_GAUGE, .help = "Input partitions assigned"},
    [COUNT_HALTED] = {.name = "lease_partitions_halted", .type = METRIC_GAUGE,
                      .help = "Assigned partitions that are halted; see the log for the cause"},
    [COUNT_STALLED] = {.name = "lease_partitions_stalled", .type = METRIC_GAUGE,
                       .help = "Input partitions, of any coordinator, that have had no owner or no progress for a minute"},
    [COUNT_LEADERLESS] = {.name = "lease_partitions_leaderless", .type = METRIC_GAUGE,
                          .help = "Input and output partitions without a leader"},
    [COUNT_MISSING_TOPICS] = {.name = "lease_topics_missing", .type = METRIC_GAUGE,
                              .help = "Topics that are missing or may not be read"},
    [COUNT_LAPSES] = {.name = "lease_reaper_lapses_total", .type = METRIC_COUNTER, .help = "Expired leases reaped"},
    [COUNT_LATE_GRANTS] = {.name = "lease_reaper_grants_total", .type = METRIC_COUNTER,
                           .help = "Items that the reaper granted to waiting claims"},
    [COUNT_GUARD_FINDINGS] = {.name = "lease_guard_findings", .type = METRIC_GAUGE, .labels = {"stops_starts"},
                              .help = "Guard problems, including tables that should be guarded and are not; see the log"},
    [COUNT_REAPER_LATE] = {.name = "lease_reaper_late_seconds", .type = METRIC_HISTOGRAM, .per_unit = US,
                           .bounds = metric_latency_us, .help = "Seconds from a lease's expiry until it is reaped"},
    [COUNT_DATABASE_AWAY] = {.name = "lease_database_away_seconds", .type = METRIC_GAUGE, .per_unit = MS,
                             .help = "Seconds that PostgreSQL has been unavailable to this process; 0 while it is available"},
    [COUNT_RELAY_ROLE] = {.name = "lease_relay_has_role", .type = METRIC_GAUGE, .help = "1 while this process is the relay leader"},
    [COUNT_RELAY_EPOCH] = {.name = "lease_relay_epoch", .type = METRIC_GAUGE, .help = "Epoch of this process's relay leader term"},
    [COUNT_RELAY_PUBLISHED] = {.name = "lease_relay_published_number", .type = METRIC_GAUGE,
                               .help = "Last journal number known to be published"},
    [COUNT_RELAY_RECORDS] = {.name = "lease_relay_records_total", .type = METRIC_COUNTER, .help = "Records acknowledged by the brokers"},
    [COUNT_RELAY_BYTES] = {.name = "lease_relay_bytes_total", .type = METRIC_COUNTER, .help = "Bytes of the acknowledged records"},
    [COUNT_RELAY_TAKES] = {.name = "lease_relay_takes_total", .type = METRIC_COUNTER, .help = "Times this process became the relay leader"},
    [COUNT_RELAY_SKIPPED] = {.name = "lease_relay_skipped_total", .type = METRIC_COUNTER,
                             .help = "Records found already published on becoming the relay leader"},
    [COUNT_RELAY_RESTATED] = {.name = "lease_relay_restated_total", .type = METRIC_COUNTER, .help = "Keys repaired in lease.state"},
    [COUNT_RELAY_STEP_DOWNS] = {.name = "lease_relay_step_downs_total", .type = METRIC_COUNTER,
                                .help = "Times this process had to step down as the relay leader"},
    [COUNT_RELAY_IN_FLIGHT] = {.name = "lease_relay_in_flight", .type = METRIC_GAUGE, .help = "Records sent and not acknowledged"},
    [COUNT_RELAY_BLOCKED] = {.name = "lease_relay_blocked_seconds", .type = METRIC_GAUGE, .per_unit = MS,
                             .help = "Seconds that publishing or a relay takeover has been stalled"},
    [COUNT_RELAY_AGE] = {.name = "lease_relay_oldest_seconds", .type = METRIC_GAUGE, .per_unit = US,
                         .help = "Age of the oldest decision that is not acknowledged yet"},
};

struct counts {
    struct metrics *metrics;
    const struct kinds *kinds;
};

static const char *kind_name(const struct counts *counts, size_t kind_count, size_t kind) {
    return kind < kind_count ? counts->kinds->list[kind].name : "other";
}

/* They are seen as 0 before the first: an increase from nothing to 1 would be none to Prometheus. */
static void show_refusals(struct counts *counts) {
    for (int i = EVENT_REASON_NONE + 1; i < EVENT_REASON_COUNT; i++)
        if (event_reason_verdict((enum event_reason)i) == EVENT_DEAD_LETTER)
            counts_add_of(counts, COUNT_DEAD_LETTERS, event_reason_name((enum event_reason)i), 0);
    for (int i = 0; i < LEASE_OUTCOME_COUNT; i++)
        if (lease_outcome_is_refusal((enum lease_outcome)i))
            metrics_get(counts->metrics, COUNT_REFUSALS, (const char *const[]){lease_outcome_name((enum lease_outcome)i), ""});
}

struct counts *counts_new(const struct kinds *kinds) {
    struct counts *counts = memory_alloc(sizeof *counts);
    counts->metrics = metrics_new(counts_rows, COUNT_ROWS);
    counts->kinds = kinds;
    show_refusals(counts);
    return counts;
}

void counts_free(struct counts *counts) {
    if (counts == NULL)
        return;
    metrics_free(counts->metrics);
    free(counts);
}

struct metrics *counts_metrics(struct counts *counts) {
    return counts->metrics;
}

void counts_add(struct counts *counts, enum counts_row row, int64_t amount) {
    metric_add(metrics_get(counts->metrics, row, NULL), amount);
}

void counts_set(struct counts *counts, enum counts_row row, int64_t value) {
    metric_set(metrics_get(counts->metrics, row, NULL), value);
}

void counts_observe(struct counts *counts, enum counts_row row, int64_t value) {
    metric_observe(metrics_get(counts->metrics, row, NULL), value);
}

void counts_add_of(struct counts *counts, enum counts_row row, const char *label, int64_t amount) {
    metric_add(metrics_get(counts->metrics, row, (const char *const[]){label}), amount);
}

void counts_set_of(struct counts *counts, enum counts_row row, const char *label, int64_t value) {
    metric_set(metrics_get(counts->metrics, row, (const char *const[]){label}), value);
}

static size_t kind_index(const struct counts *counts, size_t kind_count, const char *kind) {
    size_t at = 0;
    while (at < kind_count && (kind == NULL || strcmp(counts->kinds->list[at].name, kind) != 0))
        at++;
    return at;
}

/* One transaction's answers. Tallied first: one addition per series and transaction, not per message. */
struct tally {
    int64_t *answers; /* [kind][outcome] */
    size_t kind_count, cells;
    int64_t refusals[LEASE_OUTCOME_COUNT]; /* for no reason that was seen here */
    int64_t reasons[EVENT_REASON_COUNT];   /* of dead letters and of malformed commands */
};

static size_t tally_commit(const struct counts *counts, struct tally *tally, const struct lane_commit *commit) {
    size_t answered = 0;
    for (size_t i = commit->from; i < commit->upto; i++) {
        const struct batch_entry *entry = &commit->batch->entries[i];
        if (entry->is_dropped)
            continue;
        int outcome = commit->answer->outcomes[answered++];
        if (outcome != STORE_DEAD_LETTER)
            tally->answers[kind_index(counts, tally->kind_count, entry->command.kind) * LEASE_OUTCOME_COUNT + (size_t)outcome]++;
        if (outcome == STORE_DEAD_LETTER || outcome == LEASE_OUTCOME_MALFORMED)
            tally->reasons[entry->command.reason]++;
        else if (lease_outcome_is_refusal((enum lease_outcome)outcome))
            tally->refusals[outcome]++;
    }
    return answered;
}

static void add_refusals(struct counts *counts, enum lease_outcome outcome, const char *reason, int64_t amount) {
    if (amount > 0)
        metric_add(metrics_get(counts->metrics, COUNT_REFUSALS, (const char *const[]){lease_outcome_name(outcome), reason}), amount);
}

static void add_reasons(struct counts *counts, const struct tally *tally) {
    add_refusals(counts, LEASE_OUTCOME_MALFORMED, "", tally->reasons[EVENT_REASON_NONE]); /* SQL's own */
    for (int i = EVENT_REASON_NONE + 1; i < EVENT_REASON_COUNT; i++) {
        enum event_reason reason = (enum event_reason)i;
        if (event_reason_verdict(reason) == EVENT_MALFORMED)
            add_refusals(counts, LEASE_OUTCOME_MALFORMED, event_reason_name(reason), tally->reasons[i]);
        else if (tally->reasons[i] > 0)
            counts_add_of(counts, COUNT_DEAD_LETTERS, event_reason_name(reason), tally->reasons[i]);
    }
}

void counts_commit(struct counts *counts, const char *lane, const struct lane_commit *commit) {
    size_t kind_count = atomic_load(&counts->kinds->count);
    struct tally tally = {.kind_count = kind_count, .cells = (kind_count + 1) * LEASE_OUTCOME_COUNT};
    tally.answers = memory_alloc_array(tally.cells, sizeof *tally.answers);
    size_t answered = tally_commit(counts, &tally, commit);
    for (size_t cell = 0; cell < tally.cells; cell++)
        if (tally.answers[cell] > 0)
            metric_add(metrics_get(counts->metrics, COUNT_ANSWERS,
                                   (const char *const[]){kind_name(counts, kind_count, cell / LEASE_OUTCOME_COUNT),
                                                         lease_outcome_name((enum lease_outcome)(cell % LEASE_OUTCOME_COUNT))}),
                       tally.answers[cell]);
    for (int i = 0; i < LEASE_OUTCOME_COUNT; i++)
        add_refusals(counts, (enum lease_outcome)i, "", tally.refusals[i]);
    add_reasons(counts, &tally);
    free(tally.answers);
    counts_observe(counts, COUNT_BATCH_MESSAGES, (int64_t)answered);
    metric_observe(metrics_get(counts->metrics, COUNT_BATCH_SECONDS, (const char *const[]){lane}), commit->took_us);
}

void counts_relay(struct counts *counts, const struct relay_status *status) {
    int64_t oldest_us = status->oldest_unacknowledged_us;
    counts_set(counts, COUNT_RELAY_ROLE, status->has_role);
    counts_set(counts, COUNT_RELAY_EPOCH, status->epoch);
    counts_set(counts, COUNT_RELAY_PUBLISHED, status->published);
    counts_set(counts, COUNT_RELAY_RECORDS, status->records_total);
    counts_set(counts, COUNT_RELAY_BYTES, status->bytes_total);
    counts_set(counts, COUNT_RELAY_TAKES, status->takes_total);
    counts_set(counts, COUNT_RELAY_SKIPPED, status->skipped_total);
    counts_set(counts, COUNT_RELAY_RESTATED, status->restated_total);
    counts_set(counts, COUNT_RELAY_STEP_DOWNS, status->step_downs_total);
    counts_set(counts, COUNT_RELAY_IN_FLIGHT, status->in_flight);
    counts_set(counts, COUNT_RELAY_BLOCKED, status->blocked_ms);
    counts_set(counts, COUNT_RELAY_AGE, oldest_us > 0 ? clock_wall_us() - oldest_us : 0);
}

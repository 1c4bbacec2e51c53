/* A thread that asks the database for what /metrics shows of it; see survey.h. */
#include "coordinator/monitor/survey.h"

#include "common/clock.h"
#include "common/db.h"
#include "coordinator/monitor/faults.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    STATEMENT_MS = 5 * 1000, /* a stop may have to wait for it */
    DEADLINE_MS = 6 * 1000,
    SHARE = 100, /* a question that looks at everything waits a hundred times as long as it took: however large a table, it costs a hundredth of one connection */
    US = 1000000,
    MS = 1000,
};

enum survey_row {
    UNPUBLISHED,
    UNPUBLISHED_AGE,
    STATE_INCOMPLETE,
    STARTS_WAITING,
    STARTS_WAITING_AGE,
    EDITS_PARKED,
    EDITS_PARKED_AGE,
    CASES,
    RUNS_FAILED,
    RUNS_OVERDUE,
    RUN_PROBLEM,
    RUN_PROGRESS,
    APPLICATION_PROBLEM,
    ITEMS_UNCLAIMED_AGE,
    ITEMS_DIED,
    ITEMS_DEAD,
    TRANSFERS_STOPPED,
    BRAKED,
    OVER_BUDGET,
    LEASES,
    HORIZON_AGE,
    HORIZON,
    ASKED_AT,
    ROWS
};

static const struct metric_row rows[ROWS] = {
    [UNPUBLISHED] = {.name = "lease_journal_unpublished_rows", .type = METRIC_GAUGE,
                     .help = "Decisions not yet known to be published, capped at 100000"},
    [UNPUBLISHED_AGE] = {.name = "lease_journal_unpublished_seconds", .type = METRIC_GAUGE, .per_unit = MS, .help = "Age of the oldest "
                                                                                                                    "unpublished "
                                                                                                                    "decision"},
    [STATE_INCOMPLETE] = {.name = "lease_state_incomplete_seconds", .type = METRIC_GAUGE, .per_unit = MS,
                          .help = "How long lease.state has been incomplete, while it is rebuilt"},
    [STARTS_WAITING] = {.name = "lease_starts_waiting", .type = METRIC_GAUGE, .labels = {"kind"}, .help = "Starts in the wait queue"},
    [STARTS_WAITING_AGE] = {.name = "lease_starts_waiting_seconds", .type = METRIC_GAUGE, .per_unit = MS,
                            .help = "Age of the oldest queued start"},
    [EDITS_PARKED] = {.name = "lease_edits_parked", .type = METRIC_GAUGE, .help = "Edits that wait for the end of a lease"},
    [EDITS_PARKED_AGE] = {.name = "lease_edits_parked_seconds", .type = METRIC_GAUGE, .per_unit = MS, .help = "Age of the oldest parked edit"},
    [CASES] = {.name = "lease_cases", .type = METRIC_GAUGE, .labels = {"what"}, .help = "Cases that need an operator (leasectl cases)"},
    [RUNS_FAILED] = {.name = "lease_runs_failed",
                     .type = METRIC_GAUGE,
                     .labels = {"kind"},
                     .help = "Runs that have failed since their last success and are not dismissed (leasectl jobs)"},
    [RUNS_OVERDUE] = {.name = "lease_runs_overdue",
                      .type = METRIC_GAUGE,
                      .labels = {"kind"},
                      .help = "Runs that have not succeeded as often as their start said (leasectl jobs)"},
    [RUN_PROBLEM] = {.name = "lease_run_problem", .type = METRIC_GAUGE, .labels = {"run", "problem"},
                     .help = "1 for a run or job that is failed, unfinished, refused, overdue, blocked, owed, doubted, unsent or unprotected, or has a late_change or an unknown_zone; up to 100 of each and 500 in all, each job's oldest first"},
    [RUN_PROGRESS] = {.name = "lease_run_progress_info", .type = METRIC_GAUGE, .labels = {"run", "progress"},
                      .help = "1, with what the holder of such a run last said of its progress, without a job's position"},
    [APPLICATION_PROBLEM] = {.name = "lease_application_problem", .type = METRIC_GAUGE, .labels = {"subject", "problem"},
                             .help = "1 for a kind, job or application with the problem no_forwarder, not_adopted, setup_differs, name_taken, outbox_held, outbox_refused or outbox_backlog"},
    [ITEMS_UNCLAIMED_AGE] = {.name = "lease_items_unclaimed_seconds", .type = METRIC_GAUGE, .labels = {"kind"}, .per_unit = MS,
                             .help = "How long items have been ready while no worker claims or holds any of their kind"},
    [ITEMS_DIED] = {.name = "lease_items_died", .type = METRIC_GAUGE, .labels = {"kind"}, .help = "Items that used up their attempts within the last hour and are not dismissed"},
    [ITEMS_DEAD] = {.name = "lease_items_dead", .type = METRIC_GAUGE, .labels = {"kind"}, .help = "The same at any time, up to 100000 in all"},
    [TRANSFERS_STOPPED] = {.name = "lease_transfers_stopped", .type = METRIC_GAUGE, .labels = {"kind", "problem"},
                           .help = "Those of the dead items that are transfers, by their problem: transfer_refused, transfer_returned or transfer_undecided"},
    [BRAKED] = {.name = "lease_kind_braked", .type = METRIC_GAUGE, .labels = {"kind"}, .help = "1 while only probes are granted"},
    [OVER_BUDGET] = {.name = "lease_kind_over_budget", .type = METRIC_GAUGE, .labels = {"kind"}, .help = "1 while the budget has paused the kind"},
    [LEASES] = {.name = "lease_leases", .type = METRIC_GAUGE, .labels = {"kind", "condition"}, .help = "Leases, by kind and condition; estimated above 100000. More than 1000 finished or cancelled ones may have been counted 15 minutes ago"},
    [HORIZON_AGE] = {.name = "lease_database_horizon_seconds", .type = METRIC_GAUGE, .per_unit = MS,
                     .help = "Seconds that the same transaction has been seen holding back vacuum; 0 if none"},
    [HORIZON] = {.name = "lease_database_horizon_transactions", .type = METRIC_GAUGE, .help = "Age of the vacuum horizon, in transactions"},
    [ASKED_AT] = {.name = "lease_survey_timestamp_seconds", .type = METRIC_GAUGE, .labels = {"part"}, .per_unit = US,
                  .help = "Unix time of the last successful metrics poll; 0 if none. Parts: state (queues), horizon (vacuum), leases (lease counts)"},
};

enum part_name { STATE, VACUUM, ALL_LEASES, PARTS };

/* Its rows are shown when it is known, and not as 0 when it is not: so each part has a registry of its own. */
struct part {
    const char *name, *sql;
    enum survey_row first, last;
    bool looks_at_everything;
};
static const struct part parts[PARTS] = {
    [STATE] = {"state", "SELECT metric, first_label, second_label, value FROM lease.watched_state", UNPUBLISHED, OVER_BUDGET, false},
    [VACUUM] = {"horizon", "SELECT 'lease_database_horizon_transactions', NULL, NULL, transactions, xid FROM lease.vacuum_horizon", HORIZON_AGE, HORIZON, false},
    [ALL_LEASES] = {"leases", "SELECT metric, first_label, second_label, value FROM lease.watched_leases", LEASES, LEASES, true},
};

struct answer {
    struct db_result *figures; /* NULL: not known */
    int64_t answered_us;       /* wall clock: when the last question that was answered was asked; 0: none was */
    int64_t due_ms;            /* monotonic: when to ask again */
};

struct horizon {
    char xid[16];
    int64_t since_ms; /* monotonic: when this one was first seen */
};

struct survey {
    struct survey_options options;
    struct db *db;
    bool is_ours; /* we have the lock, on this connection */
    struct answer answers[PARTS];
    struct horizon horizon;
    pthread_mutex_t mutex; /* guards `found` */
    struct buf found;      /* as it is shown; empty: nothing is known, or another process asks */
    _Atomic bool is_stopping;
    int wake_fd;
    pthread_t thread;
};

static int64_t now_ms(void) {
    return clock_monotonic_us() / 1000;
}

/* ---- what is shown ---- */

static size_t row_of(const char *metric) {
    size_t row = 0;
    while (row < ROWS && strcmp(rows[row].name, metric) != 0)
        row++;
    return row;
}

/* A name that we do not know comes from a newer schema. */
static void fill(struct metrics *found, const struct part *part, const struct db_result *figures) {
    for (size_t i = 0; i < db_rows(figures); i++) {
        size_t row = row_of(db_text(figures, i, 0, NULL));
        const char *const labels[] = {db_text(figures, i, 1, NULL), db_text(figures, i, 2, NULL)};
        if (row >= part->first && row <= part->last)
            metric_set(metrics_get(found, row - part->first, labels), db_int8(figures, i, 3));
    }
}

static void append_part(const struct survey *survey, enum part_name name, struct buf *out) {
    const struct part *part = &parts[name];
    const struct db_result *figures = survey->answers[name].figures;
    struct metrics *found = metrics_new(&rows[part->first], part->last - part->first + 1);
    fill(found, part, figures);
    if (name == VACUUM && db_rows(figures) > 0)
        metric_set(metrics_get(found, HORIZON_AGE - part->first, NULL), now_ms() - survey->horizon.since_ms);
    metrics_render(found, out);
    metrics_free(found);
}

static void append_times(const struct survey *survey, struct buf *out) {
    struct metrics *times = metrics_new(&rows[ASKED_AT], 1);
    for (size_t i = 0; i < PARTS; i++)
        metric_set(metrics_get(times, 0, (const char *const[]){parts[i].name}), survey->answers[i].answered_us);
    metrics_render(times, out);
    metrics_free(times);
}

static void show(struct survey *survey, struct buf take_found) {
    pthread_mutex_lock(&survey->mutex);
    struct buf before = survey->found;
    survey->found = take_found;
    pthread_mutex_unlock(&survey->mutex);
    buf_release(&before);
}

static void show_what_is_known(struct survey *survey) {
    struct buf found = BUF_INIT;
    for (enum part_name part = 0; part < PARTS; part++)
        if (survey->answers[part].figures != NULL)
            append_part(survey, part, &found);
    append_times(survey, &found);
    show(survey, found);
}

void survey_render(struct survey *survey, struct buf *out) {
    pthread_mutex_lock(&survey->mutex);
    buf_append(out, buf_text(&survey->found), survey->found.size);
    pthread_mutex_unlock(&survey->mutex);
}

/* ---- questions ---- */

static void forget(struct survey *survey) {
    show(survey, BUF_INIT);
    for (size_t i = 0; i < PARTS; i++) {
        db_result_free(survey->answers[i].figures);
        survey->answers[i] = (struct answer){0};
    }
    db_free(survey->db);
    survey->db = NULL;
    survey->is_ours = false;
}

static bool open_connection(struct survey *survey, struct error *error) {
    if (db_is_usable(survey->db))
        return true;
    forget(survey);
    const struct db_options options = {
        .conninfo = survey->options.database,
        .application_name = survey->options.application_name,
        .needs_session = true,
        .connect_ms = 3000,
        .deadline_ms = DEADLINE_MS,
        .statement_timeout_ms = STATEMENT_MS,
    };
    return db_connect(&options, &survey->db, error);
}

/* The lock lives as long as the connection: whoever asks goes on until he ends or is cut off. */
static bool take_turn(struct survey *survey, struct error *error) {
    struct db_result *result = NULL;
    if (survey->is_ours)
        return true;
    if (!db_query(survey->db, NULL, "SELECT pg_catalog.pg_try_advisory_lock(1279611205, 8)", NULL, &result, error))
        return false;
    survey->is_ours = db_bool(result, 0, 0);
    db_result_free(result);
    return true;
}

static bool ask(struct survey *survey, enum part_name name, struct error *error) {
    struct answer *answer = &survey->answers[name];
    int64_t begun_ms = now_ms(), asked_us = clock_wall_us();
    if (begun_ms < answer->due_ms)
        return true;
    db_result_free(answer->figures);
    answer->figures = NULL;
    bool is_good = db_query(survey->db, NULL, parts[name].sql, NULL, &answer->figures, error);
    answer->due_ms = parts[name].looks_at_everything ? now_ms() + SHARE * (now_ms() - begun_ms) : 0;
    if (is_good)
        answer->answered_us = asked_us;
    return is_good;
}

static void follow_horizon(struct horizon *horizon, const struct db_result *figures) {
    const char *xid = db_rows(figures) > 0 ? db_text(figures, 0, 4, NULL) : "";
    if (strcmp(horizon->xid, xid) == 0)
        return;
    snprintf(horizon->xid, sizeof horizon->xid, "%s", xid);
    horizon->since_ms = now_ms();
}

static void report_failure(struct survey *survey, enum part_name part, const struct error *error) {
    struct error unreported;
    int64_t due_ms = survey->answers[part].due_ms - now_ms();
    const struct fault fault = {"metrics_poll", parts[part].name, error->message,
                                (due_ms > 0 ? due_ms : 0) + survey->options.interval_ms + (int64_t)PARTS * DEADLINE_MS};
    log_error(survey->options.log, LOG_WARNING, "the database's state is not known", error, "part", parts[part].name,
              NULL);
    if (db_is_usable(survey->db) && !fault_report(survey->db, survey->options.instance, &fault, &unreported))
        log_error(survey->options.log, LOG_DEBUG, "a fault was not reported", &unreported, NULL);
}

/* What is slow to tell, or is not told at all, keeps nothing else from being shown. */
static void ask_all(struct survey *survey) {
    struct error error;
    for (enum part_name part = 0; part < PARTS && db_is_usable(survey->db) && !atomic_load(&survey->is_stopping); part++) {
        if (!ask(survey, part, &error))
            report_failure(survey, part, &error);
        else if (part == VACUUM)
            follow_horizon(&survey->horizon, survey->answers[part].figures);
        show_what_is_known(survey);
    }
}

static void *survey_main(void *argument) {
    struct survey *survey = argument;
    struct pollfd slot = {.fd = survey->wake_fd, .events = POLLIN};
    while (!atomic_load(&survey->is_stopping)) {
        struct error error;
        if (!open_connection(survey, &error) || !take_turn(survey, &error))
            log_error(survey->options.log, LOG_WARNING, "the database's state is not known", &error, NULL);
        else if (survey->is_ours)
            ask_all(survey);
        if (!db_is_usable(survey->db))
            forget(survey);
        poll(&slot, 1, survey->options.interval_ms);
    }
    forget(survey);
    return NULL;
}

/* ---- life ---- */

struct survey *survey_new(const struct survey_options *options) {
    struct survey *survey = memory_alloc(sizeof *survey);
    survey->options = *options;
    pthread_mutex_init(&survey->mutex, NULL);
    atomic_init(&survey->is_stopping, false);
    survey->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    memory_or_exit(survey->wake_fd < 0 ? NULL : survey);
    int failed = pthread_create(&survey->thread, NULL, survey_main, survey);
    if (failed == 0)
        pthread_setname_np(survey->thread, "survey");
    memory_or_exit(failed != 0 ? NULL : survey);
    return survey;
}

void survey_free(struct survey *survey) {
    const uint64_t one = 1;
    if (survey == NULL)
        return;
    atomic_store(&survey->is_stopping, true);
    ssize_t written = write(survey->wake_fd, &one, sizeof one);
    (void)written; /* it is empty, so there is room */
    pthread_join(survey->thread, NULL);
    pthread_mutex_destroy(&survey->mutex);
    close(survey->wake_fd);
    free(survey);
}

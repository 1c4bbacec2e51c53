/* The heartbeat thread; see heartbeat.h. */
#include "coordinator/monitor/heartbeat.h"

#include "common/db.h"
#include "common/clock.h"
#include "coordinator/monitor/faults.h"
#include "coordinator/monitor/inputs.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    INTERVAL_MS = 2000, /* lease.unattended_since allows three times this */
    DATABASE_MS = 3000, /* a stopping coordinator may have to wait for one call */
    UNREADY_BEATS = 2,  /* an ordinary leader election is over before the second beat */
    INPUT_BEATS = 2,    /* from one look at the input partitions to the next */
    KEPT_BEATS = 3,     /* of a fault: each try to read a halted partition ends the halt for a moment */
    /* As the alerts LeaseholdRenewalsLate and LeaseholdBacklog have them. */
    RENEWALS_LATE_MS = 10 * 1000,
    COMMANDS_LATE_MS = 300 * 1000,
};

struct heartbeat {
    struct heartbeat_options options;
    struct kafka_admin *admin;
    struct db *db;
    int64_t beats;
    int64_t leaderless_beats; /* in a row */
    pthread_t thread;
};

/* A kind's missing topic stops only that kind, so the coordinator stays ready. */
static void show(struct heartbeat *heartbeat, const struct leaderless *found) {
    const struct heartbeat_options *options = &heartbeat->options;
    counts_set(options->counts, COUNT_LEADERLESS, (int64_t)(found->count - found->topic_count));
    counts_set(options->counts, COUNT_MISSING_TOPICS, (int64_t)found->topic_count);
    heartbeat->leaderless_beats = leaders_stop_all(found) ? heartbeat->leaderless_beats + 1 : 0;
    if (heartbeat->leaderless_beats < UNREADY_BEATS) {
        status_meet(options->status, STATUS_TOPICS);
        return;
    }
    struct buf text = BUF_INIT;
    leaders_describe(found, &text);
    status_miss(options->status, STATUS_TOPICS, "%s", buf_text(&text));
    if (heartbeat->leaderless_beats == UNREADY_BEATS)
        log_write(options->log, LOG_WARNING, "partitions unavailable", "cause", buf_text(&text), NULL);
    buf_release(&text);
}

static bool open_database(struct heartbeat *heartbeat, struct error *error) {
    const struct db_options options = {
        .conninfo = heartbeat->options.database,
        .application_name = "lease-coordinator heartbeat",
        .connect_ms = DATABASE_MS,
        .deadline_ms = DATABASE_MS,
    };
    if (db_is_usable(heartbeat->db))
        return true;
    db_free(heartbeat->db);
    heartbeat->db = NULL;
    return db_connect(&options, &heartbeat->db, error);
}

static bool report(struct db *db, const struct leaderless *found, struct error *error) {
    struct db_params params;
    db_params_init(&params);
    db_array_begin(&params, DB_TEXT);
    for (size_t i = 0; i < found->count; i++)
        db_item_text(&params, found->partitions[i].topic);
    db_array_end(&params);
    db_array_begin(&params, DB_INT4);
    for (size_t i = 0; i < found->count; i++)
        db_item_int4(&params, found->partitions[i].partition);
    db_array_end(&params);
    db_array_begin(&params, DB_TEXT);
    for (size_t i = 0; i < found->count; i++)
        db_item_text(&params, found->partitions[i].kind);
    db_array_end(&params);
    bool is_ok = db_query(db, "heartbeat", "SELECT lease.report_leaderless($1, $2, $3)", &params, NULL, error);
    db_params_release(&params);
    return is_ok;
}

static bool beat(struct heartbeat *heartbeat, struct error *error) {
    const struct heartbeat_options *options = &heartbeat->options;
    struct leaderless found = {0};
    if (heartbeat->admin == NULL && !kafka_admin_new_watching(options->kafka, &heartbeat->admin, error))
        return false;
    bool has_kinds =
        open_database(heartbeat, error) && kinds_refresh(options->kinds, heartbeat->db, options->log, error);
    size_t count = atomic_load(&options->kinds->count);
    bool is_ok =
        leaders_find_missing(heartbeat->admin, options->topic_prefix, options->kinds->list, count, &found, error);
    if (is_ok) {
        options->searched(options->context, count, &found);
        show(heartbeat, &found);
        is_ok = has_kinds && report(heartbeat->db, &found, error) &&
                (++heartbeat->beats % INPUT_BEATS != 0 ||
                 inputs_watch(options, heartbeat->admin, heartbeat->db, count, &found, error));
    }
    leaders_release(&found);
    return is_ok;
}

static bool report_faults(struct heartbeat *heartbeat, int64_t keep_ms, struct error *error) {
    const struct heartbeat_options *options = &heartbeat->options;
    char detail[STATUS_REASON_SIZE];
    for (enum status_condition condition = 0; condition < STATUS_CONDITIONS; condition++) {
        const struct fault fault = {"not_ready", status_get_missed(options->status, condition, detail), detail,
                                    keep_ms};
        /* The database knows of stalled inputs by itself. */
        if (fault.subject != NULL && condition != STATUS_INPUTS &&
            !fault_report(heartbeat->db, options->instance, &fault, error))
            return false;
    }
    int64_t age_ms = 0;
    const char *topic = NULL;
    for (size_t i = 0; (topic = options->get_lag(options->context, i, &age_ms)) != NULL; i++) {
        bool is_renewals = strcmp(topic + strlen(options->topic_prefix), "lease.renewals") == 0;
        snprintf(detail, sizeof detail, "commands have waited for %lld s%s", (long long)(age_ms / 1000),
                 is_renewals ? ", so leases can expire although their holders are alive" : "");
        if (age_ms > (is_renewals ? RENEWALS_LATE_MS : COMMANDS_LATE_MS) &&
            !fault_report(heartbeat->db, options->instance, &(struct fault){"late_commands", topic, detail, keep_ms},
                          error))
            return false;
    }
    return true;
}

static void *heartbeat_main(void *argument) {
    struct heartbeat *heartbeat = argument;
    struct pollfd stop = {.fd = heartbeat->options.stop_fd, .events = POLLIN};
    bool was_ok = true;
    do {
        struct error error = {0};
        int64_t begun_us = clock_monotonic_us();
        bool is_ok = beat(heartbeat, &error);
        /* Also without Kafka, when a beat takes longer. */
        int64_t keep_ms = KEPT_BEATS * (INTERVAL_MS + (clock_monotonic_us() - begun_us) / 1000);
        if (db_is_usable(heartbeat->db))
            is_ok = report_faults(heartbeat, keep_ms, &error) && is_ok;
        if (was_ok && !is_ok)
            log_error(heartbeat->options.log, LOG_WARNING, "heartbeat failed", &error, NULL);
        was_ok = is_ok;
    } while (poll(&stop, 1, INTERVAL_MS) <= 0);
    db_free(heartbeat->db);
    kafka_admin_free(heartbeat->admin);
    return NULL;
}

struct heartbeat *heartbeat_new(const struct heartbeat_options *options) {
    struct heartbeat *heartbeat = memory_alloc(sizeof *heartbeat);
    heartbeat->options = *options;
    memory_or_exit(pthread_create(&heartbeat->thread, NULL, heartbeat_main, heartbeat) == 0 ? heartbeat : NULL);
    pthread_setname_np(heartbeat->thread, "heartbeat");
    return heartbeat;
}

void heartbeat_free(struct heartbeat *heartbeat) {
    if (heartbeat == NULL)
        return;
    pthread_join(heartbeat->thread, NULL);
    free(heartbeat);
}

/* See outbox_watch.h. */
#include "coordinator/cli/outbox/outbox_watch.h"

#include "common/clock.h"
#include "common/http.h"
#include "common/metrics.h"
#include "coordinator/cli/outbox/outbox_db.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* Every wait of a step has a shorter limit. */
#define HUNG_US INT64_C(120000000)

enum { UP, SENT, ENDED, COUNTERS };
static const struct metric_row counter_rows[COUNTERS] = {
    [UP] = {"lease_outbox_up", "1 while the forwarder reaches its database and gets answers", METRIC_GAUGE},
    [SENT] = {"lease_outbox_sent_total", "Rows sent, including repeats", METRIC_COUNTER, {"kind"}},
    [ENDED] = {"lease_outbox_ended_total", "Rows whose item was found to have ended", METRIC_COUNTER, {"kind"}},
};

enum { LATE, IN_PROGRESS, REFUSED, WITHDRAWN, GAUGES };
static const struct metric_row gauge_rows[GAUGES] = {
    [LATE] =
        {"lease_outbox_late_seconds", "How long the earliest unsent row has been due", METRIC_GAUGE, {"kind"}, 1000},
    [IN_PROGRESS] = {"lease_outbox_rows_in_progress", "Rows that were sent and have not ended", METRIC_GAUGE, {"kind"}},
    [REFUSED] = {"lease_outbox_rows_refused",
                 "Refused rows; at least 1 if the kind has no topic or its outbox is suspended",
                 METRIC_GAUGE,
                 {"kind"}},
    [WITHDRAWN] = {"lease_outbox_transfers_withdrawn",
                   "Cancelled or withdrawn transfers that are neither requeued nor discarded",
                   METRIC_GAUGE,
                   {"kind"}},
};

struct outbox_watch {
    struct metrics *counters;
    struct metrics *gauges; /* replaced by each survey, so that an emptied kind leaves no value */
    pthread_mutex_t lock;   /* of `gauges` */
    _Atomic int64_t stepped_us;
    _Atomic bool is_working;
    struct http_server *server;
};

static bool is_alive(struct outbox_watch *watch) {
    return clock_monotonic_us() - atomic_load(&watch->stepped_us) < HUNG_US;
}

static bool is_ready(struct outbox_watch *watch) {
    return is_alive(watch) && atomic_load(&watch->is_working);
}

static void answer(struct http_reply *reply, bool is_ok, const char *fault) {
    reply->status = is_ok ? 200 : 503;
    buf_appendf(&reply->body, "%s\n", is_ok ? "ok" : fault);
}

static void serve_livez(void *context, struct http_reply *reply) {
    answer(reply, is_alive(context), "the forwarder hangs");
}

static void serve_readyz(void *context, struct http_reply *reply) {
    answer(reply, is_ready(context), "not forwarding: see the log");
}

static void serve_metrics(void *context, struct http_reply *reply) {
    struct outbox_watch *watch = context;
    reply->content_type = METRICS_CONTENT_TYPE;
    metric_set(metrics_get(watch->counters, UP, NULL), is_ready(watch));
    metrics_render(watch->counters, &reply->body);
    pthread_mutex_lock(&watch->lock);
    metrics_render(watch->gauges, &reply->body);
    pthread_mutex_unlock(&watch->lock);
}

bool outbox_watch_start(const char *address, struct outbox_watch **ret_watch, struct error *error) {
    struct outbox_watch *watch = memory_alloc(sizeof *watch);
    const struct http_route routes[] = {
        {"/metrics", serve_metrics, watch}, {"/livez", serve_livez, watch}, {"/readyz", serve_readyz, watch}};
    watch->counters = metrics_new(counter_rows, COUNTERS);
    watch->gauges = metrics_new(gauge_rows, GAUGES);
    pthread_mutex_init(&watch->lock, NULL);
    outbox_watch_note_health(watch, false);
    if (address != NULL && !http_start(address, routes, sizeof routes / sizeof *routes, &watch->server, error)) {
        outbox_watch_free(watch);
        return false;
    }
    *ret_watch = watch;
    return true;
}

void outbox_watch_free(struct outbox_watch *watch) {
    if (watch == NULL)
        return;
    http_stop(watch->server);
    metrics_free(watch->counters);
    metrics_free(watch->gauges);
    pthread_mutex_destroy(&watch->lock);
    free(watch);
}

uint16_t outbox_watch_port(const struct outbox_watch *watch) {
    return watch->server != NULL ? http_port(watch->server) : 0;
}

void outbox_watch_note_health(struct outbox_watch *watch, bool is_working) {
    atomic_store(&watch->stepped_us, clock_monotonic_us());
    atomic_store(&watch->is_working, is_working);
}

void outbox_watch_count(struct outbox_watch *watch, const char *kind, size_t sent, size_t ended) {
    metric_add(metrics_get(watch->counters, SENT, &kind), (int64_t)sent);
    metric_add(metrics_get(watch->counters, ENDED, &kind), (int64_t)ended);
}

struct survey {
    struct metrics *gauges;
    const struct app_reader *reader;
    struct buf kinds; /* Each name ends with a zero byte. */
};

static void keep_status(void *context, const struct app_row *status) {
    struct survey *survey = context;
    struct metrics *gauges = survey->gauges;
    const char *const *row = status->values;
    if (*row[OUTBOX_KIND] == '\0')
        return;
    survey->reader->on_row(survey->reader->context, status);
    buf_append(&survey->kinds, row[OUTBOX_KIND], strlen(row[OUTBOX_KIND]) + 1);
    metric_set(metrics_get(gauges, LATE, &row[OUTBOX_KIND]), strtoll(row[OUTBOX_LATE_MS], NULL, 10));
    metric_set(metrics_get(gauges, IN_PROGRESS, &row[OUTBOX_KIND]), strtoll(row[OUTBOX_SENT], NULL, 10));
    metric_set(metrics_get(gauges, REFUSED, &row[OUTBOX_KIND]),
               strtoll(row[OUTBOX_REFUSED], NULL, 10) + (row[OUTBOX_REFUSAL] != NULL));
}

static void keep_count(void *gauge, const struct app_row *count) {
    metric_set(gauge, strtoll(count->values[0], NULL, 10));
}

/* Withdrawn deletions are not counted, because they harm nobody, and there may be millions. */
static bool count_withdrawn(struct app_db *db, const char *kind, struct metrics *gauges, struct error *error) {
    const struct app_reader reader = {keep_count, metrics_get(gauges, WITHDRAWN, &kind)};
    bool has_transfers = false;
    if (!outbox_db_has_transfers(db, kind, &has_transfers, error))
        return false;
    return !has_transfers || outbox_db_select_waiting(db, kind, "COUNT(*)", true, &reader, error);
}

bool outbox_watch_survey(struct outbox_watch *watch, struct app_db *db, const struct app_reader *reader,
                         struct error *error) {
    struct metrics *gauges = metrics_new(gauge_rows, GAUGES);
    struct survey survey = {gauges, reader, BUF_INIT};
    bool is_ok =
        outbox_db_call(db, "status", (const char *const[]){NULL}, &(struct app_reader){keep_status, &survey}, error);
    for (size_t at = 0; is_ok && at < survey.kinds.size;) {
        const char *kind = (const char *)survey.kinds.data + at;
        is_ok = count_withdrawn(db, kind, gauges, error);
        at += strlen(kind) + 1;
    }
    buf_release(&survey.kinds);
    if (is_ok) {
        pthread_mutex_lock(&watch->lock);
        struct metrics *old = watch->gauges;
        watch->gauges = gauges;
        gauges = old;
        pthread_mutex_unlock(&watch->lock);
    }
    metrics_free(gauges);
    return is_ok;
}

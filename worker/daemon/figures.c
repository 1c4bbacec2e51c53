/* The worker's metrics; see figures.h. The library counts; here its counts get names. */
#include "worker/daemon/figures.h"

#include "common/buf.h"
#include "common/http.h"
#include "common/metrics.h"

#include <stddef.h>
#include <stdlib.h>

enum row { ITEMS, TURNED_AWAY, RENEWALS, IN_HAND, ASKED, RECONNECTED, BUILD, ROWS };

static const struct metric_row rows[ROWS] = {
    [ITEMS] = {.name = "lease_worker_items_total", .type = METRIC_COUNTER, .labels = {"outcome"},
               .help = "Items by outcome: finished, failed, released, lost (expired locally), stale (a newer grant exists), unanswered"},
    [TURNED_AWAY] = {.name = "lease_worker_effects_refused_total", .type = METRIC_COUNTER, .help = "Effects that a gate refused, because it had seen a higher fence"},
    [RENEWALS] = {.name = "lease_worker_renewals_total", .type = METRIC_COUNTER, .help = "Leases renewed"},
    [IN_HAND] = {.name = "lease_worker_items_in_hand", .type = METRIC_GAUGE, .help = "Items in flight"},
    [ASKED] = {.name = "lease_worker_items_asked", .type = METRIC_GAUGE, .help = "Items claimed and not yet granted"},
    [RECONNECTED] = {.name = "lease_worker_reconnects_total", .type = METRIC_COUNTER, .help = "Reconnections to the brokers after a failure"},
    [BUILD] = {.name = "lease_worker_build_info", .type = METRIC_GAUGE, .labels = {"version"}, .help = "Always 1"},
};

struct count {
    enum row row;
    const char *outcome; /* NULL: a row without labels */
    size_t offset;       /* in struct lease_worker_stats */
};
#define COUNT(row, outcome, field) {row, outcome, offsetof(struct lease_worker_stats, field)}
static const struct count counts[] = {
    COUNT(ITEMS, "finished", finished), COUNT(ITEMS, "failed", failed), COUNT(ITEMS, "released", released), COUNT(ITEMS, "lost", lost),
    COUNT(ITEMS, "stale", stale), COUNT(ITEMS, "unanswered", unanswered), COUNT(RENEWALS, NULL, renewals), COUNT(IN_HAND, NULL, in_hand),
    COUNT(ASKED, NULL, asked), COUNT(RECONNECTED, NULL, reconnected),
};

struct figures {
    struct lease_worker *worker;
    _Atomic int64_t *turned_away;
    struct metrics *metrics;
    struct http_server *server;
};

static void handle(void *context, struct http_reply *reply) {
    struct figures *figures = context;
    struct lease_worker_stats stats = {.size = sizeof stats};
    lease_worker_get_stats(figures->worker, &stats);
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        const uint64_t *value = (const uint64_t *)(const void *)((const char *)&stats + counts[i].offset);
        metric_set(metrics_get(figures->metrics, counts[i].row, (const char *const[]){counts[i].outcome}), (int64_t)*value);
    }
    metric_set(metrics_get(figures->metrics, TURNED_AWAY, NULL), atomic_load(figures->turned_away));
    reply->content_type = METRICS_CONTENT_TYPE;
    metrics_render(figures->metrics, &reply->body);
}

bool figures_serve(const char *address, struct lease_worker *worker, _Atomic int64_t *turned_away, struct figures **ret_figures, struct error *error) {
    struct figures *figures = memory_alloc(sizeof *figures);
    const struct http_route route = {"/metrics", handle, figures};
    figures->worker = worker;
    figures->turned_away = turned_away;
    figures->metrics = metrics_new(rows, ROWS);
    metric_set(metrics_get(figures->metrics, BUILD, (const char *const[]){LEASE_VERSION}), 1);
    if (!http_start(address, &route, 1, &figures->server, error)) {
        figures_free(figures);
        return false;
    }
    *ret_figures = figures;
    return true;
}

void figures_free(struct figures *figures) {
    if (figures == NULL)
        return;
    http_stop(figures->server);
    metrics_free(figures->metrics);
    free(figures);
}

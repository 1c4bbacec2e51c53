/* Plots of the last minutes; see progress.h. */
#include "coordinator/console/progress.h"

#include "common/clock.h"
#include "coordinator/report/embedded.h"

#include <stdio.h>

enum { WIDTH = 600, HEIGHT = 100, NOT_KNOWN = -1 };

/* After a failover, numbers go on at least so much higher (sql/functions/R__server.sql): that is no count. */
static const int64_t jump = INT64_C(1) << 32;

struct curve {
    const char *name, *unit, *is; /* "is": the class that colours it */
    double (*value)(const struct progress_point *point, const struct progress_point *before); /* or NOT_KNOWN */
};

bool progress_is_due(const struct progress *progress) {
    return clock_monotonic_us() >= progress->due_us;
}

void progress_look(struct progress *progress, struct db *db) {
    struct db_result *rows = NULL;
    struct error error;
    int64_t now_us = clock_monotonic_us();
    progress->due_us = now_us + PROGRESS_EVERY_MS * 1000;
    if (db == NULL || !db_query(db, "progress", embedded_query("progress"), NULL, &rows, &error))
        return;
    if (db_rows(rows) == 1)
        progress->points[progress->count++ % PROGRESS_KEPT] = (struct progress_point){
            .at_us = now_us, .number = db_int8(rows, 0, 0), .unpublished = db_int8(rows, 0, 1), .late_ms = db_int8(rows, 0, 2)};
    db_result_free(rows);
}

/* ---- drawing ---- */

static const struct progress_point *point_at(const struct progress *progress, size_t index) {
    size_t first = progress->count > PROGRESS_KEPT ? progress->count - PROGRESS_KEPT : 0;
    return &progress->points[(first + index) % PROGRESS_KEPT];
}

static double decisions_per_second(const struct progress_point *point, const struct progress_point *before) {
    double seconds = (double)(point->at_us - before->at_us) / 1e6;
    int64_t decisions = point->number - before->number;
    return seconds > 0 && decisions >= 0 && decisions < jump ? (double)decisions / seconds : NOT_KNOWN;
}

static double seconds_behind(const struct progress_point *point, const struct progress_point *before) {
    (void)before;
    return (double)point->late_ms / 1000;
}

static void append_amount(struct buf *page, double amount) {
    buf_appendf(page, amount < 10 ? "%.1f" : "%.0f", amount);
}

/* The area beneath the curve, over the time that was looked at; its shape fits any width, so words stand beside it. */
static void draw_curve(const struct progress *progress, size_t count, const struct curve *curve, struct buf *page) {
    double most = 0, last = 0;
    int64_t from_us = point_at(progress, 1)->at_us, upto_us = point_at(progress, count - 1)->at_us;
    double span = upto_us > from_us ? (double)(upto_us - from_us) : 1;
    for (size_t i = 1; i < count; i++) {
        double value = curve->value(point_at(progress, i), point_at(progress, i - 1));
        last = value != NOT_KNOWN ? value : last;
        most = last > most ? last : most;
    }
    buf_appendf(page, "<figure><figcaption>%s <b>", curve->name);
    append_amount(page, last);
    buf_appendf(page, "</b> %s <small>most ", curve->unit);
    append_amount(page, most);
    buf_appendf(page, ", %lld min</small></figcaption><svg class=\"plot %s\" viewBox=\"0 0 %d %d\" preserveAspectRatio=\"none\" aria-hidden=\"true\"><polygon points=\"0,%d",
                (long long)((upto_us - from_us) / 60000000), curve->is, WIDTH, HEIGHT, HEIGHT);
    for (size_t i = 1; i < count; i++) {
        double value = curve->value(point_at(progress, i), point_at(progress, i - 1));
        if (value == NOT_KNOWN)
            continue;
        buf_appendf(page, " %.0f,%.0f", WIDTH * (double)(point_at(progress, i)->at_us - from_us) / span,
                    most > 0 ? HEIGHT * (1 - value / most) : HEIGHT);
    }
    buf_appendf(page, " %d,%d\"/></svg></figure>", WIDTH, HEIGHT);
}

void progress_draw(const struct progress *progress, struct buf *page) {
    static const struct curve curves[] = {
        {"Decisions", "a second", "rate", decisions_per_second},
        {"Publishing is behind by", "seconds", "late", seconds_behind},
    };
    size_t count = progress->count < PROGRESS_KEPT ? progress->count : PROGRESS_KEPT;
    if (count < 3) {
        buf_append_text(page, "<p class=\"quiet\">Plots of throughput and lag begin in a few seconds.</p>");
        return;
    }
    buf_append_text(page, "<div class=\"plots\">");
    for (size_t i = 0; i < sizeof curves / sizeof curves[0]; i++)
        draw_curve(progress, count, &curves[i], page);
    int64_t unpublished = point_at(progress, count - 1)->unpublished;
    if (unpublished == 0) {
        buf_append_text(page, "</div><p class=\"quiet\">All decisions are published.</p>");
        return;
    }
    buf_appendf(page, "</div><p class=\"quiet\">%lld decisions%s are not published yet.</p>", (long long)unpublished,
                unpublished >= PROGRESS_UNPUBLISHED_MAX ? " or more" : "");
}

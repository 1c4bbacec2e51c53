/* See job.h. */
#include "coordinator/console/job.h"

#include "common/log.h"
#include "coordinator/console/grid.h"
#include "coordinator/console/html.h"
#include "coordinator/console/period_state.h"
#include "coordinator/console/period_transfers.h"
#include "coordinator/console/rows.h"
#include "coordinator/report/text.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum {
    GRID_PERIODS = 1500, /* four years of days */
    RECENT_PERIODS = 36, /* The page refreshes itself, so it has more only on request. */
    PLOTS = 6,
    TABLE_PERIODS = 14,
    OPEN_PERIODS = 5,
};

static const struct output_column job_columns[] = {
    {"calendar", "calendar", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"after", "comes after", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"expect_every_ms", "must succeed every", OUTPUT_DURATION, OUTPUT_EVERYWHERE},
    {"succeeded_at", "last success", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"advice", "problem", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"is_lease", "", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
};
static const struct report report_job = {
    .name = "job",
    .columns = job_columns,
    .column_count = sizeof job_columns / sizeof *job_columns,
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "job"}},
};

enum { TITLE, PERIOD, VALUE, FIGURE_COLUMNS };
static const struct output_column figure_columns[FIGURE_COLUMNS] = {
    {.name = "title"}, {.name = "period"}, {.name = "value"}};
static const struct report report_figures = {
    .name = "job_figures",
    .columns = figure_columns,
    .column_count = FIGURE_COLUMNS,
    .parameters = {{.name = "kind"}, {.name = "job"}, {.name = "recent", .type = REPORT_COUNT}},
};

/* ---- plots ---- */

static const char *figure_at(const struct report_rows *figures, size_t row, size_t column) {
    const char *values[FIGURE_COLUMNS];
    report_read(figures, row, values);
    return values[column];
}

static double value_at(const struct report_rows *figures, size_t row) {
    return strtod(figure_at(figures, row, VALUE), NULL);
}

static void append_figure(const struct report_rows *figures, size_t row, struct buf *page) {
    if (strcmp(figure_at(figures, row, TITLE), "Duration") == 0)
        text_format_duration_ms((int64_t)value_at(figures, row), page);
    else
        html_append(page, figure_at(figures, row, VALUE));
}

/* A bar for each of the rows from `first` to before `end`, from zero. */
static void append_plot(const struct report_rows *figures, size_t first, size_t end, struct buf *page) {
    size_t highest = first;
    double low = 0;
    for (size_t row = first; row < end; row++) {
        highest = value_at(figures, row) > value_at(figures, highest) ? row : highest;
        low = fmin(low, value_at(figures, row));
    }
    double high = fmax(0, value_at(figures, highest)), scale = high > low ? 100 / (high - low) : 0;
    buf_append_text(page, "<figure><figcaption>");
    html_append(page, figure_at(figures, first, TITLE));
    buf_append_text(page, " <small>last ");
    append_figure(figures, end - 1, page);
    buf_append_text(page, ", highest ");
    append_figure(figures, highest, page);
    buf_appendf(page,
                "</small></figcaption><svg class=\"plot\" aria-hidden=\"true\" viewBox=\"0 0 %zu 100\" "
                "preserveAspectRatio=\"none\">"
                "<path class=\"rate\" d=\"",
                end - first);
    for (size_t row = first; row < end; row++)
        buf_appendf(page, "M%zu %.1fh%sv%.1fH%zuz", row - first, high * scale, end - first > 100 ? "1" : ".8",
                    -value_at(figures, row) * scale, row - first);
    buf_append_text(page, "\"/></svg><p class=\"axis quiet\"><span>");
    html_append(page, figure_at(figures, first, PERIOD));
    buf_append_text(page, "</span><span>");
    html_append(page, figure_at(figures, end - 1, PERIOD));
    buf_append_text(page, "</span></p></figure>");
}

static void append_plots(const struct report_rows *figures, struct buf *page) {
    buf_append_text(page, "<div class=\"plots\">");
    for (size_t first = 0, end = 1; end <= figures->count; end++)
        if (end == figures->count || strcmp(figure_at(figures, end, TITLE), figure_at(figures, first, TITLE)) != 0) {
            append_plot(figures, first, end, page);
            first = end;
        }
    buf_append_text(page, "</div>");
}

/* ---- tables ---- */

static void append_table(const struct report_rows *periods, const size_t *rows, size_t count, const char *const *names,
                         struct buf *page) {
    const struct report *report = periods->report;
    const char *values[OUTPUT_COLUMNS_MAX];
    bool filled[OUTPUT_COLUMNS_MAX] = {false};
    for (size_t i = 0; i < count; i++) {
        report_read(periods, rows[i], values);
        for (const char *const *name = names; *name != NULL; name++)
            filled[rows_column(report, *name)] |= values[rows_column(report, *name)] != NULL;
    }
    buf_append_text(page, "<table><thead><tr>");
    rows_append_heads(page, report, filled);
    buf_append_text(page, "</tr></thead><tbody>");
    for (size_t i = 0; i < count; i++) {
        period_state_read(periods, rows[i], values);
        buf_append_text(page, "<tr>");
        rows_append_cells(page, report, filled, values);
        buf_append_text(page, "</tr>");
    }
    buf_append_text(page, "</tbody></table>");
}

/* Running periods, and then the oldest with advice, which hold up the others. */
static void append_open(const struct report_rows *periods, struct buf *page) {
    static const char *const names[] = {"period",   "state", "duration_ms", "holder",
                                        "progress", "cause", "choices",     NULL};
    const char *values[OUTPUT_COLUMNS_MAX];
    size_t rows[OPEN_PERIODS], count = 0;
    for (int pass = 0; pass < 2; pass++)
        for (size_t row = 0; row < periods->count && count < OPEN_PERIODS; row++) {
            report_read(periods, row, values);
            bool is_running = strcmp(values[rows_column(periods->report, "state")], "running") == 0;
            if (pass == 0 ? is_running : !is_running && values[rows_column(periods->report, "cause")] != NULL)
                rows[count++] = row;
        }
    if (count == 0)
        return;
    buf_append_text(page, "<section id=\"now\"><h2>Now</h2>");
    append_table(periods, rows, count, names, page);
    buf_append_text(page, "</section>");
}

static void append_transfers(struct console *console, const struct report_rows *periods, const char *kind,
                             const char *job, struct http_reply *reply) {
    const char *values[OUTPUT_COLUMNS_MAX], *open[PERIOD_TRANSFERS_OPEN_MAX + 1] = {NULL};
    for (size_t row = 0, count = 0; row < periods->count && count < PERIOD_TRANSFERS_OPEN_MAX; row++) {
        report_read(periods, row, values);
        if (strcmp(values[rows_column(periods->report, "state")], "sending") == 0 ||
            values[rows_column(periods->report, "needs_operator")] != NULL)
            open[count++] = values[rows_column(periods->report, "lease")];
    }
    period_transfers_append(console, kind, job, open, reply);
}

static void append_latest(const struct report_rows *periods, const char *kind, const char *job, struct buf *page) {
    static const char *const names[] = {"period",      "state",   "attempts",    "start_overs",   "due_at", "ended_at",
                                        "duration_ms", "version", "row_summary", "total_summary", NULL};
    const char *values[OUTPUT_COLUMNS_MAX];
    size_t rows[TABLE_PERIODS] = {0};
    for (size_t i = 0; i < periods->count; i++)
        rows[i] = periods->count - 1 - i;
    buf_append_text(page, "<section id=\"periods\"><h2>Periods</h2>");
    append_table(periods, rows, periods->count, names, page);
    if (periods->is_cut) {
        report_read(periods, 0, values);
        buf_append_text(page, "<p><a rel=\"next\" href=\"");
        html_append_job_address(page, kind, job);
        buf_append_text(page, "&amp;before=");
        html_append_in_url(page, values[rows_column(periods->report, "period")]);
        buf_append_text(page, "#periods\">Earlier periods</a></p>");
    }
    buf_append_text(page, "</section>");
}

/* ---- the page ---- */

static void append_history_link(const char *kind, const char *job, struct buf *page) {
    buf_appendf(page, "<p class=\"quiet\">The grid has the last %d periods, and the open ones. <a href=\"",
                RECENT_PERIODS);
    html_append_job_address(page, kind, job);
    buf_appendf(page, "&amp;recent=%d\">Show the history</a></p>", GRID_PERIODS);
}

bool job_has_name(struct console *console, const char *kind, const char *name) {
    struct report_rows rows = {0};
    struct error unread; /* the lease's page reports it */
    const char *values[OUTPUT_COLUMNS_MAX];
    bool is_job =
        kind != NULL && name != NULL && strchr(name, '/') == NULL &&
        console_ask(console, &report_job, REPORT_SHORT, (const char *const[]){kind, name}, 1, &rows, &unread) &&
        rows.count > 0;
    if (is_job) {
        report_read(&rows, 0, values);
        is_job = strcmp(values[rows_column(&report_job, "is_lease")], "false") == 0;
    }
    report_release(&rows);
    return is_job;
}

void job_append_page(struct console *console, const char *kind, const char *job, const char *before, const char *recent,
                     struct http_reply *reply) {
    struct buf *page = &reply->body;
    struct report_rows about = {0}, periods = {0}, figures = {0}, latest = {0};
    struct error error;
    const char *count = recent != NULL ? recent : LOG_N(RECENT_PERIODS);
    const char *const all[] = {kind, job, NULL, NULL, count};
    const char *const earlier[] = {kind, job, NULL, before, NULL};
    const char *const plotted[] = {kind, job, count};
    if (!console_ask(console, &report_job, REPORT_SHORT, all, 1, &about, &error) ||
        !console_ask(console, &report_periods, REPORT_SHORT, all, GRID_PERIODS, &periods, &error) ||
        !console_ask(console, &report_figures, REPORT_SHORT, plotted, (int64_t)GRID_PERIODS * PLOTS, &figures,
                     &error) ||
        !console_ask(console, &report_periods, REPORT_SHORT, earlier, TABLE_PERIODS, &latest, &error)) {
        pages_append_fault(&error, reply);
    } else if (about.count == 0) {
        reply->status = 404;
        buf_append_text(page, "<p class=\"nothing\">There is no such job.</p>");
    } else if (periods.count == 0) {
        rows_draw_upright(&about, page);
        buf_append_text(page, "<p class=\"nothing\">No period has begun or is due.</p>");
    } else {
        period_state_append(&periods, page);
        rows_draw_upright(&about, page);
        grid_draw(&periods, page);
        if (periods.is_cut)
            buf_appendf(page, "<p class=\"quiet\">The grid has the last %d periods.</p>", GRID_PERIODS);
        else if (recent == NULL && periods.count >= RECENT_PERIODS)
            append_history_link(kind, job, page);
        append_open(&periods, page);
        append_transfers(console, &periods, kind, job, reply);
        append_plots(&figures, page);
        append_latest(&latest, kind, job, page);
    }
    report_release(&about);
    report_release(&periods);
    report_release(&figures);
    report_release(&latest);
}

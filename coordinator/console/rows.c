/* Reports as HTML; see rows.h. */
#include "coordinator/console/rows.h"

#include "common/rfc3339.h"
#include "coordinator/console/html.h"
#include "coordinator/console/period_state.h"
#include "coordinator/report/text.h"

#include <assert.h>
#include <math.h>
#include <string.h>

enum { BAR_FULL_MS = 3600 * 1000, TIME_SIZE = 27 };

size_t rows_column(const struct report *report, const char *name) {
    for (size_t i = 0; i < report->column_count; i++)
        if (strcmp(report->columns[i].name, name) == 0)
            return i;
    assert(false && "no such column");
    return 0;
}

static bool is_among(const char *name, const char *const *names) {
    while (*names != NULL && strcmp(*names, name) != 0)
        names++;
    return *names != NULL;
}

static bool is_shown(const struct output_column *column) {
    return column->place != OUTPUT_ONLY_JSON;
}

/* ---- one value ---- */

/* Seconds and hours stand in one list: the bar grows with the logarithm, from a second to an hour. */
static void append_remaining(struct buf *page, int64_t ms) {
    buf_append_text(page, ms < 0 ? "<span class=\"past\">" : "<span>");
    text_format_remaining_ms(ms, page);
    buf_append_text(page, "</span>");
    if (ms >= 0)
        buf_appendf(page, " <meter min=\"0\" max=\"100\" low=\"30\" high=\"50\" optimum=\"100\" value=\"%.0f\" aria-hidden=\"true\"></meter>",
                    fmin(100, 100 * log1p((double)ms / 1000) / log1p(BAR_FULL_MS / 1000.0)));
}

static bool is_time(const char *value) {
    int64_t us;
    return strlen(value) == TIME_SIZE && value[10] == 'T' && rfc3339_parse(value, TIME_SIZE, &us) == RFC3339_OK;
}

/* To the second; the whole is in the title. */
static void append_time(struct buf *page, const char *value) {
    buf_appendf(page, "<time datetime=\"%s\" title=\"%s\"><span class=\"word\">%.10s</span> %.8s</time>", value, value,
                value, value + 11);
}

void rows_append_choice(struct buf *page, const struct choice *choice) {
    buf_append_text(page, "<li>");
    html_append_unbroken(page, choice->condition);
    if (choice->destroys != NULL) {
        buf_append_text(page, "; <strong class=\"destroys\">this destroys ");
        html_append_unbroken(page, choice->destroys);
        buf_append_text(page, "</strong>");
    }
    buf_append_text(page, ":<span class=\"command\"><code>");
    html_append_unbroken(page, choice->command);
    buf_append_text(page, "</code><button class=\"copy\" hidden>Copy</button></span></li>");
}

void rows_append_folded_choices(struct buf *page, const char *json) {
    buf_append_text(page, "<details><summary>What to do</summary><ul class=\"choices\">");
    choices_append_each(page, json, rows_append_choice);
    buf_append_text(page, "</ul></details>");
}

void rows_append_cell(struct buf *page, const struct output_column *column, const char *value) {
    static const char *const leases[] = {"id", "held_by", "behind", "in_the_way", NULL};
    static const char *const words[] = {"condition", "state", "event", "what", "problem", "health", "outcome", NULL};
    static const char *const unbroken[] = {"holder",   "worker",      "cause",         "advice", "last_error",
                                           "calendar", "row_summary", "total_summary", NULL};
    int64_t ms;
    if (column->kind == OUTPUT_REMAINING && text_parse_number(value, &ms)) {
        append_remaining(page, ms);
    } else if (column->kind == OUTPUT_DURATION && text_parse_number(value, &ms)) {
        buf_append_text(page, "<span class=\"word\">");
        text_format_duration_ms(ms, page);
        buf_append_text(page, "</span>");
    } else if (is_time(value)) {
        append_time(page, value);
    } else if (is_among(column->name, leases)) {
        html_append_lease(page, value);
    } else if (is_among(column->name, words)) {
        buf_appendf(page, "<span class=\"word %s ", column->name); /* `held` is good for a lease, and a refusal as an event */
        html_append(page, value);
        buf_append_text(page, "\">");
        html_append(page, value);
        buf_append_text(page, "</span>");
    } else if (column->kind == OUTPUT_CHOICES) {
        buf_append_text(page, "<ul class=\"choices\">");
        choices_append_each(page, value, rows_append_choice);
        buf_append_text(page, "</ul>");
    } else if (is_among(column->name, unbroken)) {
        buf_append_text(page, "<span>");
        html_append_unbroken(page, value);
        buf_append_text(page, "</span>");
    } else {
        html_append(page, value);
    }
}

/* ---- a table ---- */

void rows_find_filled(const struct report_rows *rows, bool ret_filled[static OUTPUT_COLUMNS_MAX]) {
    const char *values[OUTPUT_COLUMNS_MAX];
    memset(ret_filled, 0, OUTPUT_COLUMNS_MAX * sizeof *ret_filled);
    for (size_t row = 0; row < rows->count; row++) {
        report_read(rows, row, values);
        for (size_t i = 0; i < rows->report->column_count; i++)
            ret_filled[i] = ret_filled[i] || (is_shown(&rows->report->columns[i]) && values[i] != NULL && values[i][0] != '\0');
    }
}

void rows_append_heads(struct buf *page, const struct report *report, const bool *filled) {
    for (size_t i = 0; i < report->column_count; i++)
        if (filled[i])
            buf_appendf(page, "<th scope=\"col\"%s>%s</th>", report->columns[i].kind == OUTPUT_NUMBER ? " class=\"number\"" : "", report->columns[i].title);
}

static void append_value(struct buf *page, const struct report *report, size_t column, const char *const *values) {
    const char *name = report->columns[column].name;
    bool is_job = strcmp(name, "job") == 0 || (report == &report_jobs && strcmp(name, "id") == 0 &&
                                               strcmp(values[rows_column(report, "state")], "job") == 0);
    if (is_job || strcmp(name, "period") == 0) {
        buf_append_text(page, "<a href=\"");
        if (is_job)
            html_append_job_address(page, values[rows_column(report, "kind")],
                                    values[strcmp(name, "id") == 0 ? rows_column(report, "lease") : column]);
        else
            html_append_lease_address(page, values[rows_column(report, "id")]);
        buf_append_text(page, "\">");
        html_append(page, values[column]);
        buf_append_text(page, "</a>");
    } else {
        rows_append_cell(page, &report->columns[column], values[column]);
    }
}

void rows_append_cells(struct buf *page, const struct report *report, const bool *filled, const char *const *values) {
    for (size_t i = 0; i < report->column_count; i++) {
        const struct output_column *column = &report->columns[i];
        if (!filled[i])
            continue;
        buf_appendf(page, "<td data-name=\"%s\"%s>", column->title,
                    column->kind == OUTPUT_NUMBER ? " class=\"number\"" : "");
        if (values[i] != NULL && column->kind == OUTPUT_CHOICES)
            rows_append_folded_choices(page, values[i]);
        else if (values[i] != NULL)
            append_value(page, report, i, values);
        buf_append_text(page, "</td>");
    }
}

void rows_draw_table(const struct report_rows *rows, struct buf *page) {
    bool filled[OUTPUT_COLUMNS_MAX];
    const char *values[OUTPUT_COLUMNS_MAX];
    const struct report *report = rows->report;
    rows_find_filled(rows, filled);
    buf_append_text(page, "<table><thead><tr>");
    rows_append_heads(page, report, filled);
    buf_append_text(page, "</tr></thead><tbody>");
    for (size_t row = 0; row < rows->count; row++) {
        report_read(rows, report->is_tail ? rows->count - 1 - row : row, values);
        buf_append_text(page, "<tr>");
        rows_append_cells(page, report, filled, values);
        buf_append_text(page, "</tr>");
    }
    buf_append_text(page, "</tbody></table>");
}

/* ---- upright ---- */

void rows_append_pairs(struct buf *page, const struct report *report, const char *const *values) {
    buf_append_text(page, "<dl>");
    for (size_t i = 0; i < report->column_count; i++) {
        if (!is_shown(&report->columns[i]) || values[i] == NULL || values[i][0] == '\0')
            continue;
        buf_appendf(page, "<div><dt>%s</dt><dd>", report->columns[i].title);
        append_value(page, report, i, values);
        buf_append_text(page, "</dd></div>");
    }
    buf_append_text(page, "</dl>");
}

void rows_draw_period(const struct report_rows *rows, struct buf *page) {
    const char *values[OUTPUT_COLUMNS_MAX];
    period_state_read(rows, 0, values);
    period_state_append(rows, page);
    buf_append_text(page, "<p>A period of the job ");
    append_value(page, rows->report, rows_column(rows->report, "job"), values);
    buf_append_text(page, ".</p>");
    values[rows_column(rows->report, "period")] = NULL;
    rows_append_pairs(page, rows->report, values);
}

void rows_draw_upright(const struct report_rows *rows, struct buf *page) {
    const char *values[OUTPUT_COLUMNS_MAX];
    for (size_t row = 0; row < rows->count; row++) {
        report_read(rows, row, values);
        rows_append_pairs(page, rows->report, values);
    }
}

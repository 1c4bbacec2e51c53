/* See grid.h. Days are SVG, because the content security policy allows no inline style to place them. */
#include "coordinator/console/grid.h"

#include "coordinator/console/html.h"
#include "coordinator/console/period_state.h"
#include "coordinator/console/rows.h"

#include <stdlib.h>
#include <string.h>

enum { STEP = 12, LEFT = 26, TOP = 14, YEAR_SIZE = 4 };

struct cell {
    const char *id, *period, *state, *mark;
    bool is_redone;
    int month, day; /* 0 unless the period is named like a day */
};

static int two_digits(const char *text) {
    return strspn(text, "0123456789") >= 2 ? ((text[0] - '0') * 10) + (text[1] - '0') : 0;
}

static bool has_year(const char *period) {
    return strspn(period, "0123456789") >= YEAR_SIZE;
}

static struct cell read_cell(const struct report_rows *periods, size_t row) {
    const char *values[OUTPUT_COLUMNS_MAX];
    const struct report *report = periods->report;
    const struct period_state *state = period_state_read(periods, row, values);
    struct cell cell = {values[rows_column(report, "id")],
                        values[rows_column(report, "period")],
                        state->name,
                        state->mark,
                        values[rows_column(report, "start_overs")] != NULL,
                        0,
                        0};
    if (cell.is_redone && cell.mark[0] == '\0')
        cell.mark = "•";
    size_t size = strlen(cell.period);
    size_t dash = size == strlen("2026-06-01") && cell.period[YEAR_SIZE] == '-' && cell.period[YEAR_SIZE + 3] == '-';
    if (!has_year(cell.period) || (dash == 0 && size != strlen("20260601")))
        return cell;
    int month = two_digits(cell.period + YEAR_SIZE + dash), day = two_digits(cell.period + YEAR_SIZE + 2 + (2 * dash));
    if (month >= 1 && month <= 12 && day >= 1 && day <= 31) {
        cell.month = month;
        cell.day = day;
    }
    return cell;
}

static void begin_year(const char *period, struct buf *page) {
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    buf_appendf(page, "<figure><figcaption>%.4s</figcaption><svg viewBox=\"0 0 %d %d\">", period, LEFT + (31 * STEP),
                TOP + (12 * STEP));
    for (size_t month = 0; month < 12; month++)
        buf_appendf(page, "<text class=\"label\" y=\"%zu\">%.3s</text>", TOP + (month * STEP) + 8,
                    months + (3 * month));
    for (int day = 1; day <= 31; day += day == 1 ? 4 : 5)
        buf_appendf(page, "<text class=\"label day\" x=\"%d\" y=\"9\">%d</text>", LEFT + ((day - 1) * STEP) + 5, day);
}

/* A thousand stops would trap a keyboard. The table below the grid has the same links. */
static void begin_link(const struct cell *cell, struct buf *page) {
    buf_appendf(page, "<a tabindex=\"-1\" class=\"is-%s\" href=\"", cell->state);
    html_append_lease_address(page, cell->id);
    buf_append_byte(page, '"');
}

static void append_day(const struct cell *cell, struct buf *page) {
    int x = LEFT + ((cell->day - 1) * STEP), y = TOP + ((cell->month - 1) * STEP);
    begin_link(cell, page);
    buf_appendf(page, "><title>%s: %s%s</title><rect x=\"%d\" y=\"%d\" width=\"10\" height=\"10\" rx=\"2\"/>",
                cell->period, cell->state, cell->is_redone ? ", started over" : "", x, y);
    if (cell->mark[0] != '\0')
        buf_appendf(page, "<text x=\"%d\" y=\"%d\">%s</text>", x + 5, y + 8, cell->mark);
    buf_append_text(page, "</a>");
}

static void append_name(const struct cell *cell, struct buf *page) {
    begin_link(cell, page);
    buf_appendf(page, " title=\"%s%s\">", cell->state, cell->is_redone ? ", started over" : "");
    html_append(page, cell->period);
    buf_appendf(page, "%s%s</a>", cell->mark[0] != '\0' ? " " : "", cell->mark);
}

static void append_legend(const struct report_rows *periods, struct buf *page) {
    size_t counts[PERIOD_STATES] = {0}, redone = 0;
    for (size_t row = 0; row < periods->count; row++) {
        struct cell cell = read_cell(periods, row);
        redone += cell.is_redone;
        for (size_t i = 0; i < PERIOD_STATES; i++)
            counts[i] += strcmp(period_states[i].name, cell.state) == 0;
    }
    buf_append_text(page, "<ul class=\"legend\">");
    for (size_t i = 0; i < PERIOD_STATES; i++)
        if (counts[i] > 0)
            buf_appendf(page, "<li><i class=\"is-%s\">%s</i> %zu %s</li>", period_states[i].name, period_states[i].mark,
                        counts[i], period_states[i].name);
    if (redone > 0)
        buf_appendf(page, "<li><i class=\"is-finished\">•</i> %zu started over</li>", redone);
    buf_append_text(page, "</ul>");
}

void grid_draw(const struct report_rows *periods, struct buf *page) {
    bool has_only_days = true;
    for (size_t row = 0; row < periods->count; row++)
        has_only_days &= read_cell(periods, row).day > 0;
    append_legend(periods, page);
    buf_appendf(page, "<div class=\"grid %s\">", has_only_days ? "days" : "names");
    const char *end = has_only_days ? "</svg></figure>" : "</p>", *last = NULL;
    for (size_t row = 0; row < periods->count; row++) {
        struct cell cell = read_cell(periods, row);
        if (last == NULL || (has_year(cell.period) && strncmp(cell.period, last, YEAR_SIZE) != 0)) {
            buf_append_text(page, last != NULL ? end : "");
            if (has_only_days)
                begin_year(cell.period, page);
            else
                buf_append_text(page, "<p>");
        }
        (has_only_days ? append_day : append_name)(&cell, page);
        last = cell.period;
    }
    buf_appendf(page, "%s</div>", last != NULL ? end : "");
}

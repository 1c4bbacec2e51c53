/* Who had a lease when; see history.h. Works out from the events in their order who had it behind each of them. */
#include "coordinator/console/history.h"

#include "common/clock.h"
#include "common/lease.h"
#include "common/rfc3339.h"
#include "coordinator/console/html.h"

#include <stdlib.h>
#include <string.h>

/* LANES: more holders than that share the last one, or the table would be all lanes. */
enum { LANES = 6, NOBODY = -1, STRIP_WIDTH = 1000, STRIP_HEIGHT = 20 };

/* What an event does to who has it. Others change nothing about that. */
enum turn { TURN_NONE, TURN_TAKES, TURN_KEEPS, TURN_ENDS, TURN_LAPSES, TURN_REFUSED };

static const struct {
    const char *event;
    enum turn turn;
} turns[] = {
    {"granted", TURN_TAKES},  {"imported", TURN_TAKES}, {"covered", TURN_KEEPS},  {"renewed", TURN_KEEPS}, {"advanced", TURN_KEEPS},
    {"finished", TURN_ENDS},  {"failed", TURN_ENDS},    {"released", TURN_ENDS},  {"lapsed", TURN_LAPSES}, {"dead", TURN_LAPSES},
    {"cancelled", TURN_ENDS},
};

static const char *const marks[] = {[TURN_NONE] = "·", [TURN_TAKES] = "●", [TURN_KEEPS] = "○", [TURN_ENDS] = "■", [TURN_LAPSES] = "◌", [TURN_REFUSED] = "✕"};

struct moment {
    int64_t at_us;
    enum turn turn;
    int lane;  /* whose event it is */
    int owner; /* who has the lease behind it */
};

struct history {
    const struct report_rows *rows;
    size_t at, event, holder;
    const char *holders[LANES];
    int holder_count;
    struct moment *moments;
};

static enum turn turn_of(const char *event) {
    enum lease_outcome outcome;
    for (size_t i = 0; i < sizeof turns / sizeof turns[0]; i++)
        if (strcmp(turns[i].event, event) == 0)
            return turns[i].turn;
    return lease_outcome_parse(event, strlen(event), &outcome) && lease_outcome_is_refusal(outcome) ? TURN_REFUSED : TURN_NONE;
}

static int lane_of(struct history *history, const char *holder) {
    if (holder == NULL)
        return NOBODY;
    for (int i = 0; i < history->holder_count; i++)
        if (strcmp(history->holders[i], holder) == 0)
            return i;
    if (history->holder_count == LANES)
        return LANES - 1;
    history->holders[history->holder_count] = holder;
    return history->holder_count++;
}

static int owner_behind(const struct moment *moment, int owner) {
    switch (moment->turn) {
    case TURN_TAKES:
    case TURN_KEEPS: return moment->lane;
    case TURN_ENDS:
    case TURN_LAPSES: return NOBODY;
    case TURN_NONE:
    case TURN_REFUSED: break;
    }
    return owner;
}

static void work_out(struct history *history) {
    const char *values[OUTPUT_COLUMNS_MAX];
    int owner = NOBODY;
    for (size_t row = 0; row < history->rows->count; row++) {
        struct moment *moment = &history->moments[row];
        report_read(history->rows, row, values);
        const char *at = values[history->at];
        if (at == NULL || rfc3339_parse(at, strlen(at), &moment->at_us) != RFC3339_OK)
            moment->at_us = row > 0 ? moment[-1].at_us : 0;
        moment->turn = values[history->event] != NULL ? turn_of(values[history->event]) : TURN_NONE;
        moment->lane = lane_of(history, values[history->holder]);
        owner = moment->owner = owner_behind(moment, owner);
    }
}

/* ---- true to time ---- */

static void draw_piece(struct buf *page, int lane, double from, double upto, const char *holder) {
    buf_appendf(page, "<rect class=\"lane%d\" x=\"%.1f\" width=\"%.1f\" height=\"%d\"><title>", lane, from, upto - from > 1 ? upto - from : 1, STRIP_HEIGHT);
    html_append(page, holder);
    buf_append_text(page, "</title></rect>");
}

static void draw_strip(const struct history *history, struct buf *page) {
    size_t count = history->rows->count;
    const struct moment *moments = history->moments;
    int64_t from_us = moments[0].at_us;
    bool is_held = moments[count - 1].owner != NOBODY;
    int64_t upto_us = is_held ? clock_wall_us() : moments[count - 1].at_us;
    double scale = upto_us > from_us ? STRIP_WIDTH / (double)(upto_us - from_us) : 0;
    buf_appendf(page, "<svg class=\"strip\" viewBox=\"0 0 %d %d\" preserveAspectRatio=\"none\" role=\"img\" aria-label=\"Holders over time; the table has the same data\">", STRIP_WIDTH, STRIP_HEIGHT);
    for (size_t i = 0; i < count;) {
        size_t next = i + 1;
        while (next < count && moments[next].owner == moments[i].owner)
            next++;
        int64_t end_us = next < count ? moments[next].at_us : upto_us;
        if (moments[i].owner != NOBODY)
            draw_piece(page, moments[i].owner, (double)(moments[i].at_us - from_us) * scale, (double)(end_us - from_us) * scale,
                       history->holders[moments[i].owner]);
        i = next;
    }
    buf_append_text(page, "</svg>");
}

/* ---- row by row ---- */

static void draw_holders(const struct history *history, struct buf *page) {
    buf_append_text(page, "<ul class=\"holders\">");
    for (int i = 0; i < history->holder_count; i++) {
        buf_appendf(page, "<li><i class=\"lane%d\">%c</i> ", i, 'A' + i);
        html_append(page, history->holders[i]);
        buf_append_text(page, i == LANES - 1 ? " and others</li>" : "</li>");
    }
    buf_append_text(page, "</ul><p class=\"quiet\">● granted ○ continued ■ ended ◌ expired ✕ refused</p>");
}

static void draw_lanes(const struct history *history, const struct moment *moment, int owner_before, struct buf *page) {
    for (int lane = 0; lane < history->holder_count; lane++) {
        bool is_on = moment->owner == lane || (owner_before == lane && moment->lane == lane);
        if (is_on)
            buf_appendf(page, "<td class=\"lane lane%d\">", lane);
        else
            buf_append_text(page, "<td class=\"lane\">");
        buf_append_text(page, moment->lane == lane ? marks[moment->turn] : "");
        buf_append_text(page, "</td>");
    }
}

static void draw_table(const struct history *history, bool is_of_period, struct buf *page) {
    const struct report *report = history->rows->report;
    bool filled[OUTPUT_COLUMNS_MAX];
    const char *values[OUTPUT_COLUMNS_MAX];
    rows_find_filled(history->rows, filled);
    if (is_of_period)
        filled[rows_column(report, "state")] = filled[rows_column(report, "attempt")] = false;
    buf_append_text(page, "<table class=\"history\"><thead><tr>");
    for (int lane = 0; lane < history->holder_count; lane++)
        buf_appendf(page, "<th scope=\"col\" class=\"lane\">%c</th>", 'A' + lane);
    rows_append_heads(page, report, filled);
    buf_append_text(page, "</tr></thead><tbody>");
    for (size_t row = history->rows->count; row-- > 0;) {
        report_read(history->rows, row, values);
        buf_append_text(page, "<tr>");
        draw_lanes(history, &history->moments[row], row > 0 ? history->moments[row - 1].owner : NOBODY, page);
        rows_append_cells(page, report, filled, values);
        buf_append_text(page, "</tr>");
    }
    buf_append_text(page, "</tbody></table>");
}

static void draw(const struct report_rows *rows, bool is_of_period, struct buf *page) {
    struct history history = {.rows = rows, .at = rows_column(rows->report, "at"), .event = rows_column(rows->report, "event"),
                              .holder = rows_column(rows->report, "holder")};
    history.moments = memory_alloc_array(rows->count, sizeof *history.moments);
    work_out(&history);
    draw_holders(&history, page);
    draw_strip(&history, page);
    draw_table(&history, is_of_period, page);
    free(history.moments);
}

void history_draw(const struct report_rows *rows, struct buf *page) {
    draw(rows, false, page);
}

void history_draw_of_period(const struct report_rows *rows, struct buf *page) {
    draw(rows, true, page);
}

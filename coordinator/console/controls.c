/* Sections with operator actions; see controls.h. */
#include "coordinator/console/controls.h"

#include "coordinator/console/console_private.h"
#include "coordinator/console/html.h"

#include <stdlib.h>
#include <string.h>

static void append_data(struct buf *page, const char *name, const char *value) {
    if (value == NULL)
        return;
    buf_appendf(page, " data-%s=\"", name);
    html_append_value(page, value);
    buf_append_byte(page, '"');
}

static void begin_button(struct buf *page, const char *action, const char *kind) {
    buf_append_text(page, "<button type=\"button\" hidden");
    append_data(page, "action", action);
    append_data(page, "kind", kind);
}

void controls_append_amount(const char *id, struct buf *page) {
    char *kind = memory_copy_bytes(id, strcspn(id, "/"));
    begin_button(page, "payload", kind);
    append_data(page, "lease", id + strlen(kind) + 1);
    buf_append_text(page, ">Show amount…</button>");
    free(kind);
}

void controls_append_button(struct buf *page, const char *action, const char *label, const char *kind) {
    begin_button(page, action, kind);
    buf_appendf(page, ">%s…</button>", label);
}

void controls_append_retry(const char *const *lease, struct buf *page) {
    const char *dismissed_at = lease[rows_column(&report_lease, "dismissed_at")];
    begin_button(page, "retry", lease[rows_column(&report_lease, "kind")]);
    append_data(page, "seen", dismissed_at != NULL ? dismissed_at : lease[rows_column(&report_lease, "ended_at")]);
    buf_append_text(page, ">Retry…</button>");
}

static void append_pause_link(struct buf *page, const char *kind) {
    buf_append_text(page, "<a href=\"/pauses?kind=");
    html_append_in_url(page, kind);
    buf_append_text(page, "\">Pauses</a>");
}

/* A count's column is named after its condition. */
static void append_cell(struct buf *page, const struct output_column *column, const char *kind, const char *value) {
    bool is_count = column->kind == OUTPUT_NUMBER;
    buf_appendf(page, "<td data-name=\"%s\"%s>", column->title, is_count ? " class=\"number\"" : "");
    if (value != NULL && strcmp(column->name, "paused") == 0) {
        buf_append_text(page, "<span class=\"word paused\">paused</span>");
    } else if (value != NULL) {
        buf_append_text(page, "<a href=\"/leases?kind=");
        html_append_in_url(page, kind);
        if (is_count)
            buf_appendf(page, "&amp;condition=%s", column->name);
        buf_append_text(page, "\">");
        html_append(page, value);
        buf_append_text(page, "</a>");
    }
    buf_append_text(page, "</td>");
}

void controls_draw_kinds(const struct report_rows *rows, struct buf *page) {
    const struct report *report = rows->report;
    size_t kind = rows_column(report, "kind"), paused = rows_column(report, "paused");
    bool filled[OUTPUT_COLUMNS_MAX];
    const char *values[OUTPUT_COLUMNS_MAX];
    rows_find_filled(rows, filled);
    buf_append_text(page, "<table><thead><tr>");
    rows_append_heads(page, report, filled);
    buf_append_text(page, "<th scope=\"col\" class=\"number\">ACTION</th></tr></thead><tbody>");
    for (size_t row = 0; row < rows->count; row++) {
        report_read(rows, row, values);
        buf_append_text(page, "<tr>");
        for (size_t i = 0; i < report->column_count; i++)
            if (filled[i])
                append_cell(page, &report->columns[i], values[kind], values[i]);
        buf_append_text(page, "<td data-name=\"ACTION\" class=\"number\"><span class=\"actions\">");
        append_pause_link(page, values[kind]);
        controls_append_button(page, values[paused] ? "resume" : "pause", values[paused] ? "Resume" : "Pause",
                               values[kind]);
        buf_append_text(page, "</span></td></tr>");
    }
    buf_append_text(page, "</tbody></table>");
}

static void append_lease_buttons(struct buf *page, const struct report *report, const char *const *values) {
    static const char bundle[] = "~bundle/";
    const char *kind = values[rows_column(report, "kind")], *condition = values[rows_column(report, "condition")];
    bool has_ended = values[rows_column(report, "ended_at")] != NULL;
    bool is_bundle = strncmp(values[rows_column(report, "lease")], bundle, strlen(bundle)) == 0;
    buf_append_text(page, "<p class=\"actions\">");
    bool can_change = !is_bundle && strcmp(condition, "finished") != 0 && strcmp(condition, "unfenced") != 0;
    if (can_change && has_ended)
        controls_append_retry(values, page);
    else if (can_change)
        controls_append_button(page, "cancel", "Cancel", kind);
    if (controls_applies_to(LEASE_COMMAND_DISMISS, condition) && values[rows_column(report, "dismissed_at")] == NULL) {
        begin_button(page, "dismiss", kind);
        append_data(page, "seen", values[rows_column(report, "seen")]);
        buf_append_text(page, ">Dismiss…</button>");
    }
    controls_append_button(page, "payload", "Show payload", kind);
    buf_append_text(page, "</p>");
}

static void draw_lease(const struct report_rows *rows, const char *const *left_out, bool has_buttons,
                       struct buf *page) {
    const char *values[OUTPUT_COLUMNS_MAX], *shown[OUTPUT_COLUMNS_MAX];
    size_t column = rows_column(rows->report, "error_summary");
    report_read(rows, 0, values);
    report_read(rows, 0, shown);
    for (; *left_out != NULL; left_out++)
        shown[rows_column(rows->report, *left_out)] = NULL;
    const char *errors = shown[column];
    shown[column] = NULL;
    rows_append_pairs(page, rows->report, shown);
    if (has_buttons)
        append_lease_buttons(page, rows->report, values);
    if (errors == NULL)
        return;
    buf_append_text(page, "<h2>Errors</h2><code id=\"errors\">");
    html_append(page, errors);
    buf_append_text(page, "</code>");
}

void controls_draw_lease(const struct report_rows *rows, struct buf *page) {
    draw_lease(rows, (const char *const[]){NULL}, true, page);
}

/* The item of a transfer is `dead` and dismissed also while the transfer rests. */
void controls_draw_lease_of_transfer(const struct report_rows *rows, struct buf *page) {
    draw_lease(rows, (const char *const[]){"id", "state", "condition", "dismissed_at", NULL}, false, page);
}

/* A lease is `free` while its period is blocked, and counts attempts anew in each generation. */
void controls_draw_lease_of_period(const struct report_rows *rows, struct buf *page) {
    static const char *const told[] = {"id",       "state", "condition", "attempt",       "ended_at", "job",
                                       "progress", "cause", "choices",   "error_summary", NULL};
    draw_lease(rows, told, true, page);
}

static void append_job_button(struct buf *page, const char *action, const char *label, const struct report *report,
                              const char *const *values) {
    begin_button(page, action, values[rows_column(report, "kind")]);
    append_data(page, "lease", values[rows_column(report, "lease")]);
    if (strcmp(action, "dismiss") == 0) {
        append_data(page, "finding", values[rows_column(report, "finding")]);
        append_data(page, "seen", values[rows_column(report, "seen")]);
    }
    buf_appendf(page, ">%s…</button>", label);
}

void controls_draw_jobs(const struct report_rows *rows, struct buf *page) {
    const struct report *report = rows->report;
    const char *values[OUTPUT_COLUMNS_MAX];
    bool filled[OUTPUT_COLUMNS_MAX];
    rows_find_filled(rows, filled);
    buf_append_text(page, "<table><thead><tr>");
    rows_append_heads(page, report, filled);
    buf_append_text(page, "<th scope=\"col\" class=\"number\">ACTION</th></tr></thead><tbody>");
    for (size_t row = 0; row < rows->count; row++) {
        report_read(rows, row, values);
        buf_append_text(page, "<tr>");
        rows_append_cells(page, report, filled, values);
        buf_append_text(page, "<td data-name=\"ACTION\" class=\"number\"><span class=\"actions\">");
        if (values[rows_column(report, "failed_at")] != NULL || values[rows_column(report, "refusal")] != NULL ||
            values[rows_column(report, "unfinished_since")] != NULL)
            append_job_button(page, "dismiss", "Dismiss", report, values);
        if (values[rows_column(report, "expect_every_ms")] != NULL)
            append_job_button(page, "retire", "Retire", report, values);
        buf_append_text(page, "</span></td></tr>");
    }
    buf_append_text(page, "</tbody></table>");
}

static const struct {
    enum lease_command command;
    const char *state, *label;
} bulk_actions[] = {
    {LEASE_COMMAND_RETRY, "dead", "Retry"},       {LEASE_COMMAND_RETRY, "failed", "Retry"},
    {LEASE_COMMAND_RETRY, "cancelled", "Retry"},  {LEASE_COMMAND_DISMISS, "dead", "Dismiss"},
    {LEASE_COMMAND_DISMISS, "failed", "Dismiss"}, {LEASE_COMMAND_CANCEL, "ready", "Cancel"},
    {LEASE_COMMAND_CANCEL, "free", "Cancel"},     {LEASE_COMMAND_CANCEL, "held", "Cancel"},
};

bool controls_applies_to(enum lease_command command, const char *state) {
    for (size_t i = 0; i < sizeof bulk_actions / sizeof *bulk_actions; i++)
        if (bulk_actions[i].command == command && strcmp(bulk_actions[i].state, state) == 0)
            return true;
    return false;
}

static void append_bulk_buttons(struct buf *page, const char *kind, const char *state, const char *prefix) {
    buf_append_text(page, "<p class=\"actions\">");
    for (size_t i = 0; i < sizeof bulk_actions / sizeof *bulk_actions; i++) {
        if (strcmp(bulk_actions[i].state, state) != 0)
            continue;
        begin_button(page, lease_command_name(bulk_actions[i].command), kind);
        append_data(page, "state", state);
        append_data(page, "prefix", prefix);
        buf_appendf(page, ">%s all matches in ", bulk_actions[i].label);
        html_append(page, kind);
        buf_append_text(page, "…</button>");
    }
    buf_append_text(page, "</p>");
}

void controls_append_bulk(const struct report_rows *rows, const char *const *parameters, struct buf *page) {
    enum { KIND, STATE, CONDITION, HOLDER, EXPIRING, PREFIX };
    const char *values[OUTPUT_COLUMNS_MAX], *last_kind = "", *condition = parameters[CONDITION];
    /* The condition `held` is only a part of that state. */
    if ((condition != NULL && strcmp(condition, "held") == 0) || (condition == NULL && parameters[STATE] == NULL) ||
        parameters[HOLDER] != NULL || parameters[EXPIRING] != NULL)
        return;
    for (size_t row = 0; row < rows->count; row++) {
        report_read(rows, row, values);
        const char *kind = values[rows_column(rows->report, "kind")];
        if (strcmp(kind, last_kind) != 0)
            append_bulk_buttons(page, kind, condition != NULL ? condition : parameters[STATE], parameters[PREFIX]);
        last_kind = kind;
    }
}

/* See period_transfers.h. */
#include "coordinator/console/period_transfers.h"

#include "coordinator/console/controls.h"
#include "coordinator/console/html.h"
#include "coordinator/console/rows.h"
#include "coordinator/report/transfer_states.h"

#include <string.h>

enum { LAST_PERIODS = 3, LISTED_TRANSFERS = 20 };

/* The total stands before the counts, and the counts that need an operator stand together. */
static const struct {
    const char *name;
    bool needs_operator;
} counted[] = {{"amount", false},   {"sent", false},    {"waiting", false}, {"held", false},
               {"withheld", false}, {"refused", true},  {"returned", true}, {"undecided", true},
               {"failed", true},    {"dropped", false}, {"purged", false}};
enum { COUNTED = sizeof counted / sizeof *counted };

static const char *count_of(const char *const *values, const char *name) {
    const char *value = values[rows_column(&report_transfer_counts, name)];
    return value != NULL ? value : "";
}

static const char *lease_of(const char *const *values) {
    return strchr(count_of(values, "id"), '/') + 1;
}

static void append_heads(struct buf *page) {
    const struct report *report = &report_transfer_counts;
    buf_append_text(page, "<table><thead><tr><th scope=\"col\">PERIOD</th>");
    for (size_t i = 0; i < COUNTED; i++)
        buf_appendf(page, "<th scope=\"col\" class=\"number\">%s</th>",
                    report->columns[rows_column(report, counted[i].name)].title);
    buf_append_text(page, "</tr></thead><tbody>");
}

/* A count of the transfers in one state links to their list. */
static void append_count(const char *kind, const char *const *values, const char *name, struct buf *page) {
    bool has_list = transfer_state_find(name)->name != NULL && strcmp(count_of(values, name), "0") != 0;
    if (has_list) {
        buf_append_text(page, "<a href=\"/transfers?kind=");
        html_append_in_url(page, kind);
        buf_append_text(page, "&amp;lease=");
        html_append_in_url(page, lease_of(values));
        buf_appendf(page, "&amp;state=%s\">", name);
    }
    html_append(page, count_of(values, name));
    buf_append_text(page, has_list ? "</a>" : "");
}

static void append_counts(const char *kind, const struct report_rows *counts, struct buf *page) {
    const struct report *report = counts->report;
    const char *values[OUTPUT_COLUMNS_MAX];
    bool only_period[OUTPUT_COLUMNS_MAX] = {false};
    only_period[rows_column(report, "period")] = true;
    for (size_t row = 0; row < counts->count; row++) {
        report_read(counts, row, values);
        buf_append_text(page, "<tr>");
        rows_append_cells(page, report, only_period, values);
        for (size_t i = 0; i < COUNTED; i++) {
            bool is_marked = counted[i].needs_operator && strcmp(count_of(values, counted[i].name), "0") != 0;
            buf_appendf(page, "<td data-name=\"%s\" class=\"number%s\">",
                        report->columns[rows_column(report, counted[i].name)].title,
                        is_marked ? " needs_operator" : "");
            append_count(kind, values, counted[i].name, page);
            buf_append_text(page, "</td>");
        }
        buf_append_text(page, "</tr>");
    }
}

/* The table has the last period first, so the open periods that it lacks come at its end. */
static bool append_table(struct console *console, const char *kind, const struct report_rows *last,
                         const char *const *open, struct buf *page, struct error *error) {
    const char *oldest[OUTPUT_COLUMNS_MAX];
    size_t older = 0;
    bool is_ok = true;
    report_read(last, last->count - 1, oldest);
    while (open[older] != NULL && strcmp(open[older], lease_of(oldest)) < 0)
        older++;
    append_heads(page);
    append_counts(kind, last, page);
    while (is_ok && older-- > 0) {
        struct report_rows counts = {0};
        is_ok = console_ask(console, &report_transfer_counts, REPORT_SHORT, (const char *const[]){kind, open[older]}, 1,
                            &counts, error);
        if (is_ok)
            append_counts(kind, &counts, page);
        report_release(&counts);
    }
    buf_append_text(page, "</tbody></table>");
    return is_ok;
}

/* The rows are in the order of their states. */
static void append_open_transfers(const struct report_rows *left, const char *period, struct buf *page) {
    const char *values[TRANSFER_COLUMNS], *heading = NULL;
    const struct output_column *columns = left->report->columns;
    for (size_t row = 0; row < left->count; row++) {
        report_read(left, row, values);
        if (heading != transfer_state_find(values[TRANSFER_STATE])->heading) {
            buf_append_text(page, heading != NULL ? "</tbody></table><h3>" : "<h3>");
            html_append(page, period);
            heading = transfer_state_find(values[TRANSFER_STATE])->heading;
            buf_appendf(page, ": %s</h3><table><tbody>", heading);
        }
        buf_append_text(page, "<tr><td data-name=\"TRANSFER\">");
        html_append_lease(page, values[TRANSFER_ID]);
        buf_append_text(page, "</td><td data-name=\"SINCE\">");
        if (values[TRANSFER_SINCE] != NULL)
            rows_append_cell(page, &columns[TRANSFER_SINCE], values[TRANSFER_SINCE]);
        buf_append_text(page, "</td><td class=\"number\" data-name=\"AMOUNT\">");
        controls_append_amount(values[TRANSFER_ID], page);
        buf_append_text(page, "</td></tr>");
    }
    buf_appendf(page,
                "</tbody></table><p class=\"quiet\"><code>leasectl transfer ls RUN</code> "
                "lists %seach amount and receipt.</p>",
                left->is_cut ? "the others, and " : "");
}

void period_transfers_append(struct console *console, const char *kind, const char *name, const char *const *open,
                             struct http_reply *reply) {
    struct buf *page = &reply->body;
    struct report_rows last = {0};
    struct error error;
    bool is_ok = console_ask(console, &report_transfer_counts, REPORT_SHORT, (const char *const[]){kind, name},
                             LAST_PERIODS, &last, &error);
    if (!is_ok || last.count > 0) {
        buf_append_text(page, "<section id=\"transfers\"><h2>Transfers</h2>");
        is_ok = is_ok && append_table(console, kind, &last, open, page, &error);
        for (; is_ok && *open != NULL; open++) {
            struct report_rows left = {0};
            is_ok = console_ask(console, &report_transfers, REPORT_SHORT, (const char *const[]){kind, *open, "unpaid"},
                                LISTED_TRANSFERS, &left, &error);
            if (is_ok && left.count > 0)
                append_open_transfers(&left, strchr(*open, '/') + 1, page);
            report_release(&left);
        }
        if (!is_ok)
            pages_append_fault(&error, reply);
        buf_append_text(page, "</section>");
    }
    report_release(&last);
}

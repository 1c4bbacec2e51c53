/* See transfer.h. */
#include "coordinator/console/transfer.h"

#include "coordinator/console/controls.h"
#include "coordinator/console/html.h"
#include "coordinator/report/problems.h"
#include "coordinator/report/transfer_states.h"

/* NULL if no problem lists the transfers in that state. */
static const struct problem_type *find_problem(const char *state) {
    struct buf code = BUF_INIT;
    buf_appendf(&code, "transfer_%s", state);
    const struct problem_type *problem = problem_type_find(buf_text(&code));
    buf_release(&code);
    return problem;
}

static void append_remedy(struct console *console, const char *problem, const char *id, struct http_reply *reply) {
    const char *const parameters[] = {problem, NULL, id};
    const char *values[STUCK_COLUMNS];
    struct buf *page = &reply->body;
    struct report_rows rows;
    struct error error;
    if (!console_ask(console, &report_stuck, REPORT_SHORT, parameters, 1, &rows, &error)) {
        pages_append_fault(&error, reply);
    } else if (rows.count > 0) {
        report_read(&rows, 0, values);
        buf_append_text(page, "<h3>What to do</h3><p>");
        html_append_unbroken(page, values[STUCK_CAUSE]);
        buf_append_text(page, "</p><ul class=\"choices\">");
        choices_append_each(page, values[STUCK_CHOICES], rows_append_choice);
        buf_append_text(page, "</ul>");
    }
    report_release(&rows);
}

/* The amount is the application's data, so it needs the token. */
static void append_transfer(struct console *console, const char *const *values, struct http_reply *reply) {
    const struct transfer_state *state = transfer_state_find(values[TRANSFER_STATE]);
    const struct problem_type *problem = find_problem(state->name);
    struct buf *page = &reply->body;
    buf_appendf(page, "<section id=\"transfer\"><h2>%s</h2><p>", state->heading);
    html_append(page, state->meaning);
    buf_append_text(page, ".</p>");
    buf_append_text(page, "<p class=\"actions\">");
    controls_append_amount(values[TRANSFER_ID], page);
    buf_append_text(page, "</p>");
    if (problem != NULL)
        append_remedy(console, problem->code, values[TRANSFER_ID], reply);
    buf_append_text(page, "</section>");
}

void transfer_append_section(struct console *console, const char *kind, const char *lease, struct http_reply *reply) {
    const char *const parameters[] = {kind, lease, NULL};
    const char *values[TRANSFER_COLUMNS];
    struct report_rows rows;
    struct error error;
    if (!console_ask(console, &report_transfers, REPORT_SHORT, parameters, 1, &rows, &error)) {
        pages_append_fault(&error, reply);
    } else if (rows.count > 0) {
        report_read(&rows, 0, values);
        append_transfer(console, values, reply);
    }
    report_release(&rows);
}

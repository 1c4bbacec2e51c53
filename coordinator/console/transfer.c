/* See transfer.h. */
#include "coordinator/console/transfer.h"

#include "coordinator/console/controls.h"
#include "coordinator/console/html.h"
#include "coordinator/report/problems.h"
#include "coordinator/report/transfer_states.h"

#include <string.h>

/* NULL if no problem lists the transfers in that state. */
static const struct problem_type *find_problem(const char *state) {
    struct buf code = BUF_INIT;
    buf_appendf(&code, "transfer_%s", state);
    const struct problem_type *problem = problem_type_find(buf_text(&code));
    buf_release(&code);
    return problem;
}

/* Returns whether a retry is among the choices. For an undecided transfer or a changed account, it would do nothing. */
static bool append_remedy(struct console *console, const char *problem, const char *id, struct http_reply *reply) {
    const char *const parameters[] = {problem, NULL, id};
    const char *values[STUCK_COLUMNS];
    struct buf *page = &reply->body;
    struct report_rows rows;
    struct error error;
    bool offers_retry = false;
    if (!console_ask(console, &report_stuck, REPORT_SHORT, parameters, 1, &rows, &error)) {
        pages_append_fault(&error, reply);
    } else if (rows.count > 0) {
        report_read(&rows, 0, values);
        buf_append_text(page, "<h3>What to do</h3><p>");
        html_append_unbroken(page, values[STUCK_CAUSE]);
        buf_append_text(page, "</p><ul class=\"choices\">");
        choices_append_each(page, values[STUCK_CHOICES], rows_append_choice);
        buf_append_text(page, "</ul>");
        offers_retry = strstr(values[STUCK_CHOICES], "\"leasectl retry ") != NULL;
    }
    report_release(&rows);
    return offers_retry;
}

static void append_transfer(struct console *console, const char *const *values, const char *const *lease,
                            struct http_reply *reply) {
    const struct transfer_state *state = transfer_state_find(values[TRANSFER_STATE]);
    const struct problem_type *problem = find_problem(state->name);
    const char *kind = lease[rows_column(&report_lease, "kind")];
    bool has_failed = strcmp(state->name, "failed") == 0, is_dropped = strcmp(state->name, "dropped") == 0;
    struct buf *page = &reply->body;
    buf_appendf(page, "<section id=\"transfer\"><h2>%s</h2><p>", state->heading);
    html_append(page, state->meaning);
    buf_append_text(page, ".</p>");
    bool offers_retry = problem != NULL && append_remedy(console, problem->code, values[TRANSFER_ID], reply);
    buf_append_text(page, "<p class=\"actions\">");
    if (offers_retry || has_failed || is_dropped)
        controls_append_retry(lease, page);
    if (problem != NULL || has_failed)
        controls_append_button(page, "dismiss", "Dismiss", kind);
    else if (!is_dropped && state->bank != BANK_YES)
        controls_append_button(page, "cancel", "Cancel", kind);
    controls_append_amount(values[TRANSFER_ID], page);
    controls_append_button(page, "pause", "Pause all transfers", kind);
    buf_append_text(page, "</p></section>");
}

/* The lease is read first, so that a retry cannot name a dismissal which the transfer's state does not show. */
bool transfer_append_section(struct console *console, const char *kind, const char *name, struct http_reply *reply) {
    const char *const parameters[] = {kind, name, NULL};
    const char *lease[OUTPUT_COLUMNS_MAX], *values[TRANSFER_COLUMNS];
    struct report_rows leases = {0}, transfers = {0};
    struct error error;
    if (!console_ask(console, &report_lease, REPORT_SHORT, parameters, 1, &leases, &error) ||
        !console_ask(console, &report_transfers, REPORT_SHORT, parameters, 1, &transfers, &error))
        pages_append_fault(&error, reply);
    bool is_transfer = leases.count > 0 && transfers.count > 0;
    if (is_transfer) {
        report_read(&leases, 0, lease);
        report_read(&transfers, 0, values);
        append_transfer(console, values, lease, reply);
    }
    report_release(&leases);
    report_release(&transfers);
    return is_transfer;
}

/* Sections with buttons for operator actions. files/actions.js handles the buttons. */
#ifndef LEASE_CONSOLE_CONTROLS_H
#define LEASE_CONSOLE_CONTROLS_H

#include "common/lease.h"
#include "coordinator/console/rows.h"

rows_draw_fn controls_draw_kinds;             /* counts that link to their lists; pause or resume */
rows_draw_fn controls_draw_lease;             /* one lease and its errors; retry, cancel or dismiss; its payload */
rows_draw_fn controls_draw_lease_of_period;   /* without what the period itself tells */
rows_draw_fn controls_draw_lease_of_transfer; /* without the transfer's state and buttons */
rows_draw_fn controls_draw_jobs;              /* dismiss or retire */

/* A button for an action on a kind, or on the lease that the page is about. */
void controls_append_button(struct buf *page, const char *action, const char *label, const char *kind);
/* The retry of a row of report_lease. It is refused if the lease has ended again, or was dismissed, since that row. */
void controls_append_retry(const char *const *lease, struct buf *page);
/* A button that shows the payload of the transfer KIND/NAME. */
void controls_append_amount(const char *id, struct buf *page);

/* Whether the command is offered for all leases in that state. */
bool controls_applies_to(enum lease_command command, const char *state);
/* Buttons for all that match the parameters of report_leases, a row of them for each kind among `rows`. None unless the
 * filter is a state, with at most a kind and a prefix. */
void controls_append_bulk(const struct report_rows *rows, const char *const *parameters, struct buf *page);

#endif

/* The section "Transfers" of a release's page, and of the page of one of its periods. */
#ifndef LEASE_CONSOLE_PERIOD_TRANSFERS_H
#define LEASE_CONSOLE_PERIOD_TRANSFERS_H

#include "coordinator/console/console_private.h"

enum { PERIOD_TRANSFERS_OPEN_MAX = 3 };

/* Counts the transfers of a job's last periods, or of the one period that `name` is. The periods in `open` are counted
 * too, and their unpaid transfers are listed. That list has the oldest first, and ends with NULL. */
void period_transfers_append(struct console *console, const char *kind, const char *name, const char *const *open,
                             struct http_reply *reply);

#endif

/* The top of a lease's page, if the lease is a transfer: its state as one, the remedy, and the buttons. */
#ifndef LEASE_CONSOLE_TRANSFER_H
#define LEASE_CONSOLE_TRANSFER_H

#include "coordinator/console/console_private.h"

/* Returns whether the lease is a transfer, and appends nothing otherwise. It must not be called for a period, whose
 * name selects all of its transfers. */
bool transfer_append_section(struct console *console, const char *kind, const char *name, struct http_reply *reply);

#endif

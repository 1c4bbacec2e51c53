/* The top of a lease's page, if the lease is a transfer: its state as one, its amount and the remedy. */
#ifndef LEASE_CONSOLE_TRANSFER_H
#define LEASE_CONSOLE_TRANSFER_H

#include "coordinator/console/console_private.h"

/* Appends nothing for any other lease. It must not be called for a period, whose name selects all of its transfers. */
void transfer_append_section(struct console *console, const char *kind, const char *lease, struct http_reply *reply);

#endif

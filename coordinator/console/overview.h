/* The first page: whether commands are decided, which jobs are late, how the queues stand, and the problems by type. */
#ifndef LEASE_CONSOLE_OVERVIEW_H
#define LEASE_CONSOLE_OVERVIEW_H

#include "coordinator/console/console_private.h"

/* A part that cannot be read says so, and leaves the others as they are. */
void overview_append_page(struct console *console, struct http_reply *reply);

#endif

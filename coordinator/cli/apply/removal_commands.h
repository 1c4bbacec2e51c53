/* The commands that tell the coordinator to expect nothing more of an application that is removed. */
#ifndef LEASE_CLI_REMOVAL_COMMANDS_H
#define LEASE_CLI_REMOVAL_COMMANDS_H

#include "coordinator/cli/apply/plan.h"

/* Appends them with their explanation. A kind or job that another database is known to use gets a note instead.
 * A failure is printed, and its status returned. */
enum cli_exit removal_commands_append(struct plan *plan, struct buf *text);

#endif

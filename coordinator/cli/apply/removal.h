/* The script that removes an application's set-up from its database. */
#ifndef LEASE_CLI_REMOVAL_H
#define LEASE_CLI_REMOVAL_H

#include "coordinator/cli/apply/plan.h"

/* Prints it, or refuses with CLI_NO while work is open. The plan's steps are the installed sections that the file
 * lacks. The plan must have the coordinator's database. */
enum cli_exit removal_print(struct plan *plan, bool drops_records);

#endif

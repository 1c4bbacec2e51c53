/* leasectl guard fence and guard remove --fenced, where --app-database is MySQL or MariaDB. */
#ifndef LEASE_CLI_MYSQL_FENCE_H
#define LEASE_CLI_MYSQL_FENCE_H

#include "coordinator/cli/cli.h"
#include "coordinator/cli/guard/guard_state.h"

enum cli_exit mysql_fence_add(struct cli *cli);
/* Takes the arguments of `guard fence --print-sql`. */
enum cli_exit mysql_fence_look(struct cli *cli, enum guard_state *ret_state);
enum cli_exit mysql_fence_remove(struct cli *cli);

#endif

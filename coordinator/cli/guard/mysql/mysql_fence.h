/* leasectl guard fence and guard remove --fenced, where --app-database is MySQL or MariaDB. */
#ifndef LEASE_CLI_MYSQL_FENCE_H
#define LEASE_CLI_MYSQL_FENCE_H

#include "coordinator/cli/cli.h"

enum cli_exit mysql_fence_add(struct cli *cli);
enum cli_exit mysql_fence_remove(struct cli *cli);

#endif

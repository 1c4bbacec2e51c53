/* leasectl guard check, where --app-database is MySQL or MariaDB. */
#ifndef LEASE_CLI_MYSQL_CHECK_H
#define LEASE_CLI_MYSQL_CHECK_H

#include "coordinator/cli/cli.h"

/* `columns` are those of the command's output. */
enum cli_exit mysql_check_run(struct cli *cli, const struct output_column *columns);

#endif

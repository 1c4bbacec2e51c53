/* leasectl guard add, ls and remove, where --app-database is MySQL or MariaDB. */
#ifndef LEASE_CLI_MYSQL_GUARD_H
#define LEASE_CLI_MYSQL_GUARD_H

#include "coordinator/cli/cli.h"
#include "coordinator/cli/guard/guard_state.h"

bool mysql_guard_applies(const struct cli *cli);

/* `columns` are those of the command's output. */
enum cli_exit mysql_guard_add(struct cli *cli, const struct output_column *columns);
/* Takes the arguments of `guard add --print-sql`. With GUARD_WIDER, `tables` names those that would lose protection. */
enum cli_exit mysql_guard_look(struct cli *cli, enum guard_state *ret_state, struct buf *tables);
enum cli_exit mysql_guard_ls(struct cli *cli, const struct output_column *columns);
enum cli_exit mysql_guard_remove(struct cli *cli);

#endif

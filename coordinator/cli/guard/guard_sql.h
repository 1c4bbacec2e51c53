/* The PostgreSQL statements of leasectl guard, as text that can be run or printed for a migration. */
#ifndef LEASE_CLI_GUARD_SQL_H
#define LEASE_CLI_GUARD_SQL_H

#include "coordinator/cli/cli.h"

void guard_sql_literal(struct buf *sql, const char *text);

/* Append calls of lease.add_guard and lease.query_findings. They fail if the file of --query cannot be read. */
bool guard_sql_add(struct buf *sql, const struct arguments *arguments, struct error *error) MUST_USE;
bool guard_sql_query_findings(struct buf *sql, const struct arguments *arguments, struct error *error) MUST_USE;

/* Appends what loads the standalone guard and the gate. With `db`, it leaves out what that database has already. */
bool guard_sql_install(struct buf *sql, struct db *db, struct error *error) MUST_USE;

#endif

/* The PostgreSQL statements of leasectl guard, as text that can be run or printed for a migration. */
#ifndef LEASE_CLI_GUARD_SQL_H
#define LEASE_CLI_GUARD_SQL_H

#include "coordinator/cli/cli.h"

#define GUARD_FENCE_COLUMN "fence"
#define GUARD_REMOVE_HINT "to stop checking the fences of a table, add --fenced"
#define GUARD_QUERY_HINT                                                                                               \
    "check the table names; the file must hold UTF-8 SELECT statements, with sample values instead of parameters"
#define GUARD_FENCED_NOTE "the table is fenced: its rows now need the fence of a live run"
#define GUARD_UNFENCED_NOTE "the table's fences are no longer checked"

/* The value of --column, or its default. */
const char *guard_sql_fence_column(const struct arguments *arguments);

/* Appends the files of --query, each followed by a semicolon. The error's code is query_file. */
bool guard_sql_read_queries(struct buf *text, const struct arguments *arguments, struct error *error) MUST_USE;

void guard_sql_literal(struct buf *sql, const char *text);

/* Append calls of lease.add_guard and lease.query_findings. They fail if the file of --query cannot be read. */
bool guard_sql_add(struct buf *sql, const struct arguments *arguments, struct error *error) MUST_USE;
bool guard_sql_query_findings(struct buf *sql, const struct arguments *arguments, struct error *error) MUST_USE;
/* Appends the arguments of lease.add_guard as the declarations of a DO block. */
bool guard_sql_declare(struct buf *sql, const struct arguments *arguments, struct error *error) MUST_USE;

/* Appends the call of lease.fence_table. */
void guard_sql_fence(struct buf *sql, const struct arguments *arguments);

/* Whether the schema has the version of the file `text`, or a later one. */
bool guard_sql_is_loaded(struct db *db, const char *schema, const char *text, bool *ret_is_loaded, struct error *error)
    MUST_USE;
bool guard_sql_has_gate(struct db *db, bool *ret_has_gate, struct error *error) MUST_USE;

/* Appends what loads the standalone guard and the gate. With `db`, it leaves out what that database has already. */
bool guard_sql_install(struct buf *sql, struct db *db, struct error *error) MUST_USE;

#endif

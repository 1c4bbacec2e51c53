/* The statements that install the MySQL guard and gate, and that add or remove one guard. */
#ifndef LEASE_CLI_MYSQL_SCRIPT_H
#define LEASE_CLI_MYSQL_SCRIPT_H

#include "coordinator/cli/guard/mysql/mysql_plan.h"

/* What the files of sql/mysql/ record in lease_guard.version and lease_gate.version. */
enum { MYSQL_GUARD_VERSION = 3, MYSQL_GATE_VERSION = 3 };
enum { MYSQL_FENCED_VERSION = 2 }; /* the first with fenced tables, and with guards that belong to a database */

enum { MYSQL_DEFINITION_SIZE = 9 };
enum { MYSQL_PRINTED_LOCK_WAIT_S = 10 }; /* a printed script cannot try again */

#define MYSQL_NODE_COLUMNS                                                                                             \
    "type, no, parent, role, table_schema, table_name, foreign_key, protects, triggers, is_owned, column_names, "      \
    "column_kinds, key_size, key_sql, on_sql"

/* A script is a struct buf of statements, each followed by a NUL. */
void mysql_script_end_statement(struct buf *script);
void mysql_script_add(struct buf *script, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The session's settings, which the routines and triggers keep. lock_wait_s bounds each wait for a table. */
void mysql_script_begin(struct buf *script, int lock_wait_s);
void mysql_script_end(struct buf *script);
/* Runs the statement in @leasehold_sql. */
void mysql_script_add_prepared(struct buf *script);

/* On MariaDB, a trigger has none of its definer's roles. So the statements between these run without the session's. */
void mysql_script_leave_role(struct buf *script);
void mysql_script_resume_role(struct buf *script);

/* Appends a part of a trigger from sql/mysql/triggers/, for that annex. */
void mysql_script_append_part(const char *path, const char *annex, struct buf *script);

/* Fails unless the login may read the table, as its triggers must. MySQL would tell only at the first write. */
void mysql_script_try_reading(struct buf *script, const char *database, const struct mysql_table *table);

/* Fails while a pin is live on the server. It comes before any replacement of procedures. */
void mysql_script_refuse_live_runs(struct buf *script);
/* Creates what is missing, and replaces the procedures that have changed since that version of the guard. The script
 * refuses to run on an older one. With `takes_over` it also replaces those that run as their definer; triggers call
 * none. */
void mysql_script_install(struct buf *script, int from_version, bool takes_over);
/* The same for the gate, but the script leaves an older one as it is. */
void mysql_script_install_gate(struct buf *script, int from_version, bool takes_over);
/* Creates what is missing of the outbox. */
void mysql_script_install_outbox(struct buf *script);
/* The part of that which needs nothing outside the current database. It replaces no procedure. */
void mysql_script_install_own_outbox(struct buf *script);
/* Gives the current database its own part of the gate, and its table of effect keys. It comes before any change of
 * triggers or tables. */
void mysql_script_install_effects(struct buf *script);
/* Only the former. It comes after such a change, and before a removal. */
void mysql_script_add_home(struct buf *script);
/* The number of procedures in that version of the guard, with those of the gate of the same version. */
size_t mysql_script_count_procedures(int version);
/* In one file of sql/mysql/. */
size_t mysql_script_count_procedures_in(const char *path);

/* A checksum of all that the plan's triggers and nodes depend on, apart from the annex. */
void mysql_script_definition(const struct mysql_plan *plan, char ret_definition[MYSQL_DEFINITION_SIZE]);
/* `drops` is a script that drops the type's earlier triggers. */
void mysql_script_add_guard(struct buf *script, const struct mysql_plan *plan, const char *annex,
                            const struct buf *drops);
/* A query that yields MYSQL_NODE_COLUMNS of the plan's rows of lease_guard.node. */
void mysql_script_append_nodes(const struct mysql_plan *plan, struct buf *sql);

/* In a form that the mysql client, Flyway and Liquibase all read. */
void mysql_script_print(const struct buf *script, const char *title, FILE *out);
/* The same for statements that each end with a line of //. */
void mysql_script_append_frame(const char *body, const char *title, struct buf *text);

#endif

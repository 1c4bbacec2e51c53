/* The connection of a guard command to MySQL or MariaDB: what is installed there, and running or printing scripts.
 * A function that returns false has set the session's error. */
#ifndef LEASE_CLI_MYSQL_SESSION_H
#define LEASE_CLI_MYSQL_SESSION_H

#include "coordinator/cli/guard/mysql_catalog.h"

struct mysql_session {
    struct cli *cli;
    struct app_db *db;
    struct mysql_name database;
    bool has_tables; /* the guard's */
    bool has_gate;
    bool has_triggers;        /* of any guard or fenced table */
    bool lacks_definer;       /* of the procedures */
    bool has_broken_triggers; /* their definer cannot run them */
    bool is_upgraded;
    size_t procedures;
    long recorded; /* the guard's version; 0 for none */
    int version;   /* the same, if it and the gate are complete; otherwise 0 */
    struct error error;
};

/* Set `cli` first. Close it in either case. */
bool mysql_session_open(struct mysql_session *session) MUST_USE;
/* Returns `code`, or without `is_ok` reports the error. */
enum cli_exit mysql_session_close(struct mysql_session *session, bool is_ok, enum cli_exit code);

/* `parameter` is $1, or NULL. */
bool mysql_session_query(struct mysql_session *session, const char *sql, const char *parameter,
                         const struct app_reader *reader) MUST_USE;
bool mysql_session_query_number(struct mysql_session *session, const char *sql, const char *parameter, long *ret_number)
    MUST_USE;
/* An app_reader's handler, whose context is a long. */
void mysql_keep_number(void *context, const struct app_row *row);

/* Prints the rows of the queries, which end with NULL, as one table. */
bool mysql_session_print(struct mysql_session *session, const char *const *queries, const struct output_column *columns,
                         size_t count, size_t *ret_rows) MUST_USE;

/* Adds a DROP to the script for each trigger that the query names by schema and name. */
bool mysql_session_find_drops(struct mysql_session *session, const char *sql, const char *const *parameters,
                              size_t count, struct buf *script) MUST_USE;

/* Whether triggers that look intact must be created again, for another definer. */
bool mysql_session_replaces_triggers(const struct mysql_session *session);
/* Before the first installation on a server with a binary log, says what its readers need. */
bool mysql_session_warn_of_replicas(struct mysql_session *session) MUST_USE;

/* Installs or upgrades the guard and the gate. They become the login's with --take-over, or if their definer is gone.
 */
bool mysql_session_upgrade(struct mysql_session *session) MUST_USE;
/* Wraps the steps in what every script needs, and runs it, or with --print-sql prints it under the title action-name.
 */
bool mysql_session_deliver(struct mysql_session *session, const char *action, const char *name, const struct buf *steps)
    MUST_USE;

#endif

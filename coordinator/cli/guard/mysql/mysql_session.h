/* The connection of a guard command to MySQL or MariaDB: what is installed there, and running or printing scripts.
 * A function that returns false has set the session's error. */
#ifndef LEASE_CLI_MYSQL_SESSION_H
#define LEASE_CLI_MYSQL_SESSION_H

#include "coordinator/cli/guard/mysql/mysql_plan.h"

#define MYSQL_IS_HERE "DATABASE() IS NULL OR table_schema = DATABASE()"
#define MYSQL_NODES_HERE "type IN (SELECT type FROM lease_guard.node WHERE " MYSQL_IS_HERE ")"

struct mysql_session {
    struct cli *cli;
    struct app_db *db;
    struct mysql_name database;
    struct mysql_name annex; /* see mysql_session_choose_annex */
    bool has_tables;         /* the guard's */
    bool has_gate;
    bool has_triggers;        /* of any guard or fenced table */
    bool lacks_definer;       /* of the procedures */
    bool has_other_definer;   /* one of them runs as another login */
    bool has_broken_triggers; /* their definer cannot run them */
    bool is_upgraded;
    size_t procedures;
    long gate_version;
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
/* The same for a struct mysql_name. */
void mysql_keep_name(void *context, const struct app_row *row);

/* Prints the rows of the queries, which end with NULL, as one table. */
bool mysql_session_print(struct mysql_session *session, const char *const *queries, const struct output_column *columns,
                         size_t count, size_t *ret_rows) MUST_USE;

/* The start of a query over the nodes of the plan, and over the installed ones that `filter` lets pass. Either may be
 * NULL. */
void mysql_session_append_nodes(const struct mysql_session *session, const struct mysql_plan *plan, const char *filter,
                                struct buf *sql);
/* With --query, finds what it reads, and puts that as JSON into `json` and @lease_guard_reads. */
bool mysql_session_find_reads(struct mysql_session *session, struct mysql_reads *reads, struct buf *json) MUST_USE;

/* Adds a DROP to the script for each trigger that the query names by schema and name. */
bool mysql_session_find_drops(struct mysql_session *session, const char *sql, const char *const *parameters,
                              size_t count, struct buf *script) MUST_USE;

/* Chooses the annex (sql/mysql/guard/annexes.sql) for new triggers: the one that the database uses, and if there is
 * none or with --take-over its own. `type` is that of the guard which is added, or "". */
bool mysql_session_choose_annex(struct mysql_session *session, const char *type) MUST_USE;
/* Whether the guard and the gate are complete and of this version. */
bool mysql_session_is_current(const struct mysql_session *session);
/* Whether triggers that look intact must be created again, for another definer. */
bool mysql_session_replaces_triggers(const struct mysql_session *session);
/* Comes before an installation or upgrade; see replicas.h. */
bool mysql_session_mind_replicas(struct mysql_session *session) MUST_USE;
/* With --print-sql or --dry-run. */
bool mysql_session_changes_nothing(const struct mysql_session *session);
/* Tries the new triggers whose names begin with `stem` (mysql_trial.h). If a write fails, it runs `drops` and is 42501.
 */
bool mysql_session_prove_writes(struct mysql_session *session, const char *stem, const struct buf *drops) MUST_USE;

/* Installs or upgrades the guard and the gate. They become the login's with --take-over, or if their definer is gone.
 */
bool mysql_session_upgrade(struct mysql_session *session) MUST_USE;
/* Follows the statements of mysql_script_install_effects, and warns if the gate cannot use that table. */
bool mysql_mind_effect_keys(struct cli *cli, struct app_db *db, struct error *error) MUST_USE;
/* Wraps the steps in what every script needs, and runs it, or with --print-sql prints it under the title action-name.
 */
bool mysql_session_deliver(struct mysql_session *session, const char *action, const char *name, const struct buf *steps)
    MUST_USE;

#endif

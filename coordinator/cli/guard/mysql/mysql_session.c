/* See mysql_session.h. */
#include "coordinator/cli/guard/mysql/mysql_session.h"

#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/guard/mysql/mysql_trial.h"
#include "coordinator/cli/guard/replicas.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* Queries queue behind DDL that waits for a table, so it waits briefly and tries again. */
    LOCK_WAIT_S = 1,
    LOCK_TRIES = 15,
    LOCK_PAUSE_MS = 1000,
};

/* ---- statements ---- */

bool mysql_session_query(struct mysql_session *session, const char *sql, const char *parameter,
                         const struct app_reader *reader) {
    return app_db_query(session->db, sql, &parameter, parameter != NULL, reader, &session->error);
}

void mysql_keep_number(void *context, const struct app_row *row) {
    *(long *)context = row->values[0] != NULL ? strtol(row->values[0], NULL, 10) : 0;
}

void mysql_keep_name(void *context, const struct app_row *row) {
    struct mysql_name *name = context;
    snprintf(name->text, sizeof name->text, "%s", row->values[0] != NULL ? row->values[0] : "");
}

bool mysql_session_query_number(struct mysql_session *session, const char *sql, const char *parameter,
                                long *ret_number) {
    return mysql_session_query(session, sql, parameter, &(struct app_reader){mysql_keep_number, ret_number});
}

static bool run_statement(struct mysql_session *session, const char *sql) {
    for (int tries = 1; !mysql_session_query(session, sql, NULL, NULL); tries++) {
        if (strcmp(session->error.code, "55P03") != 0 || tries == LOCK_TRIES)
            return false;
        if (tries == 1)
            cli_note(session->cli, "waiting for open transactions on the tables");
        cli_pause_ms(LOCK_PAUSE_MS);
    }
    return true;
}

static bool run_script(struct mysql_session *session, const struct buf *script) {
    for (size_t at = 0; at < script->size; at += strlen(script->data + at) + 1)
        if (!run_statement(session, script->data + at))
            return false;
    return true;
}

static void print_row(void *context, const struct app_row *row) {
    output_row(context, row->values);
}

bool mysql_session_print(struct mysql_session *session, const char *const *queries, const struct output_column *columns,
                         size_t count, size_t *ret_rows) {
    struct cli *cli = session->cli;
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, count);
    bool is_ok = true;
    for (; is_ok && *queries != NULL; queries++)
        is_ok = mysql_session_query(session, *queries, NULL, &(struct app_reader){print_row, &output});
    *ret_rows = output_end(&output);
    return is_ok;
}

void mysql_session_append_nodes(const struct mysql_session *session, const struct mysql_plan *plan, const char *filter,
                                struct buf *sql) {
    buf_append_text(sql, "WITH node (" MYSQL_NODE_COLUMNS ") AS (");
    if (plan != NULL)
        mysql_script_append_nodes(plan, sql);
    if (filter != NULL && session->has_tables)
        buf_appendf(sql, "%sSELECT " MYSQL_NODE_COLUMNS " FROM lease_guard.node WHERE %s",
                    plan != NULL ? " UNION ALL " : "", filter);
    else if (plan == NULL)
        buf_append_text(sql, "SELECT '', 0, 0, '', '', '', '', '', '', 0, '', '', 0, '', '' FROM DUAL WHERE false");
    buf_append_text(sql, ")\n");
}

bool mysql_session_find_reads(struct mysql_session *session, struct mysql_reads *reads, struct buf *json) {
    if (!arguments_has(&session->cli->arguments, "query"))
        return true;
    if (!mysql_reads_find(session->cli, session->db, &session->database, reads, &session->error))
        return false;
    mysql_reads_append_json(reads, session->database.text, json);
    return mysql_session_query(session, "SET @lease_guard_reads = $1", buf_text(json), NULL);
}

/* ---- the session ---- */

static void keep_installed(void *context, const struct app_row *row) {
    enum { DATABASE, TABLES, GATE, PROCEDURES, TRIGGERS, OTHER_DEFINERS };
    struct mysql_session *session = context;
    snprintf(session->database.text, sizeof session->database.text, "%s", row->values[DATABASE]);
    session->has_tables = strcmp(row->values[TABLES], "2") == 0;
    session->has_gate = strcmp(row->values[GATE], "1") == 0;
    session->procedures = strtoul(row->values[PROCEDURES], NULL, 10);
    session->has_triggers = strcmp(row->values[TRIGGERS], "0") != 0;
    session->has_other_definer = strcmp(row->values[OTHER_DEFINERS], "0") != 0;
}

bool mysql_session_changes_nothing(const struct mysql_session *session) {
    const struct cli *cli = session->cli;
    return arguments_has(&cli->arguments, "print-sql") ||
           (cli->command == &command_guard_add && arguments_has(&cli->arguments, "dry-run"));
}

/* A login that may not call the procedure learns that from its own work. */
static bool find_definers(struct mysql_session *session) {
    const struct cli_command *command = session->cli->command;
    const struct app_reader reader = {app_db_note_row, &session->has_broken_triggers};
    if (session->procedures > 0 &&
        !mysql_session_query(session, "CALL lease_guard.find_damage('', @table, @code, @finding)", NULL, NULL))
        session->lacks_definer = strcmp(session->error.code, "app_db_no_definer") == 0;
    if (!session->has_triggers || (command != &command_guard_add && command != &command_guard_fence))
        return true;
    return mysql_session_query(session, mysql_embedded("queries/definers.sql"), NULL, &reader) &&
           (mysql_session_changes_nothing(session) ||
            mysql_trial_run(session->cli, session->db, "", &reader, &session->error));
}

bool mysql_session_open(struct mysql_session *session) {
    struct buf settings = BUF_INIT;
    mysql_script_begin(&settings, LOCK_WAIT_S);
    mysql_script_add(&settings, "SET group_concat_max_len = 1000000, innodb_lock_wait_timeout = %d", LOCK_WAIT_S);
    bool is_ok = app_db_open(session->cli->options.app_database, CLI_UNBOUNDED, &session->db, &session->error) &&
                 run_script(session, &settings) &&
                 mysql_session_query(session, mysql_embedded("queries/installed.sql"), NULL,
                                     &(struct app_reader){keep_installed, session});
    buf_release(&settings);
    if (is_ok && session->has_tables)
        is_ok = mysql_session_query_number(session, "SELECT MAX(version) FROM lease_guard.version", NULL,
                                           &session->recorded);
    if (is_ok && session->has_gate)
        is_ok = mysql_session_query_number(session, "SELECT MAX(version) FROM lease_gate.version", NULL,
                                           &session->gate_version);
    if (!is_ok || !find_definers(session))
        return false;
    int recorded = (int)session->recorded;
    if (session->gate_version >= recorded && session->procedures >= mysql_script_count_procedures(recorded))
        session->version = recorded;
    return (recorded <= MYSQL_GUARD_VERSION && session->gate_version <= MYSQL_GATE_VERSION) ||
           error_set(&session->error, ERROR_FATAL, "LE102", "the installed guard is newer than this leasectl");
}

enum cli_exit mysql_session_close(struct mysql_session *session, bool is_ok, enum cli_exit code) {
    static const struct {
        const char *code;
        enum cli_exit exit;
        const char *next;
    } meanings[] = {
        {"LE021", CLI_NO, "wait until the run ends, or cancel it"},
        {"query_file", CLI_DATA, NULL},
        {"LE102", CLI_CONFIGURATION, "use the leasectl of that version"},
        {"55P03", CLI_TEMPORARY, "end the open transactions on the tables, and run the command again to complete it"},
        {"42501", CLI_PERMISSION,
         "the login needs ALL on lease_guard.* and lease_gate.*, and SELECT and TRIGGER on the tables, on MariaDB "
         "not through a role; with binary "
         "logging, also SUPER or the server setting log_bin_trust_function_creators = 1"},
    };
    app_db_free(session->db);
    for (size_t i = 0; !is_ok && i < sizeof meanings / sizeof *meanings; i++)
        if (strcmp(session->error.code, meanings[i].code) == 0)
            return cli_fail(session->cli, meanings[i].exit, meanings[i].next, "%s", session->error.message);
    return is_ok ? code : app_db_fail(session->cli, &session->error);
}

/* ---- changing ---- */

struct drops {
    const char *database;
    struct buf *script;
};

static void add_drop(void *context, const struct app_row *row) {
    struct drops *drops = context;
    buf_append_text(drops->script, "DROP TRIGGER IF EXISTS ");
    mysql_append_name(drops->database, row->values[0], row->values[1], drops->script);
    mysql_script_end_statement(drops->script);
}

bool mysql_session_find_drops(struct mysql_session *session, const char *sql, const char *const *parameters,
                              size_t count, struct buf *script) {
    struct drops drops = {session->database.text, script};
    return app_db_query(session->db, sql, parameters, count, &(struct app_reader){add_drop, &drops}, &session->error);
}

static bool adds_with(const struct mysql_session *session, const char *option) {
    return session->cli->command != &command_guard_remove && arguments_has(&session->cli->arguments, option);
}

static bool takes_over(const struct mysql_session *session) {
    return session->lacks_definer || adds_with(session, "take-over");
}

/* Without their definer, the procedures already fail every run. A printed script may run as any login. */
static void add_installation(const struct mysql_session *session, long from_guard, long from_gate, struct buf *script) {
    bool changes_definer = session->lacks_definer || (adds_with(session, "take-over") &&
                                                      (session->has_other_definer || adds_with(session, "print-sql")));
    bool replaces =
        changes_definer || from_guard < MYSQL_GUARD_VERSION || (session->has_gate && from_gate < MYSQL_GATE_VERSION);
    if (replaces && !session->lacks_definer && !adds_with(session, "beside-runs"))
        mysql_script_refuse_live_runs(script);
    mysql_script_install(script, (int)from_guard, changes_definer);
    mysql_script_install_gate(script, (int)from_gate, changes_definer);
}

bool mysql_session_choose_annex(struct mysql_session *session, const char *type) {
    static const char released[] =
        "SELECT '' FROM lease_guard.node WHERE no = 0 AND table_schema = DATABASE() AND type <> $1";
    const struct app_reader reader = {mysql_keep_name, &session->annex};
    if (!mysql_session_query(session, "SELECT CONCAT('_', LEFT(SHA2(COALESCE(DATABASE(), ''), 256), 8))", NULL,
                             &reader))
        return false;
    if (!session->has_tables || arguments_has(&session->cli->arguments, "take-over"))
        return true;
    bool has_annexes = session->is_upgraded || session->recorded >= MYSQL_FENCED_VERSION;
    return mysql_session_query(session, has_annexes ? mysql_embedded("queries/annex.sql") : released, type, &reader);
}

bool mysql_session_is_current(const struct mysql_session *session) {
    return session->version == MYSQL_GUARD_VERSION && session->gate_version == MYSQL_GATE_VERSION;
}

bool mysql_session_replaces_triggers(const struct mysql_session *session) {
    return session->has_broken_triggers || takes_over(session);
}

bool mysql_session_mind_replicas(struct mysql_session *session) {
    bool is_first = !session->has_tables && session->cli->command != &command_guard_remove &&
                    !mysql_session_changes_nothing(session);
    return session->version >= MYSQL_FENCED_VERSION ||
           replicas_mind_log_readers(session->cli, session->db, is_first, &session->error);
}

static void keep_failure(void *context, const struct app_row *row) {
    enum { TABLE = 1, FINDING = 4 };
    (void)error_set(context, ERROR_FATAL, "42501", "the triggers were dropped again. On %s, %s", row->values[TABLE],
                    row->values[FINDING]);
}

bool mysql_session_prove_writes(struct mysql_session *session, const char *stem, const struct buf *drops) {
    struct error failure = {0};
    if (!mysql_trial_run(session->cli, session->db, stem, &(struct app_reader){keep_failure, &failure},
                         &session->error))
        return false;
    if (failure.code[0] != '\0' && run_script(session, drops))
        session->error = failure;
    return failure.code[0] == '\0';
}

bool mysql_mind_effect_keys(struct cli *cli, struct app_db *db, struct error *error) {
    long lacks_keys = 0;
    if (!app_db_query(db, "SELECT @lease_gate_lacks_keys", NULL, 0,
                      &(struct app_reader){mysql_keep_number, &lacks_keys}, error))
        return false;
    if (lacks_keys)
        cli_note(cli, "this database's dumps will lack its effect keys, so a restored run could skip or repeat writes. "
                      "Grant ALL on its table leasehold_effect to this login and to the one that installed "
                      "lease_gate, and repeat the command");
    return true;
}

bool mysql_session_deliver(struct mysql_session *session, const char *action, const char *name,
                           const struct buf *steps) {
    bool prints = arguments_has(&session->cli->arguments, "print-sql");
    struct buf script = BUF_INIT, title = BUF_INIT;
    mysql_script_begin(&script, prints ? MYSQL_PRINTED_LOCK_WAIT_S : LOCK_WAIT_S);
    mysql_script_leave_role(&script);
    if (prints) /* it may run beside other databases' live pins, so it replaces procedures only for an upgrade */
        add_installation(session, session->recorded > 0 ? session->recorded : MYSQL_GUARD_VERSION,
                         session->gate_version > 0 ? session->gate_version : MYSQL_GATE_VERSION, &script);
    if (session->cli->command == &command_guard_remove)
        mysql_script_add_home(&script);
    else
        mysql_script_install_effects(&script);
    buf_append(&script, buf_text(steps), steps->size);
    mysql_script_add_home(&script);
    mysql_script_resume_role(&script);
    mysql_script_end(&script);
    buf_appendf(&title, "%s-%s", action, name);
    if (prints)
        mysql_script_print(&script, buf_text(&title), session->cli->out);
    bool is_ok = prints || (mysql_session_upgrade(session) && run_script(session, &script) &&
                            mysql_mind_effect_keys(session->cli, session->db, &session->error));
    buf_release(&script);
    buf_release(&title);
    return is_ok;
}

/* A replica's replicate-do-db judges DDL by the current database, so that must not be the application's. */
bool mysql_session_upgrade(struct mysql_session *session) {
    if (session->is_upgraded || (mysql_session_is_current(session) && !takes_over(session)))
        return true;
    struct buf install = BUF_INIT, script = BUF_INIT;
    add_installation(session, session->recorded, session->gate_version, &install);
    mysql_script_leave_role(&script);
    for (size_t at = 0; at < install.size; at += strlen(install.data + at) + 1) {
        const char *statement = install.data + at;
        buf_append(&script, statement, strlen(statement) + 1);
        if (session->database.text[0] != '\0' &&
            strstr(statement, "CREATE DATABASE IF NOT EXISTS lease_guard") == statement)
            mysql_script_add(&script, "USE lease_guard");
    }
    mysql_script_resume_role(&script);
    if (session->database.text[0] != '\0') {
        buf_append_text(&script, "USE ");
        mysql_append_quoted(session->database.text, '`', &script);
        mysql_script_end_statement(&script);
    }
    session->is_upgraded = run_script(session, &script);
    buf_release(&install);
    buf_release(&script);
    return session->is_upgraded;
}

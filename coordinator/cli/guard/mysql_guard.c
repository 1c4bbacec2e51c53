/* The guard commands on MySQL and MariaDB; see mysql_guard.h. */
#include "coordinator/cli/guard/mysql_guard.h"

#include "coordinator/cli/guard/mysql_keys.h"
#include "coordinator/cli/guard/mysql_script.h"

#include <stdlib.h>
#include <string.h>

enum {
    PROTECTION_COLUMNS = 4,
    FINDING_COLUMNS = 6,
    TYPE_SIZE_MAX = 32,
    /* Queries queue behind DDL that waits for a table, so it waits briefly and tries again. A printed script cannot. */
    LOCK_WAIT_S = 1,
    LOCK_TRIES = 15,
    LOCK_PAUSE_MS = 1000,
    PRINTED_LOCK_WAIT_S = 10,
};

/* A connection, and what queries/installed.sql has found there. */
struct session {
    struct cli *cli;
    struct app_db *db;
    struct mysql_name database;
    bool has_tables;
    bool is_current;   /* this release's routines, or newer ones, are all there */
    bool has_triggers; /* of any guard */
    struct error error;
};

bool mysql_guard_applies(const struct cli *cli) {
    return cli->options.app_database != NULL && app_db_dialect_of(cli->options.app_database) == APP_MYSQL;
}

/* ---- statements ---- */

static bool query(struct session *session, const char *sql, const char *parameter, const struct app_reader *reader) {
    return app_db_query(session->db, sql, &parameter, parameter != NULL, reader, &session->error);
}

static void keep_number(void *context, const struct app_row *row) {
    *(long *)context = row->values[0] != NULL ? strtol(row->values[0], NULL, 10) : 0;
}

static bool query_number(struct session *session, const char *sql, const char *parameter, long *ret_number) {
    return query(session, sql, parameter, &(struct app_reader){keep_number, ret_number});
}

static bool run_statement(struct session *session, const char *sql) {
    for (int tries = 1; !query(session, sql, NULL, NULL); tries++) {
        if (strcmp(session->error.code, "55P03") != 0 || tries == LOCK_TRIES)
            return false;
        if (tries == 1)
            cli_note(session->cli, "waiting for open transactions on the tables");
        cli_pause_ms(LOCK_PAUSE_MS);
    }
    return true;
}

static bool run_script(struct session *session, const struct buf *script) {
    for (size_t at = 0; at < script->size; at += strlen(script->data + at) + 1)
        if (!run_statement(session, script->data + at))
            return false;
    return true;
}

static void print_row(void *context, const struct app_row *row) {
    output_row(context, row->values);
}

static bool print_query(struct session *session, const char *sql, const struct output_column *columns, size_t count,
                        size_t *ret_rows) {
    struct cli *cli = session->cli;
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, count);
    bool is_ok = query(session, sql, NULL, &(struct app_reader){print_row, &output});
    *ret_rows = output_end(&output);
    return is_ok;
}

/* ---- the session ---- */

static void keep_installed(void *context, const struct app_row *row) {
    enum { DATABASE, TABLES, PROCEDURES, TRIGGERS };
    struct session *session = context;
    snprintf(session->database.text, sizeof session->database.text, "%s", row->values[DATABASE]);
    session->has_tables = strcmp(row->values[TABLES], "3") == 0;
    session->is_current =
        session->has_tables && strtoul(row->values[PROCEDURES], NULL, 10) >= mysql_script_count_procedures();
    session->has_triggers = strcmp(row->values[TRIGGERS], "0") != 0;
}

static bool open_session(struct session *session) {
    struct buf settings = BUF_INIT;
    long guard_version = 0, gate_version = 0;
    mysql_script_begin(&settings, LOCK_WAIT_S);
    mysql_script_add(&settings, "SET group_concat_max_len = 1000000, innodb_lock_wait_timeout = %d", LOCK_WAIT_S);
    bool is_ok =
        app_db_open(session->cli->options.app_database, CLI_UNBOUNDED, &session->db, &session->error) &&
        run_script(session, &settings) &&
        query(session, mysql_embedded("queries/installed.sql"), NULL, &(struct app_reader){keep_installed, session});
    buf_release(&settings);
    if (!is_ok || !session->has_tables)
        return is_ok;
    if (!query_number(session, "SELECT MAX(version) FROM lease_guard.version", NULL, &guard_version) ||
        !query_number(session, "SELECT MAX(version) FROM lease_gate.version", NULL, &gate_version))
        return false;
    session->is_current &= guard_version == MYSQL_GUARD_VERSION && gate_version == MYSQL_GATE_VERSION;
    return (guard_version <= MYSQL_GUARD_VERSION && gate_version <= MYSQL_GATE_VERSION) ||
           error_set(&session->error, ERROR_FATAL, "LE102", "the installed guard is newer than this leasectl");
}

static enum cli_exit close_session(struct session *session, bool is_ok, enum cli_exit code) {
    static const struct {
        const char *code;
        enum cli_exit exit;
        const char *next;
    } meanings[] = {
        {"LE021", CLI_NO, "wait until the run ends, or cancel it"},
        {"LE102", CLI_CONFIGURATION, "use the leasectl of that version"},
        {"55P03", CLI_TEMPORARY, "end the open transactions on the tables, and run the command again to complete it"},
        {"42501", CLI_PERMISSION,
         "the login needs ALL on lease_guard.* and lease_gate.*, and SELECT and TRIGGER on the tables; with binary "
         "logging, also SUPER or the server setting log_bin_trust_function_creators = 1"},
    };
    app_db_free(session->db);
    for (size_t i = 0; !is_ok && i < sizeof meanings / sizeof *meanings; i++)
        if (strcmp(session->error.code, meanings[i].code) == 0)
            return cli_fail(session->cli, meanings[i].exit, meanings[i].next, "%s", session->error.message);
    return is_ok ? code : app_db_fail(session->cli, &session->error);
}

/* ---- adding and removing ---- */

static bool check_type(struct session *session, const char *type) {
    size_t size = strspn(type, "abcdefghijklmnopqrstuvwxyz0123456789_-");
    return (type[0] >= 'a' && type[size] == '\0' && size <= TYPE_SIZE_MAX) ||
           error_set(&session->error, ERROR_REJECT, "LE020",
                     "invalid type '%s': use a lower-case letter and up to 31 more letters, digits, - or _", type);
}

struct drops {
    const char *database;
    struct buf script;
};

static void add_drop(void *context, const struct app_row *row) {
    struct drops *drops = context;
    buf_append_text(&drops->script, "DROP TRIGGER IF EXISTS ");
    mysql_append_name(drops->database, row->values[0], row->values[1], &drops->script);
    mysql_script_end_statement(&drops->script);
}

/* By their names, because a trigger stays with a table that is renamed. */
static bool find_drops(struct session *session, const char *type, struct drops *drops) {
    drops->database = session->database.text;
    return query(session, mysql_embedded("queries/triggers.sql"), type, &(struct app_reader){add_drop, drops});
}

/* Wraps the steps in what every script needs, and prints or runs it. */
static bool deliver(struct session *session, const char *action, const char *type, const struct buf *steps) {
    bool prints = arguments_has(&session->cli->arguments, "print-sql");
    struct buf script = BUF_INIT, title = BUF_INIT;
    mysql_script_begin(&script, prints ? PRINTED_LOCK_WAIT_S : LOCK_WAIT_S);
    if (prints || !session->is_current)
        mysql_script_install(&script);
    buf_append(&script, buf_text(steps), steps->size);
    mysql_script_end(&script);
    buf_appendf(&title, "%s-%s", action, type);
    if (prints)
        mysql_script_print(&script, buf_text(&title), session->cli->out);
    bool is_ok = prints || run_script(session, &script);
    buf_release(&script);
    buf_release(&title);
    return is_ok;
}

/* A deployment may repeat `guard add` while a run is live, so an intact guard of the same definition is left alone. */
static bool is_in_place(struct session *session, const struct mysql_plan *plan, long *ret_is_in_place) {
    char definition[MYSQL_DEFINITION_SIZE];
    mysql_script_definition(plan, definition);
    const char *const parameters[] = {plan->type, definition, plan->nodes[0].table->schema.text};
    return query(session, "CALL lease_guard.find_damage($1, @table, @code, @finding)", plan->type, NULL) &&
           app_db_query(session->db,
                        "SELECT COUNT(*) FROM lease_guard.guard JOIN lease_guard.node USING (type) "
                        "WHERE type = $1 AND definition = $2 AND no = 0 AND table_schema = $3 AND @code IS NULL",
                        parameters, 3, &(struct app_reader){keep_number, ret_is_in_place}, &session->error);
}

static bool upgrade(struct session *session) {
    struct buf script = BUF_INIT;
    if (!session->is_current)
        mysql_script_install(&script);
    session->is_current = run_script(session, &script);
    buf_release(&script);
    return session->is_current;
}

static bool add_guard(struct session *session, const struct mysql_plan *plan) {
    long is_done = 0;
    if (!arguments_has(&session->cli->arguments, "print-sql") &&
        !(upgrade(session) && is_in_place(session, plan, &is_done)))
        return false;
    if (is_done)
        return true;
    struct drops drops = {0};
    struct buf steps = BUF_INIT;
    bool is_ok = find_drops(session, plan->type, &drops);
    mysql_script_add_guard(&steps, plan, &drops.script);
    is_ok = is_ok && deliver(session, "guard", plan->type, &steps);
    buf_release(&drops.script);
    buf_release(&steps);
    return is_ok;
}

/* Of the plan, or with `plan` NULL of all guards. */
static bool print_protection(struct session *session, const struct mysql_plan *plan,
                             const struct output_column *columns, size_t *ret_rows) {
    struct buf sql = BUF_INIT;
    buf_append_text(&sql, "WITH node (" MYSQL_NODE_COLUMNS ") AS (");
    if (plan != NULL)
        mysql_script_append_nodes(plan, &sql);
    else
        buf_append_text(&sql, "SELECT " MYSQL_NODE_COLUMNS " FROM lease_guard.node");
    buf_appendf(&sql, ")\n%s", mysql_embedded("queries/protection.sql"));
    bool is_ok = print_query(session, buf_text(&sql), columns, PROTECTION_COLUMNS, ret_rows);
    buf_release(&sql);
    return is_ok;
}

enum cli_exit mysql_guard_add(struct cli *cli, const struct output_column *columns) {
    static const char *const taken[] = {"type",    "columns",   "child",  "reference",
                                        "dry-run", "print-sql", "output", "time"};
    const struct arguments *arguments = &cli->arguments;
    for (size_t i = 0; i < arguments->given_count; i++) {
        bool is_taken = false;
        for (size_t j = 0; j < sizeof taken / sizeof *taken; j++)
            is_taken |= strcmp(arguments->given[i].option->name, taken[j]) == 0;
        if (!is_taken)
            return cli_fail(cli, CLI_USAGE, NULL, "--%s is for PostgreSQL only", arguments->given[i].option->name);
    }
    if (!arguments_has(arguments, "type") || !arguments_has(arguments, "columns"))
        return cli_fail(cli, CLI_USAGE, "see 'leasectl guard add --help'", "--type and --columns are required");
    bool prints = arguments_has(arguments, "print-sql"), is_dry = arguments_has(arguments, "dry-run") && !prints;
    struct session session = {.cli = cli};
    struct mysql_plan *plan = NULL;
    size_t rows = 0;
    bool is_ok = check_type(&session, arguments_text(arguments, "type")) && open_session(&session) &&
                 mysql_plan_make(session.db, arguments, session.database.text, &plan, &session.error) &&
                 (is_dry || add_guard(&session, plan)) && (prints || print_protection(&session, plan, columns, &rows));
    if (is_ok && is_dry)
        cli_note(cli, "dry run: nothing was changed");
    mysql_plan_free(plan);
    return close_session(&session, is_ok, CLI_YES);
}

enum cli_exit mysql_guard_remove(struct cli *cli) {
    const char *type = cli->arguments.words[0];
    struct session session = {.cli = cli};
    struct drops drops = {0};
    struct buf steps = BUF_INIT;
    long guards = 0;
    bool is_ok = check_type(&session, type) && open_session(&session) && find_drops(&session, type, &drops) &&
                 (!session.has_tables ||
                  query_number(&session, "SELECT COUNT(*) FROM lease_guard.guard WHERE type = $1", type, &guards));
    if (is_ok && guards == 0 && drops.script.size == 0)
        is_ok = error_set(&session.error, ERROR_REJECT, "LE020", "no guard has the type %s", type);
    if (is_ok) {
        mysql_script_add(&steps, "CALL lease_guard.suspend_guard('%s')", type);
        buf_append(&steps, buf_text(&drops.script), drops.script.size);
        mysql_script_add(&steps, "CALL lease_guard.forget_guard('%s')", type);
        is_ok = deliver(&session, "unguard", type, &steps);
    }
    if (is_ok && !arguments_has(&cli->arguments, "print-sql"))
        cli_note(cli, "the guard was removed");
    buf_release(&drops.script);
    buf_release(&steps);
    return close_session(&session, is_ok, CLI_YES);
}

/* ---- listing and checking ---- */

enum cli_exit mysql_guard_ls(struct cli *cli, const struct output_column *columns) {
    struct session session = {.cli = cli};
    size_t rows = 0;
    bool is_ok = open_session(&session) &&
                 (session.has_tables ? print_protection(&session, NULL, columns, &rows)
                                     : print_query(&session, "DO 0", columns, PROTECTION_COLUMNS, &rows));
    if (is_ok && rows == 0)
        cli_note(cli, "no table is guarded");
    return close_session(&session, is_ok, CLI_YES);
}

enum cli_exit mysql_guard_check(struct cli *cli, const struct output_column *columns) {
    static const char not_installed[] =
        "SELECT NULL, NULL, 'not_installed', 'true', "
        "'lease_guard or lease_gate is missing, incomplete or outdated, or the login cannot see it', "
        "'run ''leasectl guard add'' again for each type'";
    static const char count_tables[] =
        "SELECT COUNT(*) FROM lease_guard.node WHERE DATABASE() IS NULL OR table_schema = DATABASE()";
    struct session session = {.cli = cli};
    size_t rows = 0;
    long tables = 0;
    bool is_ok = open_session(&session) && (!session.is_current || query_number(&session, count_tables, NULL, &tables));
    const char *sql = session.has_tables || session.has_triggers ? not_installed : "DO 0";
    is_ok = is_ok && print_query(&session, session.is_current ? "CALL lease_guard.check_guards()" : sql, columns,
                                 FINDING_COLUMNS, &rows);
    if (is_ok && rows == 0 && tables == 0)
        return close_session(&session, true, app_db_fail_unguarded(cli));
    if (is_ok && rows == 0)
        cli_note(cli, "no findings");
    return close_session(&session, is_ok, rows > 0 ? CLI_NO : CLI_YES);
}

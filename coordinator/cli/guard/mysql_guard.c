/* The guard commands on MySQL and MariaDB; see mysql_guard.h. */
#include "coordinator/cli/guard/mysql_guard.h"

#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql_script.h"
#include "coordinator/cli/guard/mysql_session.h"

#include <string.h>

enum {
    PROTECTION_COLUMNS = 4,
    FINDING_COLUMNS = 6,
    TYPE_SIZE_MAX = 32,
};

bool mysql_guard_applies(const struct cli *cli) {
    return cli->options.app_database != NULL && app_db_dialect_of(cli->options.app_database) == APP_MYSQL;
}

/* ---- adding and removing ---- */

static bool check_type(struct mysql_session *session, const char *type) {
    size_t size = strspn(type, "abcdefghijklmnopqrstuvwxyz0123456789_-");
    return (type[0] >= 'a' && type[size] == '\0' && size <= TYPE_SIZE_MAX) ||
           error_set(&session->error, ERROR_REJECT, "LE020",
                     "invalid type '%s': use a lower-case letter and up to 31 more letters, digits, - or _", type);
}

/* By their names, because a trigger stays with a table that is renamed. */
static bool find_drops(struct mysql_session *session, const char *type, struct buf *drops) {
    return mysql_session_find_drops(session, mysql_embedded("queries/triggers.sql"), &type, 1, drops);
}

/* A deployment may repeat `guard add` while a run is live, so an intact guard of the same definition is left alone. */
static bool is_in_place(struct mysql_session *session, const struct mysql_plan *plan, long *ret_is_in_place) {
    char definition[MYSQL_DEFINITION_SIZE];
    mysql_script_definition(plan, definition);
    const char *const parameters[] = {plan->type, definition, plan->nodes[0].table->schema.text};
    return mysql_session_query(session, "CALL lease_guard.find_damage($1, @table, @code, @finding)", plan->type,
                               NULL) &&
           app_db_query(session->db,
                        "SELECT COUNT(*) FROM lease_guard.guard JOIN lease_guard.node USING (type) "
                        "WHERE type = $1 AND definition = $2 AND no = 0 AND table_schema = $3 AND @code IS NULL",
                        parameters, 3, &(struct app_reader){mysql_keep_number, ret_is_in_place}, &session->error);
}

static bool add_guard(struct mysql_session *session, const struct mysql_plan *plan) {
    long is_done = 0;
    if (!arguments_has(&session->cli->arguments, "print-sql") &&
        !(mysql_session_upgrade(session) && is_in_place(session, plan, &is_done)))
        return false;
    if (is_done)
        return true;
    struct buf drops = BUF_INIT;
    struct buf steps = BUF_INIT;
    bool is_ok = find_drops(session, plan->type, &drops);
    mysql_script_add_guard(&steps, plan, &drops);
    is_ok = is_ok && mysql_session_deliver(session, "guard", plan->type, &steps);
    buf_release(&drops);
    buf_release(&steps);
    return is_ok;
}

/* Of the plan, or with `plan` NULL of all guards and fenced tables. */
static bool print_protection(struct mysql_session *session, const struct mysql_plan *plan,
                             const struct output_column *columns, size_t *ret_rows) {
    struct buf sql = BUF_INIT;
    buf_append_text(&sql, "WITH node (" MYSQL_NODE_COLUMNS ") AS (");
    if (plan != NULL)
        mysql_script_append_nodes(plan, &sql);
    else
        buf_append_text(&sql, "SELECT " MYSQL_NODE_COLUMNS " FROM lease_guard.node");
    buf_appendf(&sql, ")\n%s", mysql_embedded("queries/protection.sql"));
    bool lists_fenced = plan == NULL && session->version >= MYSQL_FENCED_VERSION;
    const char *const queries[] = {buf_text(&sql), lists_fenced ? "CALL lease_guard.report_fenced_tables(true)" : NULL,
                                   NULL};
    bool is_ok = mysql_session_print(session, queries, columns, PROTECTION_COLUMNS, ret_rows);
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
    struct mysql_session session = {.cli = cli};
    struct mysql_plan *plan = NULL;
    size_t rows = 0;
    bool is_ok = check_type(&session, arguments_text(arguments, "type")) && mysql_session_open(&session) &&
                 mysql_plan_make(session.db, arguments, session.database.text, &plan, &session.error) &&
                 (is_dry || add_guard(&session, plan)) && (prints || print_protection(&session, plan, columns, &rows));
    if (is_ok && is_dry)
        cli_note(cli, "dry run: nothing was changed");
    mysql_plan_free(plan);
    return mysql_session_close(&session, is_ok, CLI_YES);
}

enum cli_exit mysql_guard_remove(struct cli *cli) {
    const char *type = cli->arguments.words[0];
    struct mysql_session session = {.cli = cli};
    struct buf drops = BUF_INIT;
    struct buf steps = BUF_INIT;
    long guards = 0;
    bool is_ok =
        check_type(&session, type) && mysql_session_open(&session) && find_drops(&session, type, &drops) &&
        (!session.has_tables ||
         mysql_session_query_number(&session, "SELECT COUNT(*) FROM lease_guard.guard WHERE type = $1", type, &guards));
    if (is_ok && guards == 0 && drops.size == 0)
        is_ok = error_set(&session.error, ERROR_REJECT, "LE020", "no guard has the type %s; " GUARD_REMOVE_HINT, type);
    if (is_ok) {
        mysql_script_add(&steps, "CALL lease_guard.suspend_guard('%s')", type);
        buf_append(&steps, buf_text(&drops), drops.size);
        mysql_script_add(&steps, "CALL lease_guard.forget_guard('%s')", type);
        is_ok = mysql_session_deliver(&session, "unguard", type, &steps);
    }
    if (is_ok && !arguments_has(&cli->arguments, "print-sql"))
        cli_note(cli, "the guard was removed");
    buf_release(&drops);
    buf_release(&steps);
    return mysql_session_close(&session, is_ok, CLI_YES);
}

/* ---- listing and checking ---- */

enum cli_exit mysql_guard_ls(struct cli *cli, const struct output_column *columns) {
    struct mysql_session session = {.cli = cli};
    size_t rows = 0;
    bool is_ok = mysql_session_open(&session) &&
                 (session.has_tables
                      ? print_protection(&session, NULL, columns, &rows)
                      : mysql_session_print(&session, (const char *const[]){NULL}, columns, PROTECTION_COLUMNS, &rows));
    if (is_ok && rows == 0)
        cli_note(cli, "no table is guarded");
    return mysql_session_close(&session, is_ok, CLI_YES);
}

enum cli_exit mysql_guard_check(struct cli *cli, const struct output_column *columns) {
    static const char not_installed[] =
        "SELECT NULL, NULL, 'not_installed', 'true', "
        "'lease_guard or lease_gate is missing, incomplete or outdated, or the login cannot see it', "
        "'run ''leasectl guard add'' again for each type'";
    static const char count_tables[] =
        "SELECT COUNT(*) FROM lease_guard.node WHERE DATABASE() IS NULL OR table_schema = DATABASE()";
    static const char count_fenced[] =
        "SELECT COUNT(*) FROM lease_guard.fenced_table WHERE DATABASE() IS NULL OR table_schema = DATABASE()";
    struct mysql_session session = {.cli = cli};
    size_t rows = 0;
    long tables = 0, fenced = 0;
    const char *queries[3] = {NULL};
    bool is_ok = mysql_session_open(&session);
    if (session.version > 0) {
        is_ok = is_ok && mysql_session_query_number(&session, count_tables, NULL, &tables);
        queries[0] = "CALL lease_guard.check_guards()";
    } else if (session.has_tables || session.has_triggers) {
        queries[0] = not_installed;
    }
    if (session.version >= MYSQL_FENCED_VERSION) {
        is_ok = is_ok && mysql_session_query_number(&session, count_fenced, NULL, &fenced);
        queries[1] = "CALL lease_guard.report_fenced_tables(false)";
    }
    is_ok = is_ok && mysql_session_print(&session, queries, columns, FINDING_COLUMNS, &rows);
    if (is_ok && rows == 0 && tables + fenced == 0)
        return mysql_session_close(&session, true, app_db_fail_unguarded(cli));
    if (is_ok && rows == 0)
        cli_note(cli, "no findings");
    return mysql_session_close(&session, is_ok, rows > 0 ? CLI_NO : CLI_YES);
}

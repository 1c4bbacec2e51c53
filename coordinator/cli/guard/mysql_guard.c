/* The guard commands on MySQL and MariaDB; see mysql_guard.h. */
#include "coordinator/cli/guard/mysql_guard.h"

#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql_keys.h"
#include "coordinator/cli/guard/mysql_script.h"
#include "coordinator/cli/guard/mysql_session.h"

#include <string.h>

enum {
    PROTECTION_COLUMNS = 4,
    FINDING_COLUMNS = 6,
    TYPE_SIZE_MAX = 32,
};

#define IS_HERE "DATABASE() IS NULL OR table_schema = DATABASE()"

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

/* The start of a query over the nodes of the plan or, with `plan` NULL, over the installed ones that `filter` lets
 * pass. */
static void append_nodes(const struct mysql_session *session, const struct mysql_plan *plan, const char *filter,
                         struct buf *sql) {
    buf_append_text(sql, "WITH node (" MYSQL_NODE_COLUMNS ") AS (");
    if (plan != NULL)
        mysql_script_append_nodes(plan, sql);
    else if (session->has_tables)
        buf_appendf(sql, "SELECT " MYSQL_NODE_COLUMNS " FROM lease_guard.node WHERE %s", filter);
    else
        buf_append_text(sql, "SELECT '', 0, 0, '', '', '', '', '', '', 0, '', '', 0, '', '' FROM DUAL WHERE false");
    buf_append_text(sql, ")\n");
}

/* By their names, because a trigger stays with a table that is renamed. */
static bool find_drops(struct mysql_session *session, const char *type, const char *home, struct buf *drops) {
    struct buf sql = BUF_INIT;
    append_nodes(session, NULL, "true", &sql);
    buf_append_text(&sql, mysql_embedded("queries/triggers.sql"));
    bool is_ok = mysql_session_find_drops(session, buf_text(&sql), (const char *const[]){type, home}, 2, drops);
    buf_release(&sql);
    return is_ok;
}

static void keep_name(void *context, const struct app_row *row) {
    struct mysql_name *name = context;
    snprintf(name->text, sizeof name->text, "%s", row->values[0] != NULL ? row->values[0] : "");
}

/* A deployment may repeat `guard add` while a run is live, so an intact guard of the same definition is left alone. */
static bool is_in_place(struct mysql_session *session, const struct mysql_plan *plan, long *ret_is_in_place) {
    char definition[MYSQL_DEFINITION_SIZE];
    struct mysql_name key = {""};
    struct buf sql = BUF_INIT;
    mysql_script_definition(plan, definition);
    append_nodes(session, plan, NULL, &sql);
    buf_append_text(&sql, mysql_embedded("queries/guard_in_place.sql"));
    bool is_ok =
        mysql_session_query(session, "SET @definition = $1", definition, NULL) &&
        mysql_session_query(session, buf_text(&sql), NULL, &(struct app_reader){keep_name, &key}) &&
        mysql_session_query(session, "CALL lease_guard.find_damage($1, @table, @code, @finding)", key.text, NULL) &&
        mysql_session_query_number(session, "SELECT @code IS NULL", NULL, ret_is_in_place);
    buf_release(&sql);
    return is_ok;
}

static bool add_guard(struct mysql_session *session, const struct mysql_plan *plan) {
    long is_done = 0;
    if (!arguments_has(&session->cli->arguments, "print-sql") &&
        !(mysql_session_upgrade(session) && is_in_place(session, plan, &is_done)))
        return false;
    if (is_done && !mysql_session_replaces_triggers(session))
        return true;
    struct buf drops = BUF_INIT;
    struct buf steps = BUF_INIT;
    bool is_ok = find_drops(session, plan->type, plan->nodes[0].table->schema.text, &drops);
    mysql_script_add_guard(&steps, plan, &drops);
    is_ok = is_ok && mysql_session_deliver(session, "guard", plan->type, &steps);
    buf_release(&drops);
    buf_release(&steps);
    return is_ok;
}

/* Of the plan, or with `plan` NULL of the database's guards and fenced tables. */
static bool print_protection(struct mysql_session *session, const struct mysql_plan *plan,
                             const struct output_column *columns, size_t *ret_rows) {
    struct buf sql = BUF_INIT;
    append_nodes(session, plan, "type IN (SELECT type FROM lease_guard.node WHERE " IS_HERE ")", &sql);
    buf_append_text(&sql, mysql_embedded("queries/protection.sql"));
    bool lists_fenced = plan == NULL && session->version >= MYSQL_FENCED_VERSION;
    const char *const queries[] = {
        buf_text(&sql), lists_fenced ? "CALL lease_guard.report_fenced_tables(DATABASE(), true)" : NULL, NULL};
    bool is_ok = mysql_session_print(session, queries, columns, PROTECTION_COLUMNS, ret_rows);
    buf_release(&sql);
    return is_ok;
}

enum cli_exit mysql_guard_add(struct cli *cli, const struct output_column *columns) {
    static const char *const taken[] = {"type",      "columns",   "child",  "reference", "dry-run",
                                        "print-sql", "take-over", "output", "time"};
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
                 mysql_session_warn_of_replicas(&session) && (is_dry || add_guard(&session, plan)) &&
                 (prints || print_protection(&session, plan, columns, &rows));
    if (is_ok && is_dry)
        cli_note(cli, "dry run: nothing was changed");
    mysql_plan_free(plan);
    return mysql_session_close(&session, is_ok, CLI_YES);
}

static void add_removal(struct buf *steps, const char *procedure, const char *type, const char *home,
                        const char *rest) {
    buf_appendf(steps, "CALL lease_guard.%s('%s', %s%s)", procedure, type, home, rest);
    mysql_script_end_statement(steps);
}

/* It may have triggers without being listed, as in a copy, or be listed without any, as after DROP DATABASE. */
static bool require_guard(struct mysql_session *session, const char *type, const char *home, bool has_triggers) {
    const char *sql = session->recorded >= MYSQL_FENCED_VERSION
                          ? "SELECT COUNT(*) FROM lease_guard.guard g LEFT JOIN lease_guard.home h ON h.type = g.type "
                            "WHERE SUBSTRING_INDEX(g.type, '@', 1) = $1 AND COALESCE(h.table_schema, $2) = $2"
                          : "SELECT COUNT(*) FROM lease_guard.guard g LEFT JOIN lease_guard.node n ON n.type = g.type "
                            "AND n.no = 0 WHERE g.type = $1 AND COALESCE(n.table_schema, $2) = $2";
    long guards = 0;
    if (session->has_tables && !app_db_query(session->db, sql, (const char *const[]){type, home}, 2,
                                             &(struct app_reader){mysql_keep_number, &guards}, &session->error))
        return false;
    return guards > 0 || has_triggers ||
           error_set(&session->error, ERROR_REJECT, "LE020",
                     "no guard has the type %s in database '%s'; for another "
                     "database's, write %s@DATABASE; " GUARD_REMOVE_HINT,
                     type, home, type);
}

enum cli_exit mysql_guard_remove(struct cli *cli) {
    const char *name = cli->arguments.words[0], *at = strchr(name, '@');
    struct mysql_session session = {.cli = cli};
    struct buf type = BUF_INIT, schema = BUF_INIT, drops = BUF_INIT, steps = BUF_INIT;
    const char *home = at != NULL ? at + 1 : session.database.text;
    buf_append(&type, name, strcspn(name, "@"));
    bool is_ok = check_type(&session, buf_text(&type)) && mysql_session_open(&session) &&
                 find_drops(&session, buf_text(&type), home, &drops) &&
                 require_guard(&session, buf_text(&type), home, drops.size > 0);
    if (is_ok) {
        mysql_append_schema(session.database.text, home, &schema);
        add_removal(&steps, "suspend_guard", buf_text(&type), buf_text(&schema), "");
        buf_append(&steps, buf_text(&drops), drops.size);
        add_removal(&steps, "forget_guard", buf_text(&type), buf_text(&schema), ", NULL");
        is_ok = mysql_session_deliver(&session, "unguard", buf_text(&type), &steps);
    }
    if (is_ok && !arguments_has(&cli->arguments, "print-sql"))
        cli_note(cli, "the guard was removed");
    buf_release(&type);
    buf_release(&schema);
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
        "'lease_guard or lease_gate is missing, incomplete or hidden from the login, or does not list this database', "
        "'run ''leasectl guard add'' again for each type'";
    static const char no_definer[] = "SELECT NULL, NULL, 'definer_missing', 'true', "
                                     "'the account that the procedures of lease_guard run as no longer exists', "
                                     "'run ''leasectl guard add'' again for each type'";
    static const char count_tables[] = "SELECT COUNT(*) FROM lease_guard.node WHERE " IS_HERE;
    static const char count_fenced[] = "SELECT COUNT(*) FROM lease_guard.fenced_table WHERE " IS_HERE;
    struct mysql_session session = {.cli = cli};
    size_t rows = 0;
    long tables = 0, fenced = 0;
    const char *queries[5] = {mysql_embedded("queries/definers.sql")};
    bool is_ok = mysql_session_open(&session), is_current = session.version == MYSQL_GUARD_VERSION;
    if (session.version > 0)
        is_ok = is_ok && mysql_session_query_number(&session, count_tables, NULL, &tables) &&
                (!is_current || mysql_session_query_number(&session, count_fenced, NULL, &fenced));
    if (session.lacks_definer) {
        queries[1] = no_definer;
    } else if (tables + fenced == 0 && (session.has_triggers || (session.has_tables && session.version == 0))) {
        queries[1] = not_installed; /* or this is a copy under another name */
    } else if (is_current) {
        queries[1] = "CALL lease_guard.check_guards(DATABASE())";
        queries[2] = "CALL lease_guard.report_fenced_tables(DATABASE(), false)";
        queries[3] = "CALL lease_guard.report_open_links(DATABASE())";
    } else if (session.version > 0) {
        queries[1] = "CALL lease_guard.check_guards()";
    }
    is_ok = is_ok && mysql_session_print(&session, queries, columns, FINDING_COLUMNS, &rows);
    if (is_ok && session.version > 0 && !is_current)
        cli_note(cli, "until 'leasectl guard add' upgrades lease_guard, each commit of a run reads all covered rows");
    if (is_ok && rows == 0 && tables + fenced == 0)
        return mysql_session_close(&session, true, app_db_fail_unguarded(cli));
    if (is_ok && rows == 0)
        cli_note(cli, "no findings");
    return mysql_session_close(&session, is_ok, rows > 0 ? CLI_NO : CLI_YES);
}

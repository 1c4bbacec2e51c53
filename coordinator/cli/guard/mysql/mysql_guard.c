/* guard add, remove and ls on MySQL and MariaDB; see mysql_guard.h. */
#include "coordinator/cli/guard/mysql/mysql_guard.h"

#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/guard/mysql/mysql_session.h"
#include "coordinator/cli/guard/open_reads.h"

#include <string.h>

enum {
    PROTECTION_COLUMNS = 4,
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
static bool find_drops(struct mysql_session *session, const char *type, const char *home, struct buf *drops) {
    struct buf sql = BUF_INIT;
    mysql_session_append_nodes(session, NULL, "true", &sql);
    buf_append_text(&sql, mysql_embedded("queries/triggers.sql"));
    bool is_ok = mysql_session_find_drops(session, buf_text(&sql), (const char *const[]){type, home}, 2, drops);
    buf_release(&sql);
    return is_ok;
}

/* A deployment may repeat `guard add` while a run is live, so an intact guard of the same definition is left alone. */
static bool is_in_place(struct mysql_session *session, const struct mysql_plan *plan, long *ret_is_in_place) {
    char definition[MYSQL_DEFINITION_SIZE];
    struct mysql_name key = {""};
    struct buf sql = BUF_INIT;
    mysql_script_definition(plan, definition);
    mysql_session_append_nodes(session, plan, NULL, &sql);
    buf_append_text(&sql, mysql_embedded("queries/guard_in_place.sql"));
    bool is_ok =
        mysql_session_query(session, "SET @definition = $1", definition, NULL) &&
        mysql_session_query(session, buf_text(&sql), NULL, &(struct app_reader){mysql_keep_name, &key}) &&
        mysql_session_query(session, "CALL lease_guard.find_damage($1, @table, @code, @finding)", key.text, NULL) &&
        mysql_session_query_number(session, "SELECT @code IS NULL", NULL, ret_is_in_place);
    buf_release(&sql);
    return is_ok;
}

static bool prove_writes(struct mysql_session *session, const struct mysql_plan *plan) {
    char definition[MYSQL_DEFINITION_SIZE];
    struct buf stem = BUF_INIT, drops = BUF_INIT;
    mysql_script_definition(plan, definition);
    buf_appendf(&stem, "lease_guard_%s_%s_", plan->type, definition);
    bool is_ok = find_drops(session, plan->type, plan->nodes[0].table->schema.text, &drops) &&
                 mysql_session_prove_writes(session, buf_text(&stem), &drops);
    buf_release(&stem);
    buf_release(&drops);
    return is_ok;
}

/* `reads` is the JSON of --query, or empty. */
static bool add_guard(struct mysql_session *session, const struct mysql_plan *plan, const struct buf *reads) {
    bool prints = arguments_has(&session->cli->arguments, "print-sql");
    long is_done = 0;
    if (!prints && !(mysql_session_upgrade(session) && is_in_place(session, plan, &is_done)))
        return false;
    bool replaces = !is_done || mysql_session_replaces_triggers(session), is_ok = true;
    struct buf drops = BUF_INIT, steps = BUF_INIT;
    if (replaces) {
        is_ok = mysql_session_choose_annex(session, plan->type) &&
                find_drops(session, plan->type, plan->nodes[0].table->schema.text, &drops);
        mysql_script_add_guard(&steps, plan, session->annex.text, &drops);
    }
    if (reads->size > 0) {
        buf_append_text(&steps, "CALL lease_guard.ignore_unread(");
        mysql_append_schema(plan->database, plan->nodes[0].table->schema.text, &steps);
        buf_appendf(&steps, ", '%s', ", plan->type);
        mysql_append_quoted(buf_text(reads), '\'', &steps);
        mysql_script_add(&steps, ")");
    }
    is_ok = is_ok && mysql_session_deliver(session, "guard", plan->type, &steps) &&
            (prints || !replaces || prove_writes(session, plan));
    buf_release(&drops);
    buf_release(&steps);
    return is_ok;
}

/* The query for the protection's rows on what --query reads and neither the plan nor another guard has in full. */
static void append_open_reads(const struct mysql_session *session, const struct mysql_plan *plan, struct buf *sql) {
    struct buf others = BUF_INIT;
    buf_appendf(&others, MYSQL_NODES_HERE " AND SUBSTRING_INDEX(type, '@', 1) <> '%s'", plan->type);
    mysql_session_append_nodes(session, plan, buf_text(&others), sql);
    buf_appendf(sql,
                "%s SELECT DISTINCT '%s', table_name, 'false', CONCAT(finding, '; ', remedy) FROM finding WHERE "
                "table_name NOT IN "
                "(SELECT table_name FROM met WHERE type IS NOT NULL GROUP BY type, table_name HAVING MIN(is_guarded)) "
                "ORDER BY 2",
                mysql_embedded("queries/unguarded_reads.sql"), plan->type);
    buf_release(&others);
}

/* Of the plan, or with `plan` NULL of the database's guards. `rest` is a query for further rows, or NULL. */
static bool print_protection(struct mysql_session *session, const struct mysql_plan *plan, const char *rest,
                             const struct output_column *columns, size_t *ret_rows) {
    struct buf sql = BUF_INIT;
    mysql_session_append_nodes(session, plan, plan == NULL ? MYSQL_NODES_HERE : NULL, &sql);
    buf_append_text(&sql, mysql_embedded("queries/protection.sql"));
    bool is_ok = mysql_session_print(session, (const char *const[]){buf_text(&sql), rest, NULL}, columns,
                                     PROTECTION_COLUMNS, ret_rows);
    buf_release(&sql);
    return is_ok;
}

static void note_open_read(void *open, const struct app_row *row) {
    enum { TABLE = 1, DETAIL = 3 };
    open_reads_note(open, row->values[TABLE], row->values[DETAIL]);
}

enum cli_exit mysql_guard_add(struct cli *cli, const struct output_column *columns) {
    static const char *const refused[] = {"version-column", "label"};
    const struct arguments *arguments = &cli->arguments;
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        if (arguments_has(arguments, refused[i]))
            return cli_fail(cli, CLI_USAGE, NULL, "--%s is for PostgreSQL only", refused[i]);
    bool prints = arguments_has(arguments, "print-sql"), is_dry = arguments_has(arguments, "dry-run") && !prints;
    struct mysql_session session = {.cli = cli};
    struct mysql_reads reads = {0};
    struct mysql_plan *plan = NULL;
    struct buf json = BUF_INIT, open_sql = BUF_INIT;
    struct open_reads open = {.cli = cli};
    size_t rows = 0;
    bool is_ok = check_type(&session, arguments_text(arguments, "type")) && mysql_session_open(&session) &&
                 mysql_session_find_reads(&session, &reads, &json) &&
                 mysql_plan_make(session.db, arguments, session.database.text, &reads, &plan, &session.error);
    if (is_ok && json.size > 0)
        append_open_reads(&session, plan, &open_sql);
    is_ok = is_ok && mysql_session_mind_replicas(&session) && (is_dry || add_guard(&session, plan, &json)) &&
            (prints || print_protection(&session, plan, open_sql.data, columns, &rows)) &&
            (json.size == 0 ||
             mysql_session_query(&session, open_sql.data, NULL, &(struct app_reader){note_open_read, &open}));
    if (is_ok && is_dry)
        cli_note(cli, "dry run: nothing was changed");
    mysql_plan_free(plan);
    mysql_reads_release(&reads);
    buf_release(&json);
    buf_release(&open_sql);
    return mysql_session_close(&session, is_ok, is_ok ? open_reads_conclude(&open) : CLI_NO);
}

static void list_table(void *tables, const struct app_row *row) {
    buf_appendf(tables, "%s%s", ((struct buf *)tables)->size > 0 ? ", " : "", row->values[0]);
}

static bool compare(struct mysql_session *session, const struct mysql_plan *plan, enum guard_state *ret_state,
                    struct buf *tables) {
    static const char find[] =
        "SELECT COUNT(*) FROM lease_guard.node WHERE SUBSTRING_INDEX(type, '@', 1) = $1 AND no = 0 "
        "AND table_schema = DATABASE()";
    struct buf sql = BUF_INIT;
    long exists = 0, is_done = 0;
    mysql_session_append_nodes(session, plan, NULL, &sql);
    buf_append_text(&sql, mysql_embedded("queries/guard_narrowed.sql"));
    bool is_ok = mysql_session_query_number(session, find, plan->type, &exists) &&
                 mysql_session_query(session, buf_text(&sql), NULL, &(struct app_reader){list_table, tables}) &&
                 (!exists || !mysql_session_is_current(session) || mysql_session_replaces_triggers(session) ||
                  is_in_place(session, plan, &is_done));
    *ret_state = is_done ? GUARD_IN_PLACE : tables->size > 0 ? GUARD_WIDER : exists ? GUARD_OUTDATED : GUARD_ABSENT;
    buf_release(&sql);
    return is_ok;
}

enum cli_exit mysql_guard_look(struct cli *cli, enum guard_state *ret_state, struct buf *tables) {
    struct mysql_session session = {.cli = cli};
    struct mysql_reads reads = {0};
    struct mysql_plan *plan = NULL;
    struct buf json = BUF_INIT;
    *ret_state = GUARD_ABSENT;
    bool is_ok = mysql_session_open(&session) && mysql_session_find_reads(&session, &reads, &json) &&
                 mysql_plan_make(session.db, &cli->arguments, session.database.text, &reads, &plan, &session.error) &&
                 (!session.has_tables || compare(&session, plan, ret_state, tables));
    mysql_plan_free(plan);
    mysql_reads_release(&reads);
    buf_release(&json);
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
                 require_guard(&session, buf_text(&type), home, drops.size > 0) &&
                 mysql_session_mind_replicas(&session);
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

/* ---- listing ---- */

enum cli_exit mysql_guard_ls(struct cli *cli, const struct output_column *columns) {
    struct mysql_session session = {.cli = cli};
    size_t rows = 0;
    static const char fenced[] = "CALL lease_guard.report_fenced_tables(DATABASE(), true)";
    bool is_ok =
        mysql_session_open(&session) &&
        (session.has_tables
             ? print_protection(&session, NULL, session.version >= MYSQL_FENCED_VERSION ? fenced : NULL, columns, &rows)
             : mysql_session_print(&session, (const char *const[]){NULL}, columns, PROTECTION_COLUMNS, &rows));
    if (is_ok && rows == 0)
        cli_note(cli, "no table is guarded");
    return mysql_session_close(&session, is_ok, CLI_YES);
}

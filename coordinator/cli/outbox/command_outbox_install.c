/* leasectl outbox install: loads the gate and the outbox into the application's database, or prints their SQL. */
#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/guard/mysql/mysql_session.h"
#include "coordinator/cli/guard/replicas.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/report/embedded.h"

#include <string.h>

enum { LOCK_WAIT_S = 10 };

static const struct argument_option options[] = {
    {"print-sql", 0, "[postgresql|mysql]", "print a migration instead; the default dialect is that of --app-database"},
    REPLICAS_READY_OPTION,
    {0},
};

static const char *sql_file(const char *path) {
    size_t i = 0;
    while (strcmp(embedded_sql[i].name, path) != 0)
        i++;
    return embedded_sql[i].text;
}

static bool append_postgresql(struct buf *sql, struct db *db, struct error *error) {
    bool has_gate = false;
    if (db != NULL && !guard_sql_has_gate(db, &has_gate, error))
        return false;
    buf_appendf(sql, "%s\n%s\n%s\n%s\n%s", embedded_query("gate_roles"), has_gate ? "" : sql_file("gate/gate.sql"),
                sql_file("gate/outbox.sql"), sql_file("gate/fates.sql"), sql_file("gate/forwarding.sql"));
    return true;
}

static bool install_postgresql(struct cli *cli, struct app_db *db, struct buf *sql, struct error *error) {
    struct db *postgresql = app_db_get_postgresql(db);
    bool is_installed = false;
    return outbox_db_has_fates(db, &is_installed, error) &&
           (is_installed || replicas_mind_subscribers(cli, postgresql, true, error)) &&
           append_postgresql(sql, postgresql, error) && db_begin(postgresql, error) &&
           db_execute(postgresql, buf_text(sql), error) && db_commit(postgresql, error) == COMMIT_DONE;
}

/* Procedures are replaced only for an upgrade: calls of one fail meanwhile. A complete gate is left out, because MySQL
 * would wait for each transaction that has called it. `database` is NULL in a printed script. */
static void append_mysql(struct buf *script, long gate_version, size_t gate_procedures, const char *database) {
    mysql_script_begin(script, LOCK_WAIT_S);
    if (gate_version < MYSQL_GATE_VERSION && gate_procedures > 0)
        mysql_script_refuse_live_runs(script);
    if (gate_version != MYSQL_GATE_VERSION || gate_procedures < mysql_script_count_procedures_in("gate.sql"))
        mysql_script_install_gate(script, (int)gate_version, false);
    if (database != NULL) {
        buf_append_text(script, "USE ");
        mysql_append_quoted(database, '`', script);
        mysql_script_end_statement(script);
    }
    mysql_script_install_effects(script);
    mysql_script_install_outbox(script);
    mysql_script_add_home(script);
    mysql_script_end(script);
}

static bool install_mysql(struct cli *cli, struct app_db *db, struct buf *script, struct error *error) {
    static const char find[] =
        "SELECT 1 FROM information_schema.tables WHERE table_schema = 'lease_gate' AND table_name = 'version'";
    static const char count[] = "SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema = 'lease_gate'";
    struct mysql_name database = {0};
    bool has_gate = false;
    long version = 0, procedures = 0;
    if (!app_db_query(db, "SELECT DATABASE()", NULL, 0, &(struct app_reader){mysql_keep_name, &database}, error) ||
        !app_db_query(db, find, NULL, 0, &(struct app_reader){app_db_note_row, &has_gate}, error) ||
        !app_db_query(db, count, NULL, 0, &(struct app_reader){mysql_keep_number, &procedures}, error))
        return false;
    if (database.text[0] == '\0')
        return error_set(error, ERROR_FATAL, "app_db_url", "the URL names no database");
    if (has_gate ? !app_db_query(db, "SELECT MAX(version) FROM lease_gate.version", NULL, 0,
                                 &(struct app_reader){mysql_keep_number, &version}, error)
                 : !replicas_mind_log_readers(cli, db, true, error))
        return false;
    append_mysql(script, version, (size_t)procedures, database.text);
    for (size_t at = 0; at < script->size; at += strlen(script->data + at) + 1) {
        const char *statement = script->data + at;
        /* A replica's replicate-do-db judges DDL by the current database. */
        bool enters_gate = strstr(statement, "CREATE DATABASE") == statement;
        if (!app_db_query(db, statement, NULL, 0, NULL, error) ||
            (enters_gate && !app_db_query(db, "USE lease_gate", NULL, 0, NULL, error)))
            return false;
    }
    return mysql_mind_effect_keys(cli, db, error);
}

static enum cli_exit print(struct cli *cli, struct buf *sql) {
    const char *dialect = arguments_text(&cli->arguments, "print-sql"), *url = cli->options.app_database;
    struct error error;
    if (dialect == NULL && url != NULL)
        dialect = app_db_dialect_of(url) == APP_MYSQL ? "mysql" : "postgresql";
    if (dialect == NULL || (strcmp(dialect, "mysql") != 0 && strcmp(dialect, "postgresql") != 0))
        return cli_fail(cli, CLI_USAGE, NULL, "use --print-sql=postgresql, or for MariaDB too --print-sql=mysql");
    if (strcmp(dialect, "mysql") == 0) {
        append_mysql(sql, MYSQL_GATE_VERSION, 0, NULL);
        mysql_script_print(sql, "outbox", cli->out);
    } else if (append_postgresql(sql, NULL, &error)) {
        fputs(buf_text(sql), cli->out);
    }
    return CLI_YES;
}

struct settings_check {
    struct cli *cli;
    struct error *error;
    bool is_fatal;
};

static void note_setting(void *context, const struct app_row *row) {
    struct settings_check *check = context;
    if (strcmp(row->values[2], "1") == 0)
        check->is_fatal = !error_set(check->error, ERROR_REJECT, "setting", "%s", row->values[1]);
    else
        cli_note(check->cli, "warning: %s", row->values[1]);
}

static enum cli_exit load(struct cli *cli, struct buf *sql) {
    struct app_db *db = NULL;
    struct error error;
    if (cli->options.app_database == NULL)
        return cli_fail(cli, CLI_CONFIGURATION, "set --app-database or LEASE_APP_DATABASE", "no database is named");
    struct settings_check check = {cli, &error, false};
    bool is_ok = app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error) &&
                 outbox_db_check_settings(db, &(struct app_reader){note_setting, &check}, &error) && !check.is_fatal &&
                 (app_db_dialect(db) == APP_MYSQL ? install_mysql : install_postgresql)(cli, db, sql, &error);
    app_db_free(db);
    if (!is_ok)
        return app_db_fail(cli, &error);
    cli_note(cli, "the gate and the outbox are installed; 'leasectl outbox forward' sends its rows");
    return CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    struct buf sql = BUF_INIT;
    enum cli_exit code = arguments_has(&cli->arguments, "print-sql") ? print(cli, &sql) : load(cli, &sql);
    buf_release(&sql);
    return code;
}

const struct cli_command command_outbox_install = {
    .name = "outbox install",
    .usage = "--app-database URL [--print-sql]",
    .summary = "install the outbox and the gate in the application's database",
    .help = "Repeating it upgrades the outbox, keeps all rows, and names any server setting that breaks it.\n"
            "On PostgreSQL, connect as the database's owner. On MySQL and MariaDB, the login\n"
            "needs ALL on the application's database and on lease_gate.*, which replicas must not filter out. Dump\n"
            "with --routines, or run this again after a restore.\n",
    .examples = "$ leasectl outbox install --app-database postgresql://owner@db/shop\n"
                "  installs both\n"
                "$ leasectl outbox install --print-sql=mysql > V7__outbox.sql\n"
                "  writes a migration for Flyway or Liquibase\n",
    .options = options,
    .run = run,
};

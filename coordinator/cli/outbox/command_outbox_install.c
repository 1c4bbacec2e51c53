/* leasectl outbox install: loads the gate and the outbox into the application's database, or prints their SQL. */
#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql_script.h"
#include "coordinator/cli/guard/replicas.h"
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
    buf_appendf(sql, "%s\n%s\n%s", embedded_query("gate_roles"), has_gate ? "" : sql_file("gate/gate.sql"),
                sql_file("gate/outbox.sql"));
    return true;
}

/* Procedures that exist are kept: calls of one fail while it is being replaced. */
static void append_mysql(struct buf *script) {
    mysql_script_begin(script, LOCK_WAIT_S);
    mysql_script_install_missing(script, "outbox.sql");
    mysql_script_install_missing(script, "gate.sql");
    mysql_script_end(script);
}

static void note_row(void *context, const struct app_row *row) {
    (void)row;
    *(bool *)context = true;
}

/* On MySQL, only the gate is outside the application's database. */
static bool mind_replicas(struct cli *cli, struct app_db *db, struct error *error) {
    struct db *postgresql = app_db_get_postgresql(db);
    bool is_installed = false;
    const char *find = postgresql != NULL
                           ? "SELECT 1 FROM pg_namespace WHERE nspname = 'lease_outbox'"
                           : "SELECT 1 FROM information_schema.schemata WHERE schema_name = 'lease_gate'";
    return app_db_query(db, find, NULL, 0, &(struct app_reader){note_row, &is_installed}, error) &&
           (is_installed || (postgresql != NULL ? replicas_mind_subscribers(cli, postgresql, true, error)
                                                : replicas_mind_log_readers(cli, db, true, error)));
}

static bool install(struct cli *cli, struct app_db *db, struct buf *sql, struct error *error) {
    struct db *postgresql = app_db_get_postgresql(db);
    if (!mind_replicas(cli, db, error))
        return false;
    if (postgresql != NULL)
        return append_postgresql(sql, postgresql, error) && db_begin(postgresql, error) &&
               db_execute(postgresql, buf_text(sql), error) && db_commit(postgresql, error) == COMMIT_DONE;
    append_mysql(sql);
    for (size_t at = 0; at < sql->size; at += strlen(sql->data + at) + 1) {
        const char *statement = sql->data + at;
        /* A replica's replicate-do-db judges DDL by the current database. */
        bool enters_gate = strstr(statement, "CREATE DATABASE") == statement;
        if (!app_db_query(db, statement, NULL, 0, NULL, error) ||
            (enters_gate && !app_db_query(db, "USE lease_gate", NULL, 0, NULL, error)))
            return false;
    }
    return true;
}

static enum cli_exit print(struct cli *cli, struct buf *sql) {
    const char *dialect = arguments_text(&cli->arguments, "print-sql"), *url = cli->options.app_database;
    struct error error;
    if (dialect == NULL && url != NULL)
        dialect = app_db_dialect_of(url) == APP_MYSQL ? "mysql" : "postgresql";
    if (dialect == NULL || (strcmp(dialect, "mysql") != 0 && strcmp(dialect, "postgresql") != 0))
        return cli_fail(cli, CLI_USAGE, NULL, "use --print-sql=postgresql, or for MariaDB too --print-sql=mysql");
    if (strcmp(dialect, "mysql") == 0) {
        append_mysql(sql);
        mysql_script_print(sql, "outbox", cli->out);
    } else if (append_postgresql(sql, NULL, &error)) {
        fputs(buf_text(sql), cli->out);
    }
    return CLI_YES;
}

static enum cli_exit load(struct cli *cli, struct buf *sql) {
    struct app_db *db = NULL;
    struct error error;
    if (cli->options.app_database == NULL)
        return cli_fail(cli, CLI_CONFIGURATION, "set --app-database or LEASE_APP_DATABASE", "no database is named");
    bool is_ok = app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error) && install(cli, db, sql, &error);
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
    .help =
        "Repeating it keeps all rows. On PostgreSQL, connect as the database's owner. On MySQL and MariaDB, the login\n"
        "needs ALL on the application's database and on lease_gate.*, which replicas must not filter out. Dump\n"
        "with --routines, or run this again after a restore.\n",
    .examples = "$ leasectl outbox install --app-database postgresql://owner@db/shop\n"
                "  installs both\n"
                "$ leasectl outbox install --print-sql=mysql > V7__outbox.sql\n"
                "  writes a migration for Flyway or Liquibase\n",
    .options = options,
    .run = run,
};

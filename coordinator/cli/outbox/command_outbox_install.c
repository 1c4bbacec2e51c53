/* leasectl outbox install: loads the gate and the outbox into the application's database, or prints their SQL. */
#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/guard/mysql/mysql_session.h"
#include "coordinator/cli/guard/replicas.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/cli/outbox/outbox_script.h"

#include <string.h>

static const struct argument_option options[] = {
    {"print-sql", 0, "[postgresql|mysql]", "print a migration instead; the default dialect is that of --app-database"},
    REPLICAS_READY_OPTION,
    {0},
};

static bool install_postgresql(struct cli *cli, struct app_db *db, struct buf *sql, struct error *error) {
    struct db *postgresql = app_db_get_postgresql(db);
    bool is_installed = false, has_gate = false, lacks_role = false;
    if (!outbox_db_has_fates(db, &is_installed, error) ||
        !(is_installed || replicas_mind_subscribers(cli, postgresql, true, error)) ||
        !guard_sql_has_gate(postgresql, &has_gate, error))
        return false;
    outbox_script_append_postgresql(sql, has_gate);
    bool is_ok = db_begin(postgresql, error) && db_execute(postgresql, buf_text(sql), error) &&
                 db_commit(postgresql, error) == COMMIT_DONE &&
                 app_db_query(db, "SELECT WHERE to_regrole('lease_gate_user') IS NULL", NULL, 0,
                              &(struct app_reader){app_db_note_row, &lacks_role}, error);
    if (lacks_role && cli->failure == NULL)
        cli_note(cli,
                 "this login cannot create the roles lease_gate_user and lease_gate_keeper, so only it may use the "
                 "outbox. 'leasectl apply' gives another login the privileges without a role");
    return is_ok;
}

static bool install_mysql(struct cli *cli, struct app_db *db, struct buf *script, struct error *error) {
    struct mysql_name database = {0};
    long version = 0, procedures = 0;
    if (!app_db_query(db, "SELECT DATABASE()", NULL, 0, &(struct app_reader){mysql_keep_name, &database}, error) ||
        !outbox_script_find_mysql_gate(db, &version, &procedures, error))
        return false;
    if (database.text[0] == '\0')
        return error_set(error, ERROR_FATAL, "app_db_url", "the URL names no database");
    if (version == 0 && !replicas_mind_log_readers(cli, db, true, error))
        return false;
    outbox_script_append_mysql(script, version, (size_t)procedures, database.text);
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
    if (dialect == NULL && url != NULL)
        dialect = app_db_dialect_of(url) == APP_MYSQL ? "mysql" : "postgresql";
    if (dialect == NULL || (strcmp(dialect, "mysql") != 0 && strcmp(dialect, "postgresql") != 0))
        return cli_fail(cli, CLI_USAGE, NULL, "use --print-sql=postgresql, or for MariaDB too --print-sql=mysql");
    if (strcmp(dialect, "mysql") == 0) {
        outbox_script_append_mysql(sql, MYSQL_GATE_VERSION, 0, NULL);
        mysql_script_print(sql, "outbox", cli->out);
    } else {
        outbox_script_append_postgresql(sql, false);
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
        return app_db_fail_unnamed(cli);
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
    .usage = "[--print-sql]",
    .summary = "install the outbox and the gate in the application's database",
    .help = "Repeating it upgrades the outbox, keeps all rows, and names any server setting that breaks it.\n"
            "On PostgreSQL, connect as the database's owner. On MySQL and MariaDB, the login\n"
            "needs ALL on the application's database and on lease_gate.*, which replicas must not filter out. Dump\n"
            "with --routines, or run this again after a restore.\n",
    .examples = "$ leasectl outbox install --app-database-file owner.url\n"
                "  installs both\n"
                "$ leasectl outbox install --print-sql=mysql > V7__outbox.sql\n"
                "  writes a migration for Flyway or Liquibase\n",
    .options = options,
    .run = run,
};

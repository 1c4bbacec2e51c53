/* leasectl guard grant: prepares an application's database for a login that settles and does not own the tables. */
#include "coordinator/cli/appdb/app_privileges.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/pins.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

static void write_script(enum app_dialect dialect, const char *login, struct buf *script) {
    const char *table = cli_query(dialect == APP_MYSQL ? "appdb/job_table_mysql" : "appdb/job_table");
    buf_append(script, table, strlen(table) - strlen("\n"));
    buf_append_byte(script, '\0');
    for (const struct app_privilege *one = app_privileges_of(dialect); one->uses != 0; one++)
        if ((one->uses & (APP_USE_JOBS | APP_USE_GUARD)) != 0)
            app_privileges_append_grant(dialect, one, login, script);
}

/* PostgreSQL only warns of a grant by a login that uses the object and does not own it. */
static bool check_granted(struct db *db, const char *login, struct error *error) {
    struct buf sql = BUF_INIT;
    struct db_result *rows = NULL;
    buf_append_text(&sql, "SELECT FROM (VALUES (");
    guard_sql_literal(&sql, login);
    buf_append_text(&sql, ")) v (login) WHERE has_schema_privilege(login, 'lease_guard', 'USAGE') "
                          "AND has_table_privilege(login, 'lease_gate.effect', 'SELECT') "
                          "AND has_table_privilege(login, 'leasehold_job', 'UPDATE')");
    bool is_ok =
        db_query_text(db, buf_text(&sql), NULL, &rows, error) &&
        (db_rows(rows) > 0 || error_set(error, ERROR_REJECT, "42501",
                                        "only the owner of lease_guard, lease_gate and leasehold_job can grant"));
    db_result_free(rows);
    buf_release(&sql);
    return is_ok;
}

/* The table goes where the clients look for it: into the first schema of the database's search path. */
static bool execute(struct app_db *db, const char *login, const struct buf *script, struct error *error) {
    struct db *postgresql = app_db_get_postgresql(db);
    bool is_ok = postgresql == NULL ||
                 (db_begin(postgresql, error) && db_execute(postgresql, "SET LOCAL search_path TO DEFAULT", error));
    for (size_t at = 0; is_ok && at < script->size; at += strlen(script->data + at) + 1)
        is_ok = app_db_query(db, script->data + at, NULL, 0, NULL, error);
    return is_ok && (postgresql == NULL ||
                     (check_granted(postgresql, login, error) && db_commit(postgresql, error) == COMMIT_DONE));
}

static enum cli_exit grant(struct cli *cli, const struct buf *script) {
    struct error error;
    struct app_db *db = NULL;
    bool has_guard = false;
    bool is_ready =
        app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error) && pins_has_guard(db, &has_guard, &error);
    bool is_granted = is_ready && has_guard && execute(db, cli->arguments.words[0], script, &error);
    if (is_granted && app_db_dialect(db) == APP_MYSQL)
        app_privileges_grant_locks(cli, db, cli->arguments.words[0]);
    app_db_free(db);
    if (is_ready && !has_guard)
        return app_db_fail_unguarded(cli);
    if (is_ready && !is_granted && error.kind != ERROR_RETRY)
        return cli_fail(cli, strcmp(error.code, "42501") == 0 ? CLI_PERMISSION : CLI_DATA,
                        "the login must exist, and yours must be allowed to create a table and to grant; "
                        "--print-sql prints the statements for a DBA",
                        "%s", error.message);
    if (!is_granted)
        return app_db_fail(cli, &error);
    cli_note(cli, "%s may run jobs in this database", cli->arguments.words[0]);
    return CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    if (cli->options.app_database == NULL)
        return app_db_fail_unnamed(cli);
    if (app_db_dialect_of(cli->options.app_database) == APP_MYSQL && strstr(cli->arguments.words[0], "*/") != NULL)
        return cli_fail(cli, CLI_USAGE, NULL, "a login's name must not contain */");
    struct buf script = BUF_INIT;
    write_script(app_db_dialect_of(cli->options.app_database), cli->arguments.words[0], &script);
    bool prints = arguments_has(&cli->arguments, "print-sql");
    enum cli_exit code = prints ? CLI_YES : grant(cli, &script);
    for (size_t at = 0; prints && at < script.size; at += strlen(script.data + at) + 1)
        fprintf(cli->out, "%s;\n", script.data + at);
    buf_release(&script);
    if (prints && app_db_dialect_of(cli->options.app_database) == APP_MYSQL) {
        struct buf locks = BUF_INIT;
        app_privileges_append_locks_grant(cli->arguments.words[0], &locks);
        fprintf(cli->out, "%s;\n", buf_text(&locks));
        buf_release(&locks);
    }
    return code;
}

static const struct argument_option options[] = {
    {"print-sql", 0, NULL, "print the SQL for Flyway, Liquibase or a DBA, and change nothing"},
    {0},
};

const struct cli_command command_guard_grant = {
    .name = "guard grant",
    .usage = "LOGIN",
    .summary = "let another login run jobs in an application's database",
    .help =
        "Creates the table leasehold_job in --app-database, and lets the login use it, the guard and the gate.\n"
        "Run it after 'leasectl guard add', as an administrator; on PostgreSQL the guard's owner can too. On\n"
        "MySQL and MariaDB, the login is USER or USER@HOST. It grants nothing on the application's own tables.\n"
        "On MySQL it also grants SELECT on performance_schema.metadata_locks, where a job sees which tables it uses.\n",
    .examples = "$ leasectl guard grant app\n  the login app can settle, and use 'who' and 'cancel'\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

/* leasectl guard grant: prepares an application's database for a login that settles and does not own the tables. */
#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/pins.h"
#include "coordinator/report/embedded.h"

#include <string.h>

/* Without that mode, MariaDB would create a misspelled account, with no password. */
#define MYSQL_GRANT "/*M! SET STATEMENT sql_mode = 'NO_AUTO_CREATE_USER' FOR */ GRANT "

/* Not the gate's role, which reaches all of the server's databases, and which only an administrator could grant. */
static const char gate_functions[] =
    "GRANT EXECUTE ON FUNCTION lease_gate.version, lease_gate.admit, lease_gate.require, lease_gate.require_shared,\n"
    "  lease_gate.admit_each(text[], bigint, uuid, text), lease_gate.admit_each(text[], bigint[], uuid[], text[]),\n"
    "  lease_gate.require_each(text[], bigint, uuid, text), lease_gate.require_each(text[], bigint[], uuid[], text[])\n"
    "  TO ";

enum { STATEMENTS_MAX = 5 };

/* The login follows each. */
static const char *const grants[][STATEMENTS_MAX] = {
    [APP_POSTGRESQL] = {"GRANT USAGE ON SCHEMA lease_guard, lease_gate TO ", gate_functions,
                        "GRANT SELECT ON lease_gate.effect TO ",
                        "GRANT SELECT, INSERT, UPDATE, DELETE ON leasehold_job TO ", NULL},
    [APP_MYSQL] = {MYSQL_GRANT "SELECT, EXECUTE ON lease_guard.* TO ",
                   MYSQL_GRANT "SELECT, EXECUTE ON lease_gate.* TO ",
                   MYSQL_GRANT "SELECT, INSERT, UPDATE, DELETE ON leasehold_job TO ", NULL},
};

static void append_login(enum app_dialect dialect, const char *login, struct buf *sql) {
    const char *at = dialect == APP_MYSQL ? strrchr(login, '@') : NULL;
    char quote = dialect == APP_MYSQL ? '`' : '"';
    buf_append_byte(sql, quote);
    for (const char *next = login; *next != '\0'; next++) {
        if (*next == quote || next == at)
            buf_append_byte(sql, quote);
        buf_append_byte(sql, *next);
        if (next == at)
            buf_append_byte(sql, quote);
    }
    buf_append_byte(sql, quote);
}

static void write_statements(enum app_dialect dialect, const char *login, struct buf statements[STATEMENTS_MAX]) {
    const char *table = embedded_query(dialect == APP_MYSQL ? "job_table_mysql" : "job_table");
    buf_append(&statements[0], table, strlen(table) - strlen("\n"));
    for (size_t i = 1; grants[dialect][i - 1] != NULL; i++) {
        buf_append_text(&statements[i], grants[dialect][i - 1]);
        append_login(dialect, login, &statements[i]);
    }
}

/* Lets a job see which tables its chunks use. MariaDB skips it: there it needs a restart, and a grant that shows other
 * sessions' statements. */
static void write_locks_grant(const char *login, struct buf *sql) {
    buf_append_text(sql, "/*!80000 GRANT SELECT ON performance_schema.metadata_locks TO ");
    append_login(APP_MYSQL, login, sql);
    buf_append_text(sql, " */");
}

/* A hosted server may refuse it, and jobs work without it. */
static void grant_locks(struct cli *cli, struct app_db *db) {
    struct buf sql = BUF_INIT;
    struct error error;
    bool is_mariadb = false;
    write_locks_grant(cli->arguments.words[0], &sql);
    bool is_ok = app_db_query(db, "SELECT 1 FROM DUAL WHERE VERSION() LIKE '%MariaDB%'", NULL, 0,
                              &(struct app_reader){app_db_note_row, &is_mariadb}, &error) &&
                 (is_mariadb || app_db_query(db, buf_text(&sql), NULL, 0, NULL, &error));
    if (!is_ok || is_mariadb)
        cli_note(cli,
                 "jobs cannot report a table that they use unprotected, until the login can read the server's locks "
                 "(see docs/jobs/jobs.md): %s",
                 is_ok ? "MariaDB needs two settings and two grants for that" : error.message);
    buf_release(&sql);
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
static bool execute(struct app_db *db, const char *login, struct buf statements[STATEMENTS_MAX], struct error *error) {
    struct db *postgresql = app_db_get_postgresql(db);
    bool is_ok = postgresql == NULL ||
                 (db_begin(postgresql, error) && db_execute(postgresql, "SET LOCAL search_path TO DEFAULT", error));
    for (size_t i = 0; is_ok && i < STATEMENTS_MAX && statements[i].size > 0; i++)
        is_ok = app_db_query(db, buf_text(&statements[i]), NULL, 0, NULL, error);
    return is_ok && (postgresql == NULL ||
                     (check_granted(postgresql, login, error) && db_commit(postgresql, error) == COMMIT_DONE));
}

static enum cli_exit grant(struct cli *cli, struct buf statements[STATEMENTS_MAX]) {
    struct error error;
    struct app_db *db = NULL;
    bool has_guard = false;
    bool is_ready =
        app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error) && pins_has_guard(db, &has_guard, &error);
    bool is_granted = is_ready && has_guard && execute(db, cli->arguments.words[0], statements, &error);
    if (is_granted && app_db_dialect(db) == APP_MYSQL)
        grant_locks(cli, db);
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
        return cli_fail(cli, CLI_USAGE, "see 'leasectl guard grant --help'", "--app-database is required");
    if (app_db_dialect_of(cli->options.app_database) == APP_MYSQL && strstr(cli->arguments.words[0], "*/") != NULL)
        return cli_fail(cli, CLI_USAGE, NULL, "a login's name must not contain */");
    struct buf statements[STATEMENTS_MAX] = {0};
    write_statements(app_db_dialect_of(cli->options.app_database), cli->arguments.words[0], statements);
    bool prints = arguments_has(&cli->arguments, "print-sql");
    enum cli_exit code = prints ? CLI_YES : grant(cli, statements);
    for (size_t i = 0; i < STATEMENTS_MAX; i++) {
        if (prints && statements[i].size > 0)
            fprintf(cli->out, "%s;\n", buf_text(&statements[i]));
        buf_release(&statements[i]);
    }
    if (prints && app_db_dialect_of(cli->options.app_database) == APP_MYSQL) {
        struct buf locks = BUF_INIT;
        write_locks_grant(cli->arguments.words[0], &locks);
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

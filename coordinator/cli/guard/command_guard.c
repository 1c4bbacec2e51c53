/* leasectl guard: each subcommand is one SQL statement, and prints its rows. MySQL's are in mysql_guard.c. */
#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/appdb/app_plans.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_check.h"
#include "coordinator/cli/guard/mysql/mysql_fence.h"
#include "coordinator/cli/guard/mysql/mysql_guard.h"
#include "coordinator/cli/guard/open_reads.h"
#include "coordinator/cli/guard/pins.h"
#include "coordinator/cli/guard/replicas.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

static const struct output_column protection_columns[] = {
    {"type", "TYPE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"table", "TABLE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"protected", "PROTECTED", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"detail", "DETAIL", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

/* For a type that items cover, whose leases protect nothing in an application's database. */
static const struct output_column runs_only_columns[] = {
    {"type", "TYPE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"table", "TABLE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"protected", "FROZEN BY RUNS, NOT BY ITEMS", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"detail", "DETAIL", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

static const struct output_column finding_columns[] = {
    {"type", "TYPE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"table", "TABLE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"code", "CODE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"stops_starts", "STOPS STARTS", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"finding", "FINDING", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"remedy", "REMEDY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

struct statement {
    const char *sql;
    const char *afterwards;              /* in a transaction of its own */
    bool installs;                       /* the standalone guard, in an application's database */
    bool needs_guard;                    /* there, or an empty result would mislead */
    const struct output_column *columns; /* one for each of the statement's; NULL: nothing is printed */
    const char *note_if_empty;
    const char *note_if_rows;
    enum cli_exit exit_if_rows;
};

static bool has_code(const struct error *error, const char *prefix) {
    return strncmp(error->code, prefix, strlen(prefix)) == 0;
}

static enum cli_exit fail(struct cli *cli, const struct error *error) {
    static const char *const bad_name_codes[] = {"42P01", "3F000", "42601", "42602", "0A000"};
    bool is_own = cli->options.app_database != NULL;
    bool adds = cli->command == &command_guard_add || cli->command == &command_guard_fence;
    bool removes_type = cli->command == &command_guard_remove && !arguments_has(&cli->arguments, "fenced");
    if (has_code(error, "LE020") || has_code(error, "query_file"))
        return cli_fail(cli, CLI_DATA, removes_type ? GUARD_REMOVE_HINT : NULL, "%s", error->message);
    if (has_code(error, "LE021"))
        return cli_fail(cli, CLI_NO, NULL, "%s", error->message);
    if (has_code(error, "42501") && !is_own)
        return cli_fail(
            cli, CLI_PERMISSION,
            "ls and check need lease_reader; the others need the tables' owner with lease_owner and lease_stamper",
            "%s", error->message);
    if (is_own && !adds && strstr(error->message, "lease") != NULL &&
        (has_code(error, "3F000") || has_code(error, "42P01")))
        return app_db_fail_unguarded(cli);
    if (arguments_has(&cli->arguments, "query") && !has_code(error, "42501") &&
        (has_code(error, "42") || has_code(error, "22") || has_code(error, "25006")))
        return cli_fail(cli, CLI_DATA, GUARD_QUERY_HINT, "%s", error->message);
    for (size_t i = 0; i < sizeof bad_name_codes / sizeof *bad_name_codes; i++)
        if (adds && has_code(error, bad_name_codes[i]))
            return cli_fail(cli, CLI_DATA,
                            "name tables as in SQL, in the database that 'leasectl migrate' prepared or that "
                            "--app-database names; a name with spaces or capitals needs double quotes: "
                            "'\"Album contract\"'",
                            "%s", error->message);
    return is_own ? app_db_fail(cli, error) : cli_fail_with(cli, error);
}

static void show_progress(void *cli, const char *text) {
    cli_note(cli, "%s", text);
}

static bool mind_subscribers(struct cli *cli, struct db *db, bool is_dry, struct error *error) {
    struct db_result *installed = NULL;
    bool is_ok = db_query_text(db, "SELECT FROM pg_namespace WHERE nspname = 'lease_guard'", NULL, &installed, error) &&
                 replicas_mind_subscribers(cli, db, !is_dry && db_rows(installed) == 0, error);
    db_result_free(installed);
    return is_ok;
}

/* A dry run's installation is rolled back. Any other commits first, so that its locks do not last. */
static bool install(struct cli *cli, struct db *db, bool is_dry, struct error *error) {
    struct buf sql = BUF_INIT;
    bool is_ok =
        guard_sql_install(&sql, db, error) &&
        (sql.size == 0 || (mind_subscribers(cli, db, is_dry, error) && db_execute(db, buf_text(&sql), error))) &&
        (is_dry || (db_commit(db, error) == COMMIT_DONE && db_begin(db, error)));
    buf_release(&sql);
    return is_ok;
}

/* Table names are resolved as in the login's own sessions. */
static bool query(struct cli *cli, struct db *db, const struct statement *statement, struct db_result **ret_rows,
                  struct error *error) {
    bool is_dry = cli->command == &command_guard_add && arguments_has(&cli->arguments, "dry-run");
    db_set_info_handler(db, show_progress, cli);
    if (!db_begin(db, error) || (statement->installs && !install(cli, db, is_dry, error)) ||
        !db_execute(db, "SET LOCAL search_path TO DEFAULT", error) ||
        !db_query_text(db, statement->sql, NULL, ret_rows, error))
        return false;
    if (is_dry)
        return db_rollback(db, error);
    return db_commit(db, error) == COMMIT_DONE &&
           (statement->afterwards == NULL || db_execute(db, statement->afterwards, error));
}

static enum cli_exit report_open_reads(struct cli *cli, const struct db_result *protection) {
    enum { TABLE = 1, DETAIL = 3 };
    struct open_reads open = {.cli = cli};
    for (size_t row = 0; row < db_rows(protection); row++)
        open_reads_note(&open, db_text(protection, row, TABLE, NULL), db_text(protection, row, DETAIL, NULL));
    return open_reads_conclude(&open);
}

/* Without a deadline, because writing side rows takes as long as the table is large. Lock waits stay bounded. */
static enum cli_exit execute(struct cli *cli, struct statement statement) {
    struct error error;
    struct db *db = NULL;
    struct app_db *own = NULL;
    struct db_result *rows = NULL;
    bool is_ok = cli->options.app_database != NULL ? app_db_open(cli->options.app_database, CLI_UNBOUNDED, &own, &error)
                                                   : cli_connect(cli, 0, CLI_UNBOUNDED, &db, &error);
    is_ok = is_ok && query(cli, own != NULL ? app_db_get_postgresql(own) : db, &statement, &rows, &error);
    bool has_rows = is_ok && db_rows(rows) > 0;
    bool has_guard = true;
    if (is_ok && !has_rows && own != NULL && statement.needs_guard)
        is_ok = pins_has_guard(own, &has_guard, &error);
    const char *note = has_rows ? statement.note_if_rows : statement.note_if_empty;
    if (is_ok && statement.columns != NULL)
        cli_print_rows(cli, statement.columns, rows);
    if (is_ok && has_guard && note != NULL)
        cli_note(cli, "%s", note);
    enum cli_exit code = has_rows ? statement.exit_if_rows : CLI_YES;
    if (is_ok && cli->command == &command_guard_add)
        code = report_open_reads(cli, rows);
    db_result_free(rows);
    app_db_free(own);
    db_free(db);
    if (is_ok && !has_guard)
        return app_db_fail_unguarded(cli);
    return !is_ok ? fail(cli, &error) : code;
}

static enum cli_exit print_migration(struct cli *cli) {
    struct error error;
    struct buf sql = BUF_INIT;
    bool is_ok = cli->options.app_database == NULL || guard_sql_install(&sql, NULL, &error);
    buf_append_text(&sql, "SELECT * FROM ");
    if (cli->command == &command_guard_fence)
        guard_sql_fence(&sql, &cli->arguments);
    else
        is_ok = is_ok && guard_sql_add(&sql, &cli->arguments, &error);
    if (is_ok)
        fprintf(cli->out, "%s;\n", buf_text(&sql));
    buf_release(&sql);
    return is_ok ? CLI_YES : fail(cli, &error);
}

static enum cli_exit refuse_take_over(struct cli *cli) {
    return cli_fail(cli, CLI_USAGE, "on PostgreSQL, use REASSIGN OWNED", "--take-over is for MySQL and MariaDB only");
}

/* Only runs pin. Without the coordinator's database, only the built-in kinds are known. Each type ends with a NUL. */
static bool warn_of_items(struct cli *cli, const struct buf *types) {
    struct db *db = NULL;
    struct db_result *kinds = NULL;
    struct error unread;
    bool is_read =
        cli->options.database != NULL && cli_connect(cli, 0, CLI_QUERY_MS, &db, &unread) &&
        db_query_text(db, "SELECT covers, kind FROM lease.kinds WHERE covers IS NOT NULL", NULL, &kinds, &unread);
    bool has_covered = false;
    for (size_t at = 0; at < types->size; at += strlen(types->data + at) + 1) {
        const char *type = types->data + at;
        const char *kind = !is_read && strcmp(type, "file") == 0 ? "cleanup" : NULL;
        for (size_t row = 0; is_read && row < db_rows(kinds); row++)
            if (strcmp(type, db_text(kinds, row, 0, NULL)) == 0)
                kind = db_text(kinds, row, 1, NULL);
        if (kind != NULL)
            cli_note(cli,
                     "items of %s cover the type %s, but their leases block no edit here: this guard serves only runs",
                     kind, type);
        has_covered |= kind != NULL;
    }
    db_result_free(kinds);
    db_free(db);
    return has_covered;
}

static enum cli_exit run_add(struct cli *cli) {
    const struct arguments *arguments = &cli->arguments;
    if (!arguments_has(arguments, "type"))
        return cli_fail(cli, CLI_USAGE, "see 'leasectl guard add --help'", "--type is required");
    if (arguments_has(arguments, "strict") && !arguments_has(arguments, "query"))
        return cli_fail(cli, CLI_USAGE, NULL, "--strict needs --query");
    struct buf type = BUF_INIT;
    buf_append(&type, arguments_text(arguments, "type"), strlen(arguments_text(arguments, "type")) + 1);
    bool is_for_items = cli->options.app_database != NULL && warn_of_items(cli, &type);
    buf_release(&type);
    const struct output_column *columns = is_for_items ? runs_only_columns : protection_columns;
    if (mysql_guard_applies(cli))
        return mysql_guard_add(cli, columns);
    if (arguments_has(arguments, "take-over"))
        return refuse_take_over(cli);
    if (arguments_has(arguments, "print-sql"))
        return print_migration(cli);
    struct error error;
    struct buf sql = BUF_INIT, refill = BUF_INIT;
    buf_append_text(&sql, "SELECT ");
    guard_sql_literal(&sql, arguments_text(arguments, "type"));
    buf_append_text(&sql, ", table_name, is_protected::text, detail FROM ");
    bool is_ok = guard_sql_add(&sql, arguments, &error);
    /* For the rows that were inserted before the triggers existed. */
    buf_append_text(&refill, "SET LOCAL search_path TO DEFAULT; "
                             "SELECT lease.fill_side_rows(g.type) FROM lease.guarded g WHERE g.relation = ");
    guard_sql_literal(&refill, arguments->words[0]);
    buf_append_text(&refill, "::regclass");
    const struct statement statement = {
        .sql = buf_text(&sql),
        .afterwards = buf_text(&refill),
        .installs = cli->options.app_database != NULL,
        .columns = columns,
        .note_if_rows = arguments_has(arguments, "dry-run") ? "dry run: nothing was changed" : NULL,
    };
    enum cli_exit code = is_ok ? execute(cli, statement) : fail(cli, &error);
    buf_release(&sql);
    buf_release(&refill);
    return code;
}

static enum cli_exit run_fence(struct cli *cli) {
    if (mysql_guard_applies(cli))
        return mysql_fence_add(cli);
    if (arguments_has(&cli->arguments, "take-over"))
        return refuse_take_over(cli);
    if (arguments_has(&cli->arguments, "print-sql"))
        return print_migration(cli);
    struct buf sql = BUF_INIT;
    buf_append_text(&sql, "SELECT ");
    guard_sql_fence(&sql, &cli->arguments);
    const struct statement statement = {
        .sql = buf_text(&sql),
        .installs = cli->options.app_database != NULL,
        .note_if_rows = GUARD_FENCED_NOTE,
    };
    enum cli_exit code = execute(cli, statement);
    buf_release(&sql);
    return code;
}

static void keep_type(void *types, const struct app_row *row) {
    buf_append(types, row->values[0], row->sizes[0] + 1);
}

/* The listing itself reports a database that cannot be reached or has no guard. */
static bool warn_of_listed_items(struct cli *cli) {
    struct app_db *db = NULL;
    struct buf types = BUF_INIT;
    struct error unread;
    bool is_covered = false;
    if (app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &unread) &&
        app_db_query(db, "SELECT type FROM lease_guard.types", NULL, 0, &(struct app_reader){keep_type, &types},
                     &unread))
        is_covered = warn_of_items(cli, &types);
    app_db_free(db);
    buf_release(&types);
    return is_covered;
}

static enum cli_exit run_ls(struct cli *cli) {
    bool is_for_items = cli->options.app_database != NULL && warn_of_listed_items(cli);
    const struct output_column *columns = is_for_items ? runs_only_columns : protection_columns;
    if (mysql_guard_applies(cli))
        return mysql_guard_ls(cli, columns);
    const struct statement statement = {
        .sql = "SELECT split_part(type, '@', 1), table_name, is_protected::text, detail FROM lease.guard_protection",
        .columns = columns,
        .note_if_empty = "no table is guarded",
    };
    return execute(cli, statement);
}

/* A job's output cannot be guarded, because the job must write it. The check itself reports a failure to connect. */
static void append_check(struct cli *cli, struct buf *sql) {
    const char *url = cli->options.app_database != NULL ? cli->options.app_database : cli->options.database;
    struct app_db *db = NULL;
    struct buf outputs = BUF_INIT;
    struct error unread;
    if (url != NULL && app_db_open(url, CLI_QUERY_MS, &db, &unread))
        app_plans_append_outputs(db, &outputs);
    buf_append_text(sql, "WITH output (tables) AS (SELECT ");
    guard_sql_literal(sql, buf_text(&outputs));
    buf_appendf(sql, "::text)\n%s", cli_query("guard/guard_check"));
    buf_release(&outputs);
    app_db_free(db);
}

static enum cli_exit run_check(struct cli *cli) {
    bool has_query = arguments_has(&cli->arguments, "query");
    if (!has_query && arguments_has(&cli->arguments, "type"))
        return cli_fail(cli, CLI_USAGE, NULL, "--type needs --query");
    if (mysql_guard_applies(cli))
        return mysql_check_run(cli, finding_columns);
    struct error error;
    struct buf sql = BUF_INIT;
    bool is_ok = true;
    if (has_query) {
        buf_append_text(&sql, "SELECT type, table_name, code, stops_starts::text, finding, remedy FROM ");
        is_ok = guard_sql_query_findings(&sql, &cli->arguments, &error);
        buf_append_text(&sql, " ORDER BY 4 DESC, 1, 2, 5");
    } else {
        append_check(cli, &sql);
    }
    const struct statement statement = {
        .sql = buf_text(&sql),
        .needs_guard = true,
        .columns = finding_columns,
        .note_if_empty = "no findings",
        .exit_if_rows = CLI_NO,
    };
    enum cli_exit code = is_ok ? execute(cli, statement) : fail(cli, &error);
    buf_release(&sql);
    return code;
}

/* The guard that a type means under the login's search_path. The view of release 0.3.0 lacks that column. */
static void append_guard_name(struct buf *sql, const char *type) {
    buf_append_text(sql, "coalesce((SELECT to_jsonb(t) ->> 'guard' FROM lease_guard.types t WHERE t.type = ");
    guard_sql_literal(sql, type);
    buf_append_text(sql, "), ");
    guard_sql_literal(sql, type);
    buf_append_byte(sql, ')');
}

static enum cli_exit call_with_word(struct cli *cli, const char *function, const char *note) {
    struct buf sql = BUF_INIT;
    buf_appendf(&sql, "SELECT lease.%s(", function);
    if (cli->options.app_database != NULL && !arguments_has(&cli->arguments, "fenced"))
        append_guard_name(&sql, cli->arguments.words[0]);
    else
        guard_sql_literal(&sql, cli->arguments.words[0]);
    buf_append_byte(&sql, ')');
    enum cli_exit code = CLI_YES;
    if (cli->command == &command_guard_remove && arguments_has(&cli->arguments, "print-sql"))
        fprintf(cli->out, "%s;\n", buf_text(&sql));
    else
        code = execute(cli, (struct statement){.sql = buf_text(&sql), .note_if_rows = note});
    buf_release(&sql);
    return code;
}

static enum cli_exit run_convert(struct cli *cli) {
    if (cli->options.app_database != NULL)
        return cli_fail(cli, CLI_USAGE, NULL, "only the coordinator's database has guards with a fence column");
    return call_with_word(cli, "convert_guard", "the guard uses side rows");
}

static enum cli_exit run_remove(struct cli *cli) {
    if (arguments_has(&cli->arguments, "fenced"))
        return mysql_guard_applies(cli) ? mysql_fence_remove(cli)
                                        : call_with_word(cli, "unfence_table", GUARD_UNFENCED_NOTE);
    if (mysql_guard_applies(cli))
        return mysql_guard_remove(cli);
    return call_with_word(cli, "unguard_table", "the guard was removed");
}

#define TAKE_OVER {"take-over", 0, NULL, "MySQL: make the triggers and procedures run as this login"}
#define BESIDE_RUNS {"beside-runs", 0, NULL, "MySQL: upgrade or take over procedures although live runs may then fail"}

static const struct argument_option no_options[] = {{0}};
static const struct argument_option add_options[] = {
    {"type", 0, "TYPE", "the resource type: a row is covered as TYPE/ID"},
    {"columns", 0, "A,B", "guard only these columns; on MySQL also TABLE.COLUMN of related tables"},
    {"query", 0, "FILE", "guard the columns and tables that these SELECT statements read; repeatable"},
    {"strict", 0, NULL, "with --query: exit with status 1 if a table that it reads stays unguarded"},
    {"child", 0, "TABLE", "also guard a table with a foreign key to it or to another child; repeatable"},
    {"reference", 0, "TABLE", "also guard a table that one of these refers to; repeatable"},
    {"version-column", 0, "COLUMN", "the optimistic-lock column, which parked edits raise"},
    {"label", 0, "TEXT", "what error messages call a row"},
    TAKE_OVER,
    BESIDE_RUNS,
    REPLICAS_READY_OPTION,
    {"dry-run", 0, NULL, "show what would be protected, and change nothing"},
    {"print-sql", 0, NULL, "print the SQL for Flyway, Liquibase or a DBA, and change nothing"},
    {0},
};
static const struct argument_option check_options[] = {
    {"query", 0, "FILE", "list what these SELECT statements read unprotected; repeatable"},
    {"type", 0, "A,B", "with --query: the types that the run covers; by default, all"},
    {0},
};
static const struct argument_option fence_options[] = {
    {"column", 0, "COLUMN", "the bigint column that holds the fence (default: " GUARD_FENCE_COLUMN ")"},
    TAKE_OVER,
    BESIDE_RUNS,
    REPLICAS_READY_OPTION,
    {"print-sql", 0, NULL, "print the SQL for Flyway, Liquibase or a DBA, and change nothing"},
    {0},
};
static const struct argument_option remove_options[] = {
    {"fenced", 0, NULL, "the argument is a fenced table; stop checking its fences"},
    {"print-sql", 0, NULL, "print the SQL for Flyway, Liquibase or a DBA, and change nothing"},
    {0},
};

const struct cli_command command_guard_add = {
    .name = "guard add",
    .usage = "TABLE --type TYPE [--columns A,B] [--query FILE] [--child TABLE]... [--dry-run]",
    .summary = "reject edits of a table's rows while a run covers them",
    .help = "Adds triggers to the tables, and lists what is protected and what is not. It adds no column and\n"
            "changes no row. Writes wait only while the triggers are created. Run it as the tables' owner; in the\n"
            "coordinator's database, also with the roles lease_owner and lease_stamper. With --app-database, it\n"
            "first installs or upgrades the guard and the gate there. In SQL: lease.add_guard.\n"
            "\n"
            "Without --columns and --query, it guards all columns, also those that are added later. With --query,\n"
            "it guards what it can, and warns if it leaves a table open that the query reads. An edit of that table\n"
            "can change a run's result halfway, so add --strict, which then exits with status 1.\n"
            "\n"
            "Without a foreign key, name the columns: --child 'share(contract_id)', --child\n"
            "'line(bill_id)=bill(id)' or --reference 'album(id)=contract(album_id)'.\n",
    .examples = "$ leasectl guard add album_contract --type album-contract --child share_ratio\n"
                "  guards contracts and their share ratios\n"
                "$ leasectl guard add album_contract --type album-contract --query settlement.sql --strict\n"
                "  guards what the settlement reads\n",
    .options = add_options,
    .words_least = 1,
    .words_most = 1,
    .run = run_add,
};

const struct cli_command command_guard_fence = {
    .name = "guard fence",
    .usage = "TABLE [--column COLUMN]",
    .summary = "refuse output rows unless their fence's run is live",
    .help =
        "Adds triggers to an output table. An insert, or an update that changes the column, then fails with\n"
        "SQLSTATE LE101 unless the column holds the fence of a live and intact run. Other updates and deletes\n"
        "pass. It needs the privileges of 'leasectl guard add', and installs the same. In SQL: lease.fence_table.\n",
    .examples = "$ leasectl guard fence payout\n  a cancelled or expired run can add no payout, by any route\n",
    .options = fence_options,
    .words_least = 1,
    .words_most = 1,
    .run = run_fence,
};

const struct cli_command command_guard_ls = {
    .name = "guard ls",
    .usage = "",
    .summary = "list what each guard protects and leaves open",
    .help = "Lists what guards and fenced tables protect. 'leasectl guard check' shows whether they are intact.\n"
            "In SQL: lease.guard_protection.\n",
    .examples = "$ leasectl guard ls\n  all guards\n",
    .options = no_options,
    .run = run_ls,
};

const struct cli_command command_guard_check = {
    .name = "guard check",
    .usage = "[--query FILE]",
    .summary = "find damaged guards and unguarded related tables",
    .help = "Lists findings with their remedies, and exits with status 1 if there are any. With --query, it runs\n"
            "the statements read-only and lists only what concerns them, so it suits an application's CI.\n"
            "With --app-database, it exits with status 78 if no table is guarded there.\n"
            "In SQL: lease.guard_findings, lease.query_findings.\n",
    .examples = "$ leasectl guard check\n  after a schema migration\n"
                "$ leasectl guard check --query settlement.sql\n  fails if the settlement reads anything unprotected\n",
    .options = check_options,
    .run = run_check,
};

const struct cli_command command_guard_convert = {
    .name = "guard convert",
    .usage = "TYPE",
    .summary = "replace a guard's lease_fence column with side rows",
    .help = "Converts a guard made by lease.guard_table. Live runs, parked edits and exceptions carry over.\n"
            "Reads and writes of the table wait until it is done. In SQL: lease.convert_guard.\n",
    .examples = "$ leasectl guard convert album-contract\n  starts no longer update the table\n",
    .options = no_options,
    .words_least = 1,
    .words_most = 1,
    .run = run_convert,
};

const struct cli_command command_guard_remove = {
    .name = "guard remove",
    .usage = "TYPE | --fenced TABLE",
    .summary = "remove a guard",
    .help = "Removes the guard from the table and its related tables. While a live run covers a row, it changes\n"
            "nothing and exits with status 1. TYPE@DATABASE, or on PostgreSQL TYPE@SCHEMA, names the guard of another\n"
            "one than that of --app-database. In SQL: lease.unguard_table, lease.unfence_table.\n",
    .examples = "$ leasectl guard remove album-contract\n  leases no longer block edits of that table\n",
    .options = remove_options,
    .words_least = 1,
    .words_most = 1,
    .run = run_remove,
};

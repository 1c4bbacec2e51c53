/* leasectl guard: each subcommand is one SQL statement, and prints its rows. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/mysql_guard.h"
#include "coordinator/report/embedded.h"

#include <string.h>

static const struct output_column protection_columns[] = {
    {"type", "TYPE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"table", "TABLE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"protected", "PROTECTED", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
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
    const struct db_params *params;
    const struct output_column *columns; /* one for each of the statement's; NULL: nothing is printed */
    const char *note_if_empty;
    const char *note_if_rows;
    enum cli_exit exit_if_rows;
};

static enum cli_exit fail(struct cli *cli, const struct error *error) {
    static const char *const bad_name_codes[] = {"42P01", "3F000", "42601", "42602", "0A000"};
    for (size_t i = 0; i < sizeof bad_name_codes / sizeof *bad_name_codes; i++)
        if (cli->command == &command_guard_add && strcmp(error->code, bad_name_codes[i]) == 0)
            return cli_fail(cli, CLI_DATA,
                            "name tables as in SQL, in the database that 'leasectl migrate' prepared; a name with "
                            "spaces or capitals needs double quotes: '\"Album contract\"'",
                            "%s", error->message);
    if (strcmp(error->code, "42501") == 0)
        return cli_fail(
            cli, CLI_PERMISSION,
            "ls and check need lease_reader; the others need the tables' owner with lease_owner and lease_stamper",
            "%s", error->message);
    if (strcmp(error->code, "LE020") == 0)
        return cli_fail(cli, CLI_DATA, NULL, "%s", error->message);
    if (strcmp(error->code, "LE021") == 0)
        return cli_fail(cli, CLI_NO, NULL, "%s", error->message);
    return cli_fail_with(cli, error);
}

/* Table names are resolved as in the login's own sessions. */
static bool query(struct db *db, const struct statement *statement, struct db_result **ret_rows, struct error *error) {
    return db_begin(db, error) && db_execute(db, "SET LOCAL search_path TO DEFAULT", error) &&
           db_query_text(db, statement->sql, statement->params, ret_rows, error) && db_commit(db, error) == COMMIT_DONE;
}

/* Without a deadline, because writing side rows takes as long as the table is large. Lock waits stay bounded. */
static enum cli_exit execute(struct cli *cli, struct statement statement) {
    struct error error;
    struct db *db = NULL;
    struct db_result *rows = NULL;
    if (!cli_connect(cli, 0, CLI_UNBOUNDED, &db, &error) || !query(db, &statement, &rows, &error)) {
        db_result_free(rows);
        db_free(db);
        return fail(cli, &error);
    }
    bool has_rows = db_rows(rows) > 0;
    const char *note = has_rows ? statement.note_if_rows : statement.note_if_empty;
    if (statement.columns != NULL)
        cli_print_rows(cli, statement.columns, rows);
    if (note != NULL)
        cli_note(cli, "%s", note);
    db_result_free(rows);
    db_free(db);
    return has_rows ? statement.exit_if_rows : CLI_YES;
}

static void param_repeated(struct db_params *params, const struct arguments *arguments, const char *option) {
    db_array_begin(params, DB_TEXT);
    for (size_t i = 0; i < arguments->given_count; i++)
        if (strcmp(arguments->given[i].option->name, option) == 0)
            db_item_text(params, arguments->given[i].value);
    db_array_end(params);
}

static enum cli_exit run_add(struct cli *cli) {
    if (mysql_guard_applies(cli))
        return mysql_guard_add(cli, protection_columns);
    const struct arguments *arguments = &cli->arguments;
    if (!arguments_has(arguments, "type") || !arguments_has(arguments, "columns"))
        return cli_fail(cli, CLI_USAGE, "see 'leasectl guard add --help'", "--type and --columns are required");
    if (arguments_has(arguments, "print-sql"))
        return cli_fail(cli, CLI_USAGE, NULL, "--print-sql needs a MySQL --app-database");
    bool is_dry = arguments_has(arguments, "dry-run");
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, arguments->words[0]);
    db_param_text(&params, arguments_text(arguments, "type"));
    param_repeated(&params, arguments, "columns");
    param_repeated(&params, arguments, "child");
    param_repeated(&params, arguments, "reference");
    db_param_text(&params, arguments_text(arguments, "version-column"));
    db_param_text(&params, arguments_text(arguments, "label"));
    db_param_bool(&params, is_dry);
    const struct statement statement = {
        .sql = embedded_query("guard_add"),
        .params = &params,
        .columns = protection_columns,
        .note_if_rows = is_dry ? "dry run: nothing was changed" : NULL,
    };
    enum cli_exit code = execute(cli, statement);
    db_params_release(&params);
    return code;
}

static enum cli_exit run_ls(struct cli *cli) {
    if (mysql_guard_applies(cli))
        return mysql_guard_ls(cli, protection_columns);
    const struct statement statement = {
        .sql = "SELECT type, table_name, is_protected::text, detail FROM lease.guard_protection",
        .columns = protection_columns,
        .note_if_empty = "no table is guarded",
    };
    return execute(cli, statement);
}

static enum cli_exit run_check(struct cli *cli) {
    if (mysql_guard_applies(cli))
        return mysql_guard_check(cli, finding_columns);
    const struct statement statement = {
        .sql = embedded_query("guard_check"),
        .columns = finding_columns,
        .note_if_empty = "no findings",
        .exit_if_rows = CLI_NO,
    };
    return execute(cli, statement);
}

static enum cli_exit call_with_type(struct cli *cli, const char *sql, const char *note) {
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, cli->arguments.words[0]);
    enum cli_exit code = execute(cli, (struct statement){.sql = sql, .params = &params, .note_if_rows = note});
    db_params_release(&params);
    return code;
}

static enum cli_exit run_convert(struct cli *cli) {
    return call_with_type(cli, "SELECT lease.convert_guard($1)", "the guard uses side rows");
}

static enum cli_exit run_remove(struct cli *cli) {
    if (mysql_guard_applies(cli))
        return mysql_guard_remove(cli);
    if (arguments_has(&cli->arguments, "print-sql"))
        return cli_fail(cli, CLI_USAGE, NULL, "--print-sql needs a MySQL --app-database");
    return call_with_type(cli, "SELECT lease.unguard_table($1)", "the guard was removed");
}

static const struct argument_option no_options[] = {{0}};
static const struct argument_option add_options[] = {
    {"type", 0, "TYPE", "the resource type: a row is covered as TYPE/ID"},
    {"columns", 0, "A,B", "the columns that runs read"},
    {"child", 0, "TABLE", "also guard a table with a foreign key to it or to another child; repeatable"},
    {"reference", 0, "TABLE", "also guard a table that one of these refers to; repeatable"},
    {"version-column", 0, "COLUMN", "the optimistic-lock column, which parked edits raise"},
    {"label", 0, "TEXT", "what error messages call a row"},
    {"dry-run", 0, NULL, "show what would be protected, and change nothing"},
    {"print-sql", 0, NULL, "print the SQL for Flyway, Liquibase or a DBA, and change nothing"},
    {0},
};
static const struct argument_option remove_options[] = {
    {"print-sql", 0, NULL, "print the SQL for Flyway, Liquibase or a DBA, and change nothing"},
    {0},
};

const struct cli_command command_guard_add = {
    .name = "guard add",
    .usage = "TABLE --type TYPE --columns A,B [--child TABLE]... [--dry-run]",
    .summary = "reject edits of a table's rows while a run covers them",
    .help = "Adds triggers to the tables, and lists what is protected and what is not. It adds no column and\n"
            "changes no row. Writes to the tables wait until it is done. Run it as their owner, with the roles\n"
            "lease_owner and lease_stamper. In SQL: lease.add_guard.\n",
    .examples = "$ leasectl guard add album_contract --type album-contract --columns rate,payee --child share_ratio\n"
                "  guards contracts and their share ratios\n",
    .options = add_options,
    .words_least = 1,
    .words_most = 1,
    .run = run_add,
};

const struct cli_command command_guard_ls = {
    .name = "guard ls",
    .usage = "",
    .summary = "list what each guard protects and leaves open",
    .help = "Lists what the guards are set up to protect. 'leasectl guard check' shows whether they are intact.\n"
            "In SQL: lease.guard_protection.\n",
    .examples = "$ leasectl guard ls\n  all guards\n",
    .options = no_options,
    .run = run_ls,
};

const struct cli_command command_guard_check = {
    .name = "guard check",
    .usage = "",
    .summary = "find damaged guards and unguarded related tables",
    .help = "Lists findings with their remedies, and exits with status 1 if there are any.\n"
            "In SQL: lease.guard_findings.\n",
    .examples = "$ leasectl guard check\n  after a schema migration\n",
    .options = no_options,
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
    .usage = "TYPE",
    .summary = "remove a guard",
    .help = "Removes the guard from the table and its related tables. While a live run covers a row, it changes\n"
            "nothing and exits with status 1. In SQL: lease.unguard_table.\n",
    .examples = "$ leasectl guard remove album-contract\n  leases no longer block edits of that table\n",
    .options = remove_options,
    .words_least = 1,
    .words_most = 1,
    .run = run_remove,
};

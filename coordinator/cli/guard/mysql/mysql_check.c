/* Collects the findings of the catalog, of trial writes and of lease_guard; see mysql_check.h. */
#include "coordinator/cli/guard/mysql/mysql_check.h"

#include "coordinator/cli/appdb/app_plans.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/guard/mysql/mysql_session.h"
#include "coordinator/cli/guard/mysql/mysql_trial.h"

#include <string.h>

enum { TYPE, TABLE, CODE, STOPS_STARTS, FINDING, REMEDY, FINDING_COLUMNS };

struct check {
    struct mysql_session session;
    struct output output;
    bool has_query;
    struct buf types;   /* with --query, those that it uses, as ",a,b," */
    struct buf outputs; /* without --query, the tables that jobs fill, likewise */
    size_t findings;
    long tables; /* guarded or fenced, in this database */
};

static void print_finding(void *context, const struct app_row *row) {
    struct check *check = context;
    check->findings++;
    output_row(&check->output, row->values);
}

static bool is_open_output(const struct check *check, const struct app_row *row) {
    if (strcmp(row->values[CODE], "related_not_guarded") != 0)
        return false;
    struct buf table = BUF_INIT;
    buf_append_byte(&table, ',');
    app_plans_append_bare(row->values[TABLE], &table);
    buf_append_byte(&table, ',');
    bool is_output = strstr(buf_text(&check->outputs), buf_text(&table)) != NULL;
    buf_release(&table);
    return is_output;
}

/* A query is concerned with the damage and the open links of its own guards. */
static void print_if_concerned(void *context, const struct app_row *row) {
    struct check *check = context;
    struct buf type = BUF_INIT;
    buf_appendf(&type, ",%s,", row->values[TYPE] != NULL ? row->values[TYPE] : "");
    if ((!check->has_query && !is_open_output(check, row)) ||
        (check->has_query && strstr(buf_text(&check->types), type.data) != NULL &&
         (strcmp(row->values[STOPS_STARTS], "true") == 0 || strcmp(row->values[CODE], "related_not_guarded") == 0)))
        print_finding(check, row);
    buf_release(&type);
}

static bool print_all(struct check *check, const char *sql) {
    return mysql_session_query(&check->session, sql, NULL, &(struct app_reader){print_finding, check});
}

static bool print_concerned(struct check *check, const char *sql) {
    return mysql_session_query(&check->session, sql, NULL, &(struct app_reader){print_if_concerned, check});
}

static void keep_type(void *context, const struct app_row *row) {
    buf_appendf(context, "%s,", row->values[0]);
}

static bool ask_of_reads(struct check *check, const char *select, const struct app_reader *reader) {
    struct buf sql = BUF_INIT;
    mysql_session_append_nodes(&check->session, NULL,
                               MYSQL_NODES_HERE " AND (@lease_guard_types = ',' OR LOCATE(HEX(CONCAT(',', "
                                                "SUBSTRING_INDEX(type, '@', 1), ',')), HEX(@lease_guard_types)))",
                               &sql);
    buf_appendf(&sql, "%s %s", mysql_embedded("queries/unguarded_reads.sql"), select);
    bool is_ok = mysql_session_query(&check->session, buf_text(&sql), NULL, reader);
    buf_release(&sql);
    return is_ok;
}

/* The guards of --type, or else those that include a table of the query. */
static bool find_types(struct check *check) {
    const struct arguments *arguments = &check->session.cli->arguments;
    buf_append_byte(&check->types, ',');
    for (size_t i = 0; i < arguments->given_count; i++) {
        if (strcmp(arguments->given[i].option->name, "type") != 0)
            continue;
        for (const char *at = arguments->given[i].value; *at != '\0'; at++)
            buf_append(&check->types, at, *at != ' ');
        buf_append_byte(&check->types, ',');
    }
    return mysql_session_query(&check->session, "SET @lease_guard_types = $1", buf_text(&check->types), NULL) &&
           ask_of_reads(check, "SELECT type FROM used", &(struct app_reader){keep_type, &check->types});
}

static bool count_tables(struct check *check) {
    struct mysql_session *session = &check->session;
    long fenced = 0;
    bool is_ok = (session->version == 0 ||
                  mysql_session_query_number(session, "SELECT COUNT(*) FROM lease_guard.node WHERE " MYSQL_IS_HERE,
                                             NULL, &check->tables)) &&
                 (session->version < MYSQL_FENCED_VERSION ||
                  mysql_session_query_number(
                      session, "SELECT COUNT(*) FROM lease_guard.fenced_table WHERE " MYSQL_IS_HERE, NULL, &fenced));
    check->tables += fenced;
    return is_ok;
}

/* The catalog names the cause better. A trial write finds what it hides from this login. */
static bool check_writes(struct check *check) {
    return print_all(check, mysql_embedded("queries/definers.sql")) &&
           (check->findings > 0 || mysql_trial_run(check->session.cli, check->session.db, "",
                                                   &(struct app_reader){print_finding, check}, &check->session.error));
}

/* No finding, because databases that run the same migrations cannot avoid it. */
static void note_sharer(void *cli, const struct app_row *row) {
    cli_note(cli,
             "LOCK TABLES in %s also holds up this database, and can fail a run's transaction. To separate them, "
             "repeat each 'guard add' and 'guard fence' of both with --take-over",
             row->values[0]);
}

/* No finding either: the guard is intact, and no command would remove it. */
static void note_partitions(void *cli, const struct app_row *row) {
    cli_note(cli,
             "%s has partitions, and this server does not show when one is exchanged. So each commit of a run reads "
             "all covered rows: commit in few, large chunks",
             row->values[0]);
}

static bool check_fences(struct check *check) {
    return print_all(check, "CALL lease_guard.report_fenced_tables(DATABASE(), false)") &&
           print_all(check, mysql_embedded("queries/unlisted_fences.sql")) &&
           mysql_session_query(&check->session, mysql_embedded("queries/annex_sharers.sql"), NULL,
                               &(struct app_reader){note_sharer, check->session.cli});
}

static bool check_guards(struct check *check) {
    const struct mysql_session *session = &check->session;
    if (session->lacks_definer)
        return print_all(check, "SELECT NULL, NULL, 'definer_missing', 'true', "
                                "'the account that the procedures of lease_guard run as no longer exists', "
                                "'run ''leasectl guard add'' again for each type'");
    /* Or this is a copy under another name. */
    if (check->tables == 0 && (session->has_triggers || (session->has_tables && session->version == 0)))
        return print_all(check, "SELECT NULL, NULL, 'not_installed', 'true', 'lease_guard or lease_gate is missing, "
                                "incomplete or hidden from the login, or does not list this database', "
                                "'run ''leasectl guard add'' again for each type'");
    if (session->version < MYSQL_FENCED_VERSION)
        return session->version == 0 ||
               print_all(check, "SELECT NULL, NULL, 'not_installed', 'true', 'lease_guard is from an older release', "
                                "'run ''leasectl apply'', or ''leasectl guard add'' again for each type'");
    return print_concerned(check, "CALL lease_guard.check_guards(DATABASE())") &&
           (check->has_query || check_fences(check)) &&
           mysql_session_query(&check->session, mysql_embedded("queries/slow_partitions.sql"), NULL,
                               &(struct app_reader){note_partitions, check->session.cli}) &&
           print_concerned(check, "CALL lease_guard.report_open_links(DATABASE(), @lease_guard_reads)");
}

static bool print_findings(struct check *check, const struct output_column *columns) {
    struct cli *cli = check->session.cli;
    if (!check->has_query)
        app_plans_append_outputs(check->session.db, &check->outputs);
    output_begin(&check->output, cli->out, cli->format, cli->colored, columns, FINDING_COLUMNS);
    bool is_ok =
        check_writes(check) && check_guards(check) &&
        (!check->has_query || check->tables == 0 ||
         ask_of_reads(check, "SELECT type, table_name, code, 'false', finding, remedy FROM finding ORDER BY 1, 2",
                      &(struct app_reader){print_finding, check}));
    output_end(&check->output);
    return is_ok;
}

enum cli_exit mysql_check_run(struct cli *cli, const struct output_column *columns) {
    struct check check = {.session = {.cli = cli}, .has_query = arguments_has(&cli->arguments, "query")};
    struct mysql_reads reads = {0};
    struct buf json = BUF_INIT;
    bool is_ok = mysql_session_open(&check.session) && count_tables(&check) &&
                 mysql_session_find_reads(&check.session, &reads, &json) && (!check.has_query || find_types(&check)) &&
                 print_findings(&check, columns);
    mysql_reads_release(&reads);
    buf_release(&json);
    buf_release(&check.types);
    buf_release(&check.outputs);
    if (is_ok && check.findings == 0 && check.tables == 0)
        return mysql_session_close(&check.session, true, app_db_fail_unguarded(cli));
    if (is_ok && check.findings == 0)
        cli_note(cli, "no findings");
    return mysql_session_close(&check.session, is_ok, check.findings > 0 ? CLI_NO : CLI_YES);
}

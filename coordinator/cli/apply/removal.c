/* See removal.h. The script repeats the checks of the application's database, because it may be run much later. */
#include "coordinator/cli/apply/removal.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/app_privileges.h"
#include "coordinator/cli/apply/removal_commands.h"
#include "coordinator/cli/apply/scripts.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/embedded.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* These tables stay unless --drop-records is given. */
static const char record_tables[] = "leasehold_job,leasehold_due,leasehold_transfer,leasehold_return,"
                                    "leasehold_returned,leasehold_approval,leasehold_account,leasehold_entry,"
                                    "leasehold_statement";

/* The columns of apply/removal_facts.sql. */
enum {
    OPEN_TRANSFER,
    DROPPED_TRANSFERS,
    NEIGHBOR,
    UNEXPLAINED_TRANSFER,
    UNRELEASED_PERIOD,
    JOB_WITHOUT_RELEASE,
    CHANGED_PERIOD,
};

struct removal {
    struct plan *plan;
    bool is_mysql, drops_records;
    struct db_result *facts;
    json_t *unsent, *sealed; /* the names of transfers and of periods in the application's record */
    struct buf names;        /* of the objects to drop, from apply/removal_names.sql */
    struct buf checks;       /* the arguments of COALESCE, each followed by a comma */
    struct buf drops;        /* of MySQL's triggers and procedures, which no procedure can drop */
    struct error error;
    size_t refusals;
};

static bool query(struct removal *removal, const char *sql, const struct app_reader *reader) {
    return app_job_query(removal->plan->db, sql, NULL, 0, reader, &removal->error);
}

/* For a table of a missing database, MySQL 8 reports the database. */
static bool lacks_table(const struct removal *removal) {
    return strcmp(removal->error.code, "42P01") == 0 || strcmp(removal->error.code, "3D000") == 0;
}

static void append_kinds(const struct removal *removal, enum setup_type type, struct buf *list) {
    const struct setup_file *file = &removal->plan->file;
    for (const struct setup_section *one = file->sections; one < file->sections + file->count; one++)
        if (one->type == type)
            buf_appendf(list, ",%s,", one->name);
}

static const char *despite_of(const struct removal *removal) {
    const char *names = arguments_text(&removal->plan->cli->arguments, "despite");
    return names != NULL ? names : "";
}

static bool is_despite_balances(const struct removal *removal) {
    struct buf names = BUF_INIT;
    buf_appendf(&names, ",%s,", despite_of(removal));
    bool is_named = strstr(buf_text(&names), ",balances,") != NULL;
    buf_release(&names);
    return is_named;
}

static bool read_object_names(struct removal *removal) {
    struct buf scripts = BUF_INIT;
    struct db_result *row = NULL;
    buf_append_text(&scripts, embedded_standalone[0].text);
    const char *folder = removal->is_mysql ? "mysql/" : "gate/";
    for (size_t i = 0; i < embedded_sql_count; i++)
        if (strncmp(embedded_sql[i].name, folder, strlen(folder)) == 0)
            buf_append_text(&scripts, embedded_sql[i].text);
    bool is_ok = setup_query(removal->plan->coordinator, cli_query("apply/removal_names"),
                             (const char *const[]){buf_text(&scripts), NULL}, &row, &removal->error);
    if (is_ok)
        buf_append_text(&removal->names, db_text(row, 0, removal->is_mysql ? 1 : 0, NULL));
    db_result_free(row);
    buf_release(&scripts);
    return is_ok;
}

/* ---- the checks ---- */

static void refuse(struct removal *removal, const char *cause, const char *subject, const char *remedy) {
    (void)cli_fail(removal->plan->cli, CLI_NO, remedy, "%s: %s", cause, subject);
    removal->refusals++;
}

/* The query returns the name of something that must not be lost. A table that does not exist has nothing. */
static bool check(struct removal *removal, const char *cause, const char *remedy, const char *sql) {
    struct buf found = BUF_INIT;
    bool is_ok = query(removal, sql, &(struct app_reader){step_list_rows, &found});
    if (found.size > 0)
        refuse(removal, cause, buf_text(&found), remedy);
    if (is_ok && removal->is_mysql) /* The refusal becomes an identifier, which a backtick would end. */
        buf_appendf(&removal->checks, "\n  CONCAT('%s: ', REPLACE(CONVERT((%s) USING utf8mb4), '`', '')),", cause, sql);
    else if (is_ok)
        buf_appendf(&removal->checks, "\n  '%s: ' || (%s),", cause, sql);
    buf_release(&found);
    return is_ok || lacks_table(removal);
}

#define UNLESS_SHARED ". If this database is a copy or a shard, that may be production's money: then only wait for it"
#define PAY_FIRST                                                                                                      \
    "wait until it is sent, clear its hold, or follow 'leasectl stuck'; 'leasectl transfer ls KIND/JOB/PERIOD' lists " \
    "the others. If "                                                                                                  \
    "nobody is to be paid, cancel it, or dismiss it if it has failed"
#define SHARED                                                                                                         \
    "if that is this application's, add it to the file. Another application needs the set-up, so then remove only "    \
    "your guards, with 'leasectl guard remove'"

#define UNRECORDED "a transfer is not recorded as sent"

static void add_name(void *names, const struct app_row *row) {
    json_array_append_new(names, memory_or_exit(json_string_nocheck(row->values[0])));
}

/* Makes the script refuse unless the query still returns its present value, which must need no quoting. */
static bool expect_same(struct removal *removal, const char *cause, const char *sql) {
    struct buf value = BUF_INIT;
    bool is_ok = query(removal, sql, &(struct app_reader){step_list_rows, &value});
    if (is_ok)
        buf_appendf(&removal->checks, "\n  CASE WHEN (%s) <> '%s'\n       THEN '%s' END,", sql, buf_text(&value),
                    cause);
    buf_release(&value);
    return is_ok;
}

/* Reads the names of rows that only the coordinator can judge. The script cannot ask it, so it refuses if those rows
 * have changed by then. A redo leaves their number as it is, but raises a fence. */
static bool read_names(struct removal *removal, const char *cause, const char *name, const char *rows, json_t *names) {
    struct buf summary = BUF_INIT, list = BUF_INIT;
    buf_appendf(&summary, "SELECT CONCAT_WS(' ', COUNT(*), SUM(fence)) FROM %s", rows);
    buf_appendf(&list, "SELECT %s FROM %s", name, rows);
    bool is_ok = expect_same(removal, cause, buf_text(&summary)) &&
                 query(removal, buf_text(&list), &(struct app_reader){add_name, names});
    buf_release(&summary);
    buf_release(&list);
    return is_ok || lacks_table(removal);
}

static bool read_facts(struct removal *removal) {
    struct plan *plan = removal->plan;
    struct buf kinds = BUF_INIT;
    append_kinds(removal, SETUP_TRANSFERS, &kinds);
    char *unsent = memory_or_exit(json_dumps(removal->unsent, JSON_COMPACT));
    char *sealed = memory_or_exit(json_dumps(removal->sealed, JSON_COMPACT));
    const char *const parameters[] = {buf_text(&kinds),
                                      setup_file_get(&plan->file, "name"),
                                      plan->database.text,
                                      unsent,
                                      sealed,
                                      despite_of(removal),
                                      NULL};
    bool is_ok =
        setup_query(plan->coordinator, cli_query("apply/removal_facts"), parameters, &removal->facts, &removal->error);
    free(unsent);
    free(sealed);
    buf_release(&kinds);
    return is_ok;
}

static void refuse_fact(struct removal *removal, size_t column, const char *cause, const char *remedy) {
    const char *subject = db_text(removal->facts, 0, column, NULL);
    if (*subject != '\0')
        refuse(removal, cause, subject, remedy);
}

/* Only the coordinator knows that an operator has stopped a transfer, or closed a period that was never released. */
static bool check_coordinator(struct removal *removal) {
    if (!read_facts(removal))
        return false;
    refuse_fact(removal, OPEN_TRANSFER, "a transfer is unpaid", PAY_FIRST UNLESS_SHARED);
    refuse_fact(
        removal, DROPPED_TRANSFERS, "these periods have cancelled or dismissed transfers",
        "nothing pays them after the removal. "
        "'leasectl transfer ls KIND/RELEASE/PERIOD --state dropped' lists them. Retry each one that you owe, or "
        "record it with 'leasectl transfer resolve --paid-elsewhere'. Then give the periods that are left to "
        "--despite");
    refuse_fact(removal, UNEXPLAINED_TRANSFER, UNRECORDED, PAY_FIRST);
    refuse_fact(removal, UNRELEASED_PERIOD, "a sealed period is not released",
                "approve it and let it be paid, or give that name to 'leasectl close' with --paid-elsewhere or "
                "--abandoned" UNLESS_SHARED);
    refuse_fact(removal, JOB_WITHOUT_RELEASE, "a job has sealed a period, but no release was ever called for it",
                "call its release, and let it pay. If the job pays by other means, such as a batch file, or is to pay "
                "nobody, give that name to --despite");
    refuse_fact(removal, CHANGED_PERIOD, "a sealed period's total may be out of date",
                "settle its differences by other means, because no later period will pay a correction. Then run the "
                "'dismiss' command that 'leasectl stuck' prints" UNLESS_SHARED);
    refuse_fact(removal, NEIGHBOR, "another application is set up in this database",
                "it needs the set-up, so remove only your guards, with 'leasectl guard remove'. If that is a former "
                "name of this application, or if it leaves too, give that name to --despite");
    return true;
}

static bool check_records(struct removal *removal) {
    return check(removal, "a period is running or unfinished",
                 "let its job finish it, or close it with 'leasectl close'",
                 "SELECT MIN(run) FROM leasehold_job WHERE part = '' AND state IN ('working', 'mixed')") &&
           read_names(removal, UNRECORDED "; print a new script", "CONCAT(run, '/', payee)",
                      "leasehold_transfer WHERE state <> 'sent' AND amount <> '0'", removal->unsent) &&
           read_names(removal, "a period was sealed or redone; print a new script", "run",
                      "leasehold_job WHERE part = '' AND last_position LIKE '%\"seal\"%'", removal->sealed);
}

/* No later period will pay a balance or a correction, and no export will list a transfer. */
static bool check_books(struct removal *removal) {
    const char *remedy = "'leasectl books statement KIND/JOB/PERIOD' and 'leasectl books entries KIND/JOB --open' list "
                         "them. Settle them by other means, and then give the word balances to --despite";
    bool is_ok = check(removal, "a transfer waits for a batch file", "run 'leasectl books export' for that period",
                       "SELECT MIN(run) FROM leasehold_transfer WHERE receipt = '~file'");
    if (!is_ok || is_despite_balances(removal))
        return is_ok;
    return check(removal, "a job has corrections that no period has paid", remedy,
                 "SELECT MIN(job) FROM leasehold_entry WHERE period = ''") &&
           check(removal, "the last period of a job carries balances", remedy,
                 strstr(cli_query("apply/removal_balances"), "SELECT"));
}

/* Only these records keep a later set-up from paying the same periods again. */
static bool check_payments(struct removal *removal) {
    return !removal->drops_records ||
           check(removal, "the records are of money that may have left",
                 "leave --drop-records out, because a later set-up would pay those periods again",
                 "SELECT MIN(run) FROM leasehold_transfer "
                 "WHERE state IN ('begun', 'undecided', 'disputed', 'confirmed', 'sent')");
}

/* A deletion that still waits for its delay is no obstacle, because its file simply stays. */
static bool check_outbox(struct removal *removal) {
    const char *table = removal->is_mysql ? "leasehold_outbox" : "lease_outbox.item";
    struct buf files = BUF_INIT, quarantined = BUF_INIT, open = BUF_INIT;
    append_kinds(removal, SETUP_FILES, &files);
    buf_appendf(&quarantined,
                "SELECT MIN(name) FROM %s WHERE CONCAT_WS('', payload, next_payload) LIKE '%%leasehold.purge%%'",
                table);
    buf_appendf(&open, "SELECT MIN(name) FROM %s WHERE serial > 0 OR POSITION(CONCAT(',', kind, ',') IN '%s') = 0",
                table, buf_text(&files));
    /* A held transfer keeps its waiting row after a cancel. check_coordinator() refuses those that are still owed. */
    if (json_array_size(removal->unsent) > 0)
        buf_append_text(
            &open, " AND name NOT IN (SELECT CONCAT(run, '/', payee) FROM leasehold_transfer WHERE state = 'held')");
    bool is_ok = check(removal, "a file is in quarantine",
                       "let the worker purge it; docs/operating/removal.md says how to end the quarantine early",
                       buf_text(&quarantined)) &&
                 check(removal, "the outbox has work that is not done",
                       "keep the forwarder and the workers running, and try again in a minute. If it stays, see "
                       "'leasectl stuck'",
                       buf_text(&open));
    buf_release(&files);
    buf_release(&quarantined);
    buf_release(&open);
    return is_ok;
}

static const char *select_of(const char *name) {
    return strstr(cli_query(name), "SELECT");
}

static bool check_pins(struct removal *removal, const char *sql) {
    return check(removal, "a run is in progress", "wait for its end", sql);
}

/* Another database's guard can have triggers here, whatever the file says. A login may be unable to read the guards,
 * as after an earlier removal. That does not matter in a database without their triggers. */
static bool check_mysql_guards(struct removal *removal) {
    if (check(removal, "a guard has tables in this database and in another",
              "give that name to 'leasectl guard remove', as an administrator. If it is another application's, that "
              "one must then set it up again without this database's tables",
              select_of("apply/removal_spanning_mysql")) &&
        check_pins(removal, select_of("apply/removal_pins_mysql")))
        return true;
    return strcmp(removal->error.code, "42501") == 0 &&
           check(removal, "this login may not read the guard of a trigger", "run this command as an administrator",
                 "SELECT MIN(trigger_name) FROM information_schema.triggers WHERE trigger_schema = DATABASE() AND "
                 "LEFT(trigger_name, 12) = 'lease_guard_'");
}

static bool check_guards(struct removal *removal) {
    if (removal->is_mysql)
        return check_mysql_guards(removal);
    return !setup_file_has_guard(&removal->plan->file) ||
           check_pins(removal, "SELECT min(run) FROM lease_guard.pinned");
}

static bool check_callers(struct removal *removal) {
    struct buf sql = BUF_INIT;
    const char *const values[] = {buf_text(&removal->names), removal->drops_records ? record_tables : "",
                                  despite_of(removal)};
    app_db_append_statement(removal->plan->db,
                            select_of(removal->is_mysql ? "apply/removal_callers_mysql" : "apply/removal_callers"),
                            values, 3, &sql);
    bool is_ok = check(removal, "your own SQL uses Leasehold",
                       "take that use out, or it will fail after the removal. If its text only has a similar name, "
                       "give the name above to --despite",
                       buf_text(&sql));
    buf_release(&sql);
    return is_ok;
}

static bool check_database(struct removal *removal) {
    const struct plan *plan = removal->plan;
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        refuse(removal, "the database also serves what the file lacks", step->subject, SHARED);
    return check_records(removal) && check_books(removal) && check_payments(removal) && check_outbox(removal) &&
           check_guards(removal) && check_callers(removal) &&
           (removal->is_mysql || check(removal, "a coordinator or a second application is in this database",
                                       "it needs the set-up, so remove only your guards, with 'leasectl guard remove'",
                                       select_of("apply/removal_sharers")));
}

/* ---- the script ---- */

static void add_statement(void *script, const struct app_row *row) {
    buf_appendf(script, "%s;\n", row->values[0]);
}

/* The login that prints the script may not see every trigger, and a guard that changes gets triggers of other names. */
static bool list_mysql_drops(struct removal *removal) {
    struct buf sql = BUF_INIT, summary = BUF_INIT;
    app_db_append_statement(removal->plan->db, select_of("apply/removal_drops_mysql"),
                            (const char *const[]){buf_text(&removal->names)}, 1, &sql);
    buf_appendf(&summary, "SELECT CONCAT_WS(' ', COUNT(*), SUM(CRC32(statement))) FROM (%s) d", buf_text(&sql));
    bool is_ok = expect_same(removal, "print this script again, as the owner of the tables", buf_text(&summary)) &&
                 query(removal, buf_text(&sql), &(struct app_reader){add_statement, &removal->drops});
    buf_release(&sql);
    buf_release(&summary);
    return is_ok;
}

/* $1 and $2 are the application's login and the forwarder's, and $3 is `own`. $4 tells whether the records in $5 go. */
static void append_settings(const struct removal *removal, const char *statements, const char *own, struct buf *sql) {
    const struct plan *plan = removal->plan;
    const char *login = setup_file_get(&plan->file, "login"), *forwarder = setup_file_forwarder(&plan->file);
    struct buf first = BUF_INIT, second = BUF_INIT;
    app_privileges_append_grantee(plan->dialect, login != NULL ? login : "", &first);
    app_privileges_append_grantee(plan->dialect, forwarder != NULL ? forwarder : "", &second);
    const char *const values[] = {buf_text(&first), buf_text(&second), own, removal->drops_records ? "1" : "0",
                                  record_tables};
    app_db_append_statement(plan->db, statements, values, 5, sql);
    buf_release(&first);
    buf_release(&second);
}

/* A script that is loaded into another database must not remove that one's set-up. */
static bool add_place_check(struct removal *removal) {
    const char *sql =
        removal->is_mysql ? "SELECT HEX(DATABASE())" : "SELECT encode(convert_to(current_database(), 'UTF8'), 'hex')";
    return expect_same(removal, "this script is for another database", sql);
}

static void append_header(const struct removal *removal, const char *login, struct buf *sql) {
    buf_appendf(sql,
                "-- Removes Leasehold from the database of %s, and %s the records of jobs and payments.\n"
                "-- Stop the application's jobs, workers and forwarder, unless 'dev up' runs the forwarder.\n"
                "-- Then run this as %s:\n--   %s\n\n",
                setup_file_get(&removal->plan->file, "name"), removal->drops_records ? "DELETES" : "keeps", login,
                script_get_command(removal->plan));
}

static bool append_postgresql(struct removal *removal, struct buf *sql) {
    static const char search_path[] =
        "SELECT 'SET LOCAL search_path = ' || string_agg(quote_ident(s), ', ') FROM unnest(current_schemas(true)) s";
    struct buf owner = BUF_INIT;
    bool is_ok = query(removal, cli_query("apply/removal_owner"), &(struct app_reader){step_list_rows, &owner});
    buf_append_text(&owner, ", which owns Leasehold's objects, or as a member of that role");
    append_header(removal, buf_text(&owner), sql);
    buf_append_text(sql, "BEGIN ISOLATION LEVEL READ COMMITTED;\nSET LOCAL lock_timeout = '3s';\n"
                         "SET LOCAL client_min_messages = warning;\nSET LOCAL jit = off;\n");
    is_ok = is_ok && query(removal, search_path, &(struct app_reader){add_statement, sql});
    append_settings(removal,
                    "SET LOCAL leasehold.login = $1;\nSET LOCAL leasehold.names = $3;\n"
                    "SET LOCAL leasehold.drops_records = $4;\nSET LOCAL leasehold.records = $5;\n",
                    buf_text(&removal->names), sql);
    buf_appendf(sql, "\n%s\nSELECT set_config('leasehold.refusal', coalesce(%s ''), true) AS refusal;\n\n%sCOMMIT;\n",
                cli_query("apply/removal_lock"), buf_text(&removal->checks), cli_query("apply/removal"));
    buf_release(&owner);
    return is_ok;
}

#define OUTBOX_SUMMARY                                                                                                 \
    "(SELECT CONCAT_WS(' ', COUNT(*), SUM(CRC32(CONCAT_WS(' ', HEX(kind), HEX(name), serial, HEX(payload),\n"          \
    "        HEX(next_payload))))) FROM leasehold_outbox)"

/* A session that has locked a table can read no other. So the checks run without the lock, and the outbox is dropped
 * only if it is still the same under the lock. */
static void append_mysql_checks(const struct removal *removal, bool has_outbox, struct buf *sql) {
    const char *refusal = cli_query("apply/removal_refuse_mysql");
    if (has_outbox)
        buf_append_text(sql, "SET @leasehold_outbox = " OUTBOX_SUMMARY ";\n");
    buf_appendf(sql, "SET @leasehold_refusal = COALESCE(%s '');\n%s\n", buf_text(&removal->checks), refusal);
    if (has_outbox)
        buf_appendf(sql,
                    "LOCK TABLES leasehold_outbox WRITE;\nSET @leasehold_refusal = IF(%s <=> @leasehold_outbox,\n"
                    "  @leasehold_refusal, 'the outbox has changed; run this script again');\n"
                    "%sDROP TABLE leasehold_outbox;\nUNLOCK TABLES;\n\n",
                    OUTBOX_SUMMARY, refusal);
}

static bool append_mysql(struct removal *removal, struct buf *sql) {
    static const char find_outbox[] =
        "SELECT 1 FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name = 'leasehold_outbox'";
    const struct setup_file *file = &removal->plan->file;
    struct buf self = BUF_INIT, owner = BUF_INIT;
    bool has_outbox = false;
    bool is_ok = list_mysql_drops(removal) &&
                 query(removal, find_outbox, &(struct app_reader){app_db_note_row, &has_outbox}) &&
                 query(removal, "SELECT CURRENT_USER()", &(struct app_reader){step_list_rows, &self});
    app_privileges_append_grantee(APP_MYSQL, buf_text(&self), &owner);
    append_header(removal, "the administrator who has set Leasehold up; on a hosted server, as the master user", sql);
    buf_append_text(sql, "SET NAMES utf8mb4;\nSET lock_wait_timeout = 3, @leasehold_refusal = NULL;\n");
    append_settings(removal,
                    "SET @leasehold_login = $1, @leasehold_forwarder = $2, @leasehold_owner = $3;\n"
                    "SET @leasehold_drops_records = $4, @leasehold_records = $5;\n",
                    buf_text(&owner), sql);
    append_mysql_checks(removal, has_outbox, sql);
    buf_appendf(sql, "%s\n%s", buf_text(&removal->drops), cli_query("apply/removal_mysql"));
    if (setup_file_has_guard(file) || setup_file_has_outbox(file))
        buf_append_text(sql, "\n-- All databases of this server share these two. Once no application uses Leasehold "
                             "there, run:\n--   DROP DATABASE IF EXISTS lease_guard;\n"
                             "--   DROP DATABASE IF EXISTS lease_gate;\n");
    buf_release(&self);
    buf_release(&owner);
    return is_ok;
}

static enum cli_exit print(struct removal *removal) {
    struct cli *cli = removal->plan->cli;
    struct buf sql = BUF_INIT, commands = BUF_INIT;
    bool is_ok = (removal->is_mysql ? append_mysql : append_postgresql)(removal, &sql);
    enum cli_exit code = is_ok ? removal_commands_append(removal->plan, &commands) : app_db_fail(cli, &removal->error);
    if (code == CLI_YES) {
        fputs(buf_text(&sql), cli->out);
        fputs(buf_text(&commands), cli->err);
    }
    buf_release(&sql);
    buf_release(&commands);
    return code;
}

static enum cli_exit check_and_print(struct removal *removal) {
    struct cli *cli = removal->plan->cli;
    if (!read_object_names(removal))
        return cli_fail_with(cli, &removal->error);
    if (!add_place_check(removal) || !check_database(removal))
        return app_db_fail(cli, &removal->error);
    if (!check_coordinator(removal))
        return cli_fail_with(cli, &removal->error);
    return removal->refusals == 0 ? print(removal) : CLI_NO;
}

enum cli_exit removal_print(struct plan *plan, bool drops_records) {
    struct removal removal = {.plan = plan, .is_mysql = plan->dialect == APP_MYSQL, .drops_records = drops_records};
    removal.unsent = memory_or_exit(json_array());
    removal.sealed = memory_or_exit(json_array());
    enum cli_exit code = check_and_print(&removal);
    json_decref(removal.unsent);
    json_decref(removal.sealed);
    db_result_free(removal.facts);
    buf_release(&removal.names);
    buf_release(&removal.checks);
    buf_release(&removal.drops);
    return code;
}

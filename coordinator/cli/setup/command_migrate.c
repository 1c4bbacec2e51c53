/* leasectl migrate: brings a database to this program's version. One session; every file in a transaction
 * that also notes it in the history, so a crash leaves a file either applied and noted, or neither. */
#include "common/buf.h"
#include "common/clock.h"
#include "common/crash.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/setup/lock_holders.h"
#include "coordinator/report/embedded.h"
#include "coordinator/startup/migration.h"

#include <stdlib.h>
#include <string.h>

/* Another migration of the same database is waited for this long: longer than ours take, shorter than a deployment's patience. */
enum { LOCK_WAIT_MS = 300000 };
/* Beside coordinators: attempts to get the locks, and the time that renewals have between two. */
enum { ROLLING_TRIES = 20, ROLLING_PAUSE_MS = 1500 };
/* A long transaction is waited for at least this long. After a failed try, so is one that is only suspected. */
enum { HOLDER_WAIT_MS = 60000, SUSPECT_WAIT_MS = 20000 };

static const struct argument_option options[] = {
    {"plan", 0, NULL, "the same as 'migrate plan'"},
    {"validate", 0, NULL, "the same as 'migrate validate'"},
    {"sql-dir", 0, "DIR", "use the files in this directory instead of the built-in ones"},
    {"wait", 'w', "SECONDS", "how long to wait for the server to accept connections, and for a lock (then at least 60)"},
    {"beside-coordinators", 0, NULL, "also apply files that need coordinators stopped; running ones may fail"},
    {0},
};

static const struct output_column plan_columns[] = {
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"version", "VERSION", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"description", "DESCRIPTION", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"script", "FILE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"checksum", "CHECKSUM", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"meaning", "MEANING", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};
static const struct output_column applied_columns[] = {
    {"version", "VERSION", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"description", "DESCRIPTION", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"script", "FILE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"checksum", "CHECKSUM", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"execution_time_ms", "MS", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
};
#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

struct migrate {
    struct cli *cli;
    const char *action; /* apply, plan or validate */
    struct db *db;
    struct migration_set set;
    struct migration_history history;
    struct migration_plan plan;
    struct output output;
    struct buf scripts; /* the text of the files that are due */
    int64_t wait_ms;
    bool is_rolling; /* coordinators may be running, and can go on */
};

/* ---- what the database says ---- */

static bool ask_flag(struct db *db, const char *query, bool *ret_flag, struct error *error) {
    struct db_result *result = NULL;
    if (!db_query(db, NULL, cli_query(query), NULL, &result, error))
        return false;
    *ret_flag = db_bool(result, 0, 0);
    db_result_free(result);
    return true;
}

static bool make_plan(struct migrate *migrate, struct error *error) {
    if (!migration_history_read(&migrate->history, migrate->db, error))
        return false;
    migration_plan_release(&migrate->plan);
    migration_plan_make(&migrate->plan, &migrate->set, &migrate->history);
    return true;
}

/* ---- showing ---- */

static void show_step(struct output *output, const struct migration_step *step) {
    char checksum[16] = "";
    bool has_checksum = step->file != NULL || step->row->has_checksum;
    snprintf(checksum, sizeof checksum, "%d", step->file ? step->file->checksum : step->row->checksum);
    const char *version = step->file ? step->file->version : step->row->version;
    output_row(output, (const char *const[]){migration_state_name(step->state), version,
                                             step->file ? step->file->description : step->row->description,
                                             step->file ? step->file->script : step->row->script,
                                             has_checksum ? checksum : NULL, migration_state_meaning(step->state)});
}

static void show_plan(struct migrate *migrate, bool only_differences) {
    struct cli *cli = migrate->cli;
    output_begin(&migrate->output, cli->out, cli->format, cli->colored, plan_columns, COUNT_OF(plan_columns));
    for (size_t i = 0; i < migrate->plan.count; i++) {
        const struct migration_step *step = &migrate->plan.steps[i];
        if (!only_differences || (step->state != MIGRATION_APPLIED && step->state != MIGRATION_GONE))
            show_step(&migrate->output, step);
    }
    output_end(&migrate->output);
}

static void show_applied(struct migrate *migrate, const struct migration *file, int64_t took_ms) {
    struct cli *cli = migrate->cli;
    char checksum[16], took[24];
    snprintf(checksum, sizeof checksum, "%d", file->checksum);
    snprintf(took, sizeof took, "%lld", (long long)took_ms);
    if (output_is_table(cli->format)) {
        fprintf(cli->out, "applied %s (%s ms)\n", file->script, took);
        fflush(cli->out);
    } else {
        output_row(&migrate->output,
                   (const char *const[]){file->version, file->description, file->script, checksum, took});
    }
}

static enum cli_exit refuse(struct migrate *migrate) {
    const struct migration_step *step = migrate->plan.refusal;
    return cli_fail(migrate->cli, CLI_CONFIGURATION, migration_state_meaning(step->state),
                    "nothing was applied: %s is %s ('leasectl migrate plan' shows all)",
                    step->file ? step->file->script : step->row->script, migration_state_name(step->state));
}

static bool is_due(const struct migration_step *step) {
    return step->state == MIGRATION_PENDING || step->state == MIGRATION_AGAIN;
}

/* A V file that is not additive says so by setting lease.setting.oldest_program. If it names a version that the database
 * has reached, only coordinators that were outdated already are shut out. */
static bool shuts_out(const struct migration *file, int64_t applied) {
    static const char assignment[] = "oldest_program = ";
    const char *found = strstr(file->text, assignment);
    int64_t oldest = found != NULL ? strtoll(found + strlen(assignment), NULL, 10) : 0;
    return oldest > 0 ? oldest > applied : strstr(file->text, "oldest_program") != NULL;
}

static const struct migration *find_breaking_file(const struct migration_plan *plan) {
    int64_t applied = 0;
    for (size_t i = 0; i < plan->count; i++) {
        const struct migration *file = plan->steps[i].file;
        if (plan->steps[i].state == MIGRATION_APPLIED && !file->is_repeatable)
            applied = file->parts[0];
        if (is_due(&plan->steps[i]) && !file->is_repeatable && shuts_out(file, applied))
            return file;
    }
    return NULL;
}

/* CLI_YES: none is at work, or that is no matter. */
static enum cli_exit look_for_coordinators(struct migrate *migrate) {
    struct db_result *found = NULL;
    struct error error;
    if (migrate->plan.pending == 0)
        return CLI_YES;
    if (!db_query(migrate->db, NULL, cli_query("setup/coordinators"), NULL, &found, &error))
        return cli_fail_with(migrate->cli, &error);
    enum cli_exit code = CLI_YES;
    const struct migration *breaking = find_breaking_file(&migrate->plan);
    migrate->is_rolling = (db_bool(found, 0, 0) || db_bool(found, 0, 2)) && breaking == NULL;
    if (db_bool(found, 0, 0) && breaking != NULL && !arguments_has(&migrate->cli->arguments, "beside-coordinators"))
        code = cli_fail(migrate->cli, CLI_TEMPORARY,
                        "stop all coordinators and try again; --beside-coordinators skips this check, and they may then fail",
                        "nothing was applied: %s is not a rolling migration, and coordinators are running on this database%s", breaking->script,
                        db_text(found, 0, 1, NULL));
    db_result_free(found);
    return code;
}

/* ---- applying ---- */

/* Waits in short tries, so that the other one's name can be said and the wait has an end. */
static bool take_lock(struct migrate *migrate, struct error *error) {
    int64_t until = clock_monotonic_us() + LOCK_WAIT_MS * INT64_C(1000);
    bool is_taken = false, has_said = false;
    while (!is_taken) {
        if (!ask_flag(migrate->db, "setup/history_lock", &is_taken, error))
            return false;
        if (is_taken)
            return true;
        if (clock_monotonic_us() > until)
            return error_set(error, ERROR_RETRY, "locked", "another migration of this database has been running for %d s",
                             LOCK_WAIT_MS / 1000);
        if (!has_said)
            cli_note(migrate->cli, "another migration of this database is running; waiting for it");
        has_said = true;
        cli_pause_ms(CLI_RETRY_MS);
    }
    return true;
}

static bool create_history(struct db *db, struct error *error) {
    if (!db_begin(db, error))
        return false;
    if (!db_execute(db, cli_query("setup/check_timeline"), error) || !db_execute(db, cli_query("setup/history_create"), error))
        return false;
    return db_commit(db, error) == COMMIT_DONE;
}

/* What a script did wrong is not what the same SQLSTATE means elsewhere; what will pass, and a missing right, are. */
static void call_it_the_files(struct error *error) {
    struct error cause = *error;
    if (cause.kind != ERROR_RETRY && strcmp(cause.code, "42501") != 0)
        error_set(error, cause.kind, "migration_failed", "%s", cause.message);
}

/* "sql/x.sql, line 12: …": the server counts characters, people count lines. */
static bool place_error(struct db *db, const struct migration *file, struct error *error) {
    int position = db_error_position(db), line = 1, character = 1;
    call_it_the_files(error);
    for (const char *at = file->text; *at != '\0' && character < position; at++) {
        line += *at == '\n';
        character += (*at & 0xC0) != 0x80;
    }
    return position > 0 ? error_prefix(error, "%s, line %d", file->script, line) : error_prefix(error, "%s", file->script);
}

static bool read_transaction(struct db *db, int64_t *ret_id, struct error *error) {
    struct db_result *result = NULL;
    if (!db_query(db, NULL, cli_query("setup/transaction_id"), NULL, &result, error))
        return false;
    *ret_id = db_int8(result, 0, 0);
    db_result_free(result);
    return true;
}

static bool run_file(struct db *db, const struct migration *file, struct error *error) {
    int64_t before = 0, after = 0;
    if (!db_execute(db, cli_query("setup/join_roles"), error) || !read_transaction(db, &before, error))
        return false;
    const char *text = strncmp(file->text, "\xEF\xBB\xBF", 3) == 0 ? file->text + 3 : file->text;
    if (!db_execute(db, text, error))
        return place_error(db, file, error);
    if (!db_in_transaction(db) || !read_transaction(db, &after, error) || before != after)
        return error_set(error, ERROR_REJECT, "migration_failed",
                         "%s ends the transaction that it runs in: remove BEGIN, COMMIT and ROLLBACK", file->script);
    return true;
}

static bool note_file(struct db *db, const struct migration *file, int64_t took_ms, struct error *error) {
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, file->version);
    db_param_text(&params, file->description);
    db_param_text(&params, file->script);
    db_param_int4(&params, file->checksum);
    db_param_int4(&params, (int32_t)took_ms);
    /* A file may have become another role for the rest of its transaction. */
    bool is_ok = db_execute(db, "RESET ROLE", error) &&
                 db_query(db, NULL, cli_query("setup/history_add"), &params, NULL, error);
    db_params_release(&params);
    return is_ok;
}

static bool apply_file(struct db *db, const struct migration *file, int64_t *ret_ms, struct error *error) {
    int64_t start_us = clock_monotonic_us();
    if (!run_file(db, file, error))
        return false;
    if (CRASH_POINT("migrate.mid"))
        return error_set(error, ERROR_RETRY, "db_lost", "%s: crash point", file->script);
    *ret_ms = (clock_monotonic_us() - start_us) / 1000;
    return note_file(db, file, *ret_ms, error);
}

/* A reader locks a view before its tables, whereas the files alter a table before its views. So the views that the
 * files replace are locked first. Otherwise every reader that arrives in between would cost the migration a try. */
static bool pause_coordinators_and_readers(struct migrate *migrate, struct error *error) {
    struct db *db = migrate->db;
    struct db_result *locks = NULL;
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, buf_text(&migrate->scripts));
    bool is_ok = db_query(db, NULL, cli_query("setup/view_locks"), &params, &locks, error) &&
                 db_execute(db, cli_query("setup/join_roles"), error) &&
                 db_execute(db, cli_query("setup/stop_autovacuum"), error) &&
                 db_execute(db, cli_query("setup/pause_coordinators"), error);
    if (is_ok && !db_is_null(locks, 0, 0))
        is_ok = db_execute(db, db_text(locks, 0, 0, NULL), error);
    db_result_free(locks);
    db_params_release(&params);
    return is_ok;
}

/* Applies those of `count` steps that are due, in one transaction. */
static bool apply_steps(struct migrate *migrate, const struct migration_step *steps, size_t count, struct error *error) {
    struct db *db = migrate->db;
    struct error ignored;
    if (!db_begin(db, error))
        return false;
    int64_t *took_ms = memory_alloc_array(count, sizeof *took_ms);
    bool is_ok = !migrate->is_rolling || pause_coordinators_and_readers(migrate, error);
    for (size_t i = 0; is_ok && i < count; i++)
        is_ok = !is_due(&steps[i]) || apply_file(db, steps[i].file, &took_ms[i], error);
    if (!is_ok && !db_rollback(db, &ignored))
        cli_note(migrate->cli, "the connection was lost during the rollback; the server completes it");
    if (is_ok && db_commit(db, error) != COMMIT_DONE)
        is_ok = error_prefix(error, "run 'leasectl migrate' again to see what was committed");
    for (size_t i = 0; is_ok && i < count; i++)
        if (is_due(&steps[i]))
            show_applied(migrate, steps[i].file, took_ms[i]);
    free(took_ms);
    return is_ok;
}

/* Coordinators must never see new tables with old functions, so all files share one transaction. */
static bool apply_rolling(struct migrate *migrate, struct error *error) {
    int64_t wait_ms = migrate->wait_ms > HOLDER_WAIT_MS ? migrate->wait_ms : HOLDER_WAIT_MS;
    const struct lock_wait known = {buf_text(&migrate->scripts), false, clock_monotonic_us() + wait_ms * 1000};
    for (int tries = 1; lock_holders_await(migrate->cli, migrate->db, &known, error); tries++) {
        if (apply_steps(migrate, migrate->plan.steps, migrate->plan.count, error))
            return true;
        if ((strcmp(error->code, "55P03") != 0 && strcmp(error->code, "40P01") != 0) || tries == ROLLING_TRIES)
            return false;
        cli_note(migrate->cli, "another transaction holds a lock; retrying (%d of %d)", tries, ROLLING_TRIES);
        cli_pause_ms(ROLLING_PAUSE_MS);
        /* A file may take a lock that its text does not show. */
        const struct lock_wait suspected = {"", true, clock_monotonic_us() + SUSPECT_WAIT_MS * INT64_C(1000)};
        if (!lock_holders_await(migrate->cli, migrate->db, &suspected, error) && clock_monotonic_us() > known.until_us)
            return false;
    }
    return false;
}

static void show_progress(void *cli, const char *text) {
    cli_note(cli, "%s", text);
}

/* Without coordinators, the wait has no end. So it is left to the server if the administrator or a file sets a lock_timeout. */
static bool await_holders_when_stopped(struct migrate *migrate, struct error *error) {
    bool has_timeout = false;
    if (!ask_flag(migrate->db, "setup/has_lock_timeout", &has_timeout, error))
        return false;
    for (size_t i = 0; i < migrate->plan.count; i++) {
        const struct migration_step *step = &migrate->plan.steps[i];
        if (is_due(step) && !step->file->is_repeatable && strstr(step->file->text, "lock_timeout") != NULL)
            has_timeout = true;
    }
    const struct lock_wait unbounded = {buf_text(&migrate->scripts), false, INT64_MAX};
    return has_timeout || lock_holders_await(migrate->cli, migrate->db, &unbounded, error);
}

static bool apply_all(struct migrate *migrate, struct error *error) {
    if (migrate->history.count > 0) /* a new database has nothing that takes time */
        db_set_info_handler(migrate->db, show_progress, migrate->cli);
    for (size_t i = 0; i < migrate->plan.count; i++)
        if (is_due(&migrate->plan.steps[i]))
            buf_appendf(&migrate->scripts, "%s\n", migrate->plan.steps[i].file->text);
    if (migrate->is_rolling)
        return apply_rolling(migrate, error);
    if (migrate->history.count > 0 && migrate->plan.pending > 0 && !await_holders_when_stopped(migrate, error))
        return false;
    for (size_t i = 0; i < migrate->plan.count; i++)
        if (is_due(&migrate->plan.steps[i]) && !apply_steps(migrate, &migrate->plan.steps[i], 1, error))
            return false;
    return true;
}

static enum cli_exit bring_up(struct migrate *migrate) {
    struct cli *cli = migrate->cli;
    struct error error;
    if (!take_lock(migrate, &error) || !make_plan(migrate, &error))
        return cli_fail_with(cli, &error);
    if (migrate->plan.refusal != NULL)
        return refuse(migrate);
    enum cli_exit code = look_for_coordinators(migrate);
    if (code != CLI_YES)
        return code;
    if (migrate->history.rows == NULL && !create_history(migrate->db, &error))
        return cli_fail_with(cli, &error);
    if (!output_is_table(cli->format))
        output_begin(&migrate->output, cli->out, cli->format, false, applied_columns, COUNT_OF(applied_columns));
    bool is_ok = apply_all(migrate, &error);
    if (!output_is_table(cli->format))
        output_end(&migrate->output);
    if (!is_ok)
        return cli_fail_with(cli, &error);
    cli_note(cli, migrate->plan.pending == 0 ? "nothing to do: the database is up to date (%zu files)"
                                             : "%zu files applied; the database is up to date", 
             migrate->plan.pending == 0 ? migrate->set.count : migrate->plan.pending);
    return CLI_YES;
}

static enum cli_exit look(struct migrate *migrate) {
    struct cli *cli = migrate->cli;
    struct error error;
    bool validates = strcmp(migrate->action, "validate") == 0;
    if (!make_plan(migrate, &error))
        return cli_fail_with(cli, &error);
    show_plan(migrate, validates);
    bool is_same = migrate->plan.refusal == NULL && migrate->plan.pending == 0;
    if (migrate->plan.refusal != NULL)
        cli_note(cli, "nothing would be applied: %s is %s", 
                 migrate->plan.refusal->file ? migrate->plan.refusal->file->script : migrate->plan.refusal->row->script,
                 migration_state_name(migrate->plan.refusal->state));
    else
        cli_note(cli, is_same ? "nothing to do: the database is up to date" : "%zu files to apply", migrate->plan.pending);
    const struct migration *breaking = find_breaking_file(&migrate->plan);
    if (breaking != NULL && migrate->history.count > 0)
        cli_note(cli, "%s is not a rolling migration: stop all coordinators first", breaking->script);
    return migrate->plan.refusal != NULL || (validates && !is_same) ? CLI_NO : CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    static const char *const actions[] = {"apply", "plan", "validate", NULL};
    struct migrate migrate = {.cli = cli};
    struct error error;
    const char *folder = arguments_text(&cli->arguments, "sql-dir");
    if (!arguments_action(&cli->arguments, actions, "apply", &migrate.action, &error) ||
        !arguments_duration_ms(&cli->arguments, "wait", &migrate.wait_ms, &error))
        return cli_fail_usage(cli, &error);
    bool is_loaded = folder ? migration_set_load_folder(&migrate.set, folder, &error)
                            : migration_set_load(&migrate.set, embedded_sql, embedded_sql_count, &error);
    if (!is_loaded)
        return cli_fail_with(cli, &error);
    enum cli_exit code = CLI_YES;
    bool applies = strcmp(migrate.action, "apply") == 0;
    if (!(applies ? cli_connect_session : cli_connect)(cli, migrate.wait_ms, CLI_UNBOUNDED, &migrate.db, &error))
        code = cli_fail_with(cli, &error);
    else
        code = applies ? bring_up(&migrate) : look(&migrate);
    db_free(migrate.db); /* which gives the lock back */
    buf_release(&migrate.scripts);
    migration_plan_release(&migrate.plan);
    migration_history_release(&migrate.history);
    migration_set_release(&migrate.set);
    return code;
}

const struct cli_command command_migrate = {
    .name = "migrate",
    .usage = "[apply|plan|validate] [--sql-dir DIR] [--wait SECONDS] [--beside-coordinators]",
    .summary = "bring a database to this version's schema",
    .help =
        "Applies the built-in SQL files, or those in --sql-dir: V<n>__*.sql once and in order, then each\n"
        "R__*.sql that has changed. Each file is applied and recorded in lease.flyway_schema_history in one\n"
        "transaction, so it is safe to repeat a run. You can use Flyway on the same files instead, with lease\n"
        "as its default schema.\n"
        "\n"
        "apply is the default action. plan shows what would happen to each file. validate lists pending or\n"
        "changed files, and exits with status 1 if there are any.\n"
        "\n"
        "Nothing is applied if an applied V file has changed, a pending one precedes an applied version, or\n"
        "the database is newer than this program. Concurrent migrations wait for each other. The role needs\n"
        "CREATE on the database and, the first time, CREATEROLE.\n"
        "\n"
        "On a database that is in use, all files are applied in one transaction while decisions wait. If a\n"
        "pending file needs the coordinators stopped, nothing is applied and the exit code is 75.\n"
        "The same holds if a long transaction, such as a backup, keeps a lock for the whole wait. Its session is\n"
        "named, and decisions go on meanwhile.\n",
    .examples =
        "$ leasectl migrate --database 'host=db dbname=leasehold user=postgres' --wait 30\n"
        "  waits for the server, then applies what is missing\n"
        "$ leasectl migrate plan\n"
        "  shows the status of every file\n"
        "$ leasectl migrate validate\n"
        "  exits with status 0 if the schema matches this version, otherwise 1\n",
    .options = options,
    .words_most = 1,
    .run = run,
};

/* leasectl start-over: lets a run do its work anew. R__decide_start_over.sql has the steps. */
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/app_reports.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/redo_facts.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/messages/exchange.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/lost/periods.h"
#include "coordinator/report/text.h"

#include <string.h>

static const struct argument_option options[] = {
    {"discard", 0, NULL, "let the job discard the period's output at its next call"},
    {"output-discarded", 0, NULL, "confirm that everything the run wrote has been removed"},
    {"record-deleted", 0, NULL, "confirm that the period's rows in leasehold_job have been deleted too"},
    {"new-rates", 0, NULL, "confirm that the period is meant to get today's rates and code"},
    {"despite", 0, "JOBS", "go on although these jobs, separated by commas, have used the output"},
    WORD_WHO("recorded in the journal"),
    WORD_WAIT,
    {0},
};

struct restart {
    struct cli *cli;
    const char *run, *name;
    char kind[LISTING_NAME_SIZE];
    int64_t wait_ms;
    struct report_rows rows;
    const char *known[START_OVER_COLUMNS]; /* of the rows; all NULL if the coordinator has no such lease */
    struct app_db *db;                     /* of --app-database */
    struct app_db *output_db;              /* of --output-database */
    struct app_db *own_db;                 /* the coordinator's, if the output may be there instead */
    bool has_pins;
    bool job_discards, is_record_deleted; /* the options */
    struct buf followers;                 /* the jobs that --despite must name, each after a comma */
    bool is_unconfirmed;                  /* it lacks one of them */
    struct app_job record;
    char outcome[32]; /* of the last command */
    int64_t fence;    /* that the next command must find; 0: none */
};

static bool is(const char *text, const char *expected) {
    return text != NULL && strcmp(text, expected) == 0;
}

/* The database that has leasehold_job; NULL if none was given. */
static struct app_db *record_db(const struct restart *restart) {
    return restart->output_db != NULL ? restart->output_db : restart->db;
}

/* ---- checks ---- */

static bool is_listed(const char *list, const char *name) {
    size_t size = strlen(name);
    for (const char *at = list; at != NULL && (at = strstr(at, name)) != NULL; at++)
        if ((at == list || at[-1] == ',') && (at[size] == ',' || at[size] == '\0'))
            return true;
    return false;
}

static void note_follower(void *context, const char *job) {
    struct restart *restart = context;
    if (!is_listed(buf_text(&restart->followers), job))
        buf_appendf(&restart->followers, ",%s", job);
    restart->is_unconfirmed |= !is_listed(arguments_text(&restart->cli->arguments, "despite"), job);
}

/* The coordinator still knows of a follower whose record a restore has lost. */
static bool ask_for_followers(struct restart *restart, struct db *db, struct error *error) {
    enum { FOLLOWERS_MAX = 1000 };
    struct report_rows rows = {0};
    bool is_ok = report_ask(db, &report_start_over_followers, (const char *const[]){restart->kind, restart->name},
                            FOLLOWERS_MAX, &rows, error);
    for (size_t i = 0; is_ok && i < rows.count; i++) {
        const char *job = NULL;
        report_read(&rows, i, &job);
        note_follower(restart, job);
    }
    report_release(&rows);
    return is_ok;
}

static bool check_followers(struct restart *restart, struct error *error) {
    if (restart->record.has_table &&
        !app_job_find_followers(record_db(restart), restart->run, note_follower, restart, error))
        return false;
    return !restart->is_unconfirmed ||
           error_set(error, ERROR_REJECT, "has_followers",
                     "the job %s has begun this period from its output, and may have sent money",
                     buf_text(&restart->followers) + 1);
}

static bool read_lease(struct restart *restart, struct error *error) {
    const char *const *known = restart->known;
    struct db *db = NULL;
    bool is_ok = cli_connect(restart->cli, 0, CLI_QUERY_MS, &db, error) &&
                 report_ask(db, &report_start_over, (const char *const[]){restart->kind, restart->name}, 1,
                            &restart->rows, error) &&
                 ask_for_followers(restart, db, error);
    db_free(db);
    if (!is_ok || restart->rows.count == 0)
        return is_ok;
    report_read(&restart->rows, 0, restart->known);
    if (known[START_OVER_FENCES] == NULL)
        return error_set(error, ERROR_REJECT, "usage", "%s is an item; only a run can be started over", restart->run);
    if (known[START_OVER_FENCE] != NULL && !text_parse_number(known[START_OVER_FENCE], &restart->fence))
        return error_set(error, ERROR_FATAL, "fence", "invalid fence %s", known[START_OVER_FENCE]);
    return true;
}

/* A run that is no job and has pinned no rows may have written to a fenced table in the coordinator's database. */
static bool read_application(struct restart *restart, struct error *error) {
    const struct options *settings = &restart->cli->options;
    const char *const *known = restart->known;
    if (settings->app_database != NULL && !(app_db_open(settings->app_database, CLI_UNBOUNDED, &restart->db, error) &&
                                            app_reports_has_pins(restart->db, &restart->has_pins, error)))
        return false;
    if (settings->output_database != NULL &&
        !app_db_open(settings->output_database, CLI_UNBOUNDED, &restart->output_db, error))
        return false;
    if (record_db(restart) != NULL && !app_job_read(record_db(restart), restart->run, &restart->record, error))
        return false;
    bool may_be_here = restart->rows.count > 0 && known[START_OVER_JOB] == NULL && known[START_OVER_HAS_PIN] == NULL;
    return !may_be_here || (restart->db != NULL && !restart->has_pins) ||
           app_db_open(settings->database, CLI_UNBOUNDED, &restart->own_db, error);
}

/* In the wrong database nothing would be deleted, and the job would continue from its old position. */
static const char *find_lack(const struct restart *restart) {
    const char *const *known = restart->known;
    bool has_record = known[START_OVER_JOB] != NULL && !restart->is_record_deleted;
    if (has_record && !restart->record.has_table)
        return "has no table leasehold_job";
    if (has_record && known[START_OVER_HAS_COMMITS] != NULL && restart->record.row_count == 0 &&
        !is(known[START_OVER_CODE], "record_lost") && !is(known[START_OVER_CODE], "outside_chunks"))
        return "has no record of it in leasehold_job";
    return known[START_OVER_HAS_PIN] != NULL && !restart->has_pins ? "has no guard that takes pins" : NULL;
}

static bool check_discarded(struct restart *restart, struct error *error) {
    const char *journaled = restart->known[START_OVER_FENCES];
    struct buf fences = BUF_INIT;
    buf_appendf(&fences, "%s%s", journaled != NULL ? journaled : "", buf_text(&restart->record.fences));
    const char *list = buf_text(&fences) + (buf_text(&fences)[0] == ',');
    struct app_db *const databases[] = {restart->db, restart->output_db, restart->own_db};
    bool is_ok = true;
    for (size_t i = 0; is_ok && !restart->job_discards && i < sizeof databases / sizeof(struct app_db *); i++)
        is_ok = databases[i] == NULL || app_job_check_discarded(restart->cli, databases[i], list, error);
    buf_release(&fences);
    return is_ok;
}

static enum cli_exit fail_in_application(struct restart *restart, struct error *error, const char *state) {
    (void)error_prefix(error, "%s %s", restart->run, state);
    if (is(error->code, "has_output"))
        return cli_fail(restart->cli, CLI_NO, "discard all of the run's output, then repeat this command", "%s",
                        error->message);
    if (is(error->code, "has_followers")) {
        struct buf hint = BUF_INIT;
        buf_appendf(&hint,
                    "settle the difference in a later period instead; or add --despite %s, and reconcile what "
                    "was sent with the new output yourself. A release pays each new payee id in full, and paid "
                    "marks in the output are discarded with it",
                    buf_text(&restart->followers) + 1);
        enum cli_exit code = cli_fail(restart->cli, CLI_NO, buf_text(&hint), "%s", error->message);
        buf_release(&hint);
        return code;
    }
    if (is(error->code, "55P03") || is(error->code, "pin_busy"))
        return cli_fail(restart->cli, CLI_TEMPORARY,
                        "end that transaction ('leasectl stuck' names a holder's), discard any output that it has "
                        "committed, and repeat this command",
                        "%s", error->message);
    return app_db_fail(restart->cli, error);
}

static bool is_sqlite(const char *url) {
    return url != NULL && strncmp(url, "sqlite", strlen("sqlite")) == 0;
}

static enum cli_exit check(struct restart *restart) {
    static const char where[] =
        "name the application's database, with its login: " APP_DB_ADVICE ". Add --output-database-file if the "
        "output is in another one. leasectl cannot open SQLite or H2: there, delete the period's output and its rows "
        "in leasehold_job, and give --output-discarded and --record-deleted";
    const char *const *known = restart->known;
    struct cli *cli = restart->cli;
    struct error error;
    if (!read_lease(restart, &error))
        return cli_fail_with(cli, &error);
    if (is(known[START_OVER_CONDITION], "held") || is(known[START_OVER_CONDITION], "covering") ||
        is(known[START_OVER_CONDITION], "unfenced"))
        return cli_fail(cli, CLI_TEMPORARY, "wait for its end or use 'leasectl cancel', then discard its output again",
                        "%s was not started over: it is held by %s", restart->run, known[START_OVER_HOLDER]);
    bool needs_record = known[START_OVER_JOB] != NULL && !restart->is_record_deleted;
    if (cli->options.app_database == NULL &&
        ((needs_record && cli->options.output_database == NULL) || known[START_OVER_HAS_PIN] != NULL))
        return cli_fail(cli, CLI_CONFIGURATION, where,
                        "%s was not started over: it has %s in the application's database", restart->run,
                        needs_record ? "a job's record" : "pinned rows");
    if (is_sqlite(cli->options.app_database) || is_sqlite(cli->options.output_database))
        return cli_fail(cli, CLI_CONFIGURATION, where, "%s was not started over: its database is SQLite", restart->run);
    if (!read_application(restart, &error))
        return fail_in_application(restart, &error, "was not started over");
    if (restart->rows.count == 0 && restart->record.row_count == 0)
        return cli_fail(cli, CLI_NO,
                        "'leasectl ls' lists leases; a purged period of a job is found in the application's database",
                        "there is no run %s", restart->run);
    const char *lack = find_lack(restart);
    if (lack != NULL)
        return cli_fail(cli, CLI_CONFIGURATION, where, "%s was not started over: this database %s", restart->run, lack);
    if (restart->job_discards && known[START_OVER_JOB] == NULL && restart->record.row_count == 0)
        return cli_fail(cli, CLI_USAGE, "remove what it wrote, then use --output-discarded",
                        "%s is no period of a job, so nothing would discard its output", restart->run);
    if (!check_followers(restart, &error) || !check_discarded(restart, &error))
        return fail_in_application(restart, &error, "was not started over");
    return CLI_YES;
}

/* ---- steps ---- */

static bool keep_result(void *context, const struct document *result, struct error *error) {
    struct restart *restart = context;
    snprintf(restart->outcome, sizeof restart->outcome, "%s", document_text(result, "outcome"));
    if (is(restart->outcome, "malformed"))
        return error_set(error, ERROR_REJECT, "usage", "the coordinator refused the field %s: %s",
                         document_text(result, "field"), document_text(result, "reason"));
    return !is(restart->outcome, "cancelled") || document_number(result, "fence", &restart->fence) ||
           error_set(error, ERROR_FATAL, "fence", "the result has no fence");
}

static bool send_step(struct restart *restart, enum lease_command command, struct error *error) {
    const struct exchange_options settings = {.kind = restart->kind,
                                              .command = command,
                                              .wait_ms = restart->wait_ms,
                                              .on_result = keep_result,
                                              .context = restart};
    struct exchange *exchange = NULL;
    struct compose compose = {0};
    struct buf data = BUF_INIT;
    bool is_ok = compose_begin(&compose, NULL, error) &&
                 word_compose_who(&compose, &restart->cli->arguments, NULL, error) &&
                 document_set_json(compose.data, "start_over", "true", error) &&
                 (restart->fence == 0 || document_set_number(compose.data, "fence", restart->fence) ||
                  error_set(error, ERROR_FATAL, "fence", "invalid fence"));
    if (is_ok)
        document_format(compose.data, &data);
    is_ok = is_ok && exchange_open(restart->cli, &settings, &exchange, error) &&
            exchange_send(exchange, restart->name, buf_text(&data), error) && exchange_drain(exchange, error);
    exchange_free(exchange);
    compose_release(&compose);
    buf_release(&data);
    return is_ok;
}

/* It does not wait for an open transaction, which might commit output after the operator has discarded the rest. */
static bool revoke_pin(struct restart *restart, struct error *error) {
    struct app_answer answer = {0};
    if (restart->has_pins && !app_db_call(restart->db, "revoke_pin", &restart->run, 1, &answer, error))
        return false;
    return !is(answer.outcome, "busy") ||
           error_set(error, ERROR_RETRY, "pin_busy", "a transaction of its last holder is open");
}

static bool reread_record(struct restart *restart, struct error *error) {
    if (!restart->record.has_table)
        return true;
    app_job_release(&restart->record);
    return app_job_read(record_db(restart), restart->run, &restart->record, error);
}

static bool refuse_newer(const struct restart *restart, struct error *error) {
    return error_set(error, ERROR_REJECT, "newer_record",
                     "leasehold_job has rows with a fence above %lld, so they are of a later attempt or of another "
                     "coordinator",
                     (long long)restart->fence);
}

/* An attempt that committed meanwhile does no harm, because the job discards all of the output. */
static bool mark_record(struct restart *restart, struct error *error) {
    return revoke_pin(restart, error) && reread_record(restart, error) &&
           app_job_mark_mixed(record_db(restart), restart->run, restart->record.row_count > 0, restart->fence, error) &&
           reread_record(restart, error) && (restart->record.is_mixed || refuse_newer(restart, error));
}

/* No attempt can begin or commit now, so this second check is final. */
static bool clear_record(struct restart *restart, struct error *error) {
    struct buf before = BUF_INIT;
    buf_append_text(&before, buf_text(&restart->record.json));
    bool is_ok = revoke_pin(restart, error) && reread_record(restart, error) && check_discarded(restart, error) &&
                 (restart->record.row_count == 0 || is(buf_text(&restart->record.json), buf_text(&before)) ||
                  error_set(error, ERROR_REJECT, "has_output", "an attempt has committed meanwhile"));
    buf_release(&before);
    if (!is_ok)
        return false;
    if (restart->record.row_count > 0 &&
        !(app_job_delete(record_db(restart), restart->run, restart->fence, error) && reread_record(restart, error)))
        return false;
    return restart->record.row_count == 0 || refuse_newer(restart, error);
}

static bool note_lost_seal(struct restart *restart, struct error *error) {
    struct db *db = NULL;
    bool is_ok = !restart->record.has_table || (cli_connect(restart->cli, 0, CLI_QUERY_MS, &db, error) &&
                                                periods_note_lost_seal(db, record_db(restart), restart->run, error));
    db_free(db);
    return is_ok;
}

static enum cli_exit take_steps(struct restart *restart) {
    static const char halfway[] = "cannot run until this command is repeated and completes";
    struct cli *cli = restart->cli;
    struct error error;
    if (!note_lost_seal(restart, &error))
        return fail_in_application(restart, &error, "was not started over");
    if (!send_step(restart, LEASE_COMMAND_CANCEL, &error))
        return cli_fail_with(cli, &error);
    if (!is(restart->outcome, "cancelled"))
        return cli_fail(cli, CLI_TEMPORARY, "check for new output and discard it, then repeat this command",
                        "%s was not started over: %s (%s)", restart->run,
                        is(restart->outcome, "busy") ? "a transaction of its last holder is open"
                                                     : "it was started or changed meanwhile",
                        restart->outcome);
    struct app_db *job_db = restart->record.has_table ? record_db(restart) : NULL;
    struct redo_facts facts = {0};
    if (!redo_facts_record(cli, job_db, restart->run, &facts, &error))
        return fail_in_application(restart, &error, halfway);
    /* A follower records its plan before it looks at this period, so one that began since the first check is found now.
     */
    if (!(restart->job_discards ? mark_record : clear_record)(restart, &error) || !check_followers(restart, &error))
        return fail_in_application(restart, &error, halfway);
    if (!send_step(restart, LEASE_COMMAND_RETRY, &error)) {
        (void)error_prefix(&error, "%s may not run until this command is repeated", restart->run);
        return cli_fail_with(cli, &error);
    }
    if (!is(restart->outcome, "retried"))
        return cli_fail(cli, CLI_TEMPORARY, "'leasectl show' gives its state",
                        "another operator is starting %s over, or has done so (%s)", restart->run, restart->outcome);
    cli_note(cli, "%s was started over; its next start %s", restart->run,
             restart->job_discards ? "discards its output and begins anew" : "begins from nothing");
    redo_facts_tell(cli, job_db, restart->run, &facts);
    return CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    struct restart restart = {.cli = cli, .run = cli->arguments.words[0]};
    const char *actor, *reason;
    struct error error;
    if (!listing_split_lease(restart.run, restart.kind, &restart.name, &error))
        return cli_fail_usage(cli, &error);
    restart.job_discards = arguments_has(&cli->arguments, "discard");
    restart.is_record_deleted = arguments_has(&cli->arguments, "record-deleted");
    if (!restart.job_discards && !arguments_has(&cli->arguments, "output-discarded"))
        return cli_fail(cli, CLI_USAGE,
                        "for a job with declared output or a discard function, add --discard, and it "
                        "removes its output itself. Otherwise remove what the run wrote, and add --output-discarded; "
                        "'leasectl show' tells how far it came",
                        "%s would do all its work again, so --discard or --output-discarded is required", restart.run);
    if (restart.job_discards && (restart.is_record_deleted || arguments_has(&cli->arguments, "output-discarded")))
        return cli_fail(cli, CLI_USAGE, "give --discard alone, or remove the output yourself",
                        "--discard cannot be combined with --output-discarded or --record-deleted");
    if (!word_read_who(&cli->arguments, &actor, &reason, &error) ||
        !word_read_wait(&cli->arguments, &restart.wait_ms, &error))
        return cli_fail_usage(cli, &error);
    enum cli_exit code = check(&restart);
    bool lacks_record =
        restart.known[START_OVER_JOB] != NULL && restart.record.has_table && restart.record.row_count == 0;
    if (code == CLI_YES)
        code = take_steps(&restart);
    if (code == CLI_YES && lacks_record && restart.output_db == NULL)
        cli_note(cli, "this database had no record of the period, as after a restore. If the job writes to another "
                      "one, it will not redo the period until you repeat this command with --output-database");
    app_job_release(&restart.record);
    app_db_free(restart.db);
    app_db_free(restart.output_db);
    app_db_free(restart.own_db);
    buf_release(&restart.followers);
    report_release(&restart.rows);
    return code;
}

const struct cli_command command_start_over = {
    .name = "start-over",
    .usage = "KIND/NAME --discard|--output-discarded --actor NAME --reason TEXT",
    .summary = "let a run or a job's period begin anew",
    .help =
        "Forgets the run's basis, progress and effect keys. The run may have finished, failed, or been cancelled or\n"
        "closed; a job's period may have been purged. It is then free, in a new generation.\n"
        "\n"
        "With --discard, a job that has declared output or a discard function removes the period's output at its\n"
        "next call. Otherwise remove it yourself and give --output-discarded, which deletes a job's record from\n"
        "leasehold_job. If a timer could continue the run, cancel it before you remove its output.\n"
        "\n"
        "A job computes the period again from today's rates and code. If those differ from the ones of its finished\n"
        "result, the new one is in doubt, unless you give --new-rates.\n"
        "\n"
        "A job, or a run that pins rows, needs --app-database with a login that can read the fenced tables and\n"
        "change leasehold_job; and --output-database, if the job writes to another database. If the command is\n"
        "interrupted, the run cannot start until you repeat it. Needs lease_reader, and write access to the kind's\n"
        "topic.\n"
        "\n"
        "Exit code 1: there is no such run, a fenced table still has its rows, or a job that comes after this one\n"
        "has begun the period. 75: it is held, it was started meanwhile, or a transaction of its last holder is "
        "open.\n",
    .examples = "$ leasectl start-over settlement/royalties/2026-06 --discard --new-rates --actor ann --reason rate\n"
                "  lets the job delete June's payouts and settle June again\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

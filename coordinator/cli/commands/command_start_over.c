/* leasectl start-over: forgets a run's work after its output was discarded. R__decide_start_over.sql has the steps. */
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/app_reports.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/messages/exchange.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/report/text.h"

#include <string.h>

static const struct argument_option options[] = {
    {"output-discarded", 0, NULL, "confirm that everything the run wrote has been removed; required"},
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
    struct app_db *own_db;                 /* the coordinator's, if the output may be there instead */
    bool has_pins;
    struct app_job record;
    char outcome[32]; /* of the last command */
    int64_t fence;    /* that the next command must find; 0: none */
};

static bool is(const char *text, const char *expected) {
    return text != NULL && strcmp(text, expected) == 0;
}

/* ---- checks ---- */

static bool read_lease(struct restart *restart, struct error *error) {
    const char *const *known = restart->known;
    struct db *db = NULL;
    bool is_ok = cli_connect(restart->cli, 0, CLI_QUERY_MS, &db, error) &&
                 report_ask(db, &report_start_over, (const char *const[]){restart->kind, restart->name}, 1,
                            &restart->rows, error);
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
                                            app_reports_has_pins(restart->db, &restart->has_pins, error) &&
                                            app_job_read(restart->db, restart->run, &restart->record, error)))
        return false;
    bool may_be_here = restart->rows.count > 0 && known[START_OVER_JOB] == NULL && known[START_OVER_HAS_PIN] == NULL;
    return !may_be_here || (restart->db != NULL && !restart->has_pins) ||
           app_db_open(settings->database, CLI_UNBOUNDED, &restart->own_db, error);
}

/* In the wrong database nothing would be deleted, and the job would continue from its old position. */
static const char *find_lack(const struct restart *restart) {
    const char *const *known = restart->known;
    if (known[START_OVER_JOB] != NULL && !restart->record.has_table)
        return "has no table leasehold_job";
    if (known[START_OVER_JOB] != NULL && known[START_OVER_HAS_COMMITS] != NULL && restart->record.row_count == 0 &&
        !is(known[START_OVER_CODE], "record_lost") && !is(known[START_OVER_CODE], "outside_chunks"))
        return "has no record of it in leasehold_job";
    return known[START_OVER_HAS_PIN] != NULL && !restart->has_pins ? "has no guard that takes pins" : NULL;
}

static bool check_discarded(struct restart *restart, struct error *error) {
    const char *journaled = restart->known[START_OVER_FENCES];
    struct buf fences = BUF_INIT;
    buf_appendf(&fences, "%s%s", journaled != NULL ? journaled : "", buf_text(&restart->record.fences));
    const char *list = buf_text(&fences) + (buf_text(&fences)[0] == ',');
    bool is_ok = (restart->db == NULL || app_job_check_discarded(restart->cli, restart->db, list, error)) &&
                 (restart->own_db == NULL || app_job_check_discarded(restart->cli, restart->own_db, list, error));
    buf_release(&fences);
    return is_ok;
}

static enum cli_exit fail_in_application(struct restart *restart, struct error *error, const char *state) {
    (void)error_prefix(error, "%s %s", restart->run, state);
    if (is(error->code, "has_output"))
        return cli_fail(restart->cli, CLI_NO, "discard all of the run's output, then repeat this command", "%s",
                        error->message);
    if (is(error->code, "55P03") || is(error->code, "pin_busy"))
        return cli_fail(restart->cli, CLI_TEMPORARY,
                        "end that transaction ('leasectl stuck' names a holder's), discard any output that it has "
                        "committed, and repeat this command",
                        "%s", error->message);
    return app_db_fail(restart->cli, error);
}

static enum cli_exit check(struct restart *restart) {
    static const char where[] = "set --app-database to the database that has its output, with the application's login";
    const char *const *known = restart->known;
    struct cli *cli = restart->cli;
    struct error error;
    if (!read_lease(restart, &error))
        return cli_fail_with(cli, &error);
    if (is(known[START_OVER_CONDITION], "held") || is(known[START_OVER_CONDITION], "covering") ||
        is(known[START_OVER_CONDITION], "unfenced"))
        return cli_fail(cli, CLI_TEMPORARY, "wait for its end or use 'leasectl cancel', then discard its output again",
                        "%s was not started over: it is held by %s", restart->run, known[START_OVER_HOLDER]);
    if (cli->options.app_database == NULL && (known[START_OVER_JOB] != NULL || known[START_OVER_HAS_PIN] != NULL))
        return cli_fail(cli, CLI_CONFIGURATION, where,
                        "%s was not started over: it has %s in the application's database", restart->run,
                        known[START_OVER_JOB] != NULL ? "a job's record" : "pinned rows");
    if (!read_application(restart, &error))
        return fail_in_application(restart, &error, "was not started over");
    if (restart->rows.count == 0 && restart->record.row_count == 0)
        return cli_fail(cli, CLI_NO,
                        "'leasectl ls' lists leases; a purged period of a job is found with --app-database",
                        "there is no run %s", restart->run);
    const char *lack = find_lack(restart);
    if (lack != NULL)
        return cli_fail(cli, CLI_CONFIGURATION, where, "%s was not started over: this database %s", restart->run, lack);
    return check_discarded(restart, &error) ? CLI_YES : fail_in_application(restart, &error, "was not started over");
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
    const struct exchange_options settings = {restart->kind, command, restart->wait_ms, keep_result, restart};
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
    return app_job_read(restart->db, restart->run, &restart->record, error);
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
        !(app_job_delete(restart->db, restart->run, restart->fence, error) && reread_record(restart, error)))
        return false;
    return restart->record.row_count == 0 ||
           error_set(error, ERROR_REJECT, "newer_record",
                     "leasehold_job has rows with a fence above %lld, so they are of a later attempt or of another "
                     "coordinator",
                     (long long)restart->fence);
}

static enum cli_exit take_steps(struct restart *restart) {
    static const char halfway[] = "cannot run until this command is repeated and completes";
    struct cli *cli = restart->cli;
    struct error error;
    if (!send_step(restart, LEASE_COMMAND_CANCEL, &error))
        return cli_fail_with(cli, &error);
    if (!is(restart->outcome, "cancelled"))
        return cli_fail(cli, CLI_TEMPORARY, "check for new output and discard it, then repeat this command",
                        "%s was not started over: %s (%s)", restart->run,
                        is(restart->outcome, "busy") ? "a transaction of its last holder is open"
                                                     : "it was started or changed meanwhile",
                        restart->outcome);
    if (!clear_record(restart, &error))
        return fail_in_application(restart, &error, halfway);
    if (!send_step(restart, LEASE_COMMAND_RETRY, &error)) {
        (void)error_prefix(&error, "%s may not run until this command is repeated", restart->run);
        return cli_fail_with(cli, &error);
    }
    if (!is(restart->outcome, "retried"))
        return cli_fail(cli, CLI_TEMPORARY, "'leasectl show' gives its state",
                        "another operator is starting %s over, or has done so (%s)", restart->run, restart->outcome);
    cli_note(cli, "%s was started over; its next start begins from nothing", restart->run);
    return CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    struct restart restart = {.cli = cli, .run = cli->arguments.words[0]};
    const char *actor, *reason;
    struct error error;
    if (!listing_split_lease(restart.run, restart.kind, &restart.name, &error))
        return cli_fail_usage(cli, &error);
    if (!arguments_has(&cli->arguments, "output-discarded"))
        return cli_fail(cli, CLI_USAGE,
                        "'leasectl show' tells how far it came. Remove what it wrote, then add that option",
                        "%s would do all its work again, so --output-discarded is required", restart.run);
    if (!word_read_who(&cli->arguments, &actor, &reason, &error) ||
        !word_read_wait(&cli->arguments, &restart.wait_ms, &error))
        return cli_fail_usage(cli, &error);
    enum cli_exit code = check(&restart);
    if (code == CLI_YES)
        code = take_steps(&restart);
    app_job_release(&restart.record);
    app_db_free(restart.db);
    app_db_free(restart.own_db);
    report_release(&restart.rows);
    return code;
}

const struct cli_command command_start_over = {
    .name = "start-over",
    .usage = "KIND/NAME --output-discarded --actor NAME --reason TEXT",
    .summary = "let a run begin anew after you have discarded its output",
    .help = "Forgets the run's basis, progress and effect keys, and deletes a job's positions from leasehold_job. The\n"
            "run may have finished, failed or been cancelled; a job's period may have been purged. It is then free,\n"
            "in a new generation. If a timer could continue the run, cancel it before you discard its output.\n"
            "\n"
            "A job, or a run that pins rows, needs --app-database with a login that can read the fenced tables and\n"
            "delete from leasehold_job. If the command is interrupted, the run cannot start until you repeat it.\n"
            "Needs lease_reader, and write access to the kind's topic.\n"
            "\n"
            "Exit code 1: there is no such run, or a fenced table still has its rows. 75: it is held, it was started\n"
            "meanwhile, or a transaction of its last holder is open.\n",
    .examples =
        "$ leasectl start-over settlement/royalties/2026-06 --output-discarded --actor ann --reason 'wrong rate'\n"
        "  lets the job settle June again, after its payouts were deleted\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

/* leasectl retry, cancel and dismiss, for one lease or all that match a filter; leasectl retire. */
#include "coordinator/cli/books/itemless_transfer.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/exchange.h"
#include "coordinator/cli/guard/pins.h"
#include "coordinator/cli/messages/tally.h"
#include "coordinator/cli/commands/word_send.h"
#include "coordinator/report/problems.h"
#include "coordinator/report/report.h"

#include <string.h>

/* The names are read once and kept in memory, so an item that dies again meanwhile is not retried twice. */
enum { SELECTION_MAX = 1000000 };

#define OPTIONS                                                                                                        \
    {"kind", 'k', "KIND", "act on the matching leases of this kind"},                                                  \
        {"state", 's', "STATE", "only leases in this state"},                                                          \
        {"prefix", 0, "TEXT", "only names that start with this text"},                                                 \
        {"limit", 'n', "N", "act on at most this many (1000000)"},                                                     \
        {"dry-run", 0, NULL, "list and count the matches; change nothing"}, WORD_WHO("recorded in the journal"),       \
        WORD_WAIT

struct action {
    enum lease_command command;
    const char *default_states;
    const char *states[4]; /* that --state may name; ends with NULL */
    const char *wording;   /* of those */
    const char *flag;      /* an option for one period of a job, or NULL; it sets `member` to `value` */
    const char *member, *value;
};

static bool check_filter(const struct arguments *arguments, const struct action *action, struct error *error) {
    const char *state = arguments_text(arguments, "state"), *prefix = arguments_text(arguments, "prefix");
    if (!arguments_has(arguments, "kind"))
        return error_set(error, ERROR_REJECT, "usage", "give KIND/NAME for one lease, or --kind KIND for many");
    if (prefix != NULL && *prefix == '\0') /* an unset shell variable must not select everything */
        return error_set(error, ERROR_REJECT, "usage", "--prefix is empty; omit it to select all names");
    for (size_t i = 0; action->states[i] != NULL; i++)
        if (state == NULL || strcmp(state, action->states[i]) == 0)
            return true;
    return error_set(error, ERROR_REJECT, "usage", "--state must be %s, not '%s'", action->wording, state);
}

static bool find_outbox(struct db *db, const char *kind, bool *ret_found, struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_text(&params, kind);
    bool is_ok = db_query_text(db, "SELECT 1 FROM lease.outbox_sources WHERE kind = $1::text", &params, &rows, error);
    *ret_found = is_ok && db_rows(rows) > 0;
    db_result_free(rows);
    db_params_release(&params);
    return is_ok;
}

static bool select_leases(struct cli *cli, const struct action *action, int64_t limit, struct report_rows *ret_rows,
                          bool *ret_has_outbox, struct error *error) {
    const char *state = arguments_text(&cli->arguments, "state");
    const char *const parameters[] = {arguments_text(&cli->arguments, "kind"), state ? state : action->default_states,
                                      arguments_text(&cli->arguments, "prefix")};
    struct db *db = NULL;
    bool is_ok = cli_connect(cli, 0, CLI_QUERY_MS, &db, error) &&
                 report_ask(db, &report_selection, parameters, limit, ret_rows, error) &&
                 (action->command != LEASE_COMMAND_CANCEL || find_outbox(db, parameters[0], ret_has_outbox, error));
    db_free(db);
    return is_ok;
}

static enum cli_exit list_matches(struct cli *cli, const struct report_rows *rows) {
    const char *values[SELECTION_COLUMNS];
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, report_selection.columns, SELECTION_COLUMNS);
    for (size_t i = 0; i < rows->count; i++) {
        report_read(rows, i, values);
        output_row(&output, values);
    }
    output_end(&output);
    cli_note(cli, "%zu selected; nothing was changed", rows->count);
    return CLI_YES;
}

static bool count_result(void *context, const struct document *result, struct error *error) {
    struct tally *tally = context;
    const char *reason = document_text(result, "reason");
    if (reason != NULL && strcmp(reason, "unseen") == 0)
        cli_note(tally->cli, "%s was not dismissed. " WORD_UNSEEN_ADVICE, document_text(result, "lease"));
    return tally_add_named(tally, document_text(result, "outcome"), error);
}

/* A cancel rewrites the item's bundle, so a window touches only one. */
static bool send_all(struct exchange *exchange, const struct report_rows *rows, const char *data, struct error *error) {
    const char *values[SELECTION_COLUMNS], *bundle = NULL;
    for (size_t i = 0; i < rows->count; i++) {
        report_read(rows, i, values);
        bool is_next_bundle =
            bundle != NULL && (values[SELECTION_BUNDLE] == NULL || strcmp(bundle, values[SELECTION_BUNDLE]) != 0);
        if ((is_next_bundle && !exchange_drain(exchange, error)) ||
            !exchange_send(exchange, values[SELECTION_LEASE], data, error))
            return false;
        bundle = values[SELECTION_BUNDLE];
    }
    return exchange_drain(exchange, error);
}

static enum cli_exit apply(struct cli *cli, const struct action *action, const struct report_rows *rows,
                           const char *data) {
    struct tally tally = {.cli = cli, .expected = rows->count};
    struct exchange_options settings = {.kind = arguments_text(&cli->arguments, "kind"),
                                        .command = action->command,
                                        .on_result = count_result,
                                        .context = &tally};
    struct exchange *exchange = NULL;
    struct error error;
    if (!word_read_wait(&cli->arguments, &settings.wait_ms, &error))
        return cli_fail_usage(cli, &error);
    cli_note(cli, "%zu selected", rows->count);
    struct pins_revoker revoker = {.cli = cli};
    const char *values[SELECTION_COLUMNS];
    for (size_t i = 0; action->command == LEASE_COMMAND_CANCEL && i < rows->count; i++) {
        report_read(rows, i, values);
        if (strcmp(values[SELECTION_STATE], "held") != 0)
            continue;
        revoker.holders++;
        pins_revoke(&revoker, settings.kind, values[SELECTION_LEASE], 0);
    }
    bool is_ok = rows->count == 0 ||
                 (exchange_open(cli, &settings, &exchange, &error) && send_all(exchange, rows, data, &error));
    exchange_free(exchange);
    enum cli_exit code = tally_print(&tally);
    return pins_end_revoking(&revoker, is_ok ? code : cli_fail_with(cli, &error));
}

static bool append_data(const struct arguments *arguments, struct buf *data, struct error *error) {
    struct compose compose = {0};
    bool is_ok = compose_begin(&compose, NULL, error) && word_compose_who(&compose, arguments, NULL, error);
    if (is_ok)
        document_format(compose.data, data);
    compose_release(&compose);
    return is_ok;
}

static enum cli_exit run_filter(struct cli *cli, const struct action *action) {
    const struct arguments *arguments = &cli->arguments;
    bool is_dry = arguments_has(arguments, "dry-run");
    struct report_rows rows = {0};
    struct buf data = BUF_INIT;
    struct error error;
    int64_t limit = SELECTION_MAX;
    bool has_outbox = false;
    enum cli_exit code;
    if (!check_filter(arguments, action, &error) ||
        !arguments_number(arguments, "limit", 1, SELECTION_MAX, &limit, &error) ||
        !(is_dry || (word_check_who(arguments, &error) && append_data(arguments, &data, &error))))
        return cli_fail_usage(cli, &error);
    if (select_leases(cli, action, limit, &rows, &has_outbox, &error))
        code = is_dry ? list_matches(cli, &rows) : apply(cli, action, &rows, buf_text(&data));
    else
        code = cli_fail_with(cli, &error);
    if (has_outbox)
        cli_note(cli, "an outbox feeds this kind, and will send the rows that still wait in it: "
                      "'leasectl outbox withdraw' stops those deletions too, and 'leasectl pause' stops transfers");
    if (rows.is_cut)
        cli_note(cli, "more than %zu match; the rest need another run", rows.count);
    if (rows.is_cut && code == CLI_YES && !arguments_has(arguments, "limit"))
        code = CLI_TEMPORARY;
    report_release(&rows);
    buf_release(&data);
    return code;
}

static bool compose_seen(struct compose *compose, const struct arguments *arguments, struct error *error) {
    const char *seen = arguments_text(arguments, "seen");
    return seen == NULL || document_set_text(compose->data, "seen", seen) ||
           error_set(error, ERROR_REJECT, "usage", "--seen must be the token that 'leasectl stuck' prints");
}

static bool compose_one(struct compose *compose, const struct arguments *arguments, const void *context,
                        struct error *error) {
    const struct action *action = context;
    return word_compose_who(compose, arguments, NULL, error) &&
           (action->command != LEASE_COMMAND_DISMISS || compose_seen(compose, arguments, error)) &&
           (action->flag == NULL || !arguments_has(arguments, action->flag) ||
            document_set_json(compose->data, action->member, action->value, error));
}

/* Returns the name of a given option that is only for many leases, or NULL. */
static const char *find_filter(const struct arguments *arguments) {
    static const char *const filters[] = {"kind", "state", "prefix", "limit", "dry-run"};
    for (size_t i = 0; i < sizeof filters / sizeof filters[0]; i++)
        if (arguments_has(arguments, filters[i]))
            return filters[i];
    return NULL;
}

static enum cli_exit run(struct cli *cli, const struct action *action) {
    if (cli->arguments.word_count == 0 && action->flag != NULL && arguments_has(&cli->arguments, action->flag))
        return cli_fail(cli, CLI_USAGE, "give KIND/JOB/PERIOD", "--%s is for one period of a job", action->flag);
    if (cli->arguments.word_count == 0)
        return run_filter(cli, action);
    const char *filter = find_filter(&cli->arguments);
    if (filter != NULL)
        return cli_fail(cli, CLI_USAGE, "give KIND/NAME for one lease, or --kind KIND for many",
                        "--%s cannot be used with a lease name", filter);
    return word_send_command(cli, action->command, compose_one, action);
}

static bool names_one_lease(const struct cli *cli) {
    return cli->arguments.word_count == 1 && find_filter(&cli->arguments) == NULL;
}

static enum cli_exit run_retry(struct cli *cli) {
    enum cli_exit code = CLI_YES;
    if (names_one_lease(cli) && itemless_transfer_retry(cli, &code))
        return code;
    return run(cli, &(struct action){LEASE_COMMAND_RETRY,
                                     "dead,failed",
                                     {"dead", "failed", "cancelled"},
                                     "dead, failed or cancelled",
                                     "accept-change",
                                     "accept",
                                     "\"change\""});
}

static enum cli_exit run_cancel(struct cli *cli) {
    enum cli_exit code = CLI_YES;
    if (names_one_lease(cli) && itemless_transfer_stop(cli, &code))
        return code;
    return run(
        cli,
        &(struct action){
            LEASE_COMMAND_CANCEL, "ready,free", {"ready", "free", "held"}, "ready, free or held", NULL, NULL, NULL});
}

static bool compose_finding(struct compose *compose, const struct arguments *arguments, const void *context,
                            struct error *error) {
    const char *code = context;
    if (finding_type_find(code) == NULL || !document_set_text(compose->data, "what", code))
        return error_set(error, ERROR_REJECT, "usage", "--finding must be a code that 'leasectl stuck' shows");
    return word_compose_who(compose, arguments, NULL, error) && compose_seen(compose, arguments, error);
}

static enum cli_exit dismiss_finding(struct cli *cli, const char *code) {
    const struct arguments *arguments = &cli->arguments;
    if (arguments->word_count == 0 || find_filter(arguments) != NULL || arguments_has(arguments, "doubts"))
        return cli_fail(cli, CLI_USAGE, "give KIND/JOB/PERIOD, without a filter or --doubts",
                        "--finding is for one period of a job");
    return word_send_command(cli, LEASE_COMMAND_DISMISS, compose_finding, code);
}

static enum cli_exit run_dismiss(struct cli *cli) {
    if (arguments_has(&cli->arguments, "seen") && cli->arguments.word_count == 0)
        return cli_fail(cli, CLI_USAGE, "give KIND/NAME", "--seen is for one period");
    if (arguments_has(&cli->arguments, "finding"))
        return dismiss_finding(cli, arguments_text(&cli->arguments, "finding"));
    return run(cli, &(struct action){LEASE_COMMAND_DISMISS,
                                     "dead,failed",
                                     {"dead", "failed", "free"},
                                     "dead, failed or free",
                                     "doubts",
                                     "what",
                                     "\"doubts\""});
}

static enum cli_exit run_retire(struct cli *cli) {
    return word_send_command(cli, LEASE_COMMAND_RETIRE, word_compose_who, NULL);
}

#define USAGE "[KIND/NAME] [--kind KIND [--state STATE] [--prefix TEXT] [--dry-run]] --actor NAME --reason TEXT"
#define FILTER_HELP                                                                                                    \
    "A filter reads its matches once from the database, sends the commands in small batches, and prints a\n"           \
    "count by outcome. You can interrupt it and run it again. Exit code 1 if any command was refused.\n"               \
    "Needs write access to the kind's topic.\n"

const struct cli_command command_retry = {
    .name = "retry",
    .usage = USAGE,
    .summary = "reopen dead, failed or cancelled work",
    .help =
        "Makes an item ready, or a run free, with fresh attempts. Its payload and generation are kept.\n"
        "After a crash, it makes a recurring run's next start continue the generation instead of repeating its\n"
        "effects. A run that needs 'leasectl start-over' is refused.\n"
        "With --accept-change, a period that a change has blocked keeps its output, and computes the rest from the\n"
        "changed data or version. Its result then names the change and the actor.\n"
        "--kind selects dead and failed leases that were not dismissed. Add --state cancelled to undo a cancel.\n"
        "A transfer that an operator has stopped is retried only by its name.\n"
        "\n" FILTER_HELP,
    .examples = "$ leasectl retry cleanup/file-18 --actor ann --reason 'the disk is mounted again'\n"
                "  retries one item\n"
                "$ leasectl retry --kind cleanup --prefix logs/ --dry-run\n"
                "  lists the dead items that would be retried\n",
    .options = (const struct argument_option[]){OPTIONS,
                                                {"accept-change", 0, NULL,
                                                 "let a period continue although its basis or version has changed"},
                                                {0}},
    .words_most = 1,
    .run = run_retry,
};

const struct cli_command command_cancel = {
    .name = "cancel",
    .usage = USAGE,
    .summary = "cancel waiting or running work",
    .help = "Ends a lease as `cancelled`. Its holder becomes stale, but effects already made are not undone.\n"
            "--kind selects ready and free leases, including items in bundles, and cancels them even if they are\n"
            "claimed meanwhile; pause the kind first to avoid that. --state held selects running work instead.\n"
            "With --app-database, a run's pin there is revoked first, so that it can no longer commit. Without\n"
            "it, the holder can commit in its own database until its next renewal, within a third of the TTL.\n"
            "By name, it also stops a held transfer, and with --app-database one whose period is not released yet.\n"
            "Only a retry ends the stop of a transfer.\n"
            "\n" FILTER_HELP,
    .examples = "$ leasectl cancel cleanup/file-18 --actor ann --reason 'legal hold'\n"
                "  cancels one item\n"
                "$ leasectl cancel --kind cleanup --prefix logs/ --actor ann --reason 'wrong retention date'\n"
                "  cancels all waiting items whose names start with logs/\n",
    .options = (const struct argument_option[]){OPTIONS, {0}},
    .words_most = 1,
    .run = run_cancel,
};

const struct cli_command command_dismiss = {
    .name = "dismiss",
    .usage = USAGE,
    .summary = "stop reporting a failed run or a dead item",
    .help = "The lease keeps its state, but leaves 'leasectl stuck' and the alerts, and a retry with --kind skips it.\n"
            "By name, it also dismisses unfinished work, a refused start and the report on a period.\n"
            "A run's next failure is reported again. --kind selects dead and failed leases; --state free selects\n"
            "runs that may be tried again. A dismissed transfer is not sent until you retry it by name.\n"
            "\n" FILTER_HELP,
    .examples = "$ leasectl dismiss cleanup/file-18 --actor ann --reason 'deleted by hand'\n"
                "  accepts that the item is dead\n",
    .options =
        (const struct argument_option[]){
            OPTIONS,
            {"doubts", 0, NULL, "confirm that a sealed period's amounts are right, so that it can be released"},
            {"finding", 0, "CODE", "dismiss only this finding of a period, and not its others"},
            {"seen", 0, "TOKEN", "the token from 'leasectl stuck', which a late change, a doubt or a difference needs"},
            {0}},
    .words_most = 1,
    .run = run_dismiss,
};

const struct cli_command command_retire = {
    .name = "retire",
    .usage = "KIND/NAME --actor NAME --reason TEXT",
    .summary = "stop expecting a recurring run",
    .help =
        "The run is no longer overdue, and its failure is dismissed. A later start that says how often it must\n"
        "succeed is expected again. For a job, give KIND/JOB: its periods are no longer reported as owed, unless it\n"
        "is called again. Needs write access to the kind's topic.\n",
    .examples = "$ leasectl retire settlement/nightly --actor ann --reason 'replaced by the hourly job'\n"
                "  ends the alerts for a job that was removed\n",
    .options = (const struct argument_option[]){WORD_WHO("recorded in the journal"), WORD_WAIT, {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run_retire,
};

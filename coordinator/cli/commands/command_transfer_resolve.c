/* leasectl transfer resolve: an operator's verdict on a transfer. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/report/embedded.h"

#include <string.h>

/* lease.transfer_amounts finds it in the journal, when a restore has lost the record. */
#define PAID_MARK "transfer resolve --paid-elsewhere: "

enum { RECEIPT_MAX = 500, PAID_REASON_MAX = 400 };

struct verdict {
    char kind[LISTING_NAME_SIZE];
    const char *reference, *receipt;
    struct buf who, item_state;
    struct app_db *db;
    struct transfer_record record;
};

static bool read_verdict(const struct arguments *arguments, struct verdict *verdict, struct error *error) {
    const char *actor, *reason;
    bool is_unpaid = arguments_has(arguments, "not-sent"), is_elsewhere = arguments_has(arguments, "paid-elsewhere");
    verdict->receipt = arguments_text(arguments, "receipt");
    if (arguments_has(arguments, "sent") + is_unpaid + is_elsewhere != 1)
        return error_set(error, ERROR_REJECT, "usage", "give one of --sent, --not-sent and --paid-elsewhere");
    if (verdict->receipt != NULL && (is_unpaid || strlen(verdict->receipt) > RECEIPT_MAX))
        return error_set(error, ERROR_REJECT, "usage",
                         "--receipt has at most %d bytes, and does not go with --not-sent", RECEIPT_MAX);
    if (!word_check_who(arguments, error) || !word_read_who(arguments, &actor, &reason, error))
        return false;
    if (is_elsewhere && strlen(reason) > PAID_REASON_MAX)
        return error_set(error, ERROR_REJECT, "usage", "with --paid-elsewhere, --reason has at most %d bytes",
                         PAID_REASON_MAX);
    buf_appendf(&verdict->who, "%s: %s", actor, reason);
    return listing_split_lease(arguments->words[0], verdict->kind, &verdict->reference, error);
}

static enum cli_exit fail_in_record(struct cli *cli, const struct error *error) {
    return strcmp(error->code, "usage") == 0 ? cli_fail_usage(cli, error) : app_db_fail(cli, error);
}

/* Either verdict is stored before the retry, so the command can be repeated if the retry fails. */
static enum cli_exit decide(struct cli *cli, struct verdict *verdict) {
    bool was_sent = arguments_has(&cli->arguments, "sent");
    const struct buf *state = &verdict->record.state;
    struct error error;
    if (!transfer_record_resolve(verdict->db, verdict->reference, was_sent, verdict->receipt, buf_text(&verdict->who),
                                 &error) ||
        !transfer_record_read(verdict->db, verdict->reference, &verdict->record, &error))
        return fail_in_record(cli, &error);
    if (strcmp(buf_text(state), was_sent ? "confirmed" : "denied") != 0)
        return cli_fail(cli, CLI_NO, "'leasectl stuck --problem transfer_undecided' lists the undecided transfers",
                        "%s is not undecided: its record in this database is %s", verdict->reference,
                        state->size > 0 ? buf_text(state) : "missing");
    cli_note(cli, "%s",
             was_sent ? "recorded as sent; the retry only books it, and calls no bank"
                      : "recorded as not sent; the retry sends it under a new key");
    return word_send_command(cli, LEASE_COMMAND_RETRY, word_compose_who, NULL);
}

/* As lease.transfers has it. Only an item that has ended can be retried, and only its retry leaves the mark. */
static bool read_item_state(struct cli *cli, struct verdict *verdict, struct error *error) {
    struct db *db = NULL;
    struct db_result *rows = NULL;
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, verdict->kind);
    db_param_text(&params, verdict->reference);
    bool is_ok = cli_connect(cli, 0, CLI_QUERY_MS, &db, error) &&
                 db_query_text(db, embedded_query("transfer_state"), &params, &rows, error);
    buf_append_text(&verdict->item_state, is_ok && db_rows(rows) > 0 ? db_text(rows, 0, 0, NULL) : "waiting");
    db_result_free(rows);
    db_params_release(&params);
    db_free(db);
    return is_ok;
}

static bool compose_marked(struct compose *compose, const struct arguments *arguments, const void *context,
                           struct error *error) {
    char reason[sizeof PAID_MARK + PAID_REASON_MAX];
    snprintf(reason, sizeof reason, PAID_MARK "%s", arguments_text(arguments, "reason"));
    return word_compose_who(compose, arguments, context, error) &&
           (document_set_text(compose->data, "reason", reason) ||
            error_set(error, ERROR_REJECT, "usage", "--reason is no valid text"));
}

/* The row of a transfer that was cancelled before its first attempt is set aside, and would be listed as unpaid. */
static enum cli_exit book(struct cli *cli, const struct verdict *verdict) {
    enum cli_exit code = word_send_command(cli, LEASE_COMMAND_RETRY, compose_marked, NULL);
    struct error error;
    if (code == CLI_YES && !outbox_db_remove_aside(verdict->db, verdict->kind, verdict->reference, &error))
        cli_note(cli, "it is not sent, but 'leasectl stuck' may still list its row as outbox_withdrawn: %s",
                 error.message);
    return code;
}

static bool is_among(const struct buf *state, const char *const *states) {
    while (*states != NULL && strcmp(buf_text(state), *states) != 0)
        states++;
    return *states != NULL;
}

static bool is_paid_elsewhere(const struct transfer_record *record) {
    return strcmp(buf_text(&record->detail), TRANSFER_PAID_ELSEWHERE) == 0;
}

static enum cli_exit fail_as_paid(struct cli *cli, const struct verdict *verdict, const struct buf *state) {
    return cli_fail(cli, CLI_NO, "do not pay it: 'leasectl transfer ls' with --app-database says more",
                    "%s has been paid, or may have been: it is %s", verdict->reference, buf_text(state));
}

/* Success tells the operator to pay, so it comes once. A repetition only makes up for a retry that has failed. */
static enum cli_exit pay_elsewhere(struct cli *cli, struct verdict *verdict) {
    struct transfer_record *record = &verdict->record;
    struct error error;
    if (!read_item_state(cli, verdict, &error))
        return cli_fail_with(cli, &error);
    if (!transfer_record_read(verdict->db, verdict->reference, record, &error))
        return fail_in_record(cli, &error);
    if (record->due.size == 0)
        return cli_fail(cli, CLI_NO, "'leasectl transfer ls' gives the names of a period's transfers",
                        "no release in this database has %s", verdict->reference);
    bool is_waiting = strcmp(buf_text(&verdict->item_state), "waiting") == 0;
    if (is_paid_elsewhere(record)) {
        enum cli_exit code = is_waiting ? CLI_YES : book(cli, verdict);
        return code != CLI_YES ? code
                               : cli_fail(cli, CLI_NO, "pay only if the operator in its resolved_by has not paid",
                                          "%s is recorded as paid elsewhere already", verdict->reference);
    }
    if (!is_among(&record->state, (const char *const[]){"", "unsent", "refused", "denied", NULL}))
        return fail_as_paid(cli, verdict, &record->state);
    if (is_among(&verdict->item_state, (const char *const[]){"sent", "undecided", "differs", NULL}))
        return fail_as_paid(cli, verdict, &verdict->item_state); /* a restore has lost its record */
    if (is_waiting)
        return cli_fail(cli, CLI_NO, "do not pay it yet: stop it with 'leasectl cancel', and repeat this command",
                        "%s is waiting to be sent, or has been purged", verdict->reference);
    if (!transfer_record_pay(verdict->db, verdict->reference, record, verdict->receipt, buf_text(&verdict->who),
                             &error) ||
        !transfer_record_read(verdict->db, verdict->reference, record, &error))
        return fail_in_record(cli, &error);
    if (!is_paid_elsewhere(record))
        return fail_as_paid(cli, verdict, &record->state);
    cli_note(cli, "recorded %s as paid elsewhere; the retry only books it, and no release sends it",
             buf_text(&record->amount));
    return book(cli, verdict);
}

static enum cli_exit run_resolve(struct cli *cli) {
    struct verdict verdict = {.who = BUF_INIT, .item_state = BUF_INIT};
    struct error error;
    enum cli_exit code;
    if (!read_verdict(&cli->arguments, &verdict, &error))
        code = cli_fail_usage(cli, &error);
    else if (cli->options.app_database == NULL)
        code = cli_fail(cli, CLI_CONFIGURATION, "set --app-database or LEASE_APP_DATABASE",
                        "the transfer's record is in the application's database");
    else if (!app_db_open(cli->options.app_database, CLI_QUERY_MS, &verdict.db, &error))
        code = app_db_fail(cli, &error);
    else
        code = arguments_has(&cli->arguments, "paid-elsewhere") ? pay_elsewhere(cli, &verdict) : decide(cli, &verdict);
    app_db_free(verdict.db);
    transfer_record_release(&verdict.record);
    buf_release(&verdict.who);
    buf_release(&verdict.item_state);
    return code;
}

const struct cli_command command_transfer_resolve = {
    .name = "transfer resolve",
    .usage = "TRANSFER --sent|--not-sent|--paid-elsewhere --app-database URL --actor NAME --reason TEXT",
    .summary = "settle an undecided transfer, or record one that you pay by other means",
    .help =
        "It stores your verdict with the transfer's record, and retries its item. After --not-sent, a worker sends\n"
        "the transfer under a new key. After the other two, it only books the transfer, and calls no bank.\n"
        "\n"
        "--sent and --not-sent settle an undecided transfer, once you have asked the bank. A wrong --not-sent pays\n"
        "twice. A request may still be on its way, so first end any worker that was paused, and wait until the bank\n"
        "shows all transfers of that time.\n"
        "\n"
        "--paid-elsewhere takes a refused, withheld or cancelled transfer. Run it first, and pay only if it succeeds.\n"
        "Without it, a later release of the period can pay the payee again.\n"
        "\n"
        "Exit code 1: the verdict does not fit the transfer's state. Needs write access to the kind's topic.\n",
    .examples =
        "$ leasectl transfer resolve transfers/settlement/royalties/2026-06/17 --sent --actor ann --reason seen\n"
        "  records that the payee 17 has the money\n",
    .options = (const struct argument_option[]){{"sent", 0, NULL, "the bank has made the transfer"},
                                                {"not-sent", 0, NULL, "the bank has not made it, and will not"},
                                                {"paid-elsewhere", 0, NULL, "you pay it by hand, or in a later period"},
                                                {"receipt", 0, "TEXT", "the bank's id of the payment"},
                                                WORD_WHO("recorded with the transfer, and in the journal"),
                                                WORD_WAIT,
                                                {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run_resolve,
};

/* leasectl transfer resolve: an operator's verdict on a transfer. */
#include "common/json_text.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/report/embedded.h"
#include "coordinator/report/transfer_states.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { RECEIPT_MAX = 500, PAYMENT_MAX = 9998 };

struct verdict {
    const struct transfer_verdict *type;
    char kind[LISTING_NAME_SIZE];
    const char *reference, *receipt, *reason;
    int64_t payment;
    struct buf who, item_state, currency;
    struct app_db *db;
    struct transfer_record record;
};

static bool is(const struct verdict *verdict, const char *name) {
    return strcmp(verdict->type->name, name) == 0;
}

static bool read_verdict(const struct arguments *arguments, struct verdict *verdict, struct error *error) {
    const char *actor;
    size_t given = 0;
    for (const struct transfer_verdict *type = transfer_verdicts; type->name != NULL; type++)
        if (arguments_has(arguments, type->option)) {
            verdict->type = type;
            given++;
        }
    if (given != 1)
        return error_set(error, ERROR_REJECT, "usage",
                         "give one of --sent, --not-sent, --paid-elsewhere and --returned");
    verdict->receipt = arguments_text(arguments, "receipt");
    if (verdict->receipt != NULL && (is(verdict, "not_sent") || strlen(verdict->receipt) > RECEIPT_MAX))
        return error_set(error, ERROR_REJECT, "usage",
                         "--receipt has at most %d bytes, and does not go with --not-sent", RECEIPT_MAX);
    if (arguments_has(arguments, "payment") && !is(verdict, "returned"))
        return error_set(error, ERROR_REJECT, "usage", "--payment goes only with --returned");
    if (!arguments_number(arguments, "payment", 1, PAYMENT_MAX, &verdict->payment, error) ||
        !word_check_who(arguments, error) || !word_read_who(arguments, &actor, &verdict->reason, error))
        return false;
    buf_appendf(&verdict->who, "%s: %s", actor, verdict->reason);
    return listing_split_lease(arguments->words[0], verdict->kind, &verdict->reference, error);
}

static enum cli_exit fail_in_record(struct cli *cli, const struct error *error) {
    return strcmp(error->code, "usage") == 0 ? cli_fail_usage(cli, error) : app_db_fail(cli, error);
}

/* The coordinator keeps it for a restore that loses the record. */
static bool compose_marked(struct compose *compose, const struct arguments *arguments, const void *context,
                           struct error *error) {
    return word_compose_who(compose, arguments, context, error) &&
           document_set_text(compose->data, "verdict", "paid_elsewhere");
}

/* Either verdict is stored before the retry, so the command can be repeated if the retry fails. */
static enum cli_exit decide(struct cli *cli, struct verdict *verdict) {
    const struct buf *state = &verdict->record.state;
    struct error error;
    if (!transfer_record_resolve(verdict->db, verdict->reference, verdict->type->to, verdict->receipt,
                                 buf_text(&verdict->who), &error) ||
        !transfer_record_read(verdict->db, verdict->reference, &verdict->record, &error))
        return fail_in_record(cli, &error);
    if (strcmp(buf_text(state), verdict->type->to) != 0)
        return cli_fail(cli, CLI_NO, "'leasectl stuck --problem transfer_undecided' lists the undecided transfers",
                        "%s is not undecided: its record in this database is %s", verdict->reference,
                        state->size > 0 ? buf_text(state) : "missing");
    cli_note(cli, "%s",
             is(verdict, "sent") ? "recorded as sent; the retry only books it, and calls no bank"
                                 : "recorded as not sent; the retry sends it under a new key");
    bool is_marked = transfer_record_is_paid_elsewhere(&verdict->record);
    return word_send_command(cli, LEASE_COMMAND_RETRY, is_marked ? compose_marked : word_compose_who, NULL);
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
    buf_append_text(&verdict->currency, is_ok && db_rows(rows) > 0 ? db_text(rows, 0, 1, NULL) : "");
    db_result_free(rows);
    db_params_release(&params);
    db_free(db);
    return is_ok;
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
    if (record->due.size == 0)
        return cli_fail(cli, CLI_NO, "'leasectl transfer ls' gives the names of a period's transfers",
                        "no release in this database has %s", verdict->reference);
    bool is_waiting = strcmp(buf_text(&verdict->item_state), "waiting") == 0;
    if (transfer_record_is_paid_elsewhere(record)) {
        enum cli_exit code = is_waiting ? CLI_YES : book(cli, verdict);
        return code != CLI_YES ? code
                               : cli_fail(cli, CLI_NO, "pay only if the operator in its resolved_by has not paid",
                                          "%s is recorded as paid elsewhere already", verdict->reference);
    }
    if (record->state.size > 0 && !transfer_verdict_takes(verdict->type, buf_text(&record->state)))
        return fail_as_paid(cli, verdict, &record->state);
    if (transfer_state_find(buf_text(&verdict->item_state))->bank == BANK_YES ||
        strcmp(buf_text(&verdict->item_state), "undecided") == 0)
        return fail_as_paid(cli, verdict, &verdict->item_state); /* a restore has lost its record */
    if (is_waiting)
        return cli_fail(cli, CLI_NO, "do not pay it yet: stop it with 'leasectl cancel', and repeat this command",
                        "%s is waiting to be sent, or has been purged", verdict->reference);
    if (!transfer_record_pay(verdict->db, verdict->reference, record, buf_text(&verdict->currency), verdict->receipt,
                             buf_text(&verdict->who), &error) ||
        !transfer_record_read(verdict->db, verdict->reference, record, &error))
        return fail_in_record(cli, &error);
    if (!transfer_record_is_paid_elsewhere(record))
        return fail_as_paid(cli, verdict, &record->state);
    cli_note(cli, "recorded %s as paid elsewhere; the retry only books it, and no release sends it",
             buf_text(&record->amount));
    return book(cli, verdict);
}

/* It names the payment, so that a repetition cannot reopen the next one. */
static enum cli_exit check_return(struct cli *cli, const struct verdict *verdict) {
    const struct transfer_record *record = &verdict->record;
    long present = strtol(buf_text(&record->payment), NULL, 10);
    if (record->is_outdated)
        return cli_fail(cli, CLI_CONFIGURATION, "run 'leasectl apply' as the table's owner",
                        "a return needs the newer columns of leasehold_transfer [record_outdated]");
    if (verdict->payment < present)
        return cli_fail(cli, CLI_NO, "if the bank has returned a later one too, give its number as --payment",
                        "payment %" PRId64 " of %s is recorded as returned already", verdict->payment,
                        verdict->reference);
    if (verdict->payment > present || !transfer_verdict_takes(verdict->type, buf_text(&record->state)))
        return cli_fail(cli, CLI_NO, "'leasectl transfer ls' with --app-database gives each transfer's receipt",
                        "payment %" PRId64 " of %s has not been sent: its record in this database is %s",
                        verdict->payment, verdict->reference,
                        record->state.size > 0 ? buf_text(&record->state) : "missing");
    return CLI_YES;
}

/* An item that waits for an operator is not requested again, so it needs a retry. */
static enum cli_exit record_return(struct cli *cli, struct verdict *verdict) {
    const struct transfer_record *record = &verdict->record;
    struct error error;
    if (!read_item_state(cli, verdict, &error))
        return cli_fail_with(cli, &error);
    enum cli_exit code = check_return(cli, verdict);
    if (code != CLI_YES)
        return code;
    struct buf payload = BUF_INIT;
    bool is_due = strpbrk(buf_text(&record->due), "123456789") != NULL;
    buf_append_byte(&payload, '{');
    json_text_put_string(&payload, "amount", buf_text(is_due ? &record->due : &record->amount));
    json_text_put_string(&payload, "seal", buf_text(&record->seal));
    json_text_put_string(&payload, "currency", record->currency.size > 0 ? record->currency.data : NULL);
    buf_append_byte(&payload, '}');
    const char *receipt =
        record->receipt.size > 0 || verdict->receipt == NULL ? buf_text(&record->receipt) : verdict->receipt;
    const struct transfer_notice notice = {
        verdict->kind, verdict->reference, buf_text(&payload),      buf_text(&record->payment),
        receipt,       verdict->reason,    buf_text(&verdict->who), verdict->type->to};
    bool is_ok = transfer_record_return(verdict->db, &notice, &error);
    buf_release(&payload);
    if (!is_ok)
        return fail_in_record(cli, &error);
    cli_note(cli, "recorded; a worker books the return, and 'leasectl stuck' then lists the transfer as returned");
    const char *state = buf_text(&verdict->item_state);
    bool is_listed = strcmp(state, "undecided") == 0 || strcmp(state, "differs") == 0 || strcmp(state, "failed") == 0;
    return is_listed ? word_send_command(cli, LEASE_COMMAND_RETRY, word_compose_who, NULL) : CLI_YES;
}

/* The record is at the payment after the one that the notice is about. */
static enum cli_exit end_dispute(struct cli *cli, struct verdict *verdict) {
    long noticed = strtol(buf_text(&verdict->record.payment), NULL, 10) - 1;
    bool is_returned = is(verdict, "returned");
    struct error error;
    if (!transfer_verdict_takes(verdict->type, "disputed") || (is_returned && verdict->payment != noticed))
        return cli_fail(
            cli, CLI_NO, "do not pay it yet: 'leasectl stuck --problem transfer_undecided' has the commands",
            "payment %ld of %s was sent, and the notice of its return has another id", noticed, verdict->reference);
    if (!transfer_record_end_dispute(verdict->db, verdict->reference, is_returned, buf_text(&verdict->who), &error) ||
        !transfer_record_read(verdict->db, verdict->reference, &verdict->record, &error))
        return fail_in_record(cli, &error);
    if (verdict->receipt != NULL)
        cli_note(cli, "--receipt is not stored: payment %ld has the id that the bank gave when it was sent", noticed);
    if (!is_returned)
        return decide(cli, verdict);
    if (strcmp(buf_text(&verdict->record.state), "returned") != 0)
        return fail_as_paid(cli, verdict, &verdict->record.state);
    cli_note(cli, "recorded; the retry sends nothing, and 'leasectl stuck' then lists the transfer as returned");
    return word_send_command(cli, LEASE_COMMAND_RETRY, word_compose_who, NULL);
}

static enum cli_exit run_resolve(struct cli *cli) {
    struct verdict verdict = {.payment = 1};
    struct error error;
    enum cli_exit code;
    if (!read_verdict(&cli->arguments, &verdict, &error))
        code = cli_fail_usage(cli, &error);
    else if (cli->options.app_database == NULL)
        code = cli_fail(cli, CLI_CONFIGURATION, "set --app-database or LEASE_APP_DATABASE",
                        "the transfer's record is in the application's database");
    else if (!app_db_open(cli->options.app_database, CLI_QUERY_MS, &verdict.db, &error))
        code = app_db_fail(cli, &error);
    else if (!transfer_record_read(verdict.db, verdict.reference, &verdict.record, &error))
        code = fail_in_record(cli, &error);
    else if (strcmp(buf_text(&verdict.record.state), "disputed") == 0)
        code = end_dispute(cli, &verdict);
    else
        code = is(&verdict, "paid_elsewhere") ? pay_elsewhere(cli, &verdict)
               : is(&verdict, "returned")     ? record_return(cli, &verdict)
                                              : decide(cli, &verdict);
    app_db_free(verdict.db);
    transfer_record_release(&verdict.record);
    buf_release(&verdict.who);
    buf_release(&verdict.item_state);
    buf_release(&verdict.currency);
    return code;
}

const struct cli_command command_transfer_resolve = {
    .name = "transfer resolve",
    .usage = "TRANSFER --sent|--not-sent|--paid-elsewhere|--returned --actor NAME --reason TEXT",
    .summary = "settle an undecided transfer, or record a return or a payment by other means",
    .help =
        "It stores your verdict with the transfer's record, and retries its item. After --not-sent, a worker sends\n"
        "the transfer under a new key. After the others, it only books the transfer, and calls no bank.\n"
        "\n"
        "--sent and --not-sent settle an undecided transfer, once you have asked the bank. A wrong --not-sent pays\n"
        "twice. A request may still be on its way, so first end any worker that was paused, and wait until the bank\n"
        "shows all transfers of that time.\n"
        "\n"
        "--paid-elsewhere takes a refused, returned, held, withheld or cancelled transfer. Run it first, and pay only\n"
        "if it succeeds. Without it, a later release of the period can pay the payee again.\n"
        "\n"
        "--returned takes a transfer whose money has come back. It is then listed until you retry it or pay it by\n"
        "other means. If the bank's reference ends with /payment-2, leave that out of TRANSFER, and add --payment 2.\n"
        "If a notice of a return has another id than the payment, ask the bank, and give --returned or --sent.\n"
        "\n"
        "Exit code 1: the verdict does not fit the transfer's state. Needs --app-database, and write access to the\n"
        "kind's topic.\n",
    .examples =
        "$ leasectl transfer resolve transfers/settlement/royalties/2026-06/17 --sent --actor ann --reason seen\n"
        "  records that the payee 17 has the money\n",
    .options =
        (const struct argument_option[]){{"sent", 0, NULL, "the bank has made the transfer"},
                                         {"not-sent", 0, NULL, "the bank has not made it, and will not"},
                                         {"paid-elsewhere", 0, NULL, "you pay it by hand, or in a later period"},
                                         {"returned", 0, NULL, "the bank has returned the money"},
                                         {"payment", 0, "N", "with --returned: which payment of the transfer (1)"},
                                         {"receipt", 0, "TEXT", "the bank's id of the payment"},
                                         WORD_WHO("recorded with the transfer, and in the journal"),
                                         WORD_WAIT,
                                         {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run_resolve,
};

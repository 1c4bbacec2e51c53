/* leasectl transfer resolve: an operator's verdict on a transfer. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/books/books.h"
#include "coordinator/cli/books/itemless_transfer.h"
#include "coordinator/cli/books/lost_export.h"
#include "coordinator/cli/books/minor_units.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/lost/periods.h"
#include "coordinator/report/text.h"
#include "coordinator/report/transfer_states.h"

#include <inttypes.h>
#include <string.h>

enum { RECEIPT_MAX = 500, PAYMENT_MAX = 9998 };

#define NOT_SENT_DETAIL "an operator has found that the bank did not make it"

struct verdict {
    const struct transfer_verdict *type;
    char kind[LISTING_NAME_SIZE];
    const char *reference, *receipt, *amount, *reason;
    int64_t payment;
    struct buf who, item_state, currency;
    bool has_item;   /* The coordinator knows the transfer. */
    bool is_stopped; /* Its item is listed, and an operator has stopped it. */
    struct app_db *db;
    struct transfer_record record;
};

static bool is(const struct verdict *verdict, const char *name) {
    return strcmp(verdict->type->name, name) == 0;
}

/* A fraction would become a difference that no later period could pay. A currency follows the name's payee. */
static bool check_decimals(const struct verdict *verdict, struct error *error) {
    if (verdict->amount == NULL || !transfer_record_is_name(verdict->reference))
        return true;
    const char *slash = strrchr(verdict->reference, '/');
    struct buf without_last = BUF_INIT;
    buf_append(&without_last, verdict->reference, (size_t)(slash - verdict->reference));
    bool has_currency = transfer_record_is_name(buf_text(&without_last));
    buf_release(&without_last);
    return !has_currency || minor_units_check(verdict->amount, slash + 1, error);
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
                         "give one of --sent, --not-sent, --paid-elsewhere, --returned and --new-account");
    verdict->receipt = arguments_text(arguments, "receipt");
    if (verdict->receipt != NULL && (is(verdict, "not_sent") || strlen(verdict->receipt) > RECEIPT_MAX))
        return error_set(error, ERROR_REJECT, "usage",
                         "--receipt has at most %d bytes, and does not go with --not-sent", RECEIPT_MAX);
    verdict->amount = arguments_text(arguments, "amount");
    bool takes_amount = is(verdict, "sent") || is(verdict, "paid_elsewhere");
    if (verdict->amount != NULL && (!takes_amount || !transfer_record_is_amount(verdict->amount)))
        return error_set(error, ERROR_REJECT, "usage",
                         "--amount is a number such as 1200.50, and goes only with --sent or --paid-elsewhere");
    if (arguments_has(arguments, "payment") && !is(verdict, "returned"))
        return error_set(error, ERROR_REJECT, "usage", "--payment goes only with --returned");
    if (arguments_has(arguments, "checked") && !is(verdict, "paid_elsewhere"))
        return error_set(error, ERROR_REJECT, "usage", "--checked goes only with --paid-elsewhere");
    if (!arguments_number(arguments, "payment", 1, PAYMENT_MAX, &verdict->payment, error) ||
        !word_check_who(arguments, error) || !word_read_who(arguments, &actor, &verdict->reason, error))
        return false;
    buf_appendf(&verdict->who, "%s: %s", actor, verdict->reason);
    return listing_split_lease(arguments->words[0], verdict->kind, &verdict->reference, error) &&
           check_decimals(verdict, error);
}

static enum cli_exit fail_in_record(struct cli *cli, const struct error *error) {
    return strcmp(error->code, "usage") == 0 ? cli_fail_usage(cli, error) : app_db_fail(cli, error);
}

/* The coordinator keeps the record for a restore, and does not take this retry for a request to pay. */
static bool compose_verdict(struct compose *compose, const struct arguments *arguments, const void *record,
                            struct error *error) {
    struct buf report = BUF_INIT;
    transfer_record_append_report(record, &report);
    bool is_ok =
        word_compose_who(compose, arguments, NULL, error) &&
        document_set_json(compose->data, "transfer", buf_text(&report), error) &&
        (!transfer_record_is_paid_elsewhere(record) || document_set_text(compose->data, "verdict", "paid_elsewhere"));
    buf_release(&report);
    return is_ok;
}

/* Lets a Sender act on the record. Each verdict is stored before this, so its command can be repeated if this fails. */
static enum cli_exit retry(struct cli *cli, const struct verdict *verdict) {
    return word_send_command(cli, LEASE_COMMAND_RETRY, compose_verdict, &verdict->record);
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
                 db_query_text(db, cli_query("commands/transfer_state"), &params, &rows, error);
    verdict->has_item = is_ok && db_rows(rows) > 0;
    buf_append_text(&verdict->item_state, verdict->has_item ? db_text(rows, 0, 0, NULL) : "waiting");
    buf_append_text(&verdict->currency, verdict->has_item ? db_text(rows, 0, 1, NULL) : "");
    verdict->is_stopped = verdict->has_item && *db_text(rows, 0, 2, NULL) == '1';
    db_result_free(rows);
    db_params_release(&params);
    db_free(db);
    return is_ok;
}

static bool item_is(const struct verdict *verdict, const char *state) {
    return strcmp(buf_text(&verdict->item_state), state) == 0;
}

/* A restore gives the amount 0 to a transfer whose amount is unknown. */
static bool lacks_amount(const struct verdict *verdict) {
    return strcmp(buf_text(&verdict->record.amount), "0") == 0;
}

static enum cli_exit fail_without_amount(struct cli *cli, const struct verdict *verdict) {
    return cli_fail(cli, CLI_NO, "add the amount on the bank's statement as --amount",
                    "a restore has lost the amount of %s", verdict->reference);
}

/* Appends the end of the time that both copies have lost, if the transfer may have been paid in it. */
static bool read_gap(const struct verdict *verdict, struct buf *until, struct error *error) {
    struct buf run = BUF_INIT;
    transfer_record_append_run(verdict->reference, &run);
    bool is_ok = periods_read_gap(verdict->db, buf_text(&run), until, error);
    buf_release(&run);
    return is_ok;
}

/* Returns CLI_YES if the record's amount is the one that was sent. After two losses, a redo may have come before or
 * after the payment. A Sender then erases the amount, but a stopped transfer reaches none. */
static enum cli_exit check_recorded_amount(struct cli *cli, const struct verdict *verdict) {
    const struct transfer_record *record = &verdict->record;
    bool was_redone = record->due.size > 0 && strcmp(buf_text(&record->due), buf_text(&record->amount)) != 0;
    struct buf until = BUF_INIT;
    struct error error;
    if (was_redone && !read_gap(verdict, &until, &error))
        return books_fail(cli, &error);
    bool is_unknown = lacks_amount(verdict) || until.size > 0;
    buf_release(&until);
    return is_unknown ? fail_without_amount(cli, verdict) : CLI_YES;
}

/* Stores --sent or --not-sent. */
static enum cli_exit store_answer(struct cli *cli, struct verdict *verdict) {
    struct transfer_record *record = &verdict->record;
    bool is_by_hand = strcmp(buf_text(&record->verdict), "paid_elsewhere") == 0;
    if (is_by_hand && !is(verdict, "sent"))
        return cli_fail(cli, CLI_NO, "give --sent, and what was paid as --amount", "%s was paid by other means",
                        verdict->reference);
    enum cli_exit code = is(verdict, "sent") && verdict->amount == NULL ? check_recorded_amount(cli, verdict) : CLI_YES;
    if (code != CLI_YES)
        return code;
    const struct transfer_answer answer = {.state = verdict->type->to,
                                           .verdict = is_by_hand ? "paid_elsewhere" : verdict->type->name,
                                           .amount =
                                               verdict->amount != NULL ? verdict->amount : buf_text(&record->amount),
                                           .receipt = verdict->receipt,
                                           .detail = is(verdict, "not_sent") ? NOT_SENT_DETAIL : NULL,
                                           .who = buf_text(&verdict->who)};
    struct error error;
    bool is_ok = transfer_record_resolve(verdict->db, verdict->reference, record, &answer, &error) &&
                 transfer_record_read(verdict->db, verdict->reference, record, &error);
    return is_ok ? CLI_YES : fail_in_record(cli, &error);
}

static enum cli_exit fail_as_decided(struct cli *cli, const struct verdict *verdict) {
    const struct buf *state = &verdict->record.state;
    return cli_fail(cli, CLI_NO, "'leasectl stuck --problem transfer_undecided' lists the undecided transfers",
                    "%s is not undecided: its record in this database is %s", verdict->reference,
                    state->size > 0 ? buf_text(state) : "missing");
}

/* The coordinator lists a transfer that was cancelled in an attempt, whose record may have the answer. */
static enum cli_exit follow_record(struct cli *cli, const struct verdict *verdict) {
    bool is_paid = transfer_record_is(&verdict->record, "sent") || transfer_record_is(&verdict->record, "confirmed");
    cli_note(cli, "its record has the answer already; the retry only brings the list up to date");
    enum cli_exit code = retry(cli, verdict);
    return code != CLI_YES || is_paid == is(verdict, "sent") ? code : fail_as_decided(cli, verdict);
}

/* The bank's own refusal leaves the same state as --not-sent. */
static bool is_stored(const struct verdict *verdict) {
    return transfer_record_is(&verdict->record, verdict->type->to) &&
           (!is(verdict, "not_sent") || strcmp(buf_text(&verdict->record.verdict), "not_sent") == 0);
}

/* The operator may have paid by hand meanwhile, so the money leaves only on a separate command. */
static void note_ways_to_pay(struct cli *cli) {
    struct buf name = BUF_INIT;
    text_append_shell_word(&name, cli->arguments.words[0]);
    cli_note(cli, "recorded as not sent; nothing is paid until you run one of these commands");
    cli_note(cli, "to send it under a new key: leasectl retry %s --actor NAME --reason TEXT", buf_text(&name));
    cli_note(cli, "to pay by other means: leasectl transfer resolve %s --paid-elsewhere --actor NAME --reason TEXT",
             buf_text(&name));
    buf_release(&name);
}

/* An undecided record needs no access to the coordinator's database. */
static enum cli_exit decide(struct cli *cli, struct verdict *verdict) {
    const struct transfer_record *record = &verdict->record;
    bool is_repeated = is_stored(verdict);
    struct error error;
    if (!is_repeated && !transfer_record_is(record, "undecided")) {
        if (record->seal.size == 0 || !read_item_state(cli, verdict, &error))
            return fail_as_decided(cli, verdict);
        /* A cancel leaves the record begun, and a dismissal then drops the undecided item. */
        bool is_begun = transfer_record_is(record, "begun");
        if (!item_is(verdict, "undecided") && !(is_begun && item_is(verdict, "dropped")))
            return fail_as_decided(cli, verdict);
        if (!is_begun)
            return verdict->is_stopped ? follow_record(cli, verdict) : fail_as_decided(cli, verdict);
    }
    enum cli_exit code = is_repeated ? CLI_YES : store_answer(cli, verdict);
    if (code != CLI_YES)
        return code;
    if (!is_stored(verdict))
        return fail_as_decided(cli, verdict);
    if (is(verdict, "sent"))
        cli_note(cli, "recorded as sent; the retry only books it, and calls no bank");
    else
        note_ways_to_pay(cli);
    return retry(cli, verdict);
}

/* The application has booked the transfer already. A Sender only reports its amount, and any difference. */
static enum cli_exit answer_for_lost_export(struct cli *cli, struct verdict *verdict) {
    struct buf run = BUF_INIT;
    struct error error;
    transfer_record_append_run(verdict->reference, &run);
    const struct lost_export_answer answer = {.run = buf_text(&run),
                                              .payee = verdict->reference + run.size + 1,
                                              .is_sent = is(verdict, "sent"),
                                              .amount = verdict->amount,
                                              .receipt = verdict->receipt,
                                              .who = buf_text(&verdict->who)};
    bool is_ok = lost_export_answer(verdict->db, &answer, &error) &&
                 transfer_record_enqueue(verdict->db, verdict->kind, verdict->reference, &verdict->record, &error) &&
                 transfer_record_read(verdict->db, verdict->reference, &verdict->record, &error);
    buf_release(&run);
    if (!is_ok)
        return fail_in_record(cli, &error);
    if (lost_export_may_have(&verdict->record))
        return cli_fail(cli, CLI_NO, "add the amount on the bank's statement as --amount",
                        "a redo has changed the amount of %s, and the lost export may be from before or after it",
                        verdict->reference);
    cli_note(cli, answer.is_sent ? "recorded as paid" : "recorded; the next export lists it");
    return CLI_YES;
}

/* Lets a Sender book a payment by hand. The record already keeps it from being sent, so a failure here only delays
 * that. A transfer that is not listed has left the outbox, or is set aside there. */
static void book(struct cli *cli, const struct verdict *verdict) {
    if (verdict->has_item && retry(cli, verdict) != CLI_YES)
        cli_note(cli, "the coordinator has not confirmed that. If 'leasectl stuck' lists the transfer, repeat this "
                      "command, and do not pay a second time");
    bool is_listed = item_is(verdict, "refused") || item_is(verdict, "returned") || item_is(verdict, "undecided") ||
                     item_is(verdict, "failed");
    struct error error;
    if (!is_listed &&
        !transfer_record_enqueue(verdict->db, verdict->kind, verdict->reference, &verdict->record, &error))
        cli_note(cli, "it is not sent, but no worker books it until you repeat this command: %s", error.message);
}

static enum cli_exit fail_as_paid(struct cli *cli, const struct verdict *verdict, const struct buf *state) {
    return cli_fail(cli, CLI_NO, "do not pay it: 'leasectl transfer ls' says more",
                    "%s has been paid, or may have been: it is %s", verdict->reference, buf_text(state));
}

/* Nothing is due yet, so the operator gives the amount, and the name is checked against the job's earlier periods. */
static enum cli_exit check_unreleased(struct cli *cli, struct verdict *verdict) {
    struct error error;
    buf_reset(&verdict->currency);
    if (!itemless_transfer_check(cli, verdict->db, verdict->reference, &verdict->currency, &error))
        return books_fail(cli, &error);
    if (verdict->amount == NULL || *verdict->amount == '-')
        return cli_fail(cli, CLI_USAGE, "give what you pay as --amount", "the period of %s is not released yet",
                        verdict->reference);
    return CLI_YES;
}

/* After the loss of both copies, a record that has no answer of the bank's does not show that the payee is unpaid. */
static enum cli_exit check_gap(struct cli *cli, const struct verdict *verdict) {
    const struct transfer_record *record = &verdict->record;
    bool lacks_answer = record->state.size == 0 || transfer_record_is(record, "unsent") ||
                        transfer_record_is(record, "held") || strcmp(buf_text(&record->verdict), "stopped") == 0;
    if (!lacks_answer || arguments_has(&cli->arguments, "checked"))
        return CLI_YES;
    struct buf until = BUF_INIT;
    struct error error;
    enum cli_exit code = CLI_YES;
    if (!read_gap(verdict, &until, &error))
        code = books_fail(cli, &error);
    else if (until.size > 0)
        code = cli_fail(cli, CLI_NO,
                        "read the bank's statement. If it lacks the payment, repeat this command with --checked. If it "
                        "has the payment, pay nothing. A Sender with find books it, after 'leasectl retry' if it is "
                        "stopped. Without find, add --checked with its --amount and --receipt",
                        "%s may have been paid after the backup, and nothing records what was sent until %s",
                        verdict->reference, buf_text(&until));
    buf_release(&until);
    return code;
}

/* Returns CLI_YES if the bank certainly does not have the transfer. The record's own state decides a race with a
 * Sender. */
static enum cli_exit check_unpaid(struct cli *cli, struct verdict *verdict) {
    const struct transfer_record *record = &verdict->record;
    struct error error;
    if (record->seal.size > 0 && record->due.size == 0)
        return cli_fail(cli, CLI_NO, "'leasectl transfer ls' gives the names of a period's transfers",
                        "no release in this database has %s", verdict->reference);
    if (record->state.size > 0 && !transfer_verdict_takes(verdict->type, buf_text(&record->state)))
        return fail_as_paid(cli, verdict, &record->state);
    if (transfer_state_find(buf_text(&verdict->item_state))->bank == BANK_YES ||
        (item_is(verdict, "undecided") && !verdict->is_stopped))
        return fail_as_paid(cli, verdict, &verdict->item_state); /* A restore has lost its record. */
    if (!books_require_live_outbox(verdict->db, verdict->kind, &error))
        return books_fail(cli, &error);
    enum cli_exit code = record->seal.size > 0 ? CLI_YES : check_unreleased(cli, verdict);
    return code == CLI_YES ? check_gap(cli, verdict) : code;
}

/* Success tells the operator to pay, so it comes exactly when this command has recorded the payment. */
static enum cli_exit pay_elsewhere(struct cli *cli, struct verdict *verdict) {
    struct transfer_record *record = &verdict->record;
    struct error error;
    if (!read_item_state(cli, verdict, &error))
        return cli_fail_with(cli, &error);
    if (!itemless_transfer_ignore_old_release(verdict->db, verdict->reference, record, &error))
        return books_fail(cli, &error);
    if (transfer_record_is_paid_elsewhere(record)) {
        book(cli, verdict);
        return cli_fail(cli, CLI_NO, "pay only if the operator whom 'leasectl books payments' names has not paid",
                        "%s is recorded as paid elsewhere already", verdict->reference);
    }
    enum cli_exit code = check_unpaid(cli, verdict);
    if (code != CLI_YES)
        return code;
    const struct transfer_by_hand payment = {.amount =
                                                 verdict->amount != NULL ? verdict->amount : buf_text(&record->due),
                                             .currency = buf_text(&verdict->currency),
                                             .receipt = verdict->receipt,
                                             .who = buf_text(&verdict->who)};
    bool is_recorded = false;
    if (!transfer_record_pay(verdict->db, verdict->reference, record, &payment, &is_recorded, &error))
        return fail_in_record(cli, &error);
    if (!is_recorded)
        return cli_fail(cli, CLI_NO, "do not pay it yet: repeat this command",
                        "a worker has just changed the record of %s, so nothing was recorded", verdict->reference);
    cli_note(cli, "recorded %s as paid elsewhere; a worker only books it, and no release sends it", payment.amount);
    if (verdict->amount != NULL)
        cli_note(cli, "if the period owes another amount, 'leasectl stuck' reports the difference after its release");
    if (transfer_record_read(verdict->db, verdict->reference, record, &error) &&
        itemless_transfer_ignore_old_release(verdict->db, verdict->reference, record, &error))
        book(cli, verdict);
    else
        cli_note(cli, "no worker books it until you repeat this command: %s", error.message);
    return CLI_YES;
}

/* The retry has no verdict, so it asks for the payment. */
static enum cli_exit accept_account(struct cli *cli, struct verdict *verdict) {
    struct error error;
    if (!transfer_record_accept_account(verdict->db, verdict->reference, buf_text(&verdict->who), &error) ||
        !transfer_record_read(verdict->db, verdict->reference, &verdict->record, &error))
        return fail_in_record(cli, &error);
    if (strcmp(buf_text(&verdict->record.verdict), "new_account") != 0)
        return cli_fail(cli, CLI_NO, "'leasectl stuck --problem transfer_refused' lists those that do",
                        "%s does not wait for the confirmation of an account", verdict->reference);
    cli_note(cli, "recorded, and the retry sends it; %s", buf_text(&verdict->record.detail));
    return word_send_command(cli, LEASE_COMMAND_RETRY, word_compose_who, NULL);
}

/* It names the payment, so that a repetition cannot reopen the next one. */
static enum cli_exit check_return(struct cli *cli, const struct verdict *verdict) {
    const struct transfer_record *record = &verdict->record;
    long present = transfer_record_get_payment(record);
    if (verdict->payment < present)
        return cli_fail(cli, CLI_NO, "if the bank has returned a later one too, give its number as --payment",
                        "payment %" PRId64 " of %s is recorded as returned already", verdict->payment,
                        verdict->reference);
    if (verdict->payment > present || !transfer_verdict_takes(verdict->type, buf_text(&record->state)))
        return cli_fail(cli, CLI_NO,
                        "'leasectl transfer ls' gives each transfer's receipt. If a restore has lost the payment, "
                        "repeat this command once its period is released and a worker has booked it again",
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
    if (transfer_record_is(record, "returned") && item_is(verdict, "undecided"))
        return retry(cli, verdict); /* The retry after the end of a dispute has failed. */
    enum cli_exit code = check_return(cli, verdict);
    if (code != CLI_YES)
        return code;
    const char *receipt =
        record->receipt.size > 0 || verdict->receipt == NULL ? buf_text(&record->receipt) : verdict->receipt;
    const struct transfer_notice notice = {verdict->reference, buf_text(&record->payment), receipt,
                                           verdict->reason,    buf_text(&verdict->who),    verdict->type->to};
    if (!transfer_record_add_notice(verdict->db, &notice, &error) ||
        !transfer_record_enqueue_noticed(verdict->db, verdict->kind, verdict->reference, record, &error))
        return fail_in_record(cli, &error);
    cli_note(cli, "recorded; a worker books the return, and 'leasectl stuck' then lists the transfer as returned");
    bool is_listed = item_is(verdict, "undecided") || item_is(verdict, "failed");
    return is_listed ? retry(cli, verdict) : CLI_YES;
}

/* The record is at the payment after the one that the notice is about. */
static enum cli_exit end_dispute(struct cli *cli, struct verdict *verdict) {
    long noticed = transfer_record_get_payment(&verdict->record) - 1;
    bool is_returned = is(verdict, "returned");
    struct error error;
    if (!transfer_verdict_takes(verdict->type, "disputed") || (is_returned && verdict->payment != noticed)) {
        /* After a cancel, the coordinator may list it without knowing of the dispute. */
        if (read_item_state(cli, verdict, &error) && verdict->is_stopped)
            (void)retry(cli, verdict);
        return cli_fail(
            cli, CLI_NO, "do not pay it yet: 'leasectl stuck --problem transfer_undecided' has the commands",
            "payment %ld of %s was sent, and the notice of its return has another id", noticed, verdict->reference);
    }
    const char *amount = lacks_amount(verdict) ? verdict->amount : buf_text(&verdict->record.amount);
    if (!is_returned && amount == NULL)
        return fail_without_amount(cli, verdict);
    if ((!is_returned && !transfer_record_uphold(verdict->db, verdict->reference, noticed, &error)) ||
        !transfer_record_end_dispute(verdict->db, verdict->reference, is_returned ? NULL : amount,
                                     buf_text(&verdict->who), &error) ||
        !transfer_record_read(verdict->db, verdict->reference, &verdict->record, &error))
        return fail_in_record(cli, &error);
    if (verdict->receipt != NULL)
        cli_note(cli, "--receipt is not stored: payment %ld has the id that the bank gave when it was sent", noticed);
    if (!is_returned)
        return decide(cli, verdict);
    if (strcmp(buf_text(&verdict->record.state), "returned") != 0)
        return fail_as_paid(cli, verdict, &verdict->record.state);
    cli_note(cli, "recorded; the retry sends nothing, and 'leasectl stuck' then lists the transfer as returned");
    return retry(cli, verdict);
}

static enum cli_exit run_resolve(struct cli *cli) {
    struct verdict verdict = {.payment = 1};
    struct error error;
    enum cli_exit code;
    if (!read_verdict(&cli->arguments, &verdict, &error))
        code = cli_fail_usage(cli, &error);
    else if (cli->options.app_database == NULL)
        code = app_db_fail_unnamed(cli);
    else if (!app_db_open(cli->options.app_database, CLI_QUERY_MS, &verdict.db, &error))
        code = app_db_fail(cli, &error);
    else if (!transfer_record_read(verdict.db, verdict.reference, &verdict.record, &error))
        code = fail_in_record(cli, &error);
    else if (strcmp(buf_text(&verdict.record.state), "disputed") == 0)
        code = end_dispute(cli, &verdict);
    else if (lost_export_may_have(&verdict.record) && (is(&verdict, "sent") || is(&verdict, "not_sent")))
        code = answer_for_lost_export(cli, &verdict);
    else
        code = is(&verdict, "paid_elsewhere") ? pay_elsewhere(cli, &verdict)
               : is(&verdict, "new_account")  ? accept_account(cli, &verdict)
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
    .usage = "TRANSFER --sent|--not-sent|--paid-elsewhere|--returned|--new-account --actor NAME --reason TEXT",
    .summary = "settle an undecided transfer, or record a return or a payment by other means",
    .help =
        "It stores your verdict with the transfer's record. Only --new-account sends money. After --not-sent, 'stuck'\n"
        "lists the transfer as refused until you retry it or pay it by other means. A worker books the others.\n"
        "\n"
        "--sent and --not-sent settle an undecided transfer, once you have asked the bank. A retry after a wrong\n"
        "--not-sent pays twice. A request may still be on its way, so first end any worker that was paused, and wait\n"
        "until the bank shows all transfers of that time.\n"
        "\n"
        "--paid-elsewhere takes any transfer that the bank certainly does not have, also before its period's release.\n"
        "Run it first, and pay only if it succeeds. The transfer is then never sent. If --amount is not what is due,\n"
        "the rest is a difference, which 'leasectl books differences' adds to the payee's next period.\n"
        "\n"
        "--new-account sends a transfer whose account has changed since the approval, to the account that was "
        "reported.\n"
        "\n"
        "--returned takes a transfer whose money has come back. 'stuck' reports it until you retry it or pay it by\n"
        "other means. If the bank's reference ends with /payment-2, leave that out of TRANSFER, and add --payment 2.\n"
        "If a notice of a return has another id than the payment, ask the bank, and give --returned or --sent.\n"
        "\n"
        "Exit code 1: the verdict does not fit the transfer's state. Needs the application's database, and\n"
        "write access to the kind's topic.\n",
    .examples =
        "$ leasectl transfer resolve transfers/settlement/royalties/2026-06/17 --sent --actor ann --reason seen\n"
        "  records that the payee 17 has the money\n",
    .options =
        (const struct argument_option[]){
            {"sent", 0, NULL, "the bank has made the transfer"},
            {"not-sent", 0, NULL, "the bank has not made it, and will not"},
            {"paid-elsewhere", 0, NULL, "you pay it by hand"},
            {"checked", 0, NULL, "with --paid-elsewhere, if it asks: you have read the bank's statement"},
            {"new-account", 0, NULL, "the payee has confirmed the changed account"},
            {"returned", 0, NULL, "the bank has returned the money"},
            {"payment", 0, "N", "with --returned: which payment of the transfer (1)"},
            {"receipt", 0, "TEXT", "the bank's id of the payment"},
            {"amount", 0, "NUMBER", "what you pay by hand (what is due), or what a restore has lost"},
            WORD_WHO("recorded with the transfer, and in the journal"),
            WORD_WAIT,
            {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run_resolve,
};

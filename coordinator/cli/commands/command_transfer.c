/* leasectl transfer count, ls and resolve: how a release's transfers stand, and an operator's verdict on one. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/appdb/transfer_record.h"

#include <string.h>

enum { RECEIPT_MAX = 500 }; /* of the column */

static enum cli_exit run_count(struct cli *cli) {
    const struct listing listing = {&report_transfer_counts, "that job has released no such period", NULL};
    char kind[LISTING_NAME_SIZE];
    const char *job;
    struct error error;
    if (!listing_split_lease(cli->arguments.words[0], kind, &job, &error))
        return cli_fail_usage(cli, &error);
    return listing_run(cli, &listing, (const char *const[]){kind, job});
}

/* ---- ls ---- */

struct details {
    struct app_db *db;
    struct transfer_record record;
    struct error error;
    bool has_failed;
};

static const char *text_or_null(const struct buf *text) {
    return text->size > 0 ? text->data : NULL;
}

static void fill_details(void *context, const char **values) {
    struct details *details = context;
    struct transfer_record *record = &details->record;
    details->has_failed =
        details->has_failed ||
        !transfer_record_read(details->db, strchr(values[TRANSFER_ID], '/') + 1, record, &details->error);
    if (details->has_failed)
        return;
    values[TRANSFER_AMOUNT] = text_or_null(&record->due);
    values[TRANSFER_RECEIPT] = text_or_null(&record->receipt);
    values[TRANSFER_DETAIL] = text_or_null(&record->detail);
}

static enum cli_exit run_ls(struct cli *cli) {
    struct details details = {0};
    const struct listing_fill fill = {fill_details, &details};
    char kind[LISTING_NAME_SIZE];
    const char *lease;
    if (!listing_split_lease(cli->arguments.words[0], kind, &lease, &details.error))
        return cli_fail_usage(cli, &details.error);
    if (cli->options.app_database != NULL &&
        !app_db_open(cli->options.app_database, CLI_QUERY_MS, &details.db, &details.error))
        return app_db_fail(cli, &details.error);
    const struct listing listing = {&report_transfers,
                                    "no such transfer has reached the coordinator; see 'leasectl transfer count'",
                                    details.db != NULL ? &fill : NULL};
    enum cli_exit code =
        listing_run(cli, &listing, (const char *const[]){kind, lease, arguments_text(&cli->arguments, "state")});
    app_db_free(details.db);
    transfer_record_release(&details.record);
    return details.has_failed ? app_db_fail(cli, &details.error) : code;
}

/* ---- resolve ---- */

static bool read_verdict(const struct arguments *arguments, struct buf *who, struct error *error) {
    const char *actor, *reason, *receipt = arguments_text(arguments, "receipt");
    if (arguments_has(arguments, "sent") == arguments_has(arguments, "not-sent"))
        return error_set(error, ERROR_REJECT, "usage", "say what the bank shows, with either --sent or --not-sent");
    if (receipt != NULL && (!arguments_has(arguments, "sent") || strlen(receipt) > RECEIPT_MAX))
        return error_set(error, ERROR_REJECT, "usage", "--receipt needs --sent, and has at most %d bytes", RECEIPT_MAX);
    if (!word_check_who(arguments, error) || !word_read_who(arguments, &actor, &reason, error))
        return false;
    buf_appendf(who, "%s: %s", actor, reason);
    return true;
}

/* The verdict is stored first, so the command can be repeated if the retry fails. */
static enum cli_exit resolve(struct cli *cli, struct app_db *db, const char *reference, const char *who) {
    bool was_sent = arguments_has(&cli->arguments, "sent");
    struct transfer_record record = {0};
    struct error error;
    enum cli_exit code;
    if (!transfer_record_resolve(db, reference, was_sent, arguments_text(&cli->arguments, "receipt"), who, &error) ||
        !transfer_record_read(db, reference, &record, &error))
        code = strcmp(error.code, "usage") == 0 ? cli_fail_usage(cli, &error) : app_db_fail(cli, &error);
    else if (strcmp(buf_text(&record.state), was_sent ? "confirmed" : "denied") != 0)
        code = cli_fail(cli, CLI_NO, "'leasectl stuck --problem transfer_undecided' lists the undecided transfers",
                        "%s is not undecided: its record in this database is %s", reference,
                        record.state.size > 0 ? buf_text(&record.state) : "missing");
    else
        code = word_send_command(cli, LEASE_COMMAND_RETRY, word_compose_who, NULL);
    transfer_record_release(&record);
    return code;
}

static enum cli_exit run_resolve(struct cli *cli) {
    struct buf who = BUF_INIT;
    struct app_db *db = NULL;
    char kind[LISTING_NAME_SIZE];
    const char *reference;
    struct error error;
    enum cli_exit code;
    if (!listing_split_lease(cli->arguments.words[0], kind, &reference, &error) ||
        !read_verdict(&cli->arguments, &who, &error))
        code = cli_fail_usage(cli, &error);
    else if (cli->options.app_database == NULL)
        code = cli_fail(cli, CLI_CONFIGURATION, "set --app-database or LEASE_APP_DATABASE",
                        "the transfer's record is in the application's database");
    else if (!app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error))
        code = app_db_fail(cli, &error);
    else
        code = resolve(cli, db, reference, buf_text(&who));
    app_db_free(db);
    buf_release(&who);
    return code;
}

const struct cli_command command_transfer_count = {
    .name = "transfer count",
    .usage = "KIND/JOB[/PERIOD] [--limit N]",
    .summary = "count the transfers of a release's periods, by state",
    .help = "JOB is the release. A payee whose amount is 0 is not counted.\n"
            "\n"
            "  waiting     in the outbox, or in progress\n"
            "  refused     nothing was paid\n"
            "  undecided   the bank may or may not have paid\n"
            "  differs     paid before the period was redone, and another amount is due now\n"
            "  withheld    not sent, because the period is being redone or was closed; its next release sends it\n"
            "  failed      its item died of something else, such as workers that crashed; retry it\n"
            "  dropped     an operator has dismissed or cancelled it\n"
            "  purged      it ended longer ago than its kind's --keep; the table leasehold_transfer still has it\n",
    .examples = "$ leasectl transfer count settlement/transfers/2026-06\n  shows whether June is paid\n",
    .options = (const struct argument_option[]){{"limit", 'n', "N", "maximum number of periods (100)"}, {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run_count,
};

const struct cli_command command_transfer_ls = {
    .name = "transfer ls",
    .usage = "KIND/JOB/PERIOD [--state STATE] [--app-database URL] [--limit N]",
    .summary = "list the transfers of a released period",
    .help = "JOB is the release. Transfers that need an operator come first. Those that are still in the outbox are\n"
            "not listed; 'leasectl transfer count' includes them, and explains the states.\n"
            "With --app-database, it also shows the amount that is due, the receipt, and the bank's last error.\n"
            "Never pay a waiting transfer by hand: it is still sent, and one with a receipt has been paid already.\n",
    .examples = "$ leasectl transfer ls settlement/transfers/2026-06 --state unpaid\n  shows who is not paid yet\n",
    .options =
        (const struct argument_option[]){{"state", 's', "STATE", "only this state; unpaid is any but sent and dropped"},
                                         {"limit", 'n', "N", "maximum number of rows (100)"},
                                         {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run_ls,
};

const struct cli_command command_transfer_resolve = {
    .name = "transfer resolve",
    .usage = "TRANSFER --sent|--not-sent --app-database URL --actor NAME --reason TEXT",
    .summary = "settle an undecided transfer, after you have asked the bank",
    .help =
        "It stores your verdict with the transfer's record, and retries its item. After --sent, a worker records\n"
        "the transfer as sent, and calls no bank. After --not-sent, it sends the transfer under a new key.\n"
        "\n"
        "A wrong --not-sent pays twice. A request may still be on its way, so first end any worker that was paused,\n"
        "and wait until the bank shows all transfers of that time.\n"
        "\n"
        "It prints 'retried' after either verdict.\n"
        "Exit code 1: the transfer is not undecided. Needs write access to the kind's topic.\n",
    .examples =
        "$ leasectl transfer resolve transfers/settlement/royalties/2026-06/17 --sent --actor ann --reason seen\n"
        "  records that the payee 17 has the money\n",
    .options = (const struct argument_option[]){{"sent", 0, NULL, "the bank has made the transfer"},
                                                {"not-sent", 0, NULL, "the bank has not made it, and will not"},
                                                {"receipt", 0, "TEXT", "with --sent: the bank's id of the transfer"},
                                                WORD_WHO("recorded with the transfer, and in the journal"),
                                                WORD_WAIT,
                                                {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run_resolve,
};

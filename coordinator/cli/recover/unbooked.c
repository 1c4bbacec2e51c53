/* See unbooked.h. A Sender without `find` leaves them undecided, because a restore also undoes a `send` that only wrote
 * to the application's database. */
#include "coordinator/cli/recover/unbooked.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/messages/exchange.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

enum { NAME, PAYMENT, AMOUNT, IS_UNDECIDED };
enum { ANSWER_MS = 60000 };

static void keep_name(void *names, const struct app_row *row) {
    json_array_append_new(names, json_string(row->values[0]));
}

static bool read_unbooked(struct recover *recover, const char *kind, struct db_result **ret_rows) {
    json_t *names = memory_or_exit(json_array());
    bool is_ok = app_job_query(recover->db, cli_query("recover/unbooked"), NULL, 0,
                               &(struct app_reader){keep_name, names}, &recover->error);
    char *text = memory_or_exit(json_dumps(names, JSON_COMPACT));
    is_ok = is_ok && recover_query(recover, "recover/sent", (const char *const[]){kind, text, NULL}, ret_rows);
    free(text);
    json_decref(names);
    return is_ok;
}

static bool send_verdict(struct recover *recover, struct exchange *exchange, const char *name,
                         const struct transfer_record *record) {
    struct buf report = BUF_INIT;
    transfer_record_append_report(record, &report);
    json_t *data = json_pack("{s:s,s:s,s:o}", "actor", recover->actor, "reason", recover->reason, "transfer",
                             json_loads(buf_text(&report), 0, NULL));
    char *text = memory_or_exit(json_dumps(data, JSON_COMPACT));
    bool is_ok = exchange_send(exchange, name, text, &recover->error);
    free(text);
    json_decref(data);
    buf_release(&report);
    return is_ok;
}

/* As `leasectl transfer resolve --sent`. The verdict is stored before its retry, so an interrupted run is completed. */
static bool confirm(struct recover *recover, struct exchange *exchange, const struct db_result *rows, size_t row) {
    const char *name = db_text(rows, row, NAME, NULL);
    struct transfer_record record = {0};
    struct buf who = BUF_INIT;
    buf_appendf(&who, "%s: %s", recover->actor, recover->reason);
    bool is_ok = transfer_record_read(recover->db, name, &record, &recover->error);
    bool is_by_hand = strcmp(buf_text(&record.verdict), "paid_elsewhere") == 0;
    const struct transfer_answer answer = {.state = "confirmed",
                                           .verdict = is_by_hand ? "paid_elsewhere" : "sent",
                                           .amount = db_text(rows, row, AMOUNT, NULL),
                                           .who = buf_text(&who)};
    bool is_same_payment = strcmp(buf_text(&record.payment), db_text(rows, row, PAYMENT, NULL)) == 0;
    if (is_ok && is_same_payment && transfer_record_is(&record, "undecided"))
        is_ok = transfer_record_resolve(recover->db, name, &record, &answer, &recover->error) &&
                transfer_record_read(recover->db, name, &record, &recover->error);
    if (is_ok && transfer_record_is(&record, "confirmed"))
        is_ok = send_verdict(recover, exchange, name, &record);
    buf_release(&who);
    transfer_record_release(&record);
    return is_ok;
}

/* The next run finds out from the records whether each retry has worked. */
static bool ignore_result(void *context, const struct document *result, struct error *error) {
    (void)context;
    (void)result;
    (void)error;
    return true;
}

static bool confirm_all(struct recover *recover, const char *kind, const struct db_result *rows) {
    const struct exchange_options options = {
        .kind = kind, .command = LEASE_COMMAND_RETRY, .wait_ms = ANSWER_MS, .on_result = ignore_result};
    struct exchange *exchange = NULL;
    bool is_ok = exchange_open(recover->cli, &options, &exchange, &recover->error);
    for (size_t i = 0; is_ok && i < db_rows(rows); i++)
        is_ok = *db_text(rows, i, IS_UNDECIDED, NULL) == '0' || confirm(recover, exchange, rows, i);
    is_ok = is_ok && exchange_drain(exchange, &recover->error);
    exchange_free(exchange);
    return is_ok;
}

static void print_undecided(struct cli *cli, const struct db_result *rows) {
    static const struct output_column columns[] = {
        {"amount", "AMOUNT", OUTPUT_AMOUNT, OUTPUT_EVERYWHERE},
        {"transfer", "TRANSFER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    };
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    for (size_t i = 0; i < db_rows(rows); i++)
        if (*db_text(rows, i, IS_UNDECIDED, NULL) == '1')
            output_row(&output, (const char *const[]){db_text(rows, i, AMOUNT, NULL), db_text(rows, i, NAME, NULL)});
    output_end(&output);
    fflush(cli->out);
}

bool unbooked_report(struct recover *recover, const char *kind) {
    struct db_result *rows = NULL;
    if (!read_unbooked(recover, kind, &rows))
        return false;
    size_t undecided = 0, unbooked = db_rows(rows);
    for (size_t i = 0; i < unbooked; i++)
        undecided += *db_text(rows, i, IS_UNDECIDED, NULL) == '1';
    bool is_ok = true, waits_for_periods = recover->is_waiting;
    bool confirms = undecided > 0 && arguments_has(&recover->cli->arguments, "confirm-sent") &&
                    recover_step(recover, "confirm %zu transfers as sent", undecided);
    if (confirms) {
        is_ok = confirm_all(recover, kind, rows);
        undecided = 0;
    }
    if (undecided > 0) {
        print_undecided(recover->cli, rows);
        recover_ask(recover,
                    "these %zu transfers were sent after the backup or the replica's last commit, and no find has seen "
                    "them. If the bank has made them all, add --confirm-sent; decide any other first. A payment that "
                    "only wrote to the restored database, or to a batch file that you have not uploaded, was not made",
                    undecided);
    }
    if (unbooked > undecided)
        recover_ask(recover, "%slet the workers book %zu payments again%s", waits_for_periods ? "after that, " : "",
                    unbooked - undecided, confirms ? "" : ". Without a find, they leave them to you");
    db_result_free(rows);
    return is_ok;
}

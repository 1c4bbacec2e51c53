/* See itemless_transfer.h. */
#include "coordinator/cli/books/itemless_transfer.h"

#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/books/books.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/messages/word.h"

#include <ctype.h>
#include <string.h>

/* Whether the name is a later one than `latest`, and differs from it only in its digits. */
static bool may_follow(const char *period, const char *latest) {
    if (strlen(period) != strlen(latest) || strcmp(period, latest) < 0)
        return false;
    for (size_t i = 0; period[i] != '\0'; i++)
        if (period[i] != latest[i] && !(isdigit((unsigned char)period[i]) && isdigit((unsigned char)latest[i])))
            return false;
    return true;
}

static bool check_period(struct books *books, const char *period, struct error *error) {
    struct buf run = BUF_INIT, state = BUF_INIT;
    buf_appendf(&run, "%s/%s", buf_text(&books->job), period);
    bool is_ok = books_read_text(books->db, "books/period", (const char *const[]){buf_text(&run)}, 1, &state, error);
    if (is_ok && state.size == 0 && !may_follow(period, buf_text(&books->latest)))
        is_ok = error_set(error, ERROR_REJECT, "books", "%s has no period %s; its periods are like %s",
                          buf_text(&books->job), period, buf_text(&books->latest));
    buf_release(&run);
    buf_release(&state);
    return is_ok;
}

bool itemless_transfer_check(struct cli *cli, struct app_db *db, const char *reference, struct buf *currency,
                             struct error *error) {
    struct books books = {0};
    struct buf period = BUF_INIT;
    bool is_ok = books_find(db, reference, &books, error);
    if (is_ok && strncmp(reference, buf_text(&books.run), books.run.size) != 0)
        is_ok = error_set(error, ERROR_REJECT, "books", "a transfer is named after the job that seals, here %s",
                          buf_text(&books.job));
    if (is_ok) {
        buf_append(&period, books.period.data, strcspn(books.period.data, "/"));
        const char *key = books.period.data + period.size + 1;
        is_ok = check_period(&books, buf_text(&period), error) && books_check_payee(&books, key, currency, error);
        if (is_ok && document_text(books.plan, "accounts") == NULL)
            cli_note(cli, "the period is not released, so nothing shows whether its seal will spell the payee '%s'",
                     key);
    }
    buf_release(&period);
    books_release(&books);
    return is_ok;
}

bool itemless_transfer_ignore_old_release(struct app_db *db, const char *reference, struct transfer_record *record,
                                          struct error *error) {
    if (record->seal.size == 0 || record->due.size > 0)
        return true;
    struct buf run = BUF_INIT;
    struct document *plan = NULL;
    transfer_record_append_run(reference, &run);
    bool is_ok = books_read_plan(db, buf_text(&run), &plan, error);
    const char *present_seal = document_text(plan, "seal");
    if (is_ok && (present_seal == NULL || strcmp(present_seal, buf_text(&record->seal)) != 0))
        buf_reset(&record->seal);
    document_free(plan);
    buf_release(&run);
    return is_ok;
}

/* ---- cancel and retry ---- */

struct named {
    char kind[LISTING_NAME_SIZE];
    const char *reference;
    struct app_db *db;
    struct transfer_record record;
    struct error error;
};

/* An item that rests until the period's release may count as none. */
static bool lacks_item(struct cli *cli, struct named *named, bool ignores_withheld) {
    struct db *db = NULL;
    struct db_result *rows = NULL;
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, named->kind);
    db_param_text(&params, named->reference);
    bool is_lacking = cli_connect(cli, 0, CLI_QUERY_MS, &db, &named->error) &&
                      db_query_text(db, cli_query("commands/transfer_state"), &params, &rows, &named->error) &&
                      (db_rows(rows) == 0 || (ignores_withheld && strcmp(db_text(rows, 0, 0, NULL), "withheld") == 0));
    db_result_free(rows);
    db_params_release(&params);
    db_free(db);
    return is_lacking;
}

/* After an error, the coordinator answers the command. It refuses a name without an item, so nothing is lost unnoticed.
 */
static bool read_transfer(struct cli *cli, struct named *named) {
    struct books books = {0};
    bool is_transfer = cli->options.app_database != NULL &&
                       listing_split_lease(cli->arguments.words[0], named->kind, &named->reference, &named->error) &&
                       transfer_record_is_name(named->reference) &&
                       app_db_open(cli->options.app_database, CLI_QUERY_MS, &named->db, &named->error) &&
                       books_find(named->db, named->reference, &books, &named->error) &&
                       transfer_record_read(named->db, named->reference, &named->record, &named->error) &&
                       itemless_transfer_ignore_old_release(named->db, named->reference, &named->record, &named->error);
    books_release(&books);
    return is_transfer;
}

/* Any other item may have a retry that has yet to be carried out, and only the coordinator can take that back. */
static bool needs_stop_in_record(struct cli *cli, struct named *named) {
    const struct transfer_record *record = &named->record;
    if (record->seal.size > 0)
        return record->due.size > 0 && record->state.size == 0 && lacks_item(cli, named, false);
    /* The record refuses to stop a payment by hand, where the coordinator would report its item as cancelled. */
    if (transfer_record_is(record, "confirmed"))
        return true;
    bool is_unsent = record->state.size == 0 || transfer_record_is(record, "unsent");
    bool is_stopped = strcmp(buf_text(&record->verdict), "stopped") == 0;
    return (is_unsent || is_stopped) && lacks_item(cli, named, true);
}

static enum cli_exit store_stop(struct cli *cli, struct named *named) {
    const char *actor, *reason;
    if (!word_check_who(&cli->arguments, &named->error) ||
        !word_read_who(&cli->arguments, &actor, &reason, &named->error))
        return cli_fail_usage(cli, &named->error);
    struct buf who = BUF_INIT, currency = BUF_INIT;
    buf_appendf(&who, "%s: %s", actor, reason);
    bool is_ok = (named->record.due.size > 0 ||
                  itemless_transfer_check(cli, named->db, named->reference, &currency, &named->error)) &&
                 transfer_record_stop(named->db, named->reference, &named->record, buf_text(&currency), buf_text(&who),
                                      &named->error) &&
                 transfer_record_read(named->db, named->reference, &named->record, &named->error);
    buf_release(&who);
    buf_release(&currency);
    if (!is_ok)
        return books_fail(cli, &named->error);
    if (strcmp(buf_text(&named->record.verdict), "stopped") != 0)
        return cli_fail(cli, CLI_NO, "'leasectl books payments' says more", "nothing was stopped: its record is %s",
                        buf_text(&named->record.state));
    cli_note(cli, "stopped: no release sends it until you run 'leasectl retry' with its name");
    /* The item gives the coordinator a copy of the stop, which outlasts a restore. */
    if (!transfer_record_enqueue(named->db, named->kind, named->reference, &named->record, &named->error))
        cli_note(cli, "a restore could lose the stop until you repeat this command: %s", named->error.message);
    return CLI_YES;
}

bool itemless_transfer_stop(struct cli *cli, enum cli_exit *ret_code) {
    struct named named = {0};
    bool applies = read_transfer(cli, &named) && needs_stop_in_record(cli, &named);
    if (applies)
        *ret_code = store_stop(cli, &named);
    transfer_record_release(&named.record);
    app_db_free(named.db);
    return applies;
}

bool itemless_transfer_retry(struct cli *cli, enum cli_exit *ret_code) {
    struct named named = {0};
    bool applies = read_transfer(cli, &named) &&
                   (transfer_record_is(&named.record, "refused") || transfer_record_is(&named.record, "returned")) &&
                   lacks_item(cli, &named, false);
    if (applies)
        *ret_code = cli_fail(cli, CLI_NO, "'leasectl recover' brings it back; then repeat this command",
                             "%s is %s, but this installation has no item for it", named.reference,
                             buf_text(&named.record.state));
    transfer_record_release(&named.record);
    app_db_free(named.db);
    return applies;
}

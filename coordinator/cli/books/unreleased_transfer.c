/* See unreleased_transfer.h. */
#include "coordinator/cli/books/unreleased_transfer.h"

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

bool unreleased_transfer_check(struct cli *cli, struct app_db *db, const char *reference, struct buf *currency,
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
            cli_note(cli, "the period is not released, so nothing shows whether its seal will spell the payee '%s'", key);
    }
    buf_release(&period);
    books_release(&books);
    return is_ok;
}

/* ---- a stop ---- */

struct stop {
    char kind[LISTING_NAME_SIZE];
    const char *reference;
    struct app_db *db;
    struct transfer_record record;
    struct error error;
};

static bool lacks_item(struct cli *cli, struct stop *stop) {
    struct db *db = NULL;
    struct db_result *rows = NULL;
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, stop->kind);
    db_param_text(&params, stop->reference);
    bool is_lacking = cli_connect(cli, 0, CLI_QUERY_MS, &db, &stop->error) &&
                      db_query_text(db, cli_query("commands/transfer_state"), &params, &rows, &stop->error) &&
                      db_rows(rows) == 0;
    db_result_free(rows);
    db_params_release(&params);
    db_free(db);
    return is_lacking;
}

/* After an error, the ordinary cancel answers. It fails for a transfer without an item, so no stop is lost unnoticed. */
static bool is_without_item(struct cli *cli, struct stop *stop) {
    struct books books = {0};
    bool is_transfer = cli->options.app_database != NULL &&
                       listing_split_lease(cli->arguments.words[0], stop->kind, &stop->reference, &stop->error) &&
                       transfer_record_is_name(stop->reference) &&
                       app_db_open(cli->options.app_database, CLI_QUERY_MS, &stop->db, &stop->error) &&
                       books_find(stop->db, stop->reference, &books, &stop->error) &&
                       transfer_record_read(stop->db, stop->reference, &stop->record, &stop->error);
    books_release(&books);
    if (!is_transfer)
        return false;
    if (stop->record.seal.size == 0 && stop->record.state.size > 0)
        return true;
    bool may_be_due = stop->record.seal.size == 0 || stop->record.due.size > 0;
    return may_be_due && stop->record.state.size == 0 && lacks_item(cli, stop);
}

static enum cli_exit store_stop(struct cli *cli, struct stop *stop) {
    const char *actor, *reason;
    if (!word_check_who(&cli->arguments, &stop->error) || !word_read_who(&cli->arguments, &actor, &reason, &stop->error))
        return cli_fail_usage(cli, &stop->error);
    struct buf who = BUF_INIT, currency = BUF_INIT;
    buf_appendf(&who, "%s: %s", actor, reason);
    bool is_ok = (stop->record.due.size > 0 ||
                  unreleased_transfer_check(cli, stop->db, stop->reference, &currency, &stop->error)) &&
                 transfer_record_stop(stop->db, stop->reference, &stop->record, buf_text(&currency), buf_text(&who),
                                      &stop->error) &&
                 transfer_record_read(stop->db, stop->reference, &stop->record, &stop->error);
    buf_release(&who);
    buf_release(&currency);
    if (!is_ok)
        return books_fail(cli, &stop->error);
    if (strcmp(buf_text(&stop->record.verdict), "stopped") != 0 && !transfer_record_is(&stop->record, "refused"))
        return cli_fail(cli, CLI_NO, "'leasectl books payments' says more", "nothing was stopped: its record is %s",
                        buf_text(&stop->record.state));
    cli_note(cli, "stopped: no release sends it until you run 'leasectl retry' with its name");
    /* The item gives the coordinator a copy of the stop, which outlasts a restore. */
    if (!transfer_record_enqueue(stop->db, stop->kind, stop->reference, &stop->record, &stop->error))
        cli_note(cli, "a restore could lose the stop until you repeat this command: %s", stop->error.message);
    return CLI_YES;
}

bool unreleased_transfer_stop(struct cli *cli, enum cli_exit *ret_code) {
    struct stop stop = {0};
    bool applies = is_without_item(cli, &stop);
    if (applies)
        *ret_code = store_stop(cli, &stop);
    transfer_record_release(&stop.record);
    app_db_free(stop.db);
    return applies;
}

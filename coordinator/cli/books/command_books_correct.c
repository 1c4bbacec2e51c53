/* leasectl books correct: books an amount that the payee's next period pays or deducts. */
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/books/books.h"
#include "coordinator/cli/books/minor_units.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/word.h"

#include <string.h>

enum { KEY_MAX = 100 };

struct correction {
    const char *payee, *key, *corrects, *actor, *reason;
    struct buf amount;
};

/* Final zeros are dropped, as in the clients, so that a correction does not change the form of the paid amount. */
static void append_amount(const char *text, struct buf *amount) {
    size_t size = strlen(text);
    bool has_point = strchr(text, '.') != NULL;
    while (has_point && text[size - 1] == '0')
        size--;
    buf_append(amount, text, size - (text[size - 1] == '.'));
}

static bool read_correction(const struct arguments *arguments, struct correction *correction, struct error *error) {
    const char *amount = arguments_text(arguments, "amount"), *corrects = arguments_text(arguments, "corrects");
    correction->payee = arguments_text(arguments, "payee");
    correction->key = arguments_text(arguments, "key");
    correction->corrects = corrects != NULL ? corrects : "";
    if (correction->payee == NULL || amount == NULL || correction->key == NULL)
        return error_set(error, ERROR_REJECT, "usage", "give --payee, --amount and --key");
    if (!transfer_record_is_amount(amount))
        return error_set(error, ERROR_REJECT, "usage", "--amount is a number such as 1200.50 or -300, not '%s'",
                         amount);
    if (*correction->key == '\0' || *correction->key == '~' || strlen(correction->key) > KEY_MAX)
        return error_set(error, ERROR_REJECT, "usage", "--key has 1 to %d bytes, and does not begin with ~", KEY_MAX);
    append_amount(amount, &correction->amount);
    return word_check_who(arguments, error) && word_read_who(arguments, &correction->actor, &correction->reason, error);
}

static bool require_finished(struct books *books, const char *period, struct error *error) {
    struct buf run = BUF_INIT;
    struct document *plan = NULL;
    buf_appendf(&run, "%s/%s", buf_text(&books->job), period);
    bool is_ok = books_read_plan(books->db, buf_text(&run), &plan, error) &&
                 (document_has(plan, "since") ||
                  error_set(error, ERROR_REJECT, "books", "%s has not finished, so no correction can make up for it",
                            buf_text(&run)));
    document_free(plan);
    buf_release(&run);
    return is_ok;
}

static bool check(struct books *books, const struct correction *correction, struct error *error) {
    struct buf currency = BUF_INIT;
    bool is_ok = books_check_payee(books, correction->payee, &currency, error) &&
                 minor_units_check(buf_text(&correction->amount), buf_text(&currency), error) &&
                 (*correction->corrects == '\0' || require_finished(books, correction->corrects, error));
    buf_release(&currency);
    return is_ok;
}

static enum cli_exit store(struct cli *cli, struct books *books, const struct correction *correction) {
    char now[TRANSFER_TIME_SIZE];
    const char *amount = buf_text(&correction->amount);
    const char *const values[] = {buf_text(&books->job),
                                  correction->payee,
                                  correction->key,
                                  arguments_has(&cli->arguments, "final") ? "final" : "correction",
                                  amount,
                                  correction->corrects,
                                  correction->reason,
                                  correction->actor,
                                  transfer_record_format_now(now)};
    struct buf stored = BUF_INIT;
    struct error error;
    enum cli_exit code = CLI_YES;
    if (!books_read_text(books->db, "books/correction", values, 3, &stored, &error) ||
        (stored.size == 0 && !app_job_query(books->db, cli_query("books/correct"), values, 9, NULL, &error)))
        code = books_fail(cli, &error);
    else if (stored.size == 0)
        cli_note(cli, "booked %s for '%s'; the next period that is sealed takes it", amount, correction->payee);
    else if (strcmp(stored.data, amount) == 0)
        cli_note(cli, "that correction is booked already, so nothing was added");
    else
        code = cli_fail(cli, CLI_NO, "to change it, book another under a new key",
                        "'%s' has a correction of %s with that key already", correction->payee, stored.data);
    buf_release(&stored);
    return code;
}

static enum cli_exit correct(struct cli *cli, struct books *books) {
    struct correction correction = {0};
    struct error error;
    if (books->period.size > 0)
        return cli_fail(cli, CLI_USAGE, "give KIND/JOB, and the period that it makes up for as --corrects",
                        "a correction is paid with the next period");
    bool is_ok = read_correction(&cli->arguments, &correction, &error) && check(books, &correction, &error);
    enum cli_exit code = is_ok ? store(cli, books, &correction) : books_fail(cli, &error);
    buf_release(&correction.amount);
    return code;
}

static enum cli_exit run(struct cli *cli) {
    return books_run(cli, false, correct);
}

const struct cli_command command_books_correct = {
    .name = "books correct",
    .usage = "KIND/JOB --payee PAYEE --amount NUMBER --key TEXT --actor NAME --reason TEXT",
    .summary = "add an amount to a payee's next period, or deduct it",
    .help =
        "The amount is in the seal's units, so it is net of a tax that the seal deducts. If the payee then owes you\n"
        "money, the debt is carried. A repetition with the same payee and key books nothing.\n"
        "\n"
        "Give --corrects if a redo of that period would compute this amount itself, as after a late sale. The redo\n"
        "then leaves the amount out. Needs the application's database.\n",
    .examples =
        "$ leasectl books correct settlement/royalties --payee 17 --amount -300 --key t-42 --actor ann --reason fee\n"
        "  deducts 300 from the next period of the payee 17\n",
    .options = (const struct argument_option[]){{"payee", 0, "PAYEE", "the payee; with a currency, like 17/USD"},
                                                {"amount", 0, "NUMBER", "negative if the payee has got too much"},
                                                {"key", 0, "TEXT", "your own id of the correction, such as a ticket's"},
                                                {"corrects", 0, "PERIOD", "the finished period that it makes up for"},
                                                {"final", 0, NULL, "pay the balance even if it is below the minimum"},
                                                WORD_WHO("recorded with the correction"),
                                                {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

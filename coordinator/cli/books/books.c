/* See books.h. */
#include "coordinator/cli/books/books.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

enum { PAYEE_BYTES_MAX = 200 };

static void keep_first_value(void *text, const struct app_row *row) {
    buf_append_text(text, row->values[0] != NULL ? row->values[0] : "");
}

bool books_read_text(struct app_db *db, const char *query, const char *const *parameters, size_t count,
                     struct buf *text, struct error *error) {
    return app_job_query(db, cli_query(query), parameters, count, &(struct app_reader){keep_first_value, text}, error);
}

bool books_read_json(struct app_db *db, const char *query, const char *run, struct document **ret_document,
                     struct error *error) {
    struct buf text = BUF_INIT;
    *ret_document = NULL;
    bool is_ok = books_read_text(db, query, &run, 1, &text, error) &&
                 (text.size == 0 || document_parse(text.data, text.size, ret_document, error));
    if (*ret_document == NULL)
        *ret_document = document_new();
    buf_release(&text);
    return is_ok;
}

bool books_read_plan(struct app_db *db, const char *run, struct document **ret_plan, struct error *error) {
    return books_read_json(db, "books/plan", run, ret_plan, error);
}

/* ---- finding the job ---- */

static bool read_first_period(struct books *books, struct error *error) {
    struct document *calendar = NULL;
    bool is_ok = books_read_json(books->db, "books/calendar", buf_text(&books->job), &calendar, error);
    const char *first = document_text(calendar, "first");
    buf_append_text(&books->latest, first != NULL ? first : "");
    document_free(calendar);
    return is_ok;
}

static bool read_latest(struct books *books, struct error *error) {
    struct buf run = BUF_INIT;
    const char *job = buf_text(&books->job);
    document_free(books->plan);
    books->plan = NULL;
    buf_reset(&books->latest);
    bool is_ok = books_read_text(books->db, "books/latest_run", &job, 1, &run, error) &&
                 books_read_plan(books->db, buf_text(&run), &books->plan, error);
    if (is_ok && run.size > 0)
        buf_append_text(&books->latest, run.data + books->job.size + 1);
    else if (is_ok)
        is_ok = read_first_period(books, error);
    buf_release(&run);
    return is_ok;
}

bool books_find(struct app_db *db, const char *name, struct books *books, struct error *error) {
    const char *job = strchr(name, '/');
    books->db = db;
    if (job == NULL)
        return error_set(error, ERROR_REJECT, "usage", "'%s' is no job, whose name is like settlement/royalties", name);
    size_t kind_size = (size_t)(job + 1 - name), job_size = kind_size + strcspn(job + 1, "/");
    buf_append(&books->job, name, job_size);
    buf_append_text(&books->period, name[job_size] != '\0' ? name + job_size + 1 : "");
    if (!read_latest(books, error))
        return false;
    const char *sealed_job = document_is_true(books->plan, "release") ? document_text(books->plan, "after") : NULL;
    if (sealed_job != NULL) {
        buf_reset(&books->job);
        buf_appendf(&books->job, "%.*s%s", (int)kind_size, name, sealed_job);
        if (!read_latest(books, error))
            return false;
    }
    if (books->latest.size == 0 || (document_has(books->plan, "since") && !document_has(books->plan, "sealing")))
        return error_set(error, ERROR_REJECT, "books", "this database has no job %s with a seal; see 'leasectl jobs'",
                         buf_text(&books->job));
    if (books->period.size > 0)
        buf_appendf(&books->run, "%s/%s", buf_text(&books->job), buf_text(&books->period));
    return true;
}

void books_release(struct books *books) {
    buf_release(&books->job);
    buf_release(&books->period);
    buf_release(&books->run);
    buf_release(&books->latest);
    document_free(books->plan);
}

enum cli_exit books_run(struct cli *cli, bool needs_period, books_action *action) {
    struct books books = {0};
    struct app_db *db = NULL;
    struct error error;
    enum cli_exit code;
    if (cli->options.app_database == NULL)
        code = app_db_fail_unnamed(cli);
    else if (!app_db_open(cli->options.app_database, CLI_UNBOUNDED, &db, &error) ||
             !books_find(db, cli->arguments.words[0], &books, &error))
        code = books_fail(cli, &error);
    else if (needs_period && books.period.size == 0)
        code = cli_fail(cli, CLI_USAGE, "give KIND/JOB/PERIOD", "%s names no period", cli->arguments.words[0]);
    else
        code = action(cli, &books);
    books_release(&books);
    app_db_free(db);
    return code;
}

enum cli_exit books_fail(struct cli *cli, const struct error *error) {
    static const char *const outdated[] = {"42P01", "42703", "42S22"};
    if (strcmp(error->code, "books") == 0)
        return cli_fail(cli, CLI_NO, NULL, "%s", error->message);
    if (strcmp(error->code, "usage") == 0)
        return cli_fail_usage(cli, error);
    for (size_t i = 0; i < sizeof outdated / sizeof *outdated; i++)
        if (strcmp(error->code, outdated[i]) == 0 && strstr(error->message, "leasehold_") != NULL)
            return cli_fail(cli, CLI_DATA, "run 'leasectl apply', with [transfers] in the set-up file", "%s",
                            error->message);
    return app_db_fail(cli, error);
}

/* ---- checks ---- */

bool books_read_released(struct books *books, struct document **ret_plan, struct error *error) {
    struct buf released = BUF_INIT;
    const char *run = buf_text(&books->run);
    bool is_ok = books_read_plan(books->db, run, ret_plan, error) &&
                 books_read_text(books->db, "books/released_seal", &run, 1, &released, error);
    const char *seal = document_text(*ret_plan, "seal");
    if (is_ok && seal == NULL)
        is_ok = error_set(error, ERROR_REJECT, "books", "%s has not finished with a seal; see 'leasectl jobs %s'", run,
                          buf_text(&books->job));
    else if (is_ok && strcmp(seal, buf_text(&released)) != 0)
        is_ok = error_set(error, ERROR_REJECT, "books",
                          "the present seal of %s is not released, or it pays nobody. A release needs the approval, "
                          "and an answer to each doubt; see 'leasectl jobs' and 'leasectl stuck'",
                          run);
    buf_release(&released);
    return is_ok;
}

bool books_require_live_outbox(struct app_db *db, const char *kind, struct error *error) {
    const char *sql = app_db_dialect(db) == APP_MYSQL ? "CALL leasehold_lock_sent($1, '[]')"
                                                      : "SELECT lease_outbox.lock_sent($1, '{}')";
    if (app_db_query(db, sql, &kind, 1, NULL, error))
        return true;
    if (strcmp(error->code, "55000") != 0)
        return false;
    return error_set(
        error, ERROR_REJECT, "books",
        "this database is a copy, or was restored, so it may lack payments: follow 'leasectl stuck' first");
}

static bool is_usable_payee(const char *key) {
    size_t size = strlen(key);
    for (const char *at = key; *at != '\0'; at++)
        if ((unsigned char)*at < ' ')
            return false;
    return size > 0 && size <= PAYEE_BYTES_MAX && key[0] != ' ' && key[size - 1] != ' ';
}

/* The class 22 says that the payee does not fit the type of the query's column. */
static bool require_account(const struct books *books, const char *payee, struct error *error) {
    struct buf statement = BUF_INIT, found = BUF_INIT;
    books_append_statement(books->db, cli_query("books/payee"), &payee, 1, books->plan, &statement);
    bool is_ok = app_job_query(books->db, buf_text(&statement), NULL, 0, &(struct app_reader){keep_first_value, &found},
                               error) ||
                 strncmp(error->code, "22", 2) == 0;
    if (is_ok && strcmp(buf_text(&found), payee) != 0)
        is_ok = error_set(error, ERROR_REJECT, "books", "the accounts of %s have no payee '%s'", buf_text(&books->job),
                          payee);
    buf_release(&statement);
    buf_release(&found);
    return is_ok;
}

bool books_check_payee(const struct books *books, const char *key, struct buf *currency, struct error *error) {
    const char *slash = document_text(books->plan, "sealing.currency") != NULL ? strrchr(key, '/') : key + strlen(key);
    if (!is_usable_payee(key))
        return error_set(error, ERROR_REJECT, "usage",
                         "a payee has 1 to %d bytes, no control character, and no space at either end",
                         PAYEE_BYTES_MAX);
    if (slash == NULL)
        return error_set(error, ERROR_REJECT, "books",
                         "the seal of %s names a currency, so write the payee like %s/USD", buf_text(&books->job), key);
    buf_append_text(currency, *slash == '/' ? slash + 1 : "");
    if (document_text(books->plan, "accounts") == NULL)
        return true;
    struct buf payee = BUF_INIT;
    buf_append(&payee, key, (size_t)(slash - key));
    bool is_ok = require_account(books, buf_text(&payee), error);
    buf_release(&payee);
    return is_ok;
}

/* ---- statements ---- */

/* The holes are filled piece by piece, so that no text of the application's is searched for holes or parameters. */
void books_append_statement(struct app_db *db, const char *sql, const char *const *parameters, size_t count,
                            const struct document *plan, struct buf *text) {
    const char *mark = cli_query(app_db_dialect(db) == APP_MYSQL ? "appdb/account_mark_mysql" : "appdb/account_mark");
    struct buf piece = BUF_INIT;
    for (const char *at = sql; *at != '\0';) {
        buf_reset(&piece);
        buf_append(&piece, at, strcspn(at, "{"));
        app_db_append_statement(db, buf_text(&piece), parameters, count, text);
        at += piece.size;
        if (*at == '\0')
            break;
        bool is_mark = strncmp(at, "{mark}", strlen("{mark}")) == 0;
        buf_appendf(text, "%s\n", is_mark ? mark : document_text(plan, "accounts"));
        at = strchr(at, '}') + 1;
    }
    buf_release(&piece);
}

static void print_row(void *output, const struct app_row *row) {
    output_row(output, row->values);
}

bool books_print(struct app_db *db, const struct buf *statement, struct output *output, struct error *error) {
    return app_db_stream(db, buf_text(statement), true, &(struct app_reader){print_row, output}, error);
}

/* leasectl books export: lists a released period's transfers for a batch file, and records that it has.
 *
 * A transfer gets here only through the release and a Sender, which have checked the approval, the holds and the stops.
 */
#include "common/clock.h"
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/books/books.h"
#include "coordinator/cli/books/export_mark.h"
#include "coordinator/cli/books/lost_export.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/word.h"

#include <string.h>

static const struct output_column columns[] = {
    {"reference", "REFERENCE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"payee", "PAYEE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"amount", "AMOUNT", OUTPUT_AMOUNT, OUTPUT_EVERYWHERE},
    {"currency", "CURRENCY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"account", "ACCOUNT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

struct export {
    struct cli *cli;
    struct books *books;
    struct document *plan;
    const char *run;
    struct buf kind; /* of the transfers */
    char new_file[CLOCK_TEXT_SIZE];
    bool is_unprinted;  /* The new file has transfers, which count as paid. */
    bool awaits_answer; /* A lost export may have listed some transfers. */
    struct error error;
};

static bool has_accounts(const struct export *export) {
    return document_text(export->plan, "accounts") != NULL;
}

static bool execute(struct export *export, const char *sql, const char *const *parameters, size_t count) {
    struct buf statement = BUF_INIT;
    books_append_statement(export->books->db, sql, parameters, count, export->plan, &statement);
    bool is_ok = app_job_query(export->books->db, buf_text(&statement), NULL, 0, NULL, &export->error);
    buf_release(&statement);
    return is_ok;
}

static void keep_kind(void *context, const struct app_row *row) {
    struct export *export = context;
    struct document *plan = NULL;
    struct error ignored;
    if (!document_parse(row->values[0], row->sizes[0], &plan, &ignored))
        return;
    const char *prefix = document_text(plan, "transfers.prefix"), *kind = document_text(plan, "transfers.kind");
    size_t size = strlen(export->run);
    bool is_own = prefix != NULL && strncmp(prefix, export->run, size) == 0 && strcmp(prefix + size, "/") == 0;
    if (is_own && kind != NULL && export->kind.size == 0)
        buf_append_text(&export->kind, kind);
    document_free(plan);
}

static bool find_kind(struct export *export) {
    const char *const parameters[] = {export->run, buf_text(&export->books->period)};
    return app_job_query(export->books->db, cli_query("books/export_kind"), parameters, 2,
                         &(struct app_reader){keep_kind, export}, &export->error) &&
           (export->kind.size > 0 ||
            error_set(&export->error, ERROR_REJECT, "books", "the release of %s has not finished yet", export->run));
}

/* Otherwise the file would lack some payees, and the rest would need a second one. */
static bool require_workers_done(struct export *export) {
    struct app_db *db = export->books->db;
    const char *query = app_db_dialect(db) == APP_MYSQL ? "books/export_waiting_mysql" : "books/export_waiting";
    struct buf count = BUF_INIT;
    bool is_ok = books_read_text(db, query, (const char *const[]){export->run, buf_text(&export->kind)}, 2, &count,
                                 &export->error);
    if (is_ok && count.size > 0)
        is_ok = error_set(&export->error, ERROR_REJECT, "books",
                          "nothing was exported, because %s transfers still wait for a worker. Try again in a moment, "
                          "and otherwise see 'leasectl stuck'",
                          count.data);
    buf_release(&count);
    return is_ok;
}

static bool read_who(struct export *export, struct buf *who) {
    const char *actor, *reason;
    if (!word_check_who(&export->cli->arguments, &export->error) ||
        !word_read_who(&export->cli->arguments, &actor, &reason, &export->error))
        return false;
    buf_appendf(who, "%s: %s", actor, reason);
    return true;
}

static bool accept_account(struct export *export, const char *key) {
    if (!has_accounts(export))
        return error_set(&export->error, ERROR_REJECT, "usage", "the seal of %s declares no accounts", export->run);
    struct buf currency = BUF_INIT, payee = BUF_INIT, who = BUF_INIT;
    bool is_ok = read_who(export, &who) && books_check_payee(export->books, key, &currency, &export->error);
    buf_append(&payee, key, strlen(key) - (currency.size > 0 ? currency.size + 1 : 0));
    const char *const parameters[] = {export->run, key, buf_text(&payee), buf_text(&who)};
    is_ok = is_ok && execute(export, cli_query("books/export_new_account"), parameters, 4);
    buf_release(&currency);
    buf_release(&payee);
    buf_release(&who);
    return is_ok;
}

static bool take(struct export *export, const char *file) {
    char now[TRANSFER_TIME_SIZE];
    const char *const parameters[] = {export->run, document_text(export->plan, "seal"), file,
                                      transfer_record_format_now(now)};
    struct buf sql = BUF_INIT;
    buf_appendf(&sql, "%s%s", cli_query("books/export_take"),
                has_accounts(export) ? cli_query("books/export_same_account") : "");
    bool is_ok = execute(export, buf_text(&sql), parameters, 4);
    buf_release(&sql);
    return is_ok;
}

struct changed_page {
    const struct export *export;
    json_t *requests;
    struct buf last; /* the payee of its last row */
};

static void keep_changed(void *context, const struct app_row *row) {
    enum { PAYEE, DUE, CURRENCY };
    struct changed_page *page = context;
    struct transfer_record record = {0};
    struct buf reference = BUF_INIT;
    buf_appendf(&reference, "%s/%s", page->export->run, row->values[PAYEE]);
    buf_append_text(&record.seal, document_text(page->export->plan, "seal"));
    buf_append_text(&record.due, row->values[DUE]);
    buf_append_text(&record.currency, row->values[CURRENCY] != NULL ? row->values[CURRENCY] : "");
    transfer_record_add_request(buf_text(&reference), &record, page->requests);
    buf_reset(&page->last);
    buf_append_text(&page->last, row->values[PAYEE]);
    buf_release(&reference);
    transfer_record_release(&record);
}

/* A Sender reports each amount that changes here, so that the coordinator has it after a restore. */
static bool take_due_amounts(struct export *export) {
    struct app_db *db = export->books->db;
    const char *seal = document_text(export->plan, "seal");
    struct changed_page page = {.export = export, .requests = json_build_array()};
    struct buf after = BUF_INIT;
    bool is_ok = true;
    while (is_ok) {
        is_ok = app_job_query(db, cli_query("books/export_changed"),
                              (const char *const[]){export->run, seal, buf_text(&after)}, 3,
                              &(struct app_reader){keep_changed, &page}, &export->error);
        if (!is_ok || json_array_size(page.requests) == 0)
            break;
        const char *const range[] = {export->run, seal, buf_text(&after), buf_text(&page.last)};
        is_ok = app_job_begin(db, &export->error) &&
                app_db_query(db, cli_query("books/export_take_due"), range, 4, NULL, &export->error) &&
                transfer_record_write_requests(db, buf_text(&export->kind), page.requests, &export->error);
        is_ok = app_job_end(db, is_ok, &export->error);
        json_array_clear(page.requests);
        buf_reset(&after);
        buf_append_text(&after, buf_text(&page.last));
    }
    json_decref(page.requests);
    buf_release(&page.last);
    buf_release(&after);
    return is_ok;
}

/* One transfer passes the outbox again, so that the forwarder writes its next mark at once. */
static bool leave_trace(struct export *export, const char *reference) {
    struct transfer_record record = {0};
    struct app_db *db = export->books->db;
    bool is_ok = transfer_record_read(db, reference, &record, &export->error) &&
                 transfer_record_enqueue(db, buf_text(&export->kind), reference, &record, &export->error);
    transfer_record_release(&record);
    return is_ok;
}

static bool print(struct export *export, const char *file, size_t *ret_count) {
    struct cli *cli = export->cli;
    struct buf sql = BUF_INIT, statement = BUF_INIT;
    struct output output;
    buf_appendf(&sql, "SELECT reference, payee, amount, currency, %s FROM (%s) listed\n%s ORDER BY reference",
                has_accounts(export) ? "marks.number" : "NULL", cli_query("books/export_list"),
                has_accounts(export) ? cli_query("books/export_accounts") : "");
    books_append_statement(export->books->db, buf_text(&sql), (const char *const[]){export->run, file}, 2, export->plan,
                           &statement);
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    bool is_ok = books_print(export->books->db, &statement, &output, &export->error);
    *ret_count = output_end(&output);
    buf_release(&sql);
    buf_release(&statement);
    return is_ok &&
           (fflush(cli->out) == 0 || error_set(&export->error, ERROR_REJECT, "books", "cannot write the list"));
}

static bool note_rest(struct export *export) {
    const char *const parameters[] = {export->run, document_text(export->plan, "seal")};
    struct buf left = BUF_INIT, unpaid = BUF_INIT;
    bool is_ok = books_read_text(export->books->db, "books/export_unpaid", parameters, 2, &unpaid, &export->error) &&
                 books_read_text(export->books->db, "books/export_left", parameters, 1, &left, &export->error);
    if (unpaid.size > 0)
        cli_note(export->cli,
                 "%s further payees are held, stopped or refused; see 'leasectl transfer ls'. A "
                 "later export lists those that go on",
                 unpaid.data);
    if (left.size > 0 && has_accounts(export))
        cli_note(export->cli,
                 "left out because they have no account or it has changed "
                 "since the approval:%s. Once a payee has confirmed it, export again with --new-account PAYEE",
                 left.data);
    json_t *questions = json_build_array();
    is_ok = is_ok && lost_export_read_questions(export->books->db, export->run, questions, &export->error);
    export->awaits_answer = json_array_size(questions) > 0;
    if (export->awaits_answer)
        cli_note(export->cli, "%s", json_string_value(json_array_get(questions, 0)));
    json_decref(questions);
    buf_release(&left);
    buf_release(&unpaid);
    return is_ok;
}

static bool await_mark(struct export *export, enum export_mark wanted) {
    return export_mark_await(export->cli, export->books->db, buf_text(&export->kind), wanted, &export->error);
}

/* The file's name is printed before its lines, so that a list which is lost can be printed again. */
static bool make_file(struct export *export, size_t *ret_count) {
    const char *confirmed = arguments_text(&export->cli->arguments, "new-account");
    const char *file = export->new_file;
    struct buf first = BUF_INIT;
    clock_format(clock_wall_us(), export->new_file);
    bool is_ok = books_read_released(export->books, &export->plan, &export->error) && find_kind(export) &&
                 books_require_live_outbox(export->books->db, buf_text(&export->kind), &export->error) &&
                 require_workers_done(export) && await_mark(export, EXPORT_MARK_ANY) &&
                 (confirmed == NULL || accept_account(export, confirmed)) && take_due_amounts(export) &&
                 take(export, file) &&
                 books_read_text(export->books->db, "books/export_first", (const char *const[]){export->run, file}, 2,
                                 &first, &export->error);
    if (is_ok && first.size > 0) {
        cli_note(export->cli, "these transfers now count as paid. If you lack their list, print it with --file %s",
                 file);
        is_ok =
            leave_trace(export, first.data) && await_mark(export, EXPORT_MARK_NEWER) && print(export, file, ret_count);
        export->is_unprinted = !is_ok;
    }
    buf_release(&first);
    return is_ok && note_rest(export);
}

static enum cli_exit fail_unprinted(struct export *export) {
    struct buf advice = BUF_INIT;
    buf_appendf(&advice,
                "this output is incomplete, and no new export lists these payees. Once the cause is mended, "
                "print the list with --file %s",
                export->new_file);
    enum cli_exit code = cli_fail(export->cli, CLI_TEMPORARY, buf_text(&advice), "%s", export->error.message);
    buf_release(&advice);
    return code;
}

static bool has_lost_export(struct export *export, bool *ret_has_any) {
    json_t *questions = json_build_array();
    bool is_ok = lost_export_read_questions(export->books->db, export->run, questions, &export->error);
    *ret_has_any = json_array_size(questions) > 0;
    json_decref(questions);
    return is_ok;
}

/* Until the period is released, nothing shows which amounts a lost redo has changed. */
static enum cli_exit answer_for_lost_export(struct export *export, bool is_sent) {
    struct cli *cli = export->cli;
    struct buf who = BUF_INIT;
    bool had_any = false, has_rest = false;
    bool is_ok = read_who(export, &who) && has_lost_export(export, &had_any) &&
                 (!is_sent || books_read_released(export->books, &export->plan, &export->error));
    const struct lost_export_answer answer = {.run = export->run, .is_sent = is_sent, .who = buf_text(&who)};
    is_ok =
        is_ok && lost_export_answer(export->books->db, &answer, &export->error) && has_lost_export(export, &has_rest);
    buf_release(&who);
    document_free(export->plan);
    if (!is_ok)
        return books_fail(cli, &export->error);
    if (!had_any)
        return cli_fail(cli, CLI_NO, "'leasectl stuck --problem transfer_undecided' lists other open questions",
                        "no transfer of %s waits for an answer about a lost export", export->run);
    if (has_rest)
        return cli_fail(cli, CLI_NO,
                        "'leasectl books payments' still shows those as unknown. Give each its amount on the bank's "
                        "statement, with 'leasectl transfer resolve --sent --amount', or give it --not-sent",
                        "recorded, except for the transfers whose amount a redo has changed");
    cli_note(cli, is_sent ? "recorded as paid; to print them, give --file restored"
                          : "recorded; the next export lists them");
    return CLI_YES;
}

static enum cli_exit act(struct cli *cli, struct books *books) {
    const char *file = arguments_text(&cli->arguments, "file");
    bool is_sent = arguments_has(&cli->arguments, "sent"), is_unsent = arguments_has(&cli->arguments, "not-sent");
    struct export export = {.cli = cli, .books = books, .run = buf_text(&books->run)};
    size_t count = 0;
    if (is_sent + is_unsent + (file != NULL) + arguments_has(&cli->arguments, "new-account") > 1)
        return cli_fail(cli, CLI_USAGE, NULL, "give at most one of --file, --new-account, --sent and --not-sent");
    if (is_sent || is_unsent)
        return answer_for_lost_export(&export, is_sent);
    if (file == NULL && output_is_table(cli->format))
        return cli_fail(cli, CLI_USAGE, "add -o tsv or -o json. To only look, use 'leasectl books payments'",
                        "an export counts its transfers as paid, so it needs the format of a file");
    app_db_avoid_nested_loops(books->db);
    bool is_ok = file == NULL ? make_file(&export, &count)
                              : books_read_plan(books->db, export.run, &export.plan, &export.error) &&
                                    print(&export, file, &count);
    if (is_ok && file != NULL && count > 0)
        cli_note(cli, "this is an earlier file, so upload it only if the bank does not have it");
    document_free(export.plan);
    buf_release(&export.kind);
    if (export.is_unprinted)
        return fail_unprinted(&export);
    if (!is_ok)
        return books_fail(cli, &export.error);
    if (count == 0 && export.awaits_answer)
        return cli_fail(cli, CLI_NO, NULL, "nothing was exported");
    if (count == 0)
        return cli_fail(cli, CLI_NO,
                        "to print an earlier file, give --file with its receipt in 'leasectl books payments'",
                        file != NULL ? "that file has no transfer" : "no transfer waits for a batch file");
    return CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    return books_run(cli, true, act);
}

const struct cli_command command_books_export = {
    .name = "books export",
    .usage = "KIND/JOB/PERIOD -o tsv|json [--file NAME] | KIND/JOB/PERIOD --sent|--not-sent",
    .summary = "list a released period's transfers for a batch file, each of them once",
    .help =
        "It lists the transfers that a Sender for batch files has passed, and records them as paid. So it needs the\n"
        "approval and the release, and a second export lists only those that were held or have been retried since.\n"
        "If the seal declares accounts, each line has one, and an account that has changed is left out.\n"
        "\n"
        "After a restore, a lost export may have listed the transfers that waited for a file in the backup. No export\n"
        "lists them until you have read the bank's statement, and given --sent or --not-sent. Both only record that.\n"
        "\n"
        "Exit code 1: the period is not released, its workers are not done, or nothing is left to list.\n"
        "Needs the application's database. A new file also needs Leasehold's, and a running forwarder.\n",
    .examples = "$ leasectl books export settlement/royalties/2026-06 -o tsv\n  prints June's file for the bank\n",
    .options =
        (const struct argument_option[]){
            {"file", 0, "NAME", "print an earlier file again, and record nothing"},
            {"new-account", 0, "PAYEE", "this payee has confirmed the changed account"},
            {"sent", 0, NULL, "after a restore: the bank has the transfers of the lost export"},
            {"not-sent", 0, NULL, "after a restore: it has none of them, and will not get them"},
            {"actor", 0, "NAME", "the operator's name; required with the last three options"},
            {"reason", 0, "TEXT", "recorded with the payments; required with them too"},
            {0}},
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

/* The last stage of `leasectl recover`: the periods and transfers that follow from a repair. */
#include "coordinator/cli/books/lost_export.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/cli/lost/periods.h"
#include "coordinator/cli/recover/recover.h"
#include "coordinator/cli/recover/unbooked.h"
#include "coordinator/report/text.h"

static bool compare(struct recover *recover, const char *run, struct db_result **ret_rows) {
    struct period_records records = {0};
    struct buf kinds = BUF_INIT;
    json_t *names = json_build_array();
    for (size_t i = 0; i < recover->file.count; i++)
        if (recover->file.sections[i].type == SETUP_TRANSFERS)
            json_build_add_text(names, recover->file.sections[i].name);
    json_build_finish(names, &kinds);
    bool is_ok = period_records_read(recover->db, run, &records, &recover->error) &&
                 periods_compare(recover->coordinator, &records, buf_text(&kinds), run, ret_rows, &recover->error);
    buf_release(&kinds);
    period_records_release(&records);
    return is_ok;
}

/* Without an outbox, nothing tells a restored database from a copy. Without a seal, the job's own code may have paid.
 */
static bool is_safe_to_repeat(const struct recover *recover, const struct db_result *rows, size_t row) {
    return period_has(rows, row, PERIOD_IS_SEALED, "1") && setup_file_find(&recover->file, SETUP_TRANSFERS) != NULL;
}

static void ask_to_start_over(struct recover *recover, const char *run) {
    struct buf word = BUF_INIT;
    text_append_shell_word(&word, run);
    recover_ask(recover,
                "the database lacks the result of %s. If its job does nothing outside that database, run 'leasectl "
                "start-over %s --discard --actor NAME --reason TEXT'",
                run, buf_text(&word));
    buf_release(&word);
}

/* The period is compared once more, because it may have finished between the readings of the two databases. Its seal
 * says more than a comparison of its rates would. */
static enum cli_exit start_over(struct recover *recover, const char *run) {
    struct db_result *row = NULL;
    if (!compare(recover, run, &row))
        return recover_fail(recover);
    if (period_has(row, 0, PERIOD_VERDICT, "lost") && recover_step(recover, "start %s over", run)) {
        struct call call = {.command = &command_start_over, .is_quiet = true};
        call_add_option(&call, "discard", NULL);
        if (period_has(row, 0, PERIOD_IS_FINISHED, "1"))
            call_add_option(&call, "new-rates", NULL);
        call_add_option(&call, "despite", db_text(row, 0, PERIOD_RELEASES, NULL));
        recover_sign(recover, &call);
        if (recover_try(recover, &call, run) != CLI_YES)
            recover_ask(recover, "run 'leasectl start-over' yourself: %s", buf_text(&call.failure));
        call_release(&call);
    }
    db_result_free(row);
    return CLI_YES;
}

static enum cli_exit start_lost_periods_over(struct recover *recover) {
    struct db_result *rows = NULL;
    enum cli_exit code = compare(recover, NULL, &rows) ? CLI_YES : recover_fail(recover);
    for (size_t i = 0; code == CLI_YES && i < db_rows(rows); i++) {
        const char *run = db_text(rows, i, PERIOD_RUN, NULL);
        if (!period_has(rows, i, PERIOD_VERDICT, "lost"))
            continue;
        if (recover->has_repaired && period_has(rows, i, PERIOD_SEAL, ""))
            cli_note(recover->cli, "the backup lacks %s", run);
        else if (recover->has_repaired)
            cli_note(recover->cli, "the backup lacks the last result of %s: %s", run,
                     db_text(rows, i, PERIOD_FORMER, NULL));
        else if (is_safe_to_repeat(recover, rows, i))
            code = start_over(recover, run);
        else
            ask_to_start_over(recover, run);
    }
    db_result_free(rows);
    return code;
}

/* A period with a successor takes no new credit, so a start-over would not bring a lost correction back. */
static bool ask_about_other_amounts(struct recover *recover, const char *run) {
    bool has_successor = false;
    if (!periods_has_successor(recover->db, run, &has_successor, &recover->error))
        return false;
    const char *remedy =
        has_successor
            ? "If a sale or a rate is missing, enter it and start the period over. If it lacks only corrections, "
              "dismiss the doubt, because it can take none since a later period is computed. After its release, "
              "book those corrections and also its differences, which offset each other"
            : "First answer the earlier periods, and book any differences that 'stuck' reports for them. Enter what "
              "the payees lack besides, such as a sale or a correction, and start the period over";
    recover_ask(recover,
                "%s has other amounts than before the restore: answer its doubt in 'leasectl stuck', which names the "
                "payees. %s",
                run, remedy);
    return true;
}

static bool read_may_be_paid(struct recover *recover, json_t **ret_runs) {
    struct db_result *row = NULL;
    if (!recover_query(recover, "recover/may_be_paid", (const char *const[]){NULL}, &row))
        return false;
    *ret_runs = memory_or_exit(json_loads(db_text(row, 0, 0, NULL), 0, NULL));
    db_result_free(row);
    return true;
}

static enum cli_exit report_periods(struct recover *recover) {
    struct db_result *rows = NULL;
    json_t *may_be_paid = NULL;
    bool is_ok = compare(recover, NULL, &rows) && read_may_be_paid(recover, &may_be_paid);
    for (size_t i = 0; is_ok && i < db_rows(rows); i++) {
        const char *run = db_text(rows, i, PERIOD_RUN, NULL);
        if (period_has(rows, i, PERIOD_VERDICT, "unfinished"))
            recover_ask(recover, "let the job compute %s again", run);
        else if (period_has(rows, i, PERIOD_VERDICT, "doubted"))
            is_ok = ask_about_other_amounts(recover, run);
        else if (period_has(rows, i, PERIOD_VERDICT, "unreleased"))
            recover_ask(recover,
                        "have %s approved again if need be, and let its release run. It pays nobody twice. If it "
                        "waits, 'leasectl stuck' says why",
                        run);
        else if (json_object_get(may_be_paid, run) != NULL)
            recover_ask(recover,
                        "%s may have been paid after the backup: answer that if 'leasectl stuck' lists it, have the "
                        "period approved again if need be, and wait for its release",
                        run);
    }
    json_decref(may_be_paid);
    db_result_free(rows);
    return is_ok ? CLI_YES : recover_fail(recover);
}

/* A lost period sends nothing until it has its seal again, so the other transfers need not wait for it. */
static enum cli_exit resume(struct recover *recover, const char *kind) {
    enum { IS_PAUSED_FOR_RECOVERY, IS_PAUSED };
    struct db_result *row = NULL;
    if (!recover_query(recover, "recover/kind", (const char *const[]){kind, NULL}, &row))
        return recover_fail(recover);
    bool is_ours = db_rows(row) > 0 && *db_text(row, 0, IS_PAUSED_FOR_RECOVERY, NULL) == '1';
    if (!is_ours && db_rows(row) > 0 && *db_text(row, 0, IS_PAUSED, NULL) == '1')
        cli_note(recover->cli, "an operator has paused %s, and it stays so until 'leasectl resume %s'", kind, kind);
    db_result_free(row);
    if (!is_ours || !recover_step(recover, "resume %s", kind))
        return CLI_YES;
    struct call call = {.command = &command_resume, .is_quiet = true};
    recover_sign(recover, &call);
    return recover_call(recover, &call, kind);
}

static enum cli_exit ask_about_exports(struct recover *recover) {
    json_t *questions = json_build_array();
    bool is_ok = lost_export_read_questions(recover->db, "", questions, &recover->error);
    for (size_t i = 0; is_ok && i < json_array_size(questions); i++)
        recover_ask(recover, "%s", json_string_value(json_array_get(questions, i)));
    json_decref(questions);
    return is_ok ? CLI_YES : recover_fail(recover);
}

enum cli_exit recover_payments(struct recover *recover) {
    enum cli_exit code = start_lost_periods_over(recover);
    if (recover->has_repaired)
        return code;
    for (size_t i = 0; code == CLI_YES && i < recover->file.count; i++)
        if (setup_section_is_queue(&recover->file.sections[i]))
            code = resume(recover, recover->file.sections[i].name);
    if (code == CLI_YES)
        code = report_periods(recover);
    for (size_t i = 0; code == CLI_YES && i < recover->file.count; i++) {
        const struct setup_section *queue = &recover->file.sections[i];
        if (queue->type == SETUP_TRANSFERS && !unbooked_report(recover, queue->name))
            code = recover_fail(recover);
    }
    if (code == CLI_YES && setup_file_find(&recover->file, SETUP_TRANSFERS) != NULL)
        code = ask_about_exports(recover);
    return code;
}

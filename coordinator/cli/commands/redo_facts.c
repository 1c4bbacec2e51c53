/* See redo_facts.h. */
#include "coordinator/cli/commands/redo_facts.h"

#include "common/json_text.h"
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/compose/document.h"

#include <string.h>

enum { LATER_NAMED_MAX = 12 };

static bool ask_coordinator(struct cli *cli, const char *run, struct redo_facts *facts, struct error *error) {
    struct db *db = NULL;
    struct db_result *rows = NULL;
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, run);
    bool is_ok = cli_connect(cli, 0, CLI_QUERY_MS, &db, error) &&
                 db_query_text(db, cli_query("commands/redo_facts"), &params, &rows, error);
    if (is_ok) {
        facts->is_corrected = strcmp(db_text(rows, 0, 0, NULL), "1") == 0;
        facts->is_edited = strcmp(db_text(rows, 0, 1, NULL), "1") == 0;
    }
    db_result_free(rows);
    db_params_release(&params);
    db_free(db);
    return is_ok;
}

/* A client of 0.8.0 or earlier has recorded a late change only by replacing a digest that the basis still has. */
static bool has_replaced_digest(const char *plan, const char *basis) {
    struct json_member watched, member;
    if (!json_text_find_member(plan, strlen(plan), "watched", &watched))
        return false;
    size_t position = 0;
    while (json_text_next_member(watched.value, watched.value_size, &position, &member)) {
        if (member.value[0] == '"' && memmem(basis, strlen(basis), member.value + 1, member.value_size - 2) == NULL)
            return true;
    }
    return false;
}

/* The plan knows of an answer that an earlier installation's coordinator has taken. */
static void read_plan(void *context, const struct app_row *row) {
    struct redo_facts *facts = context;
    struct document *plan = NULL;
    struct error unread; /* A plan that is no JSON has no facts. */
    if (!document_parse(row->values[0], row->sizes[0], &plan, &unread))
        return;
    facts->is_corrected |= document_is_true(plan, "late.corrected");
    facts->is_corrected |= !document_has(plan, "late") && has_replaced_digest(row->values[0], row->values[1]);
    facts->has_finished = true;
    const char *doubt = NULL;
    for (size_t i = 0; (doubt = document_text_at(plan, "doubts", i)) != NULL; i++)
        facts->has_redo_doubt |= strstr(doubt, " [redo_") != NULL || strstr(doubt, " [restore_differs]") != NULL;
    const char *start = document_text(plan, "start");
    snprintf(facts->start, sizeof facts->start, "%s", start != NULL ? start : "");
    document_free(plan);
}

/* A note has a row of its own, so that it outlasts each redo. */
static void append_note_name(struct buf *out, const char *run, const char *label) {
    const char *name = strchr(run, '/');
    buf_appendf(out, "%.*s/~%s%s", (int)(name - run), run, label, name);
}

/* A redo with a doubt of its own does not replace the result that it was compared with. */
static bool keep_former_result(struct app_db *db, const char *run, const struct redo_facts *facts,
                               struct error *error) {
    bool is_baseline = facts->has_finished && !facts->has_redo_doubt;
    if (!facts->wants_new_rates && !is_baseline)
        return true;
    struct buf note = BUF_INIT;
    append_note_name(&note, run, "former");
    const char *const values[] = {buf_text(&note), run};
    bool is_ok =
        app_job_query(db, cli_query("appdb/job_delete"), (const char *const[]){values[0], "0"}, 2, NULL, error);
    if (is_ok && !facts->wants_new_rates)
        is_ok = app_job_query(db, cli_query("appdb/job_keep_former"), values, 2, NULL, error);
    buf_release(&note);
    return is_ok;
}

static bool keep_note(struct app_db *db, const char *run, struct redo_facts *facts, struct error *error) {
    struct buf note = BUF_INIT;
    append_note_name(&note, run, "corrected");
    const char *key = buf_text(&note);
    bool has_note = false;
    bool is_ok = app_job_query(db, cli_query("appdb/job_record"), &key, 1,
                               &(struct app_reader){app_db_note_row, &has_note}, error);
    if (is_ok && facts->is_corrected && !has_note)
        is_ok = app_job_query(db, cli_query("appdb/job_insert_note"), &key, 1, NULL, error);
    facts->is_corrected |= has_note;
    buf_release(&note);
    return is_ok;
}

bool redo_facts_record(struct cli *cli, struct app_db *record_db, const char *run, struct redo_facts *ret_facts,
                       struct error *error) {
    ret_facts->wants_new_rates = arguments_has(&cli->arguments, "new-rates");
    if (!ask_coordinator(cli, run, ret_facts, error))
        return false;
    if (record_db == NULL)
        return true;
    const struct app_reader reader = {read_plan, ret_facts};
    return app_job_query(record_db, cli_query("appdb/job_plan"), &run, 1, &reader, error) &&
           keep_note(record_db, run, ret_facts, error) && keep_former_result(record_db, run, ret_facts, error);
}

struct later_periods {
    struct buf names; /* the first of them, each after a comma and a space */
    size_t count;
};

static void note_later(void *context, const char *period) {
    struct later_periods *later = context;
    if (++later->count <= LATER_NAMED_MAX)
        buf_appendf(&later->names, ", %s", period);
}

static void tell_later_periods(struct cli *cli, struct app_db *db, const char *run, const char *start) {
    struct later_periods later = {.names = BUF_INIT};
    struct error error;
    if (!app_job_find_later(db, run, start, note_later, &later, &error))
        cli_note(cli, "cannot list the later periods, which may have built on it: %s", error.message);
    else if (later.count > 0)
        cli_note(
            cli,
            "%zu later period%s may have built on its old output: %s%s. That matters only if your own code "
            "carries amounts forward, which then leave twice if this period now pays them too. In that case, start "
            "the next period over as well if none of its money has left, and otherwise book corrections",
            later.count, later.count == 1 ? "" : "s", buf_text(&later.names) + strlen(", "),
            later.count > LATER_NAMED_MAX ? " and more" : "");
    buf_release(&later.names);
}

void redo_facts_tell(struct cli *cli, struct app_db *record_db, const char *run, const struct redo_facts *facts) {
    if (facts->is_corrected)
        cli_note(cli, "a correction may have made up for a change of this period, and the redo counts that change too. "
                      "It leaves the correction out only if that names the period in Leasehold's books: see 'leasectl "
                      "explain redo_pays_corrected'");
    if (facts->is_edited)
        cli_note(cli, "the redo discards each edit of the sealed rows. A refund that only those rows show is paid out, "
                      "unless you book it as a correction: see 'leasectl explain payouts_edited'");
    if (record_db != NULL)
        tell_later_periods(cli, record_db, run, facts->start);
}

/* See periods.h. */
#include "coordinator/cli/lost/periods.h"

#include "common/clock.h"
#include "common/rfc3339.h"
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/books/books.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/json_build.h"

#include <stdlib.h>
#include <string.h>

/* ---- the records ---- */

/* A release's plan has the prefix KIND/JOB/PERIOD/ of its transfers. */
static void keep_kind_of_transfers(struct period_records *records, json_t *plan) {
    const char *kind = NULL, *prefix = NULL;
    if (json_unpack(plan, "{s:{s:s,s:s}}", "transfers", "kind", &kind, "prefix", &prefix) != 0)
        return;
    const char *job = strchr(prefix, '/'), *period = job != NULL ? strchr(job + 1, '/') : NULL;
    if (period != NULL)
        json_object_setn_new(records->kinds_by_job, prefix, (size_t)(period - prefix), json_string(kind));
}

static void keep_record(void *context, const struct app_row *row) {
    enum { RUN, STATE, FENCE, PLAN, IS_RELEASED };
    struct period_records *records = context;
    const char *const *values = row->values;
    json_t *plan = json_loads(values[PLAN], 0, NULL);
    const char *seal = json_string_value(json_object_get(plan, "seal"));
    json_object_set_new(records->by_run, values[RUN],
                        json_pack("{s:s,s:s,s:I,s:s*}", "run", values[RUN], "state", values[STATE], "fence",
                                  (json_int_t)strtoll(values[FENCE], NULL, 10), "seal", seal));
    keep_kind_of_transfers(records, plan);
    if (seal != NULL && strcmp(values[STATE], "finished") == 0 && *values[IS_RELEASED] == '0')
        json_object_set(records->unreleased, values[RUN], plan);
    json_decref(plan);
}

bool period_records_read(struct app_db *db, const char *run, struct period_records *records, struct error *error) {
    period_records_release(records);
    records->by_run = memory_or_exit(json_object());
    records->kinds_by_job = memory_or_exit(json_object());
    records->unreleased = memory_or_exit(json_object());
    return app_job_query(db, cli_query("lost/records"), (const char *const[]){run != NULL ? run : ""}, 1,
                         &(struct app_reader){keep_record, records}, error) ||
           strcmp(error->code, "42P01") == 0;
}

void period_records_release(struct period_records *records) {
    json_decref(records->by_run);
    json_decref(records->kinds_by_job);
    json_decref(records->unreleased);
    *records = (struct period_records){0};
}

bool period_records_sends_to(const struct period_records *records, const char *kind) {
    const char *job;
    json_t *its_kind;
    json_object_foreach (records->kinds_by_job, job, its_kind) {
        if (strcmp(json_string_value(its_kind), kind) == 0)
            return true;
    }
    return false;
}

/* ---- the comparison ---- */

bool periods_compare(struct db *coordinator, const struct period_records *records, const char *kinds, const char *run,
                     struct db_result **ret_rows, struct error *error) {
    static const char sql[] =
        "SELECT run, coalesce(verdict, ''), is_sealed::int, is_finished::int, coalesce(seal, ''), "
        "former, coalesce(releases, '') "
        "FROM lease.compare_periods($1::text::json, $2::text::json, nullif($3::text, ''))";
    json_t *list = memory_or_exit(json_array()), *record;
    const char *name;
    json_object_foreach (records->by_run, name, record) {
        json_array_append(list, record);
    }
    char *text = memory_or_exit(json_dumps(list, JSON_COMPACT));
    bool is_ok = setup_query(coordinator, sql, (const char *const[]){text, kinds, run != NULL ? run : "", NULL},
                             ret_rows, error);
    free(text);
    json_decref(list);
    return is_ok;
}

bool period_has(const struct db_result *rows, size_t row, size_t column, const char *text) {
    return strcmp(db_text(rows, row, column, NULL), text) == 0;
}

bool periods_has_successor(struct app_db *db, const char *run, bool *ret_has_successor, struct error *error) {
    const char *job = strchr(run, '/'), *period = strchr(job + 1, '/');
    struct buf books_run = BUF_INIT;
    struct document *books = NULL, *plan = NULL;
    buf_appendf(&books_run, "%.*s/~books%.*s", (int)(job - run), run, (int)(period - job), job);
    bool is_ok = books_read_plan(db, buf_text(&books_run), &books, error) && books_read_plan(db, run, &plan, error);
    const char *last_period = document_text(books, "last");
    *ret_has_successor =
        is_ok && document_is_true(plan, "statement") && last_period != NULL && strcmp(last_period, period + 1) != 0;
    document_free(books);
    document_free(plan);
    buf_release(&books_run);
    return is_ok;
}

/* The period may get the backup's seal again, so its release is taken back too. The record keeps its fence, so that the
 * period counts as lost until it has been started over. */
static bool withdraw(struct app_db *db, json_t *record, struct error *error) {
    const char *run = json_string_value(json_object_get(record, "run"));
    return (app_job_query(db, cli_query("lost/withdraw_due"), &run, 1, NULL, error) ||
            strcmp(error->code, "42P01") == 0) &&
           app_job_mark_mixed(db, run, true, json_integer_value(json_object_get(record, "fence")), error);
}

bool periods_withdraw_lost(struct db *coordinator, struct app_db *db, const char *kind, json_t *intact,
                           struct error *error) {
    struct period_records records = {0};
    struct db_result *rows = NULL;
    struct buf kinds = BUF_INIT;
    json_build_finish(json_pack("[s]", kind), &kinds);
    bool is_ok = period_records_read(db, NULL, &records, error) &&
                 periods_compare(coordinator, &records, buf_text(&kinds), NULL, &rows, error);
    for (size_t i = 0; is_ok && i < db_rows(rows); i++) {
        const char *run = db_text(rows, i, PERIOD_RUN, NULL);
        json_t *record = json_object_get(records.by_run, run);
        if (json_object_get(record, "seal") == NULL)
            continue;
        if (period_has(rows, i, PERIOD_VERDICT, "lost"))
            is_ok = withdraw(db, record, error);
        else
            json_object_set_new(intact, run, json_true());
    }
    buf_release(&kinds);
    db_result_free(rows);
    period_records_release(&records);
    return is_ok;
}

/* ---- notes for the clients ---- */

/* An interruption must not leave the database without its earlier note. This takes the reference to `members`. */
static bool write_note(struct app_db *db, const char *name, json_t *members, struct error *error) {
    char *text = memory_or_exit(json_dumps(members, JSON_COMPACT));
    bool exists = false;
    bool is_ok = app_job_query(db, cli_query("appdb/job_record"), &name, 1,
                               &(struct app_reader){app_db_note_row, &exists}, error) &&
                 app_job_query(db, cli_query(exists ? "lost/note_replace" : "lost/note_add"),
                               (const char *const[]){name, text}, 2, NULL, error);
    free(text);
    json_decref(members);
    return is_ok;
}

static bool update_note(struct app_db *db, const char *run, const struct db_result *period, struct error *error) {
    const char *name = strchr(run, '/');
    struct buf note = BUF_INIT;
    buf_appendf(&note, "%.*s/~lost%s", (int)(name - run), run, name);
    bool is_lost = period_has(period, 0, PERIOD_VERDICT, "lost") || period_has(period, 0, PERIOD_VERDICT, "doubted");
    bool is_ok = is_lost ? write_note(db, buf_text(&note),
                                      json_pack("{s:s,s:s}", "seal", db_text(period, 0, PERIOD_SEAL, NULL), "former",
                                                db_text(period, 0, PERIOD_FORMER, NULL)),
                                      error)
                         : app_job_query(db, cli_query("appdb/job_delete"), (const char *const[]){buf_text(&note), "0"},
                                         2, NULL, error);
    buf_release(&note);
    return is_ok;
}

/* A period that has not finished since its last start-over keeps the note that it has. */
bool periods_note_lost_seal(struct db *coordinator, struct app_db *db, const char *run, struct error *error) {
    struct period_records records = {0};
    struct db_result *rows = NULL;
    bool is_ok = period_records_read(db, run, &records, error) &&
                 periods_compare(coordinator, &records, "[]", run, &rows, error);
    if (is_ok && db_rows(rows) > 0 && period_has(rows, 0, PERIOD_IS_FINISHED, "1") &&
        !period_has(rows, 0, PERIOD_SEAL, ""))
        is_ok = update_note(db, run, rows, error);
    db_result_free(rows);
    period_records_release(&records);
    return is_ok;
}

bool periods_note_gap(struct app_db *db, int64_t since_us, int64_t until_us, struct error *error) {
    char until[CLOCK_TEXT_SIZE];
    json_t *members =
        json_pack("{s:I,s:s}", "since", (json_int_t)(since_us / 1000000), "until", clock_format(until_us, until));
    return write_note(db, "~lost", members, error);
}

static int64_t read_time(const struct document *document, const char *member, int64_t default_us) {
    const char *text = document_text(document, member);
    int64_t time_us = 0;
    return text != NULL && rfc3339_parse(text, strlen(text), &time_us) == RFC3339_OK ? time_us : default_us;
}

bool periods_is_in_gap(struct app_db *db, int64_t time_us, bool *ret_is_in_gap, struct error *error) {
    struct document *gap = NULL;
    int64_t since_s = 0, time_s = time_us / 1000000;
    bool is_ok = books_read_json(db, "lost/note_read", "~lost", &gap, error);
    *ret_is_in_gap = is_ok && document_number(gap, "since", &since_s) && since_s <= time_s &&
                     time_s <= read_time(gap, "until", 0) / 1000000;
    document_free(gap);
    return is_ok;
}

bool periods_read_gap(struct app_db *db, const char *run, struct buf *until, struct error *error) {
    constexpr int64_t undated_age_us = 35 * 86'400 * 1'000'000LL;
    const char *name = strchr(run, '/');
    struct buf release_run = BUF_INIT;
    struct document *gap = NULL, *plan = NULL, *release = NULL;
    buf_appendf(&release_run, "%.*s/~released%s", (int)(name - run), run, name);
    bool is_ok = books_read_json(db, "lost/note_read", "~lost", &gap, error) &&
                 books_read_plan(db, run, &plan, error) && books_read_plan(db, buf_text(&release_run), &release, error);
    if (is_ok && document_has(gap, "until")) {
        bool was_due = read_time(plan, "end", clock_wall_us() - undated_age_us) <= read_time(gap, "until", 0);
        if (was_due || document_has(release, "sendable_since"))
            buf_append_text(until, document_text(gap, "until"));
    }
    document_free(gap);
    document_free(plan);
    document_free(release);
    buf_release(&release_run);
    return is_ok;
}

/* See handover.h. */
#include "coordinator/cli/lost/handover.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/lost/periods.h"

#include <stdlib.h>
#include <string.h>

enum { ROWS_MAX = 1000 }; /* in one call, which holds up the coordinators */

static const char *query_for(struct app_db *db, const char *postgresql, const char *mysql) {
    return cli_query(app_db_dialect(db) == APP_MYSQL ? mysql : postgresql);
}

/* ---- reading ---- */

static void keep_decision(void *rows, const struct app_row *row) {
    enum { KIND, NAME, DECISION, AT, RETRIED_AFTER };
    const char *const *values = row->values;
    json_array_append_new(rows,
                          json_pack("{s:s,s:s,s:s,s:s,s:s}", "kind", values[KIND], "name", values[NAME], "decision",
                                    values[DECISION], "at", values[AT], "retried_after", values[RETRIED_AFTER]));
}

static bool read_decisions(struct app_db *db, json_t *rows, struct error *error) {
    return app_job_query(db, query_for(db, "lost/decisions", "lost/decisions_mysql"), NULL, 0,
                         &(struct app_reader){keep_decision, rows}, error) ||
           strcmp(error->code, "42P01") == 0;
}

static const char *text_of(const json_t *row, const char *member) {
    return json_string_value(json_object_get(row, member));
}

bool handover_has_decisions(struct app_db *db, bool *ret_has_decisions, struct error *error) {
    json_t *rows = memory_or_exit(json_array());
    bool is_ok = read_decisions(db, rows, error);
    *ret_has_decisions = json_array_size(rows) > 0 && *text_of(json_array_get(rows, 0), "kind") == '\0';
    json_decref(rows);
    return is_ok;
}

struct unpaid {
    json_t *rows;
    const char *kind;
};

static void keep_unpaid(void *context, const struct app_row *row) {
    const struct unpaid *unpaid = context;
    json_array_append_new(unpaid->rows, json_pack("{s:s,s:s,s:b}", "kind", unpaid->kind, "name", row->values[0],
                                                  "is_queued", *row->values[1] == '1'));
}

static bool read_unpaid(struct app_db *db, const struct period_records *records, json_t *rows, struct error *error) {
    const char *job;
    json_t *kind;
    json_object_foreach (records->kinds_by_job, job, kind) {
        struct unpaid unpaid = {rows, json_string_value(kind)};
        struct buf prefix = BUF_INIT;
        buf_appendf(&prefix, "%s/", job);
        bool is_ok = app_job_query(db, query_for(db, "lost/unpaid", "lost/unpaid_mysql"),
                                   (const char *const[]){unpaid.kind, buf_text(&prefix)}, 2,
                                   &(struct app_reader){keep_unpaid, &unpaid}, error);
        buf_release(&prefix);
        if (!is_ok)
            return false;
    }
    return true;
}

/* After a restore of the application alone, the coordinator has all of them, and none needs to be read. */
static bool add_lacking(struct handover *handover, const struct period_records *records, json_t *rows,
                        struct error *error) {
    json_t *unpaid = memory_or_exit(json_array());
    struct db_result *answer = NULL;
    bool is_ok = read_unpaid(handover->db, records, unpaid, error);
    char *text = memory_or_exit(json_dumps(unpaid, JSON_COMPACT));
    is_ok = is_ok && setup_query(handover->coordinator, cli_query("lost/lacking"), (const char *const[]){text, NULL},
                                 &answer, error);
    if (is_ok) {
        json_t *lacking = memory_or_exit(json_loads(db_text(answer, 0, 0, NULL), 0, NULL));
        json_array_extend(rows, lacking);
        json_decref(lacking);
    }
    db_result_free(answer);
    free(text);
    json_decref(unpaid);
    return is_ok;
}

static void add_unreleased(const struct period_records *records, json_t *rows) {
    const char *run;
    json_t *plan;
    json_object_foreach (records->unreleased, run, plan) {
        size_t kind_size = strcspn(run, "/");
        json_array_append_new(rows,
                              json_pack("{s:s%,s:s,s:{s:O,s:O*,s:O*}}", "kind", run, kind_size, "name",
                                        run + kind_size + 1, "result", "seal", json_object_get(plan, "seal"), "totals",
                                        json_object_get(plan, "totals"), "doubts", json_object_get(plan, "doubts")));
    }
}

/* Every forwarder gets the decisions on all jobs' periods, also those of other applications. */
static bool is_of_own_job(const struct period_records *records, const json_t *row) {
    const char *name = text_of(row, "name"), *run;
    struct buf job = BUF_INIT;
    buf_appendf(&job, "%s/%.*s", text_of(row, "kind"), (int)strcspn(name, "/"), name);
    bool is_own = false;
    json_t *record;
    json_object_foreach (records->by_run, run, record) {
        is_own |= strncmp(run, job.data, job.size) == 0 && (run[job.size] == '/' || run[job.size] == '\0');
    }
    buf_release(&job);
    return is_own;
}

/* A job that has never begun a period has no record, and must still not pay one that was closed. */
static bool is_close(const json_t *row) {
    const char *decision = text_of(row, "decision");
    return decision != NULL && (strcmp(decision, "paid_elsewhere") == 0 || strcmp(decision, "abandoned") == 0);
}

/* A transfer to whom nothing is due needs no item, unless an operator has decided about it. */
static bool describe_transfer(struct app_db *db, json_t *row, bool *ret_is_wanted, struct error *error) {
    struct transfer_record record = {0};
    struct buf payload = BUF_INIT, report = BUF_INIT;
    const char *name = text_of(row, "name"), *decision = text_of(row, "decision");
    bool is_ok = transfer_record_read(db, name, &record, error);
    /* The coordinator must know what was dismissed, or it would list the return as a new one. */
    if (is_ok && decision != NULL && strcmp(decision, "stopped") == 0)
        is_ok = transfer_record_skip_unbooked_return(db, name, &record, error);
    *ret_is_wanted = decision != NULL || strpbrk(buf_text(&record.due), "123456789") != NULL;
    transfer_record_append_payload(&record, &payload);
    transfer_record_append_report(&record, &report);
    json_object_set_new(row, "payload", json_loads(buf_text(&payload), 0, NULL));
    json_object_set_new(row, "transfer", json_loads(buf_text(&report), 0, NULL));
    json_object_set_new(row, "fence", json_integer(strtoll(buf_text(&record.fence), NULL, 10)));
    buf_release(&payload);
    buf_release(&report);
    transfer_record_release(&record);
    return is_ok;
}

/* ---- loading ---- */

static bool load(struct handover *handover, json_t *batch, struct error *error) {
    struct db_result *count = NULL;
    char *text = memory_or_exit(json_dumps(batch, JSON_COMPACT));
    bool is_ok = setup_query(handover->coordinator, "SELECT lease.load_from_application($1::text::json, $2, $3)",
                             (const char *const[]){text, handover->actor, handover->reason, NULL}, &count, error);
    if (is_ok)
        handover->count += strtoll(db_text(count, 0, 0, NULL), NULL, 10);
    db_result_free(count);
    free(text);
    json_array_clear(batch);
    return is_ok;
}

static bool load_all(struct handover *handover, const struct period_records *records, json_t *rows,
                     struct error *error) {
    json_t *batch = memory_or_exit(json_array());
    bool is_ok = true;
    for (size_t i = 0; is_ok && i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        const char *name = text_of(row, "name");
        bool is_wanted = *name == '\0' || is_close(row) || is_of_own_job(records, row);
        if (!is_wanted && transfer_record_is_name(name))
            is_ok = describe_transfer(handover->db, row, &is_wanted, error);
        if (is_wanted)
            json_array_append(batch, row);
        if (is_ok && json_array_size(batch) == ROWS_MAX)
            is_ok = load(handover, batch, error);
    }
    is_ok = is_ok && (json_array_size(batch) == 0 || load(handover, batch, error));
    json_decref(batch);
    return is_ok;
}

bool handover_run(struct handover *handover, struct error *error) {
    struct period_records records = {0};
    json_t *rows = memory_or_exit(json_array());
    bool is_ok = period_records_read(handover->db, NULL, &records, error) &&
                 read_decisions(handover->db, rows, error) && add_lacking(handover, &records, rows, error);
    if (is_ok)
        add_unreleased(&records, rows);
    is_ok = is_ok && load_all(handover, &records, rows, error);
    json_decref(rows);
    period_records_release(&records);
    return is_ok;
}

bool handover_pause(struct handover *handover, struct error *error) {
    struct period_records records = {0};
    struct db_result *paused = NULL;
    json_t *kinds = memory_or_exit(json_array()), *kind;
    const char *job;
    bool is_ok = period_records_read(handover->db, NULL, &records, error);
    json_object_foreach (records.kinds_by_job, job, kind) {
        json_array_append(kinds, kind);
    }
    char *text = memory_or_exit(json_dumps(kinds, JSON_COMPACT));
    is_ok = is_ok && setup_query(handover->coordinator, "SELECT lease.pause_transfers($1::text::json, $2, $3)",
                                 (const char *const[]){text, handover->actor, handover->reason, NULL}, &paused, error);
    free(text);
    db_result_free(paused);
    json_decref(kinds);
    period_records_release(&records);
    return is_ok;
}

/* See transfer_record.h. */
#include "coordinator/cli/appdb/transfer_record.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/report/embedded.h"

#include <jansson.h>
#include <string.h>

/* The payee follows the third slash. */
static bool split(const char *reference, struct buf *run, const char **ret_payee, struct error *error) {
    const char *end = strchr(reference, '/');
    for (int i = 0; i < 2 && end != NULL; i++)
        end = strchr(end + 1, '/');
    if (end == NULL)
        return error_set(error, ERROR_REJECT, "usage", "'%s' is no transfer, whose name is KIND/JOB/PERIOD/PAYEE",
                         reference);
    buf_append(run, reference, (size_t)(end - reference));
    *ret_payee = end + 1;
    return true;
}

static void keep_row(void *context, const struct app_row *row) {
    struct transfer_record *record = context;
    struct buf *const texts[] = {&record->state, &record->amount, &record->due, &record->receipt, &record->detail};
    for (size_t i = 0; i < row->count; i++)
        buf_append_text(texts[i], row->values[i] != NULL ? row->values[i] : "");
}

bool transfer_record_read(struct app_db *db, const char *reference, struct transfer_record *record,
                          struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    transfer_record_release(record);
    bool is_ok = split(reference, &run, &payee, error) &&
                 app_job_query(db, embedded_query("transfer_read"), (const char *const[]){buf_text(&run), payee}, 2,
                               &(struct app_reader){keep_row, record}, error);
    buf_release(&run);
    return is_ok;
}

void transfer_record_release(struct transfer_record *record) {
    buf_release(&record->state);
    buf_release(&record->amount);
    buf_release(&record->due);
    buf_release(&record->receipt);
    buf_release(&record->detail);
}

static void keep_prefix(void *prefix, const struct app_row *row) {
    json_t *plan = json_loads(row->values[0] != NULL ? row->values[0] : "", 0, NULL);
    const char *kind = NULL, *run = NULL;
    if (json_unpack(plan, "{s:{s:s,s:s}}", "transfers", "kind", &kind, "prefix", &run) == 0 && run[0] != '\0') {
        buf_reset(prefix);
        buf_appendf(prefix, "%s/%s", kind, run);
    }
    json_decref(plan);
}

bool transfer_record_list(struct app_db *db, const char *kind, const char *lease, const char *state,
                          struct buf *ret_prefix, const struct app_reader *reader, struct error *error) {
    struct buf run = BUF_INIT;
    buf_appendf(&run, "%s/%s", kind[0] != '\0' ? kind : "settlement", lease);
    bool is_ok =
        app_job_query(db, "SELECT last_position FROM leasehold_job WHERE run = $1 AND part = ''",
                      (const char *const[]){buf_text(&run)}, 1, &(struct app_reader){keep_prefix, ret_prefix}, error) ||
        strcmp(error->code, "42P01") == 0;
    if (is_ok && ret_prefix->size > 0) {
        const char *sealed = strchr(ret_prefix->data, '/') + 1;
        buf_reset(&run);
        buf_append(&run, sealed, strlen(sealed) - 1);
        is_ok = app_job_query(db, embedded_query("transfer_list"),
                              (const char *const[]){buf_text(&run), state != NULL ? state : ""}, 2, reader, error);
    }
    buf_release(&run);
    return is_ok;
}

bool transfer_record_resolve(struct app_db *db, const char *reference, bool was_sent, const char *receipt,
                             const char *who, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_ok =
        split(reference, &run, &payee, error) &&
        app_job_query(db, embedded_query("transfer_resolve"),
                      (const char *const[]){buf_text(&run), payee, was_sent ? "confirmed" : "denied", receipt, who}, 5,
                      NULL, error);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_pay(struct app_db *db, const char *reference, const struct transfer_record *record,
                         const char *receipt, const char *who, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL, *sql = embedded_query(record->state.size > 0 ? "transfer_paid" : "transfer_paid_new");
    bool is_ok = split(reference, &run, &payee, error) &&
                 app_job_query(db, sql,
                               (const char *const[]){buf_text(&run), payee, buf_text(&record->due), receipt, who,
                                                     TRANSFER_PAID_ELSEWHERE},
                               6, NULL, error);
    buf_release(&run);
    return is_ok;
}

/* A dump may be older than the table. A login that may not create one can still use it. */
static bool require_table(struct app_db *db, struct error *error) {
    struct buf sql = BUF_INIT;
    buf_appendf(&sql, "%s%s", embedded_query("transfer_table"),
                app_db_dialect(db) == APP_MYSQL ? "ENGINE = InnoDB COLLATE = utf8mb4_bin" : "");
    bool is_ok = app_job_query(db, "SELECT 1 FROM leasehold_transfer LIMIT 0", NULL, 0, NULL, error) ||
                 (strcmp(error->code, "42P01") == 0 && app_job_query(db, buf_text(&sql), NULL, 0, NULL, error));
    buf_release(&sql);
    return is_ok || error_prefix(error, "the table leasehold_transfer cannot be used");
}

bool transfer_record_mark_begun(struct app_db *db, const struct db_result *transfers, struct error *error) {
    const char *sql = embedded_query(app_db_dialect(db) == APP_MYSQL ? "transfer_mark_mysql" : "transfer_mark");
    struct buf rows = BUF_INIT;
    buf_append_byte(&rows, '[');
    for (size_t row = 0; row < db_rows(transfers); row++) {
        buf_append_text(&rows, row > 0 ? ",[" : "[");
        for (size_t column = 0; column < 4; column++) {
            const char *text = db_text(transfers, row, column, NULL);
            buf_json_string(&rows, text, strlen(text));
            buf_append_byte(&rows, column < 3 ? ',' : ']');
        }
    }
    buf_append_byte(&rows, ']');
    bool is_ok =
        db_rows(transfers) == 0 ||
        (require_table(db, error) && app_job_query(db, sql, (const char *const[]){buf_text(&rows)}, 1, NULL, error));
    buf_release(&rows);
    return is_ok;
}

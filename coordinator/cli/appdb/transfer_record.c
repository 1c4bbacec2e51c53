/* See transfer_record.h. */
#include "coordinator/cli/appdb/transfer_record.h"

#include "common/log.h"
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/report/embedded.h"

#include <jansson.h>
#include <stdlib.h>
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

/* A statement has what only newer tables allow in comments that begin with this. */
#define NEWER "/*new "

/* For a table of release 0.6.0, it runs the statement without those parts, and with `older_count` parameters. */
static bool query_any_age(struct app_db *db, const char *name, const char *const *parameters, size_t count,
                          size_t older_count, const struct app_reader *reader, struct error *error) {
    struct buf sql = BUF_INIT;
    const char *at = embedded_query(name);
    for (const char *part; (part = strstr(at, NEWER)) != NULL; at += strlen("*/")) {
        buf_append(&sql, at, (size_t)(part - at));
        part += strlen(NEWER);
        at = strstr(part, "*/");
        buf_append(&sql, part, (size_t)(at - part));
    }
    buf_append_text(&sql, at);
    bool is_ok = app_job_query(db, buf_text(&sql), parameters, count, reader, error);
    buf_release(&sql);
    if (is_ok || (strcmp(error->code, "42703") != 0 && strcmp(error->code, "42S22") != 0))
        return is_ok;
    for (at = embedded_query(name); strstr(at, NEWER) != NULL; at = strstr(at, "*/") + strlen("*/"))
        buf_append(&sql, at, (size_t)(strstr(at, NEWER) - at));
    buf_append_text(&sql, at);
    is_ok = older_count > 0 && app_job_query(db, buf_text(&sql), parameters, older_count, reader, error);
    buf_release(&sql);
    return is_ok;
}

static void keep_row(void *context, const struct app_row *row) {
    struct transfer_record *record = context;
    struct buf *const texts[] = {&record->state, &record->amount,  &record->due,     &record->receipt, &record->detail,
                                 &record->seal,  &record->verdict, &record->payment, &record->currency};
    record->is_outdated = row->count < sizeof texts / sizeof *texts;
    for (size_t i = 0; i < row->count; i++)
        buf_append_text(texts[i], row->values[i] != NULL ? row->values[i] : "");
}

bool transfer_record_read(struct app_db *db, const char *reference, struct transfer_record *record,
                          struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    transfer_record_release(record);
    bool is_ok = split(reference, &run, &payee, error) &&
                 query_any_age(db, "transfer_read", (const char *const[]){buf_text(&run), payee}, 2, 2,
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
    buf_release(&record->seal);
    buf_release(&record->verdict);
    buf_release(&record->payment);
    buf_release(&record->currency);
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

bool transfer_record_resolve(struct app_db *db, const char *reference, const char *state, const char *receipt,
                             const char *who, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_ok = split(reference, &run, &payee, error) &&
                 query_any_age(db, "transfer_resolve",
                               (const char *const[]){buf_text(&run), payee, state, receipt, who,
                                                     strcmp(state, "denied") == 0 ? "not_sent" : "sent"},
                               6, 5, NULL, error);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_end_dispute(struct app_db *db, const char *reference, bool is_returned, const char *who,
                                 struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL, *name = is_returned ? "transfer_dispute_returned" : "transfer_dispute_sent";
    bool is_ok =
        split(reference, &run, &payee, error) &&
        app_job_query(db, embedded_query(name), (const char *const[]){buf_text(&run), payee, who}, 3, NULL, error);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_pay(struct app_db *db, const char *reference, const struct transfer_record *record,
                         const char *currency, const char *receipt, const char *who, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_new = record->state.size == 0;
    bool is_ok = split(reference, &run, &payee, error) &&
                 query_any_age(db, is_new ? "transfer_paid_new" : "transfer_paid",
                               (const char *const[]){buf_text(&run), payee, buf_text(&record->due), receipt, who,
                                                     is_new ? currency : buf_text(&record->state)},
                               6, is_new ? 5 : 6, NULL, error);
    buf_release(&run);
    return is_ok;
}

/* Release 0.6.0 has said it only in the detail. */
bool transfer_record_is_paid_elsewhere(const struct transfer_record *record) {
    return strcmp(buf_text(&record->state), "confirmed") == 0 &&
           (strcmp(buf_text(&record->verdict), "paid_elsewhere") == 0 ||
            (record->verdict.size == 0 && strcmp(buf_text(&record->detail), "paid elsewhere") == 0));
}

bool transfer_record_return(struct app_db *db, const struct transfer_notice *notice, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_mysql = app_db_dialect(db) == APP_MYSQL, is_ok = split(notice->reference, &run, &payee, error);
    const char *const values[] = {buf_text(&run), payee,       notice->payment, notice->receipt,
                                  notice->reason, notice->who, notice->sequel};
    is_ok =
        is_ok &&
        app_job_query(db, embedded_query(is_mysql ? "transfer_notice_mysql" : "transfer_notice"), values, 7, NULL,
                      error) &&
        app_job_query(db, embedded_query("transfer_noticed"), values, 2, NULL, error) &&
        app_db_query(db, is_mysql ? "CALL leasehold_enqueue($1, $2, $3, 0)" : "SELECT lease_outbox.enqueue($1, $2, $3)",
                     (const char *const[]){notice->kind, notice->reference, notice->payload}, 3, NULL, error);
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

/* Each payment before the present one was returned. A Sender books those that the restored record lacks. */
static bool restore_returns(struct app_db *db, const char *kind, const struct db_result *transfers, size_t row,
                            struct error *error) {
    long present = strtol(db_text(transfers, row, RESTORED_PAYMENT, NULL), NULL, 10);
    for (long payment = 1; payment < present; payment++) {
        const struct transfer_notice notice = {
            .kind = kind,
            .reference = db_text(transfers, row, RESTORED_NAME, NULL),
            .payload = db_text(transfers, row, RESTORED_PAYLOAD, NULL),
            .payment = LOG_N(payment),
            .receipt = "",
            .reason = "a restore has lost the reason",
            .who = "leasectl outbox restored",
            .sequel = payment + 1 < present ? "begun" : db_text(transfers, row, RESTORED_STATE, NULL)};
        if (!transfer_record_return(db, &notice, error))
            return false;
    }
    return true;
}

bool transfer_record_restore(struct app_db *db, const char *kind, const struct db_result *transfers,
                             struct error *error) {
    const char *name = app_db_dialect(db) == APP_MYSQL ? "transfer_mark_mysql" : "transfer_mark";
    struct buf rows = BUF_INIT;
    bool needs_newer = false;
    buf_append_byte(&rows, '[');
    for (size_t row = 0; row < db_rows(transfers); row++) {
        buf_append_text(&rows, row > 0 ? ",[" : "[");
        for (size_t column = RESTORED_RUN; column <= RESTORED_CURRENCY; column++) {
            const char *text = db_text(transfers, row, column, NULL);
            buf_json_string(&rows, text, strlen(text));
            buf_append_byte(&rows, column < RESTORED_CURRENCY ? ',' : ']');
        }
        needs_newer |= *db_text(transfers, row, RESTORED_CURRENCY, NULL) != '\0' ||
                       strcmp(db_text(transfers, row, RESTORED_PAYMENT, NULL), "1") != 0;
    }
    buf_append_byte(&rows, ']');
    bool is_ok = db_rows(transfers) == 0 ||
                 (require_table(db, error) &&
                  query_any_age(db, name, (const char *const[]){buf_text(&rows)}, 1, !needs_newer, NULL, error));
    for (size_t row = 0; is_ok && row < db_rows(transfers); row++)
        is_ok = restore_returns(db, kind, transfers, row, error);
    buf_release(&rows);
    return is_ok || (needs_newer && error_prefix(error, "if the dump has older tables, run 'leasectl apply' first"));
}

/* See transfer_record.h. */
#include "coordinator/cli/appdb/transfer_record.h"

#include "common/clock.h"
#include "common/log.h"
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/cli_query.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

enum { AMOUNT_MAX = 49, AMOUNT_DIGITS_MAX = 30 };

/* An item needs a seal to count as a transfer. This one stands in before the period's release. */
#define NO_SEAL "0000000000000000000000000000000000000000000000000000000000000000"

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

bool transfer_record_is_name(const char *reference) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    struct error ignored;
    bool is_name = split(reference, &run, &payee, &ignored);
    buf_release(&run);
    return is_name;
}

void transfer_record_append_run(const char *reference, struct buf *run) {
    const char *payee = NULL;
    struct error ignored;
    split(reference, run, &payee, &ignored);
}

/* Runs a statement that needs the columns which `leasectl apply` adds to the table of an older release. */
static bool query_record(struct app_db *db, const char *name, const char *const *parameters, size_t count,
                         const struct app_reader *reader, struct error *error) {
    if (app_job_query(db, cli_query(name), parameters, count, reader, error))
        return true;
    if (strcmp(error->code, "42703") == 0 || strcmp(error->code, "42S22") == 0)
        return error_set(error, ERROR_FATAL, "record_outdated",
                         "leasehold_transfer is from an older release: run 'leasectl apply' as its owner "
                         "[record_outdated]");
    return false;
}

static void keep_row(void *context, const struct app_row *row) {
    struct transfer_record *record = context;
    struct buf *const texts[] = {&record->state,   &record->amount,   &record->due,        &record->receipt,
                                 &record->detail,  &record->seal,     &record->key_number, &record->verdict,
                                 &record->payment, &record->currency, &record->fence};
    for (size_t i = 0; i < row->count; i++)
        buf_append_text(texts[i], row->values[i] != NULL ? row->values[i] : "");
}

bool transfer_record_read(struct app_db *db, const char *reference, struct transfer_record *record,
                          struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    transfer_record_release(record);
    bool is_ok = split(reference, &run, &payee, error) &&
                 query_record(db, "appdb/transfer_read", (const char *const[]){buf_text(&run), payee}, 2,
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
    buf_release(&record->key_number);
    buf_release(&record->verdict);
    buf_release(&record->payment);
    buf_release(&record->currency);
    buf_release(&record->fence);
}

bool transfer_record_is(const struct transfer_record *record, const char *state) {
    return strcmp(buf_text(&record->state), state) == 0;
}

long transfer_record_get_payment(const struct transfer_record *record) {
    return record->payment.size > 0 ? strtol(record->payment.data, NULL, 10) : 1;
}

static void set_unless_empty(json_t *object, const char *name, const struct buf *text) {
    json_build_set_text(object, name, text->size > 0 ? text->data : NULL);
}

static json_t *build_payload(const struct transfer_record *record) {
    bool is_released = record->seal.size > 0;
    const char *amount = buf_text(is_released ? &record->due : &record->amount);
    json_t *payload = json_build_object();
    json_build_set_text(payload, "amount", strpbrk(amount, "123456789") != NULL ? amount : "0");
    json_build_set_text(payload, "seal", is_released ? buf_text(&record->seal) : NO_SEAL);
    set_unless_empty(payload, "currency", &record->currency);
    return payload;
}

void transfer_record_append_payload(const struct transfer_record *record, struct buf *json) {
    json_build_finish(build_payload(record), json);
}

void transfer_record_append_report(const struct transfer_record *record, struct buf *json) {
    json_t *report = json_build_object();
    json_build_set(report, "payment", json_integer(transfer_record_get_payment(record)));
    set_unless_empty(report, "state", &record->state);
    set_unless_empty(report, "amount", &record->amount);
    set_unless_empty(report, "currency", &record->currency);
    json_build_set_text(report, "verdict",
                        transfer_record_is_paid_elsewhere(record) ? "paid_elsewhere" : buf_text(&record->verdict));
    json_build_finish(report, json);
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

/* Lists nothing if `reference` is not the name of a transfer that the database knows. */
static bool list_one(struct app_db *db, const char *kind, const char *reference, const char *state,
                     struct buf *ret_prefix, const struct app_reader *reader, struct error *error) {
    struct transfer_record record = {0};
    if (!transfer_record_read(db, reference, &record, error))
        return strcmp(error->code, "usage") == 0 || strcmp(error->code, "42P01") == 0;
    bool is_known = record.due.size > 0;
    transfer_record_release(&record);
    if (!is_known)
        return true;

    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_ok = split(reference, &run, &payee, error);
    buf_appendf(ret_prefix, "%s/%s/", kind, buf_text(&run));
    const char *const parameters[] = {buf_text(&run), state != NULL ? state : "", payee};
    is_ok = is_ok && app_job_query(db, cli_query("appdb/transfer_list"), parameters, 3, reader, error);
    buf_release(&run);
    return is_ok;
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
        is_ok = app_job_query(db, cli_query("appdb/transfer_list"),
                              (const char *const[]){buf_text(&run), state != NULL ? state : "", ""}, 3, reader, error);
    } else if (is_ok) {
        is_ok = list_one(db, kind, lease, state, ret_prefix, reader, error);
    }
    buf_release(&run);
    return is_ok;
}

bool transfer_record_resolve(struct app_db *db, const char *reference, const struct transfer_record *record,
                             const struct transfer_answer *answer, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_ok = split(reference, &run, &payee, error);
    const char *const values[] = {buf_text(&run),           payee,           answer->state,
                                  answer->receipt,          answer->who,     answer->amount,
                                  buf_text(&record->state), answer->verdict, answer->detail};
    is_ok = is_ok && query_record(db, "appdb/transfer_resolve", values, 9, NULL, error);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_end_dispute(struct app_db *db, const char *reference, const char *amount, const char *who,
                                 struct error *error) {
    struct buf run = BUF_INIT;
    bool is_returned = amount == NULL;
    const char *payee = NULL, *name = is_returned ? "appdb/transfer_dispute_returned" : "appdb/transfer_dispute_sent";
    bool is_ok = split(reference, &run, &payee, error) &&
                 app_job_query(db, cli_query(name), (const char *const[]){buf_text(&run), payee, who, amount},
                               is_returned ? 3 : 4, NULL, error);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_pay(struct app_db *db, const char *reference, const struct transfer_record *record,
                         const struct transfer_by_hand *payment, bool *ret_is_recorded, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    char now[TRANSFER_TIME_SIZE];
    bool is_new = record->state.size == 0, is_ok = split(reference, &run, &payee, error);
    const char *const values[] = {buf_text(&run),
                                  payee,
                                  payment->amount,
                                  payment->receipt,
                                  payment->who,
                                  buf_text(&record->seal),
                                  transfer_record_format_now(now),
                                  is_new ? payment->currency : buf_text(&record->state)};
    is_ok = is_ok &&
            query_record(db, is_new ? "appdb/transfer_paid_new" : "appdb/transfer_paid", values, 8, NULL, error) &&
            query_record(db, "appdb/transfer_paid_check", values, 7,
                         &(struct app_reader){app_db_note_row, ret_is_recorded}, error);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_stop(struct app_db *db, const char *reference, const struct transfer_record *record,
                          const char *currency, const char *who, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL, *name = record->state.size == 0 ? "appdb/transfer_stop_new" : "appdb/transfer_stop";
    bool is_ok = split(reference, &run, &payee, error) &&
                 query_record(db, name, (const char *const[]){buf_text(&run), payee, who, currency}, 4, NULL, error);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_accept_account(struct app_db *db, const char *reference, const char *who, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_ok = split(reference, &run, &payee, error) &&
                 query_record(db, "appdb/transfer_new_account", (const char *const[]){buf_text(&run), payee, who}, 3,
                              NULL, error);
    buf_release(&run);
    return is_ok;
}

const char *transfer_record_format_now(char ret_text[static TRANSFER_TIME_SIZE]) {
    char exact[CLOCK_TEXT_SIZE];
    snprintf(ret_text, TRANSFER_TIME_SIZE, "%.19sZ", clock_format(clock_wall_us(), exact));
    return ret_text;
}

bool transfer_record_is_amount(const char *text) {
    static const char digits[] = "0123456789";
    const char *first = text + (*text == '-'), *end = first + strspn(first, digits);
    if (end == first || end - first > AMOUNT_DIGITS_MAX)
        return false;
    if (*end == '.' && end[1] != '\0')
        end += 1 + strspn(end + 1, digits);
    return *end == '\0' && strlen(text) <= AMOUNT_MAX;
}

/* A record that release 0.6.0 wrote says it only in its detail. */
bool transfer_record_is_paid_elsewhere(const struct transfer_record *record) {
    return strcmp(buf_text(&record->state), "confirmed") == 0 &&
           (strcmp(buf_text(&record->verdict), "paid_elsewhere") == 0 ||
            (record->verdict.size == 0 && strcmp(buf_text(&record->detail), "paid elsewhere") == 0));
}

bool transfer_record_add_notice(struct app_db *db, const struct transfer_notice *notice, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_mysql = app_db_dialect(db) == APP_MYSQL, is_ok = split(notice->reference, &run, &payee, error);
    const char *const values[] = {buf_text(&run), payee,       notice->payment, notice->receipt,
                                  notice->reason, notice->who, notice->sequel};
    is_ok = is_ok &&
            app_job_query(db, cli_query(is_mysql ? "appdb/transfer_notice_mysql" : "appdb/transfer_notice"), values, 7,
                          NULL, error) &&
            app_job_query(db, cli_query("appdb/transfer_noticed"), values, 2, NULL, error);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_uphold(struct app_db *db, const char *reference, long payment, struct error *error) {
    const struct transfer_notice notice = {.reference = reference,
                                           .payment = LOG_N(payment),
                                           .receipt = "~upheld",
                                           .reason = "the payee has kept this payment",
                                           .sequel = "sent"};
    return transfer_record_add_notice(db, &notice, error);
}

/* A payee whom only a lost redo has paid is due 0, so that the payment is a difference. */
static bool require_due(struct app_db *db, const char *reference, const struct transfer_record *record,
                        struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_ok = record->due.size > 0 || record->seal.size == 0 ||
                 (split(reference, &run, &payee, error) &&
                  app_job_query(db, cli_query("appdb/transfer_due_nothing"),
                                (const char *const[]){buf_text(&run), payee, buf_text(&record->seal)}, 3, NULL, error));
    buf_release(&run);
    return is_ok;
}

static bool enqueue(struct app_db *db, const char *kind, const char *reference, const struct transfer_record *record,
                    json_t *members, struct error *error) {
    const char *sql = app_db_dialect(db) == APP_MYSQL ? "CALL leasehold_enqueue($1, $2, $3, 0)"
                                                      : "SELECT lease_outbox.enqueue($1, $2, $3)";
    struct buf payload = BUF_INIT;
    json_build_finish(members, &payload);
    bool is_ok = require_due(db, reference, record, error) &&
                 app_db_query(db, sql, (const char *const[]){kind, reference, buf_text(&payload)}, 3, NULL, error);
    buf_release(&payload);
    return is_ok;
}

bool transfer_record_enqueue(struct app_db *db, const char *kind, const char *reference,
                             const struct transfer_record *record, struct error *error) {
    return enqueue(db, kind, reference, record, build_payload(record), error);
}

bool transfer_record_enqueue_noticed(struct app_db *db, const char *kind, const char *reference,
                                     const struct transfer_record *record, struct error *error) {
    json_t *payload = build_payload(record);
    json_build_set(payload, "noticed", json_integer(transfer_record_get_payment(record)));
    return enqueue(db, kind, reference, record, payload, error);
}

/* ---- after a restore, or in a new installation ---- */

bool transfer_record_add_lost_notice(struct app_db *db, const char *reference, long payment, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_ok = split(reference, &run, &payee, error);
    const char *const values[] = {buf_text(&run), payee, LOG_N(payment)};
    is_ok = is_ok && app_job_query(db, cli_query("appdb/transfer_notice_lost"), values, 3, NULL, error) &&
            app_job_query(db, cli_query("appdb/transfer_noticed"), values, 2, NULL, error);
    buf_release(&run);
    return is_ok;
}

/* A login that may not create a table can still use one. */
static bool require_table(struct app_db *db, const char *name, const char *query, struct error *error) {
    struct buf look = BUF_INIT, create = BUF_INIT;
    buf_appendf(&look, "SELECT 1 FROM %s LIMIT 0", name);
    buf_appendf(&create, "%s%s", cli_query(query),
                app_db_dialect(db) == APP_MYSQL ? "ENGINE = InnoDB COLLATE = utf8mb4_bin" : "");
    bool is_ok = app_job_query(db, buf_text(&look), NULL, 0, NULL, error) ||
                 (strcmp(error->code, "42P01") == 0 && app_job_query(db, buf_text(&create), NULL, 0, NULL, error));
    buf_release(&look);
    buf_release(&create);
    return is_ok || error_prefix(error, "the table %s cannot be used", name);
}

bool transfer_record_require_tables(struct app_db *db, struct error *error) {
    return require_table(db, "leasehold_transfer", "appdb/transfer_table", error) &&
           require_table(db, "leasehold_due", "appdb/due_table", error);
}

static void keep_numbered_row(void *context, const struct app_row *row) {
    struct transfer_record *records = context;
    const struct app_row rest = {row->count - 1, row->values + 1, row->sizes + 1};
    keep_row(&records[strtol(row->values[0], NULL, 10) - 1], &rest);
}

bool transfer_record_read_many(struct app_db *db, const char *const *references, size_t count,
                               struct transfer_record *records, struct error *error) {
    const char *query = app_db_dialect(db) == APP_MYSQL ? "appdb/transfer_read_many_mysql" : "appdb/transfer_read_many";
    bool is_ok = true;
    for (size_t first = 0, end = 0; is_ok && first < count; first = end) {
        struct buf run = BUF_INIT, payees = BUF_INIT;
        const char *payee = NULL;
        if (!split(references[first], &run, &payee, error))
            return false;
        json_t *list = json_build_array();
        for (; end < count && strncmp(references[end], references[first], run.size + 1) == 0; end++)
            json_build_add_text(list, references[end] + run.size + 1);
        json_build_finish(list, &payees);
        is_ok = query_record(db, query, (const char *const[]){buf_text(&run), buf_text(&payees)}, 2,
                             &(struct app_reader){keep_numbered_row, records + first}, error);
        buf_release(&run);
        buf_release(&payees);
    }
    return is_ok;
}

void transfer_record_add_request(const char *reference, const struct transfer_record *record, json_t *requests) {
    struct buf payload = BUF_INIT;
    transfer_record_append_payload(record, &payload);
    json_t *request = json_build_array();
    json_build_add_text(request, reference);
    json_build_add_text(request, buf_text(&payload));
    json_build_add(requests, request);
    buf_release(&payload);
}

bool transfer_record_append_request(struct app_db *db, const char *reference, const struct transfer_record *record,
                                    json_t *requests, struct error *error) {
    transfer_record_add_request(reference, record, requests);
    return require_due(db, reference, record, error);
}

bool transfer_record_write_requests(struct app_db *db, const char *kind, json_t *requests, struct error *error) {
    const char *name =
        app_db_dialect(db) == APP_MYSQL ? "appdb/transfer_enqueue_many_mysql" : "appdb/transfer_enqueue_many";
    if (json_array_size(requests) == 0)
        return true;
    struct buf text = BUF_INIT;
    json_build_finish(json_incref(requests), &text);
    bool is_ok = app_db_query(db, cli_query(name), (const char *const[]){kind, buf_text(&text)}, 2, NULL, error);
    buf_release(&text);
    return is_ok;
}

bool transfer_record_append_row(const char *reference, const struct transfer_record *record, const char *sends,
                                json_t *rows, struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = "";
    bool is_ok = split(reference, &run, &payee, error);
    const char *const values[] = {buf_text(&run),
                                  payee,
                                  buf_text(&record->state),
                                  buf_text(&record->amount),
                                  record->key_number.size > 0 ? record->key_number.data : "0",
                                  sends,
                                  buf_text(&record->detail),
                                  buf_text(&record->currency),
                                  buf_text(&record->verdict)};
    json_t *row = json_build_array();
    for (size_t i = 0; i < sizeof values / sizeof *values; i++)
        json_build_add_text(row, values[i]);
    json_build_add(rows, row);
    buf_release(&run);
    return is_ok;
}

bool transfer_record_write_rows(struct app_db *db, json_t *rows, struct error *error) {
    const char *name = app_db_dialect(db) == APP_MYSQL ? "appdb/transfer_mark_mysql" : "appdb/transfer_mark";
    if (json_array_size(rows) == 0)
        return true;
    struct buf text = BUF_INIT;
    json_build_finish(json_incref(rows), &text);
    bool is_ok = query_record(db, name, (const char *const[]){buf_text(&text)}, 1, NULL, error);
    buf_release(&text);
    return is_ok;
}

static bool add_records(struct app_db *db, const char *amounts, struct error *error) {
    return app_job_query(db, cli_query("appdb/transfer_add_records"), &amounts, 1, NULL, error);
}

bool transfer_record_doubt_all(struct app_db *db, int64_t since_us, struct error *error) {
    const char *const values[] = {TRANSFER_SENDS_MAX,
                                  "a restore has lost its record, and it may have been sent or stopped longer ago than "
                                  "this installation remembers",
                                  LOG_N(since_us / 1000000)};
    return app_job_query(db, cli_query("appdb/transfer_take_due"), NULL, 0, NULL, error) &&
           add_records(db, "positive", error) &&
           query_record(db, "appdb/transfer_doubt_recorded", values, 3, NULL, error);
}

bool transfer_record_keep_stops(struct app_db *db, struct error *error) {
    const char *stops =
        app_db_dialect(db) == APP_MYSQL ? "appdb/transfer_keep_stops_mysql" : "appdb/transfer_keep_stops";
    const char *detail = "it may have been stopped before Leasehold was installed anew", *sends = TRANSFER_SENDS_MAX;
    bool is_ok = add_records(db, "negative too", error) &&
                 app_job_query(db, cli_query("appdb/transfer_add_unowed"), NULL, 0, NULL, error) &&
                 app_job_query(db, cli_query(stops), &detail, 1, NULL, error) &&
                 app_job_query(db, cli_query("appdb/transfer_keep_refusals"), &sends, 1, NULL, error) &&
                 app_job_query(db, cli_query("appdb/transfer_keep_stops_after_return"), NULL, 0, NULL, error);
    return is_ok || strcmp(error->code, "42P01") == 0; /* The application sends no transfers, or has had no return. */
}

bool transfer_record_doubt_undated(struct app_db *db, struct error *error) {
    const char *sends = TRANSFER_SENDS_MAX;
    return query_record(db, "appdb/transfer_doubt_undated", &sends, 1, NULL, error) ||
           strcmp(error->code, "42P01") == 0; /* The application sends no transfers. */
}

static void keep_next_payment(void *context, const struct app_row *row) {
    struct transfer_record *record = context;
    buf_reset(&record->payment);
    buf_append_text(&record->payment, row->values[0]);
    buf_reset(&record->state);
    buf_append_text(&record->state, row->values[1]);
    buf_reset(&record->verdict);
    if (strpbrk(buf_text(&record->due), "123456789") != NULL) {
        buf_reset(&record->amount);
        buf_append_text(&record->amount, buf_text(&record->due));
    }
}

bool transfer_record_skip_unbooked_return(struct app_db *db, const char *reference, struct transfer_record *record,
                                          struct error *error) {
    struct buf run = BUF_INIT;
    const char *payee = NULL;
    bool is_ok = split(reference, &run, &payee, error);
    const char *const values[] = {buf_text(&run), payee, LOG_N(transfer_record_get_payment(record))};
    is_ok = is_ok && app_job_query(db, cli_query("appdb/transfer_unbooked_return"), values, 3,
                                   &(struct app_reader){keep_next_payment, record}, error);
    buf_release(&run);
    return is_ok || strcmp(error->code, "42P01") == 0; /* The application has had no return. */
}

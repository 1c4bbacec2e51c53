/* One lane's way to PostgreSQL; see store.h. */
#include "coordinator/apply/store.h"

#include "common/buf.h"
#include "common/clock.h"
#include "common/crash.h"
#include "common/db.h"
#include "coordinator/apply/input.h"

#include <stdlib.h>
#include <string.h>

struct store {
    struct store_options options;
    struct db *db;
    struct db_params params; /* reused: a batch's arrays are about its size */
    bool was_open;
    bool is_wary; /* the last try failed, and a queued start that it took along may be the cause */
    int64_t lost_at_ms;
};

/* Memory of the parameters that is kept between batches. */
enum { PARAMS_KEPT_BYTES = 2 * 1024 * 1024 };

struct store *store_new(const struct store_options *options) {
    struct store *store = memory_alloc(sizeof *store);
    store->options = *options;
    db_params_init(&store->params);
    return store;
}

void store_free(struct store *store) {
    if (store == NULL)
        return;
    db_free(store->db);
    db_params_release(&store->params);
    free(store);
}

void store_close(struct store *store) {
    if (store->db == NULL)
        return;
    db_free(store->db);
    store->db = NULL;
    store->lost_at_ms = clock_monotonic_us() / 1000;
}

bool store_open(struct store *store, struct error *error) {
    if (db_is_usable(store->db))
        return true;
    store_close(store);
    const struct db_options options = {
        .conninfo = store->options.database,
        .application_name = store->options.application_name,
        .needs_session = true,
        .connect_ms = 3000,
        .deadline_ms = store->options.deadline_ms,
        .statement_timeout_ms = store->options.deadline_ms / 3 * 2, /* ended by the server, a user's slow trigger is one command's answer; by us, it is a lost connection */
        .idle_in_transaction_ms = store->options.idle_in_transaction_ms,
    };
    if (!db_connect(&options, &store->db, error))
        return false;
    if (!store->options.admit(store->options.context, store->db, store->lost_at_ms, error)) {
        db_free(store->db);
        store->db = NULL;
        return false;
    }
    if (store->was_open && CRASH_POINT("reconnect.after")) {
        store_close(store);
        return error_set(error, ERROR_RETRY, "crash_point", "reconnect.after");
    }
    store->was_open = true;
    return true;
}

/* ---- the statement ---- */

/* Claims and commands are one statement. A server works on each as it comes: were there two, a process that is put to sleep between sending
 * them (a batch leaves in pieces of 8 KB) would keep its partitions locked, and no timeout of the server's runs while it waits for the rest of a
 * pipeline. Refused claims come alone, nothing is applied behind them. */
static const char apply_sql[] =
    "WITH lost AS MATERIALIZED (SELECT topic, partition, epoch, next_offset FROM lease.claim_offsets($1, $2, $3, $4, $5, $6, $7, $8))"
    " SELECT NULL AS outcome, NULL::timestamptz AS lease_until, NULL::int AS ord, topic, partition, epoch, next_offset FROM lost"
    " UNION ALL SELECT outcome, lease_until, ord, NULL, NULL, NULL, NULL"
    " FROM lease.apply($9::text::json, NULL, $10) WHERE NOT EXISTS (SELECT FROM lost)";

enum { COLUMN_OUTCOME, COLUMN_UNTIL, COLUMN_ORD, COLUMN_TOPIC, COLUMN_PARTITION, COLUMN_EPOCH, COLUMN_NEXT };

/* ---- claims ---- */

static void add_claims(struct db_params *params, const struct batch_claim *claims, size_t count) {
#define COLUMN(type, add, value)                                                                                      \
    db_array_begin(params, type);                                                                                     \
    for (size_t i = 0; i < count; i++) {                                                                              \
        const struct batch_claim *claim = &claims[i];                                                                 \
        add(params, value);                                                                                           \
    }                                                                                                                 \
    db_array_end(params)
    COLUMN(DB_TEXT, db_item_text, claim->slot->partition->topic);
    COLUMN(DB_INT4, db_item_int4, claim->slot->partition->number);
    COLUMN(DB_INT8, db_item_int8, claim->slot->epoch);
    COLUMN(DB_INT8, db_item_int8, claim->expected);
    COLUMN(DB_INT8, db_item_int8, claim->next);
    COLUMN(DB_INT8, db_item_int8, claim->last->offset);
    COLUMN(DB_INT8, db_item_int8, claim->last->timestamp_ms);
    COLUMN(DB_INT8, db_item_int8, partition_checksum(claim->last));
#undef COLUMN
}

static const struct batch_claim *claim_named(const struct batch_claim *claims, size_t count, const char *topic,
                                             int32_t partition) {
    for (size_t i = 0; i < count; i++)
        if (claims[i].slot->partition->number == partition && strcmp(claims[i].slot->partition->topic, topic) == 0)
            return &claims[i];
    return NULL;
}

/* A claim that failed because the row already says what we were about to write can only have been written by us. */
static enum store_result judge_refusals(const struct db_result *rows, const struct batch_claim *claims, size_t count,
                                        struct store_answer *answer, struct error *error) {
    size_t standing = 0;
    answer->lost_count = 0;
    for (size_t row = 0; row < db_rows(rows); row++) {
        const struct batch_claim *claim =
            claim_named(claims, count, db_text(rows, row, COLUMN_TOPIC, NULL), db_int4(rows, row, COLUMN_PARTITION));
        if (claim == NULL) {
            error_set(error, ERROR_FATAL, "invariant", "claim_offsets refused a partition that was not claimed");
            return STORE_FATAL;
        }
        bool stands = db_int8(rows, row, COLUMN_EPOCH) == claim->slot->epoch && !db_is_null(rows, row, COLUMN_NEXT) &&
                      db_int8(rows, row, COLUMN_NEXT) == claim->next;
        standing += stands;
        if (!stands)
            answer->lost_slots[answer->lost_count++] = claim->slot_index;
    }
    if (answer->lost_count > 0 || standing == 0)
        return STORE_LOST;
    if (standing != count) {
        error_set(error, ERROR_FATAL, "invariant", "of %zu offset updates in one transaction, only %zu are stored", count, standing);
        return STORE_FATAL;
    }
    for (size_t i = 0; i < count; i++)
        answer->lost_slots[answer->lost_count++] = claims[i].slot_index;
    return STORE_STOOD;
}

/* ---- apply ---- */

struct range {
    const struct batch *batch;
    size_t from, upto;
};

static const struct command *next_command(const struct range *range, size_t *at) {
    for (; *at < range->upto; (*at)++)
        if (!range->batch->entries[*at].is_dropped)
            return &range->batch->entries[(*at)++].command;
    return NULL;
}

static void add_commands(struct db_params *params, const struct range *range) {
    struct buf array = BUF_INIT;
    const struct command *command;
    buf_append_byte(&array, '[');
    for (size_t at = range->from; (command = next_command(range, &at)) != NULL;)
        input_append(&array, command);
    buf_append_byte(&array, ']');
    db_param_text(params, buf_text(&array));
    buf_release(&array);
}

static bool read_outcome(const struct db_result *rows, size_t row, int *ret_outcome) {
    size_t size;
    const char *text = db_text(rows, row, COLUMN_OUTCOME, &size);
    enum lease_outcome outcome;
    if (lease_outcome_parse(text, size, &outcome)) {
        *ret_outcome = (int)outcome;
        return true;
    }
    *ret_outcome = STORE_DEAD_LETTER;
    return strcmp(text, "dead_letter") == 0;
}

static bool read_answers(const struct db_result *rows, size_t wanted, struct store_answer *answer, struct error *error) {
    /* Behind the answers stands a row with ord 0 for each grant out of open demand or to a queued start: it only matters when it lapses. */
    size_t answered = 0;
    answer->count = wanted;
    answer->earliest_expiry_us = INT64_MAX;
    for (size_t row = 0; row < db_rows(rows); row++) {
        if (db_int4(rows, row, COLUMN_ORD) > 0 && (answered == wanted || !read_outcome(rows, row, &answer->outcomes[answered++])))
            return error_set(error, ERROR_FATAL, "invariant", "apply returned an unknown outcome");
        if (!db_is_null(rows, row, COLUMN_UNTIL) && db_timestamptz(rows, row, COLUMN_UNTIL) < answer->earliest_expiry_us)
            answer->earliest_expiry_us = db_timestamptz(rows, row, COLUMN_UNTIL);
    }
    if (answered != wanted)
        return error_set(error, ERROR_FATAL, "invariant", "apply returned results for %zu of %zu commands", answered, wanted);
    return true;
}

/* ---- the transaction ---- */

static enum store_result result_of(const struct error *error) {
    switch (error->kind) {
    case ERROR_REJECT: return STORE_REJECTED;
    case ERROR_FATAL: return STORE_FATAL;
    default: return STORE_RETRY;
    }
}

/* Nothing of the transaction stays. A server whose identity changed is looked at again. */
static void abandon(struct store *store, const struct error *error) {
    struct error ignored = {0};
    if (strcmp(error->code, "LE001") == 0 || !db_rollback(store->db, &ignored))
        store_close(store);
}

static bool crash_error(const char *point, struct error *error) {
    return error_set(error, ERROR_RETRY, "crash_point", "%s", point);
}

static size_t live_entries(const struct range *range) {
    size_t count = 0;
    for (size_t at = range->from; next_command(range, &at) != NULL;)
        count++;
    return count;
}

static enum store_result commit(struct store *store, struct error *error) {
    if (CRASH_POINT("commit.before_send")) {
        crash_error("commit.before_send", error);
        abandon(store, error);
        return STORE_RETRY;
    }
    enum db_commit commit = db_commit_send(store->db, error);
    if (commit == COMMIT_DONE) {
        if (CRASH_POINT("commit.sent_no_reply")) {
            crash_error("commit.sent_no_reply", error);
            store_close(store);
            return STORE_RETRY;
        }
        commit = db_commit_wait(store->db, error);
    }
    if (commit == COMMIT_DONE)
        return STORE_DONE;
    if (commit == COMMIT_IN_DOUBT || !db_is_usable(store->db)) {
        store_close(store);
        return STORE_RETRY;
    }
    return result_of(error);
}

/* BEGIN and the statement go out together: one round trip. */
static bool send(struct store *store, const struct range *range, const struct batch_claim *claims, size_t claim_count,
                 struct error *error) {
    db_params_reset(&store->params);
    add_claims(&store->params, claims, claim_count);
    add_commands(&store->params, range);
    db_param_bool(&store->params, !store->is_wary);
    return db_pipeline_add(store->db, NULL, "BEGIN", NULL, error) &&
           db_pipeline_add(store->db, "apply", apply_sql, &store->params, error) && db_pipeline_send(store->db, error);
}

static enum store_result read_rows(const struct db_result *rows, const struct range *range, const struct batch_claim *claims,
                                   size_t claim_count, struct store_answer *answer, struct error *error) {
    if (db_rows(rows) > 0 && !db_is_null(rows, 0, COLUMN_TOPIC))
        return judge_refusals(rows, claims, claim_count, answer, error);
    return read_answers(rows, live_entries(range), answer, error) ? STORE_DONE : result_of(error);
}

static enum store_result read_all(struct store *store, const struct range *range, const struct batch_claim *claims,
                                  size_t claim_count, struct store_answer *answer, struct error *error) {
    struct db_result *rows = NULL;
    if (!db_pipeline_next(store->db, NULL, error))
        return result_of(error);
    if (CRASH_POINT("tx.begun") && !crash_error("tx.begun", error))
        return STORE_RETRY;
    if (!db_pipeline_next(store->db, &rows, error))
        return result_of(error);
    enum store_result result = read_rows(rows, range, claims, claim_count, answer, error);
    db_result_free(rows);
    /* One statement claims, applies and journals: these points stand behind it. */
    if (result == STORE_DONE && (CRASH_POINT("tx.offset_locked") || CRASH_POINT("tx.applied") || CRASH_POINT("tx.journaled")) &&
        !crash_error("tx.applied", error))
        return STORE_RETRY;
    return result;
}

static enum store_result run(struct store *store, const struct range *range, const struct batch_claim *claims,
                             size_t claim_count, struct store_answer *answer, struct error *error) {
    struct error ignored = {0};
    if (!db_pipeline_begin(store->db, error))
        return result_of(error);
    enum store_result result = send(store, range, claims, claim_count, error)
                                   ? read_all(store, range, claims, claim_count, answer, error)
                                   : result_of(error);
    if (!db_pipeline_end(store->db, &ignored) && result == STORE_DONE) {
        *error = ignored;
        result = STORE_RETRY;
    }
    if (result == STORE_DONE)
        result = commit(store, error);
    else
        abandon(store, error);
    if (result == STORE_DONE)
        CRASH_POINT("commit.acked");
    return result;
}

enum store_result store_apply(struct store *store, struct batch *batch, size_t from, size_t upto,
                              struct store_answer *ret_answer, struct error *error) {
    ret_answer->count = ret_answer->lost_count = 0;
    if (!db_is_usable(store->db)) {
        error_set(error, ERROR_RETRY, "db_lost", "not connected");
        return STORE_RETRY;
    }
    struct batch_claim *claims = memory_alloc_array(batch->slot_count + 1, sizeof *claims);
    size_t claim_count = batch_claims(batch, from, upto, claims);
    const struct range range = {batch, from, upto};
    enum store_result result = run(store, &range, claims, claim_count, ret_answer, error);
    if (result == STORE_REJECTED && !store->is_wary && db_is_usable(store->db)) {
        store->is_wary = true; /* no command becomes a dead letter for its successor's sake */
        result = run(store, &range, claims, claim_count, ret_answer, error);
    }
    store->is_wary = result != STORE_DONE;
    free(claims);
    if (!db_is_usable(store->db))
        store_close(store);
    if (store->params.capacity > PARAMS_KEPT_BYTES) {
        db_params_release(&store->params);
        db_params_init(&store->params);
    }
    return result;
}

static void name_message(struct store *store, const char *topic, int32_t partition, int64_t offset) {
    db_params_reset(&store->params);
    db_param_text(&store->params, topic);
    db_param_int4(&store->params, partition);
    db_param_int8(&store->params, offset);
}

bool store_attempt(struct store *store, const char *topic, int32_t partition, int64_t offset, int *ret_tries,
                   struct error *error) {
    struct db_result *rows = NULL;
    name_message(store, topic, partition, offset);
    if (!db_query(store->db, "attempt_begin", "SELECT lease.attempt_begin($1, $2, $3)", &store->params, &rows, error))
        return false;
    *ret_tries = db_rows(rows) > 0 ? db_int4(rows, 0, 0) : 0;
    db_result_free(rows);
    return true;
}

void store_attempt_over(struct store *store, const char *topic, int32_t partition, int64_t offset) {
    struct error ignored;
    name_message(store, topic, partition, offset);
    if (db_is_usable(store->db) && !db_query(store->db, NULL, "SELECT lease.attempt_over($1, $2, $3)", &store->params, NULL, &ignored))
        return; /* it counts */
}

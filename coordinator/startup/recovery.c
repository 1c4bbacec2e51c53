/* The jump, with what the output topics know; see recovery.h. */
#include "coordinator/startup/recovery.h"

#include "common/buf.h"
#include "common/clock.h"
#include "common/json_text.h"
#include "common/stamp.h"
#include "coordinator/relay/outputs.h"

#include <stdlib.h>
#include <string.h>

enum {
    BROKER_MS = 10000,          /* without a record or an answer; a leader election takes less */
    CHUNK_BYTES = 1024 * 1024,  /* of records in one statement */
    STATEMENT_MS = 3600 * 1000, /* lease.jump takes about a minute for a million leases */
};

/* A paused process must not keep the journal's lock for long, but this one waits for the brokers between statements. */
static const char begin_sql[] =
    "SET LOCAL statement_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = '60s'";

struct scan {
    struct db *db;
    struct kafka_reader *reader;
    struct outputs outputs;
    const struct db_result *start; /* the row of lease.begin_recovery */
    struct buf chunk;              /* a JSON array without its closing bracket */
    struct recovery *recovery;
};

static bool scan_flush(struct scan *scan, struct error *error) {
    if (scan->chunk.size == 0)
        return true;
    struct db_params params;
    db_params_init(&params);
    buf_append_byte(&scan->chunk, ']');
    db_param_text(&params, buf_text(&scan->chunk));
    bool is_added = db_query(scan->db, NULL, "SELECT lease.add_lost_records($1::json)", &params, NULL, error);
    db_params_release(&params);
    buf_reset(&scan->chunk);
    return is_added;
}

static bool has_member(const struct message *message, const char *name) {
    struct json_member member;
    return json_text_find_member(message->value, message->value_size, name, &member);
}

/* Renewals are most of the results. Only those that report on a run's basis change anything that is recovered. */
static bool is_wanted(const struct message *message, int64_t after_number) {
    static const char renewed[] = "\"renewed\"";
    struct stamp stamp;
    struct json_member outcome;
    stamp_read(message, &stamp);
    if (stamp.is_mark || stamp.number <= after_number || message->value == NULL)
        return false;
    return !json_text_find_member(message->value, message->value_size, "outcome", &outcome) ||
           outcome.value_size != strlen(renewed) || memcmp(outcome.value, renewed, outcome.value_size) != 0 ||
           has_member(message, "digest") || has_member(message, "committing");
}

static bool scan_add(struct scan *scan, const struct message *message, struct error *error) {
    if (!is_wanted(message, db_int8(scan->start, 0, 0)))
        return true;
    buf_append_byte(&scan->chunk, scan->chunk.size == 0 ? '[' : ',');
    buf_append(&scan->chunk, message->value, message->value_size);
    return scan->chunk.size < CHUNK_BYTES || scan_flush(scan, error);
}

/* How far the relay had read the partition when this database was current; 0 if it does not say. */
static int64_t stored_offset(const struct db_result *start, const struct kafka_partition *partition) {
    for (size_t i = 0; i < db_array_items(start, 0, 1); i++) {
        size_t size;
        const char *topic = db_array_text(start, 0, 1, i, &size);
        if (size == strlen(partition->topic) && memcmp(topic, partition->topic, size) == 0 &&
            db_array_int8(start, 0, 2, i) == partition->partition)
            return db_array_int8(start, 0, 3, i);
    }
    return 0;
}

static bool is_known_here(const struct scan *scan, const struct message *message) {
    struct stamp stamp;
    stamp_read(message, &stamp);
    return stamp.number <= db_int8(scan->start, 0, 0);
}

/* Reads from the partition's offset to its end. *ret_first_ms: the time of the first record, or of now. The record
 * before that offset is one that this database has decided. If not, the topic was replaced since, and all of it is
 * read, from `low`. */
static bool scan_read(struct scan *scan, const struct kafka_partition *partition, int64_t low, int64_t *ret_first_ms,
                      struct error *error) {
    bool must_verify = partition->offset > low;
    struct kafka_partition from = {partition->topic, partition->partition, partition->offset - must_verify};
    if (!kafka_reader_assign(scan->reader, &from, 1, error))
        return false;
    for (int64_t heard_us = clock_monotonic_us(); clock_monotonic_us() - heard_us < (int64_t)BROKER_MS * 1000;) {
        struct message message;
        enum kafka_read what = kafka_reader_poll(scan->reader, BROKER_MS, &message, error);
        if (what == KAFKA_READ_END)
            return true;
        if (what == KAFKA_READ_PARTITION_ERROR || (what == KAFKA_READ_ERROR && error->kind == ERROR_FATAL))
            return false;
        if (what != KAFKA_READ_MESSAGE)
            continue;
        if (must_verify) {
            must_verify = false;
            from.offset = low;
            if (!is_known_here(scan, &message) && !kafka_reader_assign(scan->reader, &from, 1, error))
                return false;
            continue;
        }
        if (*ret_first_ms == 0)
            *ret_first_ms = message.timestamp_ms;
        if (!scan_add(scan, &message, error))
            return false;
        heard_us = clock_monotonic_us();
    }
    return error_set(error, ERROR_RETRY, "witness_timeout", "no answer from the broker of %s/%d", partition->topic,
                     (int)partition->partition);
}

static bool scan_partition(struct scan *scan, enum topic_id id, int32_t index, struct error *error) {
    struct kafka_partition partition = outputs_partition(&scan->outputs, index, 0);
    int64_t low, high, first_ms = 0;
    if (!kafka_reader_watermarks(scan->reader, partition.topic, partition.partition, BROKER_MS, &low, &high, error))
        return false;
    int64_t from = stored_offset(scan->start, &partition);
    if (from < 0 || from > high) /* never read, or the topic was recreated */
        from = 0;
    partition.offset = from > low ? from : low;
    if (low < high && !scan_read(scan, &partition, low, &first_ms, error))
        return false;
    if (id == TOPIC_RESULTS && low > from) {
        scan->recovery->results_deleted += low - from;
        if (first_ms > scan->recovery->results_from_ms)
            scan->recovery->results_from_ms = first_ms;
    }
    return scan_flush(scan, error);
}

static bool scan_topic(struct scan *scan, enum topic_id id, struct error *error) {
    const struct output_topic *topic = outputs_topic(&scan->outputs, id);
    for (int32_t i = 0; i < topic->count; i++)
        if (!scan_partition(scan, id, topic->first + i, error))
            return false;
    return true;
}

static bool add_lost_records(struct db *db, const struct recovery_options *options, const struct db_result *start,
                             struct recovery *recovery, struct error *error) {
    struct scan scan = {.db = db, .start = start, .chunk = BUF_INIT, .recovery = recovery};
    struct kafka_reader_options reader = {.settings = options->kafka, .group = options->group};
    bool is_read = kafka_reader_new(&reader, &scan.reader, error) &&
                   outputs_init(&scan.outputs, options->topic_prefix, scan.reader, BROKER_MS, error) &&
                   scan_topic(&scan, TOPIC_RESULTS, error) && scan_topic(&scan, TOPIC_STATE, error);
    buf_release(&scan.chunk);
    outputs_release(&scan.outputs);
    kafka_reader_free(scan.reader);
    return is_read || error_prefix(error, "reading the decisions that the database has lost");
}

static bool count_endings(struct db *db, struct recovery *recovery, struct error *error) {
    struct db_result *rows = NULL;
    if (!db_query(db, NULL, "SELECT * FROM lease.recovery_plan()", NULL, &rows, error))
        return false;
    recovery->finished = db_int8(rows, 0, 0);
    recovery->cancelled = db_int8(rows, 0, 1);
    recovery->failed = db_int8(rows, 0, 2);
    db_result_free(rows);
    return true;
}

static bool pause_transfers(struct db *db, const struct recovery_options *options, struct recovery *recovery,
                            struct error *error) {
    struct db_params params;
    struct db_result *kinds = NULL;
    db_params_init(&params);
    db_param_text(&params, options->actor);
    db_param_text(&params, options->reason);
    bool is_done = db_query(db, NULL, "SELECT lease.pause_transfers(NULL, $1, $2)", &params, &kinds, error);
    recovery->has_paused = is_done && db_rows(kinds) > 0;
    db_params_release(&params);
    db_result_free(kinds);
    return is_done;
}

static bool jump(struct db *db, const struct recovery_options *options, struct recovery *recovery,
                 struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_int8(&params, options->topic_number);
    db_param_int8(&params, options->topic_fence);
    db_param_text(&params, options->actor);
    db_param_text(&params, options->reason);
    bool is_done = db_query(db, NULL, "SELECT lease.jump($1, $2, $3, $4)", &params, &rows, error);
    if (is_done)
        recovery->floor = db_int8(rows, 0, 0);
    db_params_release(&params);
    db_result_free(rows);
    if (is_done && recovery->floor > 0 && options->pauses_transfers)
        is_done = pause_transfers(db, options, recovery, error);
    return is_done && db_commit(db, error) == COMMIT_DONE;
}

bool recovery_run(struct db *db, const struct recovery_options *options, struct recovery *ret_recovery,
                  struct error *error) {
    struct db_result *start = NULL;
    struct error ignored;
    *ret_recovery = (struct recovery){0};
    bool is_done = db_begin(db, error) && db_execute(db, begin_sql, error) &&
                   db_query(db, NULL, "SELECT * FROM lease.begin_recovery()", NULL, &start, error);
    int deadline_ms = db_get_deadline(db);
    if (is_done && options->topic_number > db_int8(start, 0, 0)) {
        db_set_deadline(db, STATEMENT_MS);
        is_done = add_lost_records(db, options, start, ret_recovery, error) && count_endings(db, ret_recovery, error);
    }
    is_done = is_done && (options->actor == NULL || jump(db, options, ret_recovery, error));
    db_set_deadline(db, deadline_ms);
    db_result_free(start);
    (void)db_rollback(db, &ignored); /* a broken connection has rolled back too */
    return is_done;
}

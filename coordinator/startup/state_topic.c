/* See state_topic.h. */
#include "coordinator/startup/state_topic.h"

#include "common/buf.h"
#include "common/clock.h"
#include "common/stamp.h"

#include <stdlib.h>

enum { REBUILD, RESTATED, IS_LOSS, IS_COMPLETE, OFFSETS }; /* columns of latest_sql */
static const char latest_sql[] = "SELECT rebuild, restated, is_loss, completed_at IS NOT NULL, offsets"
                                 " FROM lease.state_rebuilds ORDER BY rebuild DESC LIMIT 1";

void state_topic_release(struct state_topic *found) {
    free(found->firsts);
    free(found->ends);
    *found = (struct state_topic){0};
}

bool state_topic_is_in_use(struct db *db, bool *ret_is_in_use, struct error *error) {
    struct db_result *rows = NULL;
    if (!db_query(db, NULL, "SELECT coalesce(max(published), 0) > 0 FROM lease.relay_status", NULL, &rows, error))
        return false;
    *ret_is_in_use = db_bool(rows, 0, 0);
    db_result_free(rows);
    return true;
}

static struct kafka_partition *list_partitions(const struct output_topic *topic, const int64_t *offsets) {
    struct kafka_partition *partitions = memory_alloc_array((size_t)topic->count, sizeof *partitions);
    for (int32_t i = 0; i < topic->count; i++)
        partitions[i] = (struct kafka_partition){topic->name, i, offsets != NULL ? offsets[i] : 0};
    return partitions;
}

bool state_topic_measure(struct kafka_reader *reader, const struct output_topic *topic, int timeout_ms,
                         int64_t *ret_lows, int64_t *ret_ends, struct error *error) {
    struct kafka_partition *lows = list_partitions(topic, NULL), *ends = list_partitions(topic, NULL);
    bool is_ok = kafka_reader_all_watermarks(reader, lows, ends, (size_t)topic->count, timeout_ms, error);
    for (int32_t i = 0; is_ok && i < topic->count; i++) {
        ret_lows[i] = lows[i].offset;
        ret_ends[i] = ends[i].offset;
    }
    free(lows);
    free(ends);
    return is_ok;
}

/* Sets has_firsts if the database has an offset for each partition. */
static bool read_latest(struct db *db, const struct output_topic *topic, struct state_topic *found,
                        struct error *error) {
    struct db_result *rows = NULL;
    if (!db_query(db, NULL, latest_sql, NULL, &rows, error))
        return false;
    if (db_rows(rows) > 0) {
        found->rebuild = db_int8(rows, 0, REBUILD);
        found->restated = db_int8(rows, 0, RESTATED);
        found->is_loss = db_bool(rows, 0, IS_LOSS);
        found->is_complete = db_bool(rows, 0, IS_COMPLETE);
        found->is_anchored = !db_is_null(rows, 0, OFFSETS);
        found->has_firsts = db_array_items(rows, 0, OFFSETS) == (size_t)topic->count;
    }
    for (int32_t i = 0; found->has_firsts && i < topic->count; i++)
        found->firsts[i] = db_array_int8(rows, 0, OFFSETS, (size_t)i);
    db_result_free(rows);
    return true;
}

static bool is_first_record(const struct state_topic *found, const struct message *message) {
    struct stamp stamp;
    stamp_read(message, &stamp);
    return message->offset == found->firsts[message->partition] && stamp.rebuild == found->rebuild &&
           stamp.edge == REBUILD_FIRST;
}

/* One partition at a time: the reader would otherwise fetch much of a large topic before the last one had its turn. */
static bool read_first(struct kafka_reader *reader, const struct kafka_partition *place, int64_t deadline_us,
                       struct state_topic *found, struct error *error) {
    if (!kafka_reader_assign(reader, place, 1, error))
        return false;
    for (int64_t left_ms = 0; (left_ms = (deadline_us - clock_monotonic_us()) / 1000) > 0;) {
        struct message message;
        enum kafka_read what = kafka_reader_poll(reader, (int)left_ms, &message, error);
        if (what == KAFKA_READ_MESSAGE || what == KAFKA_READ_END) {
            found->has_firsts = what == KAFKA_READ_MESSAGE && is_first_record(found, &message);
            return true;
        }
        if (what != KAFKA_READ_NOTHING && error->kind != ERROR_RETRY)
            return false;
    }
    return error_set(error, ERROR_RETRY, "kafka_timeout", "timed out reading the first record of %s[%d]", place->topic,
                     (int)place->partition);
}

bool state_topic_look(struct db *db, struct kafka_reader *reader, const struct output_topic *topic, int timeout_ms,
                      struct state_topic *ret_found, struct error *error) {
    struct state_topic *found = ret_found;
    int64_t *lows = memory_alloc_array((size_t)topic->count, sizeof *lows);
    *found = (struct state_topic){.firsts = memory_alloc_array((size_t)topic->count, sizeof *found->firsts),
                                  .ends = memory_alloc_array((size_t)topic->count, sizeof *found->ends)};
    bool is_ok = read_latest(db, topic, found, error) &&
                 state_topic_measure(reader, topic, timeout_ms, lows, found->ends, error);
    for (int32_t i = 0; is_ok && found->has_firsts && i < topic->count; i++) {
        const struct kafka_partition place = {topic->name, i, found->firsts[i]};
        found->has_firsts = place.offset >= lows[i] && place.offset < found->ends[i];
        if (found->has_firsts)
            is_ok = read_first(reader, &place, clock_monotonic_us() + timeout_ms * INT64_C(1000), found, error);
    }
    free(lows);
    return is_ok && kafka_reader_assign(reader, NULL, 0, error);
}

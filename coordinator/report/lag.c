/* How far behind; see lag.h. */
#include "coordinator/report/lag.h"

#include "common/buf.h"
#include "common/clock.h"
#include "coordinator/report/embedded.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One question to a broker; what is left of that for each after many had no answer; and how long the oldest records of all partitions may take to come. */
enum { REQUEST_MS = 5000, REQUEST_MS_LEAST = 200, OLDEST_MS = 10000, POLL_MS = 100 };

/* Columns of lag.sql and of lag_relay.sql. */
enum { TOPIC, PARTITION, NEXT_OFFSET, OWNER };
enum { RELAY_NEXT, RELAY_END, RELAY_BEHIND, RELAY_BEHIND_MS, RELAY_OWNER };

void lag_release(struct lag *lag) {
    free(lag->places);
    db_result_free(lag->partitions);
    db_result_free(lag->relay);
    *lag = (struct lag){0};
}

/* ---- what is there ---- */

static struct lag_place *add_place(struct lag *lag, const char *topic, int32_t partition) {
    lag->places = memory_resize(lag->places, lag->count + 1, sizeof *lag->places);
    lag->places[lag->count] = (struct lag_place){.topic = topic, .partition = partition, .next_offset = LAG_UNKNOWN, .end_offset = LAG_UNKNOWN,
                                                 .behind = LAG_UNKNOWN, .behind_ms = LAG_UNKNOWN};
    return &lag->places[lag->count++];
}

/* The first reason stays. */
static void halt(struct lag_place *place, const char *code) {
    if (place->halted[0] == '\0')
        snprintf(place->halted, sizeof place->halted, "%s", code);
}

/* What partition_judge_place of the coordinator finds in the watermarks, by its codes: the log was cut, or made anew; or records went with time before
 * they were read. */
static const char *judge_place(int64_t next_offset, int64_t low, int64_t end) {
    return next_offset > end ? "offset_beyond_log" : next_offset < low ? "offset_before_log" : NULL;
}

/* What the database knows of a partition, from the rows [first, end) of its topic. */
static void read_consumed(const struct db_result *rows, size_t first, size_t end, struct lag_place *place) {
    for (size_t row = first; row < end; row++) {
        if (db_is_null(rows, row, PARTITION) || db_int4(rows, row, PARTITION) != place->partition)
            continue;
        place->owner = db_text(rows, row, OWNER, NULL);
        if (!db_is_null(rows, row, NEXT_OFFSET))
            place->next_offset = db_int8(rows, row, NEXT_OFFSET);
    }
}

/* The metadata has just named the partition. That it is not known is what the client library says of one without a leader. */
static const char *why_untold(const struct error *error) {
    return strcmp(error->code, "kafka_unknown_topic") == 0 ? "kafka_no_leader" : error->code;
}

/* A partition that nobody has consumed, or that is halted, is behind by all that it has. Each one whose broker says nothing halves the patience with the next:
 * together they take ten seconds, and a moment each. */
static void measure(struct lag_place *place, struct kafka_reader *reader, int *patience_ms) {
    struct error error;
    int64_t low, end;
    if (!kafka_reader_watermarks(reader, place->topic, place->partition, *patience_ms, &low, &end, &error)) {
        halt(place, why_untold(&error));
        if (error.kind == ERROR_RETRY)
            *patience_ms = *patience_ms / 2 > REQUEST_MS_LEAST ? *patience_ms / 2 : REQUEST_MS_LEAST;
        return;
    }
    const char *why = judge_place(place->next_offset == LAG_UNKNOWN ? 0 : place->next_offset, low, end);
    if (why != NULL)
        halt(place, why);
    if (why != NULL || place->next_offset == LAG_UNKNOWN)
        place->next_offset = low;
    place->end_offset = end;
    place->behind = end - place->next_offset;
}

/* Any broker can tell of which partitions a topic is: an error that may pass says that none answers. */
static bool add_topics(struct lag *lag, struct kafka_reader *reader, struct error *error) {
    size_t rows = db_rows(lag->partitions);
    int patience_ms = REQUEST_MS;
    for (size_t first = 0, end; first < rows; first = end) {
        const char *topic = db_text(lag->partitions, first, TOPIC, NULL);
        int32_t partitions = 0;
        for (end = first + 1; end < rows && strcmp(db_text(lag->partitions, end, TOPIC, NULL), topic) == 0;)
            end++;
        if (!kafka_reader_partition_count(reader, topic, REQUEST_MS, &partitions, error)) {
            if (error->kind == ERROR_RETRY)
                return false;
            halt(add_place(lag, topic, LAG_UNKNOWN), error->code);
        }
        for (int32_t partition = 0; partition < partitions; partition++) {
            struct lag_place *place = add_place(lag, topic, partition);
            read_consumed(lag->partitions, first, end, place);
            measure(place, reader, &patience_ms);
        }
    }
    return true;
}

/* ---- how long it has waited ---- */

static struct lag_place *find_place(struct lag *lag, const struct message *message) {
    for (size_t i = 0; i < lag->count; i++)
        if (lag->places[i].partition == message->partition && strcmp(lag->places[i].topic, message->topic) == 0)
            return &lag->places[i];
    return NULL;
}

static size_t assign_waiting(struct lag *lag, struct kafka_reader *reader, struct error *error, bool *ret_is_ok) {
    struct kafka_partition *wanted = memory_alloc_array(lag->count + 1, sizeof *wanted);
    size_t count = 0;
    for (size_t i = 0; i < lag->count; i++) {
        struct lag_place *place = &lag->places[i];
        place->is_awaited = place->behind > 0;
        if (place->is_awaited)
            wanted[count++] = (struct kafka_partition){place->topic, place->partition, place->next_offset};
    }
    *ret_is_ok = count == 0 || kafka_reader_assign(reader, wanted, count, error);
    free(wanted);
    return count;
}

/* Takes what was read; true if it is the first word about its partition. */
static bool take_oldest(struct lag *lag, enum kafka_read read, const struct message *message, const struct error *error) {
    struct lag_place *place = find_place(lag, message);
    if (place == NULL || !place->is_awaited)
        return false;
    place->is_awaited = false;
    if (read == KAFKA_READ_PARTITION_ERROR) {
        halt(place, error->code);
        return true;
    }
    if (read == KAFKA_READ_END) { /* only gaps stood there */
        place->behind = 0;
        return true;
    }
    int64_t age_ms = message->timestamp_ms < 0 ? 0 : clock_wall_us() / 1000 - message->timestamp_ms;
    place->behind_ms = age_ms > 0 ? age_ms : 0;
    return true;
}

/* The first record of each partition that has any. What does not come in time has no time: the records behind are known all the same. */
static bool read_oldest(struct lag *lag, struct kafka_reader *reader, struct error *error) {
    bool is_ok = true;
    size_t left = assign_waiting(lag, reader, error, &is_ok);
    if (left == 0 || !is_ok)
        return is_ok;
    int64_t until_us = clock_monotonic_us() + OLDEST_MS * INT64_C(1000);
    while (left > 0 && is_ok && clock_monotonic_us() < until_us) {
        struct message message;
        enum kafka_read read = kafka_reader_poll(reader, POLL_MS, &message, error);
        if (read == KAFKA_READ_ERROR)
            is_ok = error->kind == ERROR_RETRY;
        else if (read != KAFKA_READ_NOTHING && !(read == KAFKA_READ_PARTITION_ERROR && error->kind == ERROR_RETRY))
            left -= take_oldest(lag, read, &message, error);
    }
    struct error ignored;
    return kafka_reader_assign(reader, NULL, 0, is_ok ? error : &ignored) && is_ok;
}

/* ---- the whole ---- */

static bool add_journal(struct lag *lag, struct db *db, struct error *error) {
    if (!db_query(db, NULL, embedded_query("lag_relay"), NULL, &lag->relay, error))
        return false;
    if (db_rows(lag->relay) == 0) /* nothing has ever been decided */
        return true;
    struct lag_place *place = add_place(lag, "journal", LAG_UNKNOWN);
    place->next_offset = db_int8(lag->relay, 0, RELAY_NEXT);
    place->end_offset = db_int8(lag->relay, 0, RELAY_END);
    place->behind = db_int8(lag->relay, 0, RELAY_BEHIND);
    place->behind_ms = db_is_null(lag->relay, 0, RELAY_BEHIND_MS) ? LAG_UNKNOWN : db_int8(lag->relay, 0, RELAY_BEHIND_MS);
    place->owner = db_is_null(lag->relay, 0, RELAY_OWNER) ? NULL : db_text(lag->relay, 0, RELAY_OWNER, NULL);
    return true;
}

bool lag_read(struct db *db, struct kafka_reader *reader, const char *topic_prefix, struct lag *ret_lag, struct error *error) {
    struct db_params params;
    *ret_lag = (struct lag){0};
    if (reader == NULL)
        return add_journal(ret_lag, db, error);
    db_params_init(&params);
    db_param_text(&params, topic_prefix);
    bool is_ok = db_query(db, NULL, embedded_query("lag"), &params, &ret_lag->partitions, error);
    db_params_release(&params);
    return is_ok && add_topics(ret_lag, reader, error) && read_oldest(ret_lag, reader, error) && add_journal(ret_lag, db, error);
}

static void add_to(struct lag_place *topic, const struct lag_place *place) {
    bool is_same_owner = topic->owner != NULL && place->owner != NULL && strcmp(topic->owner, place->owner) == 0;
    topic->partition = LAG_UNKNOWN;
    topic->next_offset = topic->end_offset = LAG_UNKNOWN;
    topic->behind = topic->behind == LAG_UNKNOWN || place->behind == LAG_UNKNOWN ? LAG_UNKNOWN : topic->behind + place->behind;
    topic->behind_ms = place->behind_ms > topic->behind_ms ? place->behind_ms : topic->behind_ms;
    if (topic->halted[0] == '\0')
        memcpy(topic->halted, place->halted, sizeof topic->halted);
    topic->owner = is_same_owner ? topic->owner : NULL;
}

void lag_sum_topics(struct lag *lag) {
    size_t topics = 0;
    for (size_t i = 0; i < lag->count; i++)
        if (topics > 0 && strcmp(lag->places[topics - 1].topic, lag->places[i].topic) == 0)
            add_to(&lag->places[topics - 1], &lag->places[i]);
        else
            lag->places[topics++] = lag->places[i];
    lag->count = topics;
}

void lag_describe(const struct lag_place *place, struct lag_texts *texts, const char **ret_values) {
    const int64_t numbers[LAG_NUMBERS] = {place->partition, place->next_offset, place->end_offset, place->behind, place->behind_ms};
    ret_values[0] = place->topic;
    for (size_t i = 0; i < LAG_NUMBERS; i++) {
        snprintf(texts->numbers[i], sizeof texts->numbers[i], "%lld", (long long)numbers[i]);
        ret_values[i + 1] = numbers[i] == LAG_UNKNOWN ? NULL : texts->numbers[i];
    }
    ret_values[LAG_NUMBERS + 1] = place->halted[0] != '\0' ? place->halted : NULL;
    ret_values[LAG_NUMBERS + 2] = place->owner;
}

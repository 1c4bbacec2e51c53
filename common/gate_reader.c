/* gate_reader; see gate_reader.h. Runs in the gate's thread. */
#include "common/gate_reader.h"

#include "common/clock.h"
#include "common/kafka_reader.h"
#include "common/topics.h"

#include <stdlib.h>
#include <string.h>

enum {
    GATE_READER_TIMEOUT_MS = 10000,
    BEGIN_AGAIN_MS = 500, /* between two tries to find the topic */
};

struct gate_reader {
    struct kafka_reader *reader;
    struct gate *gate; /* borrowed */
    char *topic;
    int32_t partition_count;
    struct kafka_partition *partitions;
    int timeout_ms;
    int64_t begun_us; /* the last try */
};

static bool ask_ends(struct gate_reader *reader, int timeout_ms, struct error *error) {
    if (!kafka_reader_partition_count(reader->reader, reader->topic, timeout_ms, &reader->partition_count, error))
        return false;
    size_t count = (size_t)reader->partition_count;
    int64_t *ends = memory_alloc_array(count + 1, sizeof *ends);
    free(reader->partitions);
    reader->partitions = memory_alloc_array(count + 1, sizeof *reader->partitions);
    bool done = true;
    for (int32_t i = 0; done && i < reader->partition_count; i++) {
        int64_t first, end;
        done = kafka_reader_watermarks(reader->reader, reader->topic, i, timeout_ms, &first, &end, error);
        ends[i] = done && end > first ? end : 0;
        reader->partitions[i] = (struct kafka_partition){reader->topic, i, KAFKA_OFFSET_BEGINNING};
    }
    if (done)
        gate_begin_topic(reader->gate, ends, reader->partition_count);
    free(ends);
    return done;
}

/* Reads all of the topic, as it is now, from its beginning. */
static bool begin(struct gate_reader *reader, struct error *error) {
    bool done = ask_ends(reader, reader->timeout_ms, error) &&
                kafka_reader_assign(reader->reader, reader->partitions, (size_t)reader->partition_count, error);
    if (!done)
        gate_suspend(reader->gate);
    reader->begun_us = clock_monotonic_us();
    return done;
}

bool gate_reader_new(const struct gate_reader_options *options, struct gate *gate, struct gate_reader **ret_reader,
                     struct error *error) {
    struct gate_reader *reader = memory_alloc(sizeof *reader);
    struct buf topic = BUF_INIT;
    topic_full_name(&topic, options->topic_prefix ? options->topic_prefix : "", TOPIC_STATE);
    reader->topic = buf_take(&topic, NULL);
    reader->gate = gate;
    const struct kafka_reader_options kafka = {.settings = options->settings, .group = options->group};
    reader->timeout_ms = options->timeout_ms > 0 ? options->timeout_ms : GATE_READER_TIMEOUT_MS;
    if (!kafka_reader_new(&kafka, &reader->reader, error) || !begin(reader, error)) {
        gate_reader_free(reader);
        return false;
    }
    *ret_reader = reader;
    return true;
}

void gate_reader_free(struct gate_reader *reader) {
    if (reader == NULL)
        return;
    kafka_reader_free(reader->reader);
    free(reader->partitions);
    free(reader->topic);
    free(reader);
}

/* The topic is missing, or its log begins after where we stand or ends before it. */
static bool is_of_lost_topic(const struct error *error) {
    return strcmp(error->code, "kafka_offset_out_of_range") == 0 || strcmp(error->code, "kafka_unknown_topic") == 0;
}

static bool begin_again(struct gate_reader *reader, int timeout_ms, struct error *error) {
    struct message ignored;
    gate_suspend(reader->gate);
    if (!kafka_reader_assign(reader->reader, NULL, 0, error))
        return false;
    int64_t wait_ms = BEGIN_AGAIN_MS - (clock_monotonic_us() - reader->begun_us) / 1000;
    if (wait_ms > 0) {
        kafka_reader_poll(reader->reader, wait_ms < timeout_ms ? (int)wait_ms : timeout_ms, &ignored, error);
        return true;
    }
    if (begin(reader, error))
        return true;
    if (is_of_lost_topic(error))
        error->kind = ERROR_RETRY;
    return false;
}

bool gate_reader_poll(struct gate_reader *reader, int timeout_ms, size_t *ret_count, struct error *error) {
    size_t count = 0;
    bool done = !gate_must_begin(reader->gate) || begin_again(reader, timeout_ms, error), is_over = false;
    while (done && !is_over && !gate_must_begin(reader->gate) && count < GATE_READER_AT_ONCE) {
        struct message message;
        switch (kafka_reader_poll(reader->reader, count == 0 ? timeout_ms : 0, &message, error)) {
        case KAFKA_READ_NOTHING:
            is_over = true;
            break;
        case KAFKA_READ_MESSAGE:
            done = gate_feed(reader->gate, &message, error);
            count++;
            break;
        case KAFKA_READ_END:
            gate_reached(reader->gate, message.partition, message.offset);
            break;
        case KAFKA_READ_PARTITION_ERROR:
        case KAFKA_READ_ERROR:
            done = is_of_lost_topic(error);
            if (done)
                gate_suspend(reader->gate);
            break;
        }
    }
    if (ret_count != NULL)
        *ret_count = count;
    return done;
}

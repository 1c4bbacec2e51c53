/* See rebuild.h. */
#include "coordinator/relay/rebuild.h"

#include "common/buf.h"
#include "common/clock.h"

#include <stdlib.h>

enum {
    BROKER_MS = 10000,
    CHECK_MS = 1000, /* publishing waits for this question */
};

void rebuild_release(struct rebuild *rebuild) {
    state_topic_release(&rebuild->found);
    *rebuild = (struct rebuild){0};
}

static bool ends_too_early(const struct rebuild *rebuild, const struct relay_progress *progress) {
    const struct output_topic *topic = rebuild->options.topic;
    for (int32_t i = 0; i < topic->count; i++)
        if (rebuild->found.ends[i] < progress->position[topic->first + i])
            return true;
    return false;
}

bool rebuild_open(struct rebuild *rebuild, const struct rebuild_options *options, const struct relay_progress *progress,
                  int64_t seen, struct error *error) {
    *rebuild = (struct rebuild){.options = *options, .checked_us = clock_monotonic_us()};
    const struct state_topic *found = &rebuild->found;
    if (!state_topic_look(options->store->db, options->reader, options->topic, BROKER_MS, &rebuild->found, error))
        return false;
    bool is_loss = ends_too_early(rebuild, progress) || (found->is_anchored && !found->has_firsts);
    /* A restored database may not know the latest rebuild, and gates would wait for that one to end. */
    if (found->has_firsts && !is_loss && seen <= found->rebuild) {
        rebuild->id = found->rebuild;
        rebuild->phase = REBUILD_RESTATING;
        return true;
    }
    rebuild->id = options->store->epoch;
    rebuild->edges_missing = options->topic->count;
    log_write(options->log, is_loss ? LOG_WARNING : LOG_INFO,
              is_loss ? "lease.state has lost records: rebuilding it" : "writing all leases to lease.state", "rebuild",
              LOG_N(rebuild->id), NULL);
    return relay_store_begin_rebuild(options->store, is_loss, error);
}

/* A producer goes on writing to a topic that was replaced, and only the offsets tell. */
void rebuild_acknowledged(struct rebuild *rebuild, int32_t partition, int64_t offset, bool is_edge) {
    if (is_edge && rebuild->phase == REBUILD_NEW)
        rebuild->found.firsts[partition] = offset;
    rebuild->edges_missing -= is_edge;
    if (offset < 0)
        return;
    rebuild->has_lost_records |= offset < rebuild->found.ends[partition];
    rebuild->found.ends[partition] = offset + 1;
}

/* Retention removes the oldest records of a topic that was created with the wrong cleanup policy. Brokers that do not
 * answer are noticed by the publisher. */
static void check_beginnings(struct rebuild *rebuild) {
    const struct output_topic *topic = rebuild->options.topic;
    int64_t *lows = memory_alloc_array((size_t)topic->count, sizeof *lows);
    int64_t *ends = memory_alloc_array((size_t)topic->count, sizeof *ends);
    struct error ignored;
    if (state_topic_measure(rebuild->options.reader, topic, CHECK_MS, lows, ends, &ignored))
        for (int32_t i = 0; i < topic->count; i++)
            rebuild->has_lost_records |= lows[i] > rebuild->found.firsts[i];
    rebuild->checked_us = clock_monotonic_us();
    free(lows);
    free(ends);
}

static bool anchor(struct rebuild *rebuild, struct error *error) {
    const struct output_topic *topic = rebuild->options.topic;
    for (int32_t i = 0; i < topic->count; i++)
        if (rebuild->found.firsts[i] < 0)
            return error_set(error, ERROR_RETRY, "kafka_no_offset", "%s[%d] did not return the offset of a record",
                             topic->name, (int)i);
    rebuild->phase = REBUILD_RESTATING;
    return relay_store_anchor_rebuild(rebuild->options.store, rebuild->found.firsts, topic->count, error);
}

static bool restate_batch(struct rebuild *rebuild, struct error *error) {
    bool is_last = false;
    if (!relay_store_continue_rebuild(rebuild->options.store, rebuild->options.batch, &rebuild->last_number, &is_last,
                                      error))
        return false;
    if (is_last)
        rebuild->phase = REBUILD_PUBLISHING;
    return true;
}

static bool complete(struct rebuild *rebuild, struct error *error) {
    bool is_news = false;
    rebuild->phase = REBUILD_COMPLETE;
    if (!relay_store_complete_rebuild(rebuild->options.store, rebuild->id, &is_news, error))
        return false;
    if (is_news)
        log_write(rebuild->options.log, LOG_INFO, "lease.state is complete", "rebuild", LOG_N(rebuild->id), NULL);
    return true;
}

/* One batch at a time is unpublished, so memory stays flat and new decisions wait for that batch at most. */
bool rebuild_has_work(const struct rebuild *rebuild, int64_t published) {
    return rebuild->phase == REBUILD_RESTATING && published >= rebuild->last_number;
}

bool rebuild_step(struct rebuild *rebuild, int64_t published, bool *ret_must_end, struct error *error) {
    *ret_must_end = false;
    if (rebuild->phase != REBUILD_NEW && clock_monotonic_us() - rebuild->checked_us >= rebuild->options.check_ms * 1000)
        check_beginnings(rebuild);
    if (rebuild->has_lost_records)
        return relay_store_begin_rebuild(rebuild->options.store, true, error) &&
               error_set(error, ERROR_RETRY, "kafka_state_lost", "%s has lost records, and is rebuilt",
                         rebuild->options.topic->name);
    if (rebuild->phase == REBUILD_NEW && rebuild->edges_missing == 0 && !anchor(rebuild, error))
        return false;
    if (rebuild_has_work(rebuild, published) && !restate_batch(rebuild, error))
        return false;
    if (rebuild->phase == REBUILD_PUBLISHING && published >= rebuild->last_number) {
        rebuild->phase = REBUILD_ENDING;
        rebuild->edges_missing = rebuild->options.topic->count;
        *ret_must_end = true;
    }
    return rebuild->phase != REBUILD_ENDING || rebuild->edges_missing > 0 || complete(rebuild, error);
}

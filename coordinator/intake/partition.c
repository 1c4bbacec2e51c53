/* One input partition; see partition.h. */
#include "coordinator/intake/partition.h"

#include "common/buf.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

struct partition *partition_new(const char *topic, int32_t number, struct lane *lane) {
    struct partition *partition = memory_alloc(sizeof *partition);
    partition->topic = memory_copy_text(topic);
    partition->number = number;
    partition->lane = lane;
    partition->published = partition->reached = PARTITION_NEVER;
    partition->read_from = partition->compared_at = -1;
    atomic_init(&partition->committed, PARTITION_NEVER);
    atomic_init(&partition->committed_ms, 0);
    atomic_init(&partition->generation, 1);
    return partition;
}

void partition_free(struct partition *partition) {
    if (partition == NULL)
        return;
    free(partition->topic);
    free(partition);
}

void partition_invalidate(struct partition *partition) {
    atomic_fetch_add(&partition->generation, 1);
}

void partition_refuse(struct partition *partition, uint64_t generation) {
    uint64_t expected = generation;
    if (atomic_compare_exchange_strong(&partition->generation, &expected, generation + 1))
        atomic_store(&partition->is_refused, true);
}

bool partition_is_current(struct partition *partition, uint64_t generation) {
    return atomic_load(&partition->generation) == generation;
}

bool partition_follows(struct partition *partition, int32_t broker) {
    bool is_first = partition->read_from < 0 && partition->compared_at < 0;
    bool follows = is_first || broker == partition->read_from || broker == partition->compared_at;
    if (broker < 0)
        return true;
    partition->read_from = broker;
    if (follows)
        partition->compared_at = broker;
    return follows;
}

int64_t partition_checksum(const struct message *message) {
    uLong sum = crc32_z(0, NULL, 0);
    if (message->key != NULL)
        sum = crc32_z(sum, message->key, message->key_size);
    if (message->value != NULL)
        sum = crc32_z(sum, message->value, message->value_size);
    return (int64_t)sum;
}

void partition_begin_measuring(struct partition *partition, int64_t from, int64_t end, int64_t now_ms) {
    partition->begun = from;
    partition->end = end;
    partition->begun_ms = partition->arrived_ms = now_ms;
    partition->current_ms = 0;
    atomic_store(&partition->committed, PARTITION_NEVER);
    atomic_store(&partition->committed_ms, 0);
}

/* The offset behind all that is decided. */
static int64_t done_of(const struct partition *partition) {
    int64_t committed = atomic_load(&partition->committed);
    int64_t done = committed != PARTITION_NEVER ? committed : partition->begun;
    return done >= partition->handed && partition->reached > done ? partition->reached : done;
}

/* What waits came behind the last record that was committed, and after the moment when last nothing waited. */
static int64_t waiting_since_ms(struct partition *partition) {
    int64_t committed_ms = atomic_load(&partition->committed_ms);
    if (committed_ms <= 0 && partition->current_ms == 0)
        return partition->begun_ms;
    return committed_ms > partition->current_ms ? committed_ms : partition->current_ms;
}

struct partition_lag partition_measure(struct partition *partition, int64_t known_end, int64_t now_ms) {
    int64_t done = done_of(partition);
    if (known_end > partition->end)
        partition->end = known_end;
    if (partition->unread_ms != 0 && now_ms - partition->unread_ms > PARTITION_TAKING_MS)
        return (struct partition_lag){.records = partition->end > done ? partition->end - done : 0, .age_ms = now_ms - partition->unread_ms};
    if (done >= partition->end) {
        partition->current_ms = now_ms;
        return (struct partition_lag){0};
    }
    int64_t since_ms = waiting_since_ms(partition);
    return (struct partition_lag){.records = partition->end - done, .age_ms = now_ms > since_ms ? now_ms - since_ms : 0};
}

static int64_t handed_of(const struct partition *partition) {
    return partition->handed != PARTITION_NEVER ? partition->handed : 0;
}

bool partition_is_drained(const struct partition *partition) {
    int64_t committed = atomic_load(&partition->committed);
    return partition->state == PARTITION_RUNNING && handed_of(partition) == (committed != PARTITION_NEVER ? committed : partition->begun);
}

bool partition_can_skip(const struct partition *partition, int64_t now_ms) {
    return partition_is_drained(partition) && partition->reached > handed_of(partition) && now_ms - partition->arrived_ms > PARTITION_QUIET_MS;
}

void partition_skip(struct partition *partition) {
    partition->handed = partition->reached;
    atomic_store(&partition->committed, partition->reached);
}

bool partition_judge_place(const struct partition_evidence *evidence, int64_t *ret_start, bool *ret_compare,
                           struct error *error) {
    if (evidence->partitions_known > 0 && evidence->partitions_known != evidence->partitions_now)
        return error_set(error, ERROR_FATAL, "partition_count_changed",
                         "the topic has %" PRId32 " partitions but had %" PRId32
                         " when it was first consumed: keys may have moved",
                         evidence->partitions_now, evidence->partitions_known);
    *ret_compare = false;
    int64_t next_offset = evidence->next_offset == PARTITION_NEVER ? 0 : evidence->next_offset;
    if (next_offset < evidence->low)
        return error_set(error, ERROR_FATAL, "offset_before_log",
                         "the next offset is %" PRId64 ", but the log begins at %" PRId64 ": records were deleted before they were consumed",
                         next_offset, evidence->low);
    if (next_offset > evidence->high)
        return error_set(error, ERROR_FATAL, "offset_beyond_log",
                         "the next offset is %" PRId64 ", but the log ends at %" PRId64
                         ": it was truncated or the topic recreated",
                         next_offset, evidence->high);
    *ret_start = next_offset;
    /* At the very beginning of what is left, the record before is gone with time and nothing can be compared. */
    *ret_compare = next_offset > 0 && evidence->last_offset >= evidence->low;
    return true;
}

enum partition_answer partition_judge_answer(const struct error *error) {
    if (error->kind != ERROR_FATAL || strncmp(error->code, "kafka_", 6) != 0)
        return PARTITION_ANSWER_OTHER;
    /* Retention moved the beginning since we asked for it: the next look compares anew. */
    if (strcmp(error->code, "kafka_offset_out_of_range") == 0)
        return PARTITION_ANSWER_LATER;
    /* So answers a broker that has just started, too; of a topic that is really gone, the group takes the partitions away. */
    if (strcmp(error->code, "kafka_unknown_topic") == 0)
        return PARTITION_ANSWER_LATER;
    return PARTITION_ANSWER_HALT;
}

bool partition_judge_record(const struct partition_evidence *evidence, struct error *error) {
    if (!evidence->has_record || evidence->record_offset != evidence->last_offset)
        return error_set(error, ERROR_FATAL, "topic_recreated",
                         "the last consumed record is missing from offset %" PRId64, evidence->last_offset);
    if (evidence->record_timestamp != evidence->last_timestamp || evidence->record_checksum != evidence->last_checksum)
        return error_set(error, ERROR_FATAL, "topic_recreated",
                         "the record at offset %" PRId64 " is not the one that was consumed there", evidence->last_offset);
    return true;
}

/* See state_read.h. */
#include "common/state_read.h"

#include "common/buf.h"

#include <stdlib.h>

void state_read_begin(struct state_read *read, const int64_t *ends, int32_t count, bool needs_records) {
    free(read->partitions);
    *read = (struct state_read){
        .partitions = memory_alloc_array((size_t)count + 1, sizeof *read->partitions),
        .count = count,
        .earlier = read->rebuild,
        .has_begun = true,
    };
    for (int32_t i = 0; i < count; i++)
        read->partitions[i] = (struct state_partition){.end = ends[i], .is_empty = needs_records && ends[i] == 0};
}

void state_read_release(struct state_read *read) {
    free(read->partitions);
    *read = (struct state_read){0};
}

struct state_partition *state_read_find(const struct state_read *read, int32_t partition) {
    return partition >= 0 && partition < read->count ? &read->partitions[partition] : NULL;
}

/* A new rebuild may be on a topic with more partitions. And a client that was cut off while the topic was replaced goes
 * on at its old offset, past the rebuild's first record. Each rebuild causes at most one new read. */
static void take_new_rebuild(struct state_read *read, struct state_partition *partition, int64_t offset,
                             const struct stamp *stamp) {
    partition->seen = stamp->rebuild;
    if (stamp->rebuild > read->rebuild)
        read->rebuild = stamp->rebuild;
    if (stamp->rebuild > read->earlier && (stamp->edge != REBUILD_FIRST || offset >= partition->end))
        read->must_begin = true;
}

void state_read_take(struct state_read *read, const struct message *record, const struct stamp *stamp) {
    struct state_partition *partition = state_read_find(read, record->partition);
    if (partition == NULL || stamp->rebuild < partition->seen)
        return;
    partition->is_empty = false;
    if (stamp->rebuild > partition->seen)
        take_new_rebuild(read, partition, record->offset, stamp);
    if (stamp->edge == REBUILD_FIRST)
        partition->begun = stamp->rebuild;
    if (stamp->edge == REBUILD_LAST && partition->begun == stamp->rebuild)
        partition->rebuilt = stamp->rebuild;
}

void state_read_reach(struct state_read *read, int32_t partition, int64_t offset) {
    struct state_partition *found = state_read_find(read, partition);
    if (found != NULL && offset > found->position)
        found->position = offset;
}

bool state_read_is_complete(const struct state_read *read) {
    for (int32_t i = 0; i < read->count; i++) {
        const struct state_partition *partition = &read->partitions[i];
        if (partition->is_empty || partition->position < partition->end || partition->rebuilt != read->rebuild)
            return false;
    }
    return read->has_begun;
}

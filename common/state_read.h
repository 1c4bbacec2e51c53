/* How far a gate has read lease.state, and whether what it has read is complete. Private to gate.c; pure.
 *
 * Reaching the end is not enough, because the topic may be new. The relay writes all leases between two records in each
 * partition, the rebuild's first and last, and stamps every record with its latest rebuild. A reader has the whole
 * state once it has seen both records of the highest rebuild in every partition. Releases up to 0.5.0 stamped nothing;
 * a topic that only they wrote is taken as complete, unless a partition is empty. */
#ifndef LEASE_STATE_READ_H
#define LEASE_STATE_READ_H

#include "common/stamp.h"

#include <stdbool.h>
#include <stdint.h>

struct state_partition {
    int64_t end, position;
    int64_t number;  /* the highest journal number in it */
    int64_t seen;    /* the highest rebuild on any of its records */
    int64_t begun;   /* the highest rebuild whose first record was read */
    int64_t rebuilt; /* the highest one that was read from its first record to its last */
    bool is_empty;
};

struct state_read {
    struct state_partition *partitions;
    int32_t count;
    int64_t rebuild; /* the highest in any partition; 0: none */
    int64_t earlier; /* the same, of the read before this one */
    bool has_begun;
    bool must_begin; /* the topic may be another one by now, so reading on may not complete it */
};

/* Starts a new read. `ends` as for gate_begin. needs_records: an empty partition is incomplete. */
void state_read_begin(struct state_read *read, const int64_t *ends, int32_t count, bool needs_records);
void state_read_release(struct state_read *read);

/* NULL if the topic had no such partition when the read began. */
struct state_partition *state_read_find(const struct state_read *read, int32_t partition);

void state_read_take(struct state_read *read, const struct message *record, const struct stamp *stamp);
void state_read_reach(struct state_read *read, int32_t partition, int64_t offset);

bool state_read_is_complete(const struct state_read *read);

#endif

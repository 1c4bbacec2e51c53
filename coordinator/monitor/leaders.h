/* Finds the input and output partitions that have no leader. A consumer gets no error for one, only no records.
 * Used by the coordinator's heartbeat and by leasectl doctor. */
#ifndef LEASE_LEADERS_H
#define LEASE_LEADERS_H

#include "common/buf.h"
#include "common/event.h"
#include "common/kafka_admin.h"

struct leaderless_partition {
    char *topic;
    int32_t partition;
    const char *kind; /* whose commands it carries, borrowed; NULL: all kinds depend on it */
};

struct leaderless {
    struct leaderless_partition *partitions;
    size_t count;
};

/* Appends to `found`, which starts zeroed and is released in either case. Fails if no broker answers. Topics that are
 * missing or forbidden are skipped: the startup checks and the intake report those. */
bool leaders_find_missing(struct kafka_admin *admin, const char *topic_prefix, const struct event_kind *kinds,
                          size_t kind_count, struct leaderless *found, struct error *error) MUST_USE;
void leaders_release(struct leaderless *found);

/* Appends "no leader for a[0], b[3]"; a long list ends with a count. */
void leaders_describe(const struct leaderless *found, struct buf *text);

#endif

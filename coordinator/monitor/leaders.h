/* Finds the input and output partitions that have no leader. A consumer gets no error for one, only no records.
 * Used by the coordinator's heartbeat and by leasectl doctor. */
#ifndef LEASE_LEADERS_H
#define LEASE_LEADERS_H

#include "common/buf.h"
#include "common/event.h"
#include "common/kafka_admin.h"

struct leaderless_partition {
    char *topic;
    int32_t partition; /* KAFKA_NO_TOPIC: the topic is missing, or may not be read */
    const char *kind;  /* whose commands it carries, borrowed; NULL: all kinds depend on it */
};

struct leaderless {
    struct leaderless_partition *partitions;
    size_t count;
    size_t topic_count; /* of the entries, those that stand for a whole topic */
};

/* Appends to `found`, which starts zeroed and is released in either case. Fails if no broker answers. */
bool leaders_find_missing(struct kafka_admin *admin, const char *topic_prefix, const struct event_kind *kinds,
                          size_t kind_count, struct leaderless *found, struct error *error) MUST_USE;
void leaders_release(struct leaderless *found);

/* Whether `found` has the whole topic of this kind, and adding it. */
bool leaders_lack_topic(const struct leaderless *found, const char *kind);
void leaders_add_topic(struct leaderless *found, const char *topic, const char *kind);

/* Whether it has more than the whole topics of kinds, each of which stops only its own kind. */
bool leaders_stop_all(const struct leaderless *found);

/* Appends "no leader for a[0], b[3]", without the topics of kinds; a long list ends with a count. */
void leaders_describe(const struct leaderless *found, struct buf *text);

#endif

/* Is lease.state still the topic that the relay last rebuilt? The database knows where the rebuild's first record
 * stands in each partition. Compaction never removes those records, so a topic without them is new, or a copy, or has
 * lost its beginning. Used by the relay when it takes over, and by leasectl doctor. */
#ifndef LEASE_STATE_TOPIC_H
#define LEASE_STATE_TOPIC_H

#include "common/db.h"
#include "common/kafka_reader.h"
#include "coordinator/relay/outputs.h"

struct state_topic {
    /* What the database knows of the latest rebuild. */
    int64_t rebuild; /* 0: there has been none */
    int64_t restated;
    bool is_loss, is_complete;
    bool is_anchored; /* its first records were acknowledged */

    /* What the brokers have, for each partition of the topic as it is now. */
    int64_t *firsts; /* the offsets of the rebuild's first records; valid if has_firsts */
    int64_t *ends;
    bool has_firsts;
};

/* Replaces what the reader was assigned. Release the result in either case. */
bool state_topic_look(struct db *db, struct kafka_reader *reader, const struct output_topic *topic, int timeout_ms,
                      struct state_topic *ret_found, struct error *error) MUST_USE;
void state_topic_release(struct state_topic *found);

/* Whether any decision of this database has been published. */
bool state_topic_is_in_use(struct db *db, bool *ret_is_in_use, struct error *error) MUST_USE;

/* Where each partition begins and ends. Both arrays have an entry for each partition. */
bool state_topic_measure(struct kafka_reader *reader, const struct output_topic *topic, int timeout_ms,
                         int64_t *ret_lows, int64_t *ret_ends, struct error *error) MUST_USE;

#endif

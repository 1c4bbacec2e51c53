/* How large a batch and a dead letter the output topics accept. The relay learns this from refusals: coordinators need
 * no DescribeConfigs, and a topic's limit can change while they run. Pure functions; one thread. */
#ifndef LEASE_SIZE_LIMITS_H
#define LEASE_SIZE_LIMITS_H

#include "common/kafka_producer.h"
#include "common/record.h"

/* Starts zeroed. 0: nothing was refused yet. */
struct size_limits {
    size_t batch_bytes;
    size_t letter_bytes;
};

/* Lowers one limit. False if that cannot help: a single record was refused that must not, or cannot, be shortened. */
bool size_limits_lower(struct size_limits *limits, const struct kafka_oversize *refused, bool is_dead_letter);

/* `record` is the dead letter of `row`. If it exceeds the learned limit or `most_bytes`, encodes a truncated one in its
 * place, which says so in lease_dlq_detail, and returns true. The journal is not affected. */
bool size_limits_truncate(const struct size_limits *limits, size_t most_bytes, struct record *record,
                          const struct journal_row *row, int64_t epoch);

#endif

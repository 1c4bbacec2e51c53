/*
 * kafka_admin: creates topics and says how they are set up. For leasectl and tests; the daemon only describes.
 */
#ifndef LEASE_KAFKA_ADMIN_H
#define LEASE_KAFKA_ADMIN_H

#include "common/kafka_config.h"

struct kafka_admin;

bool kafka_admin_new(const struct kafka_settings *settings, struct kafka_admin **ret_admin, struct error *error)
    __attribute__((warn_unused_result));
/* For creating and altering topics, which may take a broker longer than other clients wait for an answer. */
bool kafka_admin_new_patient(const struct kafka_settings *settings, struct kafka_admin **ret_admin, struct error *error) MUST_USE;
/* For kafka_admin_find_ends, if the ends are to include what waits in or after a producer's open transaction. */
bool kafka_admin_new_watching(const struct kafka_settings *settings, struct kafka_admin **ret_admin, struct error *error) MUST_USE;
void kafka_admin_free(struct kafka_admin *admin);

struct kafka_topic_config {
    const char *key;
    const char *value;
};

struct kafka_topic_spec {
    const char *name;
    int32_t partitions;
    int32_t replicas; /* ≤ 0 = the broker's default */
    const struct kafka_topic_config *configs;
    size_t config_count;
};

enum kafka_created {
    KAFKA_CREATED,
    KAFKA_EXISTS,
    KAFKA_NOT_CREATED, /* error of that entry says why */
};

struct kafka_create_result {
    enum kafka_created created;
    struct error error;
};

/* One result per topic, in order. False if the request as a whole failed (results are then unset). When it returns, the
 * topics that were created have been seen in the cluster's metadata with all their partitions led, or timeout_ms passed. */
bool kafka_admin_create_topics(struct kafka_admin *admin, const struct kafka_topic_spec *topics, size_t count,
                               int timeout_ms, struct kafka_create_result *ret_results, struct error *error)
    __attribute__((warn_unused_result));

/* 0 in *ret_count if there is no such topic. */
bool kafka_admin_partition_count(struct kafka_admin *admin, const char *topic, int timeout_ms, int32_t *ret_count,
                                 int32_t *ret_replicas, struct error *error) MUST_USE;

/* Calls back for each partition of these topics that has no leader, after one request. For a missing or forbidden topic, once with KAFKA_NO_TOPIC. */
enum { KAFKA_NO_TOPIC = -1 };
typedef void kafka_partition_fn(void *context, size_t topic, int32_t partition);
bool kafka_admin_find_leaderless(struct kafka_admin *admin, const char *const *topics, size_t count, int timeout_ms,
                                 kafka_partition_fn *each, void *context, struct error *error) MUST_USE;

/* Where the log of each partition of these topics ends; -1 if its leader does not say in
 * time. Missing topics and partitions without a leader are left out. Names are borrowed from `topics`; free() *ret_ends. */
bool kafka_admin_find_ends(struct kafka_admin *admin, const char *const *topics, size_t count, int timeout_ms,
                           struct kafka_partition **ret_ends, size_t *ret_count, struct error *error) MUST_USE;

/* How many members a consumer group has; 0 if there is no such group. FATAL kafka_not_authorized: this client may not use it. */
bool kafka_admin_member_count(struct kafka_admin *admin, const char *group, int timeout_ms, int32_t *ret_count,
                              struct error *error) MUST_USE;

/* Calls back for each configuration entry of a topic. is_inherited: the value is the broker's, not set on the topic. */
typedef void kafka_config_fn(void *context, const char *key, const char *value, bool is_inherited);
bool kafka_admin_describe_config(struct kafka_admin *admin, const char *topic, int timeout_ms, kafka_config_fn *each,
                                 void *context, struct error *error) MUST_USE;

/* Sets one value and keeps the topic's others. librdkafka 2.0.2 can only replace them all, so they are read and written back. */
bool kafka_admin_set_config(struct kafka_admin *admin, const char *topic, const struct kafka_topic_config *config, int timeout_ms,
                            struct error *error) MUST_USE;

#endif

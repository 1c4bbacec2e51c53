/* A member of a consumer group; see kafka_member.h. Runs in its owner's thread. */
#include "common/kafka_member.h"

#include "common/buf.h"
#include "common/clock.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    SESSION_MS = 10000,
    POLL_MS_MINIMUM = 15000, /* an owner may ask brokers and database a few questions between two polls */
    HEARTBEAT_MS = 1000,     /* a rebalance is noticed this soon at the latest */
    HEARTBEATS = 3,          /* in a session, so that it survives some that are late */
    ANSWER_MS = 5000,
    SOCKET_MS_MAX = 300000, /* librdkafka's limit */
    CLOSE_POLL_MS = 20,
};

struct kafka_member {
    struct kafka_client client;
    rd_kafka_queue_t *queue; /* rebalances and errors */
    kafka_rebalance_fn *rebalance;
    void *context;
    bool was_assigned; /* the group has answered, if only with nothing */
    bool is_closed;
};

static void tell(struct kafka_member *member, enum kafka_rebalance what, const rd_kafka_topic_partition_list_t *list) {
    struct kafka_partition *partitions = memory_alloc_array((size_t)list->cnt + 1, sizeof *partitions);
    for (int i = 0; i < list->cnt; i++)
        partitions[i] = (struct kafka_partition){list->elems[i].topic, list->elems[i].partition, KAFKA_OFFSET_NONE};
    member->rebalance(member->context, what, partitions, (size_t)list->cnt);
    free(partitions);
}

/* librdkafka goes on with the group only after an assign or unassign call, even one for no partitions. */
static bool follow(struct kafka_member *member, rd_kafka_resp_err_t code, const rd_kafka_topic_partition_list_t *list,
                   struct error *error) {
    rd_kafka_t *handle = member->client.handle;
    bool is_assigned = code == RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS;
    if (!is_assigned && code != RD_KAFKA_RESP_ERR__REVOKE_PARTITIONS) {
        rd_kafka_assign(handle, NULL);
        return kafka_error_set(error, code, "rebalance", NULL);
    }
    if (is_assigned)
        tell(member, KAFKA_ASSIGNED, list);
    else
        tell(member, rd_kafka_assignment_lost(handle) ? KAFKA_LOST : KAFKA_REVOKED, list);
    rd_kafka_topic_partition_list_t *none = memory_or_exit(rd_kafka_topic_partition_list_new(0));
    rd_kafka_error_t *failure =
        is_assigned ? rd_kafka_incremental_assign(handle, none) : rd_kafka_incremental_unassign(handle, none);
    rd_kafka_topic_partition_list_destroy(none);
    return failure == NULL || kafka_error_take(error, failure, "rebalance");
}

static void on_rebalance(rd_kafka_t *handle, rd_kafka_resp_err_t code, rd_kafka_topic_partition_list_t *list,
                         void *opaque) {
    (void)handle;
    struct kafka_member *member = opaque; /* the client is its first member */
    member->was_assigned = true;
    if (!follow(member, code, list, &member->client.event))
        member->client.has_event = true;
}

static void set_callbacks(rd_kafka_conf_t *conf, void *context) {
    (void)context;
    rd_kafka_conf_set_rebalance_cb(conf, on_rebalance);
}

static bool init_client(struct kafka_member *member, const struct kafka_consumer_options *options,
                        struct error *error) {
    int session = options->session_timeout_ms ? options->session_timeout_ms : SESSION_MS;
    int poll = session * 3 > POLL_MS_MINIMUM ? session * 3 : POLL_MS_MINIMUM;
    char session_ms[16], poll_ms[16], heartbeat_ms[16], socket_ms[16];
    snprintf(session_ms, sizeof session_ms, "%d", session);
    snprintf(poll_ms, sizeof poll_ms, "%d", options->max_poll_ms ? options->max_poll_ms : poll);
    snprintf(heartbeat_ms, sizeof heartbeat_ms, "%d",
             session / HEARTBEATS < HEARTBEAT_MS ? session / HEARTBEATS : HEARTBEAT_MS);
    /* A commit can stand behind a join, which waits for a dead member's session. Its timeout would abort that join. */
    snprintf(socket_ms, sizeof socket_ms, "%d",
             session + ANSWER_MS < SOCKET_MS_MAX ? session + ANSWER_MS : SOCKET_MS_MAX);
    /* While a group's leader waits for the metadata of its assignment, any other metadata makes librdkafka rejoin. With
     * a refresh each second and a slow broker, no member is ever assigned. A member fetches nothing, so it needs a
     * refresh only to notice added partitions. */
    const struct kafka_default defaults[] = {{"heartbeat.interval.ms", heartbeat_ms},
                                             {"socket.timeout.ms", socket_ms},
                                             {"topic.metadata.refresh.interval.ms", "30000"},
                                             {NULL, NULL}};
    const struct kafka_default fixed[] = {
        {"group.id", options->group},
        {"partition.assignment.strategy", "cooperative-sticky"},
        {"session.timeout.ms", session_ms},
        {"max.poll.interval.ms", poll_ms},
        {"enable.auto.commit", "false"},
        {"enable.auto.offset.store", "false"},
        {NULL, NULL},
    };
    return kafka_client_init(&member->client, KAFKA_ROLE_CONSUMER, options->settings, defaults, fixed, set_callbacks,
                             NULL, error);
}

bool kafka_member_subscribe(struct kafka_member *member, const char *const *topics, size_t count, struct error *error) {
    rd_kafka_topic_partition_list_t *list = memory_or_exit(rd_kafka_topic_partition_list_new((int)count));
    for (size_t i = 0; i < count; i++)
        rd_kafka_topic_partition_list_add(list, topics[i], RD_KAFKA_PARTITION_UA);
    rd_kafka_resp_err_t code = rd_kafka_subscribe(member->client.handle, list);
    rd_kafka_topic_partition_list_destroy(list);
    return !code || kafka_error_set(error, code, "cannot join the group", NULL);
}

bool kafka_member_new(const struct kafka_consumer_options *options, int event_fd, kafka_rebalance_fn *rebalance,
                      void *context, struct kafka_member **ret_member, struct error *error) {
    struct kafka_member *member = memory_alloc(sizeof *member);
    member->rebalance = rebalance;
    member->context = context;
    if (init_client(member, options, error)) {
        member->queue = kafka_client_open_queue(&member->client, event_fd);
        if (kafka_member_subscribe(member, options->topics, options->topic_count, error)) {
            *ret_member = member;
            return true;
        }
    }
    kafka_member_free(member);
    return false;
}

rd_kafka_message_t *kafka_member_poll(struct kafka_member *member, struct kafka_client *owner) {
    rd_kafka_message_t *record = rd_kafka_consumer_poll(member->client.handle, 0);
    if (!owner->has_event)
        owner->has_event = kafka_client_take_event(&member->client, &owner->event);
    return record;
}

void kafka_member_commit(struct kafka_member *member, const struct kafka_partition *partitions, size_t count) {
    if (count == 0)
        return;
    rd_kafka_topic_partition_list_t *list = kafka_partition_list(partitions, count);
    rd_kafka_commit(member->client.handle, list, 1);
    rd_kafka_topic_partition_list_destroy(list);
}

static void discard(struct kafka_member *member) {
    rd_kafka_message_t *record = rd_kafka_consumer_poll(member->client.handle, CLOSE_POLL_MS);
    if (record)
        rd_kafka_message_destroy(record);
}

/* librdkafka 2.0.2 aborts (sticky assignor, assertion `assignor_state`) when a client is destroyed between the answer
 * to its join and its first assignment. So that assignment is awaited; if it does not come, the client is abandoned. */
void kafka_member_close(struct kafka_member *member, int wait_ms) {
    if (member->is_closed)
        return;
    member->is_closed = true;
    int64_t deadline_us = clock_monotonic_us() + (int64_t)wait_ms * 1000;
    while (!member->was_assigned && clock_monotonic_us() < deadline_us)
        discard(member);
    rd_kafka_error_t *failure = rd_kafka_consumer_close_queue(member->client.handle, member->queue);
    if (failure) {
        rd_kafka_error_destroy(failure);
        return;
    }
    deadline_us = clock_monotonic_us() + (int64_t)wait_ms * 1000;
    while (!rd_kafka_consumer_closed(member->client.handle) && clock_monotonic_us() < deadline_us)
        discard(member);
}

/* Not before its first assignment, and not during a close, which nothing would serve any more. */
static bool can_end(const struct kafka_member *member) {
    if (!member->client.handle)
        return true;
    return member->was_assigned && (!member->is_closed || rd_kafka_consumer_closed(member->client.handle));
}

void kafka_member_free(struct kafka_member *member) {
    if (!member)
        return;
    kafka_queue_close(member->queue);
    if (can_end(member))
        kafka_client_end(&member->client);
    else
        kafka_client_abandon(&member->client);
}

/* kafka_admin: topic creation and description, each request answered through a queue of its own. Runs in its owner's thread. */
#include "common/kafka_admin.h"
#include "common/kafka_private.h"

#include "common/buf.h"
#include "common/clock.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { ADMIN_RETRY_MS = 50 }; /* metadata is asked again this often until a new topic is there */

struct kafka_admin {
    struct kafka_client client;
};

static bool admin_new(const struct kafka_settings *settings, enum kafka_role role, const struct kafka_default *defaults,
                      struct kafka_admin **ret_admin, struct error *error) {
    struct kafka_admin *admin = memory_alloc(sizeof *admin);
    if (!kafka_client_init(&admin->client, role, settings, defaults, NULL, NULL, NULL, error)) {
        free(admin);
        return false;
    }
    *ret_admin = admin;
    return true;
}

bool kafka_admin_new(const struct kafka_settings *settings, struct kafka_admin **ret_admin, struct error *error) {
    return admin_new(settings, KAFKA_ROLE_ADMIN, NULL, ret_admin, error);
}

bool kafka_admin_new_patient(const struct kafka_settings *settings, struct kafka_admin **ret_admin, struct error *error) {
    static const struct kafka_default defaults[] = {{"socket.timeout.ms", "60000"}, {NULL, NULL}};
    return admin_new(settings, KAFKA_ROLE_ADMIN, defaults, ret_admin, error);
}

bool kafka_admin_new_watching(const struct kafka_settings *settings, struct kafka_admin **ret_admin, struct error *error) {
    static const struct kafka_default defaults[] = {{"isolation.level", "read_uncommitted"}, {NULL, NULL}};
    return admin_new(settings, KAFKA_ROLE_READER, defaults, ret_admin, error); /* only a consumer has that property */
}

void kafka_admin_free(struct kafka_admin *admin) {
    if (!admin)
        return;
    kafka_client_end(&admin->client);
}

/* ---- one request, one answer ---- */

static rd_kafka_AdminOptions_t *admin_options(struct kafka_admin *admin, rd_kafka_admin_op_t operation,
                                              int timeout_ms) {
    char ignored[256];
    rd_kafka_AdminOptions_t *options = memory_or_exit(rd_kafka_AdminOptions_new(admin->client.handle, operation));
    rd_kafka_AdminOptions_set_request_timeout(options, timeout_ms, ignored, sizeof ignored);
    return options;
}

/* Waits for the answer; the queue dies with the call. NULL and *error if none came or it is an error as a whole. */
static rd_kafka_event_t *admin_answer(rd_kafka_queue_t *queue, int timeout_ms, const char *what,
                                      struct error *error) {
    rd_kafka_event_t *event = rd_kafka_queue_poll(queue, timeout_ms + 1000);
    rd_kafka_queue_destroy(queue);
    if (!event) {
        kafka_error_set(error, RD_KAFKA_RESP_ERR__TIMED_OUT, what, NULL);
        return NULL;
    }
    if (rd_kafka_event_error(event)) {
        kafka_error_set(error, rd_kafka_event_error(event), what, rd_kafka_event_error_string(event));
        rd_kafka_event_destroy(event);
        return NULL;
    }
    return event;
}

/* ---- create ---- */

static bool topic_new(const struct kafka_topic_spec *spec, rd_kafka_NewTopic_t **ret_topic, struct error *error) {
    char text[256];
    rd_kafka_NewTopic_t *topic = rd_kafka_NewTopic_new(spec->name, spec->partitions,
                                                       spec->replicas > 0 ? spec->replicas : -1, text, sizeof text);
    if (!topic)
        return error_set(error, ERROR_REJECT, "kafka_topic", "topic %s: %s", spec->name, text);
    for (size_t i = 0; i < spec->config_count; i++)
        rd_kafka_NewTopic_set_config(topic, spec->configs[i].key, spec->configs[i].value);
    *ret_topic = topic;
    return true;
}

static void result_set(struct kafka_create_result *result, const rd_kafka_topic_result_t *answer) {
    rd_kafka_resp_err_t code = rd_kafka_topic_result_error(answer);
    *result = (struct kafka_create_result){.created = KAFKA_CREATED};
    if (code == RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS) {
        result->created = KAFKA_EXISTS;
    } else if (code) {
        result->created = KAFKA_NOT_CREATED;
        kafka_error_set(&result->error, code, rd_kafka_topic_result_name(answer),
                        rd_kafka_topic_result_error_string(answer));
        kafka_error_name_acl(&result->error, "Create", rd_kafka_topic_result_name(answer));
    }
}

static void results_collect(const rd_kafka_event_t *event, const struct kafka_topic_spec *topics, size_t count,
                            struct kafka_create_result *ret_results) {
    size_t answer_count;
    const rd_kafka_topic_result_t **answers =
        rd_kafka_CreateTopics_result_topics(rd_kafka_event_CreateTopics_result((rd_kafka_event_t *)(uintptr_t)event),
                                            &answer_count);
    for (size_t i = 0; i < count; i++) {
        ret_results[i] = (struct kafka_create_result){.created = KAFKA_NOT_CREATED};
        kafka_error_set(&ret_results[i].error, RD_KAFKA_RESP_ERR__FAIL, topics[i].name, "not answered");
        for (size_t j = 0; j < answer_count; j++)
            if (strcmp(rd_kafka_topic_result_name(answers[j]), topics[i].name) == 0)
                result_set(&ret_results[i], answers[j]);
    }
}

static bool topic_is_led(const struct rd_kafka_metadata *metadata, const struct kafka_topic_spec *spec) {
    for (int i = 0; i < metadata->topic_cnt; i++) {
        const struct rd_kafka_metadata_topic *topic = &metadata->topics[i];
        if (strcmp(topic->topic, spec->name) != 0 || topic->err || topic->partition_cnt < spec->partitions)
            continue;
        for (int j = 0; j < topic->partition_cnt; j++)
            if (topic->partitions[j].leader < 0)
                return false;
        return true;
    }
    return false;
}

/* Creation is asynchronous in the cluster: a producer that comes at once would see an unknown topic. */
static void admin_await_topics(struct kafka_admin *admin, const struct kafka_topic_spec *topics, size_t count,
                               const struct kafka_create_result *results, int64_t deadline_us) {
    while (clock_monotonic_us() < deadline_us) {
        const struct rd_kafka_metadata *metadata;
        size_t led = 0;
        if (rd_kafka_metadata(admin->client.handle, 1, NULL, &metadata, 1000) == RD_KAFKA_RESP_ERR_NO_ERROR) {
            for (size_t i = 0; i < count; i++)
                led += results[i].created != KAFKA_CREATED || topic_is_led(metadata, &topics[i]);
            rd_kafka_metadata_destroy(metadata);
        }
        if (led == count)
            return;
        nanosleep(&(struct timespec){.tv_nsec = ADMIN_RETRY_MS * 1000000L}, NULL);
    }
}

bool kafka_admin_create_topics(struct kafka_admin *admin, const struct kafka_topic_spec *topics, size_t count,
                               int timeout_ms, struct kafka_create_result *ret_results, struct error *error) {
    int64_t deadline_us = clock_monotonic_us() + (int64_t)timeout_ms * 1000;
    rd_kafka_NewTopic_t **list = memory_alloc_array(count + 1, sizeof *list);
    size_t made = 0;
    while (made < count && topic_new(&topics[made], &list[made], error))
        made++;
    rd_kafka_event_t *event = NULL;
    if (made == count) {
        rd_kafka_AdminOptions_t *options = admin_options(admin, RD_KAFKA_ADMIN_OP_CREATETOPICS, timeout_ms);
        rd_kafka_queue_t *queue = rd_kafka_queue_new(admin->client.handle);
        rd_kafka_CreateTopics(admin->client.handle, list, count, options, queue);
        rd_kafka_AdminOptions_destroy(options);
        event = admin_answer(queue, timeout_ms, "cannot create topics", error);
    }
    rd_kafka_NewTopic_destroy_array(list, made);
    free(list);
    if (!event)
        return false;
    results_collect(event, topics, count, ret_results);
    rd_kafka_event_destroy(event);
    admin_await_topics(admin, topics, count, ret_results, deadline_us);
    return true;
}

/* ---- describe ---- */

bool kafka_admin_partition_count(struct kafka_admin *admin, const char *topic, int timeout_ms, int32_t *ret_count,
                                 int32_t *ret_replicas, struct error *error) {
    struct error problem;
    int32_t count, replicas;
    if (kafka_client_partition_count(&admin->client, topic, timeout_ms, &count, &replicas, &problem)) {
        *ret_count = count;
        *ret_replicas = replicas;
        return true;
    }
    if (strcmp(problem.code, "kafka_unknown_topic") != 0) {
        *error = problem;
        return false;
    }
    *ret_count = *ret_replicas = 0;
    return true;
}

static void each_leaderless(const struct rd_kafka_metadata *metadata, const char *const *topics, size_t index, kafka_partition_fn *each,
                            void *context) {
    struct error problem;
    const struct rd_kafka_metadata_topic *found = kafka_metadata_topic(metadata, topics[index], &problem);
    if (!found && problem.kind == ERROR_FATAL)
        each(context, index, KAFKA_NO_TOPIC);
    for (int i = 0; found && i < found->partition_cnt; i++)
        if (found->partitions[i].leader < 0)
            each(context, index, found->partitions[i].id);
}

/* A request that names no topic is for all that the client has a handle of. */
static bool admin_metadata(struct kafka_admin *admin, const char *const *topics, size_t count, int timeout_ms,
                           const struct rd_kafka_metadata **ret_metadata, struct error *error) {
    rd_kafka_topic_t **handles = memory_alloc_array(count, sizeof(rd_kafka_topic_t *));
    for (size_t i = 0; i < count; i++)
        handles[i] = rd_kafka_topic_new(admin->client.handle, topics[i], NULL);
    rd_kafka_resp_err_t code = rd_kafka_metadata(admin->client.handle, 0, NULL, ret_metadata, timeout_ms);
    for (size_t i = 0; i < count; i++)
        if (handles[i])
            rd_kafka_topic_destroy(handles[i]);
    free(handles);
    rd_kafka_poll(admin->client.handle, 0);
    if (code) {
        kafka_error_set(error, code, "cannot read the topics' leaders", NULL);
        kafka_client_explain(&admin->client, error);
        return false;
    }
    admin->client.refused_at_us = 0;
    return true;
}

bool kafka_admin_find_leaderless(struct kafka_admin *admin, const char *const *topics, size_t count, int timeout_ms,
                                 kafka_partition_fn *each, void *context, struct error *error) {
    const struct rd_kafka_metadata *metadata;
    if (!admin_metadata(admin, topics, count, timeout_ms, &metadata, error))
        return false;
    for (size_t i = 0; i < count; i++)
        each_leaderless(metadata, topics, i, each, context);
    rd_kafka_metadata_destroy(metadata);
    return true;
}

static size_t list_led(const struct rd_kafka_metadata *metadata, const char *const *topics, size_t count, struct kafka_partition **ret_led) {
    size_t led = 0;
    *ret_led = NULL;
    for (size_t t = 0; t < count; t++) {
        struct error ignored;
        const struct rd_kafka_metadata_topic *found = kafka_metadata_topic(metadata, topics[t], &ignored);
        if (!found)
            continue;
        *ret_led = memory_resize(*ret_led, led + (size_t)found->partition_cnt + 1, sizeof **ret_led);
        for (int i = 0; i < found->partition_cnt; i++)
            if (found->partitions[i].leader >= 0)
                (*ret_led)[led++] = (struct kafka_partition){topics[t], found->partitions[i].id, KAFKA_OFFSET_END};
    }
    return led;
}

bool kafka_admin_find_ends(struct kafka_admin *admin, const char *const *topics, size_t count, int timeout_ms,
                           struct kafka_partition **ret_ends, size_t *ret_count, struct error *error) {
    const struct rd_kafka_metadata *metadata;
    if (!admin_metadata(admin, topics, count, timeout_ms, &metadata, error))
        return false;
    *ret_count = list_led(metadata, topics, count, ret_ends);
    rd_kafka_metadata_destroy(metadata);
    if (*ret_count == 0)
        return true;
    rd_kafka_topic_partition_list_t *list = kafka_partition_list(*ret_ends, *ret_count);
    rd_kafka_offsets_for_times(admin->client.handle, list, timeout_ms); /* what has no answer keeps its offset, or gets an error */
    for (size_t i = 0; i < *ret_count; i++)
        (*ret_ends)[i].offset = !list->elems[i].err && list->elems[i].offset >= 0 ? list->elems[i].offset : -1;
    rd_kafka_topic_partition_list_destroy(list);
    return true;
}

/* Every broker answers; only the group's coordinator knows it, and the others say so. */
static rd_kafka_resp_err_t count_members(const struct rd_kafka_group_list *groups, int32_t *ret_count) {
    rd_kafka_resp_err_t refusal = RD_KAFKA_RESP_ERR_NO_ERROR;
    *ret_count = 0;
    for (int i = 0; i < groups->group_cnt; i++) {
        if (groups->groups[i].err == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED)
            refusal = groups->groups[i].err;
        else if (groups->groups[i].err == RD_KAFKA_RESP_ERR_NO_ERROR)
            *ret_count += groups->groups[i].member_cnt;
    }
    return refusal;
}

bool kafka_admin_member_count(struct kafka_admin *admin, const char *group, int timeout_ms, int32_t *ret_count,
                              struct error *error) {
    const struct rd_kafka_group_list *groups = NULL;
    rd_kafka_resp_err_t code = rd_kafka_list_groups(admin->client.handle, group, &groups, timeout_ms);
    if (groups != NULL) {
        if (code == RD_KAFKA_RESP_ERR_NO_ERROR)
            code = count_members(groups, ret_count);
        rd_kafka_group_list_destroy(groups);
    }
    return code == RD_KAFKA_RESP_ERR_NO_ERROR || kafka_error_set(error, code, group, NULL);
}

static bool config_each(const rd_kafka_event_t *event, kafka_config_fn *each, void *context, struct error *error) {
    size_t count;
    const rd_kafka_ConfigResource_t **resources = rd_kafka_DescribeConfigs_result_resources(
        rd_kafka_event_DescribeConfigs_result((rd_kafka_event_t *)(uintptr_t)event), &count);
    for (size_t i = 0; i < count; i++) {
        rd_kafka_resp_err_t code = rd_kafka_ConfigResource_error(resources[i]);
        if (code)
            return kafka_error_set(error, code, rd_kafka_ConfigResource_name(resources[i]),
                                   rd_kafka_ConfigResource_error_string(resources[i]));
        size_t entry_count;
        const rd_kafka_ConfigEntry_t **entries = rd_kafka_ConfigResource_configs(resources[i], &entry_count);
        for (size_t j = 0; j < entry_count; j++)
            each(context, rd_kafka_ConfigEntry_name(entries[j]), rd_kafka_ConfigEntry_value(entries[j]),
                 rd_kafka_ConfigEntry_source(entries[j]) != RD_KAFKA_CONFIG_SOURCE_DYNAMIC_TOPIC_CONFIG);
    }
    return true;
}

bool kafka_admin_describe_config(struct kafka_admin *admin, const char *topic, int timeout_ms, kafka_config_fn *each,
                                 void *context, struct error *error) {
    rd_kafka_ConfigResource_t *resource =
        memory_or_exit(rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic));
    rd_kafka_AdminOptions_t *options = admin_options(admin, RD_KAFKA_ADMIN_OP_DESCRIBECONFIGS, timeout_ms);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(admin->client.handle);
    rd_kafka_DescribeConfigs(admin->client.handle, &resource, 1, options, queue);
    rd_kafka_AdminOptions_destroy(options);
    rd_kafka_ConfigResource_destroy(resource);
    rd_kafka_event_t *event = admin_answer(queue, timeout_ms, "cannot describe a topic", error);
    if (!event)
        return false;
    bool done = config_each(event, each, context, error);
    if (!done)
        kafka_error_name_acl(error, "DescribeConfigs", topic);
    rd_kafka_event_destroy(event);
    return done;
}

/* ---- alter ---- */

struct kept_config {
    rd_kafka_ConfigResource_t *resource;
    const char *but;
    bool is_incomplete;
};

static void keep_config(void *context, const char *key, const char *value, bool is_inherited) {
    struct kept_config *kept = context;
    if (!is_inherited && strcmp(key, kept->but) != 0)
        kept->is_incomplete |= !value || rd_kafka_ConfigResource_set_config(kept->resource, key, value);
}

static bool admin_alter(struct kafka_admin *admin, rd_kafka_ConfigResource_t *resource, int timeout_ms, struct error *error) {
    rd_kafka_AdminOptions_t *options = admin_options(admin, RD_KAFKA_ADMIN_OP_ALTERCONFIGS, timeout_ms);
    rd_kafka_queue_t *queue = rd_kafka_queue_new(admin->client.handle);
    rd_kafka_AlterConfigs(admin->client.handle, &resource, 1, options, queue);
    rd_kafka_AdminOptions_destroy(options);
    rd_kafka_event_t *event = admin_answer(queue, timeout_ms, "cannot alter a topic", error);
    if (!event)
        return false;
    size_t count;
    const rd_kafka_ConfigResource_t **answers = rd_kafka_AlterConfigs_result_resources(rd_kafka_event_AlterConfigs_result(event), &count);
    rd_kafka_resp_err_t code = count == 1 ? rd_kafka_ConfigResource_error(answers[0]) : RD_KAFKA_RESP_ERR__FAIL;
    if (code) {
        kafka_error_set(error, code, rd_kafka_ConfigResource_name(resource), count == 1 ? rd_kafka_ConfigResource_error_string(answers[0]) : NULL);
        kafka_error_name_acl(error, "AlterConfigs", rd_kafka_ConfigResource_name(resource));
    }
    rd_kafka_event_destroy(event);
    return !code;
}

bool kafka_admin_set_config(struct kafka_admin *admin, const char *topic, const struct kafka_topic_config *config, int timeout_ms,
                            struct error *error) {
    struct kept_config kept = {memory_or_exit(rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic)), config->key, false};
    bool is_ok = kafka_admin_describe_config(admin, topic, timeout_ms, keep_config, &kept, error);
    if (is_ok && (kept.is_incomplete || rd_kafka_ConfigResource_set_config(kept.resource, config->key, config->value)))
        is_ok = error_set(error, ERROR_FATAL, "kafka_topic_settings", "%s has a hidden setting, which altering it would reset", topic);
    is_ok = is_ok && admin_alter(admin, kept.resource, timeout_ms, error);
    rd_kafka_ConfigResource_destroy(kept.resource);
    return is_ok;
}

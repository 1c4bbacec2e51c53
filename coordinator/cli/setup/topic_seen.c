/* What the broker has of a topic; see topic_seen.h. */
#include "coordinator/cli/setup/topic_seen.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REQUEST_MS = 5000 };

const char *topic_state_name(enum topic_state state) {
    static const char *const names[] = {"there", "differs", "missing", "created"};
    return names[state];
}

void topic_seen_init(struct topic_seen *seen, const struct topic *topic, const char *prefix) {
    *seen = (struct topic_seen){.topic = topic, .partitions_to_create = topic->partitions};
    buf_append_text(&seen->name, prefix);
    buf_append_text(&seen->name, topic->name);
}

void topic_seen_release(struct topic_seen *seen) {
    buf_release(&seen->name);
    buf_release(&seen->differences);
}

static void note_difference(struct topic_seen *seen, const char *what, const char *is, const char *should) {
    buf_appendf(&seen->differences, "%s%s is %s, should be %s", seen->differences.size > 0 ? "; " : "", what,
                is && is[0] ? is : "unset", should);
}

/* A longer compaction lag protects as well. */
static bool satisfies(const char *key, const char *value, const char *should) {
    if (value != NULL && strcmp(key, "min.compaction.lag.ms") == 0)
        return strtoll(value, NULL, 10) >= strtoll(should, NULL, 10);
    return value != NULL && strcmp(value, should) == 0;
}

static void compare_config(void *context, const char *key, const char *value, bool is_inherited) {
    struct topic_seen *seen = context;
    const char *should = topic_config_get(seen->topic, key);
    if (value != NULL && strcmp(key, "min.insync.replicas") == 0)
        seen->insync_least = (int32_t)strtol(value, NULL, 10);
    if (should == NULL)
        return;
    bool is_met = satisfies(key, value, should);
    int optional = topic_optional_index(key);
    if (optional >= 0)
        seen->lacks[optional] = !is_met;
    else if (!is_met)
        note_difference(seen, key, value, should);
    if (strcmp(key, TOPIC_UNCLEAN_ELECTION) == 0)
        seen->inherits_unclean_election = !is_met && is_inherited;
}

bool topic_look(struct kafka_admin *admin, struct topic_seen *seen, struct error *error) {
    const char *name = buf_text(&seen->name);
    char is[16], should[16];
    buf_reset(&seen->differences);
    if (!kafka_admin_partition_count(admin, name, REQUEST_MS, &seen->partitions, &seen->replicas, error))
        return false;
    if (seen->partitions == 0 && seen->state == TOPIC_CREATED)
        return error_set(error, ERROR_RETRY, "kafka_unknown_topic", "%s was created, but is not yet visible on every broker", name);
    if (seen->partitions == 0) {
        seen->state = TOPIC_MISSING;
        return true;
    }
    snprintf(is, sizeof is, "%d", seen->partitions);
    snprintf(should, sizeof should, "%d", seen->topic->partitions);
    if (seen->partitions != seen->topic->partitions)
        note_difference(seen, "the number of partitions", is, should);
    for (int i = 0; i < TOPIC_OPTIONALS; i++)
        seen->lacks[i] = topic_config_get(seen->topic, topic_optionals[i].name) != NULL;
    if (!kafka_admin_describe_config(admin, name, REQUEST_MS, compare_config, seen, error)) {
        if (strcmp(error->code, "kafka_unknown_topic") == 0)
            error->kind = ERROR_RETRY; /* one broker knows it, and another not yet */
        return false;
    }
    enum topic_state when_same = seen->state == TOPIC_CREATED ? TOPIC_CREATED : TOPIC_IS_THERE;
    seen->state = seen->differences.size > 0 ? TOPIC_DIFFERS : when_same;
    return true;
}

bool topic_describe_lack(const struct topic_seen *seen, size_t count, int optional, struct buf *text) {
    const struct topic_optional *setting = &topic_optionals[optional];
    const struct topic_seen *first = NULL;
    size_t others = 0;
    for (size_t i = 0; i < count; i++) {
        others += first != NULL && seen[i].lacks[optional];
        first = first == NULL && seen[i].lacks[optional] ? &seen[i] : first;
    }
    if (first == NULL)
        return false;
    buf_appendf(text, "%s=%s is not in effect on %s", setting->name, topic_config_get(first->topic, setting->name), buf_text(&first->name));
    if (others > 0)
        buf_appendf(text, " and %zu more", others);
    buf_appendf(text, ": %s", setting->loss);
    return true;
}

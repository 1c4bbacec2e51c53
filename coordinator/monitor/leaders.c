/* Partitions without a leader; see leaders.h. */
#include "coordinator/monitor/leaders.h"

#include "common/topics.h"
#include "coordinator/startup/needs.h"

#include <stdlib.h>
#include <string.h>

enum {
    REQUEST_MS = 2000, /* a stopping coordinator may have to wait for one request */
    NAMED_MAX = 4,     /* fits a line of /readyz */
};

static const enum topic_id shared[] = {TOPIC_RENEWALS, TOPIC_RESULTS, TOPIC_GRANTS, TOPIC_STATE, TOPIC_DEAD_LETTERS};
enum { SHARED = sizeof shared / sizeof *shared };

/* The topics of the kinds, then the shared ones. */
struct search {
    struct leaderless *found;
    const struct event_kind *kinds;
    size_t kind_count;
    char *topics[NEEDS_KINDS_MAX + SHARED];
};

static void add(struct leaderless *found, const char *topic, int32_t partition, const char *kind) {
    found->topic_count += partition == KAFKA_NO_TOPIC;
    found->partitions = memory_resize(found->partitions, found->count + 1, sizeof *found->partitions);
    found->partitions[found->count++] = (struct leaderless_partition){memory_copy_text(topic), partition, kind};
}

static void add_partition(void *context, size_t topic, int32_t partition) {
    const struct search *search = context;
    add(search->found, search->topics[topic], partition, topic < search->kind_count ? search->kinds[topic].name : NULL);
}

static bool is_topic_of_kind(const struct leaderless_partition *one) {
    return one->partition == KAFKA_NO_TOPIC && one->kind != NULL;
}

bool leaders_lack_topic(const struct leaderless *found, const char *kind) {
    for (size_t i = 0; i < found->count; i++)
        if (is_topic_of_kind(&found->partitions[i]) && strcmp(found->partitions[i].kind, kind) == 0)
            return true;
    return false;
}

bool leaders_stop_all(const struct leaderless *found) {
    for (size_t i = 0; i < found->count; i++)
        if (!is_topic_of_kind(&found->partitions[i]))
            return true;
    return false;
}

void leaders_add_topic(struct leaderless *found, const char *topic, const char *kind) {
    add(found, topic, KAFKA_NO_TOPIC, kind);
}

bool leaders_find_missing(struct kafka_admin *admin, const char *topic_prefix, const struct event_kind *kinds,
                          size_t kind_count, struct leaderless *found, struct error *error) {
    struct search search = {.found = found, .kinds = kinds, .kind_count = kind_count};
    size_t count = 0;
    for (size_t i = 0; i < kind_count; i++)
        search.topics[count++] = needs_input_of(topic_prefix, kinds[i].name);
    for (size_t i = 0; i < SHARED; i++) {
        struct buf name = BUF_INIT;
        topic_full_name(&name, topic_prefix, shared[i]);
        search.topics[count++] = buf_take(&name, NULL);
    }
    bool is_ok = kafka_admin_find_leaderless(admin, (const char *const *)search.topics, count, REQUEST_MS,
                                             add_partition, &search, error);
    for (size_t i = 0; i < count; i++)
        free(search.topics[i]);
    return is_ok;
}

void leaders_release(struct leaderless *found) {
    for (size_t i = 0; i < found->count; i++)
        free(found->partitions[i].topic);
    free(found->partitions);
    *found = (struct leaderless){0};
}

void leaders_describe(const struct leaderless *found, struct buf *text) {
    size_t count = 0;
    for (size_t i = 0; i < found->count; i++) {
        const struct leaderless_partition *one = &found->partitions[i];
        if (is_topic_of_kind(one) || count++ >= NAMED_MAX)
            continue;
        buf_appendf(text, "%s%s", count == 1 ? "no leader for " : ", ", one->topic);
        if (one->partition == KAFKA_NO_TOPIC)
            buf_append_text(text, " (missing)");
        else
            buf_appendf(text, "[%d]", one->partition);
    }
    if (count > NAMED_MAX)
        buf_appendf(text, " and %zu more", count - NAMED_MAX);
}

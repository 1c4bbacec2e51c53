/* Partitions without a leader; see leaders.h. */
#include "coordinator/monitor/leaders.h"

#include "common/topics.h"
#include "coordinator/startup/needs.h"

#include <stdlib.h>

enum {
    REQUEST_MS = 2000, /* a stopping coordinator may have to wait for one request */
    NAMED_MAX = 4,     /* fits a line of /readyz */
};

struct search {
    struct leaderless *found;
    const char *topic, *kind;
};

static void add_partition(void *context, int32_t partition) {
    const struct search *search = context;
    struct leaderless *found = search->found;
    found->partitions = memory_resize(found->partitions, found->count + 1, sizeof *found->partitions);
    found->partitions[found->count++] =
        (struct leaderless_partition){memory_copy_text(search->topic), partition, search->kind};
}

static bool search_topic(struct kafka_admin *admin, char *take_topic, const char *kind, struct leaderless *found,
                         struct error *error) {
    struct search search = {found, take_topic, kind};
    bool is_ok = kafka_admin_find_leaderless(admin, take_topic, REQUEST_MS, add_partition, &search, error);
    free(take_topic);
    return is_ok;
}

bool leaders_find_missing(struct kafka_admin *admin, const char *topic_prefix, const struct event_kind *kinds,
                          size_t kind_count, struct leaderless *found, struct error *error) {
    static const enum topic_id shared[] = {TOPIC_RENEWALS, TOPIC_RESULTS, TOPIC_GRANTS, TOPIC_STATE,
                                           TOPIC_DEAD_LETTERS};
    for (size_t i = 0; i < kind_count; i++)
        if (!search_topic(admin, needs_input_of(topic_prefix, kinds[i].name), kinds[i].name, found, error))
            return false;
    for (size_t i = 0; i < sizeof shared / sizeof *shared; i++) {
        struct buf name = BUF_INIT;
        topic_full_name(&name, topic_prefix, shared[i]);
        if (!search_topic(admin, buf_take(&name, NULL), NULL, found, error))
            return false;
    }
    return true;
}

void leaders_release(struct leaderless *found) {
    for (size_t i = 0; i < found->count; i++)
        free(found->partitions[i].topic);
    free(found->partitions);
    *found = (struct leaderless){0};
}

void leaders_describe(const struct leaderless *found, struct buf *text) {
    for (size_t i = 0; i < found->count && i < NAMED_MAX; i++)
        buf_appendf(text, "%s%s[%d]", i == 0 ? "no leader for " : ", ", found->partitions[i].topic,
                    found->partitions[i].partition);
    if (found->count > NAMED_MAX)
        buf_appendf(text, " and %zu more", found->count - NAMED_MAX);
}

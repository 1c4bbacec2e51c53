/* See topic_list.h. */
#include "coordinator/cli/setup/topic_list.h"

#include "common/event.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

void topic_list_init(struct topic_list *list, const char *prefix) {
    list->prefix = prefix;
    list->count = list->kind_count = 0;
}

void topic_list_release(struct topic_list *list) {
    for (size_t i = 0; i < list->count; i++)
        topic_seen_release(&list->seen[i]);
    for (size_t i = 0; i < list->kind_count; i++)
        free((void *)(uintptr_t)list->of_kinds[i].name);
}

void topic_list_add_built_in(struct topic_list *list) {
    for (unsigned id = 0; id < TOPIC_COUNT; id++)
        topic_seen_init(&list->seen[list->count++], topic_get((enum topic_id)id), list->prefix);
}

void topic_list_add_kind(struct topic_list *list, const char *kind) {
    enum topic_id id;
    char *name = needs_input_of("", kind);
    bool is_listed = topic_find("", name, &id);
    for (size_t i = 0; i < list->kind_count; i++)
        is_listed |= strcmp(list->of_kinds[i].name, name) == 0;
    if (is_listed) {
        free(name);
        return;
    }
    assert(list->kind_count < TOPIC_LIST_KINDS);
    list->of_kinds[list->kind_count] = topic_of_kind(name);
    topic_seen_init(&list->seen[list->count++], &list->of_kinds[list->kind_count++], list->prefix);
}

bool topic_list_add_kinds_of(struct topic_list *list, struct db *db, struct error *error) {
    struct event_kind kinds[NEEDS_KINDS_MAX];
    size_t count = 0;
    if (!needs_read_kinds(db, kinds, &count, error))
        return false;
    for (size_t i = 0; i < count; i++) {
        topic_list_add_kind(list, kinds[i].name);
        free((void *)(uintptr_t)kinds[i].name);
    }
    return true;
}

bool topic_list_look(struct topic_list *list, struct kafka_admin *admin, struct error *error) {
    for (size_t i = 0; i < list->count; i++)
        if (!topic_look(admin, &list->seen[i], error))
            return false;
    return true;
}

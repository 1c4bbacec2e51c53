/* See item_group.h. */
#include "coordinator/cli/items/item_group.h"

#include "coordinator/cli/items/item_message.h"

#include <stdlib.h>
#include <string.h>
#define uthash_fatal(message) memory_or_exit(NULL)
#include <uthash.h>

struct item_group {
    UT_hash_handle hh;
    size_t line;
    struct buf payload;
    char name[];
};

/* NOLINTNEXTLINE(readability-function-cognitive-complexity): uthash's macros */
void item_groups_add(struct item_groups *groups, const struct item *row) {
    struct item_group *group = NULL;
    size_t size = strlen(row->name);
    HASH_FIND(hh, groups->by_name, row->name, size, group);
    if (group == NULL) {
        group = memory_alloc(sizeof *group + size + 1);
        group->line = row->line;
        memcpy(group->name, row->name, size + 1);
        HASH_ADD_KEYPTR(hh, groups->by_name, group->name, size, group);
    }
    buf_appendf(&group->payload, "%s%s", group->payload.size == 0 ? "{\"rows\":[" : ",",
                *row->payload != '\0' ? row->payload : "{}");
}

bool item_groups_close(struct item_groups *groups, struct item_spool *spool, struct error *error) {
    for (struct item_group *group = groups->by_name; group != NULL; group = group->hh.next) {
        buf_append_text(&group->payload, "]}");
        const struct item item = {group->line, group->name, buf_text(&group->payload)};
        if (!item_message_check(item.name, item.payload, error))
            return error_prefix(error, "the rows with the name of line %zu", item.line);
        if (!item_spool_add(spool, &item, error))
            return false;
    }
    return true;
}

void item_groups_release(struct item_groups *groups) {
    struct item_group *group = groups->by_name;
    HASH_CLEAR(hh, groups->by_name);
    while (group != NULL) {
        struct item_group *next = group->hh.next;
        buf_release(&group->payload);
        free(group);
        group = next;
    }
}

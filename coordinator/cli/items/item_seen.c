/* An open hash table; see item_seen.h. uthash would need three times the memory for a list of millions of names. */
#include "coordinator/cli/items/item_seen.h"

#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_CAPACITY = 1024 };

struct item_seen_entry {
    uint64_t name[2], payload;
    size_t line; /* 0: unused */
};

static void digest(const struct buf *text, void *ret_bytes, size_t size) {
    unsigned char whole[SHA256_DIGEST_LENGTH] = {0};
    if (text->size > 0)
        SHA256((const unsigned char *)text->data, text->size, whole);
    memcpy(ret_bytes, whole, size);
}

static struct item_seen_entry *find_place(const struct item_seen *seen, const struct item_seen_entry *entry) {
    size_t at = entry->name[0] % seen->capacity;
    while (seen->entries[at].line != 0 && memcmp(seen->entries[at].name, entry->name, sizeof entry->name) != 0)
        at = (at + 1) % seen->capacity;
    return &seen->entries[at];
}

static void grow(struct item_seen *seen) {
    struct item_seen old = *seen;
    seen->capacity = old.capacity > 0 ? 2 * old.capacity : FIRST_CAPACITY;
    seen->entries = memory_alloc_array(seen->capacity, sizeof *seen->entries);
    for (size_t i = 0; i < old.capacity; i++)
        if (old.entries[i].line != 0)
            *find_place(seen, &old.entries[i]) = old.entries[i];
    free(old.entries);
}

size_t item_seen_add(struct item_seen *seen, const struct buf *name, const struct buf *payload, size_t line) {
    struct item_seen_entry entry = {.line = line};
    digest(name, entry.name, sizeof entry.name);
    digest(payload, &entry.payload, sizeof entry.payload);
    if (4 * seen->count >= 3 * seen->capacity)
        grow(seen);
    struct item_seen_entry *place = find_place(seen, &entry);
    if (place->line == 0) {
        *place = entry;
        seen->count++;
    }
    return place->payload == entry.payload ? 0 : place->line;
}

void item_seen_release(struct item_seen *seen) {
    free(seen->entries);
    *seen = (struct item_seen){0};
}

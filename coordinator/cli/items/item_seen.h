/* The names that an input has had so far, to find one that comes with two payloads. Keeps digests, not the texts. */
#ifndef LEASE_CLI_ITEM_SEEN_H
#define LEASE_CLI_ITEM_SEEN_H

#include "common/buf.h"

/* Starts as zero. */
struct item_seen {
    struct item_seen_entry *entries;
    size_t count, capacity;
};

/* Returns the earlier line that had this name with another payload, or 0. Lines count from 1. */
size_t item_seen_add(struct item_seen *seen, const struct buf *name, const struct buf *payload, size_t line);
void item_seen_release(struct item_seen *seen);

#endif

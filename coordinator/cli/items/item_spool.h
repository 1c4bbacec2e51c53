/* Keeps items in an unnamed temporary file, so that a table is checked to its end before any of it is sent. */
#ifndef LEASE_CLI_ITEM_SPOOL_H
#define LEASE_CLI_ITEM_SPOOL_H

#include "common/error.h"

#include <stdio.h>

/* Borrowed texts. The payload is JSON, or empty. */
struct item {
    size_t line;
    const char *name, *payload;
};

/* Starts as zero. */
struct item_spool {
    FILE *file;
};

typedef bool item_fn(void *context, const struct item *item, struct error *error);

bool item_spool_add(struct item_spool *spool, const struct item *item, struct error *error) MUST_USE;
/* Calls `take` for each item, in order, until it fails. */
bool item_spool_replay(struct item_spool *spool, item_fn *take, void *context, struct error *error) MUST_USE;
void item_spool_release(struct item_spool *spool);

#endif

/* The data of one bulk request, filled up to the limits of a message. A payload is JSON, or empty. */
#ifndef LEASE_CLI_ITEM_MESSAGE_H
#define LEASE_CLI_ITEM_MESSAGE_H

#include "common/buf.h"
#include "common/error.h"
#include "coordinator/cli/json_build.h"

#include <stdint.h>

/* Starts as zero, and is so again after its release. */
struct item_message {
    struct buf data;
    size_t count, elements;
};

/* False if the message is full. An empty one takes any valid item. `serial` is 0 for none. */
bool item_message_add(struct item_message *message, const char *name, const char *payload, int64_t serial);
/* The finished data, borrowed. It takes `members`, an object with at least one further field. */
const char *item_message_close(struct item_message *message, json_t *members);
void item_message_release(struct item_message *message);

/* One invalid item would make the coordinator refuse its whole message, so these two use its decoder first. */
bool item_message_check(const char *name, const char *payload, struct error *error) MUST_USE;
/* Appends the name and the compact payload of the JSON text of one item. */
bool item_message_parse(const char *item, struct buf *name, struct buf *payload, struct error *error) MUST_USE;

#endif

/* The topic of a user's kind; implemented in command_topics.c. */
#ifndef LEASE_CLI_KIND_TOPIC_H
#define LEASE_CLI_KIND_TOPIC_H

#include "coordinator/cli/cli.h"

#define KIND_NAME_RULE "1 to 32 lower-case letters, digits, _ or -, starting with a letter"

enum { REPLICAS_MAX = 32767 }; /* Kafka's field has 16 bits */

/* Creates <kind>.events unless it exists, and waits until it is available. replicas 0: the broker's default. */
bool kind_topic_create(struct cli *cli, const char *kind, int64_t replicas, struct error *error) MUST_USE;

#endif

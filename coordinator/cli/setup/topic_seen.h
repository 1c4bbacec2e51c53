/* topic_seen: what the broker has of one topic, against the table of topics (common/topics.h). For 'leasectl topics' and 'leasectl doctor'. */
#ifndef LEASE_CLI_TOPIC_SEEN_H
#define LEASE_CLI_TOPIC_SEEN_H

#include "common/buf.h"
#include "common/kafka_admin.h"
#include "common/topics.h"

enum topic_state { TOPIC_IS_THERE, TOPIC_DIFFERS, TOPIC_MISSING, TOPIC_CREATED };
const char *topic_state_name(enum topic_state state);

struct topic_seen {
    const struct topic *topic; /* borrowed */
    struct buf name;           /* full */
    enum topic_state state;    /* TOPIC_CREATED is set by whoever creates it; it then stays so, or differs */
    int32_t partitions, replicas;
    int32_t partitions_to_create;
    int32_t insync_least;      /* min.insync.replicas */
    struct buf differences;    /* "retention.ms is 1, should be 604800000; …" */
    bool lacks[TOPIC_OPTIONALS]; /* an optional setting that the broker does not confirm */
    bool inherits_unclean_election; /* it is enabled, and by the broker's default */
    unsigned omitted;          /* by whoever creates it: a bit for each of the topic's optional settings */
};

void topic_seen_init(struct topic_seen *seen, const struct topic *topic, const char *prefix);
void topic_seen_release(struct topic_seen *seen);

/* RETRY also while a topic that was just created is not known to every broker. */
bool topic_look(struct kafka_admin *admin, struct topic_seen *seen, struct error *error) MUST_USE;

/* Appends which of the topics lack this optional setting, and what can happen without it. False if none does. */
bool topic_describe_lack(const struct topic_seen *seen, size_t count, int optional, struct buf *text);

#endif

/* A thread that checks partition leadership and reports it to /readyz, /metrics and the database. It also tells the
 * database which readiness checks fail, and which topics are late, and watches the inputs (inputs.h).
 *
 * The database treats a partition without a leader, and a gap between reports, as an outage during which expired items
 * keep their attempts (sql/functions/R__outages.sql). The thread decides nothing, so it needs no admission. */
#ifndef LEASE_HEARTBEAT_H
#define LEASE_HEARTBEAT_H

#include "common/kafka_config.h"
#include "common/log.h"
#include "coordinator/intake/kinds.h"
#include "coordinator/monitor/counts.h"
#include "coordinator/monitor/leaders.h"
#include "coordinator/monitor/status.h"

struct heartbeat;

/* Everything is borrowed. */
struct heartbeat_options {
    const char *database;
    const struct kafka_settings *kafka;
    const char *topic_prefix;
    struct kinds *kinds; /* refreshed with each beat */
    /* Called in the heartbeat thread with what the first `kind_count` kinds lack. Adds the topics that it cannot use.
     */
    void (*searched)(void *context, size_t kind_count, struct leaderless *found);
    /* The name of an input topic and how long its oldest command has waited; NULL after the last topic. */
    const char *(*get_lag)(void *context, size_t topic, int64_t *ret_age_ms);
    void *context;
    const char *instance;
    struct status *status;
    struct counts *counts;
    struct log *log;
    int stop_fd; /* the thread ends once this is readable */
};

struct heartbeat *heartbeat_new(const struct heartbeat_options *options);
/* Waits for the thread to end. NULL allowed. */
void heartbeat_free(struct heartbeat *heartbeat);

#endif

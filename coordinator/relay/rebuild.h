/* Keeps lease.state complete. PostgreSQL has every lease, so when the topic has lost records, the relay writes them all
 * again: a first record in each partition, the leases in batches through the journal, and a last record in each
 * partition. Gates admit nothing between the two (common/state_read.h). A new system begins with an empty rebuild.
 *
 * The database records how far a rebuild has come, so a successor continues it. This file decides and records; the
 * publisher sends. Lives for one term, in the relay's thread. */
#ifndef LEASE_REBUILD_H
#define LEASE_REBUILD_H

#include "common/log.h"
#include "coordinator/relay/relay_store.h"
#include "coordinator/startup/state_topic.h"

enum rebuild_phase {
    REBUILD_NEW,        /* its first records are not acknowledged yet */
    REBUILD_RESTATING,  /* more leases are to be journaled */
    REBUILD_PUBLISHING, /* all are journaled, up to last_number */
    REBUILD_ENDING,     /* its last records are sent */
    REBUILD_COMPLETE,
};

/* Everything is borrowed. */
struct rebuild_options {
    struct relay_store *store;
    struct kafka_reader *reader;
    const struct output_topic *topic;
    struct log *log;
    int batch;        /* leases in one transaction */
    int64_t check_ms; /* between two looks at where the partitions begin */
};

struct rebuild {
    struct rebuild_options options;
    int64_t id;
    enum rebuild_phase phase;
    struct state_topic found; /* its ends rise with each acknowledged record */
    int64_t last_number;
    int32_t edges_missing; /* first or last records that are not acknowledged */
    bool has_lost_records;
    int64_t checked_us;
};

/* Compares the topic with the database, and records a new rebuild if it needs one. `seen`: the highest rebuild that the
 * topic shows. Release it in either case. */
bool rebuild_open(struct rebuild *rebuild, const struct rebuild_options *options, const struct relay_progress *progress,
                  int64_t seen, struct error *error) MUST_USE;
void rebuild_release(struct rebuild *rebuild); /* zeroed allowed */

/* A record on lease.state was acknowledged; its offset is negative if the broker did not say. is_edge: it is the
 * rebuild's first or last one. */
void rebuild_acknowledged(struct rebuild *rebuild, int32_t partition, int64_t offset, bool is_edge);

/* Whether the next batch can be journaled now. */
bool rebuild_has_work(const struct rebuild *rebuild, int64_t published);

/* Does what is due, now that the journal is published up to `published`. *ret_must_end: the caller sends the last
 * records now. False if the topic has lost records: the term ends, and the next one begins a rebuild. */
bool rebuild_step(struct rebuild *rebuild, int64_t published, bool *ret_must_end, struct error *error) MUST_USE;

#endif

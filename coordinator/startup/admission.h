/* admission: is the server behind a new connection the one whose fences these are, and may this process work on it?
 *
 * Every connection that decides or publishes is admitted before it does anything: first the topics are asked how far
 * fences and journal numbers have come, then the database; if it is another server or timeline, fences and numbers jump
 * above both before anything is granted (ARCHITECTURE.md, "Failover and restore"). Threads that lost their connections
 * together share one look at the topics, also one that fails. Any thread. */
#ifndef LEASE_ADMISSION_H
#define LEASE_ADMISSION_H

#include "common/error.h"
#include "common/kafka_config.h"
#include "common/log.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct admission;
struct db;

struct admission_options {
    const struct kafka_settings *kafka;
    const char *topic_prefix;
    const char *group;
    const char *instance;
    bool is_throwaway; /* a server that may forget commits is accepted */
    bool is_storage_durable; /* fsync and full_page_writes may be off: the storage layer replaces them */
    struct log *log;
    const atomic_bool *is_stopping; /* once it is true, no look at the topics follows one that failed. NULL: never */
    /* How far the topics have come: witness_read in the daemon, something else in tests. */
    bool (*read_witness)(const struct kafka_settings *kafka, const char *topic_prefix, const char *group, int timeout_ms,
                         int64_t *ret_number, int64_t *ret_fence, bool *ret_empty, struct error *error);
    /* Called when a connection was admitted to another server or timeline than the last one, or after a jump: consumed offsets
     * may have gone back with everything else. One call at a time, in the thread that connects. NULL: nobody wants to know. */
    void (*moved)(void *context);
    void *moved_context;
};

/* Borrows everything in options. */
struct admission *admission_new(const struct admission_options *options);
void admission_free(struct admission *admission); /* NULL allowed */

/* From the first success on, a server that is unfit for the moment (LE008: it may forget commits, say) is an error
 * that passes. `since_ms` (monotonic): a look at the topics that began before it is too old. Has the signature of
 * store_admit_fn. */
bool admission_admit(void *admission, struct db *db, int64_t since_ms, struct error *error) MUST_USE;

/* What topics and server say. */
struct admission_verdict {
    int64_t topic_number, topic_fence;      /* the highest in the topics; 0: they are empty */
    int64_t journal_number, fence_high;     /* in the database */
    char system_identifier[32];
    int timeline;
    bool is_jump_needed; /* another server or timeline than the tables know: admission jumps first */
};

/* Only looks: the same two questions, and the same errors, without a jump. */
bool admission_look(struct admission *admission, struct db *db, int64_t since_ms, struct admission_verdict *ret_verdict,
                    struct error *error) MUST_USE;

#endif

/* kafka_private: what the kafka_*.c files share; nobody else includes it (nor rdkafka.h). */
#ifndef LEASE_KAFKA_PRIVATE_H
#define LEASE_KAFKA_PRIVATE_H

#include "common/kafka_config.h"
#include "common/message.h"

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wstrict-prototypes"
#include <librdkafka/rdkafka.h>
#pragma GCC diagnostic pop

#include <pthread.h>
#include <stdatomic.h>

enum kafka_role {
    KAFKA_ROLE_CONSUMER = 1, /* member of a group */
    KAFKA_ROLE_PRODUCER = 2,
    KAFKA_ROLE_ADMIN = 4,
    KAFKA_ROLE_READER = 8, /* reads without joining the group */
};

/* What a client sets for itself, in this order: kafka_defaults (an operator may change them), the operator's properties, then
 * what the protocol fixes, then `fixed`. NULL-terminated by key. */
struct kafka_default {
    const char *key;
    const char *value;
};

/* The first member of an object on the heap; the handle's opaque is that object. */
struct kafka_client {
    pthread_rwlock_t telling; /* read by whoever tells a line, in any thread */
    kafka_log_fn *log;        /* NULL = to nobody; changed under `telling` only */
    void *log_context;
    int log_level; /* the least urgent that is told */
    rd_kafka_t *handle;
    char *group; /* that it names to the broker; NULL = none */
    struct kafka_token_source *token; /* kafka_token.h; NULL = none */

    /* The last error of the client as a whole that librdkafka told us of, until it is taken. */
    bool has_event;
    struct error event;
    /* The last failed login or TLS handshake. Requests that suffer from one only time out. */
    struct error refusal;
    int64_t refused_at_us; /* monotonic; 0 = none since a broker last answered */
    _Atomic int certificate_fault; /* why the last broker's certificate was refused, OpenSSL's code; 0 = none was */

    /* librdkafka 2.0.2 looks again at a full queue once a second only; see kafka_client_nudge. */
    bool can_nudge;
    char *sasl_username;
    char *sasl_password;
    char *sasl_password_given; /* which identifies its file */
    _Atomic bool is_login_refused; /* since the file was last read */
    int64_t nudged_at_us;
};

typedef void kafka_conf_fn(rd_kafka_conf_t *conf, void *context);

/* Fills client and creates its handle. `defaults` and `fixed` end with a NULL key. `more` (may be NULL) sets callbacks. */
bool kafka_client_init(struct kafka_client *client, enum kafka_role role, const struct kafka_settings *settings,
                       const struct kafka_default *defaults, const struct kafka_default *fixed, kafka_conf_fn *more,
                       void *context, struct error *error) MUST_USE;
/* Ends the client and frees the object that begins with it. What is not delivered is given up. Waits seconds at most: what
 * takes librdkafka longer happens later, or never, and nobody is told its lines any longer. */
void kafka_client_end(struct kafka_client *client);
/* Lets a client be that librdkafka would not survive the end of, with its threads and its object. Nobody is told its lines any longer:
 * whoever took them may go. The process will end, or this has happened once more. */
void kafka_client_abandon(struct kafka_client *client);

/* What the operator gave for this property; NULL = nothing. */
const char *kafka_settings_value(const struct kafka_settings *settings, const char *key);

/* The queue that rd_kafka_consumer_poll serves, errors included. It writes to event_fd when it is no longer empty. */
rd_kafka_queue_t *kafka_client_open_queue(struct kafka_client *client, int event_fd);
void kafka_queue_close(rd_kafka_queue_t *queue); /* NULL allowed */

/* The caller destroys the list. */
rd_kafka_topic_partition_list_t *kafka_partition_list(const struct kafka_partition *partitions, size_t count);

/* Takes the last event; true if there was one. */
bool kafka_client_take_event(struct kafka_client *client, struct error *ret_error);

/* Makes the broker threads look at queues that have room again, at most once a millisecond: true if it did. */
bool kafka_client_nudge(struct kafka_client *client);

/* Sets *error from librdkafka's code; the one place where its errors become kinds. Always false. */
bool kafka_error_set(struct error *error, rd_kafka_resp_err_t code, const char *what, const char *detail);
/* The same of what a client was told, by a record or an event: a refused group is named. */
bool kafka_client_error_set(struct kafka_client *client, struct error *error, rd_kafka_resp_err_t code, const char *what,
                            const char *detail);
/* Replaces a timeout or connection error by the failed login or TLS handshake behind it, if a poll has seen one. */
bool kafka_client_explain(const struct kafka_client *client, struct error *error);
/* Names the ACL that is missing, if that is what the error is about. */
void kafka_error_name_acl(struct error *error, const char *operation, const char *topic);
/* The same from an error object, which it frees. */
bool kafka_error_take(struct error *error, rd_kafka_error_t *failure, const char *what);

/* A view's header array, used again for message after message. */
struct kafka_view {
    struct message_header *headers;
    size_t capacity;
};
void kafka_view_release(struct kafka_view *view);
/* Everything in *ret_message is borrowed from `record` and `view`. */
void kafka_view_fill(struct kafka_view *view, const rd_kafka_message_t *record, struct message *ret_message);

/* The caller destroys *ret_metadata. Polls a producer or admin client. */
bool kafka_client_metadata(struct kafka_client *client, const char *topic, int timeout_ms,
                           const struct rd_kafka_metadata **ret_metadata, struct error *error) MUST_USE;
/* Borrowed from `metadata`. NULL, with the error, if the topic is missing or forbidden. */
const struct rd_kafka_metadata_topic *kafka_metadata_topic(const struct rd_kafka_metadata *metadata, const char *topic,
                                                           struct error *error);
bool kafka_client_partition_count(struct kafka_client *client, const char *topic, int timeout_ms, int32_t *ret_count,
                                  int32_t *ret_replicas, struct error *error) MUST_USE;

#endif

/* A coordinator's start: are the database, its schema, the brokers and the topics there, and may we work with them? What is
 * only away is waited for, a bounded time; what will not pass refuses the start, with the reason. See coordinator.h. */
#include "coordinator/coordinator_private.h"

#include "common/backoff.h"
#include "common/buf.h"
#include "common/db.h"
#include "common/topics.h"
#include "coordinator/startup/key_mark.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum { START_MS = 30 * 1000 }; /* how long a start waits for servers that are away: a machine that boots brings them up */

static struct needs_client client_of(const struct coordinator *coordinator) {
    return (struct needs_client){&coordinator->kafka, coordinator->options->topic_prefix, coordinator->group};
}

/* The outputs first, before the witness reads them, so that all that is missing is named and not only the first topic that is not to be read. */
static bool look_at_servers(struct coordinator *coordinator, struct error *error) {
    const struct db_options options = {
        .conninfo = coordinator->options->database,
        .application_name = coordinator->application,
        .needs_session = true,
        .connect_ms = 5000,
    };
    const struct needs_client client = client_of(coordinator);
    struct db *db = NULL;
    size_t kind_count = 0;
    bool is_good = db_connect(&options, &db, error) && needs_outputs(&client, error) &&
                   admission_admit(coordinator->admission, db, 0, error) && key_mark_check(db, coordinator->decoder.keys, error) &&
                   needs_read_kinds(db, coordinator->kinds.list, &kind_count, error);
    atomic_store(&coordinator->kinds.count, kind_count);
    db_free(db);
    return is_good;
}

static void list_topic(struct coordinator *coordinator, struct intake_topic topic) {
    coordinator->topics[atomic_load(&coordinator->topic_count)] = topic;
    atomic_fetch_add(&coordinator->topic_count, 1);
}

static void list_topic_of_kind(struct coordinator *coordinator, size_t kind) {
    const char *name = needs_input_of(coordinator->options->topic_prefix, coordinator->kinds.list[kind].name);
    list_topic(coordinator, (struct intake_topic){name, 1, (size_t)coordinator->options->lanes});
    coordinator->inputs[kind] = INPUT_LISTED;
}

/* <kind>.events of every kind on the lanes, then the renewals on a lane of their own, the first. */
static void list_topics(struct coordinator *coordinator) {
    struct buf name = BUF_INIT;
    for (size_t i = 0; i < atomic_load(&coordinator->kinds.count); i++)
        list_topic_of_kind(coordinator, i);
    topic_full_name(&name, coordinator->options->topic_prefix, TOPIC_RENEWALS);
    list_topic(coordinator, (struct intake_topic){buf_take(&name, NULL), 0, 1});
}

/* Subscribing to a missing or forbidden topic would disturb the consumer of all other topics. */
void coordinator_list_new_topics(void *context) {
    struct coordinator *coordinator = context;
    const struct needs_client client = client_of(coordinator);
    for (size_t i = 0; i < atomic_load(&coordinator->kinds.count) && !atomic_load(&coordinator->is_stopping); i++) {
        if (coordinator->inputs[i] == INPUT_LISTED)
            continue;
        struct error error;
        const char *kind = coordinator->kinds.list[i].name;
        char *topic = needs_input_of(client.topic_prefix, kind);
        if (needs_inputs(&client, (const char *const[]){topic}, 1, &error)) {
            list_topic_of_kind(coordinator, i);
            log_write(&coordinator->log, LOG_INFO, "kind added", "kind", kind, NULL);
        } else if (coordinator->inputs[i] == INPUT_UNCHECKED) {
            coordinator->inputs[i] = INPUT_UNREADABLE;
            log_error(&coordinator->log, LOG_WARNING, "kind waits for its topic", &error, "kind", kind, NULL);
        }
        free(topic);
    }
}

static bool look_at_topics(struct coordinator *coordinator, struct error *error) {
    const struct needs_client client = client_of(coordinator);
    const char **names = memory_alloc_array(coordinator->topic_count, sizeof *names);
    for (size_t i = 0; i < coordinator->topic_count; i++)
        names[i] = coordinator->topics[i].name;
    bool is_good = needs_inputs(&client, names, coordinator->topic_count, error);
    free(names);
    return is_good;
}

/* Waits for what is only away, a bounded time; refuses at once what will not pass. */
static bool try_until_there(struct coordinator *coordinator, const char *what,
                            bool (*look)(struct coordinator *coordinator, struct error *error), struct error *error) {
    struct backoff backoff;
    int64_t deadline_ms = clock_monotonic_us() / 1000 + START_MS;
    backoff_init(&backoff, 100, 2000, (uint64_t)clock_monotonic_us());
    while (!look(coordinator, error)) {
        if (error->kind == ERROR_FATAL || clock_monotonic_us() / 1000 > deadline_ms)
            return false;
        log_error(&coordinator->log, LOG_WARNING, "not there yet", error, "what", what, NULL);
        struct pollfd slot = {.fd = coordinator->stop_fd, .events = POLLIN};
        if (poll(&slot, 1, (int)backoff_next_ms(&backoff)) > 0)
            return false;
    }
    return true;
}

static bool make_keys(struct coordinator *coordinator, struct error *error) {
    const char *key = coordinator->options->token_key, *previous = coordinator->options->token_key_previous;
    return token_keys_new(key, strlen(key), previous, previous != NULL ? strlen(previous) : 0, &coordinator->decoder.keys,
                          error);
}

bool coordinator_look_around(struct coordinator *coordinator, struct error *error) {
    if (!make_keys(coordinator, error) || !try_until_there(coordinator, "servers", look_at_servers, error))
        return false;
    list_topics(coordinator);
    if (!try_until_there(coordinator, "topics", look_at_topics, error))
        return false;
    coordinator->decoder.kinds = &coordinator->kinds;
    return true;
}

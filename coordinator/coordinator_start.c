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
    bool is_good = db_connect(&options, &db, error) && needs_outputs(&client, error) &&
                   admission_admit(coordinator->admission, db, 0, error) && key_mark_check(db, coordinator->decoder.keys, error) &&
                   needs_read_kinds(db, coordinator->kinds, &coordinator->kind_count, error);
    db_free(db);
    return is_good;
}

/* <kind>.events of every kind on the lanes, then the renewals on a lane of their own, the first. */
static void list_topics(struct coordinator *coordinator) {
    coordinator->topic_count = coordinator->kind_count + 1;
    coordinator->topics = memory_alloc_array(coordinator->topic_count, sizeof *coordinator->topics);
    for (size_t i = 0; i < coordinator->topic_count; i++) {
        struct intake_topic *topic = &coordinator->topics[i];
        if (i < coordinator->kind_count) {
            topic->name = needs_input_of(coordinator->options->topic_prefix, coordinator->kinds[i].name);
            topic->lane_first = 1;
            topic->lane_count = (size_t)coordinator->options->lanes;
        } else {
            struct buf name = BUF_INIT;
            topic_full_name(&name, coordinator->options->topic_prefix, TOPIC_RENEWALS);
            topic->name = buf_take(&name, NULL);
            topic->lane_first = 0;
            topic->lane_count = 1;
        }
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
    coordinator->decoder.limits = event_limits_default();
    coordinator->decoder.limits.kinds = coordinator->kinds;
    coordinator->decoder.limits.kind_count = coordinator->kind_count;
    return true;
}

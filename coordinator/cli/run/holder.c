/* See holder.h. */
#include "coordinator/cli/run/holder.h"

#include "common/kafka_reader.h"
#include "common/lease.h"
#include "coordinator/cli/setup/kind_topic.h"
#include "coordinator/startup/needs.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    TTL_DEFAULT_MS = 30000,
    TTL_MIN_MS = 1000,    /* leaves 100 ms between SIGKILL and the expiry */
    GRACE_MAX_MS = 10000, /* a revoked command must stop soon, however long the TTL */
    TOPIC_CHECK_MS = 3000,
};

static const int64_t TIMEOUT_MAX_MS = INT64_C(365) * 86400000;

/* In the library's threads. */
static void log_line(void *context, enum lease_log_level level, const char *text) {
    struct holder *holder = context;
    if (level >= LEASE_LOG_WARNING)
        cli_note(holder->cli, "%s", text);
    if (level == LEASE_LOG_ERROR)
        atomic_store(&holder->is_refused, true);
}

static bool read_ttl(struct holder *holder, struct error *error) {
    int64_t ttl_ms = TTL_DEFAULT_MS;
    if (!arguments_duration_ms(&holder->cli->arguments, "ttl", &ttl_ms, error))
        return false;
    if (ttl_ms < TTL_MIN_MS || ttl_ms > LEASE_TTL_MS_MAX)
        return error_set(error, ERROR_REJECT, "usage", "--ttl must be from 1s to 1d");
    holder->ttl_ms = (unsigned)ttl_ms;
    holder->grace_ms = holder->ttl_ms / 10 < GRACE_MAX_MS ? holder->ttl_ms / 10 : GRACE_MAX_MS;
    holder->margin_ms = holder->ttl_ms / 10 + holder->grace_ms;
    return true;
}

static bool read_timeout(struct holder *holder, struct error *error) {
    const struct arguments *arguments = &holder->cli->arguments;
    if (!arguments_duration_ms(arguments, "timeout", &holder->timeout_ms, error))
        return false;
    if (arguments_has(arguments, "timeout") && (holder->timeout_ms == 0 || holder->timeout_ms > TIMEOUT_MAX_MS))
        return error_set(error, ERROR_REJECT, "usage", "--timeout must be from 1ms to 365d");
    return true;
}

/* The library would wait for the topic of a mistyped kind forever. Unavailable brokers are left to it. */
static bool check_topic(struct cli *cli, const struct kafka_reader_options *options, const char *kind,
                        struct error *error) {
    struct kafka_reader *reader = NULL;
    int32_t partitions;
    char *topic = needs_input_of(cli_topic_prefix(cli), kind);
    bool is_ok = kafka_reader_new(options, &reader, error) &&
                 kafka_reader_partition_count(reader, topic, TOPIC_CHECK_MS, &partitions, error);
    if (!is_ok && strcmp(error->code, "kafka_unknown_topic") == 0) {
        error_set(error, ERROR_REJECT, "unknown_kind",
                  "unknown kind '%s': topic %s does not exist; see 'leasectl kind ls'", kind, topic);
    } else if (!is_ok && error->kind == ERROR_RETRY) {
        cli_note(cli, "waiting for Kafka: %s", error->message);
        is_ok = true;
    }
    kafka_reader_free(reader);
    free(topic);
    return is_ok;
}

bool holder_init(struct holder *holder, struct cli *cli, const char *kind, struct lease_connection *connection,
                 struct error *error) {
    struct kafka_settings kafka;
    char host[HOST_NAME_MAX + 1] = "";
    *holder = (struct holder){.cli = cli};
    if (!lease_kind_is_well_formed(kind, strlen(kind)))
        return error_set(error, ERROR_REJECT, "usage", "invalid kind '%.40s': use " KIND_NAME_RULE, kind);
    if (!read_ttl(holder, error) || !read_timeout(holder, error) || !cli_get_kafka(cli, &kafka, error))
        return false;
    gethostname(host, sizeof host);
    snprintf(holder->name, sizeof holder->name, "%s-%d", host, getpid());
    holder->properties = memory_alloc_array(kafka.property_count + 1, sizeof *holder->properties);
    for (size_t i = 0; i < kafka.property_count; i++)
        holder->properties[i] = (struct lease_property){kafka.properties[i].key, kafka.properties[i].value};
    connection->brokers = kafka.brokers;
    connection->topic_prefix = cli_topic_prefix(cli);
    connection->properties = holder->properties;
    connection->property_count = kafka.property_count;
    connection->log = log_line;
    connection->log_context = holder;
    const struct kafka_reader_options options = {.settings = &kafka, .group = connection->group};
    return check_topic(cli, &options, kind, error);
}

void holder_release(struct holder *holder) {
    free(holder->properties);
}

enum cli_exit holder_fail(const struct holder *holder, const struct lease_error *failure) {
    struct error error;
    error_set(&error, ERROR_FATAL, strcmp(failure->code, "options") == 0 ? "usage" : failure->code, "%s",
              failure->message);
    return cli_fail_with(holder->cli, &error);
}

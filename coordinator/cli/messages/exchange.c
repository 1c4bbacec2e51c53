/* Commands sent in windows; see exchange.h. */
#include "coordinator/cli/messages/exchange.h"

#include "common/clock.h"
#include "common/kafka_producer.h"
#include "coordinator/cli/messages/watch.h"
#include "coordinator/compose/compose.h"
#include "coordinator/report/text.h"

#include <stdlib.h>
#include <string.h>

enum { BROKER_MS = 15000, POLL_MS = 100, LINGER_MS = 5 };

struct exchange {
    struct exchange_options options;
    struct kafka_producer *producer;
    struct watch *watch;
    const char *prefix;
    struct buf type, topic;
    char id[COMPOSE_ID_SIZE];        /* of the window; a message's id is this and its position */
    char *subjects[EXCHANGE_WINDOW]; /* NULL once answered */
    size_t sent, answered;
};

void exchange_free(struct exchange *exchange) {
    if (exchange == NULL)
        return;
    kafka_producer_free(exchange->producer);
    watch_free(exchange->watch);
    buf_release(&exchange->type);
    buf_release(&exchange->topic);
    for (size_t i = 0; i < exchange->sent; i++)
        free(exchange->subjects[i]);
    free(exchange);
}

static bool name_topic(struct exchange *exchange, const char *kind, struct error *error) {
    buf_reset(&exchange->type);
    buf_reset(&exchange->topic);
    buf_appendf(&exchange->type, "%s.%s", kind, lease_command_name(exchange->options.command));
    buf_append_text(&exchange->topic, exchange->prefix);
    return compose_topic(buf_text(&exchange->type), &exchange->topic) ||
           error_set(error, ERROR_REJECT, "usage", "invalid kind '%s'", kind);
}

bool exchange_set_kind(struct exchange *exchange, const char *kind, struct error *error) {
    int32_t partitions = 0;
    return name_topic(exchange, kind, error) &&
           kafka_producer_partition_count(exchange->producer, buf_text(&exchange->topic), BROKER_MS, &partitions,
                                          error);
}

static bool connect_kafka(struct cli *cli, struct exchange *exchange, struct error *error) {
    static const enum topic_id topics[] = {TOPIC_RESULTS, TOPIC_DEAD_LETTERS};
    struct kafka_settings settings;
    const struct kafka_producer_options options = {
        .settings = &settings, .linger_ms = LINGER_MS, .delivery_ms = BROKER_MS};
    const char *kind = exchange->options.kind;
    return (kind == NULL || name_topic(exchange, kind, error)) && cli_get_kafka(cli, &settings, error) &&
           kafka_producer_new(&options, &exchange->producer, error) &&
           (kind == NULL || exchange_set_kind(exchange, kind, error)) &&
           watch_open_waiting(cli, topics, sizeof topics / sizeof topics[0], WATCH_END, exchange->options.fetch_wait_ms,
                              &exchange->watch, error) &&
           watch_catch_up(exchange->watch, BROKER_MS, error);
}

bool exchange_open(struct cli *cli, const struct exchange_options *options, struct exchange **ret_exchange,
                   struct error *error) {
    struct exchange *exchange = memory_alloc(sizeof *exchange);
    exchange->options = *options;
    exchange->prefix = cli_topic_prefix(cli);
    if (!connect_kafka(cli, exchange, error)) {
        exchange_free(exchange);
        return false;
    }
    *ret_exchange = exchange;
    return true;
}

bool exchange_send(struct exchange *exchange, const char *subject, const char *data_json, struct error *error) {
    return exchange_send_as(exchange, exchange->options.command, subject, data_json, error);
}

bool exchange_send_as(struct exchange *exchange, enum lease_command command, const char *subject, const char *data_json,
                      struct error *error) {
    char id[2 * COMPOSE_ID_SIZE], type[2 * LEASE_KIND_MAX];
    const char *kind = buf_text(&exchange->type);
    snprintf(type, sizeof type, "%.*s.%s", (int)strcspn(kind, "."), kind, lease_command_name(command));
    if (exchange->sent == 0)
        compose_make_id(exchange->id);
    snprintf(id, sizeof id, "%s%zu", exchange->id, exchange->sent);
    struct compose compose = {
        .type = type, .subject = subject, .source = "/leasectl", .id = id, .data_json = data_json};
    compose_finish(&compose);
    const struct kafka_record record = compose_record(&compose, buf_text(&exchange->topic));
    bool is_sent = kafka_producer_send(exchange->producer, &record, BROKER_MS, error);
    compose_release(&compose);
    if (!is_sent)
        return false;
    exchange->subjects[exchange->sent++] = memory_copy_text(subject);
    return exchange->sent < EXCHANGE_WINDOW || exchange_drain(exchange, error);
}

/* The items of a bulk request have results with the same id, but other subjects. */
static bool take_result(struct exchange *exchange, const struct document *result, struct error *error) {
    const char *id = document_text(result, "command.id"), *lease = document_text(result, "lease");
    size_t size = strlen(exchange->id);
    int64_t at = 0;
    if (id == NULL || lease == NULL || document_text(result, "outcome") == NULL ||
        strncmp(id, exchange->id, size) != 0 || !text_parse_number(id + size, &at) || (size_t)at >= exchange->sent) {
        if (exchange->options.on_other != NULL)
            exchange->options.on_other(exchange->options.context, result);
        return true;
    }
    if (exchange->subjects[at] == NULL || strcmp(exchange->subjects[at], lease) != 0)
        return true;
    free(exchange->subjects[at]);
    exchange->subjects[at] = NULL;
    exchange->answered++;
    return exchange->options.on_result(exchange->options.context, result, error);
}

static bool take_record(struct exchange *exchange, const struct watch_record *record, struct error *error) {
    if (record->topic == TOPIC_RESULTS)
        return take_result(exchange, record->value, error);
    const char *message = document_text(record->value, "value");
    return message == NULL || exchange->sent == 0 || strstr(message, exchange->id) == NULL ||
           error_set(error, ERROR_REJECT, "dead_letter", "a command became a dead letter; see 'leasectl dlq show %lld'",
                     (long long)record->number);
}

bool exchange_drain(struct exchange *exchange, struct error *error) {
    if (!kafka_producer_flush(exchange->producer, 2 * BROKER_MS, error))
        return false;
    int64_t until_us = clock_monotonic_us() + exchange->options.wait_ms * 1000;
    while (exchange->answered < exchange->sent) {
        struct watch_record record;
        if (clock_monotonic_us() >= until_us)
            return error_set(error, ERROR_RETRY, "no_result",
                             "no result within %lld ms: check that a coordinator is running. "
                             "Commands that were sent and may still be applied: %zu",
                             (long long)exchange->options.wait_ms, exchange->sent - exchange->answered);
        enum watch_event event = watch_next(exchange->watch, POLL_MS, &record, error);
        if (event == WATCH_ERROR && error->kind != ERROR_RETRY)
            return false;
        if (event == WATCH_RECORD && !take_record(exchange, &record, error))
            return false;
    }
    exchange->sent = exchange->answered = 0;
    return true;
}

bool exchange_idle(struct exchange *exchange, int ms, struct error *error) {
    int64_t until_us = clock_monotonic_us() + ms * INT64_C(1000);
    for (; ms > 0; ms = (int)((until_us - clock_monotonic_us()) / 1000)) {
        struct watch_record record;
        enum watch_event event = watch_next(exchange->watch, ms, &record, error);
        if ((event == WATCH_ERROR && error->kind != ERROR_RETRY) ||
            (event == WATCH_RECORD && !take_record(exchange, &record, error)))
            return false;
    }
    return true;
}

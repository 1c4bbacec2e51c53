/* Retry, cancel or dismiss of all leases that match a filter. GET /api/v1/matching counts them, and a POST to
 * /api/v1/<command>-matching names the count that the operator confirmed.
 *
 * As in leasectl, the names are read once and sent a window at a time, so that other commands do not wait behind
 * them. If the browser disconnects, no further window is sent. */
#include "coordinator/console/console_private.h"
#include "coordinator/console/controls.h"

#include "common/clock.h"
#include "common/kafka_producer.h"
#include "coordinator/compose/compose.h"
#include "coordinator/report/text.h"

#include <stdlib.h>
#include <string.h>

enum {
    MATCHES_MAX = 10000, /* take about ten seconds; more are a job for leasectl */
    WINDOW = 200,
    WAIT_MS = 15 * 1000, /* for the results of one window */
};

static const struct output_column result_columns[] = {
    {"outcome", "OUTCOME", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"count", "COUNT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
};
static const struct report results = {
    .name = "bulk_results",
    .columns = result_columns,
    .column_count = sizeof result_columns / sizeof *result_columns,
    .parameters = {{.name = "kind"}, {.name = "names"}, {.name = "source"}, {.name = "id"}},
};

struct bulk {
    struct console *console;
    struct kafka_producer *producer;
    struct report_rows matches;
    struct buf kind, type, topic, data;
    size_t counts[LEASE_OUTCOME_COUNT];
    size_t answered, sent;

    /* The window in flight. */
    char id[COMPOSE_ID_SIZE];
    struct buf names; /* a JSON array */
    int64_t until_us;
};

/* ---- the filter ---- */

/* Answers the request if it fails. Release the rows in either case. */
static bool find_matches(struct console *console, struct http_reply *reply, struct report_rows *ret_rows) {
    static const char *const names[] = {"kind", "state", "prefix", "count", NULL};
    const char *kind = http_request_argument(reply->request, "kind");
    const char *state = http_request_argument(reply->request, "state");
    const char *prefix = http_request_argument(reply->request, "prefix");
    struct error error;
    *ret_rows = (struct report_rows){0};
    if (kind == NULL || state == NULL || (prefix != NULL && *prefix == '\0') ||
        http_request_stray_argument(reply->request, names) != NULL) {
        api_fail(reply, 400, "filter", "give kind and state, and optionally a prefix that is not empty");
        return false;
    }
    if (console_ask(console, &report_selection, REPORT_WHOLE, (const char *const[]){kind, state, prefix}, MATCHES_MAX,
                    ret_rows, &error))
        return true;
    api_fail(reply, console_status_of(&error), error.code, error.message);
    return false;
}

static void answer_count(struct console *console, const void *about, struct http_reply *reply) {
    struct report_rows matches;
    (void)about;
    if (find_matches(console, reply, &matches)) {
        reply->content_type = "application/json";
        buf_appendf(&reply->body, "{\"count\":%zu,\"more\":%s}\n", matches.count, matches.is_cut ? "true" : "false");
    }
    report_release(&matches);
}

/* ---- windows ---- */

static bool send_one(struct bulk *bulk, const char *name, struct error *error) {
    char id[2 * COMPOSE_ID_SIZE];
    snprintf(id, sizeof id, "%s%zu", bulk->id, bulk->sent++);
    struct compose compose = {.type = buf_text(&bulk->type),
                              .subject = name,
                              .source = act_source,
                              .id = id,
                              .data_json = buf_text(&bulk->data)};
    compose_finish(&compose);
    const struct kafka_record record = compose_record(&compose, buf_text(&bulk->topic));
    bool is_sent = kafka_producer_send(bulk->producer, &record, 0, error);
    compose_release(&compose);
    return is_sent;
}

/* A cancel rewrites the item's bundle, so a window touches only one. */
static bool send_window(struct bulk *bulk, struct error *error) {
    const char *values[SELECTION_COLUMNS], *bundle = NULL;
    compose_make_id(bulk->id);
    buf_reset(&bulk->names);
    bulk->until_us = clock_monotonic_us() + (int64_t)WAIT_MS * 1000;
    while (bulk->sent < bulk->matches.count && bulk->sent < bulk->answered + WINDOW) {
        report_read(&bulk->matches, bulk->sent, values);
        if (bundle != NULL && (values[SELECTION_BUNDLE] == NULL || strcmp(bundle, values[SELECTION_BUNDLE]) != 0))
            break;
        bundle = values[SELECTION_BUNDLE];
        buf_append_byte(&bulk->names, bulk->names.size == 0 ? '[' : ',');
        buf_json_string(&bulk->names, values[SELECTION_LEASE], strlen(values[SELECTION_LEASE]));
        if (!send_one(bulk, values[SELECTION_LEASE], error))
            return false;
    }
    buf_append_byte(&bulk->names, ']');
    return true;
}

/* Counts the window's results once all are there. A query that fails is tried again until the window's deadline. */
static void count_window(struct bulk *bulk) {
    const char *const parameters[] = {buf_text(&bulk->kind), buf_text(&bulk->names), act_source, bulk->id};
    size_t counts[LEASE_OUTCOME_COUNT] = {0}, total = 0;
    struct report_rows rows;
    struct error error;
    bool is_asked = console_ask(bulk->console, &results, REPORT_WHOLE, parameters, LEASE_OUTCOME_COUNT, &rows, &error);
    for (size_t i = 0; is_asked && i < rows.count; i++) {
        const char *values[2];
        enum lease_outcome outcome = LEASE_OUTCOME_COUNT;
        int64_t count = 0;
        report_read(&rows, i, values);
        if (lease_outcome_parse(values[0], strlen(values[0]), &outcome) && text_parse_number(values[1], &count))
            total += counts[outcome] = (size_t)count;
    }
    report_release(&rows);
    if (bulk->answered + total < bulk->sent)
        return;
    for (size_t i = 0; i < LEASE_OUTCOME_COUNT; i++)
        bulk->counts[i] += counts[i];
    bulk->answered = bulk->sent;
}

static void answer_counts(const struct bulk *bulk, struct http_reply *reply) {
    const char *separator = "";
    reply->content_type = "application/json";
    buf_append_text(&reply->body, "{\"outcomes\":{");
    for (enum lease_outcome outcome = 0; outcome < LEASE_OUTCOME_COUNT; outcome++)
        if (bulk->counts[outcome] > 0) {
            buf_appendf(&reply->body, "%s\"%s\":%zu", separator, lease_outcome_name(outcome), bulk->counts[outcome]);
            separator = ",";
        }
    const char *state = http_request_argument(reply->request, "state");
    bool has_holders = bulk->counts[LEASE_OUTCOME_CANCELLED] > 0 && strcmp(state, "held") == 0;
    buf_appendf(&reply->body, "},%s\"more\":%s}\n", has_holders ? act_notice : "",
                bulk->matches.is_cut ? "true" : "false");
    bulk->console->kept.due_us = 0; /* the operator expects to see the change in the counts */
}

static void stop(const struct bulk *bulk, struct http_reply *reply, unsigned status, struct error *error) {
    error_prefix(error, "Stopped after %zu of %zu; %zu more may still be applied", bulk->answered, bulk->matches.count,
                 bulk->sent - bulk->answered);
    api_fail(reply, status, error->code, error->message);
}

static void go_on(struct bulk *bulk, struct http_reply *reply) {
    struct error error;
    reply->next = HTTP_DONE;
    kafka_producer_poll(bulk->producer, 0);
    if (bulk->answered < bulk->sent)
        count_window(bulk);
    const struct error *stopped = kafka_producer_stopped(bulk->producer);
    if (bulk->answered == bulk->matches.count) {
        answer_counts(bulk, reply);
    } else if (stopped != NULL) {
        error = *stopped;
        stop(bulk, reply, 503, &error);
    } else if (bulk->answered < bulk->sent && clock_monotonic_us() >= bulk->until_us) {
        error_set(&error, ERROR_RETRY, "no_answer", "timed out waiting for results");
        stop(bulk, reply, 504, &error);
    } else if (bulk->answered == bulk->sent && !send_window(bulk, &error)) {
        stop(bulk, reply, 503, &error);
    } else {
        reply->next = HTTP_LATER;
    }
}

/* ---- the request ---- */

static void forget(void *state) {
    struct bulk *bulk = state;
    kafka_producer_free(bulk->producer);
    report_release(&bulk->matches);
    buf_release(&bulk->kind);
    buf_release(&bulk->type);
    buf_release(&bulk->topic);
    buf_release(&bulk->data);
    buf_release(&bulk->names);
    bulk->console->acts--;
    free(bulk);
}

/* Fewer matches than confirmed are fine: the others have moved on by themselves. */
static bool check_confirmation(const struct bulk *bulk, enum lease_command command, struct http_reply *reply) {
    const char *text = http_request_argument(reply->request, "count");
    const char *state = http_request_argument(reply->request, "state");
    int64_t count = 0;
    struct error error;
    if (!controls_applies_to(command, state))
        error_set(&error, ERROR_REJECT, "state", "%s does not apply to the state '%.20s'", lease_command_name(command),
                  state);
    else if (text == NULL || !text_parse_number(text, &count) || count < 0)
        error_set(&error, ERROR_REJECT, "count", "confirm the count that /api/v1/matching gives: add count=N");
    else if (bulk->matches.count > (size_t)count)
        error_set(&error, ERROR_RETRY, "more_match", "%zu match now, more than you confirmed. Nothing was changed.",
                  bulk->matches.count);
    else
        return true;
    api_fail(reply, error.kind == ERROR_RETRY ? 409 : 400, error.code, error.message);
    return false;
}

static bool prepare(struct bulk *bulk, enum lease_command command, const struct http_request *request,
                    struct error *error) {
    const struct console_options *console = &bulk->console->options;
    const struct kafka_producer_options options = {.settings = console->kafka, .delivery_ms = WAIT_MS};
    buf_append_text(&bulk->kind, http_request_argument(request, "kind"));
    buf_appendf(&bulk->type, "%s.%s", buf_text(&bulk->kind), lease_command_name(command));
    buf_append_text(&bulk->topic, console->topic_prefix);
    if (!compose_topic(buf_text(&bulk->type), &bulk->topic))
        return error_set(error, ERROR_REJECT, "kind", "invalid kind");
    return act_read_who(request, &bulk->data, error) && kafka_producer_new(&options, &bulk->producer, error);
}

static void begin(struct console *console, enum lease_command command, struct http_reply *reply) {
    struct error error;
    if (!act_is_allowed(console, reply) || !act_has_room(console, reply))
        return;
    struct bulk *bulk = memory_alloc(sizeof *bulk);
    bulk->console = console;
    console->acts++;
    reply->state = bulk;
    reply->forget = forget;
    if (!find_matches(console, reply, &bulk->matches) || !check_confirmation(bulk, command, reply))
        return;
    if (!prepare(bulk, command, reply->request, &error)) {
        api_fail(reply, console_status_of(&error), error.code, error.message);
        return;
    }
    log_write(console->options.log, LOG_INFO, "an operator acts on a filter in the console", "type",
              buf_text(&bulk->type), "count", http_request_argument(reply->request, "count"), NULL);
    go_on(bulk, reply);
}

static void answer_action(struct console *console, const void *about, struct http_reply *reply) {
    const enum lease_command *command = about;
    if (reply->state == NULL)
        begin(console, *command, reply);
    else
        go_on(reply->state, reply);
}

void bulk_add_routes(struct console *console) {
    static const enum lease_command commands[] = {LEASE_COMMAND_RETRY, LEASE_COMMAND_CANCEL, LEASE_COMMAND_DISMISS};
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        char name[CONSOLE_PATH_SIZE];
        snprintf(name, sizeof name, "%s-matching", lease_command_name(commands[i]));
        console_add_route(console, "POST /api/v1/", name, answer_action, &commands[i]);
    }
    console_add_route(console, "/api/v1/", "matching", answer_count, NULL);
}

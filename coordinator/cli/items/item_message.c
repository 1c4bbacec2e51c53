/* See item_message.h. */
#include "coordinator/cli/items/item_message.h"

#include "common/event.h"
#include "common/event_text.h"
#include "coordinator/compose/compose.h"

#include <string.h>

/* The limits of a message, less room for its envelope and for an item's punctuation and serial. */
enum { BYTES_MAX = EVENT_VALUE_MAX - 2048, ELEMENTS_MAX = EVENT_ELEMENTS_MAX - 100 };

/* An upper bound for an item with this payload: punctuation in strings counts too. */
static size_t count_elements(const char *payload) {
    size_t count = 5;
    for (; *payload != '\0'; payload++)
        count += *payload == '{' || *payload == '[' ? 2 : (size_t)(*payload == ',');
    return count;
}

/* The payload stays text, so that its numbers keep their spelling. */
static void append_item(struct buf *json, const char *name, const char *payload, int64_t serial) {
    buf_append_text(json, "{\"lease\":");
    buf_json_string(json, name, strlen(name));
    if (*payload != '\0')
        buf_appendf(json, ",\"payload\":%s", payload);
    if (serial > 0)
        buf_appendf(json, ",\"serial\":%lld", (long long)serial);
    buf_append_byte(json, '}');
}

bool item_message_add(struct item_message *message, const char *name, const char *payload, int64_t serial) {
    size_t elements = count_elements(payload), bytes = buf_json_string_size(name) + strlen(payload);
    if (message->count > 0 && (message->count == LEASE_ITEMS_MAX || message->data.size + bytes > BYTES_MAX ||
                               message->elements + elements > ELEMENTS_MAX))
        return false;
    buf_append_text(&message->data, message->count++ == 0 ? "{\"items\":[" : ",");
    append_item(&message->data, name, payload, serial);
    message->elements += elements;
    return true;
}

const char *item_message_close(struct item_message *message, json_t *members) {
    struct buf text = BUF_INIT;
    json_build_finish(members, &text);
    buf_appendf(&message->data, "],%s", buf_text(&text) + strlen("{"));
    buf_release(&text);
    return buf_text(&message->data);
}

void item_message_release(struct item_message *message) {
    buf_release(&message->data);
    *message = (struct item_message){0};
}

static bool decode_alone(const char *item, struct command *ret_command) {
    const struct event_limits limits = event_limits_default();
    struct buf data = BUF_INIT;
    buf_appendf(&data, "{\"again\":false,\"delay_ms\":0,\"verbatim\":false,\"items\":[%s]}", item);
    struct compose compose = {
        .type = "any.request", .subject = "s", .source = "s", .id = "1", .data_json = buf_text(&data)};
    compose_finish(&compose);
    const struct message message = {.topic = "any.events",
                                    .value = compose.value.data,
                                    .value_size = compose.value.size,
                                    .headers = compose.headers,
                                    .header_count = compose.header_count};
    bool is_accepted = event_decode(&message, &limits, ret_command);
    compose_release(&compose);
    buf_release(&data);
    return is_accepted;
}

bool item_message_parse(const char *item, struct buf *name, struct buf *payload, struct error *error) {
    static const char form[] = "expected one {\"lease\": NAME, \"payload\": {...}} per line";
    struct command command;
    bool is_valid = decode_alone(item, &command) && command.item_count == 1;
    if (is_valid) {
        buf_append_text(name, command.items[0].lease);
        buf_append_text(payload, command.items[0].payload ? command.items[0].payload : "");
    } else if (command.verdict == EVENT_MALFORMED && command.field != NULL) {
        const char *dot = strchr(command.field, '.'); /* after items[0] */
        error_set(error, ERROR_REJECT, "line", "%s: %s; %s", dot ? dot + 1 : "item", event_reason_name(command.reason),
                  command.detail ? command.detail : form);
    } else {
        error_set(error, ERROR_REJECT, "line", "%s; %s",
                  event_reason_name(command.verdict == EVENT_ACCEPTED ? EVENT_TOO_MANY : command.reason), form);
    }
    command_release(&command);
    return is_valid;
}

bool item_message_check(const char *name, const char *payload, struct error *error) {
    if (event_text_id((struct slice){name, strlen(name)}) != EVENT_REASON_NONE)
        return error_set(error, ERROR_REJECT, "line", "a name must be " EVENT_RULE_ID);
    if (*payload == '\0')
        return true;
    struct buf item = BUF_INIT;
    struct command command;
    append_item(&item, name, payload, 1);
    bool is_valid = decode_alone(buf_text(&item), &command) ||
                    error_set(error, ERROR_REJECT, "line", "invalid payload: %s%s%s", event_reason_name(command.reason),
                              command.detail ? "; " : "", command.detail ? command.detail : "");
    command_release(&command);
    buf_release(&item);
    return is_valid;
}

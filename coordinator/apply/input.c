/* Commands as JSON for lease.apply; see input.h. A field that is absent is left out. */
#include "coordinator/apply/input.h"

#include "common/json_text.h"

#include <string.h>

/* As a string, which spares PostgreSQL a conversion to numeric and back. */
static void put_number(struct buf *json, const char *name, int64_t number) {
    if (number == COMMAND_ABSENT)
        return;
    json_text_put_name(json, name);
    buf_append_byte(json, '"');
    buf_append_number(json, number);
    buf_append_byte(json, '"');
}

static void put_boolean(struct buf *json, const char *name, int value) {
    if (value < 0)
        return;
    json_text_put_name(json, name);
    buf_append_text(json, value != 0 ? "true" : "false");
}

static void put_bytes(struct buf *json, const char *name, const uint8_t *bytes, size_t size) {
    static const char hex[] = "0123456789abcdef";
    if (bytes == NULL)
        return;
    json_text_put_name(json, name);
    buf_append_text(json, "\"\\\\x");
    for (size_t i = 0; i < size; i++)
        buf_append(json, (char[]){hex[bytes[i] >> 4], hex[bytes[i] & 15]}, 2);
    buf_append_byte(json, '"');
}

static void put_texts(struct buf *json, const char *name, const char *const *texts, size_t count) {
    if (count == 0)
        return;
    json_text_put_name(json, name);
    for (size_t i = 0; i < count; i++) {
        buf_append_byte(json, i == 0 ? '[' : ',');
        buf_json_string(json, texts[i], strlen(texts[i]));
    }
    buf_append_byte(json, ']');
}

static void put_claim(struct buf *json, const struct claim_id *claim_id, bool token_fits) {
    char text[CLAIM_ID_TEXT_SIZE];
    json_text_put_string(json, "claim_id", claim_id_format(claim_id, text));
    put_boolean(json, "token_fits", token_fits);
}

/* Opens an object with the fields that a command shares with its items. */
static void open_input(struct buf *json, const struct command *command) {
    buf_append_text(json, json->data[json->size - 1] == '[' ? "{" : ",{");
    json_text_put_string(json, "origin_topic", command->topic);
    put_number(json, "origin_partition", command->partition);
    put_number(json, "origin_offset", command->offset);
    json_text_put_string(json, "kind", command->kind);
    json_text_put_string(json, "command", command->kind != NULL ? lease_command_name(command->command) : NULL);
    json_text_put_string(json, "source", command->source);
    json_text_put_string(json, "message_id", command->message_id);
    json_text_put_string(json, "traceparent", command->traceparent);
    json_text_put_string(json, "holder", command->holder);
    put_number(json, "ttl_ms", command->ttl_ms);
}

/* Its items travel as two arrays, because those that go into bundles never become commands. */
static bool is_bulk_request(const struct command *command) {
    return command->command == LEASE_COMMAND_REQUEST && command->item_count > 0;
}

static void put_item_texts(struct buf *json, const struct command *command, bool is_payload) {
    json_text_put_name(json, is_payload ? "payloads" : "names");
    for (size_t i = 0; i < command->item_count; i++) {
        const char *text = is_payload ? command->items[i].payload : command->items[i].lease;
        buf_append_byte(json, i == 0 ? '[' : ',');
        if (text == NULL)
            buf_append_text(json, "null");
        else
            buf_json_string(json, text, strlen(text));
    }
    buf_append_byte(json, ']');
}

static void put_serials(struct buf *json, const struct command *command) {
    bool has_any = false;
    for (size_t i = 0; i < command->item_count; i++)
        has_any |= command->items[i].serial > 0;
    if (!has_any)
        return;
    json_text_put_name(json, "serials");
    for (size_t i = 0; i < command->item_count; i++) {
        buf_append_byte(json, i == 0 ? '[' : ',');
        if (command->items[i].serial > 0)
            buf_append_number(json, command->items[i].serial);
        else
            buf_append_text(json, "null");
    }
    buf_append_byte(json, ']');
}

static void put_data(struct buf *json, const struct command *command) {
    put_bytes(json, "digest", command->digest, sizeof command->digest);
    if (is_bulk_request(command)) {
        put_item_texts(json, command, false);
        put_item_texts(json, command, true);
        put_serials(json, command);
        put_boolean(json, "verbatim", command->verbatim);
    } else if (command->item_count > 0) {
        put_number(json, "items", (int64_t)command->item_count);
    }
    put_boolean(json, "again", command->again);
    put_number(json, "min_hold_ms", command->min_hold_ms);
    put_number(json, "expect_every_ms", command->expect_every_ms);
    json_text_put_string(json, "job", command->job);
    put_boolean(json, "scheduled", command->scheduled);
    put_boolean(json, "start_over", command->start_over);
    json_text_put_string(json, "progress", command->progress);
    json_text_put_string(json, "code", command->code);
    put_boolean(json, "recurring", command->recurring);
    put_boolean(json, "afresh", command->afresh);
    put_boolean(json, "rolled_back", command->rolled_back);
    put_boolean(json, "committing", command->committing);
    json_text_put_string(json, "read_digest", command->read_digest);
    json_text_put_string(json, "basis", command->basis);
    put_texts(json, "pinned", command->pinned, command->pinned_count);
    put_boolean(json, "bundles", command->bundles);
    put_number(json, "fence", command->fence);
    if (command->has_claim_id)
        put_claim(json, &command->claim_id, command->token_fits);
    json_text_put_string(json, "payload", command->payload);
    put_texts(json, "resources", command->resources, command->resource_count);
    put_texts(json, "tables", command->tables, command->table_count);
    put_boolean(json, "more", command->more);
    put_boolean(json, "require_guarded", command->require_guarded);
    put_number(json, "wait_ms", command->wait_ms);
    put_number(json, "refresh", command->refresh);
    put_number(json, "count", command->count);
    put_number(json, "credit_total", command->credit_total);
    put_number(json, "delay_ms", command->delay_ms);
    put_boolean(json, "retry", command->retry);
    json_text_put_string(json, "why", command->why);
    json_text_put_string(json, "step", command->step);
    json_text_put_string(json, "verdict", command->resolution);
    json_text_put_string(json, "transfer", command->transfer);
    json_text_put_string(json, "edit_id", command->edit_id);
    json_text_put_string(json, "seen", command->seen);
    put_number(json, "park_ms", command->park_ms);
}

static void put_refusal(struct buf *json, const struct command *command) {
    json_text_put_string(json, "refusal", event_verdict_name(command->verdict));
    json_text_put_string(json, "reason", event_reason_name(command->reason));
    json_text_put_string(json, "field", command->field);
    json_text_put_string(json, "detail", command->detail);
    put_number(json, "cut_from_bytes", command->cut_from_bytes);
    put_bytes(json, "raw_key", command->raw_key, command->raw_key_size);
    put_bytes(json, "raw_value", command->raw_value, command->raw_value_size);
    put_bytes(json, "raw_headers", command->raw_headers, command->raw_headers_size);
}

static void put_item(struct buf *json, const struct command_item *item) {
    put_boolean(json, "is_item", true);
    json_text_put_string(json, "subject", item->lease);
    put_number(json, "fence", item->fence);
    put_claim(json, &item->claim_id, item->token_fits);
    json_text_put_string(json, "payload", item->payload);
    put_number(json, "delay_ms", item->delay_ms);
    put_boolean(json, "retry", item->retry);
    json_text_put_string(json, "why", item->why);
    json_text_put_string(json, "code", item->code);
    json_text_put_string(json, "transfer", item->transfer);
    put_number(json, "count", item->payment > 0 ? item->payment : COMMAND_ABSENT);
}

void input_append(struct buf *array, const struct command *command) {
    open_input(array, command);
    json_text_put_string(array, "subject", command->subject);
    if (command->verdict == EVENT_ACCEPTED)
        put_data(array, command);
    else
        put_refusal(array, command);
    buf_append_byte(array, '}');
    for (size_t i = 0; i < command->item_count && !is_bulk_request(command); i++) {
        open_input(array, command);
        put_item(array, &command->items[i]);
        buf_append_byte(array, '}');
    }
}

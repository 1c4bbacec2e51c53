/* From a record's headers to the attributes that identify an event; see event_private.h. No JSON here. */
#include "common/event_private.h"

#include <string.h>
#include <strings.h>

static struct slice slice_of(const void *bytes, size_t size) {
    return (struct slice){.data = bytes, .size = size};
}

static bool is_same(struct slice left, struct slice right) {
    return left.size == right.size && memcmp(left.data, right.data, left.size) == 0;
}

/* ---- framing ---- */

static bool headers_are_within(const struct message *message, const struct event_limits *limits) {
    if (message->has_lost_headers || message->header_count > limits->header_count)
        return false;
    size_t bytes = 0;
    for (size_t i = 0; i < message->header_count; i++)
        bytes += message->headers[i].name_size + message->headers[i].value_size;
    return bytes <= limits->header_bytes;
}

bool event_check_framing(struct decoder *decoder) {
    const struct message *message = decoder->message;
    const struct event_limits *limits = decoder->limits;
    if (message->key_size > limits->key_bytes)
        return EVENT_REFUSE(decoder, EVENT_KEY_TOO_LONG, NULL, "the key has %zu bytes; it must be the subject, of at most %d",
                            message->key_size, LEASE_ID_MAX);
    if (!decoder->repairs_reasons && !event_check_value_size(decoder, message->value_size))
        return false;
    if (!headers_are_within(message, limits))
        return EVENT_REFUSE(decoder, EVENT_HEADERS_TOO_LARGE, NULL, "the limit is %zu headers of %zu bytes in total",
                            limits->header_count, limits->header_bytes);
    return true;
}

bool event_check_value_size(struct decoder *decoder, size_t size) {
    return size <= decoder->limits->value_bytes ||
           EVENT_REFUSE(decoder, EVENT_VALUE_TOO_LARGE, NULL, "the value has %zu bytes; the limit is %zu", size,
                        decoder->limits->value_bytes);
}

/* The frame is a zero byte and a schema id of four. JSON never starts with a zero byte. */
struct slice event_unframe(const void *bytes, size_t size) {
    enum { FRAME_SIZE = 5 };
    const char *text = bytes;
    bool is_framed = size > FRAME_SIZE && text[0] == '\0' && (text[FRAME_SIZE] == '{' || text[FRAME_SIZE] == '"');
    return is_framed ? slice_of(text + FRAME_SIZE, size - FRAME_SIZE) : slice_of(text, size);
}

/* ---- media types ---- */

/* The media type without its parameters and the space around it. */
static struct slice media_type(struct slice media) {
    const char *semicolon = memchr(media.data, ';', media.size);
    if (semicolon != NULL)
        media.size = (size_t)(semicolon - media.data);
    while (media.size > 0 && media.data[media.size - 1] == ' ')
        media.size--;
    while (media.size > 0 && media.data[0] == ' ') {
        media.data++;
        media.size--;
    }
    return media;
}

static bool starts_with(struct slice text, const char *start) {
    size_t size = strlen(start);
    return text.size >= size && strncasecmp(text.data, start, size) == 0;
}

static bool is_text(struct slice text, const char *other) {
    return text.size == strlen(other) && starts_with(text, other);
}

static bool ends_with(struct slice text, const char *end) {
    size_t size = strlen(end);
    return text.size >= size && strncasecmp(text.data + text.size - size, end, size) == 0;
}

/* The value of the parameter charset, if there is one. */
static bool charset_is_utf8(struct slice media) {
    for (size_t i = 0; i < media.size; i++) {
        struct slice rest = slice_of(media.data + i, media.size - i);
        if (!starts_with(rest, "charset="))
            continue;
        rest = slice_of(rest.data + 8, rest.size - 8);
        return starts_with(rest, "utf-8") || starts_with(rest, "\"utf-8\"") || starts_with(rest, "us-ascii");
    }
    return true;
}

bool event_is_json_media(struct slice media) {
    struct slice type = media_type(media);
    bool is_json = is_text(type, "application/json") || is_text(type, "text/json") || ends_with(type, "+json");
    return is_json && charset_is_utf8(media);
}

/* ---- headers ---- */

static bool is_header(const struct message_header *header, const char *name) {
    return header->name_size == strlen(name) && memcmp(header->name, name, header->name_size) == 0;
}

static bool is_content_type(const struct message_header *header) {
    static const char name[] = "content-type"; /* written in upper case by some producers */
    return header->name_size == sizeof name - 1 && strncasecmp(header->name, name, sizeof name - 1) == 0;
}

/* A header without a value says nothing, wherever it stands. */
static bool take_once(struct decoder *decoder, const struct message_header *header, struct slice *slice,
                      const char *name) {
    if (header->value == NULL)
        return true;
    struct slice value = slice_of(header->value, header->value_size);
    if (slice->data == NULL || is_same(*slice, value))
        *slice = value;
    else if (slice == &decoder->attributes.traceparent)
        *slice = slice_of("", 0); /* it decides nothing, so it is dropped */
    else
        return EVENT_REFUSE(decoder, EVENT_INVALID_ATTRIBUTE, name, "the header is given twice, with different values");
    return true;
}

static bool find_content_type(struct decoder *decoder, struct slice *ret) {
    const struct message *message = decoder->message;
    *ret = (struct slice){0};
    for (size_t i = 0; i < message->header_count; i++)
        if (is_content_type(&message->headers[i]) && !take_once(decoder, &message->headers[i], ret, "content-type"))
            return false;
    return true;
}

/* Any of the four says that the producer meant binary mode; then the others must not be missing. */
static bool has_event_headers(const struct message *message) {
    static const char *const names[] = {"ce_specversion", "ce_id", "ce_source", "ce_type"};
    for (size_t i = 0; i < message->header_count; i++)
        for (size_t n = 0; n < sizeof names / sizeof *names; n++)
            if (is_header(&message->headers[i], names[n]))
                return true;
    return false;
}

/* They are not read: the HTTP binding percent-encodes values, so the subject would be ambiguous. */
bool event_explain_http_headers(struct decoder *decoder) {
    const struct message *message = decoder->message;
    for (size_t i = 0; i < message->header_count; i++) {
        struct slice name = slice_of(message->headers[i].name, message->headers[i].name_size);
        if (is_text(name, "ce-id") || is_text(name, "ce_id"))
            return event_explain(decoder, "found the header %.5s; Kafka headers are lower case with an underscore, not a hyphen: "
                                          "ce_id, ce_specversion, ce_source, ce_type, ce_subject", name.data);
    }
    return false;
}

bool event_find_mode(struct decoder *decoder, enum event_mode *ret_mode) {
    struct slice content_type;
    if (!find_content_type(decoder, &content_type))
        return false;
    struct slice type = content_type.data != NULL ? media_type(content_type) : content_type;
    if (type.data != NULL && starts_with(type, "application/cloudevents-batch"))
        return EVENT_REFUSE(decoder, EVENT_BATCH_MODE, NULL, "send one event per record");
    if (type.data != NULL && starts_with(type, "application/cloudevents")) {
        if (!is_text(type, "application/cloudevents+json") && !is_text(type, "application/cloudevents"))
            return event_fault_text(decoder, EVENT_NOT_CLOUDEVENTS, "content-type is not application/cloudevents+json");
        if (!charset_is_utf8(content_type))
            return event_fault_text(decoder, EVENT_INVALID_ENCODING, "content-type names a charset other than UTF-8");
        *ret_mode = EVENT_MODE_STRUCTURED;
        return true;
    }
    *ret_mode = has_event_headers(decoder->message) ? EVENT_MODE_BINARY : EVENT_MODE_UNDECLARED;
    if (*ret_mode == EVENT_MODE_BINARY && decoder->message->value_size > 0 && type.size > 0 && !event_is_json_media(content_type))
        return event_fault_text(decoder, EVENT_INVALID_ENCODING, "content-type is not JSON in UTF-8");
    return true;
}

struct attribute_row {
    const char *header;
    size_t offset; /* of the slice in struct attributes */
};
static const struct attribute_row attribute_rows[] = {
    {"ce_specversion", offsetof(struct attributes, specversion)},
    {"ce_id", offsetof(struct attributes, id)},
    {"ce_source", offsetof(struct attributes, source)},
    {"ce_type", offsetof(struct attributes, type)},
    {"ce_subject", offsetof(struct attributes, subject)},
    {"ce_traceparent", offsetof(struct attributes, traceparent)},
};

static bool read_header(struct decoder *decoder, const struct message_header *header) {
    for (size_t i = 0; i < sizeof attribute_rows / sizeof *attribute_rows; i++) {
        const struct attribute_row *row = &attribute_rows[i];
        if (is_header(header, row->header))
            return take_once(decoder, header, (struct slice *)((char *)&decoder->attributes + row->offset),
                             row->header + strlen("ce_"));
    }
    return true;
}

bool event_read_headers(struct decoder *decoder) {
    const struct message *message = decoder->message;
    for (size_t i = 0; i < message->header_count; i++)
        if (!read_header(decoder, &message->headers[i]))
            return false;
    return true;
}

/* ---- identity ---- */

static bool check_attribute(struct decoder *decoder, struct slice value, const char *name) {
    if (value.data == NULL)
        return event_fault_text(decoder, EVENT_MISSING_ATTRIBUTE, name);
    enum event_reason reason = event_text_id(value);
    if (reason == EVENT_EMPTY)
        return event_fault_text(decoder, EVENT_MISSING_ATTRIBUTE, name);
    return reason == EVENT_REASON_NONE ||
           EVENT_REFUSE(decoder, EVENT_INVALID_ATTRIBUTE, name, "must be " EVENT_RULE_ID " (it has %zu bytes)", value.size);
}

static const struct event_kind *find_kind(const struct event_limits *limits, struct slice name) {
    for (size_t i = 0; i < limits->kind_count; i++)
        if (strlen(limits->kinds[i].name) == name.size && memcmp(limits->kinds[i].name, name.data, name.size) == 0)
            return &limits->kinds[i];
    return NULL;
}

static bool refuse_type(struct decoder *decoder) {
    event_fault(decoder, EVENT_UNKNOWN_TYPE, decoder->attributes.type.data, decoder->attributes.type.size);
    return event_explain(decoder, "the type must be a known <kind>.<command>, such as settlement.start");
}

/* `<kind>.<command>`. */
static bool split_type(struct decoder *decoder) {
    struct slice type = decoder->attributes.type;
    const char *dot = memrchr(type.data, '.', type.size);
    struct command *command = decoder->command;
    if (dot == NULL)
        return refuse_type(decoder);
    struct slice kind = slice_of(type.data, (size_t)(dot - type.data));
    size_t rest = type.size - kind.size - 1;
    if (!lease_kind_is_well_formed(kind.data, kind.size) || !lease_command_parse(dot + 1, rest, &command->command) ||
        (decoder->limits->kind_count > 0 && find_kind(decoder->limits, kind) == NULL))
        return refuse_type(decoder);
    command->kind = command_copy(command, kind.data, kind.size);
    return true;
}

/* Not part of the event's meaning, so a bad one is dropped. Tracing libraries write the header without ce_. */
static void keep_traceparent(struct decoder *decoder) {
    struct slice found = decoder->attributes.traceparent;
    const struct message *message = decoder->message;
    for (size_t i = 0; found.data == NULL && i < message->header_count; i++)
        if (is_header(&message->headers[i], "traceparent"))
            found = slice_of(message->headers[i].value, message->headers[i].value_size);
    if (found.data != NULL && event_text_is_traceparent(found))
        decoder->command->traceparent = command_copy(decoder->command, found.data, found.size);
}

bool event_identify(struct decoder *decoder) {
    const struct attributes *attributes = &decoder->attributes;
    if (attributes->specversion.data == NULL)
        return event_fault_text(decoder, EVENT_MISSING_ATTRIBUTE, "specversion");
    if (attributes->specversion.size != 3 || memcmp(attributes->specversion.data, "1.0", 3) != 0)
        return EVENT_REFUSE(decoder, EVENT_UNKNOWN_SPECVERSION, NULL, "specversion must be 1.0, without further quotes");
    if (!check_attribute(decoder, attributes->id, "id") ||
        !check_attribute(decoder, attributes->source, "source") ||
        !check_attribute(decoder, attributes->type, "type") ||
        !check_attribute(decoder, attributes->subject, "subject") || !split_type(decoder))
        return false;
    struct command *command = decoder->command;
    command->subject = command_copy(command, attributes->subject.data, attributes->subject.size);
    command->source = command_copy(command, attributes->source.data, attributes->source.size);
    command->message_id = command_copy(command, attributes->id.data, attributes->id.size);
    keep_traceparent(decoder);
    return true;
}

/* No key, the subject, or the subject as a JSON serializer writes it. */
static bool key_fits(const struct message *message, struct slice subject) {
    struct slice key = event_unframe(message->key, message->key_size);
    if (key.size == 0 || is_same(key, subject))
        return true;
    struct buf quoted = BUF_INIT;
    buf_json_string(&quoted, subject.data, subject.size);
    bool fits = is_same(key, slice_of(quoted.data, quoted.size));
    buf_release(&quoted);
    return fits;
}

bool event_check_identified(struct decoder *decoder) {
    if (!key_fits(decoder->message, decoder->attributes.subject))
        return EVENT_REFUSE(decoder, EVENT_KEY_MISMATCH, "key",
                            "must be unset or equal the subject byte for byte: no escapes, other Unicode normalization or "
                            "Kafka Connect envelope (use a string serializer or StringConverter)");
    struct slice kind_name = slice_of(decoder->command->kind, strlen(decoder->command->kind));
    const struct event_kind *kind = find_kind(decoder->limits, kind_name);
    if (kind != NULL && !lease_command_is_of_mode(decoder->command->command, kind->mode))
        return EVENT_REFUSE(decoder, EVENT_WRONG_KIND, "type", "the kind %s has no command %s", kind->name,
                            lease_command_name(decoder->command->command));
    return true;
}

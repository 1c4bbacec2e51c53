/* Items from lines; see item_file.h. */
#include "coordinator/cli/item_file.h"

#include "common/config_text.h"
#include "common/event_text.h"
#include "coordinator/compose/compose.h"
#include "coordinator/report/text.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { IDLE_MS = 200, LINE_BYTES_MAX = 250000 /* fits one message */ };

static enum item_event fill(struct item_file *file, struct error *error) {
    struct pollfd input = {.fd = file->descriptor, .events = POLLIN};
    file->is_idle = poll(&input, 1, file->is_idle ? -1 : IDLE_MS) <= 0;
    if (file->is_idle)
        return ITEM_IDLE;
    ssize_t size = read(file->descriptor, file->chunk, sizeof file->chunk);
    if (size < 0) {
        error_set(error, ERROR_REJECT, "not_readable", "cannot read the input: %s", strerror(errno));
        return ITEM_ERROR;
    }
    file->at = 0;
    file->size = (size_t)size;
    file->has_ended = size == 0;
    if (file->number == 0 && memchr(file->chunk, '\0', file->size) != NULL) {
        error_set(error, ERROR_REJECT, "encoding",
                  "the input has NUL bytes, so it is UTF-16, compressed or binary: convert it to UTF-8 text");
        return ITEM_ERROR;
    }
    return ITEM_READ;
}

/* Lines end in LF, CRLF or CR. Only the beginning of an overlong one is kept. */
static enum item_event read_line(struct item_file *file, struct error *error) {
    while (!file->has_ended) {
        while (file->at < file->size) {
            char byte = file->chunk[file->at++];
            bool is_second_half = byte == '\n' && file->is_after_return;
            file->is_after_return = byte == '\r';
            if (is_second_half)
                continue;
            if (byte == '\n' || byte == '\r')
                return ITEM_READ;
            if (file->line.size <= LINE_BYTES_MAX)
                buf_append_byte(&file->line, byte);
        }
        enum item_event event = fill(file, error);
        if (event != ITEM_READ)
            return event;
    }
    return file->line.size > 0 ? ITEM_READ : ITEM_END;
}

static const char *find_doubt(const char *name) {
    char *trimmed = config_text_trim(name, strlen(name));
    bool is_padded = strcmp(trimmed, name) != 0;
    free(trimmed);
    if (is_padded)
        return "starts or ends with white space";
    bool is_markup = strchr("{\"#`", *name) != NULL || strncmp(name, "//", 2) == 0;
    return is_markup ? "looks like JSON, quoted text or a comment" : NULL;
}

/* A comment decides nothing. An array counts as JSON, so that its lines are not taken for names. */
static enum item_format detect_format(const char *line) {
    if (*line == '{' || (*line == '[' && strchr("{\"]", line[1 + config_text_blank(line + 1)]) != NULL))
        return ITEM_JSON;
    return *line == '\0' || find_doubt(line) != NULL ? ITEM_DETECT : ITEM_NAMES;
}

static bool parse_name(struct item_file *file, const char *text, struct error *error) {
    const char *doubt = file->format != ITEM_VERBATIM ? find_doubt(text) : NULL;
    if (event_text_id((struct slice){text, strlen(text)}) != EVENT_REASON_NONE)
        return error_set(error, ERROR_REJECT, "line", "a name must be " EVENT_RULE_ID);
    if (doubt != NULL)
        return error_set(error, ERROR_REJECT, "line", "the name %s; if that is intended, use --format names", doubt);
    buf_append_text(&file->name, text);
    return true;
}

/* One invalid item would make the coordinator refuse its whole message, so each goes through the same decoder first. */
static bool decode_alone(const char *item, struct command *ret_command) {
    const struct event_limits limits = event_limits_default();
    struct buf data = BUF_INIT;
    buf_appendf(&data, "{\"again\":false,\"delay_ms\":0,\"items\":[%s]}", item);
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

static bool parse_json(struct item_file *file, const char *text, struct error *error) {
    static const char form[] = "expected one {\"lease\": NAME, \"payload\": {...}} per line";
    struct command command;
    bool is_valid = decode_alone(text, &command) && command.item_count == 1;
    if (is_valid) {
        buf_append_text(&file->name, command.items[0].lease);
        buf_append_text(&file->payload, command.items[0].payload ? command.items[0].payload : "");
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

/* Leaves the name empty for a blank line. */
static bool parse_line(struct item_file *file, struct error *error) {
    const char *text = buf_text(&file->line);
    char first = text[config_text_blank(text)];
    if (file->format == ITEM_DETECT)
        file->format = detect_format(text + config_text_blank(text));
    if (file->line.size > LINE_BYTES_MAX)
        return error_set(error, ERROR_REJECT, "line", "longer than %d bytes", LINE_BYTES_MAX);
    if (!text_is_utf8(text, file->line.size))
        return error_set(error, ERROR_REJECT, "line", "not UTF-8 text: convert the file, for example with iconv");
    if (strncmp(text, UTF8_BYTE_ORDER_MARK, strlen(UTF8_BYTE_ORDER_MARK)) ==
        0) /* on any line: files get concatenated */
        text += strlen(UTF8_BYTE_ORDER_MARK);
    return first == '\0' || (file->format == ITEM_JSON ? parse_json(file, text, error) : parse_name(file, text, error));
}

enum item_event item_file_next(struct item_file *file, struct error *error) {
    buf_reset(&file->name);
    buf_reset(&file->payload);
    while (file->name.size == 0) {
        enum item_event event = read_line(file, error);
        if (event != ITEM_READ)
            return event;
        file->number++;
        bool is_valid = parse_line(file, error);
        buf_reset(&file->line);
        if (!is_valid)
            return ITEM_INVALID;
    }
    return ITEM_READ;
}

void item_file_release(struct item_file *file) {
    buf_release(&file->name);
    buf_release(&file->payload);
    buf_release(&file->line);
}

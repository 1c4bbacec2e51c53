/* Which characters and lengths a text of a message may have; see event_text.h. The same rules stand in schemas/ as
 * patterns, and tests/checks/messages compares the two. A name is accepted or refused, never changed. */
#include "common/event_text.h"

#include <ctype.h>
#include <string.h>

/* Bytes of the character at `at`; 0 for a control character or invalid UTF-8. */
static size_t printable_size(struct slice text, size_t at) {
    const unsigned char *bytes = (const unsigned char *)text.data + at;
    if (bytes[0] >= ' ' && bytes[0] <= '~')
        return 1;
    size_t length = utf8_sequence(bytes, text.size - at);
    return length > 0 && !unicode_is_control(utf8_point(bytes, length)) ? length : 0;
}

static enum event_reason check_line(struct slice text, size_t characters_max) {
    size_t characters = 0;
    for (size_t at = 0; at < text.size; characters++) {
        size_t length = printable_size(text, at);
        if (length == 0)
            return EVENT_NOT_ALLOWED_CHARACTERS;
        at += length;
    }
    return characters == 0 ? EVENT_EMPTY : characters > characters_max ? EVENT_TOO_LONG : EVENT_REASON_NONE;
}

enum event_reason event_text_id(struct slice text) {
    return text.size > LEASE_ID_MAX ? EVENT_TOO_LONG : check_line(text, LEASE_ID_MAX);
}

enum event_reason event_text_start_resource(struct slice text) {
    enum event_reason reason = event_text_id(text);
    if (reason != EVENT_REASON_NONE)
        return reason;
    const char *slash = memchr(text.data, '/', text.size);
    const char *last = text.data + text.size - 1;
    if (slash == NULL || slash == text.data || slash == last)
        return EVENT_NOT_ALLOWED_CHARACTERS;
    return EVENT_REASON_NONE;
}

enum event_reason event_text_resource(struct slice text) {
    enum event_reason reason = event_text_start_resource(text);
    if (reason != EVENT_REASON_NONE)
        return reason;
    const char *last = text.data + text.size - 1;
    bool is_whole_type = *last == '*' && memchr(text.data, '/', text.size) == last - 1;
    return is_whole_type ? EVENT_NOT_ALLOWED_CHARACTERS : EVENT_REASON_NONE;
}

enum event_reason event_text_job(struct slice text) {
    enum event_reason reason = event_text_id(text);
    return reason == EVENT_REASON_NONE && memchr(text.data, '/', text.size) != NULL ? EVENT_NOT_ALLOWED_CHARACTERS : reason;
}

enum event_reason event_text_table(struct slice text) {
    enum event_reason reason = event_text_id(text);
    if (reason != EVENT_REASON_NONE)
        return reason;
    /* A lease stores its tables joined by commas. */
    bool has_separator = memchr(text.data, '/', text.size) != NULL || memchr(text.data, ',', text.size) != NULL;
    return has_separator ? EVENT_NOT_ALLOWED_CHARACTERS : EVENT_REASON_NONE;
}

enum event_reason event_text_digest(struct slice text) {
    enum { DIGEST_MAX = 128 }; /* SHA-512 */
    if (text.size == 0 || text.size > DIGEST_MAX)
        return text.size == 0 ? EVENT_EMPTY : EVENT_TOO_LONG;
    for (size_t i = 0; i < text.size; i++)
        if (!isxdigit((unsigned char)text.data[i]))
            return EVENT_NOT_ALLOWED_CHARACTERS;
    return EVENT_REASON_NONE;
}

enum event_reason event_text_step(struct slice text) {
    if (text.size == 0)
        return EVENT_EMPTY;
    if (text.size > LEASE_STEP_MAX)
        return EVENT_TOO_LONG;
    for (size_t i = 0; i < text.size; i++) {
        char byte = text.data[i];
        bool is_letter = byte >= 'a' && byte <= 'z';
        if (!is_letter && (i == 0 || !((byte >= '0' && byte <= '9') || byte == '_' || byte == '-')))
            return EVENT_NOT_ALLOWED_CHARACTERS;
    }
    return EVENT_REASON_NONE;
}

enum event_reason event_text_reason(struct slice text) {
    return check_line(text, LEASE_REASON_MAX);
}

void event_text_clean_reason(struct buf *reason, struct slice text) {
    if (text.size == 0)
        buf_append_text(reason, "no reason given");
    event_text_clean_line(reason, text, LEASE_REASON_MAX);
}

void event_text_clean_line(struct buf *reason, struct slice text, size_t characters_max) {
    for (size_t at = 0, characters = 0; at < text.size && characters < characters_max; characters++) {
        size_t length = utf8_sequence((const unsigned char *)text.data + at, text.size - at);
        char byte = text.data[at];
        if (printable_size(text, at) > 0)
            buf_append(reason, text.data + at, length);
        else
            buf_append_byte(reason, byte == '\n' || byte == '\r' || byte == '\t' ? ' ' : '?');
        at += length > 0 ? length : 1;
    }
}

static bool is_hex(const char *bytes, size_t size) {
    for (size_t i = 0; i < size; i++)
        if (!((bytes[i] >= '0' && bytes[i] <= '9') || (bytes[i] >= 'a' && bytes[i] <= 'f')))
            return false;
    return true;
}

static bool is_all(const char *bytes, size_t size, char byte) {
    for (size_t i = 0; i < size; i++)
        if (bytes[i] != byte)
            return false;
    return true;
}

/* W3C Trace Context, version 00's form: version-trace-parent-flags. */
bool event_text_is_traceparent(struct slice text) {
    enum { VERSION = 0, TRACE = 3, PARENT = 36, FLAGS = 53, SIZE = 55 };
    const char *bytes = text.data;
    return text.size == SIZE && is_hex(bytes + VERSION, 2) && memcmp(bytes + VERSION, "ff", 2) != 0 &&
           bytes[TRACE - 1] == '-' && is_hex(bytes + TRACE, 32) && !is_all(bytes + TRACE, 32, '0') &&
           bytes[PARENT - 1] == '-' && is_hex(bytes + PARENT, 16) && !is_all(bytes + PARENT, 16, '0') &&
           bytes[FLAGS - 1] == '-' && is_hex(bytes + FLAGS, 2);
}

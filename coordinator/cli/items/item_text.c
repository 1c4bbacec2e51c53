/* Bytes to UTF-8; see item_text.h. */
#include "coordinator/cli/items/item_text.h"

#include <errno.h>
#include <iconv.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

enum {
    IDLE_MS = 200,
    CHUNK_SIZE = 65536,
    EVIDENCE_SIZE = 4096, /* from the first byte beyond ASCII: enough to tell UTF-8 from CP949 */
    MAGIC_SIZE = 4,
    GZIP_FIRST_BYTE = 0x1F, /* a control character, so no name starts with it */
    GZIP_WINDOW = 16 + MAX_WBITS,
};

struct item_text {
    struct cli *cli;
    int descriptor;
    bool is_idle, has_ended, has_bytes, has_magic;

    unsigned char chunk[CHUNK_SIZE];
    z_stream gzip;
    bool is_gzip, is_inside_member;

    struct buf raw;       /* unpacked, and not converted yet */
    const char *encoding; /* NULL while all was ASCII */
    iconv_t converter;    /* NULL for UTF-8 */
};

static const struct {
    const char *bytes;
    size_t size;
    const char *encoding; /* NULL: a workbook */
} magics[] = {
    {"\xFF\xFE\0\0", 4, "UTF-32"},      {"\0\0\xFE\xFF", 4, "UTF-32"}, {"\xFF\xFE", 2, "UTF-16"},
    {"\xFE\xFF", 2, "UTF-16"},          {"PK\3\4", 4, NULL},           {"\xD0\xCF\x11\xE0", 4, NULL},
    {UTF8_BYTE_ORDER_MARK, 3, "UTF-8"},
};

/* ---- bytes ---- */

static enum item_event read_chunk(struct item_text *text, size_t *ret_size, struct error *error) {
    struct pollfd input = {.fd = text->descriptor, .events = POLLIN};
    if (text->has_ended)
        return ITEM_END;
    text->is_idle = poll(&input, 1, text->is_idle ? -1 : IDLE_MS) <= 0;
    if (text->is_idle)
        return ITEM_IDLE;
    ssize_t size = read(text->descriptor, text->chunk, sizeof text->chunk);
    if (size < 0) {
        error_set(error, ERROR_REJECT, "not_readable", "cannot read the input: %s", strerror(errno));
        return ITEM_ERROR;
    }
    *ret_size = (size_t)size;
    text->has_ended = size == 0;
    return text->has_ended ? ITEM_END : ITEM_READ;
}

/* Files that were joined with cat have several members. */
static enum item_event unpack(struct item_text *text, struct error *error) {
    unsigned char out[CHUNK_SIZE];
    text->gzip.next_out = out;
    text->gzip.avail_out = sizeof out;
    int status = inflate(&text->gzip, Z_NO_FLUSH);
    text->is_inside_member = status != Z_STREAM_END;
    if (status == Z_STREAM_END)
        status = inflateReset(&text->gzip);
    if (status != Z_OK && status != Z_BUF_ERROR) {
        error_set(error, ERROR_REJECT, "gzip", "the gzip data is damaged: %s",
                  text->gzip.msg ? text->gzip.msg : zError(status));
        return ITEM_ERROR;
    }
    buf_append(&text->raw, out, sizeof out - text->gzip.avail_out);
    return ITEM_READ;
}

static enum item_event read_raw(struct item_text *text, struct error *error) {
    size_t size = 0;
    if (text->gzip.avail_in > 0 || (text->is_inside_member && text->gzip.avail_out == 0))
        return unpack(text, error);
    enum item_event event = read_chunk(text, &size, error);
    if (event == ITEM_END && text->is_inside_member) {
        error_set(error, ERROR_REJECT, "gzip", "the gzip data is truncated");
        return ITEM_ERROR;
    }
    if (event != ITEM_READ)
        return event;
    if (!text->has_bytes && text->chunk[0] == GZIP_FIRST_BYTE) {
        memory_or_exit(inflateInit2(&text->gzip, GZIP_WINDOW) == Z_OK ? text : NULL);
        text->is_gzip = true;
    }
    text->has_bytes = true;
    if (!text->is_gzip) {
        buf_append(&text->raw, text->chunk, size);
        return ITEM_READ;
    }
    text->gzip.next_in = text->chunk;
    text->gzip.avail_in = (unsigned)size;
    return unpack(text, error);
}

/* ---- encodings ---- */

static bool set_encoding(struct item_text *text, const char *encoding, struct error *error) {
    if (text->converter != NULL)
        iconv_close(text->converter);
    text->converter = NULL;
    text->encoding = encoding;
    if (strcasecmp(encoding, "UTF-8") == 0)
        return true;
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1)
        return error_set(error, ERROR_REJECT, "usage", "unknown encoding '%s': see 'iconv --list'", encoding);
    text->converter = converter;
    return true;
}

static bool read_magic(struct item_text *text, struct error *error) {
    text->has_magic = true;
    for (size_t i = 0; i < sizeof magics / sizeof *magics; i++) {
        if (text->raw.size < magics[i].size || memcmp(text->raw.data, magics[i].bytes, magics[i].size) != 0)
            continue;
        if (magics[i].encoding != NULL)
            return set_encoding(text, magics[i].encoding, error);
        return error_set(error, ERROR_REJECT, "encoding",
                         "the input is an Excel workbook or a ZIP file: save it as CSV");
    }
    return true;
}

/* The last character may be incomplete. */
static bool is_utf8(const unsigned char *bytes, size_t size, bool has_ended) {
    for (size_t at = 0, length = 0; at < size; at += length) {
        length = utf8_sequence(bytes + at, size - at);
        if (length == 0)
            return !has_ended && size - at < MAGIC_SIZE && memchr(bytes + at, '\n', size - at) == NULL;
    }
    return true;
}

/* Other legacy encodings are often valid CP949 too, so four in five characters must be common Hangul syllables. */
static bool is_korean(const unsigned char *bytes, size_t size) {
    size_t characters = 0, syllables = 0;
    for (size_t at = 0; at + 1 < size; at++) {
        if (bytes[at] < 0x80)
            continue;
        characters++;
        syllables += bytes[at] >= 0xB0 && bytes[at] <= 0xC8 && bytes[at + 1] >= 0xA1;
        at++;
    }
    return syllables > 0 && 5 * syllables >= 4 * characters;
}

static bool guess_encoding(struct item_text *text, struct error *error) {
    const unsigned char *bytes = (const unsigned char *)text->raw.data;
    if (is_utf8(bytes, text->raw.size, text->has_ended) || !is_korean(bytes, text->raw.size))
        return set_encoding(text, "UTF-8", error);
    cli_note(text->cli, "the input is not UTF-8 and is read as Korean (CP949); --encoding chooses another");
    return set_encoding(text, "CP949", error);
}

static void drop_raw(struct item_text *text, size_t size) {
    if (size == 0)
        return;
    text->raw.size -= size;
    memmove(text->raw.data, text->raw.data + size, text->raw.size + 1);
}

static void pass_raw(struct item_text *text, size_t size, struct buf *out) {
    buf_append(out, buf_text(&text->raw), size);
    drop_raw(text, size);
}

/* Fails only once the text before the fault has been handed out, so that the caller knows the line. */
static bool convert(struct item_text *text, struct buf *out, struct error *error) {
    char *from = text->raw.data;
    size_t left = text->raw.size;
    int fault = E2BIG;
    while (left > 0 && fault == E2BIG) {
        char converted[CHUNK_SIZE], *to = converted;
        size_t room = sizeof converted;
        fault = iconv(text->converter, &from, &left, &to, &room) == (size_t)-1 ? errno : 0;
        buf_append(out, converted, sizeof converted - room);
    }
    bool is_stuck = left > 0 && left == text->raw.size && (fault == EILSEQ || text->has_ended);
    drop_raw(text, text->raw.size - left);
    return !is_stuck || error_set(error, ERROR_REJECT, "encoding", "not %s text: check --encoding", text->encoding);
}

/* `is_waiting`: more input is on its way, so a guess can be put off. */
static bool decode(struct item_text *text, bool is_waiting, struct buf *out, struct error *error) {
    if (!text->has_magic && (text->raw.size == 0 || (text->raw.size < MAGIC_SIZE && is_waiting)))
        return true;
    if (!text->has_magic && !read_magic(text, error))
        return false;
    if (text->encoding == NULL) {
        size_t ascii = 0;
        while (ascii < text->raw.size && (unsigned char)text->raw.data[ascii] < 0x80)
            ascii++;
        pass_raw(text, ascii, out);
        if (text->raw.size == 0 || (text->raw.size < EVIDENCE_SIZE && is_waiting))
            return true;
        if (!guess_encoding(text, error))
            return false;
    }
    if (text->converter != NULL)
        return convert(text, out, error);
    pass_raw(text, text->raw.size, out);
    return true;
}

/* ---- the stream ---- */

bool item_text_open(struct cli *cli, int descriptor, const char *encoding, struct item_text **ret_text,
                    struct error *error) {
    struct item_text *text = memory_alloc(sizeof *text);
    text->cli = cli;
    text->descriptor = descriptor;
    if (encoding != NULL && !set_encoding(text, encoding, error)) {
        item_text_free(text);
        return false;
    }
    *ret_text = text;
    return true;
}

void item_text_free(struct item_text *text) {
    if (text == NULL)
        return;
    if (text->is_gzip)
        inflateEnd(&text->gzip);
    if (text->converter != NULL)
        iconv_close(text->converter);
    buf_release(&text->raw);
    free(text);
}

enum item_event item_text_read(struct item_text *text, struct buf *out, struct error *error) {
    size_t before = out->size;
    enum item_event event = read_raw(text, error);
    if (event == ITEM_ERROR || !decode(text, event == ITEM_READ, out, error))
        return ITEM_ERROR;
    if (out->size == before && (event != ITEM_END || text->raw.size == 0))
        return event;
    text->is_idle = false;
    return ITEM_READ;
}

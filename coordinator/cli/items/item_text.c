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
    MAGIC_SIZE = 4,
    GZIP_FIRST_BYTE = 0x1F, /* a control character, so no name starts with it */
    GZIP_WINDOW = 16 + MAX_WBITS,
};

struct item_text {
    int descriptor;
    bool is_idle, has_ended, has_bytes, has_magic;

    unsigned char chunk[CHUNK_SIZE];
    z_stream gzip;
    bool is_gzip, is_inside_member;

    struct buf raw;       /* unpacked, and not converted yet */
    const char *encoding; /* the converter's */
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

static void drop_raw(struct item_text *text, size_t size) {
    if (size == 0)
        return;
    text->raw.size -= size;
    memmove(text->raw.data, text->raw.data + size, text->raw.size + 1);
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

/* `is_waiting`: more input is on its way, which may complete a byte order mark. */
static bool decode(struct item_text *text, bool is_waiting, struct buf *out, struct error *error) {
    if (!text->has_magic && (text->raw.size == 0 || (text->raw.size < MAGIC_SIZE && is_waiting)))
        return true;
    if (!text->has_magic && !read_magic(text, error))
        return false;
    if (text->converter != NULL)
        return convert(text, out, error);
    buf_append(out, buf_text(&text->raw), text->raw.size);
    buf_reset(&text->raw);
    return true;
}

/* ---- the stream ---- */

bool item_text_open(int descriptor, const char *encoding, struct item_text **ret_text, struct error *error) {
    struct item_text *text = memory_alloc(sizeof *text);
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

/* Text as editors save it; see config_text.h. */
#include "common/config_text.h"

#include "common/buf.h"

#include <string.h>

static const struct {
    const char *bytes;
    const char *name;
} invisible[] = {
    {"\u00A0", "a no-break space (U+00A0)"},     {"\u202F", "a narrow no-break space (U+202F)"},
    {"\u2009", "a thin space (U+2009)"},         {"\u200B", "a zero-width space (U+200B)"},
    {"\u3000", "an ideographic space (U+3000)"}, {UTF8_BYTE_ORDER_MARK, "a byte order mark (BOM, U+FEFF)"},
};

static size_t space_size(const char *text) {
    for (size_t i = 0; i < sizeof invisible / sizeof *invisible; i++)
        if (strncmp(text, invisible[i].bytes, strlen(invisible[i].bytes)) == 0)
            return strlen(invisible[i].bytes);
    return *text == ' ' || *text == '\t' ? 1 : 0;
}

size_t config_text_blank(const char *text) {
    size_t size = 0;
    while (space_size(text + size) > 0)
        size += space_size(text + size);
    return size;
}

char *config_text_trim(const char *text, size_t size) {
    size_t start = config_text_blank(text);
    size_t end = start;
    for (size_t at = start; at < size; at = end + config_text_blank(text + end))
        end = at + 1;
    return memory_copy_bytes(text + start, end - start);
}

const char *config_text_comment(const char *text) {
    for (const char *at = text; *at != '\0'; at++) {
        size_t blank = config_text_blank(at);
        if (at[blank] == '#' && (blank > 0 || at == text))
            return at + blank;
    }
    return NULL;
}

const char *config_text_invisible(const char *text) {
    for (size_t i = 0; i < sizeof invisible / sizeof *invisible; i++)
        if (strstr(text, invisible[i].bytes) != NULL)
            return invisible[i].name;
    return NULL;
}

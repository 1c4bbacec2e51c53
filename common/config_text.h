/* Text of configuration and secret files as editors save it: byte order marks, Unicode spaces, comments behind a value.
 * Pure functions over NUL-terminated text, for config.c. */
#ifndef LEASE_CONFIG_TEXT_H
#define LEASE_CONFIG_TEXT_H

#include <stddef.h>

/* Bytes of white space at the start. Unicode spaces and the byte order mark count as white space here and below. */
size_t config_text_blank(const char *text);

/* A copy of the first `size` bytes without the white space around them; free() it. */
char *config_text_trim(const char *text, size_t size);

/* The '#' that follows white space or starts the text; NULL if there is none. */
const char *config_text_comment(const char *text);

/* Names the first character that passes for a space or for nothing: "a no-break space (U+00A0)". NULL if none. */
const char *config_text_invisible(const char *text);

#endif

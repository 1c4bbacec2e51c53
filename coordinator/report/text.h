/* Text for people: numbers and durations read from a command line, remaining time and untrusted bytes shown on a
 * terminal. Pure functions. */
#ifndef LEASE_REPORT_TEXT_H
#define LEASE_REPORT_TEXT_H

#include "common/buf.h"
#include "common/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A decimal number and nothing else: no blanks, no '+', no overflow. */
bool text_parse_number(const char *text, int64_t *ret_number) MUST_USE;

/* "500ms", "1.5s", "30" (seconds), "5m", "2h", "7d"; not negative, at most ten years. */
bool text_parse_duration_ms(const char *text, int64_t *ret_ms) MUST_USE;

/* "850 ms", "4.2 s", "3 min 20 s", "2 h 5 min", "3 d 4 h": two units at most, which is what a person compares. */
void text_format_duration_ms(int64_t ms, struct buf *buf);

/* "in 4.2 s" or "4.2 s ago". */
void text_format_remaining_ms(int64_t ms, struct buf *buf);

/* A mark for each number, high or low beside the largest of them, between bars: "|  ▂▅█▂|"; in ASCII "|  -+@-|". Nothing is a blank, however
 * little is not. */
void text_append_plot(struct buf *buf, const int64_t *numbers, size_t count, bool is_utf8);

/* Appends bytes so that a terminal shows them and does nothing else: control characters (C0, DEL, C1), bytes that are
 * not UTF-8, and the marks that turn or hide text (bidirectional, zero width) become \n, \t, \xNN or \u{NNNN}. */
void text_append_escaped(struct buf *buf, const char *bytes, size_t size);

bool text_is_utf8(const void *bytes, size_t size); /* U+0000 is not text here: JSON parsers choke on it */
bool text_is_blank(const char *text);              /* nothing but spaces, also wide and invisible ones */
void text_append_base64(struct buf *buf, const void *bytes, size_t size);

/* Appends the text as one word of a shell command, in single quotes if it needs them. */
void text_append_shell_word(struct buf *buf, const char *text);
/* The same for KIND/NAME. `kind` may go on behind a dot, as a command's type does. */
void text_append_shell_lease(struct buf *buf, const char *kind, const char *name);

/* Columns that the text takes on a terminal: two for a Hangul syllable, none for a combining mark. */
size_t text_width(const char *text, size_t size);

#endif

/* Turns a stream of bytes into UTF-8: unpacks gzip and converts other encodings. UTF-8 passes unchecked,
 * so that the caller can report an invalid line and go on. */
#ifndef LEASE_CLI_ITEM_TEXT_H
#define LEASE_CLI_ITEM_TEXT_H

#include "common/buf.h"
#include "common/error.h"
#include "coordinator/cli/items/item_event.h"

struct item_text;

/* `encoding` is a name that iconv knows, or NULL for UTF-8. A byte order mark overrides it. Does not take over the
 * descriptor. */
bool item_text_open(int descriptor, const char *encoding, struct item_text **ret_text, struct error *error) MUST_USE;
void item_text_free(struct item_text *text); /* NULL allowed */

/* ITEM_READ: some more text, possibly none, was appended to `out`. */
enum item_event item_text_read(struct item_text *text, struct buf *out, struct error *error);

#endif

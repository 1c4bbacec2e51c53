/* Reads the input of leasectl request as a stream: one item per line, as a name or as a JSON object. */
#ifndef LEASE_CLI_ITEM_FILE_H
#define LEASE_CLI_ITEM_FILE_H

#include "common/buf.h"
#include "common/error.h"

enum item_format {
    ITEM_DETECT, /* the first usable line decides between the next two */
    ITEM_JSON,
    ITEM_NAMES,    /* a name may be deleted, so doubtful ones are rejected instead of repaired */
    ITEM_VERBATIM, /* names, as they are */
};

/* Set `descriptor` and `format`; the rest starts as zero. */
struct item_file {
    int descriptor;
    enum item_format format;
    size_t number;            /* of the last line */
    struct buf name, payload; /* of the last item; the payload is JSON, or empty */

    struct buf line;
    char chunk[65536];
    size_t at, size;
    bool is_after_return, is_idle, has_ended;
};

enum item_event {
    ITEM_READ,
    ITEM_INVALID, /* the error describes the line; reading can continue */
    ITEM_IDLE,    /* no input for a moment; the next call blocks */
    ITEM_END,
    ITEM_ERROR,
};

enum item_event item_file_next(struct item_file *file, struct error *error);
void item_file_release(struct item_file *file); /* does not close the descriptor */

#endif

/* Reads the input of leasectl request as a stream of items: names, JSON objects or the rows of a table. */
#ifndef LEASE_CLI_ITEM_FILE_H
#define LEASE_CLI_ITEM_FILE_H

#include "coordinator/cli/items/item_seen.h"
#include "coordinator/cli/items/item_table.h"
#include "coordinator/cli/items/item_text.h"

enum item_format {
    ITEM_DETECT, /* a table, or the first usable line decides between the next two */
    ITEM_JSON,
    ITEM_NAMES,    /* a name may be deleted, so doubtful ones are rejected instead of repaired */
    ITEM_VERBATIM, /* names, as they are */
    ITEM_NUL,      /* names, as they are, each ended by a NUL */
    ITEM_CSV,
    ITEM_TSV,
};

enum { ITEM_NOTES_MAX = 100 }; /* of one sort about single lines; more would only bury the summary */

/* Set the first group; the rest starts as zero. */
struct item_file {
    struct cli *cli;
    const char *path;
    struct item_text *source; /* owned */
    enum item_format format;
    struct item_table_options columns;
    bool is_url_encoded;
    bool is_verbatim; /* names need not be in NFC */
    bool is_grouped;  /* a name may have several payloads */

    size_t number;            /* of the last line */
    struct buf name, payload; /* of the last item; the payload is JSON, or empty */
    struct item_table *table; /* if the input is one */
    bool has_conflict;        /* a name came with a second payload */

    struct buf text, line;
    size_t at;            /* in text */
    size_t empty_records; /* in a row, with ITEM_NUL */
    size_t bundle_names;
    struct item_seen seen;
    bool is_idle; /* the source went idle during the look ahead, and the caller has not been told */
    bool is_examined, ends_lines_with_return, is_after_return, has_escape_warning;
};

/* Never ITEM_SKIPPED. The error of ITEM_ERROR names its line, if it has one. */
enum item_event item_file_next(struct item_file *file, struct error *error);
void item_file_release(struct item_file *file);

#endif

/* One row of a table, put together from its lines by libcsv, and what the words in its cells suggest. */
#ifndef LEASE_CLI_ITEM_ROW_H
#define LEASE_CLI_ITEM_ROW_H

#include "common/error.h"

#include <csv.h>
#include <stddef.h>

enum {
    ITEM_ROW_CELLS_MAX = 1000,
    ITEM_ROW_BYTES_MAX = 250000, /* fits one message */
};

struct item_row {
    char *cells[ITEM_ROW_CELLS_MAX];
    size_t count;
    bool is_open; /* a quoted cell continues on the next line */

    struct csv_parser parser;
    size_t bytes;
    bool is_too_wide;
};

/* `is_spaced`: spaces around a cell are not part of it. */
void item_row_init(struct item_row *row, char separator, bool is_spaced);
void item_row_release(struct item_row *row);

/* Starts a new row unless this one is open. After an error the row can only be released. */
bool item_row_add_line(struct item_row *row, const char *line, size_t size, struct error *error) MUST_USE;

size_t item_row_count_filled(const struct item_row *row);

/* Ignores case and surrounding white space. */
bool item_cell_equals(const char *cell, const char *word);
bool item_cell_is_number(const char *cell); /* or a date */
/* Is a usual title of a column of names, such as "key"; or only contains one, such as "s3_key". */
bool item_cell_is_title(const char *cell);
bool item_cell_contains_title(const char *cell);

#endif

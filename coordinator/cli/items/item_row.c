/* Rows and cells; see item_row.h. */
#include "coordinator/cli/items/item_row.h"

#include "common/buf.h"
#include "common/config_text.h"

#include <stdlib.h>
#include <string.h>

static const char *const titles[] = {
    "lease", "key",  "name", "path",   "file",      "filename", "file name", "file_name",
    "키",    "이름", "파일", "파일명", "파일 이름", "경로",     "파일 경로",
};

static int is_never(unsigned char byte) {
    (void)byte;
    return 0;
}

static int is_line_feed(unsigned char byte) {
    return byte == '\n';
}

static void add_cell(void *bytes, size_t size, void *context) {
    struct item_row *row = context;
    if (row->count == ITEM_ROW_CELLS_MAX)
        row->is_too_wide = true;
    else
        row->cells[row->count++] = memory_copy_bytes(size > 0 ? bytes : "", size);
}

static void end_row(int terminator, void *context) {
    struct item_row *row = context;
    (void)terminator;
    row->is_open = false;
}

static void clear(struct item_row *row) {
    while (row->count > 0)
        free(row->cells[--row->count]);
    row->bytes = 0;
}

void item_row_init(struct item_row *row, char separator, bool is_spaced) {
    *row = (struct item_row){0};
    csv_init(&row->parser, CSV_STRICT | CSV_REPALL_NL);
    csv_set_delim(&row->parser, (unsigned char)separator);
    csv_set_term_func(&row->parser, is_line_feed);
    csv_set_space_func(&row->parser, is_spaced ? NULL : is_never);
}

void item_row_release(struct item_row *row) {
    clear(row);
    csv_free(&row->parser);
}

bool item_row_add_line(struct item_row *row, const char *line, size_t size, struct error *error) {
    if (!row->is_open)
        clear(row);
    row->is_open = true;
    row->bytes += size + 1;
    if (row->bytes > ITEM_ROW_BYTES_MAX)
        return error_set(error, ERROR_REJECT, "table", "the row is longer than %d bytes, or a quote is not closed",
                         ITEM_ROW_BYTES_MAX);
    if (csv_parse(&row->parser, line, size, add_cell, end_row, row) != size ||
        csv_parse(&row->parser, "\n", 1, add_cell, end_row, row) != 1)
        return error_set(error, ERROR_REJECT, "table",
                         "misplaced quote: a cell that contains \" must be quoted, with each \" doubled");
    return !row->is_too_wide || error_set(error, ERROR_REJECT, "table", "more than %d columns", ITEM_ROW_CELLS_MAX);
}

size_t item_row_count_filled(const struct item_row *row) {
    size_t count = 0;
    for (size_t i = 0; i < row->count; i++)
        count += row->cells[i][config_text_blank(row->cells[i])] != '\0';
    return count;
}

bool item_cell_equals(const char *cell, const char *word) {
    size_t size = strlen(word);
    cell += config_text_blank(cell);
    return strncasecmp(cell, word, size) == 0 && cell[size + config_text_blank(cell + size)] == '\0';
}

bool item_cell_is_number(const char *cell) {
    return cell[strspn(cell, "0123456789 .-:+TZ")] == '\0' && strpbrk(cell, "0123456789") != NULL;
}

bool item_cell_is_title(const char *cell) {
    for (size_t i = 0; i < sizeof titles / sizeof *titles; i++)
        if (item_cell_equals(cell, titles[i]))
            return true;
    return false;
}

bool item_cell_contains_title(const char *cell) {
    for (size_t i = 0; i < sizeof titles / sizeof *titles; i++)
        if (strcasestr(cell, titles[i]) != NULL)
            return true;
    return false;
}

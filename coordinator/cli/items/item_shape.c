/* List or table; see item_shape.h. */
#include "coordinator/cli/items/item_shape.h"

#include "coordinator/cli/items/item_row.h"

#include <fnmatch.h>
#include <string.h>

enum { ROWS_MAX = 100, COLUMNS_MAX = 32 };

/* What the sample looks like with one separator. Blank rows do not count. */
struct evidence {
    size_t rows, split_rows, cells, quoted_rows;
    size_t numbers[COLUMNS_MAX]; /* in each column of the split rows */
    bool has_header, starts_with_title;
};

static bool is_title(const char *cell, const char *column) {
    return column != NULL ? item_cell_equals(cell, column) : item_cell_is_title(cell);
}

static void weigh_row(struct evidence *evidence, const struct item_row *row, const char *column) {
    bool has_title = false, has_data = false;
    for (size_t i = 0; i < row->count && i < COLUMNS_MAX; i++) {
        bool is_number = item_cell_is_number(row->cells[i]);
        evidence->numbers[i] += is_number && row->count > 1;
        has_title = has_title || is_title(row->cells[i], column);
        has_data = has_data || is_number || strpbrk(row->cells[i], "/.") != NULL;
    }
    if (evidence->rows++ == 0)
        evidence->starts_with_title = has_title && row->count == 1;
    evidence->split_rows += row->count > 1;
    evidence->cells += row->count;
    evidence->has_header = evidence->has_header || (has_title && !has_data && row->count > 1);
}

static struct evidence weigh(const char *sample, char separator, const char *column) {
    struct evidence evidence = {0};
    struct item_row row;
    struct error error;
    item_row_init(&row, separator, true);
    for (const char *line = sample; *line != '\0' && evidence.rows < ROWS_MAX; line = strchr(line, '\n') + 1) {
        evidence.quoted_rows += !row.is_open && *line == '"';
        if (!item_row_add_line(&row, line, strcspn(line, "\n"), &error)) {
            evidence.rows++;
            evidence.split_rows += memchr(line, separator, strcspn(line, "\n")) != NULL;
            item_row_release(&row);
            item_row_init(&row, separator, true);
        } else if (!row.is_open && item_row_count_filled(&row) > 0) {
            weigh_row(&evidence, &row, column);
        }
    }
    item_row_release(&row);
    return evidence;
}

static bool is_better(const struct evidence *one, const struct evidence *other) {
    if (one->has_header != other->has_header)
        return one->has_header;
    return one->split_rows != other->split_rows ? one->split_rows > other->split_rows : one->cells > other->cells;
}

static bool is_most(size_t count, size_t rows) {
    return count > 0 && 5 * count >= 4 * rows;
}

/* Names may contain commas, but hardly a number in the same place of every line. One row may be a header. */
static bool has_columns(const struct evidence *evidence, char separator) {
    if (evidence->rows < 2 || !is_most(evidence->split_rows, evidence->rows))
        return false;
    for (size_t i = 0; i < COLUMNS_MAX; i++)
        if (is_most(evidence->numbers[i], evidence->rows - 1))
            return true;
    return separator == '\t' || is_most(evidence->quoted_rows, evidence->rows);
}

static bool is_spaced(const char *sample, char separator) {
    const char *at = strchr(sample, separator);
    if (at == NULL || separator == '\t')
        return false;
    for (; *at != '\n'; at++)
        if (*at == separator && at[1] != ' ')
            return false;
    return true;
}

struct item_shape item_shape_judge(const char *sample, const char *separators, const char *column, const char *path) {
    struct item_shape shape = {.separator = separators[0]};
    struct evidence best = weigh(sample, shape.separator, column);
    for (const char *separator = separators + 1; *separator != '\0'; separator++) {
        struct evidence evidence = weigh(sample, *separator, column);
        if (is_better(&evidence, &best)) {
            best = evidence;
            shape.separator = *separator;
        }
    }
    shape.is_spaced = is_spaced(sample, shape.separator);
    bool has_extension = fnmatch("*.[ct]sv?(.gz)", path, FNM_CASEFOLD | FNM_EXTMATCH) == 0;
    bool is_split = best.split_rows > 0 && 2 * best.split_rows >= best.rows;
    if ((best.has_header && is_split) || has_columns(&best, shape.separator) ||
        (has_extension && (is_split || best.has_header || best.starts_with_title)))
        shape.verdict = ITEM_SHAPE_TABLE;
    else if (is_split || best.has_header || best.starts_with_title || (has_extension && best.rows > 0))
        shape.verdict = ITEM_SHAPE_DOUBTFUL;
    return shape;
}

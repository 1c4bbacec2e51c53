/* Items from rows; see item_table.h. */
#include "coordinator/cli/items/item_table.h"

#include "common/config_text.h"
#include "coordinator/cli/items/item_row.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/report/text.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

enum { TITLE_ROWS_MAX = 20 /* above the header */ };

struct field {
    char *name;
    size_t column;
};

struct item_table {
    struct cli *cli;
    struct item_table_options options;
    struct item_row row;
    size_t rows_above, widest_above;

    size_t width; /* 0 until the columns are known */
    size_t name_column;
    char *name_title; /* NULL without a header */
    struct field fields[ITEM_ROW_CELLS_MAX];
    size_t field_count;

    size_t rows;
    bool had_text[ITEM_ROW_CELLS_MAX]; /* without a header: the first row had something other than a number here */
};

/* ---- the columns ---- */

static bool parse_position(const char *text, size_t *ret_column) {
    int64_t number = 0;
    if (text == NULL || !text_parse_number(text, &number) || number < 1)
        return false;
    *ret_column = (size_t)number - 1;
    return true;
}

static size_t count_titled(const struct item_row *row, const char *title, size_t *ret_column) {
    size_t count = 0;
    for (size_t i = 0; i < row->count; i++)
        if (title != NULL ? item_cell_equals(row->cells[i], title) : item_cell_is_title(row->cells[i])) {
            *ret_column = i;
            count++;
        }
    return count;
}

static bool add_field(struct item_table *table, const char *name, size_t size, size_t column, struct error *error) {
    char *trimmed = config_text_trim(name, size);
    bool is_ok = table->field_count < ITEM_ROW_CELLS_MAX ||
                 error_set(error, ERROR_REJECT, "table", "more than %d payload fields", ITEM_ROW_CELLS_MAX);
    for (size_t i = 0; is_ok && i < table->field_count; i++)
        if (strcmp(table->fields[i].name, trimmed) == 0)
            is_ok =
                error_set(error, ERROR_REJECT, "table", "two columns are called '%s': choose with --payload", trimmed);
    if (is_ok)
        table->fields[table->field_count++] = (struct field){trimmed, column};
    else
        free(trimmed);
    return is_ok;
}

static bool add_chosen_field(struct item_table *table, const char *choice, struct error *error) {
    const char *equals = strchr(choice, '='), *source = equals != NULL ? equals + 1 : choice;
    size_t column = 0;
    bool is_found = equals != NULL && parse_position(source, &column)
                        ? column < table->width
                        : table->name_title != NULL && count_titled(&table->row, source, &column) == 1;
    if (!is_found || equals == choice)
        return error_set(error, ERROR_REJECT, "table",
                         "--payload: '%s' is not one of the %zu columns; use TITLE, FIELD=TITLE or FIELD=NUMBER",
                         choice, table->width);
    return add_field(table, choice, strcspn(choice, "="), column, error);
}

static bool choose_fields(struct item_table *table, struct error *error) {
    char *const *cells = table->row.cells;
    bool is_ok = true;
    if (table->options.payload == NULL) {
        for (size_t i = 0; is_ok && table->name_title != NULL && i < table->width; i++)
            if (i != table->name_column && !item_cell_equals(cells[i], ""))
                is_ok = add_field(table, cells[i], strlen(cells[i]), i, error);
        return is_ok;
    }
    char *list = memory_copy_text(table->options.payload), *rest = NULL;
    for (char *choice = strtok_r(list, ",", &rest); is_ok && choice != NULL; choice = strtok_r(NULL, ",", &rest))
        is_ok = add_chosen_field(table, choice + config_text_blank(choice), error);
    free(list);
    return is_ok;
}

static bool refuse_without_header(const struct item_table *table, struct error *error) {
    if (table->options.column != NULL)
        return error_set(error, ERROR_REJECT, "table", "no column has the title '%s'", table->options.column);
    return error_set(
        error, ERROR_REJECT, "table",
        "the input is a table, but no column has a title such as 'key' or 'name': use --column TITLE, or "
        "--column NUMBER if it has no header (an S3 inventory: --column 2 --url-decode), or --format names "
        "if each line is a name");
}

/* A guess must be the only candidate: with "name,s3_key" the names may be in either column. */
static bool check_choice(const struct item_table *table, size_t matches, struct error *error) {
    const struct item_row *row = &table->row;
    bool is_guess = table->options.column == NULL && !item_cell_equals(row->cells[table->name_column], "lease");
    for (size_t i = 0; i < row->count; i++)
        if (i != table->name_column && is_guess && item_cell_contains_title(row->cells[i]))
            return error_set(error, ERROR_REJECT, "table", "the names may be in '%s' or in '%s': choose with --column",
                             row->cells[i], row->cells[table->name_column]);
    if (matches > 1)
        return error_set(error, ERROR_REJECT, "table", "two columns have the title '%s'",
                         row->cells[table->name_column]);
    return table->widest_above < item_row_count_filled(row) ||
           error_set(error, ERROR_REJECT, "table", "this looks like the header, but rows above it look like data");
}

static bool seek_header(struct item_table *table, struct error *error) {
    const struct item_row *row = &table->row;
    size_t matches = count_titled(row, table->options.column ? table->options.column : "lease", &table->name_column);
    if (matches == 0 && table->options.column == NULL)
        matches = count_titled(row, NULL, &table->name_column);
    if (matches == 0) {
        size_t filled = item_row_count_filled(row);
        table->widest_above = filled > table->widest_above ? filled : table->widest_above;
        return ++table->rows_above <= TITLE_ROWS_MAX || refuse_without_header(table, error);
    }
    if (!check_choice(table, matches, error))
        return false;
    table->width = row->count;
    table->name_title = config_text_trim(row->cells[table->name_column], strlen(row->cells[table->name_column]));
    if (table->rows_above > 0)
        cli_note(table->cli, "rows above the header are skipped: %zu", table->rows_above);
    if (table->options.column == NULL)
        cli_note(table->cli, "the input is a table; the names are in the column '%s'", table->name_title);
    return choose_fields(table, error);
}

static bool begin_without_header(struct item_table *table, struct error *error) {
    const struct item_row *row = &table->row;
    table->width = row->count;
    if (table->name_column >= row->count)
        return error_set(error, ERROR_REJECT, "table", "--column is %s, but the row has only %zu",
                         table->options.column, row->count);
    for (size_t i = 0; i < row->count; i++)
        table->had_text[i] = row->cells[i][0] != '\0' && !item_cell_is_number(row->cells[i]);
    return choose_fields(table, error);
}

/* ---- the rows ---- */

/* A column given by number promises that there is no header, whose title would become a name. */
static bool check_no_header(const struct item_table *table, struct error *error) {
    const struct item_row *row = &table->row;
    bool has_header = table->rows == 0 && item_cell_is_title(row->cells[table->name_column]);
    for (size_t i = 0; table->rows == 1 && i < table->width; i++)
        has_header = has_header || (table->had_text[i] && item_cell_is_number(row->cells[i]));
    return !has_header ||
           error_set(error, ERROR_REJECT, "table", "the first row looks like a header: give --column its title");
}

static bool check_width(const struct item_table *table, struct error *error) {
    const struct item_row *row = &table->row;
    size_t count = row->count;
    while (count > table->width && row->cells[count - 1][0] == '\0')
        count--;
    return count == table->width || error_set(error, ERROR_REJECT, "table",
                                              "the table has %zu columns, but this row has %zu", table->width, count);
}

static const char *find_doubt(const struct item_table *table, const char *name) {
    static const char *const totals[] = {"total", "totals", "subtotal", "grand total", "sum", "합계", "총계", "소계"};
    if (item_cell_equals(name, ""))
        return "is empty";
    if (table->name_title != NULL && item_cell_equals(name, table->name_title))
        return "repeats the header";
    for (size_t i = 0; i < sizeof totals / sizeof *totals; i++)
        if (item_cell_equals(name, totals[i]))
            return "looks like the label of a total";
    if (fnmatch("[0-9]?(.+([0-9]))E++([0-9])", name, FNM_EXTMATCH) == 0)
        return "looks like a number that a spreadsheet has rounded";
    return fnmatch("#@(N/A|+([A-Z/0])[?!])", name, FNM_EXTMATCH) == 0 ? "is a spreadsheet's error value" : NULL;
}

static void append_payload(const struct item_table *table, struct buf *payload) {
    json_t *fields = json_build_object();
    for (size_t i = 0; i < table->field_count; i++) {
        const char *value = table->row.cells[table->fields[i].column];
        if (*value != '\0')
            json_build_set_text(fields, table->fields[i].name, value);
    }
    if (json_object_size(fields) > 0)
        json_build_finish(fields, payload);
    else
        json_decref(fields);
}

enum item_event item_table_add_line(struct item_table *table, const char *line, struct buf *name, struct buf *payload,
                                    struct error *error) {
    if (!item_row_add_line(&table->row, line, strlen(line), error))
        return ITEM_ERROR;
    if (table->row.is_open || item_row_count_filled(&table->row) == 0)
        return ITEM_SKIPPED;
    if (table->width == 0 && !parse_position(table->options.column, &table->name_column))
        return seek_header(table, error) ? ITEM_SKIPPED : ITEM_ERROR;
    if ((table->width == 0 && !begin_without_header(table, error)) || !check_width(table, error) ||
        (table->name_title == NULL && !check_no_header(table, error)))
        return ITEM_ERROR;
    table->rows++;
    const char *cell = table->row.cells[table->name_column], *doubt = find_doubt(table, cell);
    if (doubt != NULL) {
        error_set(error, ERROR_REJECT, "line", "the name '%s' %s", cell, doubt);
        return ITEM_INVALID;
    }
    buf_append_text(name, cell);
    append_payload(table, payload);
    return ITEM_READ;
}

bool item_table_end(const struct item_table *table, struct error *error) {
    if (table->row.is_open)
        return error_set(error, ERROR_REJECT, "table", "the input ends inside a quoted cell");
    return table->width > 0 || table->rows_above == 0 || refuse_without_header(table, error);
}

struct item_table *item_table_new(struct cli *cli, const struct item_table_options *options, struct item_shape shape) {
    struct item_table *table = memory_alloc(sizeof *table);
    table->cli = cli;
    table->options = *options;
    item_row_init(&table->row, shape.separator, shape.is_spaced);
    return table;
}

void item_table_free(struct item_table *table) {
    if (table == NULL)
        return;
    for (size_t i = 0; i < table->field_count; i++)
        free(table->fields[i].name);
    free(table->name_title);
    item_row_release(&table->row);
    free(table);
}

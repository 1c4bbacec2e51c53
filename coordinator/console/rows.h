/* Rows of a report as HTML, by the same columns that leasectl prints: as a table (narrow windows show it as a list), or each row
 * upright. A column in which no row has anything is left out. */
#ifndef LEASE_CONSOLE_ROWS_H
#define LEASE_CONSOLE_ROWS_H

#include "common/buf.h"
#include "coordinator/report/choices.h"
#include "coordinator/report/report.h"

struct console;

/* How a section of a page shows its rows. */
typedef void rows_draw_fn(const struct report_rows *rows, struct buf *page);

rows_draw_fn rows_draw_table;   /* what comes last by time is on top */
rows_draw_fn rows_draw_upright; /* names and values */
rows_draw_fn rows_draw_period;  /* the same for one row of report_periods, with a link to its job */

/* A column's place among the report's; one that is not there is a bug. */
size_t rows_column(const struct report *report, const char *name);
/* A value as its column wants it: an expiry with a bar, a time, a link. */
void rows_append_cell(struct buf *page, const struct output_column *column, const char *value);
/* An item of <ul class="choices">; and the JSON of choices.h as such a list, which opens on demand. */
void rows_append_choice(struct buf *page, const struct choice *choice);
void rows_append_folded_choices(struct buf *page, const char *json);
/* For tables that have more than the report: which columns are not empty, their heads, and the cells of a row. */
void rows_find_filled(const struct report_rows *rows, bool ret_filled[static OUTPUT_COLUMNS_MAX]);
void rows_append_heads(struct buf *page, const struct report *report, const bool *filled);
void rows_append_cells(struct buf *page, const struct report *report, const bool *filled, const char *const *values);
/* "<dt>…<dd>…" of one row. */
void rows_append_pairs(struct buf *page, const struct report *report, const char *const *values);

#endif

/* Reads items from the lines of a CSV or TSV file: finds the header, takes the name from one column and makes the
 * payload from others. */
#ifndef LEASE_CLI_ITEM_TABLE_H
#define LEASE_CLI_ITEM_TABLE_H

#include "common/buf.h"
#include "coordinator/cli/cli.h"
#include "coordinator/cli/items/item_event.h"
#include "coordinator/cli/items/item_shape.h"

struct item_table_options {
    /* A title; a number from 1, if the table has no header; or NULL for the one column with a usual title. */
    const char *column;
    /* [FIELD=]COLUMN with commas between; NULL for all other columns that have a title. */
    const char *payload;
};

struct item_table;

struct item_table *item_table_new(struct cli *cli, const struct item_table_options *options, struct item_shape shape);
void item_table_free(struct item_table *table); /* NULL allowed */

/* ITEM_READ: the row is complete, and its name and payload were appended. ITEM_ERROR: the table's structure is broken,
 * so no row of it can be trusted. */
enum item_event item_table_add_line(struct item_table *table, const char *line, struct buf *name, struct buf *payload,
                                    struct error *error);
/* Checks that the table may end here. */
bool item_table_end(const struct item_table *table, struct error *error) MUST_USE;

#endif

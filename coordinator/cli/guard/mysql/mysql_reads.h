/* The tables and columns that the statements of --query read on MySQL, also through views and stored functions.
 *
 * The server records no such list, so this reads their text. In doubt a column counts as read: a name without a table
 * counts for each table of its statement. */
#ifndef LEASE_CLI_MYSQL_READS_H
#define LEASE_CLI_MYSQL_READS_H

#include "coordinator/cli/guard/mysql/mysql_catalog.h"

struct mysql_read {
    struct mysql_table table; /* of any engine */
    bool *is_read;            /* for each of its columns */
};

struct mysql_reads {
    struct mysql_read *items; /* in the order of their names */
    size_t count;
};

/* Runs the statements of --query read-only, and adds what they read. A statement that
 * fails or is no SELECT is LE020. `database` is that of `db`. Release the reads in either case. */
bool mysql_reads_find(const struct cli *cli, struct app_db *db, const struct mysql_name *database,
                      struct mysql_reads *reads, struct error *error) MUST_USE;
void mysql_reads_release(struct mysql_reads *reads);

/* NULL if the table is not read. */
const struct mysql_read *mysql_reads_get(const struct mysql_reads *reads, const struct mysql_table *table);
bool mysql_read_has(const struct mysql_read *read, const char *column);

/* A JSON array with [database, table, column] for each column that is read, and with the column null for each table.
 * The database is null if it is `database`. */
void mysql_reads_append_json(const struct mysql_reads *reads, const char *database, struct buf *json);

#endif

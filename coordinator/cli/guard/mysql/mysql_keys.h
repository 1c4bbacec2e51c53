/* SQL expressions over the keys of MySQL tables. `row` is an alias, OLD or NEW; `j.id` is a resource's id. */
#ifndef LEASE_CLI_MYSQL_KEYS_H
#define LEASE_CLI_MYSQL_KEYS_H

#include "coordinator/cli/guard/mysql/mysql_catalog.h"

/* LE020 unless the two keys can be compared exactly. */
bool mysql_key_check(const struct mysql_key *key, const struct mysql_key *other, struct error *error) MUST_USE;

/* Text that is equal for two keys if and only if MySQL finds them equal, and NULL if a part is NULL. `source` keeps the
 * keys of different nodes apart. With `row` NULL, it is the key that j.id names. */
void mysql_key_append_canonical(const struct mysql_key *key, size_t source, const char *row, struct buf *sql);
/* The id of a row. */
void mysql_key_append_id(const struct mysql_key *key, const char *row, struct buf *sql);
/* True if the row's key equals the other's. With `other` NULL, if it is the key that j.id names. */
void mysql_key_append_match(const struct mysql_key *key, const char *row, const struct mysql_key *other,
                            const char *other_row, struct buf *sql);

/* The text between two quotes: a backtick for a name, an apostrophe for a string. */
void mysql_append_quoted(const char *text, char quote, struct buf *sql);
/* Names in the connection's database are left unqualified, so that a printed script suits every environment. */
void mysql_append_name(const char *database, const char *schema, const char *name, struct buf *sql);
/* The same for a database's name as a value. */
void mysql_append_schema(const char *database, const char *schema, struct buf *sql);
/* row.`column` */
void mysql_append_column(const struct mysql_column *column, const char *row, struct buf *sql);

#endif

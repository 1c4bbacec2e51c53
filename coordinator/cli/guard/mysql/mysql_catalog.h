/* What `guard add` needs to know of MySQL tables: columns, primary keys and foreign keys. */
#ifndef LEASE_CLI_MYSQL_CATALOG_H
#define LEASE_CLI_MYSQL_CATALOG_H

#include "coordinator/cli/appdb/app_db.h"

enum {
    MYSQL_NAME_SIZE = (64 * 4) + 1, /* 64 characters */
    MYSQL_KEY_PARTS_MAX = 16,       /* InnoDB's limit */
};

struct mysql_name {
    char text[MYSQL_NAME_SIZE];
};

struct mysql_column {
    struct mysql_name name;
    struct mysql_name kind; /* how its values are compared: "number 0", "text utf8mb4_bin", "date", ... */
    struct mysql_name charset;
    bool is_virtual;
};

/* The columns are borrowed from their table. */
struct mysql_key {
    const struct mysql_column *parts[MYSQL_KEY_PARTS_MAX];
    size_t size;
};

/* What a foreign key does to its rows when their target is deleted or gets another key. */
enum mysql_action { MYSQL_REFUSES, MYSQL_CASCADES, MYSQL_SETS_NULL };

struct mysql_foreign_key {
    struct mysql_name name, schema, table; /* the last two are its target */
    struct mysql_key key;
    struct mysql_name target_columns[MYSQL_KEY_PARTS_MAX];
    enum mysql_action on_delete, on_update;
    struct mysql_name delete_rule, update_rule; /* as the catalog spells them */
};

struct mysql_table {
    struct mysql_name schema, name, engine;
    struct mysql_column *columns;
    size_t column_count;
    struct mysql_key primary_key;
    struct mysql_foreign_key *foreign_keys;
    size_t foreign_key_count;
};

/* Fills a table whose schema and name are set. LE020 if it is missing or not InnoDB. Release it in either case. */
bool mysql_table_read(struct app_db *db, struct mysql_table *table, struct error *error) MUST_USE;
void mysql_table_release(struct mysql_table *table);

/* LE020 if there is no such stored column. */
bool mysql_table_find_column(const struct mysql_table *table, const char *name, const struct mysql_column **ret_column,
                             struct error *error) MUST_USE;

bool mysql_table_is_named(const struct mysql_table *table, const struct mysql_name *schema,
                          const struct mysql_name *name);
/* The columns that a foreign key refers to, in its target. */
bool mysql_table_find_target(const struct mysql_table *target, const struct mysql_foreign_key *foreign_key,
                             struct mysql_key *ret_key, struct error *error) MUST_USE;

bool mysql_key_has(const struct mysql_key *key, const struct mysql_column *column);
bool mysql_key_equals(const struct mysql_key *left, const struct mysql_key *right);

/* The text of sql/mysql/<path>. */
const char *mysql_embedded(const char *path);

#endif

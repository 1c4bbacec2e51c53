/* The plan of a MySQL guard: the arguments of `guard add`, resolved against the catalog into a tree of nodes. */
#ifndef LEASE_CLI_MYSQL_PLAN_H
#define LEASE_CLI_MYSQL_PLAN_H

#include "coordinator/cli/guard/mysql_catalog.h"

enum { MYSQL_NODES_MAX = 64 }; /* each node costs a lookup for each edit of its table */

enum mysql_role { MYSQL_ROOT, MYSQL_CHILD, MYSQL_REFERENCE };

/* The guarded table, or one path to a related table. A row belongs to those rows of the parent whose parent_key equals
 * its key. The root's key is its primary key. */
struct mysql_node {
    enum mysql_role role;
    const struct mysql_table *table;
    size_t parent;
    struct mysql_key key, parent_key;
    const char *foreign_key; /* NULL for the root and for named links */
    size_t key_source;       /* the first node that always has the same keys; a pin stores them once */
    bool is_shared;          /* a reference lies on its way, so its rows may belong to many roots */
    bool is_owned;           /* every row belongs to a root, so a pin of the whole table needs no keys for it */
};

struct mysql_plan {
    const char *type;
    const char *database; /* the connection's, or "" */
    struct mysql_table tables[2 * ARGUMENTS_OPTIONS_MAX + 1];
    size_t table_count;
    struct mysql_node nodes[MYSQL_NODES_MAX]; /* parents first */
    size_t node_count;
    const struct mysql_column **columns; /* of the root, from --columns */
    size_t column_count;
};

/* Borrows `arguments` and `database`. What cannot be guarded is LE020. Free the plan after a failure too. */
bool mysql_plan_make(struct app_db *db, const struct arguments *arguments, const char *database,
                     struct mysql_plan **ret_plan, struct error *error) MUST_USE;
void mysql_plan_free(struct mysql_plan *plan);

/* Sets the table's schema and name from an argument, without asking the server. */
bool mysql_plan_name_table(const char *text, const char *database, struct mysql_table *table, struct error *error)
    MUST_USE;

#endif

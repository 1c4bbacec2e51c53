/* The plan of a MySQL guard: the arguments of `guard add`, resolved against the catalog into a tree of nodes. */
#ifndef LEASE_CLI_MYSQL_PLAN_H
#define LEASE_CLI_MYSQL_PLAN_H

#include "coordinator/cli/guard/mysql/mysql_reads.h"

enum {
    MYSQL_PATHS_MAX = 64,  /* each costs a lookup for each edit of its table */
    MYSQL_NODES_MAX = 512, /* with those for cascades */
    MYSQL_TABLES_MAX = 256,
};

/* A cascade node is a table whose edits can cascade to the parent's rows. Runs do not read it. */
enum mysql_role { MYSQL_ROOT, MYSQL_CHILD, MYSQL_REFERENCE, MYSQL_CASCADE };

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
    /* Of a cascade node: which of its edits arrive. Without a parent_key, they count as edits of any pinned row. */
    bool deletes, updates;
};

/* Borrowed from their tables. */
struct mysql_columns {
    const struct mysql_column **items;
    size_t count;
};

struct mysql_plan {
    const char *type;
    const char *database; /* the connection's, or "" */
    struct mysql_table tables[MYSQL_TABLES_MAX];
    size_t table_count;
    struct mysql_node nodes[MYSQL_NODES_MAX]; /* parents first, and cascade nodes last */
    size_t node_count;
    bool has_all_columns;                 /* of the root */
    struct mysql_columns columns;         /* of the root */
    struct mysql_columns related_columns; /* a related table with none of them has all its columns guarded */
};

/* Borrows `arguments` and `database`. What cannot be guarded is LE020. Free the plan after a failure too. */
bool mysql_plan_make(struct app_db *db, const struct arguments *arguments, const char *database,
                     const struct mysql_reads *reads, struct mysql_plan **ret_plan, struct error *error) MUST_USE;
void mysql_plan_free(struct mysql_plan *plan);

/* The plan's table of that name, which is read from the catalog if it is new. */
bool mysql_plan_take_table(struct app_db *db, struct mysql_plan *plan, const struct mysql_name *schema,
                           const struct mysql_name *name, const struct mysql_table **ret_table, struct error *error)
    MUST_USE;
/* NULL if it has none. */
const struct mysql_table *mysql_plan_find_table(const struct mysql_plan *plan, const struct mysql_name *schema,
                                                const struct mysql_name *name);

/* Whether the table is that of the node or of one above it. */
bool mysql_plan_is_on_path(const struct mysql_plan *plan, size_t no, const struct mysql_table *table);

/* The node's guarded columns besides its keys, in the order in which they were named: NULL after the last. */
const struct mysql_column *mysql_plan_column(const struct mysql_plan *plan, size_t no, size_t index);
bool mysql_plan_has_all_columns(const struct mysql_plan *plan, size_t no);
/* Whether changing a column of the node's table is an edit: it is guarded, a key, or leads to a further node. */
bool mysql_plan_guards(const struct mysql_plan *plan, size_t no, const struct mysql_column *column);

/* Sets the table's schema and name from an argument, without asking the server. */
bool mysql_plan_name_table(const char *text, const char *database, struct mysql_table *table, struct error *error)
    MUST_USE;

#endif

/* Resolves tables and links; see mysql_plan.h. */
#include "coordinator/cli/guard/mysql/mysql_plan.h"

#include "coordinator/cli/guard/mysql/mysql_cascades.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_links.h"

#include <stdlib.h>
#include <string.h>

/* A --child or --reference: TABLE, TABLE(COLUMNS) or TABLE(COLUMNS)=OTHER(COLUMNS). */
struct relation {
    const char *text;
    enum mysql_role role;
    const struct mysql_table *table;
    const struct mysql_table *other; /* NULL: follow the foreign keys */
    struct mysql_key key, other_key;
    bool is_linked;
    bool has_own_way; /* a path without a reference leads to the table */
};

struct planner {
    struct app_db *db;
    struct mysql_plan *plan;
    const struct mysql_reads *reads;
    struct relation relations[ARGUMENTS_OPTIONS_MAX];
    size_t relation_count;
    const char *text, *at; /* the argument that is being parsed */
};

/* ---- tables and columns ---- */

const struct mysql_table *mysql_plan_find_table(const struct mysql_plan *plan, const struct mysql_name *schema,
                                                const struct mysql_name *name) {
    for (size_t i = 0; i < plan->table_count; i++)
        if (mysql_table_is_named(&plan->tables[i], schema, name))
            return &plan->tables[i];
    return NULL;
}

bool mysql_plan_take_table(struct app_db *db, struct mysql_plan *plan, const struct mysql_name *schema,
                           const struct mysql_name *name, const struct mysql_table **ret_table, struct error *error) {
    *ret_table = mysql_plan_find_table(plan, schema, name);
    if (*ret_table != NULL)
        return true;
    if (plan->table_count == MYSQL_TABLES_MAX)
        return error_set(error, ERROR_REJECT, "LE020", "a guard can have at most %d tables", MYSQL_TABLES_MAX);
    struct mysql_table table = {.schema = *schema, .name = *name};
    if (!mysql_table_read(db, &table, error)) {
        mysql_table_release(&table);
        return false;
    }
    *ret_table = mysql_plan_find_table(plan, &table.schema, &table.name); /* the server may fold the name's case */
    if (*ret_table != NULL) {
        mysql_table_release(&table);
        return true;
    }
    plan->tables[plan->table_count] = table;
    *ret_table = &plan->tables[plan->table_count++];
    return true;
}

static bool has_column(const struct mysql_table *table, const struct mysql_column *column) {
    for (size_t i = 0; i < table->column_count; i++)
        if (&table->columns[i] == column)
            return true;
    return false;
}

const struct mysql_column *mysql_plan_column(const struct mysql_plan *plan, size_t no, size_t index) {
    const struct mysql_columns *columns = no == 0 ? &plan->columns : &plan->related_columns;
    for (size_t i = 0; plan->nodes[no].role != MYSQL_CASCADE && i < columns->count; i++)
        if (has_column(plan->nodes[no].table, columns->items[i]) && index-- == 0)
            return columns->items[i];
    return NULL;
}

bool mysql_plan_has_all_columns(const struct mysql_plan *plan, size_t no) {
    if (no == 0)
        return plan->has_all_columns;
    return plan->nodes[no].role != MYSQL_CASCADE && mysql_plan_column(plan, no, 0) == NULL;
}

bool mysql_plan_guards(const struct mysql_plan *plan, size_t no, const struct mysql_column *column) {
    bool is_guarded =
        mysql_plan_has_all_columns(plan, no) || mysql_key_has(&plan->nodes[no].key, column) ||
        (plan->nodes[no].role != MYSQL_CASCADE && mysql_key_has(&plan->nodes[no].table->primary_key, column));
    for (size_t i = 0; !is_guarded && mysql_plan_column(plan, no, i) != NULL; i++)
        is_guarded = mysql_plan_column(plan, no, i) == column;
    for (size_t other = no + 1; !is_guarded && other < plan->node_count; other++)
        is_guarded = plan->nodes[other].parent == no && mysql_key_has(&plan->nodes[other].parent_key, column);
    return is_guarded;
}

/* ---- arguments ---- */

static bool refuse_syntax(const struct planner *planner, struct error *error) {
    return error_set(error, ERROR_REJECT, "LE020",
                     "cannot read '%s': write TABLE, TABLE(COLUMNS) or TABLE(COLUMNS)=TABLE(COLUMNS), and put a name "
                     "with spaces or punctuation in backticks",
                     planner->text);
}

static bool skip(struct planner *planner, char sign) {
    planner->at += strspn(planner->at, " ");
    if (*planner->at != sign)
        return false;
    planner->at += sign != '\0';
    return true;
}

static bool parse_name(struct planner *planner, struct mysql_name *name, struct error *error) {
    bool is_quoted = skip(planner, '`');
    size_t size = 0;
    for (; *planner->at != '\0' && size + 1 < sizeof name->text; planner->at++) {
        if (is_quoted && planner->at[0] == '`' && planner->at[1] == '`')
            planner->at++;
        else if (strchr(is_quoted ? "`" : "`.,()= ", *planner->at) != NULL)
            break;
        name->text[size++] = *planner->at;
    }
    name->text[size] = '\0';
    return (size > 0 && (!is_quoted || skip(planner, '`'))) || refuse_syntax(planner, error);
}

static bool parse_qualified(struct planner *planner, const char *database, struct mysql_name *schema,
                            struct mysql_name *name, struct error *error) {
    snprintf(schema->text, sizeof schema->text, "%s", database);
    if (!parse_name(planner, name, error))
        return false;
    if (skip(planner, '.')) {
        *schema = *name;
        if (!parse_name(planner, name, error))
            return false;
    }
    return schema->text[0] != '\0' ||
           error_set(error, ERROR_REJECT, "LE020", "--app-database names no database for table %s", name->text);
}

bool mysql_plan_name_table(const char *text, const char *database, struct mysql_table *table, struct error *error) {
    struct planner planner = {.text = text, .at = text};
    return parse_qualified(&planner, database, &table->schema, &table->name, error) &&
           (skip(&planner, '\0') || refuse_syntax(&planner, error));
}

static bool parse_table(struct planner *planner, const struct mysql_table **ret_table, struct error *error) {
    struct mysql_name schema, name;
    return parse_qualified(planner, planner->plan->database, &schema, &name, error) &&
           mysql_plan_take_table(planner->db, planner->plan, &schema, &name, ret_table, error);
}

/* After the opening parenthesis. */
static bool parse_key(struct planner *planner, const struct mysql_table *table, struct mysql_key *key,
                      struct error *error) {
    struct mysql_name name;
    *key = (struct mysql_key){0};
    do {
        if (!parse_name(planner, &name, error) ||
            !mysql_table_find_column(table, name.text, &key->parts[key->size++], error))
            return false;
    } while (key->size < MYSQL_KEY_PARTS_MAX && skip(planner, ','));
    return skip(planner, ')') || refuse_syntax(planner, error);
}

static bool parse_relation(struct planner *planner, enum mysql_role role, struct error *error) {
    struct relation *relation = &planner->relations[planner->relation_count++];
    *relation = (struct relation){.text = planner->text, .role = role};
    if (!parse_table(planner, &relation->table, error))
        return false;
    if (!skip(planner, '('))
        return true;
    relation->other = planner->plan->nodes[0].table;
    relation->other_key = relation->other->primary_key;
    if (!parse_key(planner, relation->table, &relation->key, error))
        return false;
    return !skip(planner, '=') ||
           (parse_table(planner, &relation->other, error) && (skip(planner, '(') || refuse_syntax(planner, error)) &&
            parse_key(planner, relation->other, &relation->other_key, error));
}

static void add_column(struct mysql_columns *columns, const struct mysql_column *column) {
    columns->items = (const struct mysql_column **)memory_resize((void *)columns->items, columns->count + 1,
                                                                 sizeof(const struct mysql_column *));
    columns->items[columns->count++] = column;
}

/* COLUMN of the root, or [DATABASE.]TABLE.COLUMN of a related table. */
static bool parse_column(struct planner *planner, struct error *error) {
    struct mysql_plan *plan = planner->plan;
    const struct mysql_table *table = plan->nodes[0].table;
    const struct mysql_column *column = NULL;
    struct mysql_name names[3], database;
    size_t count = 0;
    do {
        if (!parse_name(planner, &names[count++], error))
            return false;
    } while (count < 3 && skip(planner, '.'));
    snprintf(database.text, sizeof database.text, "%s", count == 3 ? names[0].text : plan->database);
    if ((count > 1 && !mysql_plan_take_table(planner->db, plan, &database, &names[count - 2], &table, error)) ||
        !mysql_table_find_column(table, names[count - 1].text, &column, error))
        return false;
    add_column(table == plan->nodes[0].table ? &plan->columns : &plan->related_columns, column);
    return true;
}

static bool parse_columns(struct planner *planner, struct error *error) {
    do {
        if (!parse_column(planner, error))
            return false;
    } while (skip(planner, ','));
    return true;
}

static bool parse_root(struct planner *planner, struct error *error) {
    struct mysql_node *root = &planner->plan->nodes[planner->plan->node_count++];
    if (!parse_table(planner, &root->table, error) || !(skip(planner, '\0') || refuse_syntax(planner, error)))
        return false;
    root->key = root->table->primary_key;
    root->is_owned = true;
    if (root->key.size == 0)
        return error_set(error, ERROR_REJECT, "LE020", "%s has no primary key, so its rows have no ids",
                         root->table->name.text);
    return mysql_key_check(&root->key, &root->key, error) || error_prefix(error, "%s", root->table->name.text);
}

static bool parse_option(struct planner *planner, const struct argument_given *given, struct error *error) {
    const char *name = given->option->name;
    bool is_ok = false;
    planner->text = planner->at = given->value;
    if (strcmp(name, "columns") == 0)
        is_ok = parse_columns(planner, error);
    else if (strcmp(name, "child") == 0)
        is_ok = parse_relation(planner, MYSQL_CHILD, error);
    else if (strcmp(name, "reference") == 0)
        is_ok = parse_relation(planner, MYSQL_REFERENCE, error);
    else
        return true;
    return is_ok && (skip(planner, '\0') || refuse_syntax(planner, error));
}

/* ---- the tree ---- */

static bool has_node(const struct mysql_plan *plan, const struct relation *relation) {
    for (size_t i = 1; i < plan->node_count; i++)
        if (plan->nodes[i].table == relation->table && plan->nodes[i].role == relation->role)
            return true;
    return false;
}

bool mysql_plan_is_on_path(const struct mysql_plan *plan, size_t no, const struct mysql_table *table) {
    while (no > 0 && plan->nodes[no].table != table)
        no = plan->nodes[no].parent;
    return plan->nodes[no].table == table;
}

/* The rules of lease.follow_next_link and lease.follow_named_link; tests/sql/guard/test_plans.py compares them. Only a
 * table's first link may close a cycle. A child of the guarded rows is not also followed as one of their references,
 * which would freeze the children of all rows with that reference. */
static bool is_wanted(const struct mysql_plan *plan, const struct relation *relation, const struct mysql_node *node) {
    const struct mysql_node *parent = &plan->nodes[node->parent];
    if (node->foreign_key == NULL)
        return !relation->is_linked || node->parent == 0 || !mysql_plan_is_on_path(plan, parent->parent, node->table);
    bool is_way_back = parent->foreign_key == node->foreign_key && parent->role != node->role;
    return !is_way_back && !(node->is_shared && relation->has_own_way) &&
           (!has_node(plan, relation) || !mysql_plan_is_on_path(plan, node->parent, node->table));
}

static bool append_node(struct mysql_plan *plan, struct mysql_node node, struct error *error) {
    const struct mysql_node *parent = &plan->nodes[node.parent];
    if (!mysql_key_check(&node.key, &node.parent_key, error))
        return error_prefix(error, "cannot link %s to %s", node.table->name.text, parent->table->name.text);
    bool has_parents_key = mysql_key_equals(&node.parent_key, &parent->key);
    node.key_source = has_parents_key ? parent->key_source : plan->node_count;
    node.is_owned = parent->is_owned && (has_parents_key || node.role == MYSQL_CHILD);
    for (size_t i = 1; i < plan->node_count; i++) {
        const struct mysql_node *sibling = &plan->nodes[i];
        if (sibling->parent != node.parent || sibling->role != node.role ||
            !mysql_key_equals(&sibling->parent_key, &node.parent_key))
            continue;
        if (mysql_key_equals(&sibling->key, &node.key))
            return true;
        node.key_source = sibling->key_source;
    }
    if (plan->node_count == MYSQL_PATHS_MAX)
        return error_set(error, ERROR_REJECT, "LE020",
                         "there are more than %d paths to the related tables: name the links by their columns",
                         MYSQL_PATHS_MAX - 1);
    plan->nodes[plan->node_count++] = node;
    return true;
}

static bool add_node(struct mysql_plan *plan, struct relation *relation, struct mysql_node node, struct error *error) {
    node.role = relation->role;
    node.table = relation->table;
    node.is_shared = plan->nodes[node.parent].is_shared || node.role == MYSQL_REFERENCE;
    if (!is_wanted(plan, relation, &node))
        return true;
    relation->is_linked = true;
    return append_node(plan, node, error);
}

static bool follow_foreign_keys(struct mysql_plan *plan, size_t parent, struct relation *relation,
                                struct error *error) {
    bool is_child = relation->role == MYSQL_CHILD;
    const struct mysql_table *source = is_child ? relation->table : plan->nodes[parent].table;
    const struct mysql_table *target = is_child ? plan->nodes[parent].table : relation->table;
    for (size_t i = 0; i < source->foreign_key_count; i++) {
        const struct mysql_foreign_key *foreign_key = &source->foreign_keys[i];
        if (!mysql_table_is_named(target, &foreign_key->schema, &foreign_key->table))
            continue;
        struct mysql_key target_key;
        if (!mysql_table_find_target(target, foreign_key, &target_key, error))
            return false;
        const struct mysql_node node = {
            .parent = parent,
            .key = is_child ? foreign_key->key : target_key,
            .parent_key = is_child ? target_key : foreign_key->key,
            .foreign_key = foreign_key->name.text,
        };
        if (!add_node(plan, relation, node, error))
            return false;
    }
    return true;
}

static bool follow(struct mysql_plan *plan, size_t parent, struct relation *relation, struct error *error) {
    if (relation->other == NULL)
        return follow_foreign_keys(plan, parent, relation, error);
    const struct mysql_node node = {.parent = parent, .key = relation->key, .parent_key = relation->other_key};
    return relation->other != plan->nodes[parent].table || add_node(plan, relation, node, error);
}

/* Once the named tables hang on a node, the next link to a table that the query reads adds another. */
static bool follow_all(struct planner *planner, bool has_references, struct error *error) {
    struct mysql_plan *plan = planner->plan;
    plan->node_count = 1;
    for (size_t parent = 0; parent < plan->node_count; parent++) {
        struct mysql_node next = {0};
        for (size_t i = 0; i < planner->relation_count; i++)
            if ((has_references || planner->relations[i].role == MYSQL_CHILD) &&
                !follow(plan, parent, &planner->relations[i], error))
                return false;
        if (has_references && parent + 1 == plan->node_count &&
            !(mysql_links_find_next(planner->db, plan, planner->reads, &next, error) &&
              (next.table == NULL || append_node(plan, next, error))))
            return false;
    }
    return true;
}

/* A first tree, of children alone, shows which of them need no way through a reference. */
static bool grow_tree(struct planner *planner, struct error *error) {
    if (!follow_all(planner, false, error))
        return false;
    for (size_t i = 0; i < planner->relation_count; i++) {
        planner->relations[i].has_own_way = has_node(planner->plan, &planner->relations[i]);
        planner->relations[i].is_linked = false;
    }
    if (!follow_all(planner, true, error))
        return false;
    for (size_t i = 0; i < planner->relation_count; i++) {
        const struct relation *relation = &planner->relations[i];
        if (!relation->is_linked && (relation->other != NULL || !has_node(planner->plan, relation)))
            return error_set(error, ERROR_REJECT, "LE020",
                             "no link leads from the guarded tables to '%s': add the tables on the way, or name the "
                             "columns, as in '%s(COLUMN)=TABLE(COLUMN)'",
                             relation->text, relation->table->name.text);
    }
    return true;
}

static bool check_columns(const struct mysql_plan *plan, struct error *error) {
    for (size_t i = 0; i < plan->related_columns.count; i++) {
        const struct mysql_column *column = plan->related_columns.items[i];
        bool is_related = false;
        for (size_t no = 1; no < plan->node_count; no++)
            is_related |= has_column(plan->nodes[no].table, column);
        if (!is_related)
            return error_set(error, ERROR_REJECT, "LE020",
                             "column %s is of a table that is not in the guard: add that with --child or --reference",
                             column->name.text);
    }
    return true;
}

/* Without --columns for it, those of the guarded table that the query reads. Its key is guarded anyway. */
static bool add_read_columns(struct mysql_plan *plan, const struct mysql_reads *reads, struct error *error) {
    const struct mysql_table *root = plan->nodes[0].table;
    const struct mysql_read *read = mysql_reads_get(reads, root);
    if (reads->count == 0 || plan->columns.count > 0)
        return true;
    if (read == NULL)
        return error_set(error, ERROR_REJECT, "LE020",
                         "the query does not read %s: name the table whose rows a run covers", root->name.text);
    for (const struct mysql_column *column = root->columns; column < root->columns + root->column_count; column++)
        if (mysql_read_has(read, column->name.text) && !column->is_virtual &&
            !mysql_key_has(&root->primary_key, column))
            add_column(&plan->columns, column);
    return true;
}

bool mysql_plan_make(struct app_db *db, const struct arguments *arguments, const char *database,
                     const struct mysql_reads *reads, struct mysql_plan **ret_plan, struct error *error) {
    struct mysql_plan *plan = *ret_plan = memory_alloc(sizeof *plan);
    struct planner planner = {
        .db = db, .plan = plan, .reads = reads, .text = arguments->words[0], .at = arguments->words[0]};
    plan->type = arguments_text(arguments, "type");
    plan->database = database;
    plan->has_all_columns = !arguments_has(arguments, "columns") && !arguments_has(arguments, "query");
    if (!parse_root(&planner, error))
        return false;
    for (size_t i = 0; i < arguments->given_count; i++)
        if (!parse_option(&planner, &arguments->given[i], error))
            return false;
    return add_read_columns(plan, reads, error) && grow_tree(&planner, error) && check_columns(plan, error) &&
           mysql_cascades_close(db, plan, error);
}

void mysql_plan_free(struct mysql_plan *plan) {
    if (plan == NULL)
        return;
    for (size_t i = 0; i < plan->table_count; i++)
        mysql_table_release(&plan->tables[i]);
    free((void *)plan->columns.items);
    free((void *)plan->related_columns.items);
    free(plan);
}

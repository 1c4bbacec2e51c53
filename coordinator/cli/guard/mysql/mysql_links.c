/* The rules of lease.follow_next_link, which tests/sql/guard/test_plans.py compares with these. A table is added in one
 * way and never in a cycle. A key whose columns the query does not read is followed last, and only to a table that
 * nothing else links. */
#include "coordinator/cli/guard/mysql/mysql_links.h"

#include <strings.h>

struct link {
    size_t parent;
    enum mysql_role role;
    const struct mysql_table *table; /* the plan's if it has it, or else that of the reads */
    size_t index;                    /* among the foreign keys of the table that has the key */
    bool is_read, is_shared;
};

static const struct mysql_foreign_key *key_of(const struct mysql_plan *plan, const struct link *link) {
    return &(link->role == MYSQL_CHILD ? link->table : plan->nodes[link->parent].table)->foreign_keys[link->index];
}

static bool has_columns(const struct mysql_key *key, const struct mysql_foreign_key *foreign_key) {
    for (size_t i = 0; i < key->size && key->size == foreign_key->key.size; i++)
        if (strcasecmp(key->parts[i]->name.text, foreign_key->target_columns[i].text) != 0)
            return false;
    return key->size == foreign_key->key.size;
}

/* Whether a node joins its parent by the key, also if it was named by its columns. */
static bool is_joined_by(const struct mysql_node *node, const struct mysql_foreign_key *foreign_key) {
    bool is_child = node->role == MYSQL_CHILD;
    return mysql_key_equals(is_child ? &node->key : &node->parent_key, &foreign_key->key) &&
           has_columns(is_child ? &node->parent_key : &node->key, foreign_key);
}

static bool is_open(const struct mysql_plan *plan, const struct link *link) {
    const struct mysql_node *parent = &plan->nodes[link->parent];
    size_t count = 0;
    bool has_other_way = false;
    if (link->parent > 0 && parent->role != link->role && plan->nodes[parent->parent].table == link->table &&
        is_joined_by(parent, key_of(plan, link)))
        return false;
    for (const struct mysql_node *node = plan->nodes; node < plan->nodes + plan->node_count; node++) {
        if (node->table != link->table)
            continue;
        if (node->role == link->role && node->parent == link->parent && is_joined_by(node, key_of(plan, link)))
            return false;
        count++;
        has_other_way |= node->role != link->role || !node->is_shared;
    }
    return count == 0 || (link->is_read && !mysql_plan_is_on_path(plan, link->parent, link->table) &&
                          !(link->is_shared && has_other_way) && plan->node_count < MYSQL_PATHS_MAX);
}

static bool is_read(const struct mysql_read *source, const struct mysql_foreign_key *foreign_key,
                    const struct mysql_read *target) {
    bool has_source = false, has_target = false;
    for (size_t i = 0; i < foreign_key->key.size; i++) {
        has_source |= mysql_read_has(source, foreign_key->key.parts[i]->name.text);
        has_target |= mysql_read_has(target, foreign_key->target_columns[i].text);
    }
    return has_source && has_target;
}

static int rank(const struct link *link) {
    return link->table == NULL ? 0 : 1 + (4 * link->is_read) + (2 * !link->is_shared) + (link->role == MYSQL_REFERENCE);
}

/* Replaces `best` with a better link of that parent, role and table. */
static void compare_keys(const struct mysql_plan *plan, const struct mysql_reads *reads, struct link link,
                         struct link *best) {
    const struct mysql_node *parent = &plan->nodes[link.parent];
    const struct mysql_table *source = link.role == MYSQL_CHILD ? link.table : parent->table;
    const struct mysql_table *target = link.role == MYSQL_CHILD ? parent->table : link.table;
    link.is_shared = parent->is_shared || link.role == MYSQL_REFERENCE;
    for (; link.index < source->foreign_key_count; link.index++) {
        const struct mysql_foreign_key *foreign_key = key_of(plan, &link);
        if (!mysql_table_is_named(target, &foreign_key->schema, &foreign_key->table))
            continue;
        link.is_read = is_read(mysql_reads_get(reads, source), foreign_key, mysql_reads_get(reads, target));
        if (rank(&link) > rank(best) && is_open(plan, &link))
            *best = link;
    }
}

bool mysql_links_find_next(struct app_db *db, struct mysql_plan *plan, const struct mysql_reads *reads,
                           struct mysql_node *ret_node, struct error *error) {
    struct link best = {0};
    for (size_t parent = 0; parent < plan->node_count; parent++)
        for (size_t i = 0; i < reads->count; i++) {
            const struct mysql_table *read = &reads->items[i].table;
            const struct mysql_table *own = mysql_plan_find_table(plan, &read->schema, &read->name);
            for (enum mysql_role role = MYSQL_CHILD; role <= MYSQL_REFERENCE; role++)
                compare_keys(plan, reads,
                             (struct link){.parent = parent, .role = role, .table = own != NULL ? own : read}, &best);
        }
    if (best.table == NULL)
        return true;
    size_t key_count = best.table->foreign_key_count;
    if (!mysql_plan_take_table(db, plan, &best.table->schema, &best.table->name, &best.table, error))
        return false;
    if (key_count != best.table->foreign_key_count)
        return error_set(error, ERROR_REJECT, "LE020", "%s is being altered", best.table->name.text);
    const struct mysql_foreign_key *foreign_key = key_of(plan, &best);
    bool is_child = best.role == MYSQL_CHILD;
    struct mysql_key target;
    if (!mysql_table_find_target(is_child ? plan->nodes[best.parent].table : best.table, foreign_key, &target, error))
        return false;
    *ret_node = (struct mysql_node){
        .role = best.role,
        .table = best.table,
        .parent = best.parent,
        .key = is_child ? foreign_key->key : target,
        .parent_key = is_child ? target : foreign_key->key,
        .foreign_key = foreign_key->name.text,
        .is_shared = best.is_shared,
    };
    return true;
}

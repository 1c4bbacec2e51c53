/* See mysql_cascades.h. */
#include "coordinator/cli/guard/mysql/mysql_cascades.h"

#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/json_build.h"

#include <string.h>

enum {
    DEPTH_MAX = 15,                  /* the server refuses a deeper cascade, so a cycle is followed this far */
    KEYED_MAX = 2 * MYSQL_PATHS_MAX, /* each costs a pin a query; further nodes stand for any row */
};

static bool cascades(const struct mysql_foreign_key *foreign_key) {
    return foreign_key->on_delete != MYSQL_REFUSES || foreign_key->on_update != MYSQL_REFUSES;
}

static bool overlaps(const struct mysql_key *key, const struct mysql_key *other) {
    for (size_t i = 0; i < key->size; i++)
        if (mysql_key_has(other, key->parts[i]))
            return true;
    return false;
}

static bool changes_guarded(const struct mysql_plan *plan, size_t no, const struct mysql_foreign_key *foreign_key) {
    for (size_t i = 0; i < foreign_key->key.size; i++)
        if (mysql_plan_guards(plan, no, foreign_key->key.parts[i]))
            return true;
    return false;
}

static bool deletes_guarded(const struct mysql_node *node, const struct mysql_foreign_key *foreign_key) {
    return foreign_key->on_delete == MYSQL_CASCADES && (node->role != MYSQL_CASCADE || node->deletes);
}

static bool is_relevant(const struct mysql_plan *plan, size_t no, const struct mysql_foreign_key *foreign_key) {
    return cascades(foreign_key) &&
           (deletes_guarded(&plan->nodes[no], foreign_key) || changes_guarded(plan, no, foreign_key));
}

static size_t depth_of(const struct mysql_plan *plan, size_t no) {
    size_t depth = 0;
    for (; plan->nodes[no].role == MYSQL_CASCADE; no = plan->nodes[no].parent)
        depth++;
    return depth;
}

/* Whether the source is the parent row of a child, which is frozen if the child is. */
static bool is_parent(const struct mysql_plan *plan, const struct mysql_node *source) {
    const struct mysql_node *node = &plan->nodes[source->parent];
    return node->role == MYSQL_CHILD && plan->nodes[node->parent].table == source->table &&
           mysql_key_equals(&node->key, &source->parent_key) && mysql_key_equals(&node->parent_key, &source->key);
}

/* Whether a node rejects all that the source would. */
static bool is_closed(const struct mysql_plan *plan, const struct mysql_node *source) {
    for (size_t no = 1; no < plan->node_count; no++) {
        const struct mysql_node *node = &plan->nodes[no];
        bool is_same_link = (node->parent == source->parent || source->parent_key.size == 0) &&
                            mysql_key_equals(&node->parent_key, &source->parent_key);
        if (is_same_link && node->table == source->table && mysql_key_equals(&node->key, &source->key) &&
            (node->role != MYSQL_CASCADE || (node->deletes >= source->deletes && node->updates >= source->updates)))
            return true;
    }
    return false;
}

/* Nodes that reject the same edits share their keys, so that a trigger looks a row up once. */
static size_t find_key_source(const struct mysql_plan *plan, const struct mysql_node *source) {
    for (size_t no = 1; no < plan->node_count; no++) {
        const struct mysql_node *node = &plan->nodes[no];
        if (node->role == MYSQL_CASCADE && node->table == source->table && mysql_key_equals(&node->key, &source->key) &&
            node->parent_key.size == source->parent_key.size && node->deletes == source->deletes &&
            node->updates == source->updates)
            return no;
    }
    return plan->node_count;
}

static bool add_source(struct mysql_plan *plan, struct mysql_node source, struct error *error) {
    const struct mysql_node *node = &plan->nodes[source.parent];
    struct error mismatch;
    if (is_closed(plan, &source))
        return true;
    if (plan->node_count >= KEYED_MAX || (node->role == MYSQL_CASCADE && node->parent_key.size == 0) ||
        !mysql_key_check(&source.key, &source.parent_key, &mismatch))
        source.parent_key.size = 0;
    if (is_closed(plan, &source))
        return true;
    if (plan->node_count == MYSQL_NODES_MAX)
        return error_set(error, ERROR_REJECT, "LE020", "more than %d cascading foreign keys lead to the guarded tables",
                         MYSQL_NODES_MAX - KEYED_MAX);
    source.key_source = find_key_source(plan, &source);
    plan->nodes[plan->node_count++] = source;
    return true;
}

static bool close_key(struct app_db *db, struct mysql_plan *plan, size_t no,
                      const struct mysql_foreign_key *foreign_key, struct error *error) {
    const struct mysql_node *node = &plan->nodes[no];
    struct mysql_node source = {
        .role = MYSQL_CASCADE,
        .parent = no,
        .parent_key = foreign_key->key,
        .deletes = foreign_key->on_delete != MYSQL_REFUSES,
        .updates = foreign_key->on_update != MYSQL_REFUSES,
    };
    if (!mysql_plan_take_table(db, plan, &foreign_key->schema, &foreign_key->table, &source.table, error))
        return strcmp(error->code, "LE020") == 0;
    if (!mysql_table_find_target(source.table, foreign_key, &source.key, error))
        return false;
    /* Another key than the primary one need not be unique, so a row that is not frozen may have it too. */
    if (is_parent(plan, &source))
        return mysql_key_equals(&source.key, &source.table->primary_key) || add_source(plan, source, error);
    /* A changed link can bring a row to a pinned one that had none before, and so has no key for it. */
    bool may_relink = foreign_key->on_update == MYSQL_CASCADES && overlaps(&foreign_key->key, &node->key) &&
                      (node->role == MYSQL_CHILD || (node->role == MYSQL_REFERENCE && node->foreign_key == NULL));
    struct mysql_node relinking = source;
    relinking.parent_key.size = 0;
    relinking.deletes = false;
    return add_source(plan, source, error) && (!may_relink || add_source(plan, relinking, error));
}

/* A new node freezes the columns that lead to it, which can make a further foreign key relevant. */
static bool close_node(struct app_db *db, struct mysql_plan *plan, size_t no, struct error *error) {
    const struct mysql_table *table = plan->nodes[no].table;
    for (size_t count = 0; count != plan->node_count;) {
        count = plan->node_count;
        for (size_t i = 0; i < table->foreign_key_count; i++)
            if (is_relevant(plan, no, &table->foreign_keys[i]) &&
                !close_key(db, plan, no, &table->foreign_keys[i], error))
                return false;
    }
    return true;
}

bool mysql_cascades_close(struct app_db *db, struct mysql_plan *plan, struct error *error) {
    for (size_t no = 0; no < plan->node_count; no++) {
        bool is_unkeyed = no > 0 && plan->nodes[no].parent_key.size == 0;
        if ((depth_of(plan, no) < DEPTH_MAX || is_unkeyed) && !close_node(db, plan, no, error))
            return false;
    }
    return true;
}

/* The same form as in find_bypass, of sql/mysql/guard/witness.sql. */
void mysql_cascades_append_closed(const struct mysql_plan *plan, size_t no, struct buf *json) {
    const struct mysql_table *table = plan->nodes[no].table;
    struct buf text = BUF_INIT;
    json_t *closed = json_build_array();
    for (size_t i = 0; i < table->foreign_key_count; i++) {
        const struct mysql_foreign_key *foreign_key = &table->foreign_keys[i];
        bool is_seen = mysql_plan_find_table(plan, &foreign_key->schema, &foreign_key->table) != NULL;
        if (!cascades(foreign_key) || (!is_seen && is_relevant(plan, no, foreign_key)))
            continue;
        buf_reset(&text);
        for (size_t part = 0; part < foreign_key->key.size; part++)
            buf_appendf(&text, "%s%s", part > 0 ? "," : "", foreign_key->key.parts[part]->name.text);
        buf_appendf(&text, "/%s/%s/%s", foreign_key->table.text, foreign_key->delete_rule.text,
                    foreign_key->update_rule.text);
        json_build_add_text(closed, buf_text(&text));
    }
    json_build_finish(closed, json);
    buf_release(&text);
}

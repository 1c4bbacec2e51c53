/* Assembles scripts from sql/mysql/ and from a plan; see mysql_script.h. */
#include "coordinator/cli/guard/mysql/mysql_script.h"

#include "coordinator/cli/guard/mysql/mysql_cascades.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_triggers.h"
#include "coordinator/cli/json_build.h"

#include <stdarg.h>
#include <string.h>
#include <zlib.h>

/* With the version of the guard that last changed each. An upgrade replaces no other file's procedures:
 * while one is being replaced, calls of it fail. setup.sql records the version. */
static const struct {
    const char *path;
    int changed;
} installed_files[] = {
    {"guard/tables.sql", 3},   {"guard/scope.sql", 2},   {"guard/annexes.sql", 2},  {"guard/fenced.sql", 3},
    {"guard/slots.sql", 2},    {"guard/witness.sql", 3}, {"guard/freezing.sql", 2}, {"guard/homes.sql", 2},
    {"guard/prepared.sql", 2}, {"guard/health.sql", 2},  {"guard/digest.sql", 3},   {"guard/rows.sql", 2},
    {"guard/terms.sql", 2},    {"guard/pins.sql", 2},    {"guard/purge.sql", 2},    {"guard/calls.sql", 3},
    {"guard/links.sql", 3},    {"guard/reports.sql", 2}, {"guard/setup.sql", 3},
};

static const char create_procedure[] = "CREATE PROCEDURE ";

static const char *const role_names[] = {"root", "child", "reference", "cascade"};

void mysql_script_end_statement(struct buf *script) {
    buf_append_byte(script, '\0');
}

void mysql_script_add(struct buf *script, const char *format, ...) {
    char statement[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(statement, sizeof statement, format, arguments);
    va_end(arguments);
    buf_append(script, statement, strlen(statement) + 1);
}

void mysql_script_begin(struct buf *script, int lock_wait_s) {
    mysql_script_add(script, "SET NAMES utf8mb4");
    mysql_script_add(script, "SET @lease_guard_sql_mode = @@sql_mode, @lease_guard_lock_wait = @@lock_wait_timeout, "
                             "@lease_guard_is_safe = @@sql_safe_updates");
    mysql_script_add(script, "SET sql_mode = 'NO_ENGINE_SUBSTITUTION', sql_safe_updates = 0, lock_wait_timeout = %d",
                     lock_wait_s);
}

void mysql_script_end(struct buf *script) {
    mysql_script_add(script, "COMMIT");
    mysql_script_add(script, "SET sql_mode = @lease_guard_sql_mode, lock_wait_timeout = @lease_guard_lock_wait, "
                             "sql_safe_updates = @lease_guard_is_safe");
}

void mysql_script_add_prepared(struct buf *script) {
    mysql_script_add(script, "PREPARE leasehold_statement FROM @leasehold_sql");
    mysql_script_add(script, "EXECUTE leasehold_statement");
    mysql_script_add(script, "DEALLOCATE PREPARE leasehold_statement");
}

void mysql_script_leave_role(struct buf *script) {
    mysql_script_add(script, "SET @lease_guard_role = NULL /*M! , @lease_guard_role = CURRENT_ROLE(), ROLE NONE */");
}

void mysql_script_resume_role(struct buf *script) {
    mysql_script_add(script, "CALL lease_guard.run_sql(COALESCE(CONCAT('SET ROLE `', "
                             "REPLACE(@lease_guard_role, '`', '``'), '`'), 'DO 0'))");
}

static bool starts_with(const char *text, const char *prefix) {
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* A statement ends with " //" at the end of a line. Comment lines are left out, because Liquibase interprets some. */
static void add_file(struct buf *script, const char *text) {
    static const char delimiter[] = " //";
    for (size_t size = 0; *text != '\0'; text += size + (text[size] == '\n')) {
        size = strcspn(text, "\n");
        if (size == 0 || starts_with(text + strspn(text, " "), "--") || starts_with(text, "DELIMITER"))
            continue;
        bool is_last = size >= strlen(delimiter) && starts_with(text + size - strlen(delimiter), delimiter);
        buf_append(script, text, is_last ? size - strlen(delimiter) : size);
        buf_append_byte(script, is_last ? '\0' : '\n');
    }
}

void mysql_script_append_part(const char *path, const char *annex, struct buf *script) {
    struct buf part = BUF_INIT;
    add_file(&part, mysql_embedded(path));
    for (size_t at = 0; at < part.size; at++)
        if (part.data[at] == '^')
            buf_append_text(script, annex);
        else
            buf_append_byte(script, part.data[at]);
    buf_release(&part);
}

static bool runs_as_definer(const char *statement) {
    return starts_with(statement, create_procedure) && strstr(statement, "SQL SECURITY INVOKER") == NULL;
}

/* The files drop each procedure before they create it. Without `replaces`, one that exists is left alone. */
static void install_file(struct buf *script, const char *path, bool replaces, bool takes_over) {
    struct buf file = BUF_INIT;
    add_file(&file, mysql_embedded(path));
    for (size_t at = 0; at < file.size; at += strlen(file.data + at) + 1) {
        const char *statement = file.data + at;
        if (starts_with(statement, "DROP PROCEDURE") && !replaces &&
            !(takes_over && runs_as_definer(statement + strlen(statement) + 1)))
            continue;
        if (starts_with(statement, create_procedure)) {
            buf_appendf(script, "%sIF NOT EXISTS ", create_procedure);
            statement += strlen(create_procedure);
        }
        buf_append(script, statement, strlen(statement) + 1);
    }
    buf_release(&file);
}

void mysql_script_refuse_live_runs(struct buf *script) {
    add_file(script, mysql_embedded("queries/between_runs.sql"));
}

void mysql_script_install(struct buf *script, int from_version, bool takes_over) {
    mysql_script_add(script, "SET @lease_guard_from = %d", from_version);
    for (size_t i = 0; i < sizeof installed_files / sizeof *installed_files; i++)
        install_file(script, installed_files[i].path, installed_files[i].changed > from_version, takes_over);
    add_file(script, mysql_embedded("queries/suspend_old_guards.sql"));
}

void mysql_script_install_gate(struct buf *script, int from_version, bool takes_over) {
    install_file(script, "gate.sql", from_version < MYSQL_GATE_VERSION, takes_over);
}

void mysql_script_install_outbox(struct buf *script) {
    install_file(script, "outbox.sql", false, false);
    install_file(script, "fates.sql", false, false);
    install_file(script, "forwarding.sql", true, false);
}

/* The outbox's identity has a part in the gate. */
void mysql_script_install_own_outbox(struct buf *script) {
    struct buf whole = BUF_INIT;
    install_file(&whole, "outbox.sql", false, false);
    install_file(&whole, "fates.sql", false, false);
    install_file(&whole, "forwarding.sql", false, false);
    for (size_t at = 0; at < whole.size; at += strlen(whole.data + at) + 1)
        if (strstr(whole.data + at, "@leasehold_place") == NULL)
            buf_append(script, whole.data + at, strlen(whole.data + at) + 1);
    buf_release(&whole);
}

void mysql_script_install_effects(struct buf *script) {
    install_file(script, "effects.sql", false, false);
}

void mysql_script_add_home(struct buf *script) {
    mysql_script_add(script, "CALL lease_gate.add_home(DATABASE())");
}

size_t mysql_script_count_procedures_in(const char *path) {
    struct buf script = BUF_INIT;
    size_t count = 0;
    add_file(&script, mysql_embedded(path));
    for (size_t at = 0; at < script.size; at += strlen(script.data + at) + 1)
        count += starts_with(script.data + at, create_procedure);
    buf_release(&script);
    return count;
}

size_t mysql_script_count_procedures(int version) {
    enum { IN_VERSION_1 = 70 };
    if (version <= 1)
        return IN_VERSION_1;
    size_t count = mysql_script_count_procedures_in("gate.sql");
    for (size_t i = 0; i < sizeof installed_files / sizeof *installed_files; i++)
        count += mysql_script_count_procedures_in(installed_files[i].path);
    return count;
}

void mysql_script_try_reading(struct buf *script, const char *database, const struct mysql_table *table) {
    buf_append_text(script, "DO EXISTS (SELECT * FROM ");
    mysql_append_name(database, table->schema.text, table->name.text, script);
    mysql_script_add(script, " WHERE false)");
}

/* ---- nodes ---- */

/* Appends ", 'text'" and empties the text. */
static void append_value(struct buf *text, struct buf *sql) {
    buf_append_text(sql, ", ");
    mysql_append_quoted(buf_text(text), '\'', sql);
    buf_reset(text);
}

static void append_names(const struct mysql_column *const *columns, size_t count, struct buf *text) {
    for (size_t i = 0; i < count; i++)
        buf_appendf(text, "%s%s", i > 0 ? ", " : "", columns[i]->name.text);
}

static void append_listed(const struct mysql_plan *plan, size_t no, struct buf *text) {
    const struct mysql_column *column = NULL;
    for (size_t i = 0; (column = mysql_plan_column(plan, no, i)) != NULL; i++)
        buf_appendf(text, "%s%s", i > 0 ? ", " : "", column->name.text);
    buf_append_text(text, mysql_plan_has_all_columns(plan, no)     ? "any column"
                          : mysql_plan_column(plan, no, 0) != NULL ? " and keys"
                                                                   : "keys");
}

static void append_protects(const struct mysql_plan *plan, size_t no, struct buf *text) {
    const struct mysql_node *node = &plan->nodes[no];
    const char *parent = plan->nodes[node->parent].table->name.text;
    if (node->role == MYSQL_CASCADE) {
        buf_appendf(text, "%s%s%s %s cascade to %s", node->deletes ? "DELETE" : "",
                    node->deletes && node->updates ? ", " : "", node->updates ? "UPDATE of keys" : "",
                    node->parent_key.size > 0 ? "that would" : "of any row during any run, which could", parent);
        return;
    }
    buf_append_text(text, no > 0 ? "INSERT, DELETE, UPDATE of " : "DELETE, UPDATE of ");
    append_listed(plan, no, text);
    if (no == 0)
        return;
    buf_append_text(text, " (");
    append_names(node->key.parts, node->key.size, text);
    buf_appendf(text, " = %s.", parent);
    append_names(node->parent_key.parts, node->parent_key.size, text);
    buf_append_byte(text, ')');
}

/* As two JSON arrays: the node's key, the keys of further nodes and the guarded columns; and the kinds of those keys.
 */
static void list_columns(const struct mysql_plan *plan, size_t no, bool has_cascades, struct buf *names_text,
                         struct buf *kinds_text) {
    json_t *names = json_build_array(), *kinds = json_build_array();
    for (size_t other = no; other < plan->node_count; other++) {
        const struct mysql_node *node = &plan->nodes[other];
        const struct mysql_key *key = other == no ? &node->key : &node->parent_key;
        bool is_listed = other == no || (node->parent == no && (has_cascades || node->role != MYSQL_CASCADE));
        for (size_t i = 0; is_listed && i < key->size; i++) {
            json_build_add_text(names, key->parts[i]->name.text);
            json_build_add_text(kinds, key->parts[i]->kind.text);
        }
    }
    const struct mysql_column *column = NULL;
    for (size_t i = 0; (column = mysql_plan_column(plan, no, i)) != NULL; i++)
        json_build_add_text(names, column->name.text);
    const struct mysql_key *primary = &plan->nodes[no].table->primary_key;
    for (size_t i = 0; no > 0 && mysql_plan_column(plan, no, 0) != NULL && i < primary->size; i++)
        json_build_add_text(names, primary->parts[i]->name.text);
    json_build_finish(names, names_text);
    json_build_finish(kinds, kinds_text);
}

static void append_columns(const struct mysql_plan *plan, size_t no, struct buf *sql) {
    struct buf names = BUF_INIT, kinds = BUF_INIT;
    list_columns(plan, no, true, &names, &kinds);
    append_value(&names, sql);
    append_value(&kinds, sql);
    buf_release(&names);
    buf_release(&kinds);
}

/* Foreign keys do not affect the digest, so a later attempt compares with an earlier one across their changes. */
static void add_rule(struct buf *script, const struct mysql_plan *plan, size_t no) {
    struct buf text = BUF_INIT, kinds = BUF_INIT;
    buf_append_text(script, "CALL lease_guard.add_node_rule(");
    mysql_triggers_append_key(plan, plan->database, script);
    buf_appendf(script, ", %zu, %d", no, mysql_triggers_count(plan, plan->nodes[no].table));
    if (mysql_plan_has_all_columns(plan, no)) {
        buf_append_text(script, ", NULL");
    } else {
        list_columns(plan, no, false, &text, &kinds);
        append_value(&text, script);
    }
    mysql_cascades_append_closed(plan, no, &text);
    append_value(&text, script);
    mysql_script_add(script, ")");
    buf_release(&text);
    buf_release(&kinds);
}

static void append_fragments(const struct mysql_node *node, size_t no, struct buf *sql) {
    struct buf text = BUF_INIT;
    char row[24], parent_row[24];
    bool is_root = node->role == MYSQL_ROOT;
    snprintf(row, sizeof row, "t%zu", no);
    snprintf(parent_row, sizeof parent_row, "t%zu", node->parent);
    if (!is_root && node->parent_key.size == 0) {
        buf_append_text(sql, ", NULL, 'false'");
        return;
    }
    if (node->key_source == no || node->role == MYSQL_CASCADE) {
        mysql_key_append_canonical(is_root ? &node->key : &node->parent_key, node->key_source,
                                   is_root ? NULL : parent_row, &text);
        append_value(&text, sql);
    } else {
        buf_append_text(sql, ", NULL");
    }
    mysql_key_append_match(&node->key, row, is_root ? NULL : &node->parent_key, parent_row, &text);
    append_value(&text, sql);
    buf_release(&text);
}

/* The values of MYSQL_NODE_COLUMNS, which are also the arguments of add_node. */
static void append_node(const struct mysql_plan *plan, size_t no, const char *definition, struct buf *sql) {
    const struct mysql_node *node = &plan->nodes[no];
    struct buf text = BUF_INIT;
    mysql_triggers_append_key(plan, plan->database, sql);
    buf_appendf(sql, ", %zu, ", no);
    if (no > 0)
        buf_appendf(sql, "%zu", node->parent);
    buf_appendf(sql, "%s, '%s', ", no > 0 ? "" : "NULL", role_names[node->role]);
    mysql_append_schema(plan->database, node->table->schema.text, sql);
    buf_append_text(&text, node->table->name.text);
    append_value(&text, sql);
    buf_append_text(&text, node->foreign_key != NULL ? node->foreign_key : "");
    append_value(&text, sql);
    append_protects(plan, no, &text);
    append_value(&text, sql);
    mysql_triggers_append_stem(plan, node->table, definition, &text);
    append_value(&text, sql);
    buf_appendf(sql, ", %d", node->is_owned);
    append_columns(plan, no, sql);
    buf_appendf(sql, ", %zu", node->key.size);
    append_fragments(node, no, sql);
    buf_release(&text);
}

void mysql_script_append_nodes(const struct mysql_plan *plan, struct buf *sql) {
    for (size_t no = 0; no < plan->node_count; no++) {
        buf_append_text(sql, no > 0 ? "\nUNION ALL SELECT " : "SELECT ");
        append_node(plan, no, "", sql);
    }
}

/* ---- a guard ---- */

static unsigned long checksum(const struct buf *text) {
    return crc32(0, (const Bytef *)buf_text(text), (uInt)text->size);
}

void mysql_script_definition(const struct mysql_plan *plan, char ret_definition[MYSQL_DEFINITION_SIZE]) {
    struct buf text = BUF_INIT;
    mysql_script_append_nodes(plan, &text);
    mysql_triggers_add(&text, plan, "", "");
    for (size_t no = 0; no < plan->node_count; no++)
        add_rule(&text, plan, no);
    snprintf(ret_definition, MYSQL_DEFINITION_SIZE, "%08lx", checksum(&text));
    buf_release(&text);
}

/* A trigger in another database names the guard's, so such a script suits only that one. */
static void add_beginning(struct buf *script, const struct mysql_plan *plan, const char *annex) {
    const struct mysql_table *root = plan->nodes[0].table;
    bool is_spread = false;
    for (size_t i = 0; i < plan->table_count; i++)
        is_spread |= strcmp(plan->tables[i].schema.text, root->schema.text) != 0;
    for (size_t i = 0; i < plan->table_count; i++)
        mysql_script_try_reading(script, plan->database, &plan->tables[i]);
    if (is_spread && plan->database[0] != '\0') {
        buf_append_text(script, "CALL lease_guard.refuse(IF(HEX(DATABASE()) = HEX(");
        mysql_append_quoted(plan->database, '\'', script);
        mysql_script_add(script, "), NULL, 'this guard spans databases: print its script from the one that runs it'))");
    }
    buf_append_text(script, "CALL lease_guard.begin_guard(");
    mysql_triggers_append_key(plan, plan->database, script);
    buf_append_text(script, ", ");
    mysql_append_schema(plan->database, root->schema.text, script);
    buf_append_text(script, ", ");
    mysql_append_quoted(root->name.text, '\'', script);
    mysql_script_add(script, ", '%s')", annex);
}

void mysql_script_add_guard(struct buf *script, const struct mysql_plan *plan, const char *annex,
                            const struct buf *drops) {
    char definition[MYSQL_DEFINITION_SIZE];
    struct buf id = BUF_INIT;
    mysql_script_definition(plan, definition);
    add_beginning(script, plan, annex);
    buf_append(script, buf_text(drops), drops->size);
    mysql_triggers_add(script, plan, definition, annex);
    for (size_t no = 0; no < plan->node_count; no++) {
        buf_append_text(script, "CALL lease_guard.add_node(");
        append_node(plan, no, definition, script);
        mysql_script_add(script, ")");
        add_rule(script, plan, no);
    }
    buf_append_text(script, "CALL lease_guard.complete_guard(");
    mysql_triggers_append_key(plan, plan->database, script);
    buf_appendf(script, ", '%s'", definition);
    mysql_key_append_id(&plan->nodes[0].key, "t0", &id);
    append_value(&id, script);
    mysql_script_add(script, ")");
    buf_release(&id);
}

static void append_frame(const char *body, const char *title, unsigned long sum, struct buf *text) {
    buf_appendf(text,
                "-- liquibase formatted sql\n"
                "-- changeset leasehold:%s-%08lx endDelimiter:// runInTransaction:false stripComments:false\n"
                "-- ignoreLines:1\n"
                "DELIMITER //\n"
                "%s-- ignoreLines:1\n"
                "DELIMITER ;\n",
                title, sum, body);
}

void mysql_script_append_frame(const char *body, const char *title, struct buf *text) {
    append_frame(body, title, crc32(0, (const Bytef *)body, (uInt)strlen(body)), text);
}

void mysql_script_print(const struct buf *script, const char *title, FILE *out) {
    struct buf body = BUF_INIT, text = BUF_INIT;
    for (size_t at = 0; at < script->size; at += strlen(script->data + at) + 1)
        buf_appendf(&body, "%s\n//\n", script->data + at);
    append_frame(buf_text(&body), title, checksum(script), &text);
    fputs(buf_text(&text), out);
    buf_release(&body);
    buf_release(&text);
}

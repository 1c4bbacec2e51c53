/* Writes triggers; see mysql_triggers.h. With no pin in its slot, an edited row costs one locking read. */
#include "coordinator/cli/guard/mysql_triggers.h"

#include "coordinator/cli/guard/mysql_keys.h"

#include <string.h>

enum { BULK_LOOKUPS = 500 }; /* by then it holds a tenth of the slots anyway */

enum event { EVENT_INSERT, EVENT_UPDATE, EVENT_DELETE, EVENT_COUNT };

static const char *const event_names[] = {"insert", "update", "delete"};

/* The handler keeps the application working when a column was renamed or dropped (1054), or when the table was copied
 * to a server without lease_guard (1049, 1146, 1305) or by a login that may not use it (1142, 1370).
 * The variable that could not be computed is then NULL. */
static const char declarations[] =
    "  DECLARE v_old, v_new, v_fences mediumblob;\n"
    "  DECLARE v_no, v_is_same int;\n"
    "  DECLARE CONTINUE HANDLER FOR 1049, 1054, 1142, 1146, 1305, 1370, NOT FOUND BEGIN END;\n";

void mysql_triggers_append_stem(const struct mysql_plan *plan, const struct mysql_table *table, const char *definition,
                                struct buf *text) {
    buf_appendf(text, "lease_guard_%s_%s_%td_", plan->type, definition, table - plan->tables);
}

/* In a trigger, the current database is the table's. So a copy under another name meets none of the original's pins. */
void mysql_triggers_append_key(const struct mysql_plan *plan, const char *database, struct buf *sql) {
    buf_appendf(sql, "CONCAT('%s@', LEFT(SHA2(", plan->type);
    mysql_append_schema(database, plan->nodes[0].table->schema.text, sql);
    buf_append_text(sql, ", 256), 16))");
}

/* A row with a NULL in its key belongs to no parent, and gets the key ''. */
static void append_key(const struct mysql_node *node, const char *variable, const char *row, struct buf *sql) {
    buf_appendf(sql, "  SET %s = COALESCE(", variable);
    mysql_key_append_canonical(&node->key, node->key_source, row, sql);
    buf_append_text(sql, ", '');\n");
}

/* No pin has the key '', so it needs a slot only to meet a pin of the whole table. NULL has slot 4096. */
static void append_lookup(const struct mysql_node *node, const char *variable, struct buf *sql) {
    buf_appendf(
        sql,
        "  SET v_no = IF(%s = '', %d, COALESCE(CRC32(%s) %% 4096, 4096));\n"
        "  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */\n"
        "  SELECT fences INTO v_fences FROM lease_guard.slot WHERE type = v_type AND no = v_no LOCK IN SHARE MODE;\n"
        "  IF v_fences <> '' THEN CALL lease_guard.meet(v_type, v_fences, %s, %s); END IF;\n",
        variable, node->is_owned ? 0 : -1, variable, variable, node->is_owned ? "true" : "false");
}

/* A lookup costs twenty times as much as an edit in bulk. So once a statement has made BULK_LOOKUPS, it locks all
 * slots, and if they list no pin its further rows skip the trigger. A statement is known by the microsecond of its
 * start, unless the session has set its clock to a whole second. */
static void append_bulk_lock(const struct mysql_plan *plan, const char *mark, struct buf *sql) {
    const char *type = plan->type;
    buf_appendf(sql,
                "  IF NOT @`lease_guard_start_%s` <=> @@timestamp THEN\n"
                "    SET @`lease_guard_start_%s` = @@timestamp, @`lease_guard_rows_%s` = 1;\n"
                "  ELSE\n"
                "    SET @`lease_guard_rows_%s` = @`lease_guard_rows_%s` + 1;\n"
                "    IF @`lease_guard_rows_%s` = %d AND @@timestamp <> FLOOR(@@timestamp) THEN\n"
                "      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */\n"
                "      SELECT IF(MAX(LENGTH(fences)) = 0, %s, NULL) INTO @`lease_guard_open_%s`\n"
                "        FROM lease_guard.slot WHERE type = v_type AND no < 4096 LOCK IN SHARE MODE;\n"
                "    END IF;\n"
                "  END IF;\n",
                type, type, type, type, type, type, BULK_LOOKUPS, mark, type);
}

/* Equality alone would let a collation hide a change of case; the bytes alone would round floats. */
static void append_is_same(const struct mysql_column *column, struct buf *sql) {
    bool is_timestamp = strcmp(column->kind.text, "timestamp") == 0;
    const char *before = is_timestamp ? "UNIX_TIMESTAMP(" : "CAST(", *after = is_timestamp ? ")" : " AS BINARY)";
    struct buf name = BUF_INIT;
    mysql_append_quoted(column->name.text, '`', &name);
    buf_appendf(sql, "\n    AND OLD.%s <=> NEW.%s AND %sOLD.%s%s <=> %sNEW.%s%s", name.data, name.data, before,
                name.data, after, before, name.data, after);
    buf_release(&name);
}

static bool is_in_key(const struct mysql_key *key, const struct mysql_column *column) {
    for (size_t i = 0; i < key->size; i++)
        if (key->parts[i] == column)
            return true;
    return false;
}

static void append_root_is_same(const struct mysql_plan *plan, struct buf *sql) {
    const struct mysql_node *root = &plan->nodes[0];
    buf_append_text(sql, "  SET v_is_same = true");
    for (size_t i = 0; i < plan->column_count; i++)
        append_is_same(plan->columns[i], sql);
    for (size_t i = 0; i < root->table->column_count; i++) {
        const struct mysql_column *column = &root->table->columns[i];
        bool is_key = is_in_key(&root->key, column);
        for (size_t no = 1; no < plan->node_count; no++)
            is_key |= is_in_key(&plan->nodes[no].parent_key, column) && plan->nodes[no].parent == 0;
        if (is_key)
            append_is_same(column, sql);
    }
    buf_append_text(sql, ";\n");
}

/* Any update of a related row counts, because a trigger cannot compare the columns that are added later. */
static void append_node(const struct mysql_plan *plan, const struct mysql_node *node, enum event event,
                        const char *mark, struct buf *sql) {
    bool compares = event == EVENT_UPDATE && node->role == MYSQL_ROOT;
    if (compares) {
        append_root_is_same(plan, sql);
        buf_append_text(sql, "  IF v_is_same IS NOT TRUE THEN\n");
    }
    if (event != EVENT_INSERT) {
        append_key(node, "v_old", "OLD", sql);
        append_lookup(node, "v_old", sql);
    }
    if (event != EVENT_DELETE) {
        append_key(node, "v_new", "NEW", sql);
        buf_append_text(sql, event == EVENT_UPDATE ? "  IF v_new <> v_old THEN\n" : "");
        append_lookup(node, "v_new", sql);
        buf_append_text(sql, event == EVENT_UPDATE ? "  END IF;\n" : "");
    }
    append_bulk_lock(plan, mark, sql);
    buf_append_text(sql, compares ? "  END IF;\n" : "");
}

/* AFTER triggers see the values that other triggers have set. */
static void add_trigger(struct buf *script, const struct mysql_plan *plan, const struct mysql_table *table,
                        const char *definition, enum event event) {
    struct buf name = BUF_INIT, mark = BUF_INIT; /* one statement can meet several databases' guards of a type */
    buf_append_text(&mark, "CAST(CONCAT(@@timestamp, '/', ");
    mysql_append_schema(table->schema.text, plan->nodes[0].table->schema.text, &mark);
    buf_append_text(&mark, ") AS BINARY)");
    mysql_triggers_append_stem(plan, table, definition, &name);
    buf_append_text(&name, event_names[event]);
    buf_append_text(script, "DROP TRIGGER IF EXISTS ");
    mysql_append_name(plan->database, table->schema.text, name.data, script);
    buf_append_byte(script, '\0');
    buf_append_text(script, "CREATE TRIGGER ");
    mysql_append_name(plan->database, table->schema.text, name.data, script);
    buf_appendf(script, " AFTER %s ON ", event_names[event]);
    mysql_append_name(plan->database, table->schema.text, table->name.text, script);
    buf_appendf(script, " FOR EACH ROW\nBEGIN IF NOT @`lease_guard_open_%s` <=> %s THEN BEGIN\n", plan->type,
                mark.data);
    buf_append_text(script, "  DECLARE v_type varbinary(64) DEFAULT ");
    mysql_triggers_append_key(plan, table->schema.text, script);
    buf_appendf(script, ";\n%s", declarations);
    for (size_t no = 0; no < plan->node_count; no++)
        if (plan->nodes[no].table == table)
            append_node(plan, &plan->nodes[no], event, mark.data, script);
    buf_append_text(script, "END; END IF; END");
    buf_append_byte(script, '\0');
    buf_release(&name);
    buf_release(&mark);
}

void mysql_triggers_add(struct buf *script, const struct mysql_plan *plan, const char *definition) {
    for (size_t i = 0; i < plan->table_count; i++)
        for (enum event event = EVENT_INSERT; event < EVENT_COUNT; event++)
            add_trigger(script, plan, &plan->tables[i], definition, event);
}

/* Writes triggers; see mysql_triggers.h. With no pin in its slot, an edited row costs one locking read. */
#include "coordinator/cli/guard/mysql/mysql_triggers.h"

#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"

#include <string.h>

enum {
    BULK_LOOKUPS = 500, /* by then it holds a tenth of the slots, so most pins wait for it anyway */
    BULK_SKIP_US = 500, /* a hundred rows or more */
};

enum event { EVENT_INSERT, EVENT_UPDATE, EVENT_DELETE, EVENT_COUNT };

static const char *const event_names[] = {"insert", "update", "delete"};

/* While a trigger looks for pins, its handlers keep the application working when a column was renamed or dropped
 * (1054), or when the table was copied to a server without the annex (1049, 1146) or by a login that may not read it
 * (1142); no pin passes the guard's probe then. The variable that could not be computed is NULL. */
static const char declarations[] =
    "  DECLARE v_old, v_new, v_fences, v_met mediumblob;\n"
    "  DECLARE v_no, v_is_same int;\n"
    "  BEGIN DECLARE CONTINUE HANDLER FOR 1049, 1054, 1142, 1146, NOT FOUND BEGIN END;\n";

/* What the statements of one trigger have in common. */
struct trigger {
    const struct mysql_plan *plan;
    const char *annex;
    enum event event;
    const char *mark; /* the expression for the statement's start; see append_bulk_lock */
};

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

/* A row with a NULL in its key belongs to no parent, and gets the key ''. NULL stands for any row. */
static void append_key(const struct mysql_node *node, const char *variable, const char *row, struct buf *sql) {
    if (node->role == MYSQL_CASCADE && node->parent_key.size == 0) {
        buf_appendf(sql, "  SET %s = NULL;\n", variable);
        return;
    }
    buf_appendf(sql, "  SET %s = COALESCE(", variable);
    mysql_key_append_canonical(&node->key, node->key_source, row, sql);
    buf_append_text(sql, ", '');\n");
}

/* No pin has the key '', so it needs a slot only to meet a pin of the whole table. NULL has slot 4096. The row's name
 * is a statement of its own, which a renamed column may fail. sql/mysql/triggers/meet.sql has the form of v_met,
 * and the reason for the LIMIT. */
static void append_lookup(const struct trigger *trigger, const struct mysql_node *node, const char *variable,
                          const char *row, struct buf *sql) {
    buf_appendf(
        sql,
        "  SET v_no = IF(%s = '', %d, COALESCE(CRC32(%s) %% 4096, 4096));\n"
        "  /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */\n"
        "  SELECT fences INTO v_fences FROM lease_guard.slot%s\n"
        "   WHERE type = v_type AND no = v_no LIMIT 1 LOCK IN SHARE MODE;\n"
        "  IF v_fences <> '' THEN\n"
        "    SET v_met = CONCAT_WS('', v_met, v_fences, '|', LEFT(SHA2(CONCAT(v_type, '/', COALESCE(%s, '?')), 256), "
        "32), '|'),\n"
        "        v_fences = '%s';\n",
        variable, node->is_owned ? 0 : -1, variable, trigger->annex, variable, node->is_owned ? "*" : "");
    if (node->is_owned && node->key_source == 0) {
        buf_append_text(sql, "    SET v_fences = NULLIF(CAST(");
        mysql_key_append_id(&node->key, row, sql);
        buf_append_text(sql, " AS BINARY), '');\n");
    }
    buf_append_text(sql,
                    "    SET v_met = CONCAT(v_met, HEX(COALESCE(v_fences, '*')), ';'), v_fences = NULL;\n  END IF;\n");
}

/* A lookup costs twenty times as much as an edit in bulk. So once a statement has made BULK_LOOKUPS, it locks slot
 * 4096, which every pin must enter, and if that lists no pin its further rows skip the trigger. A statement is known by
 * the microsecond of its start. A session can freeze that clock, so the slot is read again after BULK_SKIP_US of real
 * time, and no row is skipped at a whole second. */
static void append_bulk_lock(const struct trigger *trigger, struct buf *sql) {
    const char *type = trigger->plan->type;
    buf_appendf(sql,
                "  IF NOT @`lease_guard_start_%s` <=> @@timestamp THEN\n"
                "    SET @`lease_guard_start_%s` = @@timestamp, @`lease_guard_rows_%s` = 1;\n"
                "  ELSE\n"
                "    SET @`lease_guard_rows_%s` = @`lease_guard_rows_%s` + 1;\n"
                "    IF @`lease_guard_rows_%s` = %d AND @@timestamp <> FLOOR(@@timestamp) THEN\n"
                "      SET @`lease_guard_read_%s` = SYSDATE(6);\n"
                "      /*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */\n"
                "      SELECT IF(MAX(LENGTH(fences)) = 0, %s, NULL) INTO @`lease_guard_open_%s`\n"
                "        FROM lease_guard.slot%s WHERE type = v_type AND no = 4096 LIMIT 1 LOCK IN SHARE MODE;\n"
                "      SET @`lease_guard_rows_%s` = %d - (@`lease_guard_open_%s` IS NOT NULL);\n"
                "    END IF;\n"
                "  END IF;\n",
                type, type, type, type, type, type, BULK_LOOKUPS, type, trigger->mark, type, trigger->annex, type,
                BULK_LOOKUPS, type);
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

static bool fires(const struct mysql_plan *plan, size_t no, const struct mysql_table *table, enum event event) {
    const struct mysql_node *node = &plan->nodes[no];
    if (node->table != table || node->role != MYSQL_CASCADE)
        return node->table == table;
    bool updates = node->updates;
    for (size_t other = no + 1; other < plan->node_count; other++)
        updates |= plan->nodes[other].parent == no && plan->nodes[other].parent_key.size > 0;
    return node->key_source == no && (event == EVENT_DELETE ? node->deletes : event == EVENT_UPDATE && updates);
}

static bool has_trigger(const struct mysql_plan *plan, const struct mysql_table *table, enum event event) {
    for (size_t no = 0; no < plan->node_count; no++)
        if (fires(plan, no, table, event))
            return true;
    return false;
}

int mysql_triggers_count(const struct mysql_plan *plan, const struct mysql_table *table) {
    int count = 0;
    for (enum event event = EVENT_INSERT; event < EVENT_COUNT; event++)
        count += has_trigger(plan, table, event);
    return count;
}

/* Without a list of columns any update counts, because a trigger cannot compare those that are added later. */
static void append_node(const struct trigger *trigger, size_t no, struct buf *sql) {
    const struct mysql_plan *plan = trigger->plan;
    enum event event = trigger->event;
    const struct mysql_node *node = &plan->nodes[no];
    bool compares = event == EVENT_UPDATE && !mysql_plan_has_all_columns(plan, no);
    if (compares) {
        buf_append_text(sql, "  SET v_is_same = true");
        for (size_t i = 0; i < node->table->column_count; i++)
            if (mysql_plan_guards(plan, no, &node->table->columns[i]))
                append_is_same(&node->table->columns[i], sql);
        buf_append_text(sql, ";\n  IF v_is_same IS NOT TRUE THEN\n");
    }
    if (event != EVENT_INSERT) {
        append_key(node, "v_old", "OLD", sql);
        append_lookup(trigger, node, "v_old", "OLD", sql);
    }
    if (event != EVENT_DELETE && node->role != MYSQL_CASCADE) {
        append_key(node, "v_new", "NEW", sql);
        buf_append_text(sql, event == EVENT_UPDATE ? "  IF v_new <> v_old THEN\n" : "");
        append_lookup(trigger, node, "v_new", "NEW", sql);
        buf_append_text(sql, event == EVENT_UPDATE ? "  END IF;\n" : "");
    }
    append_bulk_lock(trigger, sql);
    buf_append_text(sql, compares ? "  END IF;\n" : "");
}

/* AFTER triggers see the values that other triggers have set. */
static void add_trigger(struct buf *script, const struct mysql_plan *plan, const struct mysql_table *table,
                        const char *definition, const char *annex, enum event event) {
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
    buf_appendf(script,
                " FOR EACH ROW\nBEGIN IF (@`lease_guard_open_%s` = %s\n"
                "    AND TIMESTAMPDIFF(MICROSECOND, @`lease_guard_read_%s`, SYSDATE(6)) BETWEEN 0 AND %d)\n"
                "    IS NOT TRUE THEN BEGIN\n",
                plan->type, mark.data, plan->type, BULK_SKIP_US);
    buf_append_text(script, "  DECLARE v_type varbinary(64) DEFAULT ");
    mysql_triggers_append_key(plan, table->schema.text, script);
    buf_appendf(script, ";\n%s", declarations);
    const char *reset = ""; /* a value that cannot be computed must not be the previous node's */
    for (size_t no = 0; no < plan->node_count; no++) {
        if (!fires(plan, no, table, event))
            continue;
        buf_append_text(script, reset);
        append_node(&(struct trigger){plan, annex, event, mark.data}, no, script);
        reset = "  SET v_old = NULL, v_new = NULL, v_is_same = NULL;\n";
    }
    buf_append_text(script, "END;\n");
    mysql_script_append_part("triggers/meet.sql", annex, script);
    buf_append_text(script, "END; END IF; END");
    buf_append_byte(script, '\0');
    buf_release(&name);
    buf_release(&mark);
}

void mysql_triggers_add(struct buf *script, const struct mysql_plan *plan, const char *definition, const char *annex) {
    for (size_t i = 0; i < plan->table_count; i++)
        for (enum event event = EVENT_INSERT; event < EVENT_COUNT; event++)
            if (has_trigger(plan, &plan->tables[i], event))
                add_trigger(script, plan, &plan->tables[i], definition, annex, event);
}

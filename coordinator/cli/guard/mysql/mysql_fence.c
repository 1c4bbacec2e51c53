/* Writes the triggers of a fenced table; see mysql_fence.h and sql/mysql/guard/fenced.sql. */
#include "coordinator/cli/guard/mysql/mysql_fence.h"

#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/guard/mysql/mysql_session.h"

#include <string.h>
#include <zlib.h>

enum { CHECKSUM_SIZE = 9, STEM_SIZE = 32 };
enum { TRIGGER_REVISION = 1 }; /* raise it with each release that changes their text, so that they are replaced */

struct fence {
    struct mysql_session session;
    struct mysql_table table;
    const char *column;           /* NULL while it is removed */
    char checksum[CHECKSUM_SIZE]; /* of the names and the annex; a trigger's name is unique in its database */
    char stem[STEM_SIZE];         /* the triggers' name without the event; empty while it is removed */
};

/* $1 is the schema, $2 the table, $3 the column and $4 the stem. */
static bool count(struct fence *fence, const char *sql, long *ret_count) {
    const char *const parameters[] = {fence->table.schema.text, fence->table.name.text, fence->column, fence->stem};
    return app_db_query(fence->session.db, sql, parameters, 4, &(struct app_reader){mysql_keep_number, ret_count},
                        &fence->session.error);
}

static bool open_fence(struct fence *fence) {
    return mysql_session_open(&fence->session) &&
           mysql_plan_name_table(fence->session.cli->arguments.words[0], fence->session.database.text, &fence->table,
                                 &fence->session.error);
}

static void name_triggers(struct fence *fence) {
    const char *table = fence->table.name.text, *column = fence->column != NULL ? fence->column : "";
    uLong sum =
        crc32(crc32(0, (const Bytef *)table, (uInt)strlen(table) + 1), (const Bytef *)column, (uInt)strlen(column));
    sum = crc32(sum, (const Bytef *)fence->session.annex.text, (uInt)strlen(fence->session.annex.text));
    sum += TRIGGER_REVISION;
    snprintf(fence->checksum, sizeof fence->checksum, "%08lx", sum);
    if (fence->column != NULL)
        snprintf(fence->stem, sizeof fence->stem, "lease_guard_%s_fence_", fence->checksum);
}

/* With `is_on_table`, the table's fence triggers other than the stem's; without, the stem's on other tables. */
static bool find_drops(struct fence *fence, bool is_on_table, struct buf *script) {
    const char *const parameters[] = {fence->table.schema.text, fence->table.name.text, fence->stem,
                                      is_on_table ? "1" : "0"};
    return mysql_session_find_drops(&fence->session, mysql_embedded("queries/fence_triggers.sql"), parameters, 4,
                                    script);
}

/* The schema and the name, as two values. */
static void append_table(const struct fence *fence, struct buf *sql) {
    mysql_append_schema(fence->session.database.text, fence->table.schema.text, sql);
    buf_append_text(sql, ", ");
    mysql_append_quoted(fence->table.name.text, '\'', sql);
}

/* ---- adding ---- */

static bool find_column(struct fence *fence) {
    struct error *error = &fence->session.error;
    const struct mysql_column *column = NULL;
    long is_bigint = 0;
    fence->column = guard_sql_fence_column(&fence->session.cli->arguments);
    if (!mysql_table_read(fence->session.db, &fence->table, error) ||
        !count(fence,
               "SELECT COUNT(*) FROM information_schema.columns "
               "WHERE table_schema = $1 AND table_name = $2 AND column_name = $3 AND data_type = 'bigint'",
               &is_bigint))
        return false;
    if (!is_bigint)
        return error_set(error, ERROR_REJECT, "LE020", "%s has no bigint column %s; a fence needs 53 bits, so add one",
                         fence->table.name.text, fence->column);
    if (!mysql_table_find_column(&fence->table, fence->column, &column, error))
        return false;
    fence->column = column->name.text;
    return true;
}

/* An upsert that updates a row shows its fence only to a BEFORE INSERT trigger. The AFTER triggers see the value that
 * other triggers have set. */
static const struct trigger {
    const char *name, *moment;
} upsert = {"upsert", "BEFORE insert"}, insert = {"insert", "AFTER insert"}, update = {"update", "AFTER update"};

/* A check costs twenty times as much as a row in bulk, and its locks last until the commit. So further rows of the
 * statement skip it. A statement is known by the microsecond of its start. A session can freeze that clock, so a check
 * is remembered for only 2 ms of real time, and not at all at a whole second. */
static void append_condition(const struct trigger *trigger, const char *column, struct buf *sql) {
    if (trigger == &upsert)
        buf_appendf(sql, "IF NEW.%s IS NULL THEN SET @lease_guard_fence = NULL; ELSE", column);
    if (trigger == &insert) /* the row has just passed the other trigger */
        buf_appendf(sql, "IF (@lease_guard_fence = NEW.%s) IS NOT TRUE\n", column);
    else
        buf_appendf(sql,
                    "IF (@lease_guard_fence = NEW.%s AND @lease_guard_began = @@timestamp\n"
                    "    AND TIMESTAMPDIFF(MICROSECOND, @lease_guard_checked, SYSDATE(6)) BETWEEN 0 AND 2000)\n"
                    "    IS NOT TRUE\n",
                    column);
    if (trigger == &update)
        buf_appendf(sql, "    AND NOT OLD.%s <=> NEW.%s\n", column, column);
    buf_appendf(sql,
                "    AND NOT @lease_guard_restoring <=> 1\n"
                "    AND (@lease_guard_test_kit = 1 AND NEW.%s > 0) IS NOT TRUE THEN", /* the kits pin nothing */
                column);
}

static void add_trigger(const struct fence *fence, const struct trigger *trigger, struct buf *script) {
    const char *database = fence->session.database.text, *schema = fence->table.schema.text;
    struct buf name = BUF_INIT, column = BUF_INIT;
    buf_appendf(&name, "%s%s", fence->stem, trigger->name);
    mysql_append_quoted(fence->column, '`', &column);
    if (mysql_session_replaces_triggers(&fence->session)) {
        buf_append_text(script, "DROP TRIGGER IF EXISTS ");
        mysql_append_name(database, schema, name.data, script);
        mysql_script_end_statement(script);
    }
    buf_append_text(script, "CREATE TRIGGER IF NOT EXISTS ");
    mysql_append_name(database, schema, name.data, script);
    buf_appendf(script, " %s ON ", trigger->moment);
    mysql_append_name(database, schema, fence->table.name.text, script);
    buf_append_text(script, " FOR EACH ROW\nBEGIN ");
    append_condition(trigger, column.data, script);
    buf_appendf(script, " BEGIN\nDECLARE v_fence bigint DEFAULT NEW.%s;\n", column.data);
    mysql_script_append_part("triggers/fence.sql", fence->session.annex.text, script);
    buf_append_text(script,
                    "SET @lease_guard_fence = v_fence, @lease_guard_began = NULLIF(@@timestamp, FLOOR(@@timestamp)),\n"
                    "    @lease_guard_checked = SYSDATE(6);\n"
                    "END; END IF; END");
    mysql_script_end_statement(script);
    buf_release(&name);
    buf_release(&column);
}

/* Former triggers go last, so that the table is never open. */
static bool add_fence(struct fence *fence) {
    struct buf steps = BUF_INIT;
    mysql_script_try_reading(&steps, fence->session.database.text, &fence->table);
    buf_append_text(&steps, "CALL lease_guard.add_fenced_table(");
    append_table(fence, &steps);
    buf_append_text(&steps, ", ");
    mysql_append_quoted(fence->column, '\'', &steps);
    mysql_script_add(&steps, ", '%s', '%s')", fence->stem, fence->session.annex.text);
    bool is_ok = find_drops(fence, false, &steps);
    add_trigger(fence, &upsert, &steps);
    add_trigger(fence, &insert, &steps);
    add_trigger(fence, &update, &steps);
    buf_append_text(&steps, "CALL lease_guard.complete_fenced_table(");
    append_table(fence, &steps);
    mysql_script_add(&steps, ", '%s')", fence->stem);
    is_ok = is_ok && find_drops(fence, true, &steps) &&
            mysql_session_deliver(&fence->session, "fence", fence->checksum, &steps);
    buf_release(&steps);
    return is_ok;
}

static bool prove_writes(struct fence *fence) {
    const char *const parameters[] = {fence->table.schema.text, fence->table.name.text, "", "1"};
    struct buf drops = BUF_INIT;
    bool is_ok = mysql_session_find_drops(&fence->session, mysql_embedded("queries/fence_triggers.sql"), parameters, 4,
                                          &drops) &&
                 mysql_session_prove_writes(&fence->session, fence->stem, &drops);
    buf_release(&drops);
    return is_ok;
}

enum cli_exit mysql_fence_add(struct cli *cli) {
    bool prints = arguments_has(&cli->arguments, "print-sql");
    struct fence fence = {.session = {.cli = cli}};
    long is_in_place = 0, is_broken = 0;
    bool is_ok = open_fence(&fence) && find_column(&fence) && mysql_session_mind_replicas(&fence.session) &&
                 mysql_session_choose_annex(&fence.session, "");
    name_triggers(&fence);
    if (is_ok && !prints) /* even DDL that changes nothing waits for the table */
        is_ok = mysql_session_upgrade(&fence.session) &&
                count(&fence, mysql_embedded("queries/fence_in_place.sql"), &is_in_place) &&
                count(&fence, "CALL lease_guard.probe_fenced_table($1, $2, @lease_guard_broken)", &is_broken) &&
                count(&fence, "SELECT @lease_guard_broken", &is_broken);
    fence.session.has_broken_triggers |= is_broken != 0;
    if (is_ok && is_in_place && !mysql_session_replaces_triggers(&fence.session)) /* it may lack its table of keys */
        is_ok = mysql_session_deliver(&fence.session, "fence", fence.checksum, &BUF_INIT);
    else
        is_ok = is_ok && add_fence(&fence) && (prints || prove_writes(&fence));
    if (is_ok && !prints)
        cli_note(cli, GUARD_FENCED_NOTE);
    mysql_table_release(&fence.table);
    return mysql_session_close(&fence.session, is_ok, CLI_YES);
}

struct damage {
    const struct mysql_table *table;
    bool is_found;
};

static void note_damage(void *context, const struct app_row *row) {
    struct damage *damage = context;
    const char *name = row->values[1] + strlen(damage->table->schema.text);
    damage->is_found |= strcmp(name + 1, damage->table->name.text) == 0 && strcmp(row->values[2], "fence_apart") != 0;
}

/* The procedure sees the triggers also if the login does not. */
enum cli_exit mysql_fence_look(struct cli *cli, enum guard_state *ret_state) {
    static const char find[] = "SELECT COUNT(*) FROM lease_guard.fenced_table WHERE table_schema = $1 AND table_name = "
                               "$2 AND column_name = $3";
    struct fence fence = {.session = {.cli = cli}};
    struct damage damage = {.table = &fence.table};
    long is_listed = 0;
    bool is_ok = open_fence(&fence) && find_column(&fence) &&
                 (fence.session.version < MYSQL_FENCED_VERSION || count(&fence, find, &is_listed));
    bool is_current =
        is_listed && mysql_session_is_current(&fence.session) && !mysql_session_replaces_triggers(&fence.session);
    is_ok = is_ok &&
            (!is_current || mysql_session_query(&fence.session, "CALL lease_guard.report_fenced_tables($1, false)",
                                                fence.table.schema.text, &(struct app_reader){note_damage, &damage}));
    *ret_state = !is_listed ? GUARD_ABSENT : is_current && !damage.is_found ? GUARD_IN_PLACE : GUARD_OUTDATED;
    mysql_table_release(&fence.table);
    return mysql_session_close(&fence.session, is_ok, CLI_YES);
}

/* ---- removing ---- */

enum cli_exit mysql_fence_remove(struct cli *cli) {
    struct fence fence = {.session = {.cli = cli}};
    struct buf steps = BUF_INIT;
    long is_listed = 0;
    bool is_ok =
        open_fence(&fence) && find_drops(&fence, true, &steps) &&
        (fence.session.version < MYSQL_FENCED_VERSION ||
         count(&fence, "SELECT COUNT(*) FROM lease_guard.fenced_table WHERE table_schema = $1 AND table_name = $2",
               &is_listed));
    if (is_ok && !is_listed && steps.size == 0)
        is_ok =
            error_set(&fence.session.error, ERROR_REJECT, "LE020", "%s is not a fenced table", fence.table.name.text);
    name_triggers(&fence);
    buf_append_text(&steps, "CALL lease_guard.forget_fenced_table(");
    append_table(&fence, &steps);
    mysql_script_add(&steps, ")");
    is_ok = is_ok && mysql_session_deliver(&fence.session, "unfence", fence.checksum, &steps);
    if (is_ok && !arguments_has(&cli->arguments, "print-sql"))
        cli_note(cli, GUARD_UNFENCED_NOTE);
    buf_release(&steps);
    return mysql_session_close(&fence.session, is_ok, CLI_YES);
}

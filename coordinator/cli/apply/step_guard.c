/* The steps of `leasectl apply` for a guard and for a fenced table. */
#include "coordinator/cli/apply/plan.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_fence.h"
#include "coordinator/cli/guard/mysql/mysql_guard.h"
#include "coordinator/report/embedded.h"

#include <string.h>

/* A query's file is named from the folder of the set-up file. */
static void add_arguments(struct call *call, const struct plan *plan, const struct setup_section *section) {
    const char *path = plan->file.path, *slash = strrchr(path, '/');
    struct buf columns = BUF_INIT, query = BUF_INIT;
    call->command = section->type == SETUP_GUARD ? &command_guard_add : &command_guard_fence;
    if (section->type == SETUP_GUARD)
        call_add_option(call, "type", section->name);
    for (const struct setup_entry *entry = section->entries; entry < section->entries + section->entry_count; entry++) {
        if (setup_entry_is(entry, "columns")) {
            buf_appendf(&columns, "%s%s", columns.size > 0 ? "," : "", entry->value);
        } else if (setup_entry_is(entry, "query")) {
            buf_reset(&query);
            buf_append(&query, path, slash != NULL && entry->value[0] != '/' ? (size_t)(slash - path) + 1 : 0);
            buf_append_text(&query, entry->value);
            call_add_option(call, "query", buf_text(&query));
        } else if (!setup_entry_is(entry, "table") && !setup_entry_is(entry, "leave_open")) {
            call_add_option(call, entry->key, entry->value);
        }
    }
    if (columns.size > 0)
        call_add_option(call, "columns", buf_text(&columns));
    if (arguments_has(&plan->cli->arguments, "replicas-ready"))
        call_add_option(call, "replicas-ready", NULL);
    buf_release(&columns);
    buf_release(&query);
}

static bool run_with(struct plan *plan, struct step *step, const char *option, struct buf *sql) {
    struct call call = {.is_quiet = option != NULL && sql == NULL};
    add_arguments(&call, plan, step->section);
    if (option != NULL)
        call_add_option(&call, option, NULL);
    return call_run(&call, plan, step, setup_section_table(step->section), sql);
}

static bool set_missing(struct step *step) {
    return step_set(step, STEP_MISSING, "triggers on %s", setup_section_table(step->section));
}

/* ---- MySQL and MariaDB ---- */

static bool look_in_mysql(struct plan *plan, struct step *step) {
    struct call call = {.is_quiet = true};
    struct buf extra = BUF_INIT;
    enum guard_state state = GUARD_ABSENT;
    add_arguments(&call, plan, step->section);
    call_add_option(&call, "print-sql", NULL);
    bool is_ok = call_begin(&call, plan, step, setup_section_table(step->section)) &&
                 call_end(&call, step,
                          step->section->type == SETUP_GUARD ? mysql_guard_look(&call.cli, &state, &extra)
                                                             : mysql_fence_look(&call.cli, &state));
    if (is_ok && state == GUARD_WIDER)
        step_set(step, STEP_DIFFERS,
                 "it guards more of %s than the file says. Add that to the file. To stop guarding it instead, run "
                 "'leasectl guard add' with the file's arguments",
                 buf_text(&extra));
    else if (is_ok && state != GUARD_ABSENT)
        step_set(step, state == GUARD_OUTDATED ? STEP_OUTDATED : STEP_IN_PLACE, "%s",
                 state == GUARD_OUTDATED ? "an upgrade, a repair or further tables" : "");
    else if (is_ok)
        set_missing(step);
    buf_release(&extra);
    call_release(&call);
    return is_ok;
}

/* The server would refuse only the triggers, after the guard has been suspended for their replacement. */
static bool make_in_mysql(struct plan *plan, struct step *step) {
    bool is_refused = false;
    if (!step_query(plan, step, embedded_query("apply/triggers_refused_mysql"), NULL,
                    &(struct app_reader){app_db_note_row, &is_refused}))
        return false;
    return is_refused ? step_fail(step, CLI_PERMISSION,
                                  "with binary logging, triggers need SUPER or log_bin_trust_function_creators = 1")
                      : run_with(plan, step, NULL, NULL);
}

/* ---- PostgreSQL ---- */

struct table_facts {
    bool exists, has_triggers, is_owner;
};

static void keep_facts(void *facts, const struct app_row *row) {
    *(struct table_facts *)facts = (struct table_facts){true, *row->values[0] == 't', *row->values[1] == 't'};
}

/* True with `ret_goes_on` if the guard's own tables must tell the rest. */
static bool look_at_table(struct plan *plan, struct step *step, struct table_facts *facts, bool *ret_goes_on) {
    const char *table = setup_section_table(step->section),
               *is_fenced = step->section->type == SETUP_FENCED ? "1" : "0";
    struct buf upgrade = BUF_INIT;
    struct error error;
    bool is_ok =
        step_query(plan, step, embedded_query("apply/table"), (const char *const[]){table, is_fenced, NULL},
                   &(struct app_reader){keep_facts, facts}) &&
        (facts->exists || step_fail(step, CLI_DATA, "there is no table %s; name it as in SQL", table)) &&
        (guard_sql_install(&upgrade, app_db_get_postgresql(plan->db), &error) || step_fail_with(plan, step, &error));
    *ret_goes_on = is_ok && facts->has_triggers && upgrade.size == 0 && facts->is_owner;
    if (is_ok && !facts->has_triggers)
        set_missing(step);
    else if (is_ok && upgrade.size > 0)
        step_set(step, STEP_OUTDATED, "an upgrade of the guard");
    else if (is_ok)
        step_set(step, STEP_IN_PLACE, "%s",
                 facts->is_owner ? "" : "it has triggers; only their owner can compare them");
    buf_release(&upgrade);
    return is_ok;
}

/* Appends a FROM clause with a row if the guard exists and lacks the entry's table: g is the guard, and l the link. */
static void append_lack(const struct setup_section *section, const struct setup_entry *entry, struct buf *sql) {
    bool is_link = entry->value[strlen(entry->value) - 1] == ')';
    buf_appendf(sql, " FROM lease.guarded g JOIN lease.guard_names n ON n.key = g.type,\n  lease.%s(",
                is_link ? "parse_link" : "link");
    guard_sql_literal(sql, entry->value);
    buf_appendf(sql, is_link ? ", '%s') l" : ", NULL, p_role => '%s') l", entry->key);
    buf_appendf(sql, "\n WHERE n.type = '%s' AND g.relation = ", section->name);
    guard_sql_literal(sql, setup_section_table(section));
    buf_append_text(sql,
                    "::regclass AND NOT EXISTS (SELECT FROM lease.guard_member m WHERE m.type = g.type AND m.no > 0\n"
                    "  AND m.role = l.role AND m.relation = coalesce(pg_partition_root(l.relation), l.relation))");
}

static bool is_related(const struct setup_entry *entry) {
    return setup_entry_is(entry, "child") || setup_entry_is(entry, "reference");
}

/* lease.add_guard adds no table to a guard that exists. A live run could commit nothing more, so this waits for its
 * end. */
static void append_additions(const struct setup_section *section, struct buf *script) {
    for (const struct setup_entry *entry = section->entries; entry < section->entries + section->entry_count; entry++) {
        if (!is_related(entry))
            continue;
        buf_appendf(script, "SELECT lease.refuse_in_use(g.relation, lease.runs_over(ARRAY[g.type])), lease.%s\n",
                    entry->value[strlen(entry->value) - 1] == ')' ? "guard_linked(n.name, l)"
                                                                  : "guard_related(n.name, l.relation, l.role)");
        append_lack(section, entry, script);
        buf_append_byte(script, '\0');
    }
}

static bool find_additions(struct plan *plan, struct step *step, struct buf *tables) {
    const struct setup_section *section = step->section;
    struct buf sql = BUF_INIT;
    bool is_ok = true;
    for (size_t i = 0; is_ok && i < section->entry_count; i++) {
        if (!is_related(&section->entries[i]))
            continue;
        buf_reset(&sql);
        buf_append_text(&sql, "SELECT l.relation::text");
        append_lack(section, &section->entries[i], &sql);
        is_ok = step_query(plan, step, buf_text(&sql), NULL, &(struct app_reader){step_list_rows, tables});
    }
    buf_release(&sql);
    return is_ok;
}

/* The table may have only the triggers of another guard, whose child it is. */
static bool compare_guard(struct plan *plan, struct step *step) {
    static const char find[] = "SELECT FROM lease.guarded g JOIN lease.guard_names n ON n.key = g.type "
                               "WHERE n.type = $1 AND g.relation = $2::regclass";
    struct buf tables = BUF_INIT;
    bool exists = false;
    bool is_ok =
        step_query(plan, step, find, (const char *const[]){step->subject, setup_section_table(step->section), NULL},
                   &(struct app_reader){app_db_note_row, &exists}) &&
        find_additions(plan, step, &tables);
    if (is_ok && !exists)
        set_missing(step);
    else if (is_ok && tables.size > 0)
        step_set(step, STEP_OUTDATED, "triggers on %s", buf_text(&tables));
    else if (is_ok && !run_with(plan, step, "dry-run", NULL) && step->code == CLI_DATA)
        step->state = STEP_DIFFERS;
    buf_release(&tables);
    return step->state != STEP_FAILED;
}

static bool look_at_guard(struct plan *plan, struct step *step) {
    struct table_facts facts = {0};
    bool goes_on = false;
    if (plan->dialect == APP_MYSQL)
        return look_in_mysql(plan, step);
    if (!look_at_table(plan, step, &facts, &goes_on) || (goes_on && !compare_guard(plan, step)))
        return false;
    if (step->state != STEP_MISSING || run_with(plan, step, "dry-run", NULL))
        return true;
    return step->code == CLI_PERMISSION && set_missing(step);
}

static bool make_guard(struct plan *plan, struct step *step) {
    if (plan->dialect == APP_MYSQL)
        return make_in_mysql(plan, step);
    struct buf script = BUF_INIT;
    struct error error;
    bool is_ok = true;
    if (step->state == STEP_OUTDATED) {
        is_ok =
            guard_sql_install(&script, app_db_get_postgresql(plan->db), &error) || step_fail_with(plan, step, &error);
        buf_append(&script, "", script.size > 0);
        append_additions(step->section, &script);
    }
    is_ok = is_ok && step_run_script(plan, step, &script) && run_with(plan, step, NULL, NULL);
    buf_release(&script);
    return is_ok;
}

/* MySQL's migration has no guard, which a test database's login could not install. */
static bool print_triggers(struct plan *plan, struct step *step, struct buf *sql) {
    if (plan->dialect == APP_MYSQL && plan->db == NULL)
        return true;
    if (plan->dialect == APP_MYSQL) {
        buf_append_text(sql, "DELIMITER ;\n");
        bool is_printed = run_with(plan, step, "print-sql", sql);
        buf_append_text(sql, "DELIMITER //\n");
        return is_printed;
    }
    struct call call = {0};
    struct buf additions = BUF_INIT;
    struct error error;
    add_arguments(&call, plan, step->section);
    bool is_ok =
        call_begin(&call, plan, step, setup_section_table(step->section)) &&
        (plan->has_printed_guard || guard_sql_install(sql, plan->db ? app_db_get_postgresql(plan->db) : NULL, &error) ||
         step_fail_with(plan, step, &error));
    plan->has_printed_guard = true;
    append_additions(step->section, &additions);
    step_print_script(plan, &additions, sql);
    buf_append_text(sql, "SELECT * FROM ");
    if (is_ok && step->section->type == SETUP_FENCED)
        guard_sql_fence(sql, &call.cli.arguments);
    else
        is_ok = is_ok && (guard_sql_add(sql, &call.cli.arguments, &error) || step_fail_with(plan, step, &error));
    buf_append_text(sql, ";\n");
    buf_release(&additions);
    call_release(&call);
    return is_ok;
}

const struct step_type step_guard = {"guard", look_at_guard, make_guard, print_triggers};

/* ---- a fenced table ---- */

static bool look_at_fenced(struct plan *plan, struct step *step) {
    const char *column = setup_section_get(step->section, "column");
    struct table_facts facts = {0};
    bool goes_on = false, is_intact = false;
    if (plan->dialect == APP_MYSQL)
        return look_in_mysql(plan, step);
    if (!look_at_table(plan, step, &facts, &goes_on))
        return false;
    return !goes_on ||
           (step_query(plan, step, embedded_query("apply/fenced"),
                       (const char *const[]){step->subject, column != NULL ? column : GUARD_FENCE_COLUMN, NULL},
                       &(struct app_reader){app_db_note_row, &is_intact}) &&
            (is_intact || step_set(step, STEP_OUTDATED, "a repair, or another column")));
}

static bool make_fenced(struct plan *plan, struct step *step) {
    return plan->dialect == APP_MYSQL ? make_in_mysql(plan, step) : run_with(plan, step, NULL, NULL);
}

const struct step_type step_fenced = {"fenced table", look_at_fenced, make_fenced, print_triggers};

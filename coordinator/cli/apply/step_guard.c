/* The steps of `leasectl apply` for a guard and for a fenced table. */
#include "coordinator/cli/apply/guard_change.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_fence.h"
#include "coordinator/cli/guard/mysql/mysql_guard.h"
#include "coordinator/cli/cli_query.h"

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
                 "'leasectl guard remove %s' as the administrator, and then 'leasectl apply'",
                 buf_text(&extra), step->subject);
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
    if (!step_query(plan, step, cli_query("apply/triggers_refused_mysql"), NULL,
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

/* True with `ret_goes_on` if it has triggers of this version, which must be compared. */
static bool look_at_table(struct plan *plan, struct step *step, struct table_facts *facts, bool *ret_goes_on) {
    const char *table = setup_section_table(step->section),
               *is_fenced = step->section->type == SETUP_FENCED ? "1" : "0";
    struct buf upgrade = BUF_INIT;
    struct error error;
    bool is_ok =
        step_query(plan, step, cli_query("apply/table"), (const char *const[]){table, is_fenced, NULL},
                   &(struct app_reader){keep_facts, facts}) &&
        (facts->exists || step_fail(step, CLI_DATA, "there is no table %s; name it as in SQL", table)) &&
        (guard_sql_install(&upgrade, app_db_get_postgresql(plan->db), &error) || step_fail_with(plan, step, &error));
    *ret_goes_on = is_ok && facts->has_triggers && upgrade.size == 0;
    if (is_ok && !facts->has_triggers)
        set_missing(step);
    else if (is_ok && upgrade.size > 0)
        step_set(step, STEP_OUTDATED, "an upgrade of the guard");
    else if (is_ok)
        step->state = STEP_IN_PLACE;
    buf_release(&upgrade);
    return is_ok;
}

static bool declare(struct plan *plan, struct step *step, struct buf *declarations) {
    struct call call = {.is_quiet = true};
    struct error error;
    add_arguments(&call, plan, step->section);
    bool is_ok = call_begin(&call, plan, step, setup_section_table(step->section)) &&
                 (guard_sql_declare(declarations, &call.cli.arguments, &error) || step_fail_with(plan, step, &error));
    call_release(&call);
    return is_ok;
}

/* The dry run finds damage. */
static void compare_as_owner(struct plan *plan, struct step *step, const char *declarations) {
    if (guard_change_compare(plan, step, declarations) && step->state == STEP_IN_PLACE &&
        !run_with(plan, step, "dry-run", NULL) && step->code == CLI_DATA)
        step->state = STEP_DIFFERS;
}

/* The table may have only the triggers of another guard, whose child it is. */
static bool compare_guard(struct plan *plan, struct step *step, bool is_owner) {
    struct buf declarations = BUF_INIT, checksum = BUF_INIT;
    bool is_ok = declare(plan, step, &declarations) &&
                 step_query(plan, step, cli_query("apply/guard_checksum"),
                            (const char *const[]){step->subject, setup_section_table(step->section),
                                                  buf_text(&declarations), NULL},
                            &(struct app_reader){step_list_rows, &checksum});
    if (is_ok && checksum.size == 0)
        set_missing(step);
    else if (is_ok && is_owner)
        compare_as_owner(plan, step, buf_text(&declarations));
    else if (is_ok && strcmp(buf_text(&checksum), "unknown") == 0)
        step->has_warning =
            step_set(step, STEP_UNSEEN,
                     "only its owner can compare it with the file, until the script of --print-sql has run once");
    if (step->state == STEP_IN_PLACE && !plan->is_described && strcmp(buf_text(&checksum), "other") == 0)
        step_set(step, STEP_OUTDATED, "its section has changed");
    buf_release(&declarations);
    buf_release(&checksum);
    return step->state != STEP_FAILED;
}

static bool look_at_guard(struct plan *plan, struct step *step) {
    struct table_facts facts = {0};
    bool goes_on = false;
    if (plan->dialect == APP_MYSQL)
        return look_in_mysql(plan, step);
    if (!look_at_table(plan, step, &facts, &goes_on) || (goes_on && !compare_guard(plan, step, facts.is_owner)))
        return false;
    if (step->state != STEP_MISSING || run_with(plan, step, "dry-run", NULL))
        return true;
    return step->code == CLI_PERMISSION && set_missing(step);
}

static bool make_guard(struct plan *plan, struct step *step) {
    if (plan->dialect == APP_MYSQL)
        return make_in_mysql(plan, step);
    struct buf script = BUF_INIT, declarations = BUF_INIT, checksum = BUF_INIT;
    struct step made = {.section = step->section, .subject = step->subject};
    struct error error;
    bool is_ok = declare(plan, step, &declarations);
    if (is_ok && step->state == STEP_OUTDATED) {
        is_ok =
            guard_sql_install(&script, app_db_get_postgresql(plan->db), &error) || step_fail_with(plan, step, &error);
        buf_append(&script, "", script.size > 0);
        guard_change_append_widening(buf_text(&declarations), &script);
    }
    guard_change_append_checksum(step->section, buf_text(&declarations), &checksum);
    is_ok = is_ok && step_run_script(plan, step, &script) && run_with(plan, step, NULL, NULL) &&
            step_run_script(plan, step, &checksum);
    if (is_ok && !guard_change_compare(plan, &made, buf_text(&declarations))) /* for the history of its tables */
        is_ok = step_fail(step, made.code, "%s", buf_text(&made.detail));
    buf_release(&made.detail);
    buf_release(&declarations);
    buf_release(&checksum);
    buf_release(&script);
    return is_ok;
}

static bool print_guard(struct plan *plan, struct step *step, const struct arguments *arguments, struct buf *sql) {
    struct buf declarations = BUF_INIT, script = BUF_INIT;
    struct error error;
    bool is_ok = guard_sql_declare(&declarations, arguments, &error);
    guard_change_append_widening(buf_text(&declarations), &script);
    buf_append_text(&script, "SELECT * FROM ");
    is_ok = is_ok && guard_sql_add(&script, arguments, &error);
    buf_append_byte(&script, '\0');
    guard_change_append_checksum(step->section, buf_text(&declarations), &script);
    step_print_script(plan, &script, sql);
    buf_release(&declarations);
    buf_release(&script);
    return is_ok || step_fail_with(plan, step, &error);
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
    struct error error;
    add_arguments(&call, plan, step->section);
    bool is_ok =
        call_begin(&call, plan, step, setup_section_table(step->section)) &&
        (plan->has_printed_guard || guard_sql_install(sql, plan->db ? app_db_get_postgresql(plan->db) : NULL, &error) ||
         step_fail_with(plan, step, &error));
    plan->has_printed_guard = true;
    if (is_ok && step->section->type == SETUP_FENCED) {
        buf_append_text(sql, "SELECT * FROM ");
        guard_sql_fence(sql, &call.cli.arguments);
        buf_append_text(sql, ";\n");
    } else if (is_ok) {
        is_ok = print_guard(plan, step, &call.cli.arguments, sql);
    }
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
           (step_query(plan, step, cli_query(facts.is_owner ? "apply/fenced" : "apply/fenced_column"),
                       (const char *const[]){step->subject, column != NULL ? column : GUARD_FENCE_COLUMN, NULL},
                       &(struct app_reader){app_db_note_row, &is_intact}) &&
            (is_intact || step_set(step, STEP_OUTDATED, "a repair, or another column")));
}

static bool make_fenced(struct plan *plan, struct step *step) {
    return plan->dialect == APP_MYSQL ? make_in_mysql(plan, step) : run_with(plan, step, NULL, NULL);
}

const struct step_type step_fenced = {"fenced table", look_at_fenced, make_fenced, print_triggers};

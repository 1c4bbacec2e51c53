/* The steps of `leasectl apply` that declare the tables which a guard leaves open, and take that back. */
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/apply/plan.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_plan.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

/* As lease_guard.ignore_related takes it: without quotes, and with its database only if that is another. */
static bool name_mysql_table(struct step *step, const char *text, struct buf *name) {
    struct mysql_table table = {0};
    struct error error;
    if (!mysql_plan_name_table(text, "=", &table, &error))
        return step_fail(step, CLI_DATA, "%s", error.message);
    if (strcmp(table.schema.text, "=") != 0)
        buf_appendf(name, "%s.", table.schema.text);
    buf_append_text(name, table.name.text);
    return true;
}

static const struct step *guard_of(const struct plan *plan, const struct step *step) {
    const struct step *guard = plan->steps;
    while (guard->type != &step_guard || guard->section != step->section)
        guard++;
    return guard;
}

/* `state` gets "open", "guarded" or, if the guard's tables are missing or closed to the login, nothing. */
static bool look_at_open_table(struct plan *plan, struct step *step, const char *table, struct buf *state) {
    bool is_mysql = plan->dialect == APP_MYSQL, exists = false;
    const char *const parameters[] = {step->subject, table, setup_section_table(step->section), NULL};
    if (!step_query(plan, step, cli_query(is_mysql ? "apply/table_mysql" : "apply/table"),
                    (const char *const[]){table, "0", NULL}, &(struct app_reader){app_db_note_row, &exists}))
        return false;
    if (!exists)
        return step_fail(step, CLI_DATA, "there is no table %s; name it as in SQL", table);
    enum step_state guard = guard_of(plan, step)->state;
    return guard == STEP_MISSING || guard == STEP_FAILED ||
           step_query(plan, step, cli_query(is_mysql ? "apply/open_table_mysql" : "apply/open_table"), parameters,
                      &(struct app_reader){step_list_rows, state});
}

static bool look_at_open_tables(struct plan *plan, struct step *step) {
    const struct setup_section *section = step->section;
    struct buf name = BUF_INIT, state = BUF_INIT, missing = BUF_INIT;
    bool is_ok = true, is_guarded = false;
    for (size_t i = 0; is_ok && !is_guarded && i < section->entry_count; i++) {
        const char *table = section->entries[i].value;
        if (!setup_entry_is(&section->entries[i], "leave_open"))
            continue;
        buf_reset(&name);
        buf_reset(&state);
        is_ok = (plan->dialect != APP_MYSQL || name_mysql_table(step, table, &name)) &&
                look_at_open_table(plan, step, name.size > 0 ? buf_text(&name) : table, &state);
        is_guarded = strcmp(buf_text(&state), "guarded") == 0;
        if (is_guarded)
            step_set(step, STEP_DIFFERS, "%s is guarded, and stays so: name it as a child or a reference", table);
        else if (state.size == 0)
            buf_appendf(&missing, "%s%s", missing.size > 0 ? ", " : "", table);
    }
    if (!is_ok && step->code == CLI_PERMISSION)
        is_ok = step_set(step, STEP_UNSEEN, "only the guard's owner can see them");
    else if (is_ok && !is_guarded)
        step_set(step, missing.size > 0 ? STEP_MISSING : STEP_IN_PLACE, "%s", buf_text(&missing));
    buf_release(&name);
    buf_release(&state);
    buf_release(&missing);
    return is_ok;
}

/* On PostgreSQL, lease.ignore_related would take a guarded table out of the guard. */
static bool write_open_tables(const struct plan *plan, struct step *step, struct buf *script) {
    const struct setup_section *section = step->section;
    struct buf name = BUF_INIT;
    bool is_ok = true;
    for (const struct setup_entry *one = section->entries; is_ok && one < section->entries + section->entry_count;
         one++) {
        if (!setup_entry_is(one, "leave_open"))
            continue;
        if (plan->dialect == APP_MYSQL) {
            buf_reset(&name);
            is_ok = name_mysql_table(step, one->value, &name);
            buf_appendf(script, "CALL lease_guard.ignore_related(DATABASE(), '%s', ", section->name);
            mysql_append_quoted(buf_text(&name), '\'', script);
        } else {
            buf_append_text(script,
                            "SELECT lease.ignore_related(n.name, t) FROM lease.guarded g JOIN lease.guard_names n "
                            "ON n.key = g.type, CAST(");
            guard_sql_literal(script, one->value);
            buf_appendf(script, " AS regclass) t\n WHERE n.type = '%s' AND g.relation = ", section->name);
            guard_sql_literal(script, setup_section_table(section));
            buf_append_text(
                script,
                "::regclass\n   AND t NOT IN (SELECT m.relation FROM lease.guard_member m WHERE m.type = g.type");
        }
        buf_append(script, ")", sizeof ")");
    }
    buf_release(&name);
    return is_ok;
}

static bool make_open_tables(struct plan *plan, struct step *step) {
    struct buf script = BUF_INIT;
    bool is_ok = write_open_tables(plan, step, &script) && step_run_script(plan, step, &script);
    buf_release(&script);
    return is_ok;
}

static bool print_open_tables(struct plan *plan, struct step *step, struct buf *sql) {
    struct buf script = BUF_INIT;
    bool is_ok = (plan->dialect == APP_MYSQL && plan->db == NULL) || write_open_tables(plan, step, &script);
    step_print_script(plan, &script, sql);
    buf_release(&script);
    return is_ok;
}

const struct step_type step_open_tables = {"open tables", look_at_open_tables, make_open_tables, print_open_tables};

/* ---- a table that was removed from leave_open ---- */

/* Appends the verb, and the clauses that select the declaration. */
static bool write_declaration(const struct plan *plan, struct step *step, const char *verb, struct buf *sql) {
    struct buf name = BUF_INIT;
    bool is_ok = true;
    if (plan->dialect == APP_MYSQL) {
        is_ok = name_mysql_table(step, step->subject, &name);
        buf_appendf(
            sql,
            "%s FROM lease_guard.ignored_table WHERE home = DATABASE() AND type = '%s' AND unread_key = ''\n  AND ",
            verb, step->section->name);
        mysql_append_quoted(buf_text(&name), '\'', sql);
        buf_append_text(sql, " IN (table_name, TRIM(LEADING CONCAT(home, '.') FROM table_name))");
    } else {
        buf_appendf(sql, "%s FROM lease.guard_ignored WHERE link = '' AND relation = to_regclass(", verb);
        guard_sql_literal(sql, step->subject);
        buf_append_text(sql, ")\n  AND type = lease.key_for(to_regclass(");
        guard_sql_literal(sql, setup_section_table(step->section));
        buf_appendf(sql, "), '%s')", step->section->name);
    }
    buf_append_byte(sql, '\0');
    buf_release(&name);
    return is_ok;
}

static bool look_at_former(struct plan *plan, struct step *step) {
    struct buf sql = BUF_INIT;
    struct error error;
    bool is_declared = false;
    bool is_ok = write_declaration(plan, step, "SELECT 1", &sql);
    if (is_ok &&
        app_job_query(plan->db, buf_text(&sql), NULL, 0, &(struct app_reader){app_db_note_row, &is_declared}, &error))
        step_set(step, is_declared ? STEP_OUTDATED : STEP_IN_PLACE, "the file no longer names it");
    else if (is_ok && plan->dialect == APP_POSTGRESQL && strcmp(error.code, "42501") == 0)
        step_set(step, STEP_UNSEEN, "only the guard's owner can see it");
    else if (is_ok && app_db_is_unavailable(&error))
        step->state = STEP_IN_PLACE; /* The guard is not installed yet. */
    else if (is_ok)
        is_ok = step_fail_with(plan, step, &error);
    buf_release(&sql);
    return is_ok;
}

static bool make_former(struct plan *plan, struct step *step) {
    struct buf script = BUF_INIT;
    bool is_ok = write_declaration(plan, step, "DELETE", &script) && step_run_script(plan, step, &script);
    buf_release(&script);
    return is_ok;
}

static bool print_former(struct plan *plan, struct step *step, struct buf *sql) {
    struct buf script = BUF_INIT;
    bool is_ok = write_declaration(plan, step, "DELETE", &script);
    step_print_script(plan, &script, sql);
    buf_release(&script);
    return is_ok;
}

const struct step_type step_former_open_table = {"former open table", look_at_former, make_former, print_former};

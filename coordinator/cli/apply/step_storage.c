/* The steps of `leasectl apply` for the outbox, and for the tables of jobs and transfers. */
#include "coordinator/cli/apply/indexes.h"
#include "coordinator/cli/apply/plan.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/cli/outbox/outbox_script.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

static void note_setting(void *context, const struct app_row *row) {
    enum { HARM = 1, IS_FATAL };
    struct step *step = context;
    buf_appendf(&step->detail, "%swarning: %s", step->detail.size > 0 ? "; " : "", row->values[HARM]);
    if (*row->values[IS_FATAL] == '1') {
        step->state = STEP_FAILED;
        step->code = CLI_DATA;
    }
}

static bool note_outdated_procedures(struct plan *plan, struct step *step) {
    struct buf names = BUF_INIT;
    bool is_ok = step_query(plan, step, cli_query("apply/outdated_procedures_mysql"), NULL,
                            &(struct app_reader){step_list_rows, &names});
    step->has_warning = names.size > 0;
    if (step->has_warning)
        buf_appendf(&step->detail,
                    "%sthese outdated procedures can deadlock: %s. See 'leasectl explain procedures_outdated'",
                    step->detail.size > 0 ? "; " : "", buf_text(&names));
    buf_release(&names);
    return is_ok;
}

static bool look_at_outbox(struct plan *plan, struct step *step) {
    struct error error;
    bool is_installed = false;
    if (!outbox_script_is_installed(plan->db, &is_installed, &error))
        return step_fail_with(plan, step, &error);
    step_set(step, is_installed ? STEP_IN_PLACE : STEP_MISSING, "%s", is_installed ? "" : "the outbox and the gate");
    if (plan->dialect == APP_MYSQL && !note_outdated_procedures(plan, step))
        return false;
    return (outbox_db_check_settings(plan->db, &(struct app_reader){note_setting, step}, &error) ||
            step_fail_with(plan, step, &error)) &&
           step->state != STEP_FAILED;
}

static bool make_outbox(struct plan *plan, struct step *step) {
    struct call call = {.command = &command_outbox_install};
    if (arguments_has(&plan->cli->arguments, "replicas-ready"))
        call_add_option(&call, "replicas-ready", NULL);
    return call_run(&call, plan, step, NULL, NULL);
}

/* A login that sees no gate cannot tell its version, and the script then leaves one that exists as it is. */
static bool print_outbox(struct plan *plan, struct step *step, struct buf *sql) {
    struct buf script = BUF_INIT;
    struct error error;
    long version = 0, procedures = 0;
    bool has_gate = plan->has_printed_guard, is_ok = true;
    if (plan->dialect == APP_POSTGRESQL) {
        is_ok = has_gate || plan->db == NULL || guard_sql_has_gate(app_db_get_postgresql(plan->db), &has_gate, &error);
        outbox_script_append_postgresql(sql, has_gate);
    } else if (plan->db == NULL) {
        mysql_script_install_own_outbox(&script);
    } else {
        is_ok = outbox_script_find_mysql_gate(plan->db, &version, &procedures, &error);
        outbox_script_append_mysql(&script, version > 0 ? version : MYSQL_GATE_VERSION, (size_t)procedures, NULL);
    }
    step_print_script(plan, &script, sql);
    buf_release(&script);
    return is_ok || step_fail_with(plan, step, &error);
}

const struct step_type step_outbox = {"outbox", look_at_outbox, make_outbox, print_outbox};

/* ---- tables ---- */

static const struct {
    const char *name, *query;
} tables[] = {{"leasehold_job", NULL},
              {"leasehold_due", "appdb/due_table"},
              {"leasehold_transfer", "appdb/transfer_table"},
              {"leasehold_return", "appdb/return_table"},
              {"leasehold_returned", "appdb/returned_table"},
              {"leasehold_approval", "appdb/approval_table"},
              {"leasehold_account", "appdb/account_table"},
              {"leasehold_entry", "appdb/entry_table"},
              {"leasehold_statement", "appdb/statement_table"}};

/* The columns that later releases have added to leasehold_transfer, oldest first. Each group is known by its last. */
static const struct added_columns {
    const char *last, *clauses;
} added_columns[] = {
    {"noticed", "ADD currency varchar(12), ADD payment int NOT NULL DEFAULT 1,\n"
                "  ADD keyed_at bigint, ADD verdict varchar(14), ADD noticed int NOT NULL DEFAULT 0"},
    {"account", "ADD seal varchar(64), ADD sent_at varchar(20), ADD account varchar(20)"},
};
enum { ADDED_GROUPS = sizeof added_columns / sizeof *added_columns };

static void append_column_query(const struct plan *plan, const char *column, struct buf *sql) {
    const char *query =
        cli_query(plan->dialect == APP_MYSQL ? "apply/transfer_columns_mysql" : "apply/transfer_columns");
    query = strstr(query, "SELECT");
    buf_appendf(sql, "%.*s'%s'", (int)strcspn(query, "$"), query, column);
}

/* Only if they are missing, so that a second run takes no lock. The wait is bounded, because Senders queue behind it.
 */
static void write_columns(const struct plan *plan, const struct added_columns *columns, struct buf *script) {
    struct buf exists = BUF_INIT;
    append_column_query(plan, columns->last, &exists);
    if (plan->dialect == APP_MYSQL) {
        buf_appendf(script, "SET @leasehold_sql = IF(EXISTS (%s), 'DO 0', 'ALTER TABLE leasehold_transfer %s')",
                    buf_text(&exists), columns->clauses);
        mysql_script_end_statement(script);
        mysql_script_add(script, "SET @leasehold_lock_wait = @@lock_wait_timeout, lock_wait_timeout = 3");
        mysql_script_add_prepared(script);
        mysql_script_add(script, "SET lock_wait_timeout = @leasehold_lock_wait");
    } else {
        buf_appendf(script,
                    "DO $$ DECLARE v_timeout constant text := current_setting('lock_timeout'); BEGIN\n"
                    "IF NOT EXISTS (%s) THEN\n  PERFORM set_config('lock_timeout', '3s', true);\n"
                    "  ALTER TABLE leasehold_transfer %s;\n"
                    "  PERFORM set_config('lock_timeout', v_timeout, true);\nEND IF; END $$",
                    buf_text(&exists), columns->clauses);
        buf_append_byte(script, '\0');
    }
    buf_release(&exists);
}

static size_t count_tables(const struct plan *plan) {
    return setup_file_find(&plan->file, SETUP_TRANSFERS) != NULL ? sizeof tables / sizeof *tables : 1;
}

static bool look_at_tables(struct plan *plan, struct step *step) {
    const char *sql = cli_query(plan->dialect == APP_MYSQL ? "apply/table_mysql" : "apply/table");
    for (size_t i = 0; i < count_tables(plan); i++) {
        bool exists = false;
        if (!step_query(plan, step, sql, (const char *const[]){tables[i].name, "0", NULL},
                        &(struct app_reader){app_db_note_row, &exists}))
            return false;
        if (!exists)
            buf_appendf(&step->detail, "%s%s", step->detail.size > 0 ? ", " : "", tables[i].name);
    }
    bool has_columns = count_tables(plan) == 1 || step->detail.size > 0;
    struct buf query = BUF_INIT;
    append_column_query(plan, added_columns[ADDED_GROUPS - 1].last, &query);
    bool is_ok = has_columns ||
                 step_query(plan, step, buf_text(&query), NULL, &(struct app_reader){app_db_note_row, &has_columns});
    buf_release(&query);
    if (!is_ok)
        return false;
    buf_append_text(&step->detail, has_columns ? "" : "the newer columns of leasehold_transfer");
    step->state = step->detail.size > 0 ? STEP_MISSING : STEP_IN_PLACE;
    return true;
}

/* Without the files' comments, which Liquibase would interpret. */
static void write_tables(const struct plan *plan, struct buf *script) {
    bool is_mysql = plan->dialect == APP_MYSQL;
    for (size_t i = 0; i < count_tables(plan); i++) {
        const char *query = tables[i].query != NULL ? tables[i].query
                            : is_mysql              ? "appdb/job_table_mysql"
                                                    : "appdb/job_table";
        const char *text = strstr(cli_query(query), "CREATE");
        buf_append(script, text, strlen(text) - strlen("\n"));
        buf_append_text(script, is_mysql && tables[i].query != NULL ? " ENGINE = InnoDB COLLATE = utf8mb4_bin" : "");
        buf_append_byte(script, '\0');
    }
    for (size_t i = 0; count_tables(plan) > 1 && i < ADDED_GROUPS; i++)
        write_columns(plan, &added_columns[i], script);
}

static bool make_tables(struct plan *plan, struct step *step) {
    struct buf script = BUF_INIT;
    write_tables(plan, &script);
    if (plan->dialect ==
        APP_POSTGRESQL) /* On MySQL, a login that creates tables may lack the privilege to alter them. */
        indexes_write(plan, &script);
    bool is_ok = step_run_script(plan, step, &script);
    buf_release(&script);
    return is_ok;
}

static bool print_tables(struct plan *plan, struct step *step, struct buf *sql) {
    struct buf script = BUF_INIT;
    (void)step;
    write_tables(plan, &script);
    indexes_write(plan, &script);
    step_print_script(plan, &script, sql);
    buf_release(&script);
    return true;
}

const struct step_type step_tables = {"tables", look_at_tables, make_tables, print_tables};

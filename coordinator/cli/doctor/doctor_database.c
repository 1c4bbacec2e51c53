/* What 'leasectl doctor' sees of PostgreSQL; see doctor.h. Most of it is said by queries, a row for each line. */
#include "coordinator/cli/doctor/doctor.h"
#include "coordinator/startup/migration.h"
#include "coordinator/report/choices.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/embedded.h"
#include "coordinator/report/report.h"

#include "common/clock.h"

#include <string.h>

enum {
    LANES_USUAL = 2,           /* where the coordinator's own settings cannot be read */
    CLOCKS_APART_US = 1000000, /* whoever compares logs or expiries by eye notices no less */
};

void doctor_look_at_database(struct doctor *doctor) {
    struct error error;
    bool is_connected = doctor_acts_as_coordinator(doctor) ? cli_connect_session(doctor->cli, 0, CLI_QUERY_MS, &doctor->db, &error)
                                                           : cli_connect(doctor->cli, 0, CLI_QUERY_MS, &doctor->db, &error);
    if (!is_connected) {
        doctor_say_error(doctor, "postgresql", &error);
        return;
    }
    doctor->has |= DOCTOR_DATABASE;
}

/* ---- queries that are checks: state and advice stand in their rows ---- */

static enum doctor_state state_of(const char *name) {
    return strcmp(name, "ok") == 0 ? DOCTOR_OK : strcmp(name, "warning") == 0 ? DOCTOR_WARNING : DOCTOR_PROBLEM;
}

static void ask(struct doctor *doctor, const char *query, const char *check, struct db_params *take_params) {
    struct db_result *rows = NULL;
    struct error error;
    bool is_ok = db_query_text(doctor->db, cli_query(query), take_params, &rows, &error);
    db_params_release(take_params);
    if (!is_ok) {
        doctor_say_error(doctor, check, &error);
        return;
    }
    for (size_t row = 0; row < db_rows(rows); row++)
        doctor_say(doctor, state_of(db_text(rows, row, 1, NULL)), db_text(rows, row, 0, NULL), db_text(rows, row, 3, NULL), "%s",
                   db_text(rows, row, 2, NULL));
    db_result_free(rows);
}

/* Its answer was made at some time between asking and hearing it, however busy everybody is. */
void doctor_look_at_clock(struct doctor *doctor) {
    struct db_result *rows = NULL;
    struct error error;
    int64_t before_us = clock_wall_us();
    if (!db_query(doctor->db, NULL, "SELECT clock_timestamp()", NULL, &rows, &error)) {
        doctor_say_error(doctor, "clock", &error);
        return;
    }
    int64_t after_us = clock_wall_us(), there_us = db_timestamptz(rows, 0, 0);
    int64_t apart_us = there_us > after_us ? there_us - after_us : there_us < before_us ? before_us - there_us : 0;
    db_result_free(rows);
    if (apart_us <= CLOCKS_APART_US)
        doctor_say(doctor, DOCTOR_OK, "clock", NULL, "within a second of this machine");
    else
        doctor_say(doctor, DOCTOR_WARNING, "clock", "leases expire by the database's clock: synchronize both clocks",
                   "the database is %lld s %s this machine", (long long)(apart_us / 1000000), there_us > after_us ? "ahead of" : "behind");
}

void doctor_look_at_server(struct doctor *doctor) {
    bool is_known = (doctor->has & DOCTOR_COORDINATOR) != 0;
    int64_t lanes = is_known ? doctor->coordinator.lanes : LANES_USUAL;
    bool has_console = is_known && doctor->coordinator.console != NULL;
    struct db_params params;
    db_params_init(&params);
    db_param_bool(&params, doctor_is_throwaway(doctor));
    db_param_int4(&params, (int32_t)lanes + NEEDS_CONNECTIONS_BESIDE_LANES + has_console);
    ask(doctor, "doctor/server", "server", &params);
}

void doctor_look_at_schema(struct doctor *doctor) {
    struct db_params params;
    db_params_init(&params);
    db_param_bool(&params, doctor_is_throwaway(doctor));
    db_param_bool(&params, doctor->cli->options.durable_storage);
    ask(doctor, "doctor/schema", "schema", &params);
}

static const char *const have_own_check[] = {"no_leader", "no_topic", "no_worker", "unpublished", "guard", "not_visible", "state_incomplete", NULL};
static const char *const stop_a_partition[] = {"halted", "no_owner", "no_progress", NULL};

static bool is_among(const char *problem, const char *const *problems) {
    while (*problems != NULL && strcmp(problem, *problems) != 0)
        problems++;
    return *problems != NULL;
}

void doctor_look_at_stuck(struct doctor *doctor) {
    enum { PROBLEM, SUBJECT, DETAIL = 4, COMMAND };
    struct report_rows rows;
    struct error error;
    const char *values[OUTPUT_COLUMNS_MAX];
    if (!report_ask(doctor->db, &report_stuck, NULL, REPORT_ROWS_MAX, &rows, &error))
        doctor_say_error(doctor, "stuck", &error);
    for (size_t row = 0; row < rows.count; row++) {
        report_read(&rows, row, values);
        if (!is_among(values[PROBLEM], have_own_check))
            doctor_say(doctor, is_among(values[PROBLEM], stop_a_partition) ? DOCTOR_PROBLEM : DOCTOR_WARNING,
                       values[PROBLEM], choices_find_remedy(values[DETAIL], values[STUCK_CAUSE], values[COMMAND]), "%s: %s",
                       values[SUBJECT], values[STUCK_CAUSE]);
    }
    report_release(&rows);
}

/* ---- the schema against the files inside this program ---- */

static void judge_history(struct doctor *doctor, const struct migration_set *set, const struct migration_history *history) {
    struct migration_plan plan = {0};
    if (history->rows == NULL) {
        doctor_say(doctor, DOCTOR_PROBLEM, "migrations", "run 'leasectl migrate'", "this database has no Leasehold schema");
        return;
    }
    doctor->has |= DOCTOR_SCHEMA;
    migration_plan_make(&plan, set, history);
    const struct migration_step *refusal = plan.refusal;
    if (refusal != NULL)
        doctor_say(doctor, DOCTOR_PROBLEM, "migrations", migration_state_meaning(refusal->state), "%s is %s",
                   refusal->file ? refusal->file->script : refusal->row->script, migration_state_name(refusal->state));
    else if (plan.pending > 0)
        doctor_say(doctor, DOCTOR_PROBLEM, "migrations", "run 'leasectl migrate'", "%zu files are not applied", plan.pending);
    else
        doctor_say(doctor, DOCTOR_OK, "migrations", NULL, "all %zu files are applied", set->count);
    doctor->has |= refusal == NULL && plan.pending == 0 ? DOCTOR_MIGRATED : 0;
    migration_plan_release(&plan);
}

void doctor_look_at_history(struct doctor *doctor) {
    struct migration_set set = {0};
    struct migration_history history = {0};
    struct error error;
    if (migration_set_load(&set, embedded_sql, embedded_sql_count, &error) && migration_history_read(&history, doctor->db, &error)) {
        judge_history(doctor, &set, &history);
    } else if (strcmp(error.code, "42501") == 0) { /* a coordinator's login owns nothing, and need not read it */
        doctor->has |= DOCTOR_SCHEMA | DOCTOR_MIGRATED;
        doctor_say(doctor, DOCTOR_OK, "migrations", NULL,
                   "this login cannot read the migration history; functions are compared below");
    } else {
        doctor_say_error(doctor, "migrations", &error);
    }
    migration_history_release(&history);
    migration_set_release(&set);
}

void doctor_look_at_functions(struct doctor *doctor) {
    struct migration_set set = {0};
    struct db_params params;
    struct error error;
    if (!migration_set_load(&set, embedded_sql, embedded_sql_count, &error)) {
        doctor_say_error(doctor, "functions", &error);
        return;
    }
    db_params_init(&params);
    db_array_begin(&params, DB_TEXT);
    for (size_t i = 0; i < set.count; i++)
        db_item_text(&params, set.items[i].text);
    db_array_end(&params);
    ask(doctor, "doctor/files", "functions", &params);
    migration_set_release(&set);
}

/* The checks of settings: those of the application's server, and those of its kinds. */
#include "coordinator/cli/doctor/checks.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

/* A row is a finding: its code, its subject, and what was seen. */
static void say_row(void *context, const struct app_row *row) {
    checks_say(context, DOCTOR_WARNING, row->values[0], row->values[1], NULL, "%s", row->values[2]);
}

/* Ordinary logins cannot read all settings, and that is no finding. */
static void ask_server(struct checks *checks, const char *query) {
    struct error error;
    if (!app_db_query(checks->plan.db, cli_query(query), NULL, 0, &(struct app_reader){say_row, checks}, &error) &&
        !app_db_is_unavailable(&error))
        checks_say_unseen(checks, "server", error.message);
}

static void note_if_on(void *context, const struct app_row *row) {
    *(bool *)context |= strcmp(row->values[1], "ON") == 0;
}

static bool is_semisynchronous(struct app_db *db) {
    static const char sql[] = "SHOW GLOBAL STATUS WHERE variable_name IN "
                              "('Rpl_semi_sync_master_status', 'Rpl_semi_sync_source_status')";
    struct error unread; /* the replicas are then reported */
    bool is_on = false;
    return app_db_query(db, sql, NULL, 0, &(struct app_reader){note_if_on, &is_on}, &unread) && is_on;
}

void checks_look_at_server(struct checks *checks, struct buf *fine) {
    const struct plan *plan = &checks->plan;
    bool is_mysql = plan->dialect == APP_MYSQL;
    if (is_mysql && setup_file_has_jobs(&plan->file)) {
        ask_server(checks, "doctor/performance_schema_mysql");
        ask_server(checks, "doctor/lock_instrument_mysql");
    }
    if (!setup_file_has_outbox(&plan->file))
        return;
    if (!is_mysql || !is_semisynchronous(plan->db))
        ask_server(checks, is_mysql ? "doctor/replicas_mysql" : "doctor/replicas");
    buf_append_text(fine, "this login sees no asynchronous replica");
}

static void look_at_kind(struct checks *checks, const struct setup_section *section) {
    struct db_params params;
    struct db_result *rows = NULL;
    struct error error;
    db_params_init(&params);
    db_param_text(&params, section->name);
    db_param_bool(&params, section->type == SETUP_TRANSFERS && setup_section_get(section, "keep") == NULL);
    db_param_bool(&params, section->type == SETUP_FILES);
    if (!db_query_text(checks->plan.coordinator, cli_query("doctor/kind"), &params, &rows, &error))
        checks_say_unseen(checks, section->name, error.message);
    for (size_t i = 0; rows != NULL && i < db_rows(rows); i++)
        checks_say(checks, DOCTOR_WARNING, db_text(rows, i, 0, NULL), section->name, NULL, "%s",
                   db_text(rows, i, 1, NULL));
    db_result_free(rows);
    db_params_release(&params);
}

void checks_look_at_kinds(struct checks *checks, struct buf *fine) {
    const struct setup_file *file = &checks->plan.file;
    for (const struct setup_section *section = file->sections; section < file->sections + file->count; section++) {
        if (!setup_section_is_queue(section))
            continue;
        look_at_kind(checks, section);
        buf_appendf(fine, "%s%s", fine->size > 0 ? ", " : "", section->name);
    }
}

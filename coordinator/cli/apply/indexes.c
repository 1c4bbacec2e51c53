/* See indexes.h. */
#include "coordinator/cli/apply/indexes.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"

#include <string.h>

static const struct index {
    const char *table, *name;
    const char *postgresql, *mysql; /* NULL if that server needs none. */
} indexes[] = {
    {"leasehold_job", "leasehold_job_by_name", "(run COLLATE \"C\")", NULL},
    {"leasehold_job", "leasehold_job_by_fence", "(fence)", "(fence)"},
    {"leasehold_job", "leasehold_job_calendars", "(state) WHERE state = 'calendar'", "(state)"},
    {"leasehold_transfer", "leasehold_transfer_by_fence", "(fence)", "(fence)"},
    {"leasehold_transfer", "leasehold_transfer_by_receipt", "(receipt) WHERE receipt IS NOT NULL", "(receipt(190))"},
    {"leasehold_return", "leasehold_return_by_receipt", "(receipt)", "(receipt(190))"},
    {0},
};

static bool is_wanted(const struct plan *plan, const struct index *index) {
    if (plan->dialect == APP_MYSQL && index->mysql == NULL)
        return false;
    if (strcmp(index->table, "leasehold_job") == 0)
        return setup_file_has_jobs(&plan->file);
    return setup_file_find(&plan->file, SETUP_TRANSFERS) != NULL;
}

void indexes_write(const struct plan *plan, struct buf *script) {
    for (const struct index *one = indexes; one->table != NULL; one++) {
        if (!is_wanted(plan, one))
            continue;
        if (plan->dialect == APP_MYSQL) {
            buf_appendf(script,
                        "SET @leasehold_sql = IF(EXISTS (SELECT 1 FROM %s) OR EXISTS (SELECT 1 FROM "
                        "information_schema.statistics\n"
                        "  WHERE table_schema = DATABASE() AND table_name = '%s' AND index_name = '%s'),\n"
                        "  'DO 0', 'ALTER TABLE %s ADD INDEX %s %s')",
                        one->table, one->table, one->name, one->table, one->name, one->mysql);
            mysql_script_end_statement(script);
            mysql_script_add_prepared(script);
        } else {
            buf_appendf(script,
                        "DO $$ BEGIN IF to_regclass('%s') IS NULL AND pg_relation_size('%s') = 0 THEN\n"
                        "  CREATE INDEX %s ON %s %s;\nEND IF; EXCEPTION WHEN insufficient_privilege THEN RAISE WARNING "
                        "USING MESSAGE = SQLERRM; END $$",
                        one->name, one->table, one->name, one->table, one->postgresql);
            buf_append_byte(script, '\0');
        }
    }
}

struct search {
    enum app_dialect dialect;
    const struct index *index;
    struct buf *script;
};

static void write_build(void *context, const struct app_row *row) {
    enum { WAS_INTERRUPTED, SCHEMA };
    const struct search *search = context;
    const struct index *index = search->index;
    const char *schema = row->values[SCHEMA];
    if (*row->values[WAS_INTERRUPTED] == '1') {
        buf_appendf(search->script, "DROP INDEX CONCURRENTLY IF EXISTS %s%s", schema, index->name);
        buf_append_byte(search->script, '\0');
    }
    if (search->dialect == APP_MYSQL)
        buf_appendf(search->script, "ALTER TABLE %s ADD INDEX %s %s, LOCK = NONE", index->table, index->name,
                    index->mysql);
    else
        buf_appendf(search->script, "CREATE INDEX CONCURRENTLY %s ON %s%s %s", index->name, schema, index->table,
                    index->postgresql);
    buf_append_byte(search->script, '\0');
}

/* Each statement ends with a NUL. */
static bool write_missing(const struct plan *plan, struct buf *script, struct error *error) {
    const char *query = cli_query(plan->dialect == APP_MYSQL ? "apply/index_missing_mysql" : "apply/index_missing");
    for (const struct index *one = indexes; one->table != NULL; one++) {
        struct search search = {plan->dialect, one, script};
        const char *const parameters[] = {one->table, one->name};
        if (is_wanted(plan, one) &&
            !app_job_query(plan->db, query, parameters, 2, &(struct app_reader){write_build, &search}, error))
            return false;
    }
    return true;
}

bool indexes_append_missing(const struct plan *plan, struct buf *sql, struct error *error) {
    struct buf script = BUF_INIT;
    bool is_ok = write_missing(plan, &script, error);
    if (script.size > 0 && plan->dialect == APP_MYSQL) /* Other statements on the table queue behind one that waits. */
        buf_append_text(sql, "SET lock_wait_timeout = 3;");
    for (size_t at = 0; at < script.size; at += strlen(script.data + at) + 1)
        buf_appendf(sql, "%s%s;", sql->size > 0 ? " " : "", script.data + at);
    buf_release(&script);
    return is_ok;
}

/* PostgreSQL's build waits for every older snapshot, so a backup would hold up the deployment. On MySQL, app_job_query
 * has limited the session's waits. */
static bool build(const struct plan *plan, const struct buf *script, struct error *error) {
    static const char old_snapshots[] =
        "SELECT FROM pg_stat_activity WHERE datname = current_database() AND usesysid IS NOT NULL AND backend_xmin IS "
        "NOT NULL AND (application_name = 'pg_dump' OR xact_start < now() - interval '10 seconds')";
    bool must_wait = false;
    if (plan->dialect == APP_POSTGRESQL &&
        !app_db_query(plan->db, old_snapshots, NULL, 0, &(struct app_reader){app_db_note_row, &must_wait}, error))
        return false;
    if (must_wait)
        return error_set(error, ERROR_RETRY, "55P03", "a long transaction is open");
    for (size_t at = 0; at < script->size; at += strlen(script->data + at) + 1)
        if (!app_db_query(plan->db, script->data + at, NULL, 0, NULL, error))
            return false;
    return true;
}

bool indexes_build_missing(const struct plan *plan) {
    struct buf script = BUF_INIT, sql = BUF_INIT;
    struct error error, later;
    bool is_ok = write_missing(plan, &script, &error) && (script.size == 0 || build(plan, &script, &error));
    if (!is_ok)
        cli_note(plan->cli,
                 "warning: an index was not built, so jobs, returns and reports slow down as their tables grow: %s "
                 "[index_missing]",
                 error.message);
    if (!is_ok && indexes_append_missing(plan, &sql, &later) && sql.size > 0)
        cli_note(plan->cli, "the tables' owner can run this while the application works, outside a transaction: %s",
                 buf_text(&sql));
    bool has_built = is_ok && script.size > 0;
    buf_release(&script);
    buf_release(&sql);
    return has_built;
}

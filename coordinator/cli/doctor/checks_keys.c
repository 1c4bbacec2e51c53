/* Checks that Leasehold's tables in the application's database still have their keys. A key is what refuses a second
 * record of a transfer or a chunk, and a tool that copies tables may leave it out. */
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/apply/indexes.h"
#include "coordinator/cli/doctor/checks.h"
#include "coordinator/cli/cli_query.h"

static const struct key {
    const char *postgresql_table, *mysql_table;
    const char *columns;
} keys[] = {
    {"leasehold_job", "leasehold_job", "run,part"},
    {"leasehold_due", "leasehold_due", "run,seal,payee"},
    {"leasehold_transfer", "leasehold_transfer", "run,payee"},
    {"leasehold_return", "leasehold_return", "run,payee,payment,receipt"},
    {"leasehold_entry", "leasehold_entry", "job,payee,entry_key"},
    {"leasehold_statement", "leasehold_statement", "run,payee"},
    {"lease_outbox.item", "leasehold_outbox", "kind,name"},
    {"lease_outbox.fate", "leasehold_fate", "kind,name"},
    {"lease_outbox.decision", "leasehold_decision", "kind,name"},
    {"lease_outbox.source", "leasehold_source", "kind"},
    {"lease_outbox.forwarder", "leasehold_forwarder", "kind"},
};

/* The remedy adds a unique key, because the table may have been given another primary key. */
static void say_missing(struct checks *checks, const char *table, const char *columns) {
    struct buf remedy = BUF_INIT;
    buf_appendf(&remedy, "ALTER TABLE %s ADD UNIQUE (%s)", table, columns);
    checks_say(checks, DOCTOR_PROBLEM, "key_missing", table, buf_text(&remedy),
               "it has lost its key on (%s), so work can be done twice", columns);
    buf_release(&remedy);
}

static void look_at_indexes(struct checks *checks) {
    struct buf remedy = BUF_INIT;
    struct error error;
    if (!indexes_append_missing(&checks->plan, &remedy, &error))
        checks_say_unseen(checks, "indexes", error.message);
    else if (remedy.size > 0)
        checks_say(checks, DOCTOR_WARNING, "index_missing", "tables", buf_text(&remedy),
                   "jobs, returns and reports slow down as these tables grow");
    buf_release(&remedy);
}

void checks_look_at_keys(struct checks *checks, struct buf *fine) {
    bool is_mysql = checks->plan.dialect == APP_MYSQL;
    const char *query = cli_query(is_mysql ? "doctor/key_mysql" : "doctor/key");
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const char *table = is_mysql ? keys[i].mysql_table : keys[i].postgresql_table;
        const char *const parameters[] = {table, keys[i].columns};
        bool is_missing = false;
        struct error error;
        if (!app_job_query(checks->plan.db, query, parameters, 2, &(struct app_reader){app_db_note_row, &is_missing},
                           &error))
            checks_say_unseen(checks, table, error.message);
        if (is_missing)
            say_missing(checks, table, keys[i].columns);
    }
    look_at_indexes(checks);
    buf_append_text(fine, "no table of Leasehold's has lost its key");
}

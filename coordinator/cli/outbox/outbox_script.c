/* See outbox_script.h. */
#include "coordinator/cli/outbox/outbox_script.h"

#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/guard/mysql/mysql_session.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/embedded.h"

#include <string.h>

enum { LOCK_WAIT_S = 10 };

static const char *sql_file(const char *path) {
    size_t i = 0;
    while (strcmp(embedded_sql[i].name, path) != 0)
        i++;
    return embedded_sql[i].text;
}

void outbox_script_append_postgresql(struct buf *sql, bool has_gate) {
    const char *gate = sql_file("gate/gate.sql");
    buf_appendf(sql, "%s\n", cli_query("guard/gate_roles"));
    if (has_gate)
        buf_appendf(sql,
                    "DO $gate$ BEGIN\nIF (SELECT pg_has_role(nspowner, 'USAGE') FROM pg_namespace WHERE nspname = "
                    "'lease_gate') THEN\n%s\nEND IF;\nEND $gate$;\n",
                    strstr(gate, "-- ---- rights ----"));
    buf_appendf(sql, "%s\n%s\n%s\n%s", has_gate ? "" : gate, sql_file("gate/outbox.sql"), sql_file("gate/fates.sql"),
                sql_file("gate/forwarding.sql"));
}

/* Procedures are replaced only for an upgrade: calls of one fail meanwhile. A complete gate is left out, because MySQL
 * would wait for each transaction that has called it. */
void outbox_script_append_mysql(struct buf *script, long gate_version, size_t gate_procedures, const char *database) {
    mysql_script_begin(script, LOCK_WAIT_S);
    if (gate_version < MYSQL_GATE_VERSION && gate_procedures > 0)
        mysql_script_refuse_live_runs(script);
    if (gate_version != MYSQL_GATE_VERSION || gate_procedures < mysql_script_count_procedures_in("gate.sql"))
        mysql_script_install_gate(script, (int)gate_version, false);
    if (database != NULL) {
        buf_append_text(script, "USE ");
        mysql_append_quoted(database, '`', script);
        mysql_script_end_statement(script);
    }
    mysql_script_install_effects(script);
    mysql_script_install_outbox(script);
    mysql_script_add_home(script);
    mysql_script_end(script);
}

bool outbox_script_find_mysql_gate(struct app_db *db, long *ret_version, long *ret_procedures, struct error *error) {
    static const char find[] =
        "SELECT 1 FROM information_schema.tables WHERE table_schema = 'lease_gate' AND table_name = 'version'";
    static const char count[] = "SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema = 'lease_gate'";
    bool has_gate = false;
    *ret_version = 0;
    return app_db_query(db, find, NULL, 0, &(struct app_reader){app_db_note_row, &has_gate}, error) &&
           app_db_query(db, count, NULL, 0, &(struct app_reader){mysql_keep_number, ret_procedures}, error) &&
           (!has_gate || app_db_query(db, "SELECT MAX(version) FROM lease_gate.version", NULL, 0,
                                      &(struct app_reader){mysql_keep_number, ret_version}, error));
}

/* The last step of an installation marks the database in the gate. A dump without --routines lacks the procedures. */
static bool is_installed_in_mysql(struct app_db *db, bool *ret_is_installed, struct error *error) {
    static const char count[] =
        "SELECT COUNT(*) FROM information_schema.routines WHERE routine_schema = DATABASE() "
        "AND LEFT(routine_name, 10) = 'leasehold_' AND EXISTS (SELECT 1 FROM leasehold_source WHERE kind = '') "
        "AND EXISTS (SELECT 1 FROM lease_gate.resource WHERE resource = '~outbox/server') "
        "AND EXISTS (SELECT 1 FROM lease_gate.home WHERE name = DATABASE() AND is_marked)";
    long version = 0, gate_procedures = 0, procedures = 0;
    if (!outbox_script_find_mysql_gate(db, &version, &gate_procedures, error) ||
        !(app_db_query(db, count, NULL, 0, &(struct app_reader){mysql_keep_number, &procedures}, error) ||
          app_db_is_unavailable(error)))
        return false;
    *ret_is_installed = version >= MYSQL_GATE_VERSION &&
                        (size_t)gate_procedures >= mysql_script_count_procedures_in("gate.sql") &&
                        (size_t)procedures >= mysql_script_count_procedures_in("outbox.sql") +
                                                  mysql_script_count_procedures_in("fates.sql") +
                                                  mysql_script_count_procedures_in("forwarding.sql");
    return true;
}

bool outbox_script_is_installed(struct app_db *db, bool *ret_is_installed, struct error *error) {
    struct db *postgresql = app_db_get_postgresql(db);
    *ret_is_installed = false;
    if (postgresql == NULL)
        return is_installed_in_mysql(db, ret_is_installed, error);
    return guard_sql_has_gate(postgresql, ret_is_installed, error) &&
           (!*ret_is_installed ||
            guard_sql_is_loaded(postgresql, "lease_outbox", sql_file("gate/outbox.sql"), ret_is_installed, error));
}

/* The statements that install the outbox and the gate in an application's database. */
#ifndef LEASE_CLI_OUTBOX_SCRIPT_H
#define LEASE_CLI_OUTBOX_SCRIPT_H

#include "coordinator/cli/appdb/app_db.h"

/* With `has_gate`, the gate is left out but for its grants, which reach roles that were created after it. */
void outbox_script_append_postgresql(struct buf *sql, bool has_gate);

/* A script as in mysql_script.h. `database` is NULL in a printed one. */
void outbox_script_append_mysql(struct buf *script, long gate_version, size_t gate_procedures, const char *database);
/* The gate's version, and its number of procedures; 0 if the login sees none. */
bool outbox_script_find_mysql_gate(struct app_db *db, long *ret_version, long *ret_procedures, struct error *error)
    MUST_USE;

/* Whether the outbox and the gate are complete, and of this version or a later one. It takes no lock. */
bool outbox_script_is_installed(struct app_db *db, bool *ret_is_installed, struct error *error) MUST_USE;

#endif

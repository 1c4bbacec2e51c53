/* What `leasectl apply` prints for others: SQL for the database's administrator, a migration, Kafka's ACLs, and the
 * set-up file of a deployment that exists. */
#ifndef LEASE_CLI_SCRIPTS_H
#define LEASE_CLI_SCRIPTS_H

#include "coordinator/cli/apply/plan.h"

/* Of the steps that are missing, outdated, left or unseen; empty if there are none. On failure, a step has failed. */
bool script_append_sql(struct plan *plan, struct buf *sql) MUST_USE;
/* Returns the command that loads that script, with placeholders for the database and the file. */
const char *script_get_command(const struct plan *plan);
/* Of all steps that the owner of a database can make in it. It needs no connection. */
bool script_append_migration(struct plan *plan, struct buf *sql) MUST_USE;

/* A shell script that calls kafka-acls.sh. */
void script_append_acls(const struct plan *plan, struct buf *script);

/* Receives what is installed, a section at a time: its header without brackets, and its lines. */
typedef void installed_fn(void *context, const char *header, const char *lines);
/* `name` is the application's. Sections that the login cannot see are left out. */
bool installed_list(struct plan *plan, const char *name, installed_fn *on_section, void *context, struct error *error)
    MUST_USE;
bool installed_append_file(struct plan *plan, struct buf *text, struct error *error) MUST_USE;

#endif

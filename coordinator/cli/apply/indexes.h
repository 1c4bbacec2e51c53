/* The indexes that keep the tables of jobs and transfers quick as they grow. No result depends on them, so one that is
 * missing fails no deployment. */
#ifndef LEASE_CLI_INDEXES_H
#define LEASE_CLI_INDEXES_H

#include "coordinator/cli/apply/plan.h"

/* Appends statements for a script that creates the tables. They index only tables that are still empty. */
void indexes_write(const struct plan *plan, struct buf *script);
/* Appends the statements with which an administrator builds the missing ones, while the application runs. */
bool indexes_append_missing(const struct plan *plan, struct buf *sql, struct error *error) MUST_USE;
/* Runs those statements, or else prints them in a warning. Returns whether it has built the indexes. */
bool indexes_build_missing(const struct plan *plan);

#endif

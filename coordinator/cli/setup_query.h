/* Statements in the coordinator's database whose parameters are all text. `parameters` ends with NULL. */
#ifndef LEASE_CLI_SETUP_QUERY_H
#define LEASE_CLI_SETUP_QUERY_H

#include "common/db.h"

bool setup_query(struct db *db, const char *sql, const char *const *parameters, struct db_result **ret_rows,
                 struct error *error) MUST_USE;
/* Runs one statement in a transaction of its own, as lease_owner. */
bool setup_write(struct db *db, const char *sql, const char *const *parameters, struct error *error) MUST_USE;

#endif

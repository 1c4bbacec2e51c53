/* Proves that a MySQL database takes writes, with an UPDATE of each guarded or fenced table that changes nothing and is
 * rolled back. Only that shows what the triggers' definer may do to a login that cannot see other accounts. */
#ifndef LEASE_CLI_MYSQL_TRIAL_H
#define LEASE_CLI_MYSQL_TRIAL_H

#include "coordinator/cli/appdb/app_db.h"

/* Passes a finding, in the columns of `guard check`, for each table on which a trigger whose name begins with `stem`
 * makes writes fail. It cannot try a table that is empty or busy, or that the login may not update, and does not try
 * one with user-defined UPDATE triggers. It lists the tables through `catalog`, and writes in a session of its own. */
bool mysql_trial_run(const struct cli *cli, struct app_db *catalog, const char *stem, const struct app_reader *reader,
                     struct error *error) MUST_USE;

#endif

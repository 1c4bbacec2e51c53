/* A cascade fires no trigger, so a MySQL guard has a node on each table from which one can reach covered values. */
#ifndef LEASE_CLI_MYSQL_CASCADES_H
#define LEASE_CLI_MYSQL_CASCADES_H

#include "coordinator/cli/guard/mysql/mysql_plan.h"

/* Adds the cascade nodes to a finished tree. It leaves out a table that the login cannot see. */
bool mysql_cascades_close(struct app_db *db, struct mysql_plan *plan, struct error *error) MUST_USE;

/* Appends node_rule.cascades: the cascading foreign keys of the node's table, but for those that were left out. */
void mysql_cascades_append_closed(const struct mysql_plan *plan, size_t no, struct buf *json);

#endif

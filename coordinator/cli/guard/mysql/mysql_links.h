/* Chooses the foreign keys that `guard add --query` follows on MySQL. */
#ifndef LEASE_CLI_MYSQL_LINKS_H
#define LEASE_CLI_MYSQL_LINKS_H

#include "coordinator/cli/guard/mysql/mysql_plan.h"

/* Describes the next node for a table that the query reads, and takes that table into the plan. If there is none, it
 * leaves ret_node alone. */
bool mysql_links_find_next(struct app_db *db, struct mysql_plan *plan, const struct mysql_reads *reads,
                           struct mysql_node *ret_node, struct error *error) MUST_USE;

#endif

/* Joins the rows that have one name into one item, whose payload is {"rows": [PAYLOAD, ...]} in their order. The rows
 * of a name need not be neighbors, so all are kept in memory. */
#ifndef LEASE_CLI_ITEM_GROUP_H
#define LEASE_CLI_ITEM_GROUP_H

#include "coordinator/cli/items/item_spool.h"

/* Starts as zero. */
struct item_groups {
    struct item_group *by_name;
};

void item_groups_add(struct item_groups *groups, const struct item *row);
/* Adds the items to the spool. Fails if one is too large. */
bool item_groups_close(struct item_groups *groups, struct item_spool *spool, struct error *error) MUST_USE;
void item_groups_release(struct item_groups *groups);

#endif

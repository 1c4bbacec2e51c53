/* Waits until requested items have ended, by asking the coordinator's database. It changes nothing. */
#ifndef LEASE_CLI_ITEM_WAIT_H
#define LEASE_CLI_ITEM_WAIT_H

#include "coordinator/cli/cli.h"
#include "coordinator/cli/items/item_spool.h"

/* Reports progress on stderr, and then prints the items that did not finish. It outlasts an unavailable database. The
 * spool is used up. */
bool item_wait(struct cli *cli, const char *kind, struct item_spool *items, size_t *ret_failed, struct error *error)
    MUST_USE;

#endif

/* Finds a restored outbox that no forwarder reports. A forwarder announces only the kinds that its database names, and
 * a dump from before a kind's first forwarding names none. */
#ifndef LEASE_CLI_OUTBOX_MARKS_H
#define LEASE_CLI_OUTBOX_MARKS_H

#include "coordinator/cli/outbox/outbox_problems.h"

/* Reports outbox_held for each kind whose mark is lower in the outbox than in the coordinator's database. */
bool outbox_marks_find_restores(struct cli *cli, struct app_db *db, outbox_problem_fn *report, void *context,
                                struct error *error) MUST_USE;
/* Adds the kinds that this outbox has fed to a list with ", " between them. It omits those that a forwarder reports. */
bool outbox_marks_list_kinds(struct cli *cli, struct app_db *db, struct buf *kinds, struct error *error) MUST_USE;

#endif

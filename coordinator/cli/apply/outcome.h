/* What a run of `leasectl apply` leaves in the coordinator's database: its history, and what `leasectl stuck` lists. */
#ifndef LEASE_CLI_OUTCOME_H
#define LEASE_CLI_OUTCOME_H

#include "coordinator/cli/apply/plan.h"

/* Both only warn of a failure, because a login without lease_owner may still set up the application's database. */
void outcome_record(struct plan *plan);
/* For a file whose mistakes have kept the run from changing anything. */
void outcome_record_mistakes(struct plan *plan);

/* `leasectl apply --dismiss`. */
enum cli_exit outcome_dismiss(struct cli *cli, const char *application);

#endif

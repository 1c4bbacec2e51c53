/* An installation in an application's database can stop a server that replicates it, so the first one needs
 * --replicas-ready. A later one only gets the advice. */
#ifndef LEASE_CLI_REPLICAS_H
#define LEASE_CLI_REPLICAS_H

#include "coordinator/cli/appdb/app_db.h"

#define REPLICAS_READY_OPTION                                                                                          \
    {"replicas-ready", 0, NULL, "install although a replica or subscriber is connected; see docs/tables/dba.md"}

/* Without the option, both fail with LE020 if `is_first` and something reads the server's changes. */
bool replicas_mind_subscribers(struct cli *cli, struct db *db, bool is_first, struct error *error) MUST_USE;
bool replicas_mind_log_readers(struct cli *cli, struct app_db *db, bool is_first, struct error *error) MUST_USE;

#endif

/* Whether every input partition is read, by whichever coordinator. It asks the brokers where the logs end, through
 * another client than the intake's, and the database compares that with the owners and the consumed offsets
 * (sql/functions/R__inputs.sql). Runs in the heartbeat thread. */
#ifndef LEASE_INPUTS_H
#define LEASE_INPUTS_H

#include "common/db.h"
#include "coordinator/monitor/heartbeat.h"

/* Sets the readiness check `inputs` and the metric. `missing` is what this beat found for the first `kind_count` kinds;
 * those topics and partitions are reported already, and are left out. */
bool inputs_watch(const struct heartbeat_options *options, struct kafka_admin *admin, struct db *db, size_t kind_count,
                  const struct leaderless *missing, struct error *error) MUST_USE;

#endif

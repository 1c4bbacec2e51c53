/* The coordinator has no copy of an export, so only the outbox's mark can show that a restore or a failover has lost
 * one. A file is therefore printed only once the coordinator has heard a mark that was written after its export. */
#ifndef LEASE_CLI_EXPORT_MARK_H
#define LEASE_CLI_EXPORT_MARK_H

#include "coordinator/cli/appdb/app_db.h"

enum export_mark { EXPORT_MARK_ANY, EXPORT_MARK_NEWER };

/* Waits until the coordinator has lately heard a mark of the kind from this database. A newer one was written after the
 * call began. It fails at once if the database lacks a mark that the coordinator has. */
bool export_mark_await(struct cli *cli, struct app_db *db, const char *kind, enum export_mark wanted,
                       struct error *error) MUST_USE;

#endif

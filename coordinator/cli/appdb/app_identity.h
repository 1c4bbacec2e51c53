/* Tells an application's database from others, before anything is installed in it. */
#ifndef LEASE_CLI_APP_IDENTITY_H
#define LEASE_CLI_APP_IDENTITY_H

#include "coordinator/cli/appdb/app_db.h"

/* Its name and a hash of its server, such as "shop #1a2b3c4d". */
struct app_identity {
    char text[300];
};

bool app_identity_read(struct app_db *db, struct app_identity *ret_identity, struct error *error) MUST_USE;

#endif

/* Only the lost installation knew which differences its operators had booked as corrections. */
#ifndef LEASE_CLI_ADOPTED_DIFFERENCES_H
#define LEASE_CLI_ADOPTED_DIFFERENCES_H

#include "common/buf.h"
#include "common/db.h"
#include "coordinator/cli/appdb/app_db.h"

/* Each list has texts that end with a null byte. The struct starts zeroed. */
struct adopted_differences {
    struct buf transfers; /* An operator may have booked a difference for each of these. */
    struct buf kinds;     /* The application's outbox has forwarded these. */
};

bool adopted_differences_read(struct app_db *db, struct adopted_differences *differences, struct error *error) MUST_USE;
/* Afterwards, a Sender lists each of these transfers again if a return or a redo brings it back. */
bool adopted_differences_store(struct db *coordinator, const struct adopted_differences *differences,
                               struct error *error) MUST_USE;
void adopted_differences_release(struct adopted_differences *differences);

#endif

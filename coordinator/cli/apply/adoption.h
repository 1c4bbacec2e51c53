/* Whether another installation has served an application's database, so that `leasectl adopt` is needed. */
#ifndef LEASE_CLI_ADOPTION_H
#define LEASE_CLI_ADOPTION_H

#include "coordinator/cli/appdb/app_identity.h"
#include "coordinator/cli/outbox/outbox_source.h"

#define ADOPTION_CONDITION "if the other installation is gone, or this database is a copy of the one that it serves"
#define ADOPTION_COMMAND "leasectl adopt --actor NAME --reason TEXT"

struct adoption {
    struct app_identity database;
    int64_t remembered, issued;    /* the database's highest fence, and the highest that it can have from here */
    char place[OUTBOX_PLACE_SIZE]; /* of its outbox; empty if it has none that the login can identify */
    bool has_foreign_transfers;    /* the outbox has transfers that only another installation has been given */
    bool has_foreign_forwarder;    /* another installation has forwarded it within 30 s, and since this one was made */
};

/* `reads_transfers` as in app_fences.h. */
bool adoption_look(struct db *coordinator, struct app_db *db, bool reads_transfers, struct adoption *ret_adoption,
                   struct error *error) MUST_USE;
bool adoption_is_needed(const struct adoption *adoption);
void adoption_append_cause(const struct adoption *adoption, struct buf *cause);

#endif

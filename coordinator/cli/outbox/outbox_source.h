/* An outbox as the source of one kind: what it announces, and the coordinator's answer. R__decide_announce.sql decides.
 */
#ifndef LEASE_CLI_OUTBOX_SOURCE_H
#define LEASE_CLI_OUTBOX_SOURCE_H

#include "common/lease.h"
#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/cli/outbox/outbox_decisions.h"
#include "coordinator/compose/document.h"

#define OUTBOX_SUBJECT "~outbox"

enum { OUTBOX_PLACE_SIZE = 65 };

/* Starts as zero, but for the kind. */
struct outbox_source {
    char kind[LEASE_KIND_MAX + 1];
    char place[OUTBOX_PLACE_SIZE], origin[OUTBOX_PLACE_SIZE], server[OUTBOX_PLACE_SIZE], name[512];
    int64_t mark;
    int64_t late_ms, refused; /* as in the outbox's `status` */
    bool was_forwarded;       /* to any installation */

    int64_t answered_us;
    bool is_allowed, is_paused, has_known;
    int64_t known, dead;
    char problem[16], advice[512]; /* empty if there is none */
    char was[OUTBOX_PLACE_SIZE];
    struct outbox_decisions decisions; /* Only a forwarder asks for them, and it must reset them at its end. */
};

/* Reads the identity. With `has_known`, that advances the mark. */
bool outbox_source_identify(struct outbox_source *source, struct app_db *db, struct error *error) MUST_USE;
/* Sets the fields of its announcement. */
void outbox_source_describe(const struct outbox_source *source, json_t *data);
void outbox_source_note(struct outbox_source *source, const struct document *result);

#endif

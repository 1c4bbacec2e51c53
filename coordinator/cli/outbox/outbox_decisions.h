/* The forwarder's copy of what operators have decided. R__recovery_decisions.sql has the coordinator's side. */
#ifndef LEASE_CLI_OUTBOX_DECISIONS_H
#define LEASE_CLI_OUTBOX_DECISIONS_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/compose/document.h"

/* Starts as zero, and must start again for another database or installation. Storing a decision twice does no harm. */
struct outbox_decisions {
    int64_t copied;   /* the coordinator's number of the last one that is stored */
    bool is_behind;   /* The coordinator has more. */
    bool is_complete; /* The database says that it has had them all. */
    struct document *answer;
};

/* Whether a result on the topic may be a decision that the copy lacks. */
bool outbox_decisions_is_news(const struct document *result);
/* Keeps the decisions of the answer to an announcement, for outbox_decisions_store. */
void outbox_decisions_note(struct outbox_decisions *decisions, const struct document *result);
bool outbox_decisions_store(struct outbox_decisions *decisions, struct app_db *db, struct error *error) MUST_USE;
void outbox_decisions_reset(struct outbox_decisions *decisions);

#endif

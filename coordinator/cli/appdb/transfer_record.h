/* The table leasehold_transfer in the application's database. docs/reference/transfer-record.md describes it. */
#ifndef LEASE_CLI_TRANSFER_RECORD_H
#define LEASE_CLI_TRANSFER_RECORD_H

#include "coordinator/cli/appdb/app_db.h"

/* What is known of one transfer. A text is empty if there is none, as the last three are in a table of 0.6.0. */
struct transfer_record {
    struct buf state, amount, due, receipt, detail, seal, verdict, payment, currency;
    bool is_outdated;
};

/* `reference` is the item's name: KIND/JOB/PERIOD/PAYEE. It replaces what `record` had. */
bool transfer_record_read(struct app_db *db, const char *reference, struct transfer_record *record, struct error *error)
    MUST_USE;
void transfer_record_release(struct transfer_record *record);

/* Gives the rows of transfer_list.sql for a release's period, whose `kind` may be empty. Before the first, `ret_prefix`
 * gets what precedes the payee in a transfer's id. There are none if the job's record has no such release. */
bool transfer_record_list(struct app_db *db, const char *kind, const char *lease, const char *state,
                          struct buf *ret_prefix, const struct app_reader *reader, struct error *error) MUST_USE;

/* Stores an operator's verdict, if the transfer is undecided. `state` is its new one, and `receipt` may be NULL. */
bool transfer_record_resolve(struct app_db *db, const char *reference, const char *state, const char *receipt,
                             const char *who, struct error *error) MUST_USE;

/* Stores whether the bank has returned the last payment, if the transfer is disputed. */
bool transfer_record_end_dispute(struct app_db *db, const char *reference, bool is_returned, const char *who,
                                 struct error *error) MUST_USE;

/* Records what is due as paid, unless the record has changed since it was read. `currency` may be empty. */
bool transfer_record_pay(struct app_db *db, const char *reference, const struct transfer_record *record,
                         const char *currency, const char *receipt, const char *who, struct error *error) MUST_USE;
/* Whether that has been recorded, and the application has not booked it yet. */
bool transfer_record_is_paid_elsewhere(const struct transfer_record *record);

/* That the bank has returned a payment. */
struct transfer_notice {
    const char *kind, *reference;
    const char *payload; /* of its item */
    const char *payment, *receipt, *reason, *who;
    const char *sequel; /* the state of the next payment */
};
/* Stores it, and enqueues the transfer so that a Sender books it. It can be repeated. */
bool transfer_record_return(struct app_db *db, const struct transfer_notice *notice, struct error *error) MUST_USE;

/* The columns of transfer_amounts.sql. */
enum {
    RESTORED_RUN,
    RESTORED_PAYEE,
    RESTORED_AMOUNT,
    RESTORED_STATE,
    RESTORED_CURRENCY,
    RESTORED_PAYMENT,
    RESTORED_NAME,
    RESTORED_PAYLOAD
};

/* Records that each may have been paid, unless that is known, and which of its payments were returned. */
bool transfer_record_restore(struct app_db *db, const char *kind, const struct db_result *transfers,
                             struct error *error) MUST_USE;

#endif

/* The table leasehold_transfer in the application's database. docs/reference/transfer-record.md describes it. */
#ifndef LEASE_CLI_TRANSFER_RECORD_H
#define LEASE_CLI_TRANSFER_RECORD_H

#include "coordinator/cli/appdb/app_db.h"

/* What is known of one transfer. A text is empty if there is none. */
struct transfer_record {
    struct buf state, amount, due, receipt, detail;
};

/* `reference` is the item's name: KIND/JOB/PERIOD/PAYEE. It replaces what `record` had. */
bool transfer_record_read(struct app_db *db, const char *reference, struct transfer_record *record, struct error *error)
    MUST_USE;
void transfer_record_release(struct transfer_record *record);

/* Gives the rows of transfer_list.sql for a release's period, whose `kind` may be empty. Before the first, `ret_prefix`
 * gets what precedes the payee in a transfer's id. There are none if the job's record has no such release. */
bool transfer_record_list(struct app_db *db, const char *kind, const char *lease, const char *state,
                          struct buf *ret_prefix, const struct app_reader *reader, struct error *error) MUST_USE;

/* Stores an operator's verdict, if the transfer is undecided. `receipt` may be NULL. */
bool transfer_record_resolve(struct app_db *db, const char *reference, bool was_sent, const char *receipt,
                             const char *who, struct error *error) MUST_USE;

/* Records what is due as paid, with this detail, unless the bank has the transfer or may have it. `record` is as read.
 */
#define TRANSFER_PAID_ELSEWHERE "paid elsewhere"
bool transfer_record_pay(struct app_db *db, const char *reference, const struct transfer_record *record,
                         const char *receipt, const char *who, struct error *error) MUST_USE;

/* Records that each may have been paid, unless it is known to be. The rows have a run, payee, amount and state. */
bool transfer_record_mark_begun(struct app_db *db, const struct db_result *transfers, struct error *error) MUST_USE;

#endif

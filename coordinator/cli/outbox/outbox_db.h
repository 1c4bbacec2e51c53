/* The outbox in the application's database, in either dialect. The routines are in forwarding.sql of sql/gate/
 * and sql/mysql/. */
#ifndef LEASE_CLI_OUTBOX_DB_H
#define LEASE_CLI_OUTBOX_DB_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/json_build.h"

/* The columns of `take` and of `status`. */
enum { OUTBOX_NAME, OUTBOX_SERIAL, OUTBOX_PAYLOAD, OUTBOX_WAS_REFUSED };
enum { OUTBOX_KIND, OUTBOX_LATE_MS, OUTBOX_SENT, OUTBOX_REFUSED, OUTBOX_EXAMPLE, OUTBOX_REFUSAL, OUTBOX_COLUMNS };

/* The most rows of a kind that are in progress. The others can still be withdrawn, and cost no repeats. */
enum { OUTBOX_WINDOW = 20000 };

/* SQL that follows a payload. It is true for the row with which a worker checks a file in doubt again. */
#define OUTBOX_IS_RECHECK "LIKE '%leasehold.recheck%'"

/* `parameters` ends with NULL. Rows that `reader` has received count only if the call succeeds. The error's code is
 * no_outbox if none is installed. */
bool outbox_db_call(struct app_db *db, const char *routine, const char *const *parameters,
                    const struct app_reader *reader, struct error *error) MUST_USE;

/* Marks the rows of the keys, a JSON array, as sent anew. `reader` receives each key that has a row. */
bool outbox_db_rerun(struct app_db *db, const char *kind, const char *keys, bool is_dry,
                     const struct app_reader *reader, struct error *error) MUST_USE;

/* The kind can be sent again. */
bool outbox_db_clear_refusal(struct app_db *db, const char *kind, struct error *error) MUST_USE;

/* Selects `what` of the kind's waiting rows that are set aside, or of the others. */
bool outbox_db_select_waiting(struct app_db *db, const char *kind, const char *what, bool is_aside,
                              const struct app_reader *reader, struct error *error) MUST_USE;

/* Whether the kind's rows are a release's transfers; false if it has none. Needs no coordinator. */
bool outbox_db_has_transfers(struct app_db *db, const char *kind, bool *ret_has_transfers, struct error *error)
    MUST_USE;

/* Adds an answer to the array that `settle` takes. Returns the answer, borrowed, for further fields. */
json_t *outbox_db_add_answer(json_t *answers, const char *name, int64_t serial, bool has_ended);
/* Stores the answers, if any, and empties them. */
bool outbox_db_settle(struct app_db *db, const char *kind, json_t *answers, struct error *error) MUST_USE;

/* Whether a call has failed because the outbox lacks the routine. The second function then says what to do. */
bool outbox_db_is_missing(const struct error *error);
bool outbox_db_fail_missing(struct error *error);
/* False for version 1, and where none is installed. */
bool outbox_db_is_named(struct app_db *db, bool *ret_is_named, struct error *error) MUST_USE;
/* False before version 3. */
bool outbox_db_has_fates(struct app_db *db, bool *ret_has_fates, struct error *error) MUST_USE;

/* Gives a row for each server setting that breaks the outbox: its name, the harm with the remedy, and "1" if no row can
 * be sent at all. */
bool outbox_db_check_settings(struct app_db *db, const struct app_reader *reader, struct error *error) MUST_USE;

#endif

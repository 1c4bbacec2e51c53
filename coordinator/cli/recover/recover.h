/* What the stages of `leasectl recover` share. Each finds out from the two databases whether it has work, so a run can
 * be interrupted and repeated. A stage returns CLI_YES if the next one may follow. */
#ifndef LEASE_CLI_RECOVER_H
#define LEASE_CLI_RECOVER_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/call.h"
#include "coordinator/cli/setup/setup_file.h"

struct recover {
    struct cli *cli;
    struct setup_file file;
    const char *actor, *reason; /* NULL in a plan */
    int64_t backup_us;          /* of --backup-from, or 0 */
    struct db *coordinator;
    struct app_db *db;
    bool has_repaired; /* This run has repaired a loss, or a plan has found one. */
    bool is_waiting;   /* It has printed something that a person or the application must do. */
    struct error error;
};

/* Brings the coordinator's database up to the topics, and waits until the coordinators have decided all commands. */
enum cli_exit recover_coordinator(struct recover *recover);
/* Applies the set-up file, reconciles each outbox that is behind, and adopts the database if need be. */
enum cli_exit recover_application(struct recover *recover);
/* Starts the lost periods over, resumes the transfers, and says what is left. */
enum cli_exit recover_payments(struct recover *recover);

static inline bool recover_is_plan(const struct recover *recover) {
    return recover->actor == NULL;
}

/* Announces a step. Returns whether to take it, which a plan does not. */
bool recover_step(struct recover *recover, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Prints one thing that must happen before the next run. */
void recover_ask(struct recover *recover, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Adds the actor and the reason. */
void recover_sign(const struct recover *recover, struct call *call);
/* Runs the command, and leaves its output and its failure in the call. */
enum cli_exit recover_try(struct recover *recover, struct call *call, const char *argument);
/* The same, but prints its failure, and releases the call. */
enum cli_exit recover_call(struct recover *recover, struct call *call, const char *argument);
/* One of this folder's queries, in the coordinator's database. `parameters` ends with NULL. */
bool recover_query(struct recover *recover, const char *query, const char *const *parameters,
                   struct db_result **ret_rows) MUST_USE;
/* For `error`, which may be of either database. */
enum cli_exit recover_fail(struct recover *recover);

#endif

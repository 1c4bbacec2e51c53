/* What rests on the result of a period that `leasectl start-over` discards. `run` is KIND/JOB/PERIOD. */
#ifndef LEASE_CLI_REDO_FACTS_H
#define LEASE_CLI_REDO_FACTS_H

#include "coordinator/cli/appdb/app_db.h"

struct redo_facts {
    bool is_corrected;    /* An operator has answered a change of the period with a correction. */
    bool is_edited;       /* Its release has found that its rows may differ from the seal. */
    bool has_finished;    /* Its record has a finished result. */
    bool has_redo_doubt;  /* That result has one of the doubts that only a redo gets. */
    bool wants_new_rates; /* The operator has given --new-rates. */
    char start[40];       /* This is the start in its plan, or empty. */
};

/* Call it while the run is cancelled and still has its plan. It notes in `record_db` whether the period is corrected,
 * and what its redo is compared with. `record_db` is NULL if leasectl cannot reach the job's record. */
bool redo_facts_record(struct cli *cli, struct app_db *record_db, const char *run, struct redo_facts *ret_facts,
                       struct error *error) MUST_USE;

/* Tells the operator what the redo may pay twice or lose. A failure only warns. */
void redo_facts_tell(struct cli *cli, struct app_db *record_db, const char *run, const struct redo_facts *facts);

#endif

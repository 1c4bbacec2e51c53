/* What the coordinator's database keeps about a set-up file between two runs of `leasectl apply`.
 *
 * An entry is a login or a table that the file has named. So a run can tell one that was removed from the file from one
 * that a person has installed with the single commands, which it leaves alone. `section` is NULL for a login. */
#ifndef LEASE_CLI_HISTORY_H
#define LEASE_CLI_HISTORY_H

#include "coordinator/cli/apply/plan.h"

#define HISTORY_LOGIN "login"
#define HISTORY_FORWARDER "forwarder_login"
#define HISTORY_RELATED_TABLE "related"
#define HISTORY_GUARDED_TABLE "guarded"
#define HISTORY_GUARDED_TYPE "guarded_type" /* lease.describe_missing_pin reads these entries. */
#define HISTORY_TRANSFERS "transfers"       /* The value is a kind. lease.jobs_without_release reads these entries. */

bool history_read(struct plan *plan, struct error *error) MUST_USE;
bool history_had(const struct plan *plan, const struct setup_section *section, const char *key, const char *value);

/* Begins the present entries anew, with those that stand in the file itself. */
void history_note_file(struct plan *plan);
void history_note(struct plan *plan, const struct setup_section *section, const char *key, const char *value);
/* Adds a step for each earlier value of the key that is not among the present entries. */
void history_add_steps(struct plan *plan, const struct step_type *type, const struct setup_section *section,
                       const char *key);

/* Stores the present entries. Unless `is_complete`, the earlier ones stay too. */
bool history_write(struct plan *plan, bool is_complete, struct error *error) MUST_USE;
/* Has `leasectl stuck` list the problem for this application and database. An empty cause ends that. */
bool history_report(struct plan *plan, const char *problem, const char *cause, struct error *error) MUST_USE;

#endif

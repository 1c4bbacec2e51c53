/* How a guard on PostgreSQL differs from its section of the set-up file, and the SQL that widens it. `declarations` are
 * those of guard_sql_declare. Each statement that is appended ends with a NUL. */
#ifndef LEASE_CLI_GUARD_CHANGE_H
#define LEASE_CLI_GUARD_CHANGE_H

#include "coordinator/cli/apply/plan.h"

/* Sets the state of a guard that exists, and notes its tables in the history. Needs the guard's owner. */
bool guard_change_compare(struct plan *plan, struct step *step, const char *declarations) MUST_USE;
void guard_change_append_widening(const char *declarations, struct buf *script);
/* Leaves a checksum of the section, from which a login that does not own the guard can tell that the file has changed.
 */
void guard_change_append_checksum(const struct setup_section *section, const char *declarations, struct buf *script);

#endif

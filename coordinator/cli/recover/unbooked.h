/* The payments that the coordinator remembers, and that a restored application has yet to book again. */
#ifndef LEASE_CLI_RECOVER_UNBOOKED_H
#define LEASE_CLI_RECOVER_UNBOOKED_H

#include "coordinator/cli/recover/recover.h"

/* Says what those of one kind wait for. With --confirm-sent, it first gives the verdict `sent` on each undecided one.
 */
bool unbooked_report(struct recover *recover, const char *kind) MUST_USE;

#endif

/* What leasectl asks of the guard in the application's database without holding a pin there; pin.h is for a holder. */
#ifndef LEASE_CLI_PINS_H
#define LEASE_CLI_PINS_H

#include "common/clock.h"
#include "coordinator/cli/appdb/app_db.h"

enum pins_guard {
    PINS_UNGUARDED,   /* also if the database has no guard at all */
    PINS_COORDINATED, /* it is the coordinator's own database, where the grant itself blocks edits */
    PINS_NEEDED,
};

enum { PINS_NAME_SIZE = 32 + 1 + (64 * 4) + 1 }; /* <type>@<database> */

/* What a type means to the login of a connection. */
struct pins_type {
    const char *type; /* borrowed */
    enum pins_guard guard;
    char name[PINS_NAME_SIZE]; /* for the guard's calls */
    bool is_outdated;          /* The guard is from a release whose view lacks that name. */
};

bool pins_find_guard(struct app_db *db, const char *type, struct pins_type *ret_type, struct error *error) MUST_USE;
/* Fenced tables need a pin of every run that writes to them. */
bool pins_find_fenced(struct app_db *db, enum pins_guard *ret_guard, struct error *error) MUST_USE;
/* Whether any table is guarded. */
bool pins_has_guard(struct app_db *db, bool *ret_found, struct error *error) MUST_USE;

/* Texts of a live pin; all empty if there is none. */
struct pins_holder {
    char run[1536], holder[1536], fence[24], until[CLOCK_TEXT_SIZE], remaining_ms[24];
};

/* The pin on the resource, or on its whole table. */
bool pins_find_holder(struct app_db *db, const struct pins_type *type, const char *resource,
                      struct pins_holder *ret_holder, struct error *error) MUST_USE;

/* Revokes pins for an operator. It connects on first use, and does nothing without --app-database or a guard there. */
struct pins_revoker {
    struct cli *cli;
    struct app_db *db;
    bool has_no_guard;
    size_t holders; /* that the caller has cancelled */
    size_t revoked;
    struct error error; /* the first; nothing is tried after it */
};

/* Call before the coordinator is told, or a queued successor's pin could be hit. `fence`: only if the live pin has
 * this one; 0: any. A holder's open transaction is waited for up to --wait. */
void pins_revoke(struct pins_revoker *revoker, const char *kind, const char *name, int64_t fence);

/* Returns `code`, the coordinator's verdict, unless that is CLI_YES or CLI_NO and a pin could not be revoked. It
 * warns of cancelled holders that had no pin to revoke. */
enum cli_exit pins_end_revoking(struct pins_revoker *revoker, enum cli_exit code);

#endif

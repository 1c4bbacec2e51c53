/* The copy of a run's grant in the application's database, which keeps its rows there from being edited.
 *
 * The caller's thread takes and closes it. The keeper of run_basis.c extends it, on a connection of its own. */
#ifndef LEASE_CLI_PIN_H
#define LEASE_CLI_PIN_H

#include "coordinator/cli/guard/pins.h"
#include "worker/lease_worker.h"

#include <stdatomic.h>

struct pin_plan {
    struct cli *cli;               /* for notes */
    const struct options *options; /* with app_database */
    const struct pins_type *types; /* that need a pin */
    size_t type_count;
    const char *const *resources; /* of any type */
    size_t resource_count;
    unsigned ttl_ms;
    int deadline_ms;    /* of one call that may read all rows */
    int64_t wait_ms;    /* for an open edit or a lost connection */
    int64_t queuing_ms; /* for another run's pin */
};

struct pin {
    struct pin_plan plan;
    struct lease_run *run;
    char fence[24];
    struct app_db *db, *extending_db;
    _Atomic int64_t until_ms; /* by watchdog_clock_ms; 0 before it is open, and once it is lost */
    struct error failure;     /* why the last extension failed; the keeper's until it has ended */
};

/* Pins all rows, and appends the digest of their values if there are any types. A refusal is an error with the code
 * `pin`: ERROR_REJECT if the resources are at fault. Release the pin in either case. */
bool pin_take(struct pin *pin, struct lease_run *run, struct buf *digest, struct error *error) MUST_USE;

/* Extends the pin if the lease has been renewed since. The keeper's thread. */
void pin_extend(struct pin *pin);

/* 0 if it is lost or has expired. Any thread. */
int64_t pin_remaining_ms(struct pin *pin);

/* Ends the pin and gives its verdict: "unchanged", "changed", or an error. */
bool pin_close(struct pin *pin, const char **ret_verdict, struct error *error) MUST_USE;

void pin_release(struct pin *pin);

#endif

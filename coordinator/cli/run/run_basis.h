/* What leasectl run does in the application's database: it pins the run's rows, and watches queries. The results make
 * up the run's basis. Without --app-database every function here does nothing.
 *
 * The caller's thread. From run_basis_take to run_basis_end, a second one keeps the lease and the pin alive. */
#ifndef LEASE_CLI_RUN_BASIS_H
#define LEASE_CLI_RUN_BASIS_H

#include "coordinator/cli/run/holder.h"
#include "coordinator/cli/run/pin.h"

#include <pthread.h>

#define RUN_BASIS_WATCH_OPTION {"watch", 0, "FILE", "detect a change in the result of this SQL query; repeatable"}

struct run_basis {
    struct cli *cli;
    char *queries[ARGUMENTS_OPTIONS_MAX];
    const char *files[ARGUMENTS_OPTIONS_MAX]; /* of the queries */
    size_t query_count;
    char *types[ARGUMENTS_OPTIONS_MAX];             /* that need a pin, sorted */
    struct pins_type guards[ARGUMENTS_OPTIONS_MAX]; /* of those, in any order */
    bool has_guarded_rows;
    bool has_pin;         /* for guarded rows, or only for fenced tables */
    bool has_lost_output; /* after run_basis_end: a pin without rows was lost, and no basis can say so */
    struct pin pin;
    struct lease_run *run;
    pthread_t keeper;
    atomic_bool is_kept;
    _Atomic(const char *) activity; /* that the keeper reports while it lasts; or NULL */
    struct buf watched;             /* the queries' digests at the start */
    struct buf digest;              /* of the attempt; empty if it pins and watches nothing */
    struct buf verify; /* the statement for the command's transactions; empty without guarded rows or a pin */
};

/* Reads the queries, and adds the types that need a pin to the start. Release the basis in either case. */
bool run_basis_plan(struct run_basis *basis, const struct holder *holder, unsigned wait_ms,
                    struct lease_run_options *start, struct error *error) MUST_USE;

/* Whether the run has a basis in the application's database. */
bool run_basis_exists(const struct run_basis *basis);

/* After the grant: pins the rows and takes the digest. Call run_basis_end in either case. */
bool run_basis_take(struct run_basis *basis, struct lease_run *run, struct error *error) MUST_USE;

/* How long the pin lasts; INT64_MAX without one. */
int64_t run_basis_remaining_ms(struct run_basis *basis);

/* Closes the pin. With `is_wanted`, first repeats the queries, and returns the finish's basis: NULL if there is none,
 * or if a note has said why it is unknown. */
const char *run_basis_end(struct run_basis *basis, bool is_wanted);

void run_basis_release(struct run_basis *basis);

#endif

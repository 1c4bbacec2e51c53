/* leasectl as a holder of leases: its settings for the worker library, shared by leasectl run and leasectl work. */
#ifndef LEASE_CLI_HOLDER_H
#define LEASE_CLI_HOLDER_H

#include "coordinator/cli/cli.h"
#include "worker/lease_worker.h"

#include <limits.h>
#include <stdatomic.h>

#define HOLDER_TTL_OPTION {"ttl", 0, "DURATION", "how long the lease lasts without a renewal (default 30s)"}
#define HOLDER_TIMEOUT_OPTION {"timeout", 0, "DURATION", "stop and fail a command that runs longer (default: no limit)"}

struct holder {
    struct cli *cli;
    char name[HOST_NAME_MAX + 32]; /* <host>-<pid> */
    unsigned ttl_ms;
    unsigned margin_ms; /* SIGTERM comes this long before the expiry */
    unsigned grace_ms;  /* and SIGKILL this long after SIGTERM */
    int64_t timeout_ms; /* of one command; 0: no limit */
    struct lease_property *properties;
    atomic_bool is_refused; /* the library logged an error, which no retry will cure */
};

/* Reads --ttl and --timeout, checks the kind's topic and fills in `connection`, which borrows from the holder. Release
 * the holder in either case. */
bool holder_init(struct holder *holder, struct cli *cli, const char *kind, struct lease_connection *connection,
                 struct error *error) MUST_USE;
void holder_release(struct holder *holder);

/* cli_fail_with for an error of the library. */
enum cli_exit holder_fail(const struct holder *holder, const struct lease_error *failure);

#endif

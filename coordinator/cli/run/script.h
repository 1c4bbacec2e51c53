/* Runs a user's command once under a lease, for leasectl run and leasectl work. Several threads may do so at a time. */
#ifndef LEASE_CLI_SCRIPT_H
#define LEASE_CLI_SCRIPT_H

#include "common/lease.h"
#include "worker/lease_worker.h"

struct script {
    char *const *arguments;
    const struct lease_grant *grant;
    const char *name;                   /* of the run or item; in a bundle it is not the grant's */
    const char *basis;                  /* of a run that continues guarded work; otherwise NULL */
    const char *verify;                 /* SQL that checks a run's guarded rows; otherwise NULL */
    const char *payload;                /* the command's stdin, and its stderr is recorded. NULL: both are inherited */
    unsigned grace_ms;                  /* between SIGTERM and SIGKILL */
    int64_t timeout_ms;                 /* how long the command may run; 0: no limit */
    int64_t (*keep_alive)(void *lease); /* reports progress and returns the remaining ms, 0 after a loss */
    void *lease;
};

struct script_result {
    enum { SCRIPT_EXITED, SCRIPT_NOT_STARTED, SCRIPT_LOST, SCRIPT_TIMED_OUT, SCRIPT_INTERRUPTED } end;
    int status;                    /* as a shell reports it, and 0 only for a success; meaningless after SCRIPT_LOST */
    char reason[LEASE_REASON_MAX]; /* how it ended, with the end of a recorded stderr */
};

/* From now on SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1 and SIGUSR2 go to the running commands. */
void script_forward_signals(void);
/* Whether one of the first four has arrived. */
bool script_is_interrupted(void);

/* Returns when the command's whole process group has ended, and if it was stopped, all its descendants. */
struct script_result script_run(const struct script *script);

#endif

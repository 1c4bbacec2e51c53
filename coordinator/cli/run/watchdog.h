/* A process between leasectl and a user's command, which ends all its descendants when the lease runs out.
 * It has a process group of its own, so it still acts when leasectl, or leasectl's group, is stopped or killed.
 * If it is killed itself, the kernel kills the command's group.
 *
 * The two talk over a SOCK_SEQPACKET pair. If leasectl's end closes, they are killed at once. */
#ifndef LEASE_CLI_WATCHDOG_H
#define LEASE_CLI_WATCHDOG_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct watchdog_plan {
    char *const *arguments, *const *environment;
    int input_fd, error_fd; /* the command's stdin and stderr */
    bool takes_terminal;    /* the command becomes the foreground job of the terminal on stdin */
    int64_t deadline_ms;    /* when they get SIGTERM for the lease, by watchdog_clock_ms */
    int64_t timeout_ms;     /* how long the command may run before the same; 0: no limit */
    int64_t grace_ms;       /* from then, or from the command's exit, until SIGKILL */
};

struct watchdog_order {
    int64_t deadline_ms; /* replaces the deadline, unless the watchdog has acted on that */
    int64_t signal;      /* to forward; 0: none */
    int64_t is_stop;     /* the signal goes to all descendants, and none may outlive the command */
};

enum watchdog_event {
    WATCHDOG_STARTED,     /* value: the process group */
    WATCHDOG_NOT_STARTED, /* value: errno */
    WATCHDOG_EXPIRED,     /* the deadline came first */
    WATCHDOG_TIMED_OUT,   /* the command outlasted its timeout */
    WATCHDOG_ENDED,       /* the group is gone, and after a stop all descendants. value: the command's wait status */
};

struct watchdog_report {
    enum watchdog_event event;
    int value;
};

/* Keeps counting while the machine is suspended, like the worker library's clock. */
int64_t watchdog_clock_ms(void);

/* Returns the watchdog's pid, which the caller reaps after closing *ret_socket; or -1 with errno. Any thread. */
pid_t watchdog_start(const struct watchdog_plan *plan, int *ret_socket);

#endif

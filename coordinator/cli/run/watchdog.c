/* See watchdog.h. This runs in a fork of a threaded process, so it must not allocate, lock or use stdio. */
#include "coordinator/cli/run/watchdog.h"

#include "coordinator/cli/run/descendants.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
    SLEEP_MAX_MS = 100, /* poll's timeout does not count time spent suspended */
    SOCKET_FD = 0,      /* the only inherited descriptor that the watchdog keeps */
};

struct watchdog {
    pid_t group; /* also the command's pid */
    int status;
    int64_t deadline_ms, grace_ms, timeout_at_ms, kill_at_ms;
    bool has_expired, has_exited;
    bool is_stopping; /* no descendant may survive; otherwise those outside the group do, as daemons */
};

int64_t watchdog_clock_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static int64_t least(int64_t a, int64_t b) {
    return a < b ? a : b;
}

static void report(int socket, enum watchdog_event event, int value) {
    const struct watchdog_report message = {event, value};
    send(socket, &message, sizeof message, MSG_NOSIGNAL);
}

static _Noreturn void report_and_exit(int socket, enum watchdog_event event, int value) {
    report(socket, event, value);
    _exit(0);
}

/* ---- the command's process ---- */

/* A signal that is already pending must reach the command, not leasectl's handler. */
static void restore_signals(void) {
    struct sigaction action;
    sigset_t none;
    for (int number = 1; number < NSIG; number++)
        if (sigaction(number, NULL, &action) == 0 && action.sa_handler != SIG_IGN)
            signal(number, SIG_DFL);
    /* The shell does not know this group and could not resume it, so the terminal must not stop it. */
    signal(SIGTSTP, SIG_IGN);
    signal(SIGTTIN, SIG_IGN);
    signal(SIGTTOU, SIG_IGN);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

static _Noreturn void execute(const struct watchdog_plan *plan, int socket, pid_t parent) {
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent)
        _exit(1);
    report(socket, WATCHDOG_STARTED, getpid());
    if (plan->takes_terminal)
        tcsetpgrp(STDIN_FILENO, getpid());
    restore_signals();
    if (dup2(plan->input_fd, STDIN_FILENO) >= 0 && dup2(plan->error_fd, STDERR_FILENO) >= 0)
        execvpe(plan->arguments[0], plan->arguments, plan->environment);
    report_and_exit(socket, WATCHDOG_NOT_STARTED, errno);
}

/* ---- the watchdog's process ---- */

/* The command's pid may be reused once it has been reaped, and then only descent identifies its processes. */
static void stop(struct watchdog *watchdog, int number) {
    watchdog->is_stopping = true;
    descendants_signal(watchdog->has_exited ? 0 : watchdog->group, number);
}

static void terminate(struct watchdog *watchdog, int64_t since_ms) {
    watchdog->kill_at_ms = least(watchdog->kill_at_ms, since_ms + watchdog->grace_ms);
    watchdog->timeout_at_ms = INT64_MAX;
    stop(watchdog, SIGTERM);
}

static void note_exit(struct watchdog *watchdog, int status) {
    watchdog->status = status;
    watchdog->has_exited = true;
    watchdog->timeout_at_ms = INT64_MAX;
    watchdog->kill_at_ms = least(watchdog->kill_at_ms, watchdog_clock_ms() + watchdog->grace_ms);
    if (WIFSIGNALED(status) && !watchdog->is_stopping) /* as by Ctrl-C, which reaches only the group */
        stop(watchdog, SIGTERM);
}

/* False once no process is left to wait for. Orphans become this process's children. */
static bool reap(struct watchdog *watchdog) {
    siginfo_t ignored;
    int status;
    for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
        if (pid == watchdog->group && !watchdog->has_exited)
            note_exit(watchdog, status);
    idtype_t scope = watchdog->is_stopping || !watchdog->has_exited ? P_ALL : P_PGID;
    return waitid(scope, (id_t)watchdog->group, &ignored, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/* False once leasectl is gone. */
static bool take_orders(struct watchdog *watchdog) {
    struct watchdog_order order;
    ssize_t size;
    while ((size = recv(SOCKET_FD, &order, sizeof order, MSG_DONTWAIT)) > 0) {
        watchdog->deadline_ms = order.deadline_ms;
        if (order.is_stop)
            stop(watchdog, (int)order.signal);
        else if (order.signal != 0)
            kill(-watchdog->group, (int)order.signal);
    }
    return size < 0 && errno == EAGAIN;
}

/* Returns how long to sleep. */
static int enforce(struct watchdog *watchdog) {
    int64_t now_ms = watchdog_clock_ms();
    if (!watchdog->has_expired && now_ms >= watchdog->deadline_ms) {
        watchdog->has_expired = true;
        report(SOCKET_FD, WATCHDOG_EXPIRED, 0);
        terminate(watchdog, watchdog->deadline_ms);
    }
    if (now_ms >= watchdog->timeout_at_ms) {
        report(SOCKET_FD, WATCHDOG_TIMED_OUT, 0);
        terminate(watchdog, now_ms);
    }
    if (now_ms >= watchdog->kill_at_ms) {
        if (watchdog->is_stopping)
            stop(watchdog, SIGKILL);
        else
            kill(-watchdog->group, SIGKILL);
        return SLEEP_MAX_MS;
    }
    int64_t next_ms = least(watchdog->kill_at_ms, watchdog->has_expired ? INT64_MAX : watchdog->deadline_ms);
    return (int)least(least(next_ms, watchdog->timeout_at_ms) - now_ms, SLEEP_MAX_MS);
}

static _Noreturn void watch(struct watchdog *watchdog) {
    sigset_t exits;
    sigemptyset(&exits);
    sigaddset(&exits, SIGCHLD);
    struct pollfd events[] = {{.fd = SOCKET_FD, .events = POLLIN}, {.fd = signalfd(-1, &exits, 0), .events = POLLIN}};
    while (reap(watchdog)) {
        if (!take_orders(watchdog)) {
            events[0].fd = -1;
            watchdog->is_stopping = true;
            watchdog->kill_at_ms = 0;
        }
        poll(events, 2, enforce(watchdog));
        sigtimedwait(&exits, NULL, &(struct timespec){0});
    }
    report_and_exit(SOCKET_FD, WATCHDOG_ENDED, watchdog->status);
}

/* A kill by leasectl's name or command line must spare this process. */
static void rename_self(void) {
    static const char name[] = "lease-watchdog";
    prctl(PR_SET_NAME, name);
    int file = open("/proc/self/cmdline", O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return;
    char block[512];
    size_t total = 0;
    for (ssize_t size; (size = read(file, block, sizeof block)) > 0;)
        total += (size_t)size;
    close(file);
    if (total >= sizeof name)
        strncpy(program_invocation_name, name, total); /* This fills the other arguments with zeros. */
}

/* Has the kernel kill the group when this process ends, even by SIGKILL. Only this process has the pipe, and the end
 * that closes first raises the other end's signal. */
static void tie_to_self(pid_t group) {
    int ends[2];
    if (pipe(ends) != 0)
        return;
    for (size_t i = 0; i < 2; i++)
        if (fcntl(ends[i], F_SETOWN, -group) == 0 && fcntl(ends[i], F_SETSIG, SIGKILL) == 0)
            fcntl(ends[i], F_SETFL, O_ASYNC);
}

static _Noreturn void watchdog_main(const struct watchdog_plan *plan, int socket) {
    setpgid(0, 0);
    signal(SIGCHLD, SIG_DFL);
    if (watchdog_clock_ms() >= plan->deadline_ms)
        report_and_exit(socket, WATCHDOG_EXPIRED, 0);
    pid_t self = getpid(), command = prctl(PR_SET_CHILD_SUBREAPER, 1) == 0 ? _Fork() : -1;
    if (command < 0)
        report_and_exit(socket, WATCHDOG_NOT_STARTED, errno);
    if (command == 0)
        execute(plan, socket, self);
    setpgid(command, command);
    dup2(socket, SOCKET_FD);
    closefrom(SOCKET_FD + 1);
    tie_to_self(command);
    rename_self(); /* The command needs the arguments, so this follows the fork. */
    int64_t timeout_at_ms = plan->timeout_ms > 0 ? watchdog_clock_ms() + plan->timeout_ms : INT64_MAX;
    watch(&(struct watchdog){.group = command,
                             .status = W_EXITCODE(0, SIGKILL),
                             .deadline_ms = plan->deadline_ms,
                             .grace_ms = plan->grace_ms,
                             .timeout_at_ms = timeout_at_ms,
                             .kill_at_ms = INT64_MAX});
}

pid_t watchdog_start(const struct watchdog_plan *plan, int *ret_socket) {
    int sockets[2];
    sigset_t all, before;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) != 0)
        return -1;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    pid_t pid = fork();
    if (pid == 0)
        watchdog_main(plan, sockets[1]);
    int cause = errno;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    close(sockets[1]);
    if (pid < 0)
        close(sockets[0]);
    else
        *ret_socket = sockets[0];
    errno = cause;
    return pid;
}

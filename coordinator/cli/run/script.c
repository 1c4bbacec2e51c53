/* See script.h. This is leasectl's side of the watchdog; it runs in the caller's thread. */
#include "coordinator/cli/run/script.h"

#include "common/buf.h"
#include "coordinator/cli/run/descendants.h"
#include "coordinator/cli/run/watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    TICK_MS = 50,       /* how soon a renewal, loss or signal reaches the watchdog */
    TAIL_BYTES = 450,   /* fits a failure reason together with the exit status */
    PIPE_BYTES = 65536, /* one read empties a pipe */
    SIGNALS = 6,
    STOP_SIGNALS = 4,
    VARIABLES = 9,
    FIRST_OPTIONAL_VARIABLE = 7, /* these are unset instead of empty */
    CLAIM_VARIABLE = 3,
    TIMEOUT_STATUS = 124, /* as from timeout(1) */
};

static const int signal_numbers[SIGNALS] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
static atomic_uint signal_counts[NSIG];

struct session {
    const struct script *script;
    struct watchdog_plan plan;
    int socket, stderr_pipe;
    unsigned forwarded[SIGNALS];
    pid_t group;
    int start_errno, wait_status;
    bool has_expired, has_timed_out, has_ended;
    char tail[TAIL_BYTES];
    size_t tail_size;
};

/* ---- signals ---- */

static void count_signal(int number) {
    atomic_fetch_add(&signal_counts[number], 1);
}

void script_forward_signals(void) {
    const struct sigaction counting = {.sa_handler = count_signal, .sa_flags = SA_RESTART};
    struct sigaction before;
    for (size_t i = 0; i < SIGNALS; i++)
        if (sigaction(signal_numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN) /* as under nohup */
            sigaction(signal_numbers[i], &counting, NULL);
}

/* 0 if none has arrived. */
static int stop_signal(void) {
    for (size_t i = 0; i < STOP_SIGNALS; i++)
        if (atomic_load(&signal_counts[signal_numbers[i]]) > 0)
            return signal_numbers[i];
    return 0;
}

bool script_is_interrupted(void) {
    return stop_signal() != 0;
}

/* ---- environment and streams ---- */

/* The prefix is not LEASE_, which a nested leasectl would read as settings. Free the list, and release `own`. */
static char **make_environment(const struct script *script, struct buf own[static VARIABLES]) {
    const struct lease_grant *grant = script->grant;
    buf_appendf(&own[0], "LEASEHOLD_KIND=%s", grant->kind);
    buf_appendf(&own[1], "LEASEHOLD_NAME=%s", script->name);
    buf_appendf(&own[2], "LEASEHOLD_FENCE=%" PRId64, grant->fence);
    buf_appendf(&own[CLAIM_VARIABLE], "LEASEHOLD_CLAIM_ID=%s", grant->claim_id);
    buf_appendf(&own[4], "LEASEHOLD_GENERATION=%d", grant->generation);
    buf_appendf(&own[5], "LEASEHOLD_ATTEMPT=%d", grant->attempt);
    buf_appendf(&own[6], "LEASEHOLD_BUNDLE=%s", grant->bundled > 0 ? grant->lease : "");
    buf_appendf(&own[7], "LEASEHOLD_BASIS=%s", script->basis != NULL ? script->basis : "");
    buf_appendf(&own[8], "LEASEHOLD_VERIFY=%s", script->verify != NULL ? script->verify : "");
    size_t inherited = 0, count = 0;
    while (environ[inherited] != NULL)
        inherited++;
    char **list = memory_alloc_array(inherited + VARIABLES + 1, sizeof *list);
    for (size_t j = 0; j < VARIABLES; j++)
        if (j < FIRST_OPTIONAL_VARIABLE || strchr(own[j].data, '=')[1] != '\0')
            list[count++] = own[j].data;
    for (size_t i = 0; i < inherited; i++) {
        bool is_replaced = false;
        for (size_t j = 0; j < VARIABLES; j++)
            is_replaced |= strncmp(environ[i], own[j].data, strcspn(own[j].data, "=") + 1) == 0;
        if (!is_replaced)
            list[count++] = environ[i];
    }
    return list;
}

/* The payload is a file in memory, so a command that does not read it blocks nothing. False with errno. */
static bool open_streams(struct session *session) {
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return false;
    session->stderr_pipe = ends[0];
    session->plan.error_fd = ends[1];
    int input = session->plan.input_fd = memfd_create("payload", MFD_CLOEXEC);
    return input >= 0 && dprintf(input, "%s\n", session->script->payload) > 0 && lseek(input, 0, SEEK_SET) == 0 &&
           fcntl(ends[0], F_SETFL, O_NONBLOCK) == 0;
}

static void close_streams(const struct session *session) {
    if (session->stderr_pipe < 0)
        return;
    close(session->stderr_pipe);
    close(session->plan.error_fd);
    if (session->plan.input_fd >= 0)
        close(session->plan.input_fd);
}

static void copy_stderr(struct session *session) {
    char bytes[TAIL_BYTES + PIPE_BYTES];
    ssize_t size = session->stderr_pipe < 0 ? 0 : read(session->stderr_pipe, bytes + session->tail_size, PIPE_BYTES);
    if (size <= 0)
        return;
    fwrite(bytes + session->tail_size, 1, (size_t)size, stderr);
    memcpy(bytes, session->tail, session->tail_size);
    size_t total = session->tail_size + (size_t)size;
    session->tail_size = total < TAIL_BYTES ? total : TAIL_BYTES;
    for (size_t i = 0, from = total - session->tail_size; i < session->tail_size; i++)
        session->tail[i] = bytes[from + i] != '\0' ? bytes[from + i] : '?';
}

/* ---- the watchdog ---- */

/* The clock is read first, so a pause between the two readings can only make the deadline earlier. */
static void update_deadline(struct session *session) {
    int64_t now_ms = watchdog_clock_ms();
    int64_t remaining_ms = session->script->keep_alive(session->script->lease);
    if (remaining_ms > 0 || now_ms < session->plan.deadline_ms)
        session->plan.deadline_ms = now_ms + remaining_ms;
}

static void send_order(struct session *session) {
    update_deadline(session);
    struct watchdog_order order = {.deadline_ms = session->plan.deadline_ms};
    for (size_t i = 0; i < SIGNALS && order.signal == 0; i++)
        if (session->forwarded[i] != atomic_load(&signal_counts[signal_numbers[i]])) {
            session->forwarded[i]++;
            order.signal = signal_numbers[i];
            order.is_stop = i < STOP_SIGNALS;
        }
    send(session->socket, &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* False once the watchdog has no more to say. */
static bool take_report(struct session *session) {
    struct watchdog_report report;
    ssize_t size = recv(session->socket, &report, sizeof report, MSG_DONTWAIT);
    if (size <= 0) /* ECONNRESET comes once, before the last reports, if the watchdog left an order unread */
        return size < 0 && (errno == EAGAIN || errno == ECONNRESET);
    switch (report.event) {
    case WATCHDOG_STARTED:
        session->group = report.value;
        break;
    case WATCHDOG_NOT_STARTED:
        session->start_errno = report.value;
        break;
    case WATCHDOG_EXPIRED:
        session->has_expired = true;
        break;
    case WATCHDOG_TIMED_OUT:
        session->has_timed_out = true;
        break;
    case WATCHDOG_ENDED:
        session->wait_status = report.value;
        session->has_ended = true;
        break;
    }
    return !session->has_ended;
}

/* Without the watchdog, only the claim id that they inherited identifies the descendants outside the group. */
static void kill_orphans(const struct session *session) {
    kill(-session->group, SIGKILL);
    while (descendants_kill_marked(session->plan.environment[CLAIM_VARIABLE]))
        poll(NULL, 0, TICK_MS);
}

static void supervise(struct session *session) {
    for (size_t i = STOP_SIGNALS; i < SIGNALS; i++) /* these were meant for earlier commands */
        session->forwarded[i] = atomic_load(&signal_counts[signal_numbers[i]]);
    update_deadline(session);
    pid_t watchdog = watchdog_start(&session->plan, &session->socket);
    if (watchdog < 0) {
        session->start_errno = errno;
        return;
    }
    struct pollfd events[] = {{.fd = session->socket, .events = POLLIN},
                              {.fd = session->stderr_pipe, .events = POLLIN}};
    while (take_report(session)) {
        send_order(session);
        poll(events, 2, TICK_MS);
        copy_stderr(session);
    }
    if (!session->has_ended && session->group > 0)
        kill_orphans(session);
    copy_stderr(session);
    close(session->socket);
    waitpid(watchdog, NULL, 0);
}

/* ---- the result ---- */

static struct script_result describe_exit(const struct session *session) {
    bool is_killed = WIFSIGNALED(session->wait_status);
    int number = is_killed ? WTERMSIG(session->wait_status) : WEXITSTATUS(session->wait_status);
    struct script_result result = {.end = SCRIPT_EXITED, .status = is_killed ? 128 + number : number};
    size_t from = 0, upto = session->tail_size;
    while (from < upto && ((unsigned char)session->tail[from] & 0xC0) == 0x80) /* the rest of a cut character */
        from++;
    while (from < upto && session->tail[upto - 1] == '\n')
        upto--;
    snprintf(result.reason, sizeof result.reason, "%s %d%s%.*s", is_killed ? "killed by signal" : "exit status", number,
             from < upto ? ": " : "", (int)(upto - from), session->tail + from);
    return result;
}

static struct script_result describe(const struct session *session) {
    if (session->start_errno != 0) {
        struct script_result result = {.end = SCRIPT_NOT_STARTED, .status = session->start_errno == ENOENT ? 127 : 126};
        snprintf(result.reason, sizeof result.reason, "cannot run '%.300s': %s", session->script->arguments[0],
                 strerror(session->start_errno));
        return result;
    }
    if (session->has_expired)
        return (struct script_result){.end = SCRIPT_LOST, .reason = "the lease was lost, so the command was stopped"};
    if (!session->has_ended)
        return (struct script_result){.end = SCRIPT_LOST, .reason = "the watchdog died, so the command was killed"};
    if (session->has_timed_out)
        return (struct script_result){
            .end = SCRIPT_TIMED_OUT, .status = TIMEOUT_STATUS, .reason = "the command exceeded --timeout"};
    struct script_result result = describe_exit(session);
    int number = stop_signal();
    if (result.status == 0 && number != 0) { /* a trap may have cut its work short */
        result = (struct script_result){.end = SCRIPT_INTERRUPTED, .status = 128 + number};
        snprintf(result.reason, sizeof result.reason, "the command was interrupted by signal %d", number);
    }
    return result;
}

struct script_result script_run(const struct script *script) {
    struct buf variables[VARIABLES] = {0};
    char **environment = make_environment(script, variables);
    const struct watchdog_plan plan = {
        .arguments = script->arguments,
        .environment = environment,
        .input_fd = STDIN_FILENO,
        .error_fd = STDERR_FILENO,
        .takes_terminal = script->payload == NULL && tcgetpgrp(STDIN_FILENO) == getpgrp(),
        .timeout_ms = script->timeout_ms,
        .grace_ms = script->grace_ms,
    };
    struct session session = {.script = script, .plan = plan, .stderr_pipe = -1};
    if (plan.takes_terminal)
        signal(SIGTTOU, SIG_IGN); /* to take the terminal back from the background */
    if (script->payload == NULL || open_streams(&session))
        supervise(&session);
    else
        session.start_errno = errno;
    if (plan.takes_terminal && tcgetpgrp(STDIN_FILENO) == session.group)
        tcsetpgrp(STDIN_FILENO, getpgrp());
    close_streams(&session);
    free(environment);
    for (size_t i = 0; i < VARIABLES; i++)
        buf_release(&variables[i]);
    return describe(&session);
}

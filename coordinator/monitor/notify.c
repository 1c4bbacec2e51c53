/* Datagrams to the service manager; see notify.h. */
#include "coordinator/monitor/notify.h"

#include "common/buf.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum {
    US_PER_MS = 1000,
    IDLE_US = 10 * 1000 * US_PER_MS,    /* between signs of life where no watchdog waits for them: for who reads the status */
    PATIENCE_US = 60 * 1000 * US_PER_MS, /* how long the manager may hear nothing of a start, or of a stop beyond its draining */
};

void notify_init(struct notify *notify, const char *address, const char *watchdog_us, const struct clock *clock, struct log *log) {
    int64_t limit_us = watchdog_us != NULL ? strtoll(watchdog_us, NULL, 10) : 0;
    *notify = (struct notify){
        .address = address != NULL && address[0] != '\0' ? address : NULL,
        .clock = clock,
        .log = log,
        .every_us = limit_us > 0 ? limit_us / 3 : IDLE_US,
        .due_us = clock_now_us(clock),
    };
}

/* ---- sending ---- */

static bool refuse(struct error *error, const char *address, int number) {
    return error_set(error, ERROR_RETRY, "notify", "%s: %s", address, strerror(number));
}

static bool send_text(const char *address, const struct buf *text, struct error *error) {
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t length = strlen(address);
    if (length >= sizeof to.sun_path)
        return refuse(error, address, ENAMETOOLONG);
    memcpy(to.sun_path, address, length);
    if (address[0] == '@')
        to.sun_path[0] = '\0'; /* a name outside the file system */
    int file = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (file < 0)
        return refuse(error, address, errno);
    socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
    bool is_sent = sendto(file, buf_text(text), text->size, MSG_NOSIGNAL, (const struct sockaddr *)&to, size) >= 0;
    int number = errno;
    close(file);
    return is_sent || refuse(error, address, number);
}

static bool say(struct notify *notify, const struct buf *text) {
    struct error error = {0};
    if (send_text(notify->address, text, &error))
        return true;
    if (!notify->has_failed)
        log_error(notify->log, LOG_WARNING, "the service manager is not told", &error, NULL);
    notify->has_failed = true;
    return false;
}

/* ---- what is said ---- */

static void say_alive(struct notify *notify, struct status *status) {
    struct buf text = BUF_INIT;
    if (notify->is_ready)
        buf_append_text(&text, "WATCHDOG=1\nSTATUS=");
    else
        buf_appendf(&text, "EXTEND_TIMEOUT_USEC=%d\nSTATUS=", PATIENCE_US);
    if (status_explain(status, &text))
        buf_append_text(&text, "ready");
    say(notify, &text);
    buf_release(&text);
}

static bool say_ready(struct notify *notify) {
    struct buf text = BUF_INIT;
    buf_append_text(&text, "READY=1\nSTATUS=ready");
    bool is_said = say(notify, &text);
    buf_release(&text);
    return is_said;
}

void notify_turn(struct notify *notify, struct status *status) {
    if (notify->address == NULL)
        return;
    if (!notify->is_ready && status_is_ready(status))
        notify->is_ready = say_ready(notify);
    int64_t now_us = clock_now_us(notify->clock);
    if (now_us < notify->due_us || !status_is_alive(status))
        return;
    notify->due_us = now_us + notify->every_us;
    say_alive(notify, status);
}

void notify_stopping(struct notify *notify, int64_t drain_ms) {
    if (notify->address == NULL)
        return;
    struct buf text = BUF_INIT;
    int64_t patience_us = drain_ms * US_PER_MS + PATIENCE_US;
    buf_appendf(&text, "STOPPING=1\nEXTEND_TIMEOUT_USEC=%lld\nSTATUS=draining", (long long)patience_us);
    say(notify, &text);
    buf_release(&text);
}

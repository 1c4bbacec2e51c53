/* Tells a service manager how this coordinator is, in the protocol of systemd's sd_notify: lines KEY=value in a datagram to the
 * socket that NOTIFY_SOCKET names. It needs no library, and is silent where no manager has asked.
 *
 * What is said follows the status page:
 *
 *   READY=1                once every condition of /readyz was met at one time
 *   EXTEND_TIMEOUT_USEC=…  until then, while every loop beats: a start that waits for somebody is no start that hangs
 *   WATCHDOG=1             from then on, while every loop beats (/livez). Silence has the process replaced
 *   STATUS=…               with both of these: "ready", or the first condition that is not met, and why
 *   STOPPING=1             when it drains, with the time that this may take
 *
 * Nothing here waits for the manager. What could not be said is said again at the next turn, and logged the first time. One thread. */
#ifndef LEASE_NOTIFY_H
#define LEASE_NOTIFY_H

#include "common/clock.h"
#include "common/log.h"
#include "coordinator/monitor/status.h"

#include <stdbool.h>
#include <stdint.h>

struct notify {
    const char *address; /* NULL: nobody has asked */
    const struct clock *clock;
    struct log *log;
    int64_t every_us; /* between signs of life */
    int64_t due_us;
    bool is_ready, has_failed;
};

/* `address`: "/path" or "@abstract", borrowed; NULL or empty where nobody has asked. `watchdog_us`: WATCHDOG_USEC, the silence after which the
 * manager acts; NULL: it does not. Clock and log are borrowed. */
void notify_init(struct notify *notify, const char *address, const char *watchdog_us, const struct clock *clock, struct log *log);

/* To be called a few times in each third of the watchdog's time. */
void notify_turn(struct notify *notify, struct status *status);

void notify_stopping(struct notify *notify, int64_t drain_ms);

#endif

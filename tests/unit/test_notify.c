/* notify: a service manager hears that a coordinator is ready, that it is alive as long as it is, and that it stops. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#include "coordinator/monitor/notify.h"

enum { PULSE_LIMIT_MS = 20000, TURN_MS = 500 };
#define WATCHDOG_US "30000000"

struct fixture {
    struct clock_manual manual;
    struct clock clock;
    struct log log;
    struct status *status;
    struct status_pulse *pulse;
    char address[64];
    int manager; /* the socket that a service manager would listen on */
    char text[1024];
};

static int set_up(void **state) {
    struct fixture *fixture = calloc(1, sizeof *fixture);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    fixture->clock = clock_of_manual(&fixture->manual);
    log_init(&fixture->log, STDERR_FILENO, LOG_FORMAT_LOGFMT, LOG_ERROR);
    fixture->status = status_new(NULL, &fixture->clock);
    fixture->pulse = status_add_pulse(fixture->status, "loop", PULSE_LIMIT_MS);
    int length = snprintf(fixture->address, sizeof fixture->address, "@leasehold-test-notify-%d", (int)getpid());
    memcpy(address.sun_path + 1, fixture->address + 1, (size_t)length - 1);
    fixture->manager = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    *state = fixture;
    return bind(fixture->manager, (struct sockaddr *)&address, (socklen_t)(offsetof(struct sockaddr_un, sun_path) + (size_t)length));
}

static int tear_down(void **state) {
    struct fixture *fixture = *state;
    close(fixture->manager);
    status_free(fixture->status);
    log_release(&fixture->log);
    free(fixture);
    return 0;
}

/* The next datagram; "" if there is none. */
static const char *heard(struct fixture *fixture) {
    ssize_t size = recv(fixture->manager, fixture->text, sizeof fixture->text - 1, 0);
    fixture->text[size > 0 ? size : 0] = '\0';
    return fixture->text;
}

static void meet_all(struct fixture *fixture) {
    for (int i = 0; i < STATUS_CONDITIONS; i++)
        status_meet(fixture->status, (enum status_condition)i);
}

static struct notify begin(struct fixture *fixture) {
    struct notify notify;
    notify_init(&notify, fixture->address, WATCHDOG_US, &fixture->clock, &fixture->log);
    return notify;
}

/* Turns for so long; returns how often it said that it is alive. */
static int turns(struct fixture *fixture, struct notify *notify, int64_t ms, bool is_beating) {
    int count = 0;
    for (int64_t passed = 0; passed < ms; passed += TURN_MS) {
        clock_manual_advance_ms(&fixture->manual, TURN_MS);
        if (is_beating)
            status_beat(fixture->pulse);
        notify_turn(notify, fixture->status);
        while (heard(fixture)[0] != '\0')
            count += strstr(fixture->text, "WATCHDOG=1") != NULL;
    }
    return count;
}

static void test_notify__is_silent_where_nobody_has_asked(void **state) {
    struct fixture *fixture = *state;
    struct notify notify;
    notify_init(&notify, "", NULL, &fixture->clock, &fixture->log);
    meet_all(fixture);
    notify_turn(&notify, fixture->status);
    notify_stopping(&notify, 1000);
    assert_string_equal(heard(fixture), "");
}

static void test_notify__asks_for_time_and_says_why_until_it_is_ready(void **state) {
    struct fixture *fixture = *state;
    struct notify notify = begin(fixture);
    meet_all(fixture);
    status_miss(fixture->status, STATUS_INTAKE, "partition 3 is halted");
    notify_turn(&notify, fixture->status);
    assert_string_equal(heard(fixture), "EXTEND_TIMEOUT_USEC=60000000\nSTATUS=intake: partition 3 is halted");
    status_meet(fixture->status, STATUS_INTAKE);
    notify_turn(&notify, fixture->status);
    assert_string_equal(heard(fixture), "READY=1\nSTATUS=ready");
}

static void test_notify__says_once_that_it_is_ready(void **state) {
    struct fixture *fixture = *state;
    struct notify notify = begin(fixture);
    meet_all(fixture);
    notify_turn(&notify, fixture->status);
    assert_string_equal(heard(fixture), "READY=1\nSTATUS=ready");
    status_miss(fixture->status, STATUS_DATABASE, "away");
    assert_string_equal(heard(fixture), "WATCHDOG=1\nSTATUS=ready");
    clock_manual_advance_ms(&fixture->manual, 10000);
    notify_turn(&notify, fixture->status);
    assert_string_equal(heard(fixture), "WATCHDOG=1\nSTATUS=database: away");
    status_meet(fixture->status, STATUS_DATABASE);
    notify_turn(&notify, fixture->status);
    assert_string_equal(heard(fixture), "");
}

static void test_notify__feeds_the_watchdog_three_times_in_its_time_while_every_loop_beats(void **state) {
    struct fixture *fixture = *state;
    struct notify notify = begin(fixture);
    meet_all(fixture);
    notify_turn(&notify, fixture->status);
    while (heard(fixture)[0] != '\0') {
    }
    assert_int_equal(turns(fixture, &notify, 60000, true), 6);
    assert_int_equal(turns(fixture, &notify, PULSE_LIMIT_MS, false), 2);
    assert_int_equal(turns(fixture, &notify, 60000, false), 0);
    assert_int_equal(turns(fixture, &notify, 10000, true), 1);
}

static void test_notify__says_that_it_stops_and_how_long_that_may_take(void **state) {
    struct fixture *fixture = *state;
    struct notify notify = begin(fixture);
    notify_stopping(&notify, 10000);
    assert_string_equal(heard(fixture), "STOPPING=1\nEXTEND_TIMEOUT_USEC=70000000\nSTATUS=draining");
}

static void test_notify__says_again_what_could_not_be_said(void **state) {
    struct fixture *fixture = *state;
    struct notify notify = begin(fixture);
    notify.address = "@leasehold-test-nobody-listens-here";
    meet_all(fixture);
    notify_turn(&notify, fixture->status);
    assert_true(notify.has_failed);
    notify.address = fixture->address;
    notify_turn(&notify, fixture->status);
    assert_string_equal(heard(fixture), "READY=1\nSTATUS=ready");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_notify__is_silent_where_nobody_has_asked),
        TEST(test_notify__asks_for_time_and_says_why_until_it_is_ready),
        TEST(test_notify__says_once_that_it_is_ready),
        TEST(test_notify__feeds_the_watchdog_three_times_in_its_time_while_every_loop_beats),
        TEST(test_notify__says_that_it_stops_and_how_long_that_may_take),
        TEST(test_notify__says_again_what_could_not_be_said),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

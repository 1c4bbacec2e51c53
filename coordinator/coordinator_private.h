/* What the files of the coordinator share: its state, and who does what with it. */
#ifndef LEASE_COORDINATOR_PRIVATE_H
#define LEASE_COORDINATOR_PRIVATE_H

#include "common/clock.h"
#include "common/event.h"
#include "common/log.h"
#include "common/token.h"
#include "coordinator/startup/admission.h"
#include "coordinator/console/console.h"
#include "coordinator/coordinator.h"
#include "coordinator/monitor/counts.h"
#include "coordinator/monitor/heartbeat.h"
#include "coordinator/intake/intake.h"
#include "coordinator/apply/lane.h"
#include "coordinator/startup/needs.h"
#include "coordinator/monitor/notify.h"
#include "coordinator/apply/reaper.h"
#include "coordinator/relay/relay.h"
#include "coordinator/monitor/status.h"
#include "coordinator/apply/store.h"
#include "coordinator/monitor/survey.h"

#include <pthread.h>
#include <stdatomic.h>

enum { NAME_SIZE = 64 };

enum kind_input { INPUT_UNCHECKED, INPUT_UNREADABLE, INPUT_LISTED };

struct decoder {
    const struct kinds *kinds;
    struct token_keys *keys;
    const char *topic_prefix; /* NULL: any input topic may carry any command */
};

struct lane_slot {
    char name[NAME_SIZE], application[NAME_SIZE + 32];
    struct store *store;
    struct lane *lane;
};

struct coordinator {
    const struct options *options;
    struct log log;
    struct clock clock;
    struct notify notify;
    struct kafka_settings kafka;
    char *group;
    char application[NAME_SIZE + 64];

    struct kinds kinds;
    enum kind_input inputs[NEEDS_KINDS_MAX]; /* of each kind; the heartbeat thread's once it runs */
    struct decoder decoder;
    struct intake_topic topics[INTAKE_TOPICS_MAX];
    _Atomic size_t topic_count;
    _Atomic int64_t lag_ms[INTAKE_TOPICS_MAX];

    struct counts *counts;
    struct status *status;
    struct status_pulse *intake_pulse, *reaper_pulse;
    struct admission *admission;
    struct console *console; /* NULL: none is wanted */
    struct lane_slot *lanes;
    struct lane **lane_pointers;
    size_t lane_count;
    struct relay *relay;
    struct reaper *reaper;
    struct intake *intake;
    struct survey *survey;
    struct heartbeat *heartbeat;

    int stop_fd;
    _Atomic bool is_stopping;
    _Atomic bool has_relay, has_reaper, has_intake; /* the pointers above may be used by the lanes' events */
    _Atomic int64_t away_since_ms; /* 0 while PostgreSQL answers */
    _Atomic uint64_t in_trouble;   /* who has trouble with it: bit 0 the reaper or the intake, the others the lanes */
    pthread_mutex_t failure_mutex;
    struct error failure; /* the first; kind NONE while there is none */
};

/* The first failure is the one that counts: logs it and asks for the end. Any thread. */
void coordinator_fail(struct coordinator *coordinator, const char *what, const struct error *error);

/* coordinator_start.c: looks whether everything is there, waiting a bounded time. */
bool coordinator_look_around(struct coordinator *coordinator, struct error *error) MUST_USE;
struct needs_client coordinator_client(const struct coordinator *coordinator);

/* coordinator_inputs.c. At the start, the renewals are listed first and then the readable topics of the kinds. */
void coordinator_list_renewals(struct coordinator *coordinator);
bool coordinator_look_at_topics(struct coordinator *coordinator, struct error *error) MUST_USE;
/* Gives the intake the topics that have become readable since the start. The heartbeat's `searched`. */
void coordinator_list_new_topics(void *context, size_t kind_count, struct leaderless *found);

/* coordinator_parts.c */
bool coordinator_start_parts(struct coordinator *coordinator, struct error *error) MUST_USE;
void coordinator_stop_parts(struct coordinator *coordinator, int drain_ms);

/* coordinator_events.c */
struct lane_events coordinator_lane_events(struct coordinator *coordinator);
struct reaper_events coordinator_reaper_events(struct coordinator *coordinator);
struct intake_events coordinator_intake_events(struct coordinator *coordinator);
int64_t coordinator_away_since_ms(void *coordinator); /* since when PostgreSQL does not answer, 0 while it does */
void coordinator_on_kafka_log(void *coordinator, int level, const char *facility, const char *text);
void coordinator_on_moved(void *coordinator); /* the admission's: another server, or after a jump */
void coordinator_on_relay_failed(void *coordinator, const struct error *error);
void coordinator_judge_relay(struct coordinator *coordinator, const struct relay_status *relay); /* is it fit to be ready? */

#endif

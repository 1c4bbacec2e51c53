/* doctor: what the files of 'leasectl doctor' share. Each check looks at one thing that a coordinator needs, says what it saw, and notes what
 * others may build on. Rules are the coordinator's own (needs.h, admission.h, lease.server_conditions); here is only the telling.
 *
 * Nothing is changed by any of it. One thread. */
#ifndef LEASE_CLI_DOCTOR_H
#define LEASE_CLI_DOCTOR_H

#include "common/kafka_admin.h"
#include "coordinator/cli/cli.h"
#include "coordinator/startup/needs.h"

enum doctor_state { DOCTOR_OK, DOCTOR_WARNING, DOCTOR_PROBLEM, DOCTOR_STATES };
extern const char *const doctor_state_names[DOCTOR_STATES];

/* What there is to build on. */
enum {
    DOCTOR_SETTINGS = 1,     /* leasectl's: it knows where the servers are */
    DOCTOR_COORDINATOR = 2,  /* the coordinator's */
    DOCTOR_DATABASE = 4,
    DOCTOR_SCHEMA = 8,
    DOCTOR_BROKERS = 16,
    DOCTOR_TOPICS = 32,
    DOCTOR_MIGRATED = 64, /* as far as this login can tell */
    DOCTOR_OUTPUTS = 128, /* they may be read */
    DOCTOR_IDENTITY = 256, /* its logins and settings are taken for a coordinator's */
};

struct checks;

struct doctor {
    struct cli *cli;
    struct checks *application; /* whose report gets the lines; NULL: `output` gets them */
    struct buf *left_out;       /* the names of the checks that could not be made */
    unsigned has;
    struct options coordinator; /* only with DOCTOR_COORDINATOR */
    struct db *db;
    struct kafka_settings kafka;
    struct kafka_admin *admin;
    char *group; /* the coordinators' */
    struct output output;
    size_t counts[DOCTOR_STATES];
};

/* One line. `advice`: what to do unless it is ok; may be NULL. */
void doctor_say(struct doctor *doctor, enum doctor_state state, const char *check, const char *advice, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* A problem that another module found. */
void doctor_say_error(struct doctor *doctor, const char *check, const struct error *error);

/* Adds the checks of the installation to an application's report. */
void doctor_check_installation(struct cli *cli, struct checks *application, struct buf *ret_left_out);
/* False if an application is checked without a coordinator's settings, as on its own host. */
bool doctor_acts_as_coordinator(const struct doctor *doctor);
bool doctor_is_throwaway(const struct doctor *doctor); /* losing everything is fine */

/* doctor_database.c */
void doctor_look_at_database(struct doctor *doctor);
void doctor_look_at_clock(struct doctor *doctor);
void doctor_look_at_server(struct doctor *doctor);
void doctor_look_at_history(struct doctor *doctor);
void doctor_look_at_functions(struct doctor *doctor);
void doctor_look_at_schema(struct doctor *doctor);
void doctor_look_at_stuck(struct doctor *doctor);

/* doctor_kafka.c */
void doctor_look_at_brokers(struct doctor *doctor);
void doctor_look_at_topics(struct doctor *doctor);
void doctor_look_at_leaders(struct doctor *doctor);
void doctor_look_at_outputs(struct doctor *doctor);
void doctor_look_at_inputs(struct doctor *doctor);
void doctor_look_at_group(struct doctor *doctor);
void doctor_look_at_witness(struct doctor *doctor);

/* doctor_state.c */
void doctor_look_at_state(struct doctor *doctor);

#endif

/* The steps of `leasectl apply`: what the set-up file asks for, how each part stands, and who must do what is left. */
#ifndef LEASE_CLI_PLAN_H
#define LEASE_CLI_PLAN_H

#include "common/kafka_admin.h"
#include "coordinator/cli/appdb/app_identity.h"
#include "coordinator/cli/call.h"
#include "coordinator/cli/setup/setup_file.h"

enum step_state {
    STEP_IN_PLACE,
    STEP_MISSING,
    STEP_OUTDATED,
    STEP_DONE,
    STEP_LEFT,       /* for someone with more privileges */
    STEP_DIFFERS,    /* and only an operator may change it */
    STEP_UNDECLARED, /* installed, but not in the file */
    STEP_UNSEEN,     /* this login cannot tell */
    STEP_FAILED,
};

enum step_party { PARTY_DATABASE, PARTY_LEASEHOLD, PARTY_KAFKA };

struct plan;
struct step;

/* A function that returns false has called step_fail or step_fail_with. */
struct step_type {
    const char *name;
    /* Sets the state. It changes nothing, and locks none of the user's tables against writes. */
    bool (*look)(struct plan *plan, struct step *step);
    bool (*make)(struct plan *plan, struct step *step);
    /* Appends the SQL that does the same. NULL for a step outside the application's database. */
    bool (*print)(struct plan *plan, struct step *step, struct buf *sql);
};

struct step {
    const struct step_type *type;
    const struct setup_section *section; /* may be NULL */
    char *subject;
    enum step_state state;
    enum step_party party; /* for whom it is left */
    enum cli_exit code;    /* of its failure */
    bool has_warning;      /* its detail is also printed as a note */
    bool is_tolerated;     /* it differs and is reported, but the deployment may go on */
    struct buf detail;
};

struct plan {
    struct cli *cli;
    struct setup_file file;
    enum app_dialect dialect;
    struct app_db *db;         /* NULL while a migration is printed, which has every step */
    struct db *coordinator;    /* NULL if no database is set */
    struct kafka_admin *admin; /* opened on first use */
    struct step *steps;
    size_t count;
    struct app_identity database; /* read by history_read */
    struct document *earlier;     /* see history.h; NULL if it was not read */
    struct buf entries;           /* the present file's part of the history */
    bool is_described;            /* the file was made from what is installed, so nobody has removed what it lacks */
    bool has_printed_guard;       /* PostgreSQL's, with the gate */
};

extern const struct step_type step_kind, step_guard, step_fenced, step_open_tables, step_outbox, step_tables,
    step_access, step_privileges, step_fences, step_former_login, step_former_open_table;

/* Records which settings the file has declared for a kind that is in place, unless the kind is another database's. */
bool step_kind_remember(struct plan *plan, struct step *step) MUST_USE;
/* Appends the other application or database to which the step's kind belongs, if there is one. */
bool step_kind_find_owner(struct plan *plan, struct step *step, struct buf *owner) MUST_USE;

/* Appends every grant of the file's logins, also those that they have. */
void step_privileges_write_all(const struct plan *plan, struct buf *script);
/* Whether --revoke names the step's login. */
bool step_former_login_is_asked(const struct plan *plan, const struct step *step);

/* Lists the file's steps anew, in the order in which they are made. */
void plan_list_steps(struct plan *plan);
struct step *plan_add_step(struct plan *plan, const struct step_type *type, const struct setup_section *section,
                           const char *subject);
/* Those of one type, or with NULL all. */
void plan_drop_steps(struct plan *plan, const struct step_type *type);
void plan_release(struct plan *plan);

bool step_needs_work(const struct step *step);
/* Sets the state, and replaces the detail. Always true. */
bool step_set(struct step *step, enum step_state state, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Both are always false. The second takes an error of the application's database. */
bool step_fail(struct step *step, enum cli_exit code, const char *format, ...) __attribute__((format(printf, 3, 4)));
bool step_fail_with(struct plan *plan, struct step *step, const struct error *error);
/* The same for an error of the coordinator's database or of Kafka. */
bool step_fail_in_leasehold(struct step *step, const struct error *error);

/* Runs one statement in the application's database, with the login's own search path. `parameters` ends with NULL. */
bool step_query(struct plan *plan, struct step *step, const char *sql, const char *const *parameters,
                const struct app_reader *reader) MUST_USE;
/* A reader's handler that appends the first column to its context, a struct buf, with ", " between rows. */
void step_list_rows(void *context, const struct app_row *row);

/* Runs statements that each end with a NUL; on PostgreSQL in one transaction. */
bool step_run_script(struct plan *plan, struct step *step, const struct buf *script) MUST_USE;
/* Appends them as the server's own client reads them. */
void step_print_script(const struct plan *plan, const struct buf *script, struct buf *sql);

/* ---- the single commands ---- */

/* As call_open, but a mistake fails the step. */
bool call_begin(struct call *call, struct plan *plan, struct step *step, const char *argument) MUST_USE;
/* Takes the command's exit status, and fails the step unless that is 0. */
bool call_end(struct call *call, struct step *step, enum cli_exit code) MUST_USE;
/* All three, and the release. With `sql`, appends what the command has printed. */
bool call_run(struct call *call, struct plan *plan, struct step *step, const char *argument, struct buf *sql) MUST_USE;

#endif

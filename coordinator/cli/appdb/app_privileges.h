/* The privileges that a login needs in an application's database, as GRANT statements and as a check. */
#ifndef LEASE_CLI_APP_PRIVILEGES_H
#define LEASE_CLI_APP_PRIVILEGES_H

#include "coordinator/cli/appdb/app_db.h"

/* What the login does. A set of these is a bit mask. */
enum app_use {
    APP_USE_JOBS = 1,
    APP_USE_GUARD = 2, /* and the gate */
    APP_USE_OUTBOX = 4,
    APP_USE_TRANSFERS = 8,
    APP_USE_FORWARDING = 16,
    APP_USE_JOB_FENCES = 32, /* a forwarder's look at the jobs' record */
    APP_USE_INSPECTION = 64, /* on MySQL: what `leasectl apply` reads of the gate */
    APP_USE_GUARD_INSPECTION = 128,
};

struct app_privilege {
    unsigned uses;
    const char *privileges; /* separated by ", " */
    /* PostgreSQL: SCHEMA, TABLE, SEQUENCE or FUNCTION. MySQL: DATABASE or TABLE. */
    const char *type;
    const char *objects; /* separated by ", ". On MySQL there is one, and "" is the current database */
};

/* Ends with zeros. */
const struct app_privilege *app_privileges_of(enum app_dialect dialect);

/* On MySQL, a login is USER or USER@HOST. */
void app_privileges_append_login(enum app_dialect dialect, const char *login, struct buf *sql);
/* As information_schema spells it. */
void app_privileges_append_grantee(enum app_dialect dialect, const char *login, struct buf *text);
/* Appends one or more statements, each followed by a NUL. */
void app_privileges_append_grant(enum app_dialect dialect, const struct app_privilege *privilege, const char *login,
                                 struct buf *script);

/* Whether the login has it. On MySQL that sees only direct grants, and only of an account that is visible. */
bool app_privileges_check(struct app_db *db, const struct app_privilege *privilege, const char *login, bool *ret_has,
                          struct error *error) MUST_USE;
/* A MySQL login sees other accounts only if it may read the server's tables of privileges. */
bool app_privileges_find_login(struct app_db *db, const char *login, bool *ret_found, bool *ret_sees_all,
                               struct error *error) MUST_USE;

/* Lets a job on MySQL see which tables its chunks use. MariaDB skips the statement. */
void app_privileges_append_locks_grant(const char *login, struct buf *sql);
/* Runs that, and only warns of a failure: a hosted server may refuse it, and jobs work without it. */
void app_privileges_grant_locks(struct cli *cli, struct app_db *db, const char *login);

#endif

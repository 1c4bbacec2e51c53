/* The step of `leasectl apply` for a login which the file no longer names for some work. Another file or program may
 * still use that login, so only --revoke takes its grants back. */
#include "coordinator/cli/appdb/app_privileges.h"
#include "coordinator/cli/apply/history.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/mysql/mysql_script.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/text.h"

#include <string.h>

enum {
    OF_APPLICATION = APP_USE_JOBS | APP_USE_GUARD | APP_USE_OUTBOX | APP_USE_TRANSFERS,
    OF_FORWARDER = APP_USE_FORWARDING | APP_USE_JOB_FENCES,
};

#define MYSQL_RECORD                                                                                                   \
    " FROM lease_gate.granted WHERE home = DATABASE() AND grantee = $1 AND object = $2 AND privileges = $3"

struct revocation {
    struct plan *plan;
    struct step *step;
    struct buf grantee, script;
    unsigned former_uses, kept_uses;
    bool is_seen; /* the server shows this session the login's privileges */
    bool is_due;  /* the login still has something to lose */
};

static bool is_login(const struct revocation *revocation, const char *login) {
    struct buf grantee = BUF_INIT;
    if (login != NULL)
        app_privileges_append_grantee(revocation->plan->dialect, login, &grantee);
    bool is_same = strcmp(buf_text(&grantee), buf_text(&revocation->grantee)) == 0;
    buf_release(&grantee);
    return is_same;
}

static bool is_kept(const struct revocation *revocation, const char *privilege, const char *objects) {
    for (const struct app_privilege *one = app_privileges_of(revocation->plan->dialect); one->uses != 0; one++)
        if ((one->uses & revocation->kept_uses) != 0 && strcmp(one->objects, objects) == 0 &&
            strstr(one->privileges, privilege) != NULL)
            return true;
    return false;
}

static void keep_statement(void *context, const struct app_row *row) {
    struct revocation *revocation = context;
    revocation->is_due = true;
    if (revocation->plan->dialect == APP_POSTGRESQL)
        buf_append(&revocation->script, row->values[0], row->sizes[0] + 1);
}

/* MySQL refuses to revoke what is not granted, so its script looks again when it runs. */
static bool add_privilege(struct revocation *revocation, const struct app_privilege *grant, const char *privilege) {
    struct plan *plan = revocation->plan;
    const char *sql = cli_query(plan->dialect == APP_MYSQL ? "apply/revocations_mysql" : "apply/revocations");
    const char *const parameters[] = {buf_text(&revocation->grantee), privilege, grant->type, grant->objects, NULL};
    if (plan->dialect == APP_MYSQL) {
        buf_append_text(&revocation->script, "SET @leasehold_sql = COALESCE((");
        app_db_append_statement(plan->db, strstr(sql, "SELECT"), parameters, 4, &revocation->script);
        mysql_script_add(&revocation->script, "), 'DO 0')");
        mysql_script_add_prepared(&revocation->script);
    }
    return step_query(plan, revocation->step, sql, parameters, &(struct app_reader){keep_statement, revocation});
}

/* step_privileges.c describes the record. */
static bool forget_mysql_record(struct revocation *revocation, const struct app_privilege *grant) {
    struct plan *plan = revocation->plan;
    const char *const parameters[] = {buf_text(&revocation->grantee), grant->objects, grant->privileges};
    struct error error;
    bool is_recorded = false;
    if (!app_db_query(plan->db, "SELECT 1" MYSQL_RECORD, parameters, 3,
                      &(struct app_reader){app_db_note_row, &is_recorded}, &error))
        return app_db_is_unavailable(&error) || step_fail_with(plan, revocation->step, &error);
    if (is_recorded) {
        revocation->is_due = true;
        app_db_append_statement(plan->db, "DELETE" MYSQL_RECORD, parameters, 3, &revocation->script);
        mysql_script_end_statement(&revocation->script);
        mysql_script_add(&revocation->script, "COMMIT");
    }
    return true;
}

static bool add_grant(struct revocation *revocation, const struct app_privilege *grant) {
    static const char *const privileges[] = {"USAGE", "EXECUTE", "SELECT", "INSERT", "UPDATE", "DELETE"};
    if ((grant->uses & revocation->former_uses) == 0 || (grant->uses & revocation->kept_uses) != 0)
        return true;
    for (size_t i = 0; i < sizeof privileges / sizeof *privileges; i++) {
        bool is_lost =
            strstr(grant->privileges, privileges[i]) != NULL && !is_kept(revocation, privileges[i], grant->objects);
        if (is_lost && !add_privilege(revocation, grant, privileges[i]))
            return false;
    }
    return revocation->plan->dialect != APP_MYSQL || forget_mysql_record(revocation, grant);
}

/* The login of this session keeps everything, because it is the default for both kinds of work. */
static bool find_uses(struct revocation *revocation) {
    struct plan *plan = revocation->plan;
    const char *login = revocation->step->subject;
    struct buf self = BUF_INIT;
    bool is_ok =
        step_query(plan, revocation->step, "SELECT CURRENT_USER", NULL, &(struct app_reader){step_list_rows, &self});
    bool is_self = is_login(revocation, buf_text(&self));
    if (history_had(plan, NULL, HISTORY_LOGIN, login))
        revocation->former_uses |= OF_APPLICATION;
    if (history_had(plan, NULL, HISTORY_FORWARDER, login))
        revocation->former_uses |= OF_FORWARDER;
    if (is_self || is_login(revocation, setup_file_get(&plan->file, "login")))
        revocation->kept_uses |= OF_APPLICATION;
    if (is_self || is_login(revocation, setup_file_forwarder(&plan->file)))
        revocation->kept_uses |= OF_FORWARDER;
    buf_release(&self);
    return is_ok;
}

/* Release the revocation after a failure too. */
static bool prepare(struct plan *plan, struct step *step, struct revocation *revocation) {
    static const struct app_privilege locks = {APP_USE_JOBS, "SELECT", "TABLE", "performance_schema.metadata_locks"};
    struct error error;
    bool exists = false;
    *revocation = (struct revocation){.plan = plan, .step = step};
    app_privileges_append_grantee(plan->dialect, step->subject, &revocation->grantee);
    if (!app_privileges_find_login(plan->db, step->subject, &exists, &revocation->is_seen, &error))
        return step_fail_with(plan, step, &error);
    /* The file's logins may have their privileges only as members of this one. MySQL's step ignores such privileges. */
    if (plan->dialect == APP_POSTGRESQL)
        step_privileges_write_all(plan, &revocation->script);
    bool is_ok = find_uses(revocation);
    for (const struct app_privilege *one = app_privileges_of(plan->dialect); is_ok && one->uses != 0; one++)
        is_ok = add_grant(revocation, one);
    return is_ok && (plan->dialect != APP_MYSQL || add_grant(revocation, &locks));
}

static void release(struct revocation *revocation) {
    buf_release(&revocation->grantee);
    buf_release(&revocation->script);
}

/* During a rolling deployment, the application's older processes still need their login. If the file keeps that login
 * for its other work, nothing tells those processes from the ones that may stay. */
static bool wait_if_connected(struct plan *plan, struct step *step) {
    const char *sql = plan->dialect == APP_MYSQL
                          ? "SELECT 1 FROM information_schema.processlist WHERE user = SUBSTRING_INDEX($1, '@', 1) AND "
                            "db = DATABASE()"
                          : "SELECT FROM pg_stat_activity WHERE usename = $1 AND datname = current_database()";
    bool is_connected = false;
    if (!step_query(plan, step, sql, (const char *const[]){step->subject, NULL},
                    &(struct app_reader){app_db_note_row, &is_connected}))
        return false;
    step->is_tolerated = is_connected;
    return !is_connected || step_set(step, STEP_DIFFERS,
                                     "it is still connected, and keeps its privileges. Run this command again once "
                                     "its programs use the new login, and while any others that use it are stopped");
}

bool step_former_login_is_asked(const struct plan *plan, const struct step *step) {
    const char *login = plan->cli->command == &command_apply ? arguments_text(&plan->cli->arguments, "revoke") : NULL;
    return login != NULL && strcmp(login, step->subject) == 0;
}

/* The history keeps the login, so that a later run can revoke. */
static void offer_revocation(struct plan *plan, struct step *step, const struct revocation *revocation) {
    step->has_warning =
        step_set(step, STEP_UNDECLARED, "it keeps its privileges. Once no program uses it, run: leasectl apply ");
    text_append_shell_word(&step->detail, plan->file.path);
    buf_append_text(&step->detail, " --revoke ");
    text_append_shell_word(&step->detail, step->subject);
    if ((revocation->former_uses & OF_APPLICATION) != 0)
        history_note(plan, NULL, HISTORY_LOGIN, step->subject);
    if ((revocation->former_uses & OF_FORWARDER) != 0)
        history_note(plan, NULL, HISTORY_FORWARDER, step->subject);
}

static bool look(struct plan *plan, struct step *step) {
    struct revocation revocation;
    bool is_ok = prepare(plan, step, &revocation);
    bool has_record = setup_file_has_guard(&plan->file) || setup_file_has_outbox(&plan->file);
    bool is_unseen = !revocation.is_seen && !has_record;
    if (is_ok && (revocation.is_due || is_unseen) && !step_former_login_is_asked(plan, step)) {
        offer_revocation(plan, step, &revocation);
    } else if (is_ok && revocation.is_due) {
        step_set(step, STEP_OUTDATED, "it loses the privileges that the file no longer gives it");
        is_ok = wait_if_connected(plan, step);
    } else if (is_ok && is_unseen) {
        step_set(step, STEP_UNSEEN, "only an administrator sees its privileges; --print-sql prints what revokes them");
    } else if (is_ok) {
        step->state = STEP_IN_PLACE;
    }
    release(&revocation);
    return is_ok;
}

/* PostgreSQL only warns of a revocation by a login that does not own the object. */
static bool make(struct plan *plan, struct step *step) {
    struct revocation before, after = {0};
    bool is_ok = prepare(plan, step, &before) && (!before.is_seen || step_run_script(plan, step, &before.script)) &&
                 prepare(plan, step, &after);
    if (is_ok && after.is_due)
        is_ok = step_fail(step, CLI_PERMISSION, "this login may not revoke its privileges");
    release(&before);
    release(&after);
    return is_ok;
}

/* MySQL shows another login's sessions only to an administrator, so the script looks for itself. */
static void print_connection_check(struct plan *plan, const struct step *step, struct buf *sql) {
    struct buf script = BUF_INIT;
    app_db_append_statement(plan->db, strstr(cli_query("apply/refuse_connected_mysql"), "SET"),
                            (const char *const[]){step->subject}, 1, &script);
    mysql_script_end_statement(&script);
    mysql_script_add_prepared(&script);
    step_print_script(plan, &script, sql);
    buf_release(&script);
}

static bool print(struct plan *plan, struct step *step, struct buf *sql) {
    struct revocation revocation;
    bool is_ok = prepare(plan, step, &revocation);
    buf_append_text(sql, "-- The next statements revoke what the file no longer gives to a login. Programs that still "
                         "use it will fail.\n");
    if (plan->dialect == APP_MYSQL)
        print_connection_check(plan, step, sql);
    step_print_script(plan, &revocation.script, sql);
    release(&revocation);
    return is_ok;
}

const struct step_type step_former_login = {"former login", look, make, print};

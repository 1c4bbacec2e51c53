/* A thread that turns lapsed leases over; see reaper.h. */
#include "coordinator/apply/reaper.h"

#include "common/backoff.h"
#include "common/buf.h"
#include "common/clock.h"
#include "common/crash.h"
#include "common/db.h"
#include "common/process.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    HOUSEKEEP_MS = 60 * 1000,
    HOUSEKEEP_AGAIN_MS = 1000, /* where more was left than one call takes */
    DEADLINE_MS = 20 * 1000,
    STATEMENT_MS = 10 * 1000, /* ends what a user's trigger does in an edit or a start, in time for its answer to be heard */
    HOUSEKEEP_DEADLINE_MS = 120 * 1000, /* dropping a partition may wait for a reader */
    SKIPPED_US = 5000, /* a lapse that is due and was not turned over is in another's hands: look again then */
    RETRY_BASE_MS = 20,
    RETRY_MAXIMUM_MS = 2000,
    LINE_LIMIT = 20,  /* starts in one transaction: each may stamp 10,000 rows */
    EDITS_LIMIT = 500,
    ENQUEUED_LIMIT = 200,
    SERVE_ROUNDS = 10, /* of each, before the next look at lapses */
    PASSING_MAX = 5,   /* errors that should pass, one after the other, until only one is tried at once */
};

/* A connection, made when it is needed. */
struct session {
    const char *application_name;
    struct db *db;
    int64_t lost_at_ms;
};

/* What waits for the end of a lease, and how many of it are tried at once: after a refused commit half as many, until one is alone with it.
 * That one is answered instead of tried. `sql` returns how many it answered, at how many it looked, and which it was if there was one only. */
struct waiting {
    const char *name, *sql;
    int limit_max, limit;
    int served, looked;
    int passing;     /* errors that should have passed, one after the other */
    int failures;    /* see DB_DISTRUSTED_MAX */
    int64_t alone;   /* 0: none, or several */
    int64_t refused; /* the one to be answered, with the code of `fault`; 0: none */
    struct error fault;
};

struct reaper {
    struct reaper_options options;
    struct waiting line, edits, enqueued;
    bool is_line_first; /* edits hold up starts that came later, so they are served first; but what failed comes last the next time */
    struct session own;     /* no stranger's code runs in it: it may listen, and show what it likes for as long as it lives */
    struct session serving; /* for what waits: triggers of users' tables run in it */
    struct backoff backoff;
    int64_t offset_us;   /* database clock − monotonic clock, as last seen */
    int64_t next_us;     /* database time of the earliest lapse known; INT64_MAX: none */
    int64_t looked_ms;   /* monotonic */
    int64_t housekept_ms;
    uint64_t findings;   /* a sum over what was last told of guarded tables */
    _Atomic int64_t noted_us; /* earliest expiry that lanes told since the last look */
    _Atomic bool is_stopping;
    int wake_fd;
    pthread_t thread;
};

static int64_t now_ms(void) {
    return clock_monotonic_us() / 1000;
}

static void wake(struct reaper *reaper) {
    const uint64_t one = 1;
    ssize_t written = write(reaper->wake_fd, &one, sizeof one);
    (void)written; /* full means that it is awake anyway */
}

void reaper_note(struct reaper *reaper, int64_t expiry_us) {
    int64_t known = atomic_load(&reaper->noted_us);
    while (expiry_us < known)
        if (atomic_compare_exchange_weak(&reaper->noted_us, &known, expiry_us)) {
            wake(reaper);
            return;
        }
}

int64_t reaper_parse_payload(const char *payload) {
    const char *space = strchr(payload, ' ');
    char *end;
    if (space == NULL || space[1] == '\0')
        return INT64_MAX;
    errno = 0;
    long long ms = strtoll(space + 1, &end, 10);
    if (errno != 0 || *end != '\0' || ms <= 0 || ms > INT64_MAX / 1000)
        return INT64_MAX;
    return (int64_t)ms * 1000;
}

int64_t reaper_next_look(int looked, int turned, int64_t next_us, int64_t now_us) {
    if (looked >= REAPER_LIMIT)
        return INT64_MIN;
    return turned == 0 && next_us <= now_us ? now_us + SKIPPED_US : next_us;
}

/* ---- the connection ---- */

static void drop_connection(struct session *session) {
    if (session->db != NULL)
        session->lost_at_ms = now_ms();
    db_free(session->db);
    session->db = NULL;
}

/* With one of them the other is given up: behind the same address another server may be the primary now. */
static bool is_lost(const struct session *session) {
    return session->db != NULL && !db_is_usable(session->db);
}

static bool open_connection(const struct reaper *reaper, struct session *session, struct error *error) {
    if (db_is_usable(session->db))
        return true;
    drop_connection(session);
    const struct db_options options = {
        .conninfo = reaper->options.database,
        .application_name = session->application_name,
        .needs_session = true,
        .connect_ms = 3000,
        .deadline_ms = DEADLINE_MS,
        .statement_timeout_ms = STATEMENT_MS,
        .idle_in_transaction_ms = reaper->options.idle_in_transaction_ms,
    };
    if (!db_connect(&options, &session->db, error))
        return false;
    if (reaper->options.admit(reaper->options.admit_context, session->db, session->lost_at_ms, error))
        return true;
    db_free(session->db); /* not admitted: nothing may be done on it */
    session->db = NULL;
    return false;
}

static bool open_own(struct reaper *reaper, struct error *error) {
    if (db_is_usable(reaper->own.db))
        return true;
    reaper->next_us = INT64_MIN; /* whatever was known, others may have granted since */
    if (!open_connection(reaper, &reaper->own, error))
        return false;
    if (db_execute(reaper->own.db, "LISTEN lease_journal", error))
        return true;
    drop_connection(&reaper->own);
    return false;
}

/* ---- one look ---- */

static const char reap_sql[] = "SELECT turned, granted, next_check, now, looked, has_line, has_edits, has_enqueued FROM lease.reap($1)";

struct look {
    int turned, granted;
    int looked; /* at how many due leases, turned over or not */
    int64_t next_us, now_us;
    bool has_line;  /* starts wait for what others hold */
    bool has_edits; /* edits are parked, or asked for in SQL */
    bool has_enqueued;
};

static bool reap_in_transaction(struct db *db, void *ret, struct error *error) {
    struct look *ret_look = ret;
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_int4(&params, REAPER_LIMIT);
    bool is_good = db_query(db, "reap", reap_sql, &params, &rows, error);
    db_params_release(&params);
    if (!is_good)
        return false;
    ret_look->turned = db_int4(rows, 0, 0);
    ret_look->granted = db_int4(rows, 0, 1);
    ret_look->next_us = db_is_null(rows, 0, 2) ? INT64_MAX : db_timestamptz(rows, 0, 2);
    ret_look->now_us = db_timestamptz(rows, 0, 3);
    ret_look->looked = db_int4(rows, 0, 4);
    ret_look->has_line = db_bool(rows, 0, 5);
    ret_look->has_edits = db_bool(rows, 0, 6);
    ret_look->has_enqueued = db_bool(rows, 0, 7);
    db_result_free(rows);
    if (ret_look->looked > 0 && CRASH_POINT("reaper.picked"))
        return error_set(error, ERROR_RETRY, "crash_point", "reaper.picked");
    return true;
}

static bool in_transaction(struct db *db, bool (*step)(struct db *db, void *ret, struct error *error), void *ret, struct error *error) {
    if (!db_begin(db, error))
        return false;
    if (!step(db, ret, error)) {
        struct error ignored = {0};
        db_rollback(db, &ignored);
        return false;
    }
    /* A commit in doubt needs no answer here: what was turned over, or not, is seen at the next look. */
    return db_commit(db, error) == COMMIT_DONE;
}

static bool serve_in_transaction(struct db *db, void *ret, struct error *error) {
    struct waiting *waiting = ret;
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_int4(&params, waiting->refused != 0 ? 1 : waiting->limit);
    if (waiting->refused != 0)
        db_param_int8(&params, waiting->refused);
    else
        db_param_null(&params, DB_INT8);
    db_param_text(&params, waiting->refused != 0 ? waiting->fault.code : NULL);
    bool is_good = db_query(db, waiting->name, waiting->sql, &params, &rows, error);
    db_params_release(&params);
    if (is_good) {
        waiting->served = db_int4(rows, 0, 0);
        waiting->looked = db_int4(rows, 0, 1);
        waiting->alone = db_int8(rows, 0, 2);
    }
    db_result_free(rows);
    return is_good;
}

/* Whoever was served may have made way for others, and behind as many as were looked at there may be more that are due. */
static bool may_be_more(const struct waiting *waiting) {
    return waiting->served > 0 || waiting->looked >= waiting->limit || waiting->refused != 0;
}

/* Is it to blame that was tried alone? A trigger of a user's table can refuse the commit, and also end the session there, again and again. */
static bool is_refused(struct waiting *waiting, const struct error *error) {
    bool is_alone = waiting->alone != 0 && waiting->alone != waiting->refused;
    waiting->failures = is_alone && strcmp(error->code, "db_commit_distrusted") == 0 ? waiting->failures + 1 : 0;
    return is_alone && (error->kind == ERROR_REJECT || waiting->failures >= DB_DISTRUSTED_MAX);
}

/* After a failure: true if the next try is another one. What a user's trigger left for the commit was refused there with all that was served beside it. */
static bool narrow(struct reaper *reaper, struct waiting *waiting, const struct error *error) {
    if (is_refused(waiting, error)) {
        waiting->passing = waiting->failures = 0;
        waiting->refused = waiting->alone;
        waiting->fault = *error;
        log_write(reaper->options.log, LOG_WARNING, "a table's trigger failed at the commit", "what", waiting->name, "code", error->code, NULL);
        return true;
    }
    if (error->kind == ERROR_RETRY && ++waiting->passing < PASSING_MAX)
        return false;
    waiting->passing = 0;
    if (error->kind == ERROR_FATAL || waiting->refused != 0 || waiting->limit == 1) { /* even its answer is refused, or it is no commit that fails */
        waiting->refused = 0;
        return false;
    }
    waiting->limit = error->kind == ERROR_REJECT ? waiting->limit / 2 : 1;
    return true;
}

static void widen(struct waiting *waiting) {
    waiting->refused = 0;
    waiting->passing = waiting->failures = 0;
    waiting->limit = waiting->limit > waiting->limit_max / 2 ? waiting->limit_max : waiting->limit * 2;
}

/* Tries them while that gets on. Not for ever: lapses wait for us too. */
static bool serve(struct reaper *reaper, struct waiting *waiting, struct error *error) {
    for (int rounds = 0; rounds < SERVE_ROUNDS; rounds++) {
        waiting->alone = 0;
        if (!open_connection(reaper, &reaper->serving, error)) {
            waiting->failures = 0;
            return false;
        }
        if (!in_transaction(reaper->serving.db, serve_in_transaction, waiting, error)) {
            if (!narrow(reaper, waiting, error))
                return false;
            continue;
        }
        if (waiting->served > 0)
            reaper->options.events.reaped(reaper->options.events.context, 0, waiting == &reaper->enqueued ? 0 : waiting->served, 0);
        bool goes_on = may_be_more(waiting);
        widen(waiting);
        if (!goes_on)
            return true;
    }
    reaper->next_us = INT64_MIN;
    return true;
}

static bool serve_both(struct reaper *reaper, const struct look *found, struct error *error) {
    for (int i = 0; i < 2; i++) {
        bool is_edits = reaper->is_line_first != (i == 0);
        if (!(is_edits ? found->has_edits : found->has_line) || serve(reaper, is_edits ? &reaper->edits : &reaper->line, error))
            continue;
        reaper->is_line_first = is_edits;
        return false;
    }
    reaper->is_line_first = false;
    return true;
}

static bool look_once(struct reaper *reaper, struct look *ret_found, struct error *error) {
    atomic_store(&reaper->noted_us, INT64_MAX);
    int64_t due_us = reaper->next_us;
    if (!in_transaction(reaper->own.db, reap_in_transaction, ret_found, error))
        return false;
    reaper->looked_ms = now_ms();
    reaper->offset_us = ret_found->now_us - clock_monotonic_us();
    reaper->next_us = reaper_next_look(ret_found->looked, ret_found->turned, ret_found->next_us, ret_found->now_us);
    reaper->options.events.looked(reaper->options.events.context);
    if (ret_found->turned > 0 || ret_found->granted > 0) {
        int64_t late_us = due_us > 0 && due_us < ret_found->now_us ? ret_found->now_us - due_us : 0;
        reaper->options.events.reaped(reaper->options.events.context, ret_found->turned, ret_found->granted, late_us);
    }
    return true;
}

/* ---- guarded tables ---- */

static const char findings_sql[] =
    "SELECT coalesce(type, ''), table_name, code, finding, remedy, stops_starts FROM lease.guard_findings WHERE NOT is_advice ORDER BY table_name, code, finding LIMIT 200";

static uint64_t add_to_sum(uint64_t sum, const char *text) {
    for (; *text != '\0'; text++)
        sum = (sum ^ (unsigned char)*text) * UINT64_C(1099511628211); /* FNV-1a */
    return sum;
}

static uint64_t sum_of(const struct db_result *rows) {
    uint64_t sum = UINT64_C(14695981039346656037);
    for (size_t row = 0; row < db_rows(rows); row++)
        for (size_t column = 0; column < 4; column++)
            sum = add_to_sum(sum, db_text(rows, row, column, NULL));
    return db_rows(rows) > 0 ? sum : 0;
}

/* Says what is wrong with guarded tables, or with one that should be guarded: at the start, and when it has changed. */
static bool look_at_guards(struct reaper *reaper, struct error *error) {
    struct db_result *rows = NULL;
    int stopping = 0;
    if (!db_query(reaper->own.db, "guard_findings", findings_sql, NULL, &rows, error))
        return false;
    bool is_news = sum_of(rows) != reaper->findings;
    for (size_t row = 0; row < db_rows(rows); row++) {
        stopping += db_bool(rows, row, 5);
        if (is_news)
            log_write(reaper->options.log, LOG_WARNING, "guard", "code", db_text(rows, row, 2, NULL), "table", db_text(rows, row, 1, NULL), "type",
                      db_text(rows, row, 0, NULL), "finding", db_text(rows, row, 3, NULL), "remedy", db_text(rows, row, 4, NULL), NULL);
    }
    reaper->findings = sum_of(rows);
    reaper->options.events.guarded(reaper->options.events.context, stopping, (int)db_rows(rows) - stopping);
    db_result_free(rows);
    return true;
}

/* ---- once a minute ---- */

static bool limit_statements(struct reaper *reaper, int ms, struct error *error) {
    struct buf sql = BUF_INIT;
    buf_appendf(&sql, "SET statement_timeout = %d", ms);
    bool is_good = db_execute(reaper->own.db, buf_text(&sql), error);
    buf_release(&sql);
    return is_good;
}

static bool housekeep_when_due(struct reaper *reaper, struct error *error) {
    if (now_ms() < reaper->housekept_ms + HOUSEKEEP_MS)
        return true;
    reaper->housekept_ms = now_ms();
    process_return_memory();
    if (!limit_statements(reaper, HOUSEKEEP_DEADLINE_MS, error))
        return false;
    db_set_deadline(reaper->own.db, HOUSEKEEP_DEADLINE_MS);
    struct db_result *rows = NULL;
    bool is_good = db_query(reaper->own.db, NULL, "SELECT lease.housekeep()", NULL, &rows, error);
    if (is_good && db_bool(rows, 0, 0))
        reaper->housekept_ms -= HOUSEKEEP_MS - HOUSEKEEP_AGAIN_MS;
    db_result_free(rows);
    db_set_deadline(reaper->own.db, DEADLINE_MS);
    if (!is_good) {
        drop_connection(&reaper->own); /* it has another limit than it should */
        return false;
    }
    return limit_statements(reaper, STATEMENT_MS, error) && look_at_guards(reaper, error);
}

/* ---- between two looks ---- */

static int64_t ms_until_next_look(const struct reaper *reaper) {
    int64_t poll_left_ms = reaper->looked_ms + reaper->options.poll_ms - now_ms();
    int64_t noted_us = atomic_load(&reaper->noted_us);
    int64_t next_us = noted_us < reaper->next_us ? noted_us : reaper->next_us;
    if (next_us == INT64_MIN || poll_left_ms <= 0)
        return 0;
    if (next_us == INT64_MAX)
        return poll_left_ms;
    int64_t left_us = next_us - (clock_monotonic_us() + reaper->offset_us);
    if (left_us <= 0)
        return 0;
    int64_t left_ms = (left_us + 999) / 1000;
    return left_ms < poll_left_ms ? left_ms : poll_left_ms;
}

static void clear_wake(struct reaper *reaper) {
    uint64_t count;
    ssize_t size = read(reaper->wake_fd, &count, sizeof count);
    (void)size;
}

/* Until it is time for the next look. False when the connection is lost. */
static bool wait_for_next_look(struct reaper *reaper, struct error *error) {
    for (;;) {
        int64_t left_ms = ms_until_next_look(reaper);
        struct db_notification notification;
        if (left_ms <= 0 || atomic_load(&reaper->is_stopping))
            return true;
        switch (db_wait(reaper->own.db, (int)left_ms, reaper->wake_fd, &notification, error)) {
        case DB_WAIT_NOTIFIED: {
            int64_t expiry_us = reaper_parse_payload(notification.payload);
            if (expiry_us < reaper->next_us)
                reaper->next_us = expiry_us;
            break;
        }
        case DB_WAIT_WOKEN:
            clear_wake(reaper);
            break;
        case DB_WAIT_TIMEOUT:
            break;
        case DB_WAIT_LOST:
            return false;
        }
    }
}

static void wait_before_retry(struct reaper *reaper, const struct error *error) {
    reaper->options.events.retries(reaper->options.events.context, error);
    int64_t until_ms = now_ms() + backoff_next_ms(&reaper->backoff);
    for (int64_t left; !atomic_load(&reaper->is_stopping) && (left = until_ms - now_ms()) > 0;) {
        struct pollfd slot = {.fd = reaper->wake_fd, .events = POLLIN};
        if (poll(&slot, 1, (int)left) > 0)
            clear_wake(reaper);
    }
}

/* Housekeeping comes before what may fail for a user's table's sake. */
static bool turn(struct reaper *reaper, struct error *error) {
    struct look found = {0};
    return open_own(reaper, error) && look_once(reaper, &found, error) && housekeep_when_due(reaper, error) &&
           (!found.has_enqueued || serve(reaper, &reaper->enqueued, error)) && serve_both(reaper, &found, error) && wait_for_next_look(reaper, error);
}

static void *reaper_main(void *argument) {
    struct reaper *reaper = argument;
    while (!atomic_load(&reaper->is_stopping)) {
        struct error error = {0};
        if (turn(reaper, &error)) {
            backoff_reset(&reaper->backoff);
            continue;
        }
        if (error.kind == ERROR_FATAL) {
            reaper->options.events.failed(reaper->options.events.context, &error);
            break;
        }
        if (is_lost(&reaper->own) || is_lost(&reaper->serving) || strcmp(error.code, "LE001") == 0) {
            drop_connection(&reaper->own);
            drop_connection(&reaper->serving);
        }
        wait_before_retry(reaper, &error);
    }
    drop_connection(&reaper->own);
    drop_connection(&reaper->serving);
    return NULL;
}

struct reaper *reaper_new(const struct reaper_options *options) {
    struct reaper *reaper = memory_alloc(sizeof *reaper);
    reaper->options = *options;
    reaper->own.application_name = options->application_name;
    reaper->serving.application_name = "lease-coordinator serving";
    reaper->line = (struct waiting){.name = "serve_line", .sql = "SELECT served, tried, alone FROM lease.serve_line($1, NULL, $2, $3)",
                                    .limit_max = LINE_LIMIT, .limit = LINE_LIMIT};
    reaper->edits = (struct waiting){.name = "serve_edits", .sql = "SELECT served, tried, alone FROM lease.serve_edits($1, NULL, $2, $3)",
                                     .limit_max = EDITS_LIMIT, .limit = EDITS_LIMIT};
    reaper->enqueued = (struct waiting){.name = "serve_enqueued", .sql = "SELECT served, tried, alone FROM lease.serve_enqueued($1, NULL, $2, $3)",
                                        .limit_max = ENQUEUED_LIMIT, .limit = ENQUEUED_LIMIT};
    reaper->next_us = INT64_MIN;
    reaper->housekept_ms = now_ms() - HOUSEKEEP_MS; /* once at the start */
    atomic_init(&reaper->noted_us, INT64_MAX);
    atomic_init(&reaper->is_stopping, false);
    backoff_init(&reaper->backoff, RETRY_BASE_MS, RETRY_MAXIMUM_MS, (uint64_t)clock_monotonic_us());
    reaper->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    memory_or_exit(reaper->wake_fd < 0 ? NULL : reaper);
    int failed = pthread_create(&reaper->thread, NULL, reaper_main, reaper);
    if (failed == 0)
        pthread_setname_np(reaper->thread, "reaper");
    memory_or_exit(failed != 0 ? NULL : reaper);
    return reaper;
}

void reaper_free(struct reaper *reaper) {
    if (reaper == NULL)
        return;
    atomic_store(&reaper->is_stopping, true);
    wake(reaper);
    pthread_join(reaper->thread, NULL);
    close(reaper->wake_fd);
    free(reaper);
}

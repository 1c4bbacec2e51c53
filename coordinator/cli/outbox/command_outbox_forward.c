/* leasectl outbox forward: the forwarder's loop, its connections and its heartbeat. */
#include "common/clock.h"
#include "common/event.h"
#include "common/log.h"
#include "common/process.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/cli/outbox/outbox_sender.h"
#include "coordinator/cli/outbox/outbox_watch.h"
#include "coordinator/cli/setup/setup_file.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    IDLE_MS = 100, /* between two looks at the outbox; half of it adds to the latency */
    RETRY_MS = 1000,
    ROUNDS_MAX = 10, /* of one kind, before the next has its turn */
    REPORT_US = 5000000,
    REREAD_US = 2000000,   /* of the set-up file */
    RECHECK_US = 10000000, /* of a kind that cannot be sent; `status` shows a refusal for three times as long */
    /* How old the coordinator's answer may be: before rows are taken; while none can be; and while none are due, so
     * that a clone of the database is not taken for a failover. */
    ANSWER_DUE_US = 1000000,
    ANSWER_BLOCKED_US = 5000000,
    ANSWER_IDLE_US = 10000000,
    ANSWER_DECIDED_US = 100000, /* while the copy of the operators' decisions is behind */
};

struct kind {
    struct outbox_source source;
    bool is_due, is_blocked, is_reported, lacks_decisions;
    int64_t rests_until_us; /* a kind that fails must not keep the others from their turn */
    struct kind *next;
};

struct forwarder {
    struct cli *cli;
    struct log log;
    struct outbox_watch *watch;
    struct outbox_sender sender;
    struct outbox_purge purge;
    struct kind *kinds;
    int64_t report_us, reread_us;
    bool has_worked, is_unanswered, has_checked_settings;
    bool has_no_outbox; /* by its set-up file */
    bool is_setup_unreadable;
    _Atomic bool is_stopping;
};

static struct kind *find_kind(struct forwarder *forwarder, const char *name) {
    struct kind **link = &forwarder->kinds;
    while (*link != NULL && strncmp((*link)->source.kind, name, LEASE_KIND_MAX) != 0)
        link = &(*link)->next;
    if (*link == NULL) {
        *link = memory_alloc(sizeof **link);
        snprintf((*link)->source.kind, sizeof(*link)->source.kind, "%s", name);
    }
    return *link;
}

static void keep_kind(void *forwarder, const struct app_row *row) {
    find_kind(forwarder, row->values[0])->source.was_forwarded = true;
}

static void keep_status(void *forwarder, const struct app_row *row) {
    struct kind *kind = ((struct forwarder *)forwarder)->kinds;
    while (kind != NULL && strcmp(kind->source.kind, row->values[OUTBOX_KIND]) != 0)
        kind = kind->next;
    if (kind != NULL) {
        kind->source.late_ms = strtoll(row->values[OUTBOX_LATE_MS], NULL, 10);
        kind->source.refused = strtoll(row->values[OUTBOX_REFUSED], NULL, 10);
    }
}

static void keep_due_kind(void *forwarder, const struct app_row *row) {
    find_kind(forwarder, row->values[0])->is_due = true;
}

/* The kind's rows stay as they are, and the other kinds go on. */
static bool refuse_kind(struct forwarder *forwarder, struct kind *kind, const char *why, const char *cause,
                        struct error *error) {
    struct buf refusal = BUF_INIT;
    buf_appendf(&refusal, "%s: %s", why, cause);
    log_write(&forwarder->log, LOG_WARNING, "a kind cannot be forwarded", "of", kind->source.kind, "cause",
              buf_text(&refusal), NULL);
    kind->is_reported = true;
    bool is_ok = outbox_db_call(forwarder->sender.db, "report",
                                (const char *const[]){kind->source.kind, buf_text(&refusal), NULL}, NULL, error);
    buf_release(&refusal);
    return is_ok;
}

/* Money must keep flowing between a deployment and its `leasectl apply`, so a missing table is only logged. */
static bool copy_decisions(struct forwarder *forwarder, struct kind *kind, struct error *error) {
    struct outbox_decisions *decisions = &kind->source.decisions;
    if (!kind->source.is_allowed) {
        outbox_decisions_reset(decisions);
        return true;
    }
    bool is_stored = outbox_decisions_store(decisions, forwarder->sender.db, error);
    if (!is_stored && strcmp(error->code, "no_outbox") != 0 && !app_db_is_unavailable(error))
        return false;
    if (!is_stored && !kind->lacks_decisions)
        log_error(&forwarder->log, LOG_WARNING, "stops and pauses are not copied", error, "remedy",
                  "run 'leasectl apply'", NULL);
    kind->lacks_decisions = !is_stored;
    return true;
}

static bool announce(struct forwarder *forwarder, struct kind *kind, struct error *error) {
    struct outbox_source *source = &kind->source;
    forwarder->is_unanswered = !outbox_sender_report(&forwarder->sender, source, error);
    if (forwarder->is_unanswered || !copy_decisions(forwarder, kind, error))
        return false;
    if (strcmp(source->problem, "waiting") == 0)
        log_write(&forwarder->log, LOG_INFO, "waiting", "of", source->kind, "cause", source->advice, NULL);
    else if (source->problem[0] != '\0')
        return refuse_kind(forwarder, kind, "this outbox is held" /* lock_sent looks for these words */, source->advice,
                           error);
    if (!kind->is_reported)
        return true;
    kind->is_reported = false;
    log_write(&forwarder->log, LOG_INFO, "a kind is no longer refused", "of", source->kind, NULL);
    return outbox_db_clear_refusal(forwarder->sender.db, source->kind, error);
}

/* The coordinator is asked first, so that rows can still be withdrawn while it is unavailable. */
static bool forward_kind(struct forwarder *forwarder, struct kind *kind, size_t *taken, struct error *error) {
    struct outbox_sender *sender = &forwarder->sender;
    struct outbox_source *source = &kind->source;
    int64_t now_us = clock_monotonic_us(), age_max_us = !kind->is_due                             ? ANSWER_IDLE_US
                                                        : kind->is_blocked || !source->is_allowed ? ANSWER_BLOCKED_US
                                                                                                  : ANSWER_DUE_US;
    if (source->decisions.is_behind)
        age_max_us = ANSWER_DECIDED_US;
    bool asks = source->answered_us == 0 || now_us - source->answered_us > age_max_us;
    struct error cause;
    size_t ended = 0;
    if (!outbox_endings_settle(&sender->endings, sender->db, source->kind, &ended, error))
        return false;
    if (ended > 0)
        outbox_watch_count(forwarder->watch, source->kind, 0, ended);
    if (now_us < kind->rests_until_us || !(asks || (kind->is_due && source->is_allowed)))
        return true;
    if (!exchange_set_kind(sender->exchange, source->kind, &cause)) {
        *error = cause;
        kind->rests_until_us = now_us + RECHECK_US;
        return cause.kind != ERROR_RETRY &&
               (!kind->is_due || refuse_kind(forwarder, kind, "no row can be sent; check the kind's name and ACLs",
                                             cause.message, error));
    }
    if (asks && !announce(forwarder, kind, error))
        return false;
    if (!kind->is_due || !source->is_allowed)
        return true;
    if (!outbox_sender_run(sender, source, ROUNDS_MAX, error)) {
        forwarder->is_unanswered = sender->taken > 0;
        return false;
    }
    kind->is_blocked = sender->taken == 0;
    outbox_watch_count(forwarder->watch, source->kind, sender->taken, sender->ended);
    *taken += sender->taken;
    return true;
}

static void log_setting(void *forwarder, const struct app_row *row) {
    log_write(&((struct forwarder *)forwarder)->log, LOG_WARNING, "a setting breaks the outbox", "cause",
              row->values[1], NULL);
}

static bool report(struct forwarder *forwarder, struct error *error) {
    struct outbox_sender *sender = &forwarder->sender;
    const char *const none[] = {NULL};
    int64_t now_us = clock_monotonic_us();
    if (now_us < forwarder->report_us)
        return true;
    forwarder->report_us = now_us + REPORT_US;
    for (struct kind *kind = forwarder->kinds; kind != NULL; kind = kind->next)
        kind->source.late_ms = kind->source.refused = 0; /* a kind without rows has no status */
    if (!outbox_db_call(sender->db, "report", (const char *const[]){"", "", NULL}, NULL, error) ||
        !outbox_watch_survey(forwarder->watch, sender->db, &(struct app_reader){keep_status, forwarder}, error))
        return false;
    forwarder->has_checked_settings =
        forwarder->has_checked_settings ||
        outbox_db_check_settings(sender->db, &(struct app_reader){log_setting, forwarder}, error);
    return forwarder->has_checked_settings &&
           outbox_db_call(sender->db, "forwarded", none, &(struct app_reader){keep_kind, forwarder}, error);
}

/* The floor of a coordinator that holds the outbox may be that of another environment. */
static void purge(struct forwarder *forwarder) {
    const struct kind *kind = forwarder->kinds;
    struct error error;
    while (kind != NULL && !kind->source.is_allowed)
        kind = kind->next;
    if (kind != NULL && !outbox_purge_step(&forwarder->purge, forwarder->sender.db, &error))
        log_error(&forwarder->log, LOG_WARNING, "the gate was not purged", &error, "remedy",
                  strcmp(error.code, "42501") == 0 ? "run 'leasectl apply'" : NULL, NULL);
}

/* The coordinator then hears of each kind before its first row. */
static bool read_setup(struct forwarder *forwarder, const char *path, struct error *error) {
    struct setup_file file;
    bool was_idle = forwarder->has_no_outbox;
    bool is_ok = setup_file_read(path, &file, error);
    for (size_t i = 0; is_ok && i < file.count; i++)
        if (setup_section_is_queue(&file.sections[i]))
            find_kind(forwarder, file.sections[i].name);
    if (is_ok) {
        forwarder->has_no_outbox = forwarder->kinds == NULL;
        forwarder->purge.keep_effects_ms = setup_file_keep_effects_ms(&file);
    }
    if (forwarder->has_no_outbox && !was_idle)
        cli_note(forwarder->cli, "%s has neither transfers nor files, so there is nothing to forward", path);
    setup_file_release(&file);
    return is_ok;
}

/* A deployment replaces the file, and need not restart the forwarder. A pipe can be read only once. */
static void follow_setup(struct forwarder *forwarder) {
    const char *path = setup_file_path(forwarder->cli);
    struct error error;
    struct stat file;
    if (path == NULL || clock_monotonic_us() < forwarder->reread_us)
        return;
    forwarder->reread_us = clock_monotonic_us() + REREAD_US;
    if (stat(path, &file) == 0 && !S_ISREG(file.st_mode))
        return;
    bool is_read = read_setup(forwarder, path, &error);
    if (!is_read && !forwarder->is_setup_unreadable)
        log_error(&forwarder->log, LOG_WARNING, "the earlier set-up file stays in use", &error, NULL);
    forwarder->is_setup_unreadable = !is_read;
}

static bool step(struct forwarder *forwarder, struct error *error) {
    size_t taken = 0;
    follow_setup(forwarder);
    if (forwarder->has_no_outbox) {
        forwarder->has_worked = true; /* The file may gain a queue before `apply` has installed the outbox. */
        cli_pause_ms(IDLE_MS);
        return true;
    }
    forwarder->sender.purge = &forwarder->purge;
    for (struct kind *kind = forwarder->kinds; kind != NULL; kind = kind->next) {
        kind->is_due = false;
        kind->source.decisions.is_behind |= forwarder->sender.has_seen_decision;
    }
    forwarder->sender.has_seen_decision = false;
    bool is_ok = outbox_sender_open(&forwarder->sender, forwarder->cli, error) && report(forwarder, error) &&
                 outbox_db_call(forwarder->sender.db, "due", (const char *const[]){NULL},
                                &(struct app_reader){keep_due_kind, forwarder}, error);
    forwarder->has_worked |= is_ok;
    for (struct kind *kind = forwarder->kinds; is_ok && kind != NULL; kind = kind->next) {
        is_ok = forward_kind(forwarder, kind, &taken, error);
        if (!is_ok)
            kind->rests_until_us = clock_monotonic_us() + RECHECK_US;
    }
    if (is_ok)
        purge(forwarder);
    return is_ok && (taken > 0 || exchange_idle(forwarder->sender.exchange, IDLE_MS, error));
}

/* The next connection may reach another server, or a restored database. */
static void disconnect(struct forwarder *forwarder) {
    outbox_sender_close(&forwarder->sender);
    forwarder->has_checked_settings = forwarder->purge.has_floor = false;
    forwarder->report_us = 0;
    for (struct kind *kind = forwarder->kinds; kind != NULL; kind = kind->next) {
        kind->source.answered_us = 0;
        kind->source.is_allowed = false;
        outbox_decisions_reset(&kind->source.decisions);
    }
}

/* Its reader joins no group, so either of the two that the ACLs know will do. False once both were refused. */
static bool name_other_group(struct forwarder *forwarder, const struct error *error) {
    if (strcmp(error->code, "kafka_not_authorized") != 0)
        return false;
    forwarder->cli->names_worker_group = !forwarder->cli->names_worker_group;
    return forwarder->cli->names_worker_group;
}

/* Only a mistake at the start ends it. Later, a failover or a restore can look like one for a while. */
static int forward(void *object) {
    struct forwarder *forwarder = object;
    struct error error;
    while (!atomic_load(&forwarder->is_stopping)) {
        bool is_ok = step(forwarder, &error);
        outbox_watch_note_health(forwarder->watch, is_ok && !forwarder->is_unanswered);
        if (is_ok)
            continue;
        if (name_other_group(forwarder, &error)) {
            log_error(&forwarder->log, LOG_INFO, "trying the group lease-worker", &error, NULL);
            disconnect(forwarder);
            continue;
        }
        if (!forwarder->has_worked && error.kind != ERROR_RETRY)
            return (int)(strcmp(error.code, "no_outbox") == 0
                             ? cli_fail(forwarder->cli, CLI_CONFIGURATION, NULL, "%s", error.message)
                             : app_db_fail(forwarder->cli, &error));
        log_error(&forwarder->log, LOG_WARNING, "forwarding failed", &error, NULL);
        disconnect(forwarder);
        cli_pause_ms(RETRY_MS);
    }
    return CLI_YES;
}

static void stop(void *object) {
    atomic_store(&((struct forwarder *)object)->is_stopping, true);
}

static enum cli_exit run(struct cli *cli) {
    struct forwarder forwarder = {.cli = cli};
    struct kafka_settings kafka;
    struct error error;
    if (cli->options.app_database == NULL)
        return app_db_fail_unnamed(cli);
    process_prepare();
    event_prepare();
    if (!cli_get_kafka(cli, &kafka, &error) ||
        !outbox_watch_start(cli->options.forwarder_http, &forwarder.watch, &error))
        return cli_fail_with(cli, &error);
    if (setup_file_path(cli) != NULL && !read_setup(&forwarder, setup_file_path(cli), &error)) {
        outbox_watch_free(forwarder.watch);
        return cli_fail(cli, CLI_CONFIGURATION, cli_advice(&error), "%s", error.message);
    }
    log_init(&forwarder.log, STDERR_FILENO, LOG_FORMAT_LOGFMT, LOG_INFO);
    uint16_t port = outbox_watch_port(forwarder.watch);
    log_write(&forwarder.log, LOG_INFO, "forwarding", "port", port > 0 ? LOG_N(port) : NULL, NULL);
    int code = process_run(forward, stop, &forwarder);
    disconnect(&forwarder);
    outbox_purge_release(&forwarder.purge);
    outbox_watch_free(forwarder.watch);
    for (struct kind *kind; (kind = forwarder.kinds) != NULL; free(kind))
        forwarder.kinds = kind->next;
    log_release(&forwarder.log);
    return (enum cli_exit)code;
}

const struct cli_command command_outbox_forward = {
    .name = "outbox forward",
    .usage = "[FILE] [--forwarder-http ADDRESS]",
    .summary = "request the outbox's due rows as items, until stopped",
    .help =
        "A row stays until its item has ended. Several forwarders may run, and any may be killed. They send no new\n"
        "row of a paused kind, and none from a copy or a restore of the database: see 'leasectl stuck'. They copy\n"
        "the operators' stops, retries, closed periods and pauses into the database, for 'leasectl recover'.\n"
        "With the application's set-up file, it also purges the gate each hour, and announces the file's kinds\n"
        "before their first row. 'leasectl apply' grants its privileges, and prints its Kafka ACLs.\n",
    .examples = "$ leasectl outbox forward leasehold.ini --forwarder-http 127.0.0.1:9467\n"
                "  forwards, and serves /metrics, /livez and /readyz\n",
    .options = (const struct argument_option[]){{0}},
    .words_most = 1,
    .run = run,
};

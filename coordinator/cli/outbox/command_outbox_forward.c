/* leasectl outbox forward: the forwarder's loop, its connections and its heartbeat. */
#include "common/clock.h"
#include "common/event.h"
#include "common/log.h"
#include "common/process.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/cli/outbox/outbox_round.h"
#include "coordinator/cli/outbox/outbox_watch.h"

#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

enum {
    IDLE_MS = 100, /* between two looks at the outbox; half of it adds to the latency */
    RETRY_MS = 1000,
    ANSWER_MS = 10000,
    REPORT_US = 5000000,
    RECHECK_US = 10000000, /* of a kind that cannot be sent; `status` shows a refusal for three times as long */
};

struct forwarder {
    struct cli *cli;
    struct log log;
    struct outbox_watch *watch;
    struct app_db *db;
    struct exchange *exchange;
    struct outbox_round round;
    struct buf refused_kinds; /* each is followed by a NUL, as are the due kinds */
    int64_t report_us, recheck_us;
    bool has_worked, is_unanswered;
    _Atomic bool is_stopping;
};

static bool connect_all(struct forwarder *forwarder, struct error *error) {
    const struct exchange_options options = {.command = LEASE_COMMAND_REQUEST,
                                             .wait_ms = ANSWER_MS,
                                             .on_result = outbox_round_take_result,
                                             .context = &forwarder->round};
    struct cli *cli = forwarder->cli;
    if (forwarder->db == NULL &&
        !app_db_open_setting(&cli->options, "app_database", CLI_QUERY_MS, &forwarder->db, error))
        return false;
    return forwarder->exchange != NULL || exchange_open(cli, &options, &forwarder->exchange, error);
}

static void add_kind(struct buf *kinds, const char *kind) {
    buf_append(kinds, kind, strlen(kind) + 1);
}

static bool has_kind(const struct buf *kinds, const char *kind) {
    for (size_t at = 0; at < kinds->size; at += strlen(kinds->data + at) + 1)
        if (strcmp(kinds->data + at, kind) == 0)
            return true;
    return false;
}

static void keep_kind(void *kinds, const struct app_row *row) {
    add_kind(kinds, row->values[0]);
}

/* The kind's rows stay as they are, and the other kinds go on. */
static bool refuse_kind(struct forwarder *forwarder, const char *kind, const struct error *cause, struct error *error) {
    struct buf refusal = BUF_INIT;
    log_error(&forwarder->log, LOG_WARNING, "a kind cannot be forwarded", cause, "of", kind, NULL);
    add_kind(&forwarder->refused_kinds, kind);
    buf_appendf(&refusal, "no row can be sent; check the kind's name and ACLs: %s", cause->message);
    bool is_ok =
        outbox_db_call(forwarder->db, "report", (const char *const[]){kind, buf_text(&refusal), NULL}, NULL, error);
    buf_release(&refusal);
    return is_ok;
}

/* The topic is looked up first, so that rows can still be withdrawn while Kafka is unavailable. */
static bool forward_kind(struct forwarder *forwarder, const char *kind, size_t *taken, struct error *error) {
    struct outbox_round *round = &forwarder->round;
    struct error cause;
    if (!exchange_set_kind(forwarder->exchange, kind, &cause)) {
        *error = cause;
        return cause.kind != ERROR_RETRY && refuse_kind(forwarder, kind, &cause, error);
    }
    if (!outbox_round_run(round, forwarder->db, forwarder->exchange, kind, error)) {
        forwarder->is_unanswered = round->taken > 0;
        return false;
    }
    forwarder->is_unanswered &= round->taken == 0;
    outbox_watch_count(forwarder->watch, kind, round->taken, round->ended);
    *taken += round->taken;
    return true;
}

static bool report(struct forwarder *forwarder, struct error *error) {
    int64_t now_us = clock_monotonic_us();
    if (now_us >= forwarder->recheck_us) {
        buf_reset(&forwarder->refused_kinds);
        forwarder->recheck_us = now_us + RECHECK_US;
    }
    if (now_us < forwarder->report_us)
        return true;
    forwarder->report_us = now_us + REPORT_US;
    return outbox_db_call(forwarder->db, "report", (const char *const[]){"", "", NULL}, NULL, error) &&
           outbox_watch_survey(forwarder->watch, forwarder->db, error);
}

/* A kind that fails must not keep the later ones from their turn, so the next step leaves it out. */
static bool step(struct forwarder *forwarder, struct error *error) {
    struct buf kinds = BUF_INIT;
    size_t taken = 0;
    bool is_ok = connect_all(forwarder, error) && report(forwarder, error) &&
                 outbox_db_call(forwarder->db, "due", (const char *const[]){NULL},
                                &(struct app_reader){keep_kind, &kinds}, error);
    forwarder->has_worked |= is_ok;
    forwarder->is_unanswered &= kinds.size > 0 || !is_ok;
    for (size_t at = 0; is_ok && at < kinds.size; at += strlen(kinds.data + at) + 1) {
        const char *kind = kinds.data + at;
        if (has_kind(&forwarder->refused_kinds, kind))
            continue;
        is_ok = forward_kind(forwarder, kind, &taken, error);
        if (!is_ok) {
            add_kind(&forwarder->refused_kinds, kind);
            forwarder->recheck_us = clock_monotonic_us() + RECHECK_US;
        }
    }
    buf_release(&kinds);
    return is_ok && (taken > 0 || exchange_idle(forwarder->exchange, IDLE_MS, error));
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
        if (!forwarder->has_worked && error.kind != ERROR_RETRY)
            return (int)(strcmp(error.code, "no_outbox") == 0
                             ? cli_fail(forwarder->cli, CLI_CONFIGURATION, NULL, "%s", error.message)
                             : app_db_fail(forwarder->cli, &error));
        log_error(&forwarder->log, LOG_WARNING, "forwarding failed", &error, NULL);
        exchange_free(forwarder->exchange);
        app_db_free(forwarder->db); /* it may be a former primary */
        forwarder->exchange = NULL;
        forwarder->db = NULL;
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
        return cli_fail(cli, CLI_CONFIGURATION, "set --app-database or LEASE_APP_DATABASE", "no database is named");
    process_prepare();
    event_prepare();
    if (!cli_get_kafka(cli, &kafka, &error) ||
        !outbox_watch_start(cli->options.forwarder_http, &forwarder.watch, &error))
        return cli_fail_with(cli, &error);
    log_init(&forwarder.log, STDERR_FILENO, LOG_FORMAT_LOGFMT, LOG_INFO);
    uint16_t port = outbox_watch_port(forwarder.watch);
    log_write(&forwarder.log, LOG_INFO, "forwarding", "port", port > 0 ? LOG_N(port) : NULL, NULL);
    int code = process_run(forward, stop, &forwarder);
    exchange_free(forwarder.exchange);
    app_db_free(forwarder.db);
    outbox_watch_free(forwarder.watch);
    buf_release(&forwarder.refused_kinds);
    log_release(&forwarder.log);
    return (enum cli_exit)code;
}

const struct cli_command command_outbox_forward = {
    .name = "outbox forward",
    .usage = "--app-database URL [--forwarder-http ADDRESS]",
    .summary = "request the outbox's due rows as items, until stopped",
    .help =
        "A row stays until its item has finished, or was cancelled or dismissed. Several forwarders may run, and any\n"
        "may be killed. Needs a worker's Kafka ACLs, with read access to lease.dead-letters and the coordinators'\n"
        "group, and on PostgreSQL the role lease_gate_keeper.\n",
    .examples = "$ leasectl outbox forward --app-database mysql://shop@db/shop --forwarder-http 127.0.0.1:9467\n"
                "  forwards, and serves /metrics, /livez and /readyz\n",
    .options = (const struct argument_option[]){{0}},
    .run = run,
};

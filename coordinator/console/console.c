/* The console's thread, its connection and its table of routes; see console.h. */
#include "coordinator/console/console_private.h"

#include "common/clock.h"
#include "common/process.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* DEADLINE_MS: somewhat more than the server's own bound, which answers more kindly. AWAY_MS: nobody waits for a server that has just not answered. */
enum { CONNECT_MS = 2000, DEADLINE_MS = CONSOLE_QUERY_MS + 1000, LOCK_MS = 500, AWAY_MS = 2000,
       SHARE = 100 /* what looks at everything costs a hundredth of the connection's time at most, as coordinator/monitor/survey.c has it */ };

/* Nothing from elsewhere runs, loads or frames this; and it tells nobody where it was. */
#define USUAL_HEADERS                                                                                                            \
    {"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " \
                                "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"},                                 \
    {"Referrer-Policy", "no-referrer"},                                                                                          \
    {"Cross-Origin-Opener-Policy", "same-origin"},                                                                               \
    {"Cross-Origin-Resource-Policy", "same-origin"},                                                                             \
    {NULL, NULL}

static const struct http_header headers[] = {USUAL_HEADERS};
const struct http_header *const console_headers_of_more = (const struct http_header[]){{"Leasehold-More", "true"}, USUAL_HEADERS};
const struct http_header *const console_headers_of_challenge = (const struct http_header[]){{"WWW-Authenticate", "Bearer"}, USUAL_HEADERS};

/* ---- the database ---- */

static bool connect_anew(struct console *console, struct error *error) {
    const struct db_options options = {
        .conninfo = console->options.database,
        .application_name = "lease-coordinator console",
        .connect_ms = CONNECT_MS,
        .deadline_ms = DEADLINE_MS,
        .statement_timeout_ms = CONSOLE_QUERY_MS,
        .lock_timeout_ms = LOCK_MS,
        .is_read_only = true,
    };
    return db_connect(&options, &console->db, error);
}

struct db *console_database(struct console *console, struct error *error) {
    if (console->db != NULL && db_is_usable(console->db))
        return console->db;
    db_free(console->db);
    console->db = NULL;
    if (clock_monotonic_us() < console->retry_us) {
        *error = console->away;
        return NULL;
    }
    if (connect_anew(console, error))
        return console->db;
    db_free(console->db);
    console->db = NULL;
    console->away = *error;
    console->retry_us = clock_monotonic_us() + AWAY_MS * 1000;
    return NULL;
}

static bool ask_now(struct console *console, const struct report *report, enum report_extent extent, const char *const *parameters, int64_t limit,
                    struct report_rows *ret_rows, struct error *error) {
    *ret_rows = (struct report_rows){.report = report};
    bool was_there = console->db != NULL;
    struct db *db = console_database(console, error);
    if (db == NULL)
        return false;
    if (report_ask_in(db, report, extent, parameters, limit, ret_rows, error))
        return true;
    if (!was_there || db_is_usable(db) || strcmp(error->code, "db_deadline") == 0)
        return false;
    /* A server that was started anew is noticed by the first question: ask it again. */
    report_release(ret_rows);
    db = console_database(console, error);
    return db != NULL && report_ask_in(db, report, extent, parameters, limit, ret_rows, error);
}

/* A question that ran into the server's bound has cost as much as one that was answered. What else may fail costs nothing. */
static void ask_anew(struct console *console, const struct report *report) {
    struct console_kept *kept = &console->kept;
    int64_t begun_us = clock_monotonic_us();
    report_release(&kept->rows);
    kept->is_answered = ask_now(console, report, REPORT_WHOLE, NULL, CONSOLE_ROWS_MAX, &kept->rows, &kept->error);
    int64_t now_us = clock_monotonic_us();
    kept->asked_us = now_us;
    bool was_at_work = kept->is_answered || strcmp(kept->error.code, "57014") == 0; /* statement_timeout */
    kept->due_us = was_at_work ? now_us + SHARE * (now_us - begun_us) : now_us;
}

static bool ask_seldom(struct console *console, const struct report *report, int64_t limit, struct report_rows *ret_rows, struct error *error) {
    struct console_kept *kept = &console->kept;
    assert(report->parameters[0].name == NULL && (kept->rows.report == NULL || kept->rows.report == report));
    if (clock_monotonic_us() >= kept->due_us)
        ask_anew(console, report);
    *ret_rows = kept->rows;
    ret_rows->is_borrowed = true;
    if (ret_rows->count > (size_t)limit) {
        ret_rows->count = (size_t)limit;
        ret_rows->is_cut = true;
    }
    if (!kept->is_answered)
        *error = kept->error;
    return kept->is_answered;
}

bool console_ask(struct console *console, const struct report *report, enum report_extent extent, const char *const *parameters, int64_t limit,
                 struct report_rows *ret_rows, struct error *error) {
    return report->looks_at_everything ? ask_seldom(console, report, limit, ret_rows, error)
                                       : ask_now(console, report, extent, parameters, limit, ret_rows, error);
}

void console_read_parameters(const struct http_request *request, const struct report *report,
                             const char *ret_parameters[static REPORT_PARAMETERS_MAX]) {
    for (size_t i = 0; i < REPORT_PARAMETERS_MAX; i++) {
        const char *text = report->parameters[i].name != NULL ? http_request_argument(request, report->parameters[i].name) : NULL;
        ret_parameters[i] = text != NULL && text[0] != '\0' ? text : NULL;
    }
}

unsigned console_status_of(const struct error *error) {
    return error->kind == ERROR_REJECT ? 400 : error->kind == ERROR_RETRY ? 503 : 500;
}

/* ---- routes ---- */

const struct embedded_file *console_file(const char *name) {
    for (size_t i = 0; i < console_files_count; i++)
        if (strcmp(console_files[i].name, name) == 0)
            return &console_files[i];
    assert(false && "no such file");
    return NULL;
}

static bool is_among_names(const char *names, const char *host, size_t size) {
    static const char between[] = ", ";
    for (size_t length = 0; names != NULL; names += length) {
        names += strspn(names, between);
        length = strcspn(names, between);
        if (length == 0)
            break;
        if (length == size && strncasecmp(names, host, size) == 0)
            return true;
    }
    return false;
}

/* A stranger's page can have its own name lead here, and would then read what we answer. No address does that, nor a name that we were told. */
static bool is_called_rightly(const struct console *console, const struct http_request *request) {
    const char *host = http_request_header(request, "Host");
    return host == NULL || http_host_is_address(host) || is_among_names(console->options.names, host, strcspn(host, ":"));
}

static void handle(void *context, struct http_reply *reply) {
    const struct console_route *route = context;
    reply->headers = headers;
    if (!is_called_rightly(route->console, reply->request))
        api_fail(reply, 421, "wrong_host", "the Host header must be an IP address, localhost, or a name in console_names");
    else if (route->is_public || login_may_read(&route->console->login, reply->request))
        route->answer(route->console, route->about, reply);
    else if (strstr(route->path, "/api/") != NULL)
        login_refuse(reply);
    else
        login_show_form(reply);
}

void console_add_route(struct console *console, const char *prefix, const char *name, console_answer_fn *answer, const void *about) {
    assert(console->route_count < CONSOLE_ROUTES_MAX);
    struct console_route *route = &console->routes[console->route_count++];
    int length = snprintf(route->path, sizeof route->path, "%s%s", prefix, name);
    assert(length < (int)sizeof route->path);
    (void)length;
    route->answer = answer;
    route->about = about;
    route->console = console;
}

void console_add_public_route(struct console *console, const char *prefix, const char *name, console_answer_fn *answer, const void *about) {
    console_add_route(console, prefix, name, answer, about);
    console->routes[console->route_count - 1].is_public = true;
}

/* ---- life ---- */

static void *run(void *context) {
    struct console *console = context;
    pthread_setname_np(pthread_self(), "console");
    while (!atomic_load(&console->is_stopping)) {
        http_turn(console->server);
        if (!progress_is_due(&console->progress))
            continue;
        struct error error;
        struct db *db = console_database(console, &error); /* away: a gap, and the pages say why */
        progress_look(&console->progress, db);
    }
    return NULL;
}

static bool open_server(struct console *console, struct error *error) {
    struct http_route routes[CONSOLE_ROUTES_MAX];
    for (size_t i = 0; i < console->route_count; i++)
        routes[i] = (struct http_route){console->routes[i].path, handle, &console->routes[i]};
    return http_open(console->options.address, routes, console->route_count, &console->server, error);
}

bool console_new(const struct console_options *options, struct console **ret_console, struct error *error) {
    struct console *console = memory_alloc(sizeof *console);
    console->options = *options;
    login_init(&console->login, options->token);
    login_add_routes(console);
    pages_add_routes(console);
    api_add_routes(console);
    live_add_routes(console);
    act_add_routes(console);
    bulk_add_routes(console);
    if (!open_server(console, error)) {
        free(console);
        return error_prefix(error, "console");
    }
    if (!process_start_thread(&console->thread, run, console)) {
        http_close(console->server);
        free(console);
        return error_set(error, ERROR_FATAL, "http_start", "the console's thread cannot start");
    }
    *ret_console = console;
    return true;
}

uint16_t console_port(const struct console *console) {
    return http_port(console->server);
}

void console_free(struct console *console) {
    if (console == NULL)
        return;
    atomic_store(&console->is_stopping, true);
    pthread_join(console->thread, NULL);
    http_close(console->server);
    report_release(&console->kept.rows);
    db_free(console->db);
    free(console);
}

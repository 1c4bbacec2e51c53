/* What the files of the console share. All of it is the console's own thread's. */
#ifndef LEASE_CONSOLE_PRIVATE_H
#define LEASE_CONSOLE_PRIVATE_H

#include "common/db.h"
#include "common/http.h"
#include "coordinator/console/console.h"
#include "coordinator/console/login.h"
#include "coordinator/console/progress.h"
#include "coordinator/report/embedded.h"
#include "coordinator/report/report.h"

#include <pthread.h>
#include <stdatomic.h>

enum {
    CONSOLE_ROWS_MAX = 200,     /* of one answer: more is leasectl's business */
    CONSOLE_LISTENERS_MAX = 8,  /* of /api/v1/live */
    CONSOLE_ACTS_MAX = 4,       /* on their way at a time: people's, by hand */
    CONSOLE_ROUTES_MAX = 64,
    CONSOLE_PATH_SIZE = 48,
};

struct console;

typedef void console_answer_fn(struct console *console, const void *about, struct http_reply *reply);

struct console_route {
    char path[CONSOLE_PATH_SIZE];
    console_answer_fn *answer;
    const void *about; /* a report, a page, a file */
    struct console *console;
    bool is_public; /* it needs no token */
};

/* The answer to a question that looks at everything: there is one such report. */
struct console_kept {
    struct report_rows rows;
    struct error error;
    bool is_answered;
    int64_t asked_us, due_us; /* when it was asked, and when it may be asked again */
};

struct console {
    struct console_options options;
    struct login login;
    struct http_server *server;
    pthread_t thread;
    _Atomic bool is_stopping;
    struct console_route routes[CONSOLE_ROUTES_MAX];
    size_t route_count;

    struct db *db; /* NULL while PostgreSQL is away */
    struct error away;
    int64_t retry_us; /* when it may be asked again */
    struct console_kept kept;
    struct progress progress;
    size_t listeners, acts;
};

/* Files that the build put in; see CMakeLists.txt. */
extern const struct embedded_file console_files[];
extern const size_t console_files_count;
const struct embedded_file *console_file(const char *name); /* a missing one is a bug */

void console_add_route(struct console *console, const char *prefix, const char *name, console_answer_fn *answer, const void *about);
/* The same for a route that shows nothing of the system, and so needs no token. */
void console_add_public_route(struct console *console, const char *prefix, const char *name, console_answer_fn *answer, const void *about);

/* The connection, made anew if need be. NULL: PostgreSQL is away; it is not asked again for a moment. */
struct db *console_database(struct console *console, struct error *error);
/* As report_ask_in; but what looks at everything is answered from memory for a hundred times as long as the question took. Release the rows in
 * either case, before the next question. */
bool console_ask(struct console *console, const struct report *report, enum report_extent extent, const char *const *parameters, int64_t limit,
                 struct report_rows *ret_rows, struct error *error) MUST_USE;
/* The parameters of a report as the address has them; an empty one was not asked for. */
void console_read_parameters(const struct http_request *request, const struct report *report,
                             const char *ret_parameters[static REPORT_PARAMETERS_MAX]);
/* For a list that is not all there is: what every answer has, and a word about that. */
extern const struct http_header *const console_headers_of_more;
/* For status 401: what every answer has, and the challenge. */
extern const struct http_header *const console_headers_of_challenge;
/* The HTTP status that an error means: 400 wrong question, 503 not now, 500 a fault of ours. */
unsigned console_status_of(const struct error *error);

/* The parts add their routes. */
void api_add_routes(struct console *console);   /* api.c: the reports as JSON, and what describes them */
void act_add_routes(struct console *console);   /* act.c: an operator's word */
void bulk_add_routes(struct console *console);  /* bulk.c: the same for all that match a filter */
void live_add_routes(struct console *console);  /* live.c: decisions as they are made */
void pages_add_routes(struct console *console); /* pages.c */

/* pages.c: says in a page why a part of it is missing, and sets the status. */
void pages_append_fault(const struct error *error, struct http_reply *reply);

/* act.c. The first two answer the request if they are false. */
bool act_is_allowed(const struct console *console, struct http_reply *reply); /* by the token */
bool act_has_room(const struct console *console, struct http_reply *reply);
bool act_read_who(const struct http_request *request, struct buf *data, struct error *error) MUST_USE; /* the body, as a command's data */
extern const char act_source[];
/* A JSON field with its comma, for the answer to an action that took a lease from its holder. */
extern const char act_notice[];

/* The rows of the report `about`, as JSON. */
console_answer_fn api_answer_report;
/* An answer of the API that is no data: {"error": code, "message": …}. */
void api_fail(struct http_reply *reply, unsigned status, const char *code, const char *message);
/* One row as leasectl's -o json prints it, without a line's end. */
void api_append_row(struct buf *buf, const struct report *report, const char *const *values);

/* live.c: the newest decisions of all leases, oldest first. */
extern const struct report console_latest;

#endif

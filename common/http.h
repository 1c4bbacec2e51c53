/* A small HTTP server: a table of routes, each answered by a function. Probes and metrics use it, and the console.
 *
 * It must never cost the process anything that matters: a bounded number of connections, a small cap on request line,
 * headers and bodies, every connection answered and closed within HTTP_DEADLINE_MS however slowly its peer sends or reads,
 * no names looked up. Another method than the route's is 405, an unknown path 404. Handlers run in the server's thread, one at a time.
 * Only http.c includes microhttpd.h.
 *
 * A handler answers at once (HTTP_DONE), says that it cannot yet (HTTP_LATER), or sends what it has and goes on (HTTP_MORE). In
 * the last two cases it is called again, with the same reply, every HTTP_TICK_MS at most: it looks, and never waits. The time that it takes counts
 * against no peer's deadline; how long it goes on is its own to bound. */
#ifndef LEASE_HTTP_H
#define LEASE_HTTP_H

#include "common/buf.h"
#include "common/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    HTTP_CONNECTIONS_MAX = 32,      /* a handful of scrapers, probes and browsers; more wait in the listen queue */
    HTTP_HEADER_BYTES_MAX = 16384,  /* memory of one connection, request line and headers included */
    HTTP_BODY_BYTES_MAX = 8192,     /* of a request; only routes of POST take one */
    HTTP_DEADLINE_MS = 10 * 1000,   /* Prometheus' own default scrape timeout */
    HTTP_TICK_MS = 100,             /* how late a deadline, an unfinished answer or http_stop may be noticed */
    HTTP_BACKLOG = 16,
};

struct http_request;

/* Borrowed until the request is answered; NULL: not there. Arguments are those behind the '?', decoded. */
const char *http_request_argument(const struct http_request *request, const char *name);
const char *http_request_header(const struct http_request *request, const char *name);
const char *http_request_cookie(const struct http_request *request, const char *name);
const struct buf *http_request_body(const struct http_request *request);
/* The first argument whose name is not in the list (ends with NULL); NULL: all are. */
const char *http_request_stray_argument(const struct http_request *request, const char *const *names);

struct http_header {
    const char *name, *value;
};

enum http_next { HTTP_DONE, HTTP_LATER, HTTP_MORE };

struct http_reply {
    const struct http_request *request;
    unsigned status;                   /* 200 at first */
    const char *content_type;          /* "text/plain; charset=utf-8" at first; borrowed */
    const char *caching;               /* Cache-Control: "no-store" at first; borrowed */
    const struct http_header *headers; /* more of them, ends with a NULL name; NULL at first; borrowed */
    struct buf body;                   /* empty at first; the server releases it */
    enum http_next next;               /* HTTP_DONE before each call; status and headers count until the first HTTP_MORE */
    void *state;                       /* the handler's own, from one call to the next */
    void (*forget)(void *state);       /* called once the request is over, also if its peer has gone; may be NULL */
};

struct http_route {
    const char *path; /* "/metrics" is a GET; "POST /act" a POST */
    void (*handle)(void *context, struct http_reply *reply);
    void *context;
};

struct http_server;

/* Is this "host:port", with a numeric address ("[::1]:0"), "localhost" or "*" as host and a port of 0..65535? */
bool http_address_check(const char *address, struct error *error) MUST_USE;
/* Is this value of a Host header, with a port or without, an address or localhost: something that no name server has a say in? */
bool http_host_is_address(const char *host);

/* Listens on the address and serves `routes` (copied; their paths are borrowed) until http_stop. Port 0 takes a free one. */
bool http_start(const char *address, const struct http_route *routes, size_t route_count, struct http_server **ret_server,
                struct error *error) MUST_USE;

uint16_t http_port(const struct http_server *server);

/* Closes the port and all connections, waits for the thread. NULL allowed. */
void http_stop(struct http_server *server);

/* The same without a thread of its own: the owner's calls http_turn again and again, which serves for HTTP_TICK_MS at most. */
bool http_open(const char *address, const struct http_route *routes, size_t route_count, struct http_server **ret_server,
               struct error *error) MUST_USE;
void http_turn(struct http_server *server);
void http_close(struct http_server *server); /* NULL allowed */

#endif

/* HTTP; see http.h. http_start and http_stop run in the owner's thread, all else in the server's. */
#include "common/http.h"

#include "common/clock.h"
#include "common/process.h"

#include <errno.h>
#include <microhttpd.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    HOST_SIZE = 64,
    PORT_SIZE = 6,
    PIECE_BYTES = 4096, /* of an answer that goes on, at once */
};

static const char text_plain[] = "text/plain; charset=utf-8";

struct http_request {
    struct MHD_Connection *connection;
    struct slot *slot;
    const struct http_route *route;
    struct buf body;
    struct http_reply reply;
    size_t sent; /* of the reply's body, while it goes on */
};

/* A connection and when it has to be gone. Slots are used by the server's thread only. */
struct slot {
    int file; /* -1 = free */
    int64_t deadline_us;
    struct MHD_Connection *asleep; /* until the next tick: its handler has nothing to say yet */
};

struct http_server {
    struct MHD_Daemon *daemon;
    struct http_route *routes;
    size_t route_count;
    uint16_t port;
    struct slot slots[HTTP_CONNECTIONS_MAX];
    int64_t woken_us; /* when those asleep were woken last */
    int64_t looked_us; /* when deadlines were looked at last */
    atomic_bool is_stopping;
    pthread_t thread;
};

/* ---- the address ------------------------------------------------------------------------------------------- */

static bool split_address(const char *address, char host[static HOST_SIZE], char port[static PORT_SIZE]) {
    const char *colon = strrchr(address, ':');
    if (colon == NULL || colon == address || strlen(colon + 1) >= PORT_SIZE || colon[1] == '\0' ||
        colon[1 + strspn(colon + 1, "0123456789")] != '\0' || atoi(colon + 1) > UINT16_MAX)
        return false;
    size_t length = (size_t)(colon - address);
    bool has_brackets = address[0] == '[' && length > 2 && colon[-1] == ']';
    const char *start = has_brackets ? address + 1 : address;
    length -= has_brackets ? 2 : 0;
    if (length >= HOST_SIZE || (!has_brackets && memchr(start, ':', length) != NULL))
        return false;
    memcpy(host, start, length);
    host[length] = '\0';
    strcpy(port, colon + 1);
    if (strcmp(host, "localhost") == 0)
        strcpy(host, "127.0.0.1");
    if (strcmp(host, "*") == 0)
        strcpy(host, "::");
    return true;
}

static bool parse_address(const char *address, struct addrinfo **ret_info, struct error *error) {
    char host[HOST_SIZE], port[PORT_SIZE];
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV | AI_PASSIVE, .ai_socktype = SOCK_STREAM};
    if (!split_address(address, host, port) || getaddrinfo(host, port, &hints, ret_info) != 0)
        return error_set(error, ERROR_FATAL, "http_address",
                         "\"%s\" is not host:port with a numeric address, localhost or *", address);
    return true;
}

bool http_address_check(const char *address, struct error *error) {
    struct addrinfo *info;
    if (!parse_address(address, &info, error))
        return false;
    freeaddrinfo(info);
    return true;
}

bool http_host_is_address(const char *host) {
    char with_port[HOST_SIZE + PORT_SIZE];
    struct error error;
    if (host[0] == '*')
        return false; /* an address to listen on only */
    return http_address_check(host, &error) ||
           (snprintf(with_port, sizeof with_port, "%s:80", host) < (int)sizeof with_port && http_address_check(with_port, &error));
}

static bool listen_on(const char *address, int *ret_file, struct error *error) {
    struct addrinfo *info;
    if (!parse_address(address, &info, error))
        return false;
    int yes = 1;
    int file = socket(info->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    bool is_listening = file >= 0 && setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
                        bind(file, info->ai_addr, info->ai_addrlen) == 0 && listen(file, HTTP_BACKLOG) == 0;
    int reason = errno;
    freeaddrinfo(info);
    if (is_listening) {
        *ret_file = file;
        return true;
    }
    if (file >= 0)
        close(file);
    return error_set(error, ERROR_FATAL, "http_listen", "cannot listen on %s: %s", address, strerror(reason));
}

static uint16_t port_of(int file) {
    struct sockaddr_storage name;
    socklen_t size = sizeof name;
    char port[PORT_SIZE] = "0";
    if (getsockname(file, (struct sockaddr *)&name, &size) == 0)
        getnameinfo((struct sockaddr *)&name, size, NULL, 0, port, sizeof port, NI_NUMERICSERV);
    return (uint16_t)atoi(port);
}

/* ---- connections and their deadlines ----------------------------------------------------------------------- */

static void put_off_deadline(struct slot *slot) {
    slot->deadline_us = clock_monotonic_us() + HTTP_DEADLINE_MS * 1000;
}

static void note_connection(void *context, struct MHD_Connection *connection, void **socket_context,
                            enum MHD_ConnectionNotificationCode what) {
    struct http_server *server = context;
    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
        struct slot *slot = *socket_context;
        if (slot != NULL)
            slot->file = -1;
        return;
    }
    *socket_context = NULL;
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX && info != NULL; i++) {
        if (server->slots[i].file >= 0)
            continue;
        server->slots[i] = (struct slot){.file = info->connect_fd};
        put_off_deadline(&server->slots[i]);
        *socket_context = &server->slots[i];
        return;
    }
}

/* The library's own timeout would start again with every byte, and count what we are busy with: it has none. It sees the shutdown as the peer's end.
 * What a turn takes beyond its tick, and what the owner does between two of them, is no peer's fault: all of them had to wait. */
static void end_overdue(struct http_server *server) {
    int64_t now_us = clock_monotonic_us();
    int64_t busy_us = now_us - server->looked_us - HTTP_TICK_MS * 1000;
    server->looked_us = now_us;
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++)
        server->slots[i].deadline_us += busy_us > 0 ? busy_us : 0;
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++)
        if (server->slots[i].file >= 0 && now_us >= server->slots[i].deadline_us)
            shutdown(server->slots[i].file, SHUT_RDWR);
}

/* A connection that sleeps is not looked at, and so costs nothing while its handler has nothing to say. */
static void fall_asleep(struct http_request *request) {
    request->slot->asleep = request->connection;
    MHD_suspend_connection(request->connection);
}

static void wake_all(struct http_server *server) {
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++) {
        struct MHD_Connection *connection = server->slots[i].asleep;
        server->slots[i].asleep = NULL;
        if (connection != NULL)
            MHD_resume_connection(connection);
    }
}

void http_turn(struct http_server *server) {
    if (MHD_run_wait(server->daemon, HTTP_TICK_MS) != MHD_YES)
        usleep(HTTP_TICK_MS * 1000); /* out of descriptors or memory: come back, do not spin */
    end_overdue(server);
    if (clock_monotonic_us() - server->woken_us < HTTP_TICK_MS * 1000)
        return;
    server->woken_us = clock_monotonic_us();
    wake_all(server);
}

static void *serve(void *context) {
    struct http_server *server = context;
    pthread_setname_np(pthread_self(), "http");
    while (!atomic_load(&server->is_stopping))
        http_turn(server);
    return NULL;
}

/* ---- what is asked ----------------------------------------------------------------------------------------- */

const char *http_request_argument(const struct http_request *request, const char *name) {
    return MHD_lookup_connection_value(request->connection, MHD_GET_ARGUMENT_KIND, name);
}

const char *http_request_header(const struct http_request *request, const char *name) {
    return MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, name);
}

const char *http_request_cookie(const struct http_request *request, const char *name) {
    return MHD_lookup_connection_value(request->connection, MHD_COOKIE_KIND, name);
}

const struct buf *http_request_body(const struct http_request *request) {
    return &request->body;
}

struct stray {
    const char *const *names;
    const char *found;
};

static enum MHD_Result look_for_stray(void *context, enum MHD_ValueKind kind, const char *name, const char *value) {
    struct stray *stray = context;
    (void)kind;
    (void)value;
    for (const char *const *known = stray->names; *known != NULL; known++)
        if (strcmp(*known, name) == 0)
            return MHD_YES;
    stray->found = name;
    return MHD_NO;
}

const char *http_request_stray_argument(const struct http_request *request, const char *const *names) {
    struct stray stray = {.names = names};
    MHD_get_connection_values(request->connection, MHD_GET_ARGUMENT_KIND, look_for_stray, &stray);
    return stray.found;
}

/* ---- what is answered -------------------------------------------------------------------------------------- */

static void call_handler(struct http_request *request) {
    request->reply.next = HTTP_DONE;
    request->route->handle(request->route->context, &request->reply);
    put_off_deadline(request->slot);
}

/* Whoever has closed his side reads no more, either. Without a look, only what is sent next would tell. */
static bool has_gone(const struct slot *slot) {
    char byte;
    return recv(slot->file, &byte, sizeof byte, MSG_PEEK | MSG_DONTWAIT) == 0;
}

/* The library asks for more only when the peer has taken what there was: its deadline begins anew. */
static ssize_t read_more(void *context, uint64_t position, char *piece, size_t size) {
    struct http_request *request = context;
    struct buf *body = &request->reply.body;
    (void)position;
    if (request->sent == body->size) {
        if (request->reply.next == HTTP_DONE)
            return MHD_CONTENT_READER_END_OF_STREAM;
        if (has_gone(request->slot))
            return MHD_CONTENT_READER_END_WITH_ERROR;
        buf_reset(body);
        request->sent = 0;
        call_handler(request);
    }
    size_t left = body->size - request->sent;
    if (left == 0 && request->reply.next == HTTP_DONE)
        return MHD_CONTENT_READER_END_OF_STREAM;
    if (left == 0) {
        fall_asleep(request);
        return 0;
    }
    size_t taken = left < size ? left : size;
    memcpy(piece, body->data + request->sent, taken);
    request->sent += taken;
    return (ssize_t)taken;
}

static struct MHD_Response *make_response(struct http_reply *reply) {
    if (reply->next == HTTP_MORE)
        return MHD_create_response_from_callback(MHD_SIZE_UNKNOWN, PIECE_BYTES, read_more, (void *)(uintptr_t)reply->request, NULL);
    size_t size;
    char *body = buf_take(&reply->body, &size);
    struct MHD_Response *response = MHD_create_response_from_buffer(size, body, MHD_RESPMEM_MUST_FREE);
    if (response == NULL)
        free(body);
    return response;
}

static enum MHD_Result send_reply(struct MHD_Connection *connection, struct http_reply *reply) {
    struct MHD_Response *response = make_response(reply);
    if (response == NULL)
        return MHD_NO;
    MHD_add_response_header(response, "Content-Type", reply->content_type);
    MHD_add_response_header(response, "Cache-Control", reply->caching);
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(response, "Connection", "close");
    for (const struct http_header *header = reply->headers; header != NULL && header->name != NULL; header++)
        MHD_add_response_header(response, header->name, header->value);
    enum MHD_Result result = MHD_queue_response(connection, reply->status, response);
    MHD_destroy_response(response);
    return result;
}

/* ---- requests ---------------------------------------------------------------------------------------------- */

static const struct http_reply fresh_reply = {.status = 200, .content_type = text_plain, .caching = "no-store"};

/* Before anything of a body has come: the library takes no answer while it comes. */
static enum MHD_Result refuse(struct MHD_Connection *connection, unsigned status, const char *why) {
    static const struct http_header allow[] = {{"Allow", "GET"}, {NULL, NULL}};
    struct http_reply reply = fresh_reply;
    reply.status = status;
    reply.headers = status == 405 ? allow : NULL;
    buf_append_text(&reply.body, why);
    return send_reply(connection, &reply);
}

/* The size that is announced; -1: none is. */
static long long body_size(struct MHD_Connection *connection) {
    const char *length = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Content-Length");
    if (MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Transfer-Encoding") != NULL)
        return -1;
    return length != NULL ? atoll(length) : 0;
}

static const struct http_route *find_route(const struct http_server *server, const char *method, const char *path) {
    bool is_post = strcmp(method, "POST") == 0;
    for (size_t i = 0; i < server->route_count; i++) {
        const char *wanted = server->routes[i].path;
        bool is_of_post = strncmp(wanted, "POST ", 5) == 0;
        if (is_of_post == is_post && strcmp(wanted + (is_of_post ? 5 : 0), path) == 0)
            return &server->routes[i];
    }
    return NULL;
}

static enum MHD_Result begin_request(struct http_server *server, struct MHD_Connection *connection, const char *path,
                                     const char *method, void **ret_request) {
    bool is_post = strcmp(method, "POST") == 0;
    long long size = body_size(connection);
    const struct http_route *route = find_route(server, method, path);
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    if (info == NULL || info->socket_context == NULL)
        return MHD_NO;
    if (strcmp(method, "GET") != 0 && !(is_post && route != NULL))
        return refuse(connection, 405, "only GET\n");
    if (!is_post && size != 0)
        return refuse(connection, 400, "a request body is not allowed\n");
    if (route == NULL)
        return refuse(connection, 404, "no such page\n");
    if (size < 0 || size > HTTP_BODY_BYTES_MAX)
        return refuse(connection, 413, "the body must be small and have a Content-Length\n");
    struct http_request *request = memory_alloc(sizeof *request);
    *request = (struct http_request){.connection = connection, .slot = info->socket_context, .route = route, .reply = fresh_reply};
    request->reply.request = request;
    *ret_request = request;
    return MHD_YES;
}

/* Called when the headers are there, for each piece of the body, when all of it is there, and whenever we wake up after that. */
static enum MHD_Result answer(void *context, struct MHD_Connection *connection, const char *url, const char *method,
                              const char *version, const char *upload_data, size_t *upload_size, void **request_context) {
    (void)version;
    struct http_request *request = *request_context;
    if (request == NULL)
        return begin_request(context, connection, url, method, request_context);
    if (*upload_size > 0) {
        buf_append(&request->body, upload_data, *upload_size);
        *upload_size = 0;
        return MHD_YES;
    }
    call_handler(request);
    if (request->reply.next != HTTP_LATER)
        return send_reply(connection, &request->reply);
    fall_asleep(request);
    return MHD_YES;
}

static void end_request(void *context, struct MHD_Connection *connection, void **request_context,
                        enum MHD_RequestTerminationCode how) {
    struct http_request *request = *request_context;
    (void)context;
    (void)connection;
    (void)how;
    if (request == NULL)
        return;
    if (request->reply.forget != NULL)
        request->reply.forget(request->reply.state);
    buf_release(&request->reply.body);
    buf_release(&request->body);
    free(request);
    *request_context = NULL;
}

/* ---- start and stop ---------------------------------------------------------------------------------------- */

static struct MHD_Daemon *start_daemon(struct http_server *server, int listening) {
    return MHD_start_daemon(MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL, answer, server,
                            MHD_OPTION_LISTEN_SOCKET, listening,
                            MHD_OPTION_CONNECTION_LIMIT, (unsigned)HTTP_CONNECTIONS_MAX,
                            MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)HTTP_HEADER_BYTES_MAX,
                            MHD_OPTION_NOTIFY_CONNECTION, note_connection, server,
                            MHD_OPTION_NOTIFY_COMPLETED, end_request, NULL,
                            MHD_OPTION_END);
}

void http_close(struct http_server *server) {
    if (server == NULL)
        return;
    wake_all(server); /* the library ends no connection that sleeps */
    if (server->daemon != NULL)
        MHD_stop_daemon(server->daemon);
    free(server->routes);
    free(server);
}

bool http_open(const char *address, const struct http_route *routes, size_t route_count, struct http_server **ret_server,
               struct error *error) {
    int listening = -1;
    if (!listen_on(address, &listening, error))
        return false;
    struct http_server *server = memory_alloc(sizeof *server);
    for (size_t i = 0; i < HTTP_CONNECTIONS_MAX; i++)
        server->slots[i].file = -1;
    server->routes = memory_alloc_array(route_count, sizeof *routes);
    if (route_count > 0)
        memcpy(server->routes, routes, route_count * sizeof *routes);
    server->route_count = route_count;
    server->port = port_of(listening);
    server->looked_us = clock_monotonic_us();
    server->daemon = start_daemon(server, listening);
    if (server->daemon == NULL) {
        close(listening);
        http_close(server);
        return error_set(error, ERROR_FATAL, "http_start", "the HTTP server on %s cannot start", address);
    }
    *ret_server = server;
    return true;
}

bool http_start(const char *address, const struct http_route *routes, size_t route_count, struct http_server **ret_server,
                struct error *error) {
    struct http_server *server = NULL;
    if (!http_open(address, routes, route_count, &server, error))
        return false;
    if (!process_start_thread(&server->thread, serve, server)) {
        http_close(server);
        return error_set(error, ERROR_FATAL, "http_start", "the HTTP server on %s cannot start", address);
    }
    *ret_server = server;
    return true;
}

uint16_t http_port(const struct http_server *server) {
    return server->port;
}

void http_stop(struct http_server *server) {
    if (server == NULL)
        return;
    atomic_store(&server->is_stopping, true);
    pthread_join(server->thread, NULL);
    http_close(server);
}

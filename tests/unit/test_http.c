/* http: what is answered, and what a peer that is slow, large or wrong cannot do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

#include "common/clock.h"
#include "common/http.h"
#include "tests/unit/support/http_client.h"

static void say_hello(void *context, struct http_reply *reply) {
    buf_append_text(&reply->body, context);
}

static void say_no(void *context, struct http_reply *reply) {
    (void)context;
    reply->status = 503;
    reply->content_type = "text/odd";
    buf_append_text(&reply->body, "no\n");
}

static char hello[] = "hello\n";

static void say_it_back(void *context, struct http_reply *reply) {
    const char *name = http_request_argument(reply->request, "name"), *color = http_request_header(reply->request, "Color");
    (void)context;
    buf_appendf(&reply->body, "%s %s %s %s\n", name != NULL ? name : "nobody", color != NULL ? color : "none", buf_text(http_request_body(reply->request)),
                http_request_stray_argument(reply->request, (const char *const[]){"name", NULL}) != NULL ? "stray" : "plain");
}

static atomic_int forgotten;

static void forget(void *state) {
    free(state);
    atomic_fetch_add(&forgotten, 1);
}

/* Counts its calls: to three, and then it has an answer. */
static int count_call(struct http_reply *reply) {
    if (reply->state == NULL)
        reply->state = memory_alloc(sizeof(int));
    reply->forget = forget;
    return ++*(int *)reply->state;
}

static void say_it_later(void *context, struct http_reply *reply) {
    (void)context;
    if (count_call(reply) < 3)
        reply->next = HTTP_LATER;
    else
        buf_append_text(&reply->body, "at last\n");
}

/* Says something at every other call; or once, and then nothing for ever. */
static void go_on(void *context, struct http_reply *reply) {
    int call = count_call(reply);
    bool has_end = context != NULL;
    if (has_end ? call % 2 == 1 : call == 1)
        buf_appendf(&reply->body, "%d ", call);
    reply->next = !has_end || call < 5 ? HTTP_MORE : HTTP_DONE;
}

static int set_up(void **state) {
    const struct http_route routes[] = {
        {"/hello", say_hello, hello}, {"/no", say_no, NULL},  {"/back", say_it_back, NULL},    {"POST /back", say_it_back, NULL},
        {"/later", say_it_later, NULL}, {"/more", go_on, hello}, {"/for-ever", go_on, NULL}};
    struct error error;
    return !http_start("127.0.0.1:0", routes, sizeof routes / sizeof *routes, (struct http_server **)state, &error);
}

static int tear_down(void **state) {
    http_stop(*state);
    return 0;
}

enum { ANSWER_SIZE = 8192 };

#define HOST "Host: x\r\n\r\n"

static void test_http__each_request_has_its_answer(void **state) {
    static const struct {
        const char *request;
        int status;
        const char *body;
    } rows[] = {
        {"GET /hello HTTP/1.1\r\n" HOST, 200, "hello\n"},
        {"GET /hello?a=b HTTP/1.1\r\n" HOST, 200, "hello\n"},
        {"GET /hello HTTP/1.0\r\n\r\n", 200, "hello\n"},
        {"GET /no HTTP/1.1\r\n" HOST, 503, "no\n"},
        {"GET / HTTP/1.1\r\n" HOST, 404, "no such page\n"},
        {"GET /hello/ HTTP/1.1\r\n" HOST, 404, "no such page\n"},
        {"GET /../hello HTTP/1.1\r\n" HOST, 404, "no such page\n"},
        {"POST /hello HTTP/1.1\r\nContent-Length: 3\r\n" HOST "abc", 405, "only GET\n"},
        {"HEAD /hello HTTP/1.1\r\n" HOST, 405, ""},
        {"DELETE /hello HTTP/1.1\r\n" HOST, 405, "only GET\n"},
        {"GET /hello HTTP/1.1\r\nContent-Length: 3\r\n" HOST "abc", 400, "a request body is not allowed\n"},
        {"GET /hello HTTP/1.1\r\nTransfer-Encoding: chunked\r\n" HOST "3\r\nabc\r\n0\r\n\r\n", 400, "a request body is not allowed\n"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char answer[ANSWER_SIZE];
        int status = http_client_send(http_port(*state), rows[i].request, answer, sizeof answer);
        if (status != rows[i].status)
            fail_msg("%s was answered %d, not %d", rows[i].request, status, rows[i].status);
        assert_string_equal(http_client_body(answer), rows[i].body);
    }
}

static void test_http__a_handler_sees_what_is_asked(void **state) {
    static const struct {
        const char *request;
        int status;
        const char *body;
    } rows[] = {
        {"GET /back?name=a%2Fb%20c HTTP/1.1\r\nColor: red\r\n" HOST, 200, "a/b c red  plain\n"},
        {"GET /back?nam=x HTTP/1.1\r\n" HOST, 200, "nobody none  stray\n"},
        {"POST /back HTTP/1.1\r\nContent-Length: 3\r\n" HOST "abc", 200, "nobody none abc plain\n"},
        {"POST /back HTTP/1.1\r\n" HOST, 200, "nobody none  plain\n"},
        {"POST /back HTTP/1.1\r\nContent-Length: 8193\r\n" HOST "abc", 413, "the body must be small and have a Content-Length\n"},
        {"POST /back HTTP/1.1\r\nTransfer-Encoding: chunked\r\n" HOST "3\r\nabc\r\n0\r\n\r\n", 413, "the body must be small and have a Content-Length\n"},
        {"PUT /back HTTP/1.1\r\nContent-Length: 3\r\n" HOST "abc", 405, "only GET\n"},
        {"GET /later HTTP/1.1\r\n" HOST, 200, "at last\n"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char answer[ANSWER_SIZE];
        int status = http_client_send(http_port(*state), rows[i].request, answer, sizeof answer);
        if (status != rows[i].status)
            fail_msg("%s was answered %d, not %d", rows[i].request, status, rows[i].status);
        assert_string_equal(http_client_body(answer), rows[i].body);
    }
}

static void test_http__an_answer_may_go_on(void **state) {
    char answer[ANSWER_SIZE];
    assert_int_equal(http_client_send(http_port(*state), "GET /more HTTP/1.0\r\n\r\n", answer, sizeof answer), 200);
    assert_string_equal(http_client_body(answer), "1 3 5 ");
}

/* One that never ends: its peer goes, or the server stops. Either way its state is let go. */
static void test_http__an_answer_without_end_ends_with_its_peer_or_the_server(void **state) {
    char answer[ANSWER_SIZE];
    int before = atomic_load(&forgotten);
    int one = http_client_connect(http_port(*state)), other = http_client_connect(http_port(*state));
    send(one, "GET /for-ever HTTP/1.1\r\n" HOST, 35, MSG_NOSIGNAL);
    send(other, "GET /for-ever HTTP/1.1\r\n" HOST, 35, MSG_NOSIGNAL);
    assert_true(recv(one, answer, sizeof answer, 0) > 0);
    assert_true(recv(other, answer, sizeof answer, 0) > 0);
    assert_int_equal(http_client_send(http_port(*state), "GET /hello HTTP/1.1\r\n" HOST, answer, sizeof answer), 200);
    close(one);
    int64_t until_us = clock_monotonic_us() + 60 * 1000000;
    while (atomic_load(&forgotten) == before && clock_monotonic_us() < until_us)
        usleep(10000);
    assert_int_equal(atomic_load(&forgotten), before + 1);
    http_stop(*state);
    *state = NULL;
    assert_int_equal(atomic_load(&forgotten), before + 2);
    close(other);
}

static void test_http__an_answer_carries_its_headers(void **state) {
    char answer[ANSWER_SIZE];
    http_client_send(http_port(*state), "GET /hello HTTP/1.1\r\n" HOST, answer, sizeof answer);
    assert_non_null(strstr(answer, "Content-Type: text/plain; charset=utf-8\r\n"));
    assert_non_null(strstr(answer, "Cache-Control: no-store\r\n"));
    assert_non_null(strcasestr(answer, "Connection: close\r\n"));
    assert_non_null(strstr(answer, "Content-Length: 6\r\n"));
    http_client_send(http_port(*state), "GET /no HTTP/1.1\r\n" HOST, answer, sizeof answer);
    assert_non_null(strstr(answer, "Content-Type: text/odd\r\n"));
    http_client_send(http_port(*state), "PUT /no HTTP/1.1\r\n" HOST, answer, sizeof answer);
    assert_non_null(strstr(answer, "Allow: GET\r\n"));
}

static void test_http__headers_beyond_the_cap_are_refused(void **state) {
    char request[3 * HTTP_HEADER_BYTES_MAX] = "GET /hello HTTP/1.1\r\nX: ";
    memset(request + strlen(request), 'x', 2 * HTTP_HEADER_BYTES_MAX);
    strcat(request, "\r\n" HOST);
    char answer[ANSWER_SIZE];
    int status = http_client_send(http_port(*state), request, answer, sizeof answer);
    assert_true(status == 431 || status == 413 || status == -1); /* -1: the answer was lost in the reset */
    assert_null(strstr(answer, "hello\n"));
    assert_int_equal(http_client_send(http_port(*state), "GET /hello HTTP/1.1\r\n" HOST, answer, sizeof answer), 200);
}

static void test_http__noise_is_no_harm(void **state) {
    static const char *const noise[] = {"\r\n\r\n", "x\r\n\r\n", "GET\r\n\r\n", "GET  HTTP/9.9\r\n\r\n", "\x16\x03\x01\x02", "\xff\xfe\n\n"};
    enum { COUNT = sizeof noise / sizeof *noise };
    char answer[ANSWER_SIZE];
    int files[COUNT];
    for (size_t i = 0; i < COUNT; i++) {
        files[i] = http_client_connect(http_port(*state));
        send(files[i], noise[i], strlen(noise[i]), MSG_NOSIGNAL);
        shutdown(files[i], SHUT_WR);
    }
    for (size_t i = 0; i < COUNT; i++) { /* some until the deadline */
        http_client_read(files[i], answer, sizeof answer);
        close(files[i]);
        assert_null(strstr(answer, "hello\n"));
    }
    assert_int_equal(http_client_send(http_port(*state), "GET /hello HTTP/1.1\r\n" HOST, answer, sizeof answer), 200);
}

/* Peers that keep all connections busy with a byte now and then: the server's own timeout, which starts again with each
 * byte, would never end them, and no probe would be answered any more. */
static void test_http__peers_that_drip_are_ended_by_the_deadline(void **state) {
    int files[HTTP_CONNECTIONS_MAX];
    int64_t start_us = clock_monotonic_us();
    for (int i = 0; i < HTTP_CONNECTIONS_MAX; i++) {
        files[i] = http_client_connect(http_port(*state));
        assert_true(files[i] >= 0);
        send(files[i], "GET /hello HTTP/1.1\r\nX: ", 24, MSG_NOSIGNAL);
    }
    char answer[ANSWER_SIZE];
    int waiting = http_client_connect(http_port(*state));
    send(waiting, "GET /hello HTTP/1.1\r\n" HOST, 32, MSG_NOSIGNAL);
    struct pollfd answered = {.fd = waiting, .events = POLLIN};
    while (poll(&answered, 1, 500) == 0) {
        assert_true(clock_monotonic_us() - start_us < (HTTP_DEADLINE_MS + 15000) * 1000);
        for (int i = 0; i < HTTP_CONNECTIONS_MAX; i++)
            send(files[i], "x", 1, MSG_NOSIGNAL);
    }
    http_client_read(waiting, answer, sizeof answer);
    assert_string_equal(http_client_body(answer), "hello\n");
    assert_true(clock_monotonic_us() - start_us >= (HTTP_DEADLINE_MS - 500) * 1000);
    for (int i = 0; i < HTTP_CONNECTIONS_MAX; i++)
        close(files[i]);
    close(waiting);
}

/* A server that was busy for longer than the deadline, with another's question or its owner's work: who sent his request meanwhile is answered. */
static void test_http__nobody_pays_for_a_busy_server(void **state) {
    const struct http_route routes[] = {{"/hello", say_hello, hello}};
    struct http_server *server;
    struct error error;
    char answer[ANSWER_SIZE];
    (void)state;
    assert_true(http_open("127.0.0.1:0", routes, 1, &server, &error));
    int file = http_client_connect(http_port(server));
    send(file, "GET /hello HTTP/1.1\r\n", 21, MSG_NOSIGNAL);
    http_turn(server);
    http_turn(server);
    usleep((HTTP_DEADLINE_MS + 500) * 1000);
    send(file, "X: ", 3, MSG_NOSIGNAL);
    http_turn(server);
    send(file, "y\r\n" HOST, 14, MSG_NOSIGNAL);
    struct pollfd answered = {.fd = file, .events = POLLRDHUP};
    for (int turn = 0; turn < 100 && poll(&answered, 1, 0) == 0; turn++)
        http_turn(server);
    http_client_read(file, answer, sizeof answer);
    close(file);
    http_close(server);
    assert_string_equal(http_client_body(answer), "hello\n");
}

static void *ask_often(void *context) {
    char answer[ANSWER_SIZE];
    intptr_t good = 0;
    for (int i = 0; i < 100; i++)
        good += http_client_send(http_port(context), "GET /hello HTTP/1.1\r\n" HOST, answer, sizeof answer) == 200;
    return (void *)good;
}

static void test_http__many_at_once_are_all_answered(void **state) {
    pthread_t threads[8];
    for (int i = 0; i < 8; i++)
        pthread_create(&threads[i], NULL, ask_often, *state);
    for (int i = 0; i < 8; i++) {
        void *good;
        pthread_join(threads[i], &good);
        assert_int_equal((intptr_t)good, 100);
    }
}

static void test_http__stop_does_not_wait_for_an_open_connection(void **state) {
    int file = http_client_connect(http_port(*state));
    send(file, "GET /he", 7, MSG_NOSIGNAL);
    int64_t start_us = clock_monotonic_us();
    http_stop(*state);
    *state = NULL;
    assert_true(clock_monotonic_us() - start_us < (HTTP_DEADLINE_MS - 2000) * 1000); /* the connection would have lasted until then */
    close(file);
}

static void test_http__an_address_in_use_is_named(void **state) {
    char address[32];
    snprintf(address, sizeof address, "127.0.0.1:%u", (unsigned)http_port(*state));
    struct http_server *second;
    struct error error;
    assert_false(http_start(address, NULL, 0, &second, &error));
    assert_string_equal(error.code, "http_listen");
    char wanted[96];
    snprintf(wanted, sizeof wanted, "cannot listen on %s: Address already in use", address);
    assert_string_equal(error.message, wanted);
}

static void test_http__addresses_are_numeric_with_a_port(void **state) {
    (void)state;
    static const struct {
        const char *address;
        bool is_good;
    } rows[] = {
        {"127.0.0.1:9464", true}, {"0.0.0.0:0", true},      {"[::1]:80", true},  {"[::]:65535", true}, {"localhost:1", true},
        {"*:9464", true},         {"127.0.0.1", false},     {":9464", false},    {"::1:80", false},    {"127.0.0.1:65536", false},
        {"127.0.0.1:", false},    {"127.0.0.1:x", false},   {"example.org:80", false}, {"[::1:80", false}, {"127.0.0.1:-1", false},
        {"127.0.0.1:000080", false}, {"", false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct error error;
        if (http_address_check(rows[i].address, &error) != rows[i].is_good)
            fail_msg("%s is%s good", rows[i].address, rows[i].is_good ? "" : " not");
    }
}

static void test_http__a_host_is_an_address_or_a_name(void **state) {
    static const char *const addresses[] = {"127.0.0.1:1", "10.0.0.1", "localhost:80", "localhost", "[::1]:80", "[::1]"};
    static const char *const names[] = {"127.0.0.1.example.org:1", "example.org", "example.org:1", "localhost.example.org", "*", "*:80", ""};
    (void)state;
    for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++)
        assert_true(http_host_is_address(addresses[i]));
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        assert_false(http_host_is_address(names[i]));
}

#define HTTP_TEST(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        HTTP_TEST(test_http__each_request_has_its_answer),
        HTTP_TEST(test_http__a_handler_sees_what_is_asked),
        HTTP_TEST(test_http__an_answer_may_go_on),
        HTTP_TEST(test_http__an_answer_without_end_ends_with_its_peer_or_the_server),
        HTTP_TEST(test_http__an_answer_carries_its_headers),
        HTTP_TEST(test_http__headers_beyond_the_cap_are_refused),
        HTTP_TEST(test_http__noise_is_no_harm),
        HTTP_TEST(test_http__peers_that_drip_are_ended_by_the_deadline),
        cmocka_unit_test(test_http__nobody_pays_for_a_busy_server),
        HTTP_TEST(test_http__many_at_once_are_all_answered),
        HTTP_TEST(test_http__stop_does_not_wait_for_an_open_connection),
        HTTP_TEST(test_http__an_address_in_use_is_named),
        cmocka_unit_test(test_http__addresses_are_numeric_with_a_port),
        cmocka_unit_test(test_http__a_host_is_an_address_or_a_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* worker, client: what becomes of items and runs, step by step, without a broker: nothing listens where commands are sent. */
#include "common/buf.h"
#include "common/event.h"
#include "worker/client_private.h"
#include "worker/worker_private.h"

#include <dlfcn.h>
#include <netdb.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/support/mock_kafka.h"

#define CLAIM_ID "0198c0de-0000-7000-8000-000000000001"
#define TOKEN "ac5aef25547bdb31f7f4f1f21c57b2b81b9002817d8b8234752b960c3a771439"

enum { TTL_MS = 30000 };
static const struct hold_terms terms = {.ttl_us = TTL_MS * 1000, .margin_us = 1000000};
static const struct lease_connection nowhere = {.brokers = "127.0.0.1:1", .topic_prefix = "", .group = "g"};

static struct link *new_link_to(const struct lease_connection *connection) {
    struct link *link;
    struct error error = {0};
    assert_true(link_new(connection, "cleanup", "w", 10, &link, &error));
    return link;
}

static struct link *new_link(void) {
    return new_link_to(&nowhere);
}

/* ---- a pool worker whose thread is the test ---- */

static int setup_worker(void **state) {
    struct lease_worker *worker = memory_alloc(sizeof *worker);
    worker->link = new_link();
    worker->terms = terms;
    worker->ttl_ms = TTL_MS;
    worker->wait_ms = 10000;
    worker->answer_us = TTL_MS * 1000;
    worker->look_us = INT64_MAX;
    pthread_mutex_init(&worker->lock, NULL);
    pthread_cond_init(&worker->is_work, NULL);
    pthread_cond_init(&worker->is_quiet, NULL);
    TAILQ_INIT(&worker->hand);
    TAILQ_INIT(&worker->ready);
    TAILQ_INIT(&worker->decided);
    TAILQ_INIT(&worker->gone);
    TAILQ_INIT(&worker->sent);
    credit_init(&worker->credit, 10);
    *state = worker;
    return 0;
}

static int teardown_worker(void **state) {
    struct lease_worker *worker = *state;
    struct calls calls;
    struct lease_item *item;
    calls_init(&calls, worker);
    while (!TAILQ_EMPTY(&worker->sent))
        worker_forget(worker, TAILQ_FIRST(&worker->sent));
    while ((item = TAILQ_FIRST(&worker->hand)) != NULL)
        worker_settle(worker, item, NULL, &calls);
    calls_make(&calls);
    link_free(worker->link);
    pthread_mutex_destroy(&worker->lock);
    pthread_cond_destroy(&worker->is_work);
    pthread_cond_destroy(&worker->is_quiet);
    free(worker);
    return 0;
}

static struct lease_item *add_ready(struct lease_worker *worker, const char *lease) {
    const struct lease_grant grant = {.kind = "cleanup", .lease = lease, .holder = link_holder(worker->link), .fence = 7,
                                      .claim_id = CLAIM_ID, .token = TOKEN, .attempt = 1};
    struct lease_item *item = item_new(worker, &grant);
    int64_t now_us = hold_clock_us();
    hold_init(&item->hold, &terms, now_us, now_us);
    TAILQ_INSERT_TAIL(&worker->hand, item, hand);
    worker->hand_count++;
    HASH_ADD_KEYPTR(by_lease, worker->by_lease, item->grant.lease, strlen(item->grant.lease), item);
    TAILQ_INSERT_TAIL(&worker->ready, item, queue);
    return item;
}

static struct lease_item *add_decided(struct lease_worker *worker, const char *lease, enum item_verdict verdict, const char *words) {
    struct lease_item *item = add_ready(worker, lease);
    worker_unqueue(worker, item);
    item_step(item, ITEM_TAKE);
    item_decide(item, verdict, words, words ? strlen(words) : 0);
    item_step(item, ITEM_DECIDE);
    worker_queue_decided(worker, item, hold_clock_us());
    return item;
}

/* `words`: outcome, and what belongs to it. */
static void take_result(struct lease_worker *worker, uint64_t number, const char *words) {
    struct buf text = BUF_INIT, id = BUF_INIT;
    struct calls calls;
    const char *holder = link_holder(worker->link);
    buf_appendf(&id, "%s-%llu", strrchr(holder, '.') + 1, (unsigned long long)number);
    buf_appendf(&text, "{\"number\":9,\"kind\":\"cleanup\",\"lease\":\"%s\",\"command\":{\"source\":"
                "\"/liblease-worker\",\"id\":\"%s\"},%s}", holder, buf_text(&id), words);
    const struct message record = {.key = holder, .key_size = strlen(holder), .value = buf_text(&text), .value_size = text.size};
    calls_init(&calls, worker);
    worker_take_result(worker, &record, &calls);
    calls_make(&calls);
    buf_release(&text);
    buf_release(&id);
}

static void take_answer(struct lease_worker *worker, uint64_t number, const char *items) {
    struct buf words = BUF_INIT;
    buf_appendf(&words, "\"outcome\":\"answered\",\"items\":[%s]", items);
    take_result(worker, number, buf_text(&words));
    buf_release(&words);
}

static void send_due(struct lease_worker *worker) {
    struct calls calls;
    calls_init(&calls, worker);
    worker_send(worker, &calls);
    calls_make(&calls);
}

static void test_worker__sends_again_what_an_answer_does_not_speak_of(void **state) {
    /* What is said of the second item. */
    static const char *const rows[] = {"", ",{\"lease\":\"b\",\"outcome\":\"of-another-version\",\"fence\":7}", ",7"};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct lease_worker *worker;
        setup_worker((void **)&worker);
        add_decided(worker, "a", ITEM_FINISH, NULL);
        struct lease_item *open = add_decided(worker, "b", ITEM_FINISH, NULL);
        send_due(worker);
        struct command_sent *command = TAILQ_FIRST(&worker->sent);
        assert_non_null(command);
        assert_int_equal(command->count, 2);
        char items[200];
        snprintf(items, sizeof items, "{\"lease\":\"a\",\"outcome\":\"finished\",\"fence\":7}%s", rows[i]);
        take_answer(worker, command->number, items);
        assert_int_equal(worker->stats.finished, 1);
        assert_int_equal(worker->hand_count, 1);
        send_due(worker); /* not at once: a newer coordinator would answer the same for ever */
        assert_int_equal(open->sendings, 1);
        command->sent_us -= worker->answer_us;
        send_due(worker);
        assert_int_equal(open->sendings, 2);
        take_answer(worker, open->sent_by, "{\"lease\":\"b\",\"outcome\":\"final\",\"fence\":7}");
        assert_int_equal(worker->hand_count, 0);
        teardown_worker((void **)&worker);
    }
    (void)state;
}

static void test_worker__forgets_a_command_that_was_answered_whole(void **state) {
    struct lease_worker *worker = *state;
    add_decided(worker, "a", ITEM_FINISH, NULL);
    send_due(worker);
    take_answer(worker, TAILQ_FIRST(&worker->sent)->number, "{\"lease\":\"a\",\"outcome\":\"finished\",\"fence\":7}");
    assert_true(TAILQ_EMPTY(&worker->sent));
    assert_int_equal(worker->hand_count, 0);
}

/* Each becomes two bytes in JSON. */
static void test_worker__counts_what_quoting_adds_to_reasons(void **state) {
    struct lease_worker *worker = *state;
    char reason[501];
    memset(reason, '"', sizeof reason - 1);
    reason[sizeof reason - 1] = '\0';
    for (int i = 0; i < 500; i++) {
        char lease[16];
        snprintf(lease, sizeof lease, "l%d", i);
        add_decided(worker, lease, ITEM_FAIL, reason);
    }
    send_due(worker);
    const struct command_sent *command;
    size_t count = 0;
    TAILQ_FOREACH(command, &worker->sent, all) {
        struct buf data = BUF_INIT;
        messages_begin_items(&data, link_holder(worker->link));
        for (size_t i = 0; i < command->count; i++) {
            const struct messages_words words = {.reason = command->items[i]->words, .delay_ms = -1};
            messages_add_item(&data, &command->items[i]->grant, &words);
        }
        messages_end_items(&data, 0);
        assert_true(data.size <= EVENT_VALUE_MAX);
        count += command->count;
        buf_release(&data);
    }
    assert_int_equal(count, 500);
}

/* ---- who says what became of an item ---- */

static void *fail_often(void *item) {
    for (int i = 0; i < 20000; i++)
        lease_item_fail(item, i % 2 ? "a part failed" : "another part failed, and has more to say about it", true, -1);
    return NULL;
}

static void test_worker__hears_any_thread_of_the_work(void **state) {
    struct lease_worker *worker = *state;
    struct lease_item *item = add_ready(worker, "a");
    pthread_t threads[2];
    worker_unqueue(worker, item);
    item_step(item, ITEM_TAKE);
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, fail_often, item), 0);
    for (size_t i = 0; i < 2; i++)
        pthread_join(threads[i], NULL);
    assert_int_equal(item->verdict, ITEM_FAIL);
    assert_string_equal(item->words, "a part failed");
}

/* `lost` may be called, and say something, when `work` has returned. */
static void test_worker__hears_nobody_after_the_work(void **state) {
    struct lease_worker *worker = *state;
    struct lease_item *item = add_decided(worker, "a", ITEM_FINISH, "{}");
    lease_item_release(item);
    assert_int_equal(item->verdict, ITEM_FINISH);
    send_due(worker);
    lease_item_fail(item, "lost", true, -1);
    assert_int_equal(item->verdict, ITEM_FINISH);
    assert_string_equal(item->words, "{}");
}

/* ---- grants that cannot be read ---- */

enum { LIMIT_MS = 20000 };

/* Until something has come, and the link is ready then, or is not. */
static void poll_until(struct link *link, bool is_ready) {
    struct message record;
    int64_t until_us = hold_clock_us() + LIMIT_MS * INT64_C(1000);
    while (link_poll(link, 100, &record) != LINK_OTHER || link_is_ready(link) != is_ready)
        assert_true(hold_clock_us() < until_us);
}

/* Nothing is open although it waits for items: what it asked for was granted, and it never heard of it. */
static void take_empties(struct lease_worker *worker) {
    for (int i = 0; i < 2; i++) {
        char words[60];
        snprintf(words, sizeof words, "\"outcome\":\"empty\",\"refresh\":%llu", (unsigned long long)worker->credit.refresh);
        take_result(worker, worker->claim, words);
    }
}

/* The broker of its partition of lease.grants is down, and answers come. Whatever it asked for would be granted, lapse unseen, and have one attempt less. */
static void test_worker__asks_for_nothing_more_while_its_grants_cannot_be_read(void **state) {
    struct lease_worker *worker = *state;
    rd_kafka_t *keeper;
    rd_kafka_mock_cluster_t *cluster = mock_kafka_start(2, &keeper);
    const struct lease_connection there = {.brokers = rd_kafka_mock_cluster_bootstraps(cluster), .topic_prefix = "", .group = "g"};
    rd_kafka_mock_topic_create(cluster, "lease.grants", 1, 1);
    rd_kafka_mock_topic_create(cluster, "lease.results", 1, 1);
    rd_kafka_mock_partition_set_leader(cluster, "lease.results", 0, 1);
    rd_kafka_mock_partition_set_leader(cluster, "lease.grants", 0, 2);
    link_free(worker->link);
    worker->link = new_link_to(&there);
    poll_until(worker->link, true);
    send_due(worker);
    assert_int_equal(worker->credit.asked, 10);
    rd_kafka_mock_broker_set_down(cluster, 2);
    take_empties(worker);
    send_due(worker);
    assert_int_equal(worker->credit.asked, 10);
    poll_until(worker->link, false); /* lease.results is read */
    send_due(worker);
    assert_int_equal(worker->credit.asked, 10);
    rd_kafka_mock_broker_set_up(cluster, 2);
    poll_until(worker->link, true);
    send_due(worker);
    assert_int_equal(worker->credit.asked, 20);
    link_free(worker->link);
    worker->link = new_link(); /* which the teardown ends */
    mock_kafka_end(keeper, cluster);
}

/* ---- topics that come and go ---- */

/* Until the reader of it was given up. */
static void lose_results(struct link *link, rd_kafka_mock_cluster_t *cluster) {
    struct message record;
    uint64_t before = link_reconnected(link);
    int64_t until_us = hold_clock_us() + LIMIT_MS * INT64_C(1000);
    rd_kafka_mock_topic_set_error(cluster, "lease.results", RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART);
    while (link_reconnected(link) == before) {
        link_poll(link, 100, &record);
        assert_true(hold_clock_us() < until_us);
    }
}

/* Slowly: until it returns, the client only says that the topic is lost, and has not heard of it. */
static void note_loss(void *context, enum lease_log_level level, const char *text) {
    (void)level;
    if (!strstr(text, "lease.results partition count changed") || !strstr(text, " to 0"))
        return;
    atomic_store((_Atomic bool *)context, true);
    nanosleep(&(struct timespec){.tv_nsec = 300000000}, NULL);
}

/* librdkafka never comes back from ending a client whose topic was unknown. It is there again once as it was, once with other
 * partitions; the third time the link goes before it has heard of it. */
static void test_link__outlives_a_topic_that_is_unknown_for_a_moment(void **state) {
    (void)state;
    enum { BEFORE, AFTER, CLUSTERS };
    static const int partitions[CLUSTERS] = {1, 100};
    rd_kafka_t *keepers[CLUSTERS];
    rd_kafka_mock_cluster_t *clusters[CLUSTERS];
    struct buf brokers = BUF_INIT;
    for (int i = 0; i < CLUSTERS; i++) {
        clusters[i] = mock_kafka_start(1, &keepers[i]);
        rd_kafka_mock_topic_create(clusters[i], "lease.grants", partitions[i], 1);
        rd_kafka_mock_topic_create(clusters[i], "lease.results", partitions[i], 1);
        buf_appendf(&brokers, "%s%s", i > 0 ? "," : "", rd_kafka_mock_cluster_bootstraps(clusters[i]));
    }
    rd_kafka_mock_broker_set_down(clusters[AFTER], 1);
    const struct lease_property often = {"topic.metadata.refresh.interval.ms", "300"};
    _Atomic bool is_lost = false;
    const struct lease_connection there = {.brokers = buf_text(&brokers), .topic_prefix = "", .group = "g", .properties = &often,
                                           .property_count = 1, .log = note_loss, .log_context = (void *)&is_lost};
    struct link *link = new_link_to(&there);
    poll_until(link, true);
    lose_results(link, clusters[BEFORE]);
    rd_kafka_mock_topic_set_error(clusters[BEFORE], "lease.results", RD_KAFKA_RESP_ERR_NO_ERROR);
    poll_until(link, true);
    lose_results(link, clusters[BEFORE]);
    rd_kafka_mock_broker_set_down(clusters[BEFORE], 1);
    rd_kafka_mock_broker_set_up(clusters[AFTER], 1);
    poll_until(link, true);
    atomic_store(&is_lost, false);
    rd_kafka_mock_topic_set_error(clusters[AFTER], "lease.results", RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART);
    for (int64_t until_us = hold_clock_us() + LIMIT_MS * INT64_C(1000); !is_lost; sched_yield())
        assert_true(hold_clock_us() < until_us);
    link_free(link);
    buf_release(&brokers);
    for (int i = 0; i < CLUSTERS; i++)
        mock_kafka_end(keepers[i], clusters[i]);
}

/* ---- a name server that is away ---- */

enum { NAME_MS = 60000 }; /* it is waited for so long: longer than a command for its delivery */
static _Atomic bool is_name_server_away, has_given_it_up;

/* Instead of the C library's, also for librdkafka. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **ret_info) {
    int (*real)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    *(void **)&real = dlsym(RTLD_NEXT, "getaddrinfo");
    if (!is_name_server_away)
        return real(name, service, hints, ret_info);
    int64_t until_us = hold_clock_us() + NAME_MS * INT64_C(1000);
    while (is_name_server_away && !has_given_it_up) {
        nanosleep(&(struct timespec){.tv_nsec = 1000000}, NULL);
        if (hold_clock_us() > until_us)
            has_given_it_up = true;
    }
    return EAI_AGAIN;
}

/* A client's threads come back from there late. The link's owner tells of losses meanwhile, and may go. */
static void test_link__waits_for_no_client_that_is_made_anew(void **state) {
    (void)state;
    struct message record;
    struct buf data = BUF_INIT;
    buf_append_text(&data, "{}");
    is_name_server_away = true;
    struct link *link = new_link();
    bool is_sent = link_send(link, LEASE_COMMAND_CLAIM, "l1", link_next_number(link), &data, NULL);
    while (link_reconnected(link) == 0 && !has_given_it_up)
        link_poll(link, 100, &record);
    link_free(link);
    is_name_server_away = false;
    buf_release(&data);
    assert_true(is_sent);
    assert_false(has_given_it_up);
}

/* ---- a stop, with its threads ---- */

static void count_work(void *context, struct lease_item *item) {
    atomic_fetch_add((_Atomic int *)context, 1);
    lease_item_finish(item, NULL);
}

/* Items are there and threads were told, and then comes the stop, before the handle's thread has looked. */
static void test_worker__begins_nothing_once_it_stops(void **state) {
    (void)state;
    _Atomic int begun = 0;
    struct lease_worker_options options;
    struct lease_worker *worker;
    struct lease_error error;
    lease_worker_options_init(&options);
    options.connection.brokers = nowhere.brokers;
    options.kind = "cleanup";
    options.work = count_work;
    options.context = &begun;
    assert_true(lease_worker_start(&options, &worker, &error));
    pthread_mutex_lock(&worker->lock);
    char lease[16];
    for (int i = 0; i < 100; i++) {
        snprintf(lease, sizeof lease, "l%d", i);
        add_ready(worker, lease);
    }
    worker->is_draining = true;
    pthread_cond_broadcast(&worker->is_work);
    pthread_mutex_unlock(&worker->lock);
    lease_worker_free(worker);
    assert_int_equal(begun, 0);
}

/* ---- runs ---- */

static void drop_farewell(struct lease_client *client) {
    struct farewell *farewell = TAILQ_FIRST(&client->farewells);
    TAILQ_REMOVE(&client->farewells, farewell, all);
    buf_release(&farewell->data);
    free(farewell->lease);
    free(farewell);
}

static void test_client__a_grant_that_comes_again_is_not_given_back(void **state) {
    (void)state;
    struct lease_client client = {.link = new_link()};
    struct lease_run run = {.client = &client, .lease = (char *)"l1", .has_grant = true,
                            .grant = {.kind = "cleanup", .lease = "l1", .fence = 7, .claim_id = CLAIM_ID}};
    struct call_list calls;
    struct buf id = BUF_INIT;
    pthread_mutex_init(&client.lock, NULL);
    TAILQ_INIT(&client.runs);
    TAILQ_INIT(&client.farewells);
    TAILQ_INIT(&calls);
    TAILQ_INSERT_TAIL(&client.runs, &run, all);
    buf_appendf(&id, "%s-1", strrchr(link_holder(client.link), '.') + 1);
    for (int fence = 7; fence <= 8; fence++) { /* 8: of a start that nobody waits for */
        struct buf text = BUF_INIT;
        buf_appendf(&text, "{\"kind\":\"cleanup\",\"lease\":\"l1\",\"holder\":\"h\",\"fence\":%d,\"claim_id\":\"" CLAIM_ID "\",\"token\":\"" TOKEN
                    "\",\"command\":{\"source\":\"/liblease-worker\",\"id\":\"%s\"}}", fence, buf_text(&id));
        const struct message record = {.value = buf_text(&text), .value_size = text.size};
        client_take_grant(&client, &record, &calls);
        assert_int_equal(!TAILQ_EMPTY(&client.farewells), fence == 8);
        buf_release(&text);
    }
    drop_farewell(&client);
    buf_release(&id);
    pthread_mutex_destroy(&client.lock);
    link_free(client.link);
}

static void test_client__a_start_that_is_not_sent_leaves_no_run(void **state) {
    (void)state;
    struct lease_client_options options;
    struct lease_run_options what;
    struct lease_client *client;
    struct lease_run *run = (struct lease_run *)&what;
    struct lease_error error;
    lease_client_options_init(&options);
    options.connection = nowhere;
    options.kind = "settlement";
    assert_true(lease_client_new(&options, &client, &error));
    lease_run_options_init(&what);
    assert_int_equal(lease_run_start(client, &what, 1000, &run, &error), LEASE_FAILED);
    assert_null(run);
    lease_client_free(client);
}

/* A client whose thread is the test, with one run. */
static void add_run(struct lease_client *client, struct lease_run *run) {
    client->link = new_link();
    pthread_mutex_init(&client->lock, NULL);
    pthread_cond_init(&client->is_changed, NULL);
    TAILQ_INIT(&client->runs);
    TAILQ_INSERT_TAIL(&client->runs, run, all);
}

static void drop_run(struct lease_client *client, struct lease_run *run) {
    free(run->answer_texts);
    pthread_cond_destroy(&client->is_changed);
    pthread_mutex_destroy(&client->lock);
    link_free(client->link);
}

/* An answer to the client's message of that number. */
static void answer(struct lease_client *client, int number, const char *words) {
    struct call_list calls = TAILQ_HEAD_INITIALIZER(calls);
    struct buf text = BUF_INIT;
    buf_appendf(&text, "{\"lease\":\"l1\",%s,\"command\":{\"source\":\"/liblease-worker\",\"id\":\"%s-%d\"}}", words,
                strrchr(link_holder(client->link), '.') + 1, number);
    const struct message record = {.key = "l1", .key_size = 2, .value = buf_text(&text), .value_size = text.size};
    client_take_result(client, &record, &calls);
    assert_true(TAILQ_EMPTY(&calls));
    buf_release(&text);
}

/* Two runs of one name wait in line, and what the first one sends lies between the askings of the second. */
static void test_client__an_answer_to_another_run_of_that_name_ends_no_start(void **state) {
    (void)state;
    struct lease_client client = {0};
    struct lease_run run = {.client = &client, .lease = (char *)"l1", .terms = terms,
                            .ask = {.state = ASK_SENT, .command = LEASE_COMMAND_START, .line = {.until_us = INT64_MAX},
                                    .sent = {.newest = 5, .next = 2, .all = {{.number = 1}, {.number = 5}}}}};
    add_run(&client, &run);
    answer(&client, 3, "\"outcome\":\"final\"");
    assert_int_equal(run.ask.state, ASK_SENT);
    answer(&client, 5, "\"outcome\":\"final\"");
    assert_int_equal(run.ask.state, ASK_DONE);
    drop_run(&client, &run);
}

/* The repeat's own answer says no more than that it is one, and how the first one ended. */
static void test_client__a_command_that_is_given_again_has_the_whole_answer(void **state) {
    (void)state;
    struct lease_client client = {0};
    struct lease_run run = {.client = &client, .lease = (char *)"l1", .terms = terms, .has_grant = true, .is_held = true,
                            .ask = {.state = ASK_LEFT, .command = LEASE_COMMAND_FINISH,
                                    .sent = {.newest = 1, .next = 1, .all = {{.number = 1}}}}};
    add_run(&client, &run);
    answer(&client, 1, "\"outcome\":\"finished\",\"basis\":\"changed\"");
    assert_false(run.is_held || run.has_answer);
    run.ask.state = ASK_SENT;
    answer(&client, 1, "\"outcome\":\"duplicate\",\"original\":{\"outcome\":\"finished\"}");
    assert_int_equal(run.ask.state, ASK_DONE);
    assert_false(run.ask.is_refused);
    assert_string_equal(lease_run_answer(&run)->outcome, "finished");
    assert_string_equal(lease_run_answer(&run)->basis, "changed");
    drop_run(&client, &run);
}

/* Given again, and not sent yet when the first answer comes. */
static void test_client__a_command_that_waits_to_be_sent_again_takes_its_first_answer(void **state) {
    (void)state;
    struct lease_client client = {0};
    struct lease_run run = {.client = &client, .lease = (char *)"l1", .terms = terms, .has_grant = true, .is_held = true,
                            .ask = {.state = ASK_QUEUED, .command = LEASE_COMMAND_FINISH,
                                    .sent = {.newest = 1, .next = 1, .all = {{.number = 1}}}}};
    add_run(&client, &run);
    answer(&client, 1, "\"outcome\":\"finished\",\"basis\":\"changed\"");
    assert_int_equal(run.ask.state, ASK_DONE);
    assert_string_equal(run.answer.basis, "changed");
    drop_run(&client, &run);
}

/* A refused renewal says that the lease is lost, unless a command of the run's own may have ended it and is not answered yet. */
static void test_client__only_what_may_have_ended_the_lease_excuses_a_refused_renewal(void **state) {
    (void)state;
    const struct {
        struct ask ask;
        bool is_lost;
    } cases[] = {
        {{.state = ASK_NONE}, true},
        {{.state = ASK_SENT, .command = LEASE_COMMAND_FINISH, .sent = {.newest = 1}}, false},
        {{.state = ASK_LEFT, .command = LEASE_COMMAND_FINISH, .sent = {.newest = 1}}, false},
        {{.state = ASK_LEFT, .command = LEASE_COMMAND_FINISH, .sent = {.newest = 1, .is_answered = true}}, true},
        {{.state = ASK_LEFT, .command = LEASE_COMMAND_ADVANCE, .sent = {.newest = 1}}, true},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct lease_client client = {0};
        struct lease_run run = {.client = &client, .lease = (char *)"l1", .terms = terms, .has_grant = true, .is_held = true,
                                .grant = {.lease = "l1", .fence = 7}, .ask = cases[i].ask};
        struct call_list calls = TAILQ_HEAD_INITIALIZER(calls);
        struct buf text = BUF_INIT;
        add_run(&client, &run);
        hold_init(&run.hold, &terms, hold_clock_us(), hold_clock_us());
        client.renewals[2].number = 2;
        buf_appendf(&text, "{\"lease\":\"%s\",\"outcome\":\"answered\",\"items\":[{\"lease\":\"l1\",\"fence\":7,\"outcome\":\"stale\"}],"
                    "\"command\":{\"source\":\"/liblease-worker\",\"id\":\"%s-2\"}}", link_holder(client.link), strrchr(link_holder(client.link), '.') + 1);
        const struct message record = {.key = link_holder(client.link), .key_size = strlen(link_holder(client.link)), .value = buf_text(&text), .value_size = text.size};
        client_take_result(&client, &record, &calls);
        assert_int_equal(hold_is_mine(&run.hold, hold_clock_us()), !cases[i].is_lost);
        buf_release(&text);
        drop_run(&client, &run);
    }
}

/* The coordinator may still take it for live, so it would cover, and begin, what we count as lost. */
static void test_client__a_large_start_that_is_lost_for_us_asks_for_nothing_more(void **state) {
    (void)state;
    const char *const names[] = {"album/1", "album/2"};
    struct lease_client client = {.link = new_link()};
    struct lease_run run = {.client = &client, .lease = (char *)"l1", .has_grant = true, .is_held = true, .is_covering = true,
                            .grant = {.kind = "settlement", .lease = "l1", .holder = "h", .fence = 7, .claim_id = CLAIM_ID, .token = TOKEN}};
    struct lease_run_options options;
    struct lease_error error;
    lease_run_options_init(&options);
    options.resources = names;
    options.resource_count = 2;
    pthread_mutex_init(&client.lock, NULL);
    TAILQ_INIT(&client.farewells);
    hold_init(&run.hold, &terms, hold_clock_us() - terms.ttl_us, hold_clock_us());
    assert_int_equal(cover_all(&run, &options, 60000, &error), LEASE_REFUSED);
    assert_string_equal(run.answer.outcome, "lapsed");
    assert_true(run.answer.is_refusal);
    assert_false(run.has_grant || run.is_held || run.is_covering);
    assert_string_equal(TAILQ_FIRST(&client.farewells)->lease, "l1");
    drop_farewell(&client);
    free(run.answer_texts);
    pthread_mutex_destroy(&client.lock);
    link_free(client.link);
}

/* An argument is a pattern of tests to skip. */
int main(int argc, char **argv) {
    if (argc > 1)
        cmocka_set_skip_filter(argv[1]);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_worker__sends_again_what_an_answer_does_not_speak_of),
        cmocka_unit_test_setup_teardown(test_worker__forgets_a_command_that_was_answered_whole, setup_worker, teardown_worker),
        cmocka_unit_test_setup_teardown(test_worker__counts_what_quoting_adds_to_reasons, setup_worker, teardown_worker),
        cmocka_unit_test_setup_teardown(test_worker__hears_any_thread_of_the_work, setup_worker, teardown_worker),
        cmocka_unit_test_setup_teardown(test_worker__hears_nobody_after_the_work, setup_worker, teardown_worker),
        cmocka_unit_test_setup_teardown(test_worker__asks_for_nothing_more_while_its_grants_cannot_be_read, setup_worker, teardown_worker),
        cmocka_unit_test(test_link__outlives_a_topic_that_is_unknown_for_a_moment),
        cmocka_unit_test(test_link__waits_for_no_client_that_is_made_anew),
        cmocka_unit_test(test_worker__begins_nothing_once_it_stops),
        cmocka_unit_test(test_client__a_grant_that_comes_again_is_not_given_back),
        cmocka_unit_test(test_client__a_start_that_is_not_sent_leaves_no_run),
        cmocka_unit_test(test_client__a_command_that_is_given_again_has_the_whole_answer),
        cmocka_unit_test(test_client__a_command_that_waits_to_be_sent_again_takes_its_first_answer),
        cmocka_unit_test(test_client__only_what_may_have_ended_the_lease_excuses_a_refused_renewal),
        cmocka_unit_test(test_client__an_answer_to_another_run_of_that_name_ends_no_start),
        cmocka_unit_test(test_client__a_large_start_that_is_lost_for_us_asks_for_nothing_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

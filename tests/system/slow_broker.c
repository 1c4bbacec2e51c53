/* A broker that has records on lease.results, and from then on answers each request late: librdkafka's mock, for test_relay.py.
 * slow_broker RECORDS MS; prints its address, and serves until it is ended. The topics bear the prefix LEASE_TOPIC_PREFIX.
 * From SIGUSR1 to SIGUSR2 nobody reaches it. */
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PARTITIONS = 12, VALUE_BYTES = 700, FLUSH_MS = 60000 };

static rd_kafka_t *new_producer(rd_kafka_conf_t *conf) {
    char problem[256];
    rd_kafka_t *producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, problem, sizeof problem);
    if (!producer) {
        fprintf(stderr, "%s\n", problem);
        exit(70);
    }
    return producer;
}

static void fill(const char *brokers, const char *topic, int records) {
    static char value[VALUE_BYTES];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    char problem[256];
    rd_kafka_conf_set(conf, "bootstrap.servers", brokers, problem, sizeof problem);
    rd_kafka_t *producer = new_producer(conf);
    for (int i = 0; i < records; i++)
        while (rd_kafka_producev(producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(i % PARTITIONS), RD_KAFKA_V_VALUE(value, sizeof value),
                                 RD_KAFKA_V_END) != RD_KAFKA_RESP_ERR_NO_ERROR)
            rd_kafka_poll(producer, 10);
    rd_kafka_flush(producer, FLUSH_MS);
    rd_kafka_destroy(producer);
}

/* Refusing single requests would not do: the mock looks at no sequence, so records would pass those before them. */
static void serve(rd_kafka_mock_cluster_t *cluster, const sigset_t *signals) {
    int number;
    while (sigwait(signals, &number) == 0)
        if (number == SIGUSR1)
            rd_kafka_mock_broker_set_down(cluster, 1);
        else
            rd_kafka_mock_broker_set_up(cluster, 1);
}

int main(int count, char **words) {
    static const char *const names[] = {"lease.results", "lease.grants", "lease.state", "lease.dead-letters"};
    const char *prefix = getenv("LEASE_TOPIC_PREFIX");
    char topic[256];
    sigset_t signals;
    if (count != 3)
        return 64;
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    sigaddset(&signals, SIGUSR2);
    sigprocmask(SIG_BLOCK, &signals, NULL); /* also in the threads of the client library */
    rd_kafka_mock_cluster_t *cluster = rd_kafka_mock_cluster_new(new_producer(rd_kafka_conf_new()), 1);
    /* In librdkafka 2.0, the mock's later versions of this answer cannot be read if they have several partitions. */
    constexpr int16_t list_offsets = 2;
    rd_kafka_mock_set_apiversion(cluster, list_offsets, 0, 3);
    for (int i = 3; i >= 0; i--) { /* the first one last: it is filled */
        snprintf(topic, sizeof topic, "%s%s", prefix ? prefix : "", names[i]);
        rd_kafka_mock_topic_create(cluster, topic, i == 0 ? PARTITIONS : 1, 1);
    }
    fill(rd_kafka_mock_cluster_bootstraps(cluster), topic, atoi(words[1]));
    rd_kafka_mock_broker_set_rtt(cluster, 1, atoi(words[2]));
    printf("%s\n", rd_kafka_mock_cluster_bootstraps(cluster));
    fflush(stdout);
    serve(cluster, &signals);
}

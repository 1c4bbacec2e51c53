/* A reader's new assignment must not be answered with the errors of the one before. */
#include "common/kafka_reader.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "tests/unit/support/mock_kafka.h"

enum { PARTITIONS = 8, LIMIT_MS = 15000, BEYOND_THE_END = 5 };

#define TOPIC "events"

static void assign_all(struct kafka_reader *reader, int64_t offset) {
    struct kafka_partition partitions[PARTITIONS];
    struct error error;
    for (int32_t number = 0; number < PARTITIONS; number++)
        partitions[number] = (struct kafka_partition){TOPIC, number, offset};
    assert_true(kafka_reader_assign(reader, partitions, PARTITIONS, &error));
}

static enum kafka_read next_answer(struct kafka_reader *reader) {
    struct message message;
    struct error error;
    return kafka_reader_poll(reader, LIMIT_MS, &message, &error);
}

static void test_kafka_reader__drops_the_errors_of_an_earlier_assignment([[maybe_unused]] void **state) {
    rd_kafka_t *keeper;
    rd_kafka_mock_cluster_t *cluster = mock_kafka_start(1, &keeper);
    rd_kafka_mock_topic_create(cluster, TOPIC, PARTITIONS, 1);
    struct kafka_settings settings = {.brokers = rd_kafka_mock_cluster_bootstraps(cluster)};
    struct kafka_reader_options options = {.settings = &settings, .group = "g"};
    struct kafka_reader *reader;
    struct error error;
    assert_true(kafka_reader_new(&options, &reader, &error));

    assign_all(reader, BEYOND_THE_END);
    assert_int_equal(next_answer(reader), KAFKA_READ_PARTITION_ERROR);
    /* The broker answers in order, so the other partitions' errors arrive before this call returns. */
    int64_t low, high;
    assert_true(kafka_reader_watermarks(reader, TOPIC, 0, LIMIT_MS, &low, &high, &error));

    assign_all(reader, 0);
    for (int count = 0; count < PARTITIONS; count++)
        assert_int_equal(next_answer(reader), KAFKA_READ_END);
    kafka_reader_free(reader);
    mock_kafka_end(keeper, cluster);
}

int main() {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_kafka_reader__drops_the_errors_of_an_earlier_assignment),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}

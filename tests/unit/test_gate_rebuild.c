/* When a gate takes what it has read of lease.state for the whole state. */
#include "common/gate.h"

#include "common/record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { PARTITIONS = 2 };

/* `read` lists records as "<partition><what><rebuild>": f and l for a rebuild's first and last record, m for any other
 * mark. Rebuild 0 is a record of an earlier release. "|" begins a new read. `ends`: where each partition ends when a
 * read begins. */
struct row {
    const char *name, *read;
    int64_t ends;
    bool is_ready, must_begin;
};

static const struct row rows[] = {
    {"an empty topic", "", 0, false, false},
    {"one partition is still empty", "0m0", 0, false, false},
    {"an earlier release wrote it", "0m0 1m0", 1, true, false},
    {"a whole rebuild", "0f5 0l5 1f5 1m5 1l5", 2, true, false},
    {"the end is not reached", "0f5 0l5 1f5 1l5", 3, false, false},
    {"it is under way", "0f5 1f5 0m5 1m5", 2, false, false},
    {"one partition lacks its last record", "0f5 0l5 1f5 1m5", 2, false, false},
    {"an upgrade is under way", "0m0 1m0 0f5", 1, false, true},
    {"an earlier release is the relay again", "0f5 0l5 1f5 1l5 0m0 1m0", 2, true, false},
    {"the last records alone reached a new topic", "0l5 1l5 | 0l5 1l5", 1, false, false},
    {"a rebuild follows them", "0l5 1l5 | 0l5 1l5 0f6 1f6 0l6 1l6", 3, true, false},
    {"a later rebuild has begun in one partition", "0f5 0l5 1f5 1l5 0f6", 2, false, true},
    {"its first records were skipped", "0f5 0l5 1f5 1l5 0m6 0l6 1l6", 2, false, true},
    {"and are read again", "0f5 0l5 1f5 1l5 0m6 | 0f6 1f6 0l6 1l6", 2, true, false},
    {"a late record of an earlier rebuild", "0f6 0l6 1f6 1l6 0f5 1m5", 2, true, false},
    {"an earlier rebuild's last record ends nothing", "0f6 1f6 0l5 1l5", 2, false, false},
};

static void feed(struct gate *gate, const char *word, int64_t offsets[static PARTITIONS]) {
    static const struct mark mark = {.epoch = 9, .system_identifier = "1", .timeline = 1};
    int32_t partition = word[0] - '0';
    int64_t rebuild = word[2] - '0';
    struct record record;
    struct error error;
    record_init(&record);
    if (word[1] == 'm')
        record_encode_mark(&record, TOPIC_STATE, &mark, "lease.state", partition);
    else
        record_encode_rebuild_edge(&record, &mark, rebuild, word[1] == 'f', partition);
    if (rebuild > 0)
        record_stamp_rebuild(&record, rebuild);
    const struct message message = {.topic = "lease.state",
                                    .partition = partition,
                                    .offset = offsets[partition]++,
                                    .key = record.key,
                                    .key_size = record.key_size,
                                    .value = record.value,
                                    .value_size = record.value_size,
                                    .headers = record.headers,
                                    .header_count = record.header_count};
    assert_true(gate_feed(gate, &message, &error));
    record_release(&record);
}

static struct gate *play(const struct row *row) {
    const int64_t ends[PARTITIONS] = {row->ends, row->ends};
    int64_t offsets[PARTITIONS] = {0};
    struct gate *gate = gate_new(NULL);
    gate_begin_topic(gate, ends, PARTITIONS);
    for (const char *word = row->read; *word != '\0'; word += strspn(word, " ")) {
        if (*word == '|') {
            gate_begin_topic(gate, ends, PARTITIONS);
            memset(offsets, 0, sizeof offsets);
        } else {
            feed(gate, word, offsets);
        }
        word += strcspn(word, " ");
    }
    return gate;
}

static void test_gate__is_ready_only_after_a_complete_state(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct gate *gate = play(&rows[i]);
        if (gate_is_ready(gate) != rows[i].is_ready || gate_must_begin(gate) != rows[i].must_begin)
            fail_msg("%s: ready %d, must begin %d", rows[i].name, gate_is_ready(gate), gate_must_begin(gate));
        gate_free(gate);
    }
}

static void test_gate__remembers_whom_it_admitted_through_a_suspension(void **state) {
    (void)state;
    struct gate *gate = play(&(struct row){.read = "0f5 0l5 1f5 1l5", .ends = 2});
    struct gate_request request = {.resource = "r", .resource_size = 1, .fence = 7};
    assert_int_equal(gate_admit(gate, &request), GATE_ADMIT);
    gate_suspend(gate);
    assert_true(gate_must_begin(gate));
    assert_int_equal(gate_admit(gate, &request), GATE_NOT_READY);
    gate_begin(gate, NULL, 0);
    request.fence--;
    assert_int_equal(gate_admit(gate, &request), GATE_STALE);
    gate_free(gate);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_gate__is_ready_only_after_a_complete_state),
        cmocka_unit_test(test_gate__remembers_whom_it_admitted_through_a_suspension),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

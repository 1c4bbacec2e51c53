/* How the intake takes partitions: their epoch and offset from the database, then a look at the log whether it is still the
 * one that was read. See intake.h. */
#include "coordinator/intake/intake_private.h"

#include "common/buf.h"
#include "common/clock.h"
#include "common/crash.h"
#include "common/db.h"
#include "common/kafka_reader.h"

#include <stdlib.h>
#include <string.h>

enum {
    BROKER_MS = 3000,        /* bound of one question to the broker; several fit between two polls that must not be missed */
    FINGERPRINT_MS = 5000,
    TAKE_AGAIN_MS = 500,     /* a partition that its broker does not know, yet or any more … */
    TAKE_AGAIN_MAXIMUM_MS = 5000, /* … or for long, as without a leader */
    ROUND_PARTITIONS = 128,  /* between two rounds the group is served and running partitions are read … */
    ROUND_MS = 1000,         /* … also if the database is slow */
    CAUTION_TAKES = 3,       /* that many takings without progress: something may kill its reader */
};

/* ---- the database ---- */

void intake_close_db(struct intake *intake) {
    if (intake->db != NULL)
        intake->db_lost_at_ms = intake_now_ms();
    db_free(intake->db);
    intake->db = NULL;
}

bool intake_open_db(struct intake *intake, struct error *error) {
    if (db_is_usable(intake->db))
        return true;
    intake_close_db(intake);
    const struct db_options options = {
        .conninfo = intake->options.database,
        .application_name = intake->options.application_name,
        .needs_session = true,
        .connect_ms = 2000,
        .deadline_ms = 5000, /* polls must go on */
        .statement_timeout_ms = 4000,
        .lock_timeout_ms = 3000, /* whoever had the partition may have a batch in flight */
        .idle_in_transaction_ms = intake->options.session_timeout_ms / 2,
    };
    if (!db_connect(&options, &intake->db, error))
        return false;
    if (intake->options.admit(intake->options.admit_context, intake->db, intake->db_lost_at_ms, error))
        return true;
    db_free(intake->db);
    intake->db = NULL;
    return false;
}

static const char take_sql[] = "SELECT epoch, next_offset, last_offset, last_timestamp, last_checksum, idle_takes,"
                               " known_partitions FROM lease.take_partition($1, $2, $3, $4)";
/* No row if another coordinator has taken the partition since we did. */
static const char take_kept_sql[] = "SELECT t.* FROM lease.partitions p, lease.take_partition(p.topic, p.partition, $3, $4) t"
                                    " WHERE p.topic = $1 AND p.partition = $2 AND p.epoch = $5";

/* A kept partition that has another owner by now becomes PARTITION_AWAY. */
static bool take_in_database(struct intake *intake, struct partition *partition, struct partition_evidence *evidence,
                             int *ret_idle_takes, struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_text(&params, partition->topic);
    db_param_int4(&params, partition->number);
    db_param_int4(&params, evidence->partitions_now);
    db_param_text(&params, intake->options.owner);
    if (partition->is_kept)
        db_param_int8(&params, partition->epoch);
    bool is_good = partition->is_kept ? db_query(intake->db, "take_kept", take_kept_sql, &params, &rows, error)
                                      : db_query(intake->db, "take_partition", take_sql, &params, &rows, error);
    db_params_release(&params);
    if (!is_good)
        return false;
    /* From here on whatever was read before is refused: it must not be handed to a lane any more either. */
    partition_invalidate(partition);
    if (db_rows(rows) == 0) {
        db_result_free(rows);
        intake_set_state(intake, partition, PARTITION_AWAY);
        return true;
    }
    partition->taken = atomic_load(&partition->generation);
    partition->compared_at = -1;
    atomic_store(&partition->is_refused, false);
    partition->epoch = db_int8(rows, 0, 0);
    evidence->next_offset = db_is_null(rows, 0, 1) ? PARTITION_NEVER : db_int8(rows, 0, 1);
    evidence->last_offset = db_is_null(rows, 0, 2) ? -1 : db_int8(rows, 0, 2);
    evidence->last_timestamp = db_int8(rows, 0, 3);
    evidence->last_checksum = db_int8(rows, 0, 4);
    *ret_idle_takes = (int)db_int8(rows, 0, 5);
    evidence->partitions_known = (int32_t)db_int8(rows, 0, 6);
    db_result_free(rows);
    if (CRASH_POINT("assign.offset_read"))
        return error_set(error, ERROR_RETRY, "crash_point", "assign.offset_read");
    return true;
}

/* ---- the log ---- */

/* Partitions that were taken in one round, with what is known of each. */
struct round {
    struct partition *partitions[ROUND_PARTITIONS];
    struct partition_evidence evidence[ROUND_PARTITIONS];
    int32_t leaders[ROUND_PARTITIONS]; /* -1 once it was asked */
    int idle_takes[ROUND_PARTITIONS];
    int64_t starts[ROUND_PARTITIONS];
    bool compares[ROUND_PARTITIONS];
    size_t count;
    size_t cautious; /* how many of them are read with caution */
    const char *counted_topic; /* of the last answer of the broker to how many partitions there are */
    int32_t counted_partitions, *counted_leaders;
};

/* What is still to be taken finds out by itself, and is ours in the database then: an operator's word reaches it there. */
static void halt_topic(struct intake *intake, const char *topic, int32_t count, const struct error *why) {
    for (size_t i = 0; i < intake->partition_count; i++) {
        struct partition *partition = intake->partitions[i];
        bool is_taken = partition->state == PARTITION_RUNNING || partition->state == PARTITION_CHECKED;
        if (is_taken && strcmp(partition->topic, topic) == 0) {
            intake_halt(intake, partition, why);
            partition->halting_count = count;
        }
    }
}

/* Asks once per topic: partitions come in the order of their topics. */
static bool count_partitions(struct intake *intake, const char *topic, struct round *round, struct error *error) {
    if (round->counted_topic != NULL && strcmp(round->counted_topic, topic) == 0)
        return true;
    free(round->counted_leaders);
    round->counted_leaders = NULL;
    round->counted_topic = NULL;
    if (!kafka_reader_leaders(intake->reader, topic, BROKER_MS, &round->counted_leaders, &round->counted_partitions, error))
        return false;
    round->counted_topic = topic;
    return true;
}

/* The longer it could not be read, the less often: each taking writes to the database. */
static int64_t take_again_ms(const struct partition *partition) {
    int64_t wait_ms = (clock_wall_us() / 1000 - partition->unread_ms) / 2;
    return wait_ms < TAKE_AGAIN_MS ? TAKE_AGAIN_MS : wait_ms > TAKE_AGAIN_MAXIMUM_MS ? TAKE_AGAIN_MAXIMUM_MS : wait_ms;
}

static void skip(struct intake *intake, struct partition *partition, const struct error *error) {
    if (partition_judge_answer(error) == PARTITION_ANSWER_HALT)
        intake_halt(intake, partition, error);
    else
        intake_retake_later(intake, partition, take_again_ms(partition));
}

/* Whether the round may go on, without this partition. */
static bool skip_for_answer(struct intake *intake, struct partition *partition, const struct error *error) {
    if (partition_judge_answer(error) == PARTITION_ANSWER_OTHER)
        return false;
    skip(intake, partition, error);
    if (partition->state == PARTITION_PENDING)
        intake->options.events.retries(intake->options.events.context, error);
    return true;
}

/* Takes one partition in the database. False when the round must stop here (broker or database away). */
static bool take_one(struct intake *intake, struct partition *partition, struct round *round, struct error *error) {
    size_t at = round->count;
    if (!count_partitions(intake, partition->topic, round, error))
        return skip_for_answer(intake, partition, error);
    round->evidence[at] = (struct partition_evidence){.partitions_now = round->counted_partitions};
    if (!take_in_database(intake, partition, &round->evidence[at], &round->idle_takes[at], error))
        return false;
    if (partition->state == PARTITION_AWAY)
        return true;
    round->leaders[at] = partition->number < round->counted_partitions ? round->counted_leaders[partition->number] : -1;
    if (round->leaders[at] < 0) {
        error_set(error, ERROR_RETRY, "kafka_no_leader", "%s[%d] has no leader", partition->topic, partition->number);
        skip(intake, partition, error);
        intake->options.events.retries(intake->options.events.context, error);
        return true;
    }
    intake_set_state(intake, partition, PARTITION_CHECKED);
    round->partitions[round->count++] = partition;
    return true;
}

static bool fix_open_start(struct intake *intake, const struct partition *partition, struct partition_evidence *evidence,
                           struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_text(&params, partition->topic);
    db_param_int4(&params, partition->number);
    db_param_int8(&params, partition->epoch);
    db_param_int8(&params, evidence->low);
    bool is_good = db_query(intake->db, "fix_open_start", "SELECT lease.fix_open_start($1, $2, $3, $4)", &params, &rows, error);
    db_params_release(&params);
    if (is_good && db_bool(rows, 0, 0))
        evidence->next_offset = evidence->low;
    db_result_free(rows);
    return is_good;
}

/* Halts the partition, or decides where it is read from. */
static void judge_place(struct intake *intake, struct round *round, size_t at) {
    struct partition *partition = round->partitions[at];
    struct partition_evidence *evidence = &round->evidence[at];
    struct error why = {0};
    if (evidence->next_offset == PARTITION_NEVER && !fix_open_start(intake, partition, evidence, &why)) {
        intake_retake_later(intake, partition, take_again_ms(partition));
        intake->options.events.retries(intake->options.events.context, &why);
        return;
    }
    partition->handed = evidence->next_offset;
    partition->reached = PARTITION_NEVER;
    partition->kinds_known_until = 0;
    if (!partition_judge_place(evidence, &round->starts[at], &round->compares[at], &why)) {
        /* Keys may have moved between all partitions of the topic, not only to this one. */
        if (strcmp(why.code, "partition_count_changed") == 0)
            halt_topic(intake, partition->topic, evidence->partitions_now, &why);
        else
            intake_halt(intake, partition, &why);
        return;
    }
    partition_begin_measuring(partition, round->starts[at], evidence->high, clock_wall_us() / 1000);
    partition->cautious_until = INT64_MIN;
    if (round->idle_takes[at] >= CAUTION_TAKES) {
        int64_t window = round->starts[at] + intake->options.caution_messages;
        partition->cautious_until = window < evidence->high ? window : evidence->high;
        round->cautious += partition->cautious_until > round->starts[at];
    }
}

/* Asks one broker where the logs that it leads begin and end. If it does not answer, only its partitions wait. */
static void ask_leader(struct intake *intake, struct round *round, int32_t leader) {
    struct kafka_partition lows[ROUND_PARTITIONS], highs[ROUND_PARTITIONS];
    size_t asked[ROUND_PARTITIONS], count = 0;
    struct error error;
    for (size_t i = 0; i < round->count; i++) {
        if (round->leaders[i] != leader)
            continue;
        round->leaders[i] = -1;
        lows[count] = highs[count] = intake_place_of(round->partitions[i], 0);
        asked[count++] = i;
    }
    bool is_good = kafka_reader_all_watermarks(intake->reader, lows, highs, count, BROKER_MS, &error);
    if (!is_good)
        intake->options.events.retries(intake->options.events.context, &error);
    for (size_t i = 0; i < count; i++) {
        struct partition *partition = round->partitions[asked[i]];
        round->evidence[asked[i]].low = lows[i].offset;
        round->evidence[asked[i]].high = highs[i].offset;
        if (partition->state != PARTITION_CHECKED)
            continue;
        if (is_good)
            judge_place(intake, round, asked[i]);
        else
            skip(intake, partition, &error);
    }
}

bool intake_open_reader(struct intake *intake, struct error *error) {
    const struct kafka_reader_options options = {
        .settings = intake->options.kafka, .group = intake->options.group, .queue_kbytes = 1024};
    return intake->reader != NULL || kafka_reader_new(&options, &intake->reader, error);
}

bool intake_assign_reader(struct intake *intake, const struct kafka_partition *places, size_t count, struct error *error) {
    if (intake->reader == NULL && (count == 0 || !intake_open_reader(intake, error)))
        return count == 0;
    if (kafka_reader_assign(intake->reader, places, count, error))
        return true;
    kafka_reader_free(intake->reader); /* the next one who needs it makes a new one */
    intake->reader = NULL;
    return false;
}

static bool assign_compared(struct intake *intake, const struct round *round, size_t *ret_wanted, struct error *error) {
    struct kafka_partition *places = memory_alloc_array(round->count + 1, sizeof *places);
    *ret_wanted = 0;
    for (size_t i = 0; i < round->count; i++)
        if (round->compares[i])
            places[(*ret_wanted)++] = intake_place_of(round->partitions[i], round->evidence[i].last_offset);
    bool is_good = intake_assign_reader(intake, places, *ret_wanted, error);
    free(places);
    return is_good;
}

static size_t round_index(const struct round *round, const struct message *message) {
    for (size_t i = 0; i < round->count; i++)
        if (round->partitions[i]->number == message->partition &&
            strcmp(round->partitions[i]->topic, message->topic) == 0)
            return i;
    return SIZE_MAX;
}

/* Those whose record has come go on, so that a round with many backlogs makes progress. */
static void skip_unseen(struct intake *intake, struct round *round, const bool *is_seen) {
    struct error error;
    error_set(&error, ERROR_RETRY, "kafka_timeout", "timed out reading the last consumed records to verify the log");
    intake->options.events.retries(intake->options.events.context, &error);
    for (size_t i = 0; i < round->count; i++)
        if (round->compares[i] && !is_seen[i] && round->partitions[i]->state == PARTITION_CHECKED)
            skip(intake, round->partitions[i], &error);
}

/* The first record at or after each stored one's place. */
static bool read_records(struct intake *intake, struct round *round, struct error *error) {
    size_t wanted, seen = 0;
    bool *is_seen = memory_alloc_array(round->count + 1, sizeof *is_seen);
    bool is_good = assign_compared(intake, round, &wanted, error);
    int64_t deadline_ms = intake_now_ms() + FINGERPRINT_MS;
    while (is_good && seen < wanted && intake_now_ms() <= deadline_ms) {
        struct message message;
        enum kafka_read read = kafka_reader_poll(intake->reader, 100, &message, error);
        size_t at = read == KAFKA_READ_MESSAGE || read == KAFKA_READ_END || read == KAFKA_READ_PARTITION_ERROR
                        ? round_index(round, &message)
                        : SIZE_MAX;
        if (at != SIZE_MAX && !is_seen[at]) {
            is_seen[at] = true;
            seen++;
            struct partition_evidence *evidence = &round->evidence[at];
            evidence->has_record = read == KAFKA_READ_MESSAGE;
            if (evidence->has_record) {
                round->partitions[at]->compared_at = message.broker;
                evidence->record_offset = message.offset;
                evidence->record_timestamp = message.timestamp_ms;
                evidence->record_checksum = partition_checksum(&message);
            }
            if (read == KAFKA_READ_PARTITION_ERROR)
                is_good = skip_for_answer(intake, round->partitions[at], error);
        }
    }
    if (is_good && seen < wanted)
        skip_unseen(intake, round, is_seen);
    free(is_seen);
    struct error ignored;
    intake_assign_reader(intake, NULL, 0, &ignored);
    return is_good;
}

static bool start_round(struct intake *intake, struct round *round, struct error *error) {
    struct kafka_partition *places = memory_alloc_array(round->count + 1, sizeof *places);
    size_t count = 0;
    for (size_t i = 0; i < round->count; i++) {
        struct partition *partition = round->partitions[i];
        struct error why = {0};
        if (partition->state != PARTITION_CHECKED)
            continue;
        if (round->compares[i] && !partition_judge_record(&round->evidence[i], &why)) {
            intake_halt(intake, partition, &why);
            continue;
        }
        places[count++] = intake_place_of(partition, round->starts[i]);
        const struct partition_evidence *evidence = &round->evidence[i];
        partition->known = round->compares[i] ? (struct partition_record){evidence->last_offset, evidence->last_timestamp, evidence->last_checksum}
                                              : (struct partition_record){.offset = -1};
        intake_set_state(intake, partition, PARTITION_RUNNING);
    }
    if (round->cautious > 0)
        log_write(intake->options.log, LOG_WARNING, "reading with caution: takings without progress, something may kill us",
                  "partitions", LOG_N(round->cautious), NULL);
    bool is_good = CRASH_POINT("assign.fingerprint_checked")
                       ? error_set(error, ERROR_RETRY, "crash_point", "assign.fingerprint_checked")
                       : count == 0 || kafka_consumer_start(intake->consumer, places, count, error);
    free(places);
    return is_good;
}

/* Renewals come first, because live leases depend on them. What does not fit into the round stays pending. */
static bool fill_round(struct intake *intake, struct round *round, struct error *error) {
    int64_t now = intake_now_ms();
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < intake->partition_count; i++) {
            struct partition *partition = intake->partitions[i];
            if (partition->state != PARTITION_PENDING || partition->take_at_ms > now ||
                (pass == 0 && strcmp(partition->topic, intake->options.topics[0].name) != 0))
                continue;
            if (!take_one(intake, partition, round, error))
                return false;
            if (round->count == ROUND_PARTITIONS || intake_now_ms() - now > ROUND_MS)
                return true;
        }
    }
    return true;
}

/* The reader asks the brokers, because a request on the consumer's connections would wait behind a fetch. */
static bool take_round(struct intake *intake, struct round *round, struct error *error) {
    if (!intake_open_db(intake, error))
        return false;
    intake->comparing = 0; /* the reader is needed here */
    if (!intake_assign_reader(intake, NULL, 0, error) || !intake_open_reader(intake, error) || !fill_round(intake, round, error))
        return false;
    for (size_t i = 0; i < round->count; i++)
        if (round->leaders[i] >= 0)
            ask_leader(intake, round, round->leaders[i]);
    return read_records(intake, round, error) && start_round(intake, round, error);
}

static bool is_take_due(const struct intake *intake, int64_t now) {
    for (size_t i = 0; i < intake->partition_count; i++)
        if (intake->partitions[i]->state == PARTITION_PENDING && intake->partitions[i]->take_at_ms <= now)
            return true;
    return false;
}

/* What did not work out is tried again later, all of it: a taking costs little and bumps the epoch. */
static void postpone_takes(struct intake *intake, const struct round *round, const struct error *error) {
    int64_t wait_ms = backoff_next_ms(&intake->backoff);
    for (size_t i = 0; i < intake->partition_count; i++) {
        struct partition *partition = intake->partitions[i];
        if (partition->state == PARTITION_PENDING && partition->take_at_ms <= intake_now_ms())
            partition->take_at_ms = intake_now_ms() + wait_ms;
    }
    for (size_t i = 0; i < round->count; i++)
        if (round->partitions[i]->state == PARTITION_CHECKED || round->partitions[i]->state == PARTITION_RUNNING)
            intake_retake_later(intake, round->partitions[i], wait_ms);
    if (!db_is_usable(intake->db) || strcmp(error->code, "LE001") == 0)
        intake_close_db(intake);
    intake->options.events.retries(intake->options.events.context, error);
}

/* False when going on would be wrong. */
bool intake_take_pending(struct intake *intake, struct error *error) {
    if (!is_take_due(intake, intake_now_ms()))
        return true;
    struct round round = {0};
    bool is_good = take_round(intake, &round, error);
    if (is_good)
        backoff_reset(&intake->backoff);
    else if (error->kind != ERROR_FATAL)
        postpone_takes(intake, &round, error);
    free(round.counted_leaders);
    return is_good || error->kind != ERROR_FATAL;
}

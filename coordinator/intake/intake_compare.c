/* Whether what is read is still what was taken. A topic that is deleted and made anew under a running client is read on at the old place, and the client
 * notices nothing, if the new log is that long by then. So a record that was consumed is looked at again every few seconds. And an operator may have
 * accepted a topic: its partitions have a new epoch then, and are to be taken anew. So are they when another coordinator was given a partition that the
 * topic did not have: we would not be told. See intake.h. */
#include "coordinator/intake/intake_private.h"

#include "common/buf.h"
#include "common/db.h"
#include "common/kafka_reader.h"

#include <stdlib.h>
#include <string.h>

enum {
    COMPARE_MS = 5000,
    RECORDS_MS = 3000,     /* what has not come by then is looked for the next time */
    RECORDS_A_TURN = 256,  /* behind the one that is meant, others come too */
};

enum { TOPIC, PARTITION, EPOCH, LAST_OFFSET, LAST_TIMESTAMP, LAST_CHECKSUM, HAS_GROWN, KNOWN_COUNT }; /* columns of look_sql */
static const char look_sql[] = "SELECT topic, partition, epoch, last_offset, last_timestamp, last_checksum,"
                               " EXISTS (SELECT FROM lease.partitions x WHERE x.topic = p.topic AND x.partitions > p.partitions),"
                               " (SELECT min(x.partitions) FROM lease.partitions x WHERE x.topic = p.topic)"
                               " FROM lease.partitions p WHERE owner = $1";
static const char take_back_sql[] = "SELECT lease.take_back($1, $2, $3, $4, $5, $6)";

/* ---- the answers ---- */

/* What was consumed of the other log is taken back, so that whoever takes the partition now, or looks at it, finds the old one's place. */
static void tell_of_other_log(struct intake *intake, struct partition *partition) {
    struct db_params params;
    struct error error;
    db_params_init(&params);
    db_param_text(&params, partition->topic);
    db_param_int4(&params, partition->number);
    db_param_int8(&params, partition->epoch);
    db_param_int8(&params, partition->known.offset);
    db_param_int8(&params, partition->known.timestamp);
    db_param_int8(&params, partition->known.checksum);
    if (db_query(intake->db, NULL, take_back_sql, &params, NULL, &error))
        intake_take_anew(intake, partition, 0);
    else /* and looked at again in a moment */
        intake->options.events.retries(intake->options.events.context, &error);
    db_params_release(&params);
}

/* Records go with time only from the log's beginning, for inputs are not compacted, and the broker says so: nothing can be told then, and the newer one stands
 * in for it. Where the log goes on without it, another log has something there that is no record for us, as a transaction's marker. */
static bool is_same_log(const struct partition *partition, enum kafka_read read, const struct message *message) {
    const struct partition_record *known = &partition->known;
    return read == KAFKA_READ_PARTITION_ERROR || (read == KAFKA_READ_MESSAGE && message->offset == known->offset &&
                                                  message->timestamp_ms == known->timestamp && partition_checksum(message) == known->checksum);
}

static void take_record(struct intake *intake, enum kafka_read read, const struct message *message, const struct error *error) {
    struct partition *partition = intake_find_partition(intake, message->topic, message->partition);
    if (partition == NULL || !partition->is_compared || partition->state != PARTITION_RUNNING)
        return;
    partition->is_compared = false;
    intake->comparing--;
    if (read == KAFKA_READ_PARTITION_ERROR && strcmp(error->code, "kafka_offset_out_of_range") != 0)
        return;
    if (read == KAFKA_READ_PARTITION_ERROR && message->offset != partition->known.offset) /* It answers an earlier look. */
        return;
    if (read == KAFKA_READ_END && message->offset <= partition->known.offset) /* a new leader may not tell of it yet */
        return;
    if (is_same_log(partition, read, message))
        partition->known = partition->newer;
    else
        tell_of_other_log(intake, partition);
}

static void take_records(struct intake *intake) {
    struct message message;
    struct error error;
    for (int i = 0; i < RECORDS_A_TURN && intake->comparing > 0; i++) {
        enum kafka_read read = kafka_reader_poll(intake->reader, 0, &message, &error);
        if (read == KAFKA_READ_NOTHING || read == KAFKA_READ_ERROR)
            break;
        take_record(intake, read, &message, &error);
    }
    if (intake->comparing > 0 && intake_now_ms() < intake->compare_at_ms - COMPARE_MS + RECORDS_MS)
        return;
    intake->comparing = 0;
    intake_assign_reader(intake, NULL, 0, &error);
}

/* ---- the questions ---- */

static void look_at_row(struct intake *intake, const struct db_result *rows, size_t row, struct kafka_partition *wanted) {
    struct partition *partition = intake_find_partition(intake, db_text(rows, row, TOPIC, NULL), db_int4(rows, row, PARTITION));
    if (partition == NULL || (partition->state != PARTITION_RUNNING && partition->state != PARTITION_HALTED))
        return;
    partition->is_compared = false;
    /* An accept in the middle of a taking leaves the later partitions with the current epoch, though the earlier ones have halted them. */
    bool is_accepted = partition->state == PARTITION_HALTED && partition->halting_count == db_int4(rows, row, KNOWN_COUNT);
    if (is_accepted || db_int8(rows, row, EPOCH) != partition->epoch || (partition->state == PARTITION_RUNNING && db_bool(rows, row, HAS_GROWN))) {
        intake_take_anew(intake, partition, 0);
        return;
    }
    if (partition->state == PARTITION_HALTED || db_is_null(rows, row, LAST_OFFSET))
        return;
    partition->newer = (struct partition_record){db_int8(rows, row, LAST_OFFSET), db_int8(rows, row, LAST_TIMESTAMP), db_int8(rows, row, LAST_CHECKSUM)};
    if (partition->known.offset < 0 || partition->known.offset > partition->newer.offset) /* nothing was read since the taking, or is committed yet */
        return;
    partition->is_compared = true;
    wanted[intake->comparing++] = intake_place_of(partition, partition->known.offset);
}

/* What a broker refused may be put right there, and nobody would tell us; what the log shows stays. */
static void try_refused_again(struct intake *intake) {
    for (size_t i = 0; i < intake->partition_count; i++) {
        struct partition *partition = intake->partitions[i];
        if (partition->state == PARTITION_HALTED && strncmp(partition->halt.code, "kafka_", 6) == 0)
            intake_take_anew(intake, partition, 0);
    }
}

static void ask(struct intake *intake) {
    struct db_params params;
    struct db_result *rows = NULL;
    struct error error;
    db_params_init(&params);
    db_param_text(&params, intake->options.owner);
    if (intake_open_db(intake, &error) && db_query(intake->db, "compare", look_sql, &params, &rows, &error)) {
        struct kafka_partition *wanted = memory_alloc_array(db_rows(rows) + 1, sizeof *wanted);
        for (size_t row = 0; row < db_rows(rows); row++)
            look_at_row(intake, rows, row, wanted);
        if (intake->comparing > 0 && !intake_assign_reader(intake, wanted, intake->comparing, &error))
            intake->comparing = 0;
        free(wanted);
    }
    db_params_release(&params);
    db_result_free(rows);
}

void intake_compare(struct intake *intake) {
    bool is_away = intake->options.away_since_ms(intake->options.away_context) != 0;
    if (intake->comparing > 0) {
        take_records(intake);
    } else if (!is_away && intake_now_ms() >= intake->compare_at_ms) {
        intake->compare_at_ms = intake_now_ms() + COMPARE_MS;
        try_refused_again(intake);
        ask(intake);
    }
}

/* Tells the database which partitions this coordinator has, and rejoins the group if that may get a stalled partition
 * read. The heartbeat finds such partitions (monitor/inputs.h). A Kafka client can hold no partition for good, as after
 * it joined while the topics were missing, and reports no error. New clients mend that, whatever the cause was. */
#include "coordinator/intake/intake_private.h"

#include "common/db.h"
#include "common/kafka_reader.h"

enum {
    ATTEND_MS = 5000, /* lease.watch_inputs allows three times this */
    /* Between two rejoins. It doubles while they do not help, because each one pauses all partitions for a moment. */
    REJOIN_MS = 15000,
    REJOIN_MS_MAX = 600000,
    BROKER_MS = 1000,
};

enum { TOPIC, PARTITION, HAS_OWNER }; /* columns of lease.attend */

static bool is_attended(const struct partition *partition) {
    return partition->state == PARTITION_RUNNING || partition->state == PARTITION_HALTED;
}

static bool attend(struct intake *intake, struct db_result **ret_stalled, struct error *error) {
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, intake->options.owner);
    db_array_begin(&params, DB_TEXT);
    for (size_t i = 0; i < intake->partition_count; i++)
        if (is_attended(intake->partitions[i]))
            db_item_text(&params, intake->partitions[i]->topic);
    db_array_end(&params);
    db_array_begin(&params, DB_INT4);
    for (size_t i = 0; i < intake->partition_count; i++)
        if (is_attended(intake->partitions[i]))
            db_item_int4(&params, intake->partitions[i]->number);
    db_array_end(&params);
    /* The group needs a session to notice that a member has died. */
    db_param_int8(&params, 2 * (int64_t)intake->options.session_timeout_ms);
    bool is_ok = intake_open_db(intake, error) &&
                 db_query(intake->db, "attend", "SELECT topic, partition, has_owner FROM lease.attend($1, $2, $3, $4)",
                          &params, ret_stalled, error);
    db_params_release(&params);
    return is_ok;
}

/* Such partitions are read although the group's broker is unavailable. New clients would not get them back. */
static bool reads_without_session(const struct intake *intake) {
    for (size_t i = 0; i < intake->partition_count; i++)
        if (intake->partitions[i]->is_kept && intake->partitions[i]->state == PARTITION_RUNNING)
            return true;
    return false;
}

/* No client gets what stands after a producer's open transaction. */
static bool waits_for_transaction(struct intake *intake, const struct partition *partition) {
    int64_t low = 0, readable = 0;
    struct error ignored;
    return intake_open_reader(intake, &ignored) &&
           kafka_reader_watermarks(intake->reader, partition->topic, partition->number, BROKER_MS, &low, &readable,
                                   &ignored) &&
           readable == (partition->handed != PARTITION_NEVER ? partition->handed : 0);
}

/* A halt waits for an operator, and commands that were handed to a lane wait for the database. */
static bool may_help(struct intake *intake, const struct db_result *stalled, size_t row) {
    const struct partition *own =
        intake_find_partition(intake, db_text(stalled, row, TOPIC, NULL), db_int4(stalled, row, PARTITION));
    if (own != NULL && is_attended(own))
        return db_bool(stalled, row, HAS_OWNER) && partition_is_drained(own) && !own->is_paused &&
               !waits_for_transaction(intake, own);
    return !db_bool(stalled, row, HAS_OWNER) && !reads_without_session(intake);
}

static bool rejoin(struct intake *intake, const struct db_result *stalled, size_t row, struct error *error) {
    log_write(intake->options.log, LOG_WARNING, "a partition is not read: joining the group again", "topic",
              db_text(stalled, row, TOPIC, NULL), "partition", LOG_N(db_int4(stalled, row, PARTITION)), "cause",
              db_bool(stalled, row, HAS_OWNER) ? "no_progress" : "no_owner", NULL);
    intake_leave(intake);
    int64_t wait_ms = intake->rejoin_wait_ms > 0 ? 2 * intake->rejoin_wait_ms : REJOIN_MS;
    intake->rejoin_wait_ms = wait_ms < REJOIN_MS_MAX ? wait_ms : REJOIN_MS_MAX;
    intake->rejoin_at_ms = intake_now_ms() + intake->rejoin_wait_ms;
    return intake_join(intake, error);
}

bool intake_attend(struct intake *intake, struct error *error) {
    struct db_result *stalled = NULL;
    struct error passing; /* a database that is away is reported by those that decide */
    if (intake_now_ms() < intake->attend_at_ms || intake->options.away_since_ms(intake->options.away_context) != 0)
        return true;
    intake->attend_at_ms = intake_now_ms() + ATTEND_MS;
    if (!attend(intake, &stalled, &passing))
        return true;
    size_t row = 0;
    while (row < db_rows(stalled) && !may_help(intake, stalled, row))
        row++;
    if (row == db_rows(stalled))
        intake->rejoin_wait_ms = 0;
    /* One look can mislead, if the broker answers late or a transaction has only just ended. */
    bool is_confirmed = intake->has_seen_stall && row < db_rows(stalled);
    intake->has_seen_stall = row < db_rows(stalled);
    bool is_good = !is_confirmed || intake_now_ms() < intake->rejoin_at_ms || rejoin(intake, stalled, row, error);
    db_result_free(stalled);
    return is_good;
}

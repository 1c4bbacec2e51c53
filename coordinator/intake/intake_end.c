/* A log may end with what is no record for us: a transaction's marker, or records that were aborted. Were the stored offset to stay before it, retention would take it
 * away in an idle partition, and whoever takes the partition next would find records gone that it has not read. So it moves on behind it. See intake.h. */
#include "coordinator/intake/intake_private.h"

#include "common/db.h"

/* A claim as a batch makes it, without a record: the last one stays the last one. */
static const char claim_sql[] = "SELECT FROM lease.partitions p, lease.claim_offsets(ARRAY[p.topic], ARRAY[p.partition], ARRAY[$3], ARRAY[$4], ARRAY[$5],"
                                " ARRAY[coalesce(p.last_offset, -1)], ARRAY[coalesce(p.last_timestamp, 0)], ARRAY[coalesce(p.last_checksum, 0)])"
                                " WHERE p.topic = $1 AND p.partition = $2";

static void claim_end(struct intake *intake, struct partition *partition) {
    struct db_params params;
    struct db_result *refused = NULL;
    struct error error;
    db_params_init(&params);
    db_param_text(&params, partition->topic);
    db_param_int4(&params, partition->number);
    db_param_int8(&params, partition->epoch);
    db_param_int8(&params, partition->handed);
    db_param_int8(&params, partition->reached);
    if (!intake_open_db(intake, &error) || !db_query(intake->db, "claim_end", claim_sql, &params, &refused, &error)) {
        intake->options.events.retries(intake->options.events.context, &error);
        intake_take_anew(intake, partition, 0); /* which finds out whether it was stored */
    } else if (db_rows(refused) > 0) {
        partition_refuse(partition, partition->taken);
    } else {
        partition_skip(partition);
    }
    db_params_release(&params);
    db_result_free(refused);
}

/* One a turn: each is a transaction, and records of other partitions wait meanwhile. */
void intake_store_end(struct intake *intake) {
    if (intake->options.away_since_ms(intake->options.away_context) != 0)
        return;
    for (size_t i = 0; i < intake->partition_count; i++) {
        if (partition_can_skip(intake->partitions[i], intake->turned_ms)) {
            claim_end(intake, intake->partitions[i]);
            return;
        }
    }
}

/* See inputs.h. */
#include "coordinator/monitor/inputs.h"

#include "common/topics.h"
#include "coordinator/startup/needs.h"

#include <stdlib.h>
#include <string.h>

enum { REQUEST_MS = 2000 }; /* the next heartbeat waits for it */

enum { PROBLEM, PARTITIONS, EXAMPLE }; /* columns of lease.watch_inputs */

static size_t name_inputs(const struct heartbeat_options *options, size_t kind_count, const struct leaderless *missing,
                          char *ret_names[static NEEDS_KINDS_MAX + 1]) {
    struct buf renewals = BUF_INIT;
    size_t count = 0;
    topic_full_name(&renewals, options->topic_prefix, TOPIC_RENEWALS);
    ret_names[count++] = buf_take(&renewals, NULL);
    for (size_t i = 0; i < kind_count; i++)
        if (!leaders_lack_topic(missing, options->kinds->list[i].name))
            ret_names[count++] = needs_input_of(options->topic_prefix, options->kinds->list[i].name);
    return count;
}

static bool compare(struct db *db, const struct kafka_partition *ends, size_t count, struct db_result **ret_stalled,
                    struct error *error) {
    struct db_params params;
    db_params_init(&params);
    db_array_begin(&params, DB_TEXT);
    for (size_t i = 0; i < count; i++)
        db_item_text(&params, ends[i].topic);
    db_array_end(&params);
    db_array_begin(&params, DB_INT4);
    for (size_t i = 0; i < count; i++)
        db_item_int4(&params, ends[i].partition);
    db_array_end(&params);
    db_array_begin(&params, DB_INT8);
    for (size_t i = 0; i < count; i++)
        db_item_int8(&params, ends[i].offset);
    db_array_end(&params);
    bool is_ok = db_query(db, "watch_inputs", "SELECT problem, partitions, example FROM lease.watch_inputs($1, $2, $3)",
                          &params, ret_stalled, error);
    db_params_release(&params);
    return is_ok;
}

static void show(const struct heartbeat_options *options, const struct db_result *stalled) {
    int64_t total = 0;
    for (size_t row = 0; row < db_rows(stalled); row++)
        total += db_int8(stalled, row, PARTITIONS);
    counts_set(options->counts, COUNT_STALLED, total);
    if (total == 0)
        status_meet(options->status, STATUS_INPUTS);
    else
        status_miss(options->status, STATUS_INPUTS, "%lld partitions are not read, including %s: %s", (long long)total,
                    db_text(stalled, 0, EXAMPLE, NULL), db_text(stalled, 0, PROBLEM, NULL));
}

bool inputs_watch(const struct heartbeat_options *options, struct kafka_admin *admin, struct db *db, size_t kind_count,
                  const struct leaderless *missing, struct error *error) {
    char *names[NEEDS_KINDS_MAX + 1];
    struct kafka_partition *ends = NULL;
    struct db_result *stalled = NULL;
    size_t name_count = name_inputs(options, kind_count, missing, names), count = 0;
    bool is_ok =
        kafka_admin_find_ends(admin, (const char *const *)names, name_count, REQUEST_MS, &ends, &count, error) &&
        compare(db, ends, count, &stalled, error);
    if (is_ok)
        show(options, stalled);
    db_result_free(stalled);
    free(ends);
    for (size_t i = 0; i < name_count; i++)
        free(names[i]);
    return is_ok;
}

/* leasectl accept: an operator's word that an input topic that coordinators have halted is to be read as it is now. */
#include "common/buf.h"
#include "common/clock.h"
#include "common/kafka_reader.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/intake/partition.h"
#include "coordinator/cli/cli_query.h"

#include <stdlib.h>
#include <string.h>

/* One question to a broker; how long the records that are compared may take to come. */
enum { REQUEST_MS = 5000, RECORDS_MS = 10000, POLL_MS = 100 };

/* A log that was only cut still has what was decided long ago, and ids are remembered for a week. So another log is read from the first record that is not older than
 * the last one consumed by more than this: for one that was made anew, that is its beginning. */
enum { OVERLAP_MS = 24 * 3600 * 1000 };

/* Columns of partitions.sql. */
enum { PARTITION, PARTITIONS, NEXT_OFFSET, LAST_OFFSET, LAST_TIMESTAMP, LAST_CHECKSUM };

static const struct argument_option options[] = {
    WORD_WHO("the reason; recorded in the journal with the actor"),
    {"all", 0, NULL, "every input topic that is halted, as after a move to a new Kafka cluster"},
    {"plan", 0, NULL, "show the offsets and where reading would resume; change nothing"},
    {0},
};

/* The first is only for --all. */
static const struct output_column columns[] = {
    {"topic", "TOPIC", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"partition", "PARTITION", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"next_offset", "NEXT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"low_offset", "LOG FROM", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"end_offset", "TO", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"halted", "HALTED", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"start_offset", "READ FROM", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
};

/* A partition of which the database knows. */
struct place {
    int32_t number;
    struct partition_evidence evidence;
    bool compares, is_seen; /* whether the record at last_offset is to be looked at, and was */
    bool is_gone;           /* the topic has fewer by now */
    struct error halt;      /* why it would not be read on; its code is empty if it would */
    int64_t start;
};

struct accept {
    struct cli *cli;
    const char *topic; /* full name */
    struct kafka_reader *reader;
    struct db *db;
    int32_t partitions_now, partitions_known;
    struct place *places;
    size_t count;
    bool is_of_all;
    const char *actor, *reason; /* NULL: it only looks */
    struct output output;
};

static void accept_release(struct accept *accept) {
    free(accept->places);
    kafka_reader_free(accept->reader);
    db_free(accept->db);
}

/* ---- what is there: judged as a coordinator judges it when it takes a partition ---- */

static bool read_places(struct accept *accept, struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_text(&params, accept->topic);
    bool is_ok = db_query(accept->db, NULL, cli_query("commands/partitions"), &params, &rows, error);
    db_params_release(&params);
    accept->count = is_ok ? db_rows(rows) : 0;
    free(accept->places);
    accept->places = memory_alloc_array(accept->count + 1, sizeof *accept->places);
    accept->partitions_known = accept->count > 0 ? INT32_MAX : accept->partitions_now;
    for (size_t row = 0; row < accept->count; row++) {
        int32_t known = db_int4(rows, row, PARTITIONS);
        accept->partitions_known = known < accept->partitions_known ? known : accept->partitions_known; /* as lease.take_partition has it */
        accept->places[row] = (struct place){
            .number = db_int4(rows, row, PARTITION),
            .evidence = {.next_offset = db_is_null(rows, row, NEXT_OFFSET) ? PARTITION_NEVER : db_int8(rows, row, NEXT_OFFSET),
                         .last_offset = db_is_null(rows, row, LAST_OFFSET) ? -1 : db_int8(rows, row, LAST_OFFSET),
                         .last_timestamp = db_int8(rows, row, LAST_TIMESTAMP),
                         .last_checksum = db_int8(rows, row, LAST_CHECKSUM)},
        };
    }
    db_result_free(rows);
    return is_ok;
}

static bool look_at_offsets(struct accept *accept, struct place *place, struct error *error) {
    struct partition_evidence *evidence = &place->evidence;
    place->is_gone = place->number >= accept->partitions_now;
    if (place->is_gone)
        return true;
    if (!kafka_reader_watermarks(accept->reader, accept->topic, place->number, REQUEST_MS, &evidence->low, &evidence->high, error))
        return error_prefix(error, "%s/%d", accept->topic, place->number);
    if (!partition_judge_place(evidence, &place->start, &place->compares, &place->halt))
        place->start = evidence->low;
    return true;
}

static bool find_start(struct accept *accept, struct place *place, struct error *error) {
    struct kafka_partition found = {.topic = accept->topic, .partition = place->number};
    const struct partition_evidence *evidence = &place->evidence;
    if (place->is_gone || place->halt.code[0] == '\0' || strcmp(place->halt.code, "offset_before_log") == 0 || evidence->last_timestamp <= OVERLAP_MS)
        return true;
    if (!kafka_reader_find_time(accept->reader, &found, 1, evidence->last_timestamp - OVERLAP_MS, REQUEST_MS, error))
        return false;
    place->start = found.offset == KAFKA_OFFSET_END ? evidence->high : found.offset;
    return true;
}

static struct place *find_place(struct accept *accept, const struct message *message) {
    for (size_t i = 0; i < accept->count; i++)
        if (accept->places[i].number == message->partition && accept->places[i].compares && !accept->places[i].is_seen)
            return &accept->places[i];
    return NULL;
}

static void compare_record(struct place *place, const struct message *message) {
    struct partition_evidence *evidence = &place->evidence;
    place->is_seen = true;
    evidence->has_record = message != NULL;
    if (message != NULL) {
        evidence->record_offset = message->offset;
        evidence->record_timestamp = message->timestamp_ms;
        evidence->record_checksum = partition_checksum(message);
    }
    if (!partition_judge_record(evidence, &place->halt))
        place->start = evidence->low;
}

static bool look_at_records(struct accept *accept, struct error *error) {
    struct kafka_partition *wanted = memory_alloc_array(accept->count + 1, sizeof *wanted);
    size_t left = 0;
    for (size_t i = 0; i < accept->count; i++)
        if (accept->places[i].compares)
            wanted[left++] = (struct kafka_partition){accept->topic, accept->places[i].number, accept->places[i].evidence.last_offset};
    bool is_ok = left == 0 || kafka_reader_assign(accept->reader, wanted, left, error);
    free(wanted);
    for (int64_t until_us = clock_monotonic_us() + RECORDS_MS * INT64_C(1000); is_ok && left > 0;) {
        struct message message;
        enum kafka_read read = kafka_reader_poll(accept->reader, POLL_MS, &message, error);
        struct place *place = read == KAFKA_READ_MESSAGE || read == KAFKA_READ_END ? find_place(accept, &message) : NULL;
        if (place != NULL) {
            compare_record(place, read == KAFKA_READ_MESSAGE ? &message : NULL);
            left--;
        }
        if (read == KAFKA_READ_ERROR || read == KAFKA_READ_PARTITION_ERROR)
            is_ok = error->kind == ERROR_RETRY;
        if (is_ok && left > 0 && clock_monotonic_us() > until_us)
            is_ok = error_set(error, ERROR_RETRY, "kafka_timeout", "timed out reading the records to compare");
    }
    return is_ok;
}

static bool open_servers(struct accept *accept, struct error *error) {
    struct kafka_settings settings;
    const struct kafka_reader_options reader_options = {.settings = &settings, .group = cli_group(accept->cli)};
    return cli_get_kafka(accept->cli, &settings, error) && kafka_reader_new(&reader_options, &accept->reader, error) &&
           cli_connect(accept->cli, 0, CLI_QUERY_MS, &accept->db, error);
}

static bool look(struct accept *accept, struct error *error) {
    if (!kafka_reader_partition_count(accept->reader, accept->topic, REQUEST_MS, &accept->partitions_now, error) || !read_places(accept, error))
        return false;
    for (size_t i = 0; i < accept->count; i++)
        if (!look_at_offsets(accept, &accept->places[i], error))
            return false;
    if (!look_at_records(accept, error))
        return false;
    for (size_t i = 0; i < accept->count; i++)
        if (!find_start(accept, &accept->places[i], error))
            return false;
    return true;
}

/* ---- what becomes of it ---- */

static bool has_other_log(const struct place *place) {
    return place->is_gone ? place->evidence.next_offset != PARTITION_NEVER : place->halt.code[0] != '\0';
}

static const char *number(char text[static 24], int64_t value, bool is_known) {
    snprintf(text, 24, "%lld", (long long)value);
    return is_known ? text : NULL;
}

/* Why a coordinator would not read it on; NULL if it would. */
static const char *halt_of(const struct accept *accept, const struct place *place) {
    if (place->halt.code[0] != '\0')
        return place->halt.code;
    return accept->partitions_known != accept->partitions_now ? "partition_count_changed" : NULL;
}

static bool is_halted(const struct accept *accept) {
    for (size_t i = 0; i < accept->count; i++)
        if (halt_of(accept, &accept->places[i]) != NULL)
            return true;
    return false;
}

static void begin_output(struct accept *accept) {
    size_t first = accept->is_of_all ? 0 : 1;
    output_begin(&accept->output, accept->cli->out, accept->cli->format, accept->cli->colored, columns + first,
                 sizeof columns / sizeof columns[0] - first);
}

static void show(struct accept *accept) {
    for (size_t i = 0; i < accept->count; i++) {
        const struct place *place = &accept->places[i];
        char texts[5][24];
        const char *const values[] = {accept->topic, number(texts[0], place->number, true),
                                      number(texts[1], place->evidence.next_offset, place->evidence.next_offset != PARTITION_NEVER),
                                      number(texts[2], place->evidence.low, !place->is_gone), number(texts[3], place->evidence.high, !place->is_gone),
                                      halt_of(accept, place), number(texts[4], place->start, !place->is_gone)};
        if (!accept->is_of_all || halt_of(accept, place) != NULL)
            output_row(&accept->output, accept->is_of_all ? values : values + 1);
    }
    if (accept->partitions_known != accept->partitions_now)
        cli_note(accept->cli, "%s has %d partitions, and had %d", accept->topic, accept->partitions_now, accept->partitions_known);
}

/* *ret_done: false if somebody else was faster. */
static bool say(struct accept *accept, bool *ret_done, struct error *error) {
    struct db_params params;
    struct db_result *result = NULL;
    db_params_init(&params);
    db_param_text(&params, accept->topic);
    db_param_int4(&params, accept->partitions_now);
    db_array_begin(&params, DB_INT4);
    for (size_t i = 0; i < accept->count; i++)
        if (has_other_log(&accept->places[i]))
            db_item_int4(&params, accept->places[i].number);
    db_array_end(&params);
    db_array_begin(&params, DB_INT8);
    for (size_t i = 0; i < accept->count; i++) {
        if (has_other_log(&accept->places[i]) && accept->places[i].evidence.next_offset == PARTITION_NEVER)
            db_item_null(&params);
        else if (has_other_log(&accept->places[i]))
            db_item_int8(&params, accept->places[i].evidence.next_offset);
    }
    db_array_end(&params);
    db_array_begin(&params, DB_INT8);
    for (size_t i = 0; i < accept->count; i++) {
        if (has_other_log(&accept->places[i]) && accept->places[i].is_gone)
            db_item_null(&params);
        else if (has_other_log(&accept->places[i]))
            db_item_int8(&params, accept->places[i].start);
    }
    db_array_end(&params);
    db_param_text(&params, accept->actor);
    db_param_text(&params, accept->reason);
    bool is_ok = db_query(accept->db, NULL, cli_query("commands/accept_topic"), &params, &result, error);
    *ret_done = is_ok && db_bool(result, 0, 0);
    db_params_release(&params);
    db_result_free(result);
    return is_ok;
}

static enum cli_exit accept_one(struct accept *accept) {
    struct cli *cli = accept->cli;
    struct error error;
    bool is_done = false;
    if (!look(accept, &error))
        return cli_fail_with(cli, &error);
    begin_output(accept);
    show(accept);
    output_end(&accept->output);
    if (accept->count == 0)
        return cli_fail(cli, CLI_NO, "'leasectl lag' lists them", "no coordinator has read topic %s", accept->topic);
    if (accept->actor == NULL)
        return CLI_YES;
    if (!say(accept, &is_done, &error))
        return cli_fail_with(cli, &error);
    if (!is_done)
        return cli_fail(cli, CLI_NO, "check again with --plan", "nothing was changed: the stored offsets have moved");
    cli_note(cli, "accepted; coordinators resume within ten seconds");
    return CLI_YES;
}

/* *halted counts it, if it is halted and nothing went wrong. */
static enum cli_exit accept_if_halted(struct accept *accept, size_t *halted) {
    struct error error;
    bool is_done = true;
    if (!look(accept, &error))
        return cli_fail_with(accept->cli, &error);
    if (!is_halted(accept))
        return CLI_YES;
    show(accept);
    if (accept->actor != NULL && !say(accept, &is_done, &error))
        return cli_fail_with(accept->cli, &error);
    if (!is_done)
        return cli_fail(accept->cli, CLI_NO, "check again with --plan", "%s was not changed: its stored offsets have moved", accept->topic);
    ++*halted;
    return CLI_YES;
}

/* A topic that is missing or forbidden keeps no other from being accepted. */
static enum cli_exit accept_all(struct accept *accept) {
    struct db_params params;
    struct db_result *topics = NULL;
    struct error error;
    db_params_init(&params);
    db_param_text(&params, cli_topic_prefix(accept->cli));
    bool is_listed = db_query(accept->db, NULL, cli_query("commands/read_topics"), &params, &topics, &error);
    db_params_release(&params);
    if (!is_listed)
        return cli_fail_with(accept->cli, &error);
    enum cli_exit code = CLI_YES;
    size_t halted = 0;
    begin_output(accept);
    for (size_t row = 0; row < db_rows(topics); row++) {
        accept->topic = db_text(topics, row, 0, NULL);
        enum cli_exit one = accept_if_halted(accept, &halted);
        code = code == CLI_YES ? one : code;
    }
    output_end(&accept->output);
    if (halted > 0 && accept->actor != NULL)
        cli_note(accept->cli, "accepted %zu %s; coordinators resume within ten seconds", halted, halted == 1 ? "topic" : "topics");
    else if (halted == 0 && code == CLI_YES)
        cli_note(accept->cli, "no input topic is halted");
    db_result_free(topics);
    return code;
}

static bool read_arguments(struct accept *accept, struct error *error) {
    const struct arguments *arguments = &accept->cli->arguments;
    accept->is_of_all = arguments_has(arguments, "all");
    if (accept->is_of_all == (arguments->word_count > 0))
        return error_set(error, ERROR_REJECT, "usage", "%s: leasectl accept TOPIC, or leasectl accept --all",
                         accept->is_of_all ? "--all takes no topic" : "missing argument");
    accept->topic = accept->is_of_all ? NULL : arguments->words[0];
    return arguments_has(arguments, "plan") || word_read_who(arguments, &accept->actor, &accept->reason, error);
}

static enum cli_exit run(struct cli *cli) {
    struct accept accept = {.cli = cli};
    struct error error;
    if (!read_arguments(&accept, &error))
        return cli_fail_usage(cli, &error);
    enum cli_exit code = !open_servers(&accept, &error) ? cli_fail_with(cli, &error) : accept.is_of_all ? accept_all(&accept) : accept_one(&accept);
    accept_release(&accept);
    return code;
}

const struct cli_command command_accept = {
    .name = "accept",
    .usage = "TOPIC|--all --actor NAME --reason TEXT | TOPIC|--all --plan",
    .summary = "resume reading a halted input topic",
    .help =
        "Coordinators halt an input topic that was recreated or truncated, lost unread records, or changed\n"
        "its partition count. Run this to continue with the topic as it is now, or after restoring the old\n"
        "one. TOPIC is the full name shown by 'leasectl lag'. --all shows and accepts only what is halted, and\n"
        "adds the column TOPIC.\n"
        "\n"
        "HALTED gives the cause: `topic_recreated` or `offset_beyond_log` (a different log),\n"
        "`offset_before_log` (unread records were deleted), or `partition_count_changed`. READ FROM is where\n"
        "reading resumes. In a different log, that is the first record at most a day older than the last one\n"
        "consumed; in a recreated topic, the beginning. Undecided commands of the old log are lost: producers\n"
        "must resend them with the same ids. Adding partitions moves keys, so a lease's new commands can\n"
        "overtake those in its old partition.\n"
        "\n"
        "The journal records the actor and the reason. Needs the role lease_coordinator.\n",
    .examples =
        "$ leasectl accept settlement.events --plan\n"
        "  previews the change\n"
        "$ leasectl accept settlement.events --actor kim --reason 'deleted by mistake, its producers send again'\n"
        "  coordinators read it from its beginning\n"
        "$ leasectl accept --all --actor kim --reason 'moved to a new Kafka cluster'\n"
        "  accepts every halted topic\n",
    .options = options,
    .words_most = 1,
    .run = run,
};

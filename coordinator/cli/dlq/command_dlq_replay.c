/* leasectl dlq replay: sends dead letters to their topics again. */
#include "common/headers.h"
#include "common/kafka_producer.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/dlq/letters.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/cli_query.h"

#include <stdlib.h>
#include <string.h>

/* DELIVERY_MS: while it is on its way a transaction is open, which the server ends after 5 s of silence. */
enum { DELIVERY_MS = 4000, TOPIC_MS = 15000, RECORD_BYTES_MAX = 1024 * 1024, RATE = 100, RATE_MAX = 100000, MARKS = 3 };
#define MARK "lease_replay_"

/* The column of letter.sql behind key, value and headers. */
enum { IS_WHOLE = 3 };

static const struct argument_option options[] = {
    LETTERS_ACT_OPTIONS,
    {"rate", 0, "N", "maximum messages per second (100)"},
    WORD_WHO("why they are replayed"),
    {0},
};

struct replay {
    struct cli *cli;
    struct kafka_producer *producer;
    struct db_result *letter;         /* what the record points into, with its names */
    struct buf names;
    struct message_header *headers;
    struct kafka_record record;
    bool is_delivered;
    struct error failure;
};

static void note_delivery(void *context, uint64_t number, int32_t partition, int64_t offset, const struct error *error) {
    struct replay *replay = context;
    (void)number, (void)partition, (void)offset;
    replay->is_delivered = error == NULL;
    if (error != NULL)
        replay->failure = *error;
}

static bool open_producer(struct replay *replay, struct error *error) {
    struct kafka_settings settings;
    if (replay->producer != NULL)
        return true;
    if (!cli_get_kafka(replay->cli, &settings, error))
        return false;
    const struct kafka_producer_options producer_options = {.settings = &settings, .delivery_ms = DELIVERY_MS, .record_bytes = RECORD_BYTES_MAX,
                                                            .delivered = note_delivery, .context = replay};
    return kafka_producer_new(&producer_options, &replay->producer, error);
}

/* ---- the record ---- */

static void add_header(struct replay *replay, const char *name, size_t name_size, const void *value, size_t value_size) {
    replay->headers[replay->record.header_count++] =
        (struct message_header){.name = name, .name_size = name_size, .value = value, .value_size = value_size};
}

static void add_mark(struct replay *replay, const char *name, const char *value) {
    if (value != NULL)
        add_header(replay, name, strlen(name), value, strlen(value));
}

/* As they came, but for the marks of an earlier replay. A packed header takes 8 bytes at least, and its name gets a NUL behind: names have
 * room where the packed ones had, and stay where they are. */
static void copy_headers(struct replay *replay, const uint8_t *packed, size_t size) {
    struct message_header header;
    size_t position = 0;
    buf_reset(&replay->names);
    buf_reserve(&replay->names, size);
    free(replay->headers);
    replay->headers = memory_alloc_array(size / 8 + MARKS, sizeof *replay->headers);
    replay->record.header_count = 0;
    while (headers_next(packed, size, &position, &header)) {
        if (header.name_size >= strlen(MARK) && memcmp(header.name, MARK, strlen(MARK)) == 0)
            continue;
        const char *name = replay->names.data + replay->names.size;
        buf_append(&replay->names, header.name, header.name_size);
        buf_append_byte(&replay->names, '\0');
        add_header(replay, name, header.name_size, header.value, header.value_size);
    }
}

static void make_record(struct replay *replay, const char *const *letter) {
    const struct arguments *arguments = &replay->cli->arguments;
    struct kafka_record *record = &replay->record;
    size_t headers_size;
    const uint8_t *packed = db_bytea(replay->letter, 0, 2, &headers_size);
    *record = (struct kafka_record){.topic = letter[LETTER_TOPIC], .partition = KAFKA_PARTITION_BY_KEY};
    if (!db_is_null(replay->letter, 0, 0))
        record->key = db_bytea(replay->letter, 0, 0, &record->key_size);
    if (!db_is_null(replay->letter, 0, 1))
        record->value = db_bytea(replay->letter, 0, 1, &record->value_size);
    copy_headers(replay, packed, db_is_null(replay->letter, 0, 2) ? 0 : headers_size);
    add_mark(replay, MARK "of", letter[LETTER_NUMBER]);
    add_mark(replay, MARK "actor", arguments_text(arguments, "actor"));
    add_mark(replay, MARK "reason", arguments_text(arguments, "reason"));
    record->headers = replay->headers;
}

static bool read_letter(struct replay *replay, struct db *db, const char *number, struct error *error) {
    struct db_params params;
    db_result_free(replay->letter);
    replay->letter = NULL;
    db_params_init(&params);
    db_param_text(&params, number);
    bool is_ok = db_query(db, NULL, cli_query("dlq/letter"), &params, &replay->letter, error);
    db_params_release(&params);
    return is_ok && (db_rows(replay->letter) == 1 || error_set(error, ERROR_REJECT, "gone", "%s is no longer in the journal", number));
}

/* ---- one letter ---- */

static bool prepare(void *context, struct db *db, const char *const *letter, bool *ret_fits, struct error *error) {
    struct replay *replay = context;
    int32_t partitions;
    if (!read_letter(replay, db, letter[LETTER_NUMBER], error))
        return false;
    *ret_fits = db_bool(replay->letter, 0, IS_WHOLE);
    if (!*ret_fits) {
        cli_note(replay->cli, "%s was truncated and cannot be replayed; the original is at %s/%s@%s", letter[LETTER_NUMBER],
                 letter[LETTER_TOPIC], letter[LETTER_PARTITION], letter[LETTER_OFFSET]);
        return true;
    }
    if (!open_producer(replay, error))
        return false;
    make_record(replay, letter);
    /* Also connects, so that the delivery does not have to. */
    return kafka_producer_partition_count(replay->producer, replay->record.topic, TOPIC_MS, &partitions, error);
}

static bool perform(void *context, struct error *error) {
    struct replay *replay = context;
    replay->is_delivered = false;
    error_set(&replay->failure, ERROR_RETRY, "kafka_timeout", "the broker did not acknowledge it in time");
    if (!kafka_producer_send(replay->producer, &replay->record, DELIVERY_MS, error) ||
        !kafka_producer_flush(replay->producer, DELIVERY_MS, error))
        return false;
    if (!replay->is_delivered)
        *error = replay->failure;
    return replay->is_delivered;
}

static enum cli_exit run(struct cli *cli) {
    struct replay replay = {.cli = cli};
    struct letters_act act = {.state = "replayed", .prepare = prepare, .perform = perform, .context = &replay, .per_second = RATE};
    struct error error;
    if (!arguments_number(&cli->arguments, "rate", 1, RATE_MAX, &act.per_second, &error))
        return cli_fail_usage(cli, &error);
    enum cli_exit code = letters_run(cli, &act);
    kafka_producer_free(replay.producer);
    db_result_free(replay.letter);
    buf_release(&replay.names);
    free(replay.headers);
    return code;
}

const struct cli_command command_dlq_replay = {
    .name = "dlq replay",
    .usage = "NUMBER... | --code CODE | --topic TOPIC | --since WHEN [--until WHEN], --actor NAME --reason TEXT",
    .summary = "send dead letters to their topics again",
    .help =
        "Sends the original key, value and headers to the original topic, oldest first. It adds the headers\n"
        "lease_replay_of (the dead letter's number), lease_replay_actor and lease_replay_reason. Fix the\n"
        "cause first, for example by adding a kind or upgrading. A message that still cannot be identified\n"
        "becomes a new dead letter.\n"
        "\n"
        "A second replay is a `duplicate` while its id is remembered, which is at least a week. Only open\n"
        "dead letters are sent unless you give --again, and concurrent operators do not send the same one. A\n"
        "holder's command is usually `stale` by then. 'leasectl dlq ls' and the journal show the actor and\n"
        "the reason. Needs the role lease_operator and write access to the topics.\n",
    .examples =
        "$ leasectl dlq replay --code unknown_type --topic settlement.events --since 2h --dry-run\n"
        "  lists the dead letters that would be replayed\n"
        "$ leasectl dlq replay --code unknown_type --since 2h --rate 10 --actor ann --reason 'the kind is there now'\n"
        "  replays ten per second\n"
        "$ leasectl dlq replay 4711 --actor ann --reason 'the coordinator is newer now'\n"
        "  replays one dead letter\n",
    .options = options,
    .words_most = ARGUMENTS_WORDS_MAX,
    .run = run,
};

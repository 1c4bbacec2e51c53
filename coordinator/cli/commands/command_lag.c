/* leasectl lag: how far the coordinators are behind. */
#include "coordinator/cli/commands.h"
#include "coordinator/report/lag.h"
#include "coordinator/report/report.h"

static const struct argument_option options[] = {
    {"partitions", 'p', NULL, "show each partition with its offsets"},
    {0},
};

static void print(struct cli *cli, const struct lag *lag) {
    const char *values[OUTPUT_COLUMNS_MAX];
    struct lag_texts texts;
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, report_lag.columns, report_lag.column_count);
    for (size_t i = 0; i < lag->count; i++) {
        lag_describe(&lag->places[i], &texts, values);
        output_row(&output, values);
    }
    output_end(&output);
}

static enum cli_exit run(struct cli *cli) {
    struct kafka_settings settings;
    const struct kafka_reader_options reader_options = {.settings = &settings, .group = cli_group(cli), .sees_uncommitted = true};
    struct kafka_reader *reader = NULL;
    struct db *db = NULL;
    struct lag lag = {0};
    struct error error;
    bool is_ok = cli_get_kafka(cli, &settings, &error) && kafka_reader_new(&reader_options, &reader, &error) &&
                 cli_connect(cli, 0, CLI_QUERY_MS, &db, &error) && lag_read(db, reader, cli_topic_prefix(cli), &lag, &error);
    if (is_ok && !arguments_has(&cli->arguments, "partitions"))
        lag_sum_topics(&lag);
    if (is_ok)
        print(cli, &lag);
    lag_release(&lag);
    kafka_reader_free(reader);
    db_free(db);
    return is_ok ? CLI_YES : cli_fail_with(cli, &error);
}

const struct cli_command command_lag = {
    .name = "lag",
    .usage = "[--partitions]",
    .summary = "show consumer lag in records and in time",
    .help =
        "For each input topic, shows how many records are waiting and the age of the oldest, by its\n"
        "producer's clock. The last line, `journal`, shows unpublished decisions. Offsets are stored in\n"
        "PostgreSQL, so Kafka's own tools do not show them.\n"
        "\n"
        "HALTED says why reading has stopped. `offset_beyond_log`: the topic was truncated or recreated.\n"
        "`offset_before_log`: unread records were deleted. Resume with 'leasectl accept'. If the brokers gave\n"
        "no offsets, BEHIND is empty and the code starts with `kafka_`, such as `kafka_no_leader`,\n"
        "`kafka_timeout` or `kafka_unknown_topic`.\n",
    .examples =
        "$ leasectl lag\n"
        "  a line for each topic\n"
        "$ leasectl lag --partitions -o jsonl | jq -c 'select(.behind != 0)'\n"
        "  lists partitions with nonzero or unknown lag, and their owners\n",
    .options = options,
    .run = run,
};

/* leasectl jump: after a restore or a failover, lifts fences and journal numbers above everything ever published. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/word.h"
#include "coordinator/report/embedded.h"
#include "coordinator/startup/witness.h"

#include <stdlib.h>
#include <string.h>

/* For reading the tails of all output topics. */
enum { WITNESS_MS = 10000 };

static const struct argument_option options[] = {
    WORD_WHO("the reason; recorded in the journal with the actor"),
    {"plan", 0, NULL, "compare the topics with the database; change nothing"},
    {0},
};

static const struct output_column columns[] = {
    {"topics_number", "topics: last journal number", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"topics_fence", "topics: highest fence", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"journal_number", "database: last journal number", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"fence_high", "database: highest fence in use", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"known_server", "database: recorded server/timeline", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"server", "database: current server/timeline", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"jumped", "jumped", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"fence_floor", "new fences start above", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
};

struct jump {
    struct cli *cli;
    struct db *db;
    int64_t topics_number, topics_fence;
    struct db_result *state, *result;
};

static bool read_topics(struct jump *jump, struct error *error) {
    struct kafka_settings settings;
    bool is_empty = false;
    if (!cli_get_kafka(jump->cli, &settings, error) ||
        !witness_read(&settings, cli_topic_prefix(jump->cli), cli_group(jump->cli), WITNESS_MS, &jump->topics_number,
                      &jump->topics_fence, &is_empty, error))
        return error_prefix(error, "reading the published high-water mark");
    if (is_empty)
        cli_note(jump->cli, "the output topics are empty, so the highest published fence is unknown");
    return true;
}

static bool read_state(struct jump *jump, struct error *error) {
    return cli_connect(jump->cli, 0, CLI_QUERY_MS, &jump->db, error) &&
           db_query_text(jump->db, embedded_query("jump_state"), NULL, &jump->state, error);
}

static bool leap(struct jump *jump, const char *actor, const char *reason, struct error *error) {
    struct db_params params;
    db_params_init(&params);
    db_param_int8(&params, jump->topics_number);
    db_param_int8(&params, jump->topics_fence);
    db_param_text(&params, actor);
    db_param_text(&params, reason);
    bool is_ok = db_query_text(jump->db, embedded_query("jump"), &params, &jump->result, error);
    db_params_release(&params);
    return is_ok;
}

static const char *cell(const struct db_result *result, size_t column) {
    return result == NULL || db_rows(result) == 0 || db_is_null(result, 0, column) ? NULL : db_text(result, 0, column, NULL);
}

static void show(struct jump *jump) {
    char number[24], fence[24];
    struct cli *cli = jump->cli;
    const char *floor = cell(jump->result, 0);
    snprintf(number, sizeof number, "%lld", (long long)jump->topics_number);
    snprintf(fence, sizeof fence, "%lld", (long long)jump->topics_fence);
    output_record(cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof columns[0],
                  (const char *const[]){number, fence, cell(jump->state, 0), cell(jump->state, 1), cell(jump->state, 2),
                                        cell(jump->state, 3), floor ? "true" : "false", floor});
}

static enum cli_exit run(struct cli *cli) {
    struct jump jump = {.cli = cli};
    struct error error;
    const char *actor = NULL, *reason = NULL;
    bool only_looks = arguments_has(&cli->arguments, "plan");
    if (!only_looks && !word_read_who(&cli->arguments, &actor, &reason, &error))
        return cli_fail_usage(cli, &error);
    bool is_ok = read_topics(&jump, &error) && read_state(&jump, &error) && (only_looks || leap(&jump, actor, reason, &error));
    if (is_ok)
        show(&jump);
    enum cli_exit code = is_ok ? CLI_YES : cli_fail_with(cli, &error);
    if (is_ok && !only_looks)
        cli_note(cli, cell(jump.result, 0) ? "jumped; coordinators can now resume"
                                           : "no jump was needed: the server is unchanged, and the topics are not ahead");
    db_result_free(jump.state);
    db_result_free(jump.result);
    db_free(jump.db);
    return code;
}

const struct cli_command command_jump = {
    .name = "jump",
    .usage = "--actor NAME --reason TEXT | --plan",
    .summary = "after a restore, raise fences above all published ones",
    .help =
        "After a restore, or a failover that lost commits, the database could issue a fence twice. This\n"
        "command reads the published high-water mark from the topics, and raises fences and journal numbers\n"
        "well above it and the database's own. It does nothing if no jump is needed. The journal records the\n"
        "actor and the reason.\n"
        "\n"
        "Coordinators jump automatically when the server's identity changes. If the topics are ahead of the\n"
        "same server, as when a base backup is started without recovery, they refuse to work until you run\n"
        "this. Leases in the database keep their fences, grants known only to the topics become stale, and\n"
        "commands sent since the backup are decided again.\n",
    .examples =
        "$ leasectl jump --plan\n"
        "  compares the topics with the database\n"
        "$ leasectl jump --actor kim --reason 'restored the dump of 02:00 after the disk failed'\n"
        "  raises the fences if needed\n",
    .options = options,
    .run = run,
};

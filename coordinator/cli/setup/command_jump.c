/* leasectl jump: after a restore or a failover, lifts fences and journal numbers above everything ever published. */
#include "common/clock.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/startup/recovery.h"
#include "coordinator/startup/witness.h"

#include <stdlib.h>
#include <string.h>

/* For reading the tails of all output topics. */
enum { WITNESS_MS = 10000 };

static const struct argument_option options[] = {
    WORD_WHO("the reason; recorded in the journal with the actor"),
    {"plan", 0, NULL, "show what would be recovered; change nothing"},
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
    {"recovered_finished", "recovered from the topics: finished", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"recovered_cancelled", "recovered from the topics: cancelled", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"recovered_failed", "recovered from the topics: failed or dead", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"results_deleted", "results deleted by retention, at most", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
};

struct jump {
    struct cli *cli;
    struct db *db;
    int64_t topics_number, topics_fence;
    struct db_result *state;
    struct recovery recovery;
    bool is_counted;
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
           db_query_text(jump->db, cli_query("setup/jump_state"), NULL, &jump->state, error);
}

/* A plan needs only lease_reader, but its counts need lease_coordinator. */
static bool leap(struct jump *jump, const char *actor, const char *reason, struct error *error) {
    struct kafka_settings settings;
    const struct recovery_options request = {
        .kafka = &settings, .topic_prefix = cli_topic_prefix(jump->cli), .group = cli_group(jump->cli),
        .topic_number = jump->topics_number, .topic_fence = jump->topics_fence, .actor = actor, .reason = reason,
        .pauses_transfers = true,
    };
    jump->is_counted = cli_get_kafka(jump->cli, &settings, error) && recovery_run(jump->db, &request, &jump->recovery, error);
    if (!jump->is_counted && strcmp(error->code, "42883") == 0)
        return error_prefix(error, "the backup is from an older release: run \"leasectl migrate\" first");
    if (jump->is_counted || actor != NULL || strcmp(error->code, "42501") != 0)
        return jump->is_counted;
    cli_note(jump->cli, "counting the leases to recover needs the role lease_coordinator");
    return true;
}

static void warn_of_retention(const struct jump *jump) {
    char time[CLOCK_TEXT_SIZE] = "now";
    if (jump->recovery.results_deleted == 0)
        return;
    if (jump->recovery.results_from_ms > 0)
        clock_format(jump->recovery.results_from_ms * 1000, time);
    cli_note(jump->cli, "retention has deleted results from before %s. Items that finished in bundles before then cannot be "
                        "recovered and may run again, and so may leases that lease.state has already forgotten", time);
}

static const char *cell(const struct db_result *result, size_t column) {
    return result == NULL || db_rows(result) == 0 || db_is_null(result, 0, column) ? NULL : db_text(result, 0, column, NULL);
}

static void show(struct jump *jump) {
    const struct recovery *recovery = &jump->recovery;
    const int64_t numbers[] = {jump->topics_number, jump->topics_fence, recovery->floor, recovery->finished,
                               recovery->cancelled, recovery->failed, recovery->results_deleted};
    char texts[sizeof numbers / sizeof *numbers][24];
    const char *cells[sizeof numbers / sizeof *numbers];
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        snprintf(texts[i], sizeof texts[i], "%lld", (long long)numbers[i]);
        cells[i] = i < 2 || jump->is_counted ? texts[i] : NULL;
    }
    struct cli *cli = jump->cli;
    output_record(cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof columns[0],
                  (const char *const[]){cells[0], cells[1], cell(jump->state, 0), cell(jump->state, 1), cell(jump->state, 2),
                                        cell(jump->state, 3), recovery->floor > 0 ? "true" : "false",
                                        recovery->floor > 0 ? cells[2] : NULL, cells[3], cells[4], cells[5], cells[6]});
    if (recovery->finished > 0)
        cli_note(cli, "recovered leases stay finished. If their work wrote to this database, the restore has undone it: after the jump, "
                      "list them with SELECT kind, subject FROM lease.timeline WHERE reason = 'recovered' AND event = 'restated' "
                      "AND state = 'finished', and run those with again");
    warn_of_retention(jump);
}

static enum cli_exit run(struct cli *cli) {
    struct jump jump = {.cli = cli};
    struct error error;
    const char *actor = NULL, *reason = NULL;
    bool only_looks = arguments_has(&cli->arguments, "plan");
    if (!only_looks && !word_read_who(&cli->arguments, &actor, &reason, &error))
        return cli_fail_usage(cli, &error);
    bool is_ok = read_topics(&jump, &error) && read_state(&jump, &error) && leap(&jump, actor, reason, &error);
    if (is_ok)
        show(&jump);
    enum cli_exit code = is_ok ? CLI_YES : cli_fail_with(cli, &error);
    if (is_ok && !only_looks)
        cli_note(cli, jump.recovery.floor > 0 ? "jumped; coordinators can now resume"
                                              : "no jump was needed: the server is unchanged, and the topics are not ahead");
    if (is_ok && jump.recovery.has_paused)
        cli_note(cli, "the transfers stay paused until 'leasectl recover' has checked each application's database");
    db_result_free(jump.state);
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
        "this. Leases whose end was published stay ended, and no generation is used twice. Other grants that\n"
        "only the topics know become stale, and commands sent since the backup are decided again.\n"
        "It is a step of 'leasectl recover', and leaves the transfers paused for that.\n",
    .examples =
        "$ leasectl jump --plan\n"
        "  counts the leases that would be recovered, and warns if retention has deleted results\n"
        "$ leasectl jump --actor kim --reason 'restored the dump of 02:00 after the disk failed'\n"
        "  raises the fences if needed\n",
    .options = options,
    .run = run,
};

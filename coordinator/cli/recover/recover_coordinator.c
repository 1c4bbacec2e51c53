/* The first stage of `leasectl recover`: the coordinator's own database. */
#include "common/clock.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/recover/recover.h"
#include "coordinator/compose/document.h"
#include "coordinator/report/lag.h"

#include <string.h>

enum {
    LOOK_MS = 100,
    STANDSTILL_US = 20000000, /* A coordinator that has just started gets its partitions within this time. */
    PROGRESS_US = 5000000,
};

static enum cli_exit migrate(struct recover *recover) {
    struct call validate = {.command = &command_migrate, .is_quiet = true};
    enum cli_exit code = recover_try(recover, &validate, "validate");
    call_release(&validate);
    if (code == CLI_YES || !recover_step(recover, "migrate the coordinator's database"))
        return CLI_YES;
    return recover_call(recover, &(struct call){.command = &command_migrate, .is_quiet = true}, NULL);
}

/* The jump changes nothing unless the database is behind the topics, or on another server. */
static enum cli_exit jump(struct recover *recover) {
    struct call call = {.command = &command_jump, .is_quiet = true};
    struct document *plan = NULL;
    call_add_option(&call, "plan", NULL);
    if (!call_open(&call, recover->cli, NULL, &recover->error)) {
        call_release(&call);
        return recover_fail(recover);
    }
    call.cli.format = OUTPUT_JSON;
    enum cli_exit code = command_jump.run(&call.cli);
    fflush(call.cli.out);
    if (code != CLI_YES)
        cli_fail(recover->cli, code, "then repeat this command", "jump: %s", buf_text(&call.failure));
    else if (!document_parse_last(call.output, call.output_size, &plan, &recover->error))
        code = recover_fail(recover);
    call_release(&call);
    if (code != CLI_YES)
        return code;

    int64_t published = 0, journaled = 0;
    bool is_behind = document_number(plan, "topics_number", &published) &&
                     (!document_number(plan, "journal_number", &journaled) || published > journaled);
    bool has_moved = strcmp(document_text(plan, "known_server"), document_text(plan, "server")) != 0;
    document_free(plan);
    if (!is_behind && !has_moved)
        return CLI_YES;
    if (!recover_step(recover,
                      "recover from the topics what the coordinator's database has lost, and raise its fences"))
        return CLI_YES;
    struct call leap = {.command = &command_jump};
    recover_sign(recover, &leap);
    return recover_call(recover, &leap, NULL);
}

static const struct lag_place *find_place(const struct lag *lag, const struct lag_place *wanted) {
    for (const struct lag_place *place = lag->places; place < lag->places + lag->count; place++)
        if (place->partition == wanted->partition && strcmp(place->topic, wanted->topic) == 0)
            return place;
    return NULL;
}

/* What has arrived since the first look does not count, because other applications may never stop sending. */
static int64_t count_remaining(const struct lag *first, const struct lag *now) {
    int64_t remaining = 0;
    for (const struct lag_place *goal = first->places; goal < first->places + first->count; goal++) {
        const struct lag_place *place = goal->behind > 0 ? find_place(now, goal) : NULL;
        if (place != NULL && place->behind > 0 && place->next_offset < goal->end_offset)
            remaining += goal->end_offset - place->next_offset;
    }
    return remaining;
}

static bool is_halted(const struct lag *lag) {
    for (const struct lag_place *place = lag->places; place < lag->places + lag->count; place++)
        if (place->halted[0] != '\0')
            return true;
    return false;
}

static bool read_lag(struct recover *recover, struct kafka_reader *reader, struct lag *ret_lag) {
    if (!lag_read(recover->coordinator, reader, cli_topic_prefix(recover->cli), ret_lag, &recover->error))
        return false;
    if (is_halted(ret_lag))
        recover_ask(recover, "the input topics are not those that the coordinator has read. If Kafka is new, or has "
                             "deleted the commands since the backup, run 'leasectl topics apply' and 'leasectl "
                             "accept --all --actor NAME --reason TEXT'");
    return true;
}

/* Waits for the commands and the unpublished decisions that there are now, and tells whether there were any. */
static bool await_backlog(struct recover *recover, struct kafka_reader *reader, bool *ret_has_waited) {
    struct lag first = {0};
    bool is_ok = read_lag(recover, reader, &first);
    int64_t remaining = count_remaining(&first, &first);
    int64_t moved_us = clock_monotonic_us(), told_us = moved_us;
    *ret_has_waited = remaining > 0;
    while (is_ok && remaining > 0 && !recover->is_waiting) {
        struct lag now = {0};
        int64_t before = remaining;
        cli_pause_ms(LOOK_MS);
        is_ok = read_lag(recover, reader, &now);
        remaining = count_remaining(&first, &now);
        lag_release(&now);

        int64_t now_us = clock_monotonic_us();
        if (remaining != before)
            moved_us = now_us;
        if (now_us - moved_us > STANDSTILL_US) {
            recover_ask(recover, "start the coordinators. If they run, 'leasectl lag' shows what they do not read");
        } else if (remaining > 0 && now_us - told_us > PROGRESS_US) {
            cli_note(recover->cli, "waiting for the coordinators to decide %lld commands", (long long)remaining);
            told_us = now_us;
        }
    }
    lag_release(&first);
    return is_ok;
}

/* The second wait is for the decisions that the first one's commands have caused. */
static bool await_coordinators(struct recover *recover, struct kafka_reader *reader) {
    bool has_waited = false;
    if (!await_backlog(recover, reader, &has_waited))
        return false;
    return !has_waited || recover->is_waiting || await_backlog(recover, reader, &has_waited);
}

static enum cli_exit catch_up(struct recover *recover) {
    struct kafka_settings settings;
    struct kafka_reader *reader = NULL;
    const struct kafka_reader_options options = {.settings = &settings, .group = cli_group(recover->cli)};
    bool is_ok = cli_get_kafka(recover->cli, &settings, &recover->error) &&
                 kafka_reader_new(&options, &reader, &recover->error) && await_coordinators(recover, reader);
    kafka_reader_free(reader);
    return is_ok ? CLI_YES : recover_fail(recover);
}

/* One that has just started needs a moment to take its lock. */
static enum cli_exit require_coordinator(struct recover *recover) {
    enum { LOOKS_MAX = 30 };
    for (int look = 0; look < LOOKS_MAX; look++) {
        struct db_result *row = NULL;
        if (!recover_query(recover, "setup/coordinators", (const char *const[]){NULL}, &row))
            return recover_fail(recover);
        bool is_running = *db_text(row, 0, 0, NULL) == 't';
        db_result_free(row);
        if (is_running)
            return CLI_YES;
        cli_pause_ms(LOOK_MS);
    }
    recover_ask(recover, "start the coordinators");
    return CLI_YES;
}

enum cli_exit recover_coordinator(struct recover *recover) {
    enum cli_exit (*const steps[])(struct recover *) = {migrate, jump, require_coordinator, catch_up};
    enum cli_exit code = CLI_YES;
    for (size_t i = 0; code == CLI_YES && !recover->is_waiting && i < sizeof steps / sizeof *steps; i++)
        code = steps[i](recover);
    return code;
}

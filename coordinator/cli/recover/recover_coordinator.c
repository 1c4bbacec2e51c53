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

struct backlog {
    int64_t waiting, consumed;
    bool is_halted;
};

/* A command that has only just arrived is no part of the replay. */
static bool read_backlog(struct recover *recover, struct kafka_reader *reader, struct backlog *ret_backlog) {
    enum { RECENT_MS = 300 };
    struct lag lag = {0};
    bool is_ok = lag_read(recover->coordinator, reader, cli_topic_prefix(recover->cli), &lag, &recover->error);
    *ret_backlog = (struct backlog){0};
    for (const struct lag_place *place = lag.places; is_ok && place < lag.places + lag.count; place++) {
        ret_backlog->is_halted |= place->halted[0] != '\0';
        ret_backlog->consumed += place->next_offset;
        if (place->behind > 0 && (place->behind_ms == LAG_UNKNOWN || place->behind_ms > RECENT_MS))
            ret_backlog->waiting += place->behind;
    }
    lag_release(&lag);
    return is_ok;
}

static bool await_coordinators(struct recover *recover, struct kafka_reader *reader) {
    struct backlog backlog, before = {0};
    int64_t moved_us = clock_monotonic_us(), told_us = moved_us;
    for (; read_backlog(recover, reader, &backlog); before = backlog) {
        int64_t now_us = clock_monotonic_us();
        moved_us = backlog.consumed != before.consumed ? now_us : moved_us;
        if (backlog.is_halted)
            recover_ask(recover,
                        "the input topics are not those that the coordinator has read. If Kafka is new, or has "
                        "deleted the commands since the backup, run 'leasectl topics apply' and 'leasectl "
                        "accept --all --actor NAME --reason TEXT'");
        else if (backlog.waiting > 0 && now_us - moved_us > STANDSTILL_US)
            recover_ask(recover, "start the coordinators");
        if (recover->is_waiting || backlog.waiting == 0)
            return true;
        if (now_us - told_us > PROGRESS_US) {
            cli_note(recover->cli, "waiting for the coordinators to decide %lld commands", (long long)backlog.waiting);
            told_us = now_us;
        }
        cli_pause_ms(LOOK_MS);
    }
    return false;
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

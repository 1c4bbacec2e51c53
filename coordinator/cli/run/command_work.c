/* leasectl work: a pool worker that runs a command for each item. The callbacks run in the library's threads. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/run/holder.h"
#include "coordinator/cli/run/script.h"

#include <string.h>

enum {
    CONCURRENCY_MAX = 128, /* each command takes up to five of the usual 1024 file descriptors */
    DRAIN_MS = 30000,      /* for signalled commands to exit; well within systemd's 90 s */
    TICK_MS = 50,
};

static const struct argument_option options[] = {
    {"concurrency", 0, "N", "how many commands run at a time (default 1)"},
    HOLDER_TTL_OPTION,
    HOLDER_TIMEOUT_OPTION,
    {0},
};

struct pool {
    struct cli *cli;
    struct holder holder;
    atomic_int start_failure; /* the exit status, once the command could not be started */
};

static bool is_stopping(struct pool *pool) {
    return script_is_interrupted() || atomic_load(&pool->start_failure) != 0 || atomic_load(&pool->holder.is_refused);
}

static int64_t keep_alive(void *item) {
    return lease_item_progress(item) ? lease_item_remaining_ms(item) : 0;
}

static struct script_result run_entry(struct pool *pool, struct lease_item *item, const struct lease_entry *entry) {
    const struct script script = {
        .arguments = pool->cli->program,
        .grant = lease_item_grant(item),
        .name = entry->lease,
        .payload = entry->payload != NULL ? entry->payload : "{}",
        .grace_ms = pool->holder.grace_ms,
        .timeout_ms = pool->holder.timeout_ms,
        .keep_alive = keep_alive,
        .lease = item,
    };
    struct script_result result = script_run(&script);
    if (result.end != SCRIPT_EXITED)
        cli_note(pool->cli, "%s: %s", entry->lease, result.reason);
    else if (result.status != 0)
        cli_note(pool->cli, "%s: exit status %d", entry->lease, result.status);
    if (result.end == SCRIPT_NOT_STARTED)
        atomic_store(&pool->start_failure, result.status);
    return result;
}

/* A shutdown or a mistyped command is not the item's fault, so it uses no attempt. */
static void handle(void *context, struct lease_item *item, const struct lease_entry *entries, size_t count) {
    struct pool *pool = context;
    size_t done = 0;
    for (; done < count && !is_stopping(pool); done++) {
        struct script_result result = run_entry(pool, item, &entries[done]);
        if (result.end == SCRIPT_LOST) {
            lease_item_fail(item, result.reason, true, -1);
            return;
        }
        if (result.status == 0)
            continue;
        if (is_stopping(pool))
            break;
        lease_item_fail_entry(item, done, result.reason, true);
    }
    if (done < count)
        lease_item_release(item);
}

static void settled(void *context, const struct lease_grant *grant, const char *outcome) {
    const struct pool *pool = context;
    if (outcome == NULL || strcmp(outcome, "stale") == 0)
        cli_note(pool->cli, "%s: the result was not confirmed, so it may run again", grant->lease);
}

static enum cli_exit serve(struct pool *pool) {
    struct lease_worker_options settings;
    struct lease_worker *worker = NULL;
    struct lease_error failure;
    struct error error;
    int64_t concurrency = 1;
    lease_worker_options_init(&settings);
    settings.kind = pool->cli->arguments.words[0];
    if (!arguments_number(&pool->cli->arguments, "concurrency", 1, CONCURRENCY_MAX, &concurrency, &error) ||
        !holder_init(&pool->holder, pool->cli, settings.kind, &settings.connection, &error))
        return cli_fail_with(pool->cli, &error);
    settings.name = pool->holder.name;
    settings.ttl_ms = pool->holder.ttl_ms;
    settings.margin_ms = pool->holder.margin_ms;
    settings.concurrency = settings.credit = (unsigned)concurrency; /* no item waits here behind a slow command */
    settings.batch = handle;
    settings.settled = settled;
    settings.context = pool;
    script_forward_signals();
    if (!lease_worker_start(&settings, &worker, &failure))
        return holder_fail(&pool->holder, &failure);
    while (!is_stopping(pool))
        cli_pause_ms(TICK_MS);
    lease_worker_stop(worker, DRAIN_MS);
    lease_worker_free(worker);
    if (atomic_load(&pool->holder.is_refused))
        return cli_fail(pool->cli, CLI_DATA, "check in 'leasectl kind ls' that it is a pool and allows this --ttl",
                        "cannot claim items of the kind %s", settings.kind);
    return (enum cli_exit)atomic_load(&pool->start_failure);
}

static enum cli_exit run(struct cli *cli) {
    struct pool pool = {.cli = cli};
    enum cli_exit code = serve(&pool);
    holder_release(&pool.holder);
    return code;
}

const struct cli_command command_work = {
    .name = "work",
    .usage = "KIND [--concurrency N] [--ttl DURATION] [--timeout DURATION] -- COMMAND...",
    .summary = "run a command for each item of a pool",
    .help = "The command gets the item's payload on stdin, and LEASEHOLD_NAME, LEASEHOLD_FENCE and\n"
            "LEASEHOLD_CLAIM_ID. Exit status 0 finishes the item. Any other fails the attempt, with the end of\n"
            "stderr as the reason. If the lease cannot be renewed, all the command's processes are killed.\n"
            "\n"
            "SIGTERM or SIGINT is forwarded and stops the worker. Interrupted items are released,\n"
            "whatever their exit status, and keep their attempt.\n",
    .examples = "$ leasectl work thumbnail --concurrency 4 -- ./resize.sh\n  handles four items at a time\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .runs_program = true,
    .run = run,
};

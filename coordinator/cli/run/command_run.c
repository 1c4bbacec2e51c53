/* leasectl run: one command under one lease. Without --once, every invocation is a generation of its own. */
#include "common/clock.h"
#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/run/holder.h"
#include "coordinator/cli/run/run_basis.h"
#include "coordinator/cli/run/script.h"

#include <stdlib.h>
#include <string.h>

#define DEFAULT_KIND "maintenance"

enum { WAIT_DEFAULT_MS = 30000, UNGUARDED_WAIT_MS = 2000 };

static const struct argument_option options[] = {
    {"resource", 0, "TYPE/ID", "also cover this resource; repeatable"},
    {"require-guarded", 0, NULL, "do not run unless a guard protects every resource"},
    {"allow-unguarded", 0, NULL, "run without pinning rows that a set-up file guards, which can then be edited"},
    RUN_BASIS_WATCH_OPTION,
    {"once", 0, NULL, "do not run if the name has ended; a failed run can be repeated"},
    {"afresh", 0, NULL, "the command redoes the work of earlier attempts, so edits before it do not count"},
    {"min-hold", 0, "DURATION", "do not run until this long after the previous run began"},
    {"expect-every", 0, "DURATION", "report the job as overdue unless it succeeds this often"},
    {"line", 0, "DURATION", "queue for up to this long instead of exiting with status 75"},
    HOLDER_TTL_OPTION,
    HOLDER_TIMEOUT_OPTION,
    {"wait", 'w', "SECONDS", "how long to wait for each result from a coordinator (default 30)"},
    {0},
};

struct job {
    struct cli *cli;
    const char *label; /* the name as given */
    const char *resources[ARGUMENTS_OPTIONS_MAX];
    unsigned wait_ms;
    struct holder holder;
    struct lease_run_options start;
    struct lease_client *client;
    struct lease_run *run;
    struct lease_error failure;
    struct run_basis basis;
    struct error obstacle;    /* why the basis could not be taken */
    const char *basis_so_far; /* for the command; a constant */
};

static bool is(const char *text, const char *expected) {
    return text != NULL && strcmp(text, expected) == 0;
}

static bool read_expectation(const struct arguments *arguments, uint64_t *ret_ms, struct error *error) {
    int64_t every_ms = 0;
    if (!arguments_duration_ms(arguments, "expect-every", &every_ms, error))
        return false;
    if (arguments_has(arguments, "expect-every") && (every_ms == 0 || every_ms > LEASE_EXPECT_MS_MAX))
        return error_set(error, ERROR_REJECT, "usage", "--expect-every must be from 1ms to %dd",
                         (int)(LEASE_EXPECT_MS_MAX / 86400000));
    *ret_ms = (uint64_t)every_ms;
    return true;
}

static bool read_options(struct job *job, const char *name, struct error *error) {
    const struct arguments *arguments = &job->cli->arguments;
    int64_t wait_ms = WAIT_DEFAULT_MS, line_ms = 0, min_hold_ms = 0;
    if (!arguments_duration_ms(arguments, "wait", &wait_ms, error) ||
        !arguments_duration_ms(arguments, "line", &line_ms, error) ||
        !arguments_duration_ms(arguments, "min-hold", &min_hold_ms, error))
        return false;
    if (wait_ms == 0 || wait_ms > CLI_WAIT_MS_MAX)
        return error_set(error, ERROR_REJECT, "usage", "--wait must be from 1ms to 1d");
    if (line_ms > LEASE_WAIT_MS_MAX)
        return error_set(error, ERROR_REJECT, "usage", "--line must not exceed 1d");
    if (min_hold_ms > LEASE_DELAY_MS_MAX)
        return error_set(error, ERROR_REJECT, "usage", "--min-hold must not exceed %dd",
                         (int)(LEASE_DELAY_MS_MAX / 86400000));
    if (min_hold_ms > 0 && arguments_has(arguments, "once"))
        return error_set(error, ERROR_REJECT, "usage", "--min-hold is for recurring jobs; omit it with --once");
    if (arguments_has(arguments, "require-guarded") && arguments_has(arguments, "allow-unguarded"))
        return error_set(error, ERROR_REJECT, "usage", "give only one of --require-guarded and --allow-unguarded");
    job->wait_ms = (unsigned)wait_ms;
    lease_run_options_init(&job->start);
    job->start.lease = name;
    job->start.payload = "{\"reason\":\"leasectl run\"}"; /* not the command, which may contain secrets */
    job->start.afresh = arguments_has(arguments, "afresh");
    job->start.recurring = !arguments_has(arguments, "once");
    job->start.require_guarded = arguments_has(arguments, "require-guarded");
    job->start.allow_unguarded = arguments_has(arguments, "allow-unguarded");
    job->start.min_hold_ms = (uint64_t)min_hold_ms;
    job->start.line_ms = (unsigned)line_ms;
    job->start.resources = job->resources;
    for (size_t i = 0; i < arguments->given_count; i++)
        if (is(arguments->given[i].option->name, "resource"))
            job->resources[job->start.resource_count++] = arguments->given[i].value;
    return read_expectation(arguments, &job->start.expect_every_ms, error);
}

/* ---- taking the lease ---- */

/* No other holder is doing the job then, so giving up would skip it. */
static bool is_transient(const struct lease_answer *answer) {
    return is(answer->outcome, "lapsed") ||
           (is(answer->outcome, "busy") && !is(answer->reason, "paused") && !is(answer->reason, "max_held"));
}

static void note_wait(const struct job *job) {
    const struct lease_answer *answer = lease_run_answer(job->run);
    const struct lease_blocker *blocker = &answer->held_by;
    const char *resource = blocker->resource != NULL ? blocker->resource : "its rows";
    if (is(answer->reason, "paused") || is(answer->reason, "max_held") || is(answer->reason, "min_hold"))
        cli_note(job->cli, "%s waits for %s", job->label,
                 is(answer->reason, "paused")     ? "its kind to be resumed"
                 : is(answer->reason, "max_held") ? "room under its kind's --max-held"
                                                  : "the end of --min-hold");
    else if (blocker->lease != NULL && blocker->holder != NULL)
        cli_note(job->cli, "%s waits for %s/%s, which %s %s", job->label, blocker->kind, blocker->lease,
                 blocker->holder, is(answer->reason, "in_line") ? "has queued first" : "holds");
    else if (answer->reason != NULL)
        cli_note(job->cli, "%s waits for %s (%s)", job->label, resource, answer->reason);
    else
        cli_note(job->cli, "%s waits for an open transaction that is using %s", job->label, resource);
}

/* The first try does not queue, so that its refusal tells what the start waits for. */
static enum lease_status start(struct job *job) {
    int64_t until_us = clock_monotonic_us() + (int64_t)job->wait_ms * 1000;
    struct lease_run_options asked = job->start;
    asked.line_ms = 0;
    for (bool is_told = false;; asked.line_ms = job->start.line_ms) {
        lease_run_free(job->run);
        enum lease_status status = lease_run_start(job->client, &asked, job->wait_ms, &job->run, &job->failure);
        if (status != LEASE_REFUSED)
            return status;
        const struct lease_answer *answer = lease_run_answer(job->run);
        bool is_blocked = is(answer->outcome, "held") || is(answer->outcome, "busy");
        bool queues = asked.line_ms < job->start.line_ms && is_blocked;
        if (!queues && (!is_transient(answer) || clock_monotonic_us() >= until_us))
            return status;
        if (is_blocked && !is_told)
            note_wait(job);
        is_told |= is_blocked;
        if (!queues)
            cli_pause_ms(CLI_RETRY_MS);
    }
}

static enum cli_exit explain_refusal(const struct job *job) {
    const struct lease_answer *answer = lease_run_answer(job->run);
    const struct lease_blocker *blocker = &answer->held_by;
    if (is(answer->reason, "min_hold") && blocker->until != NULL)
        return cli_fail(job->cli, CLI_TEMPORARY, NULL,
                        "%s was not run: the previous run began less than --min-hold ago; it can run again at %s",
                        job->label, blocker->until);
    if (is(answer->outcome, "final") && answer->state != NULL)
        return cli_fail(job->cli, CLI_TEMPORARY, NULL, "%s was not run: it has already ended as %s", job->label,
                        answer->state);
    if (is(answer->outcome, "held") && answer->reason == NULL && blocker->holder != NULL && blocker->until != NULL)
        return cli_fail(job->cli, CLI_TEMPORARY, NULL, "%s was not run: %s is held by %s until %s", job->label,
                        blocker->resource != NULL ? blocker->resource : "it", blocker->holder, blocker->until);
    const char *const details[][2] = {
        {"reason", answer->reason}, {"field", answer->field},    {"resource", blocker->resource},
        {"lease", blocker->lease},  {"holder", blocker->holder}, {"until", blocker->until},
    };
    const char *advice = NULL;
    if (is(answer->reason, "wrong_kind"))
        advice = "name a kind of mode run, or use 'leasectl work' for a pool";
    else if (is(answer->reason, "max_held"))
        advice = "the kind's --max-held is reached: use --line to queue";
    else if (is(answer->reason, "ttl_above_maximum"))
        advice = "lower --ttl to the maximum that 'leasectl kind ls' shows";
    else if (is(answer->reason, "not_guarded") && !job->start.require_guarded)
        advice = "a --resource is guarded in the application's database, so name that database: " APP_DB_ADVICE
                 ". To keep out only other runs, add --allow-unguarded";
    else if (is(answer->outcome, "unknown") || is(answer->reason, "not_guarded"))
        advice = "check that each --resource names a row of a guarded table; 'leasectl guard ls' lists the types";
    struct buf text = BUF_INIT;
    for (size_t i = 0; i < sizeof details / sizeof *details; i++)
        if (details[i][1] != NULL)
            buf_appendf(&text, ", %s %s", details[i][0], details[i][1]);
    bool is_invalid = is(answer->outcome, "malformed") || is(answer->outcome, "unknown");
    enum cli_exit code = cli_fail(job->cli, is_invalid ? CLI_DATA : CLI_TEMPORARY, advice, "%s was not run: %s%s",
                                  job->label, answer->outcome, buf_text(&text));
    buf_release(&text);
    return code;
}

static void warn_of_unguarded(const struct job *job) {
    unsigned spare_ms = job->holder.ttl_ms / 6; /* the wait must end before the first renewal is due */
    const char *types = lease_run_unguarded(job->run, spare_ms < UNGUARDED_WAIT_MS ? spare_ms : UNGUARDED_WAIT_MS);
    if (types == NULL)
        cli_note(job->cli, "%s: no result in time to tell whether its resources are guarded", job->label);
    else if (types[0] != '\0')
        cli_note(job->cli, "%s: no guard blocks edits of %s; --require-guarded refuses such a run", job->label, types);
}

/* ---- the basis ---- */

static const char *last_outcome(const struct job *job) {
    const struct lease_answer *answer = lease_run_answer(job->run);
    return answer != NULL ? answer->outcome : "no result in time";
}

static enum cli_exit explain_basis_error(const struct job *job, struct error *error) {
    if (is(error->code, "usage"))
        return cli_fail_with(job->cli, error);
    (void)error_prefix(error, "%s was not run", job->label);
    if (is(error->code, "pin") || is(error->code, "pin_blocked"))
        return cli_fail(job->cli, error->kind == ERROR_REJECT ? CLI_DATA : CLI_TEMPORARY, NULL, "%s", error->message);
    return app_db_fail(job->cli, error);
}

/* By the last answer: the grant, then the result of the report. */
static enum cli_exit check_basis(struct job *job) {
    const struct lease_answer *answer = lease_run_answer(job->run);
    if (is(answer->basis, "changed") && answer->earlier_commits)
        return cli_fail(job->cli, CLI_DATA,
                        "discard the earlier attempts' output and use 'leasectl start-over'; if the command discards "
                        "it, use --afresh",
                        "%s was not run: its basis changed after an earlier attempt that may have committed",
                        job->label);
    if (is(answer->basis, "changed"))
        job->basis_so_far = "changed";
    else if (is(answer->basis, "unchanged") && (answer->earlier_commits || is(answer->outcome, "granted")))
        job->basis_so_far = "unchanged";
    return CLI_YES;
}

/* leasectl cannot see the command's commits, so it announces them in advance. That renewal follows the pin, so it is
 * refused after a cancel that found no pin to revoke. */
static enum cli_exit establish_basis(struct job *job) {
    enum cli_exit code = check_basis(job);
    bool may_be_continued = job->start.resource_count > 0 && !job->start.recurring;
    bool announces = run_basis_exists(&job->basis) || may_be_continued;
    if (code != CLI_YES || !(announces || job->basis.has_pin))
        return code;
    if (!run_basis_take(&job->basis, job->run, &job->obstacle))
        return explain_basis_error(job, &job->obstacle);
    enum lease_status status =
        lease_run_report(job->run, job->basis.digest.data, announces, job->wait_ms, &job->failure);
    if (status != LEASE_ACCEPTED)
        return cli_fail(job->cli, status == LEASE_REFUSED ? CLI_TEMPORARY : CLI_UNAVAILABLE, NULL,
                        "%s was not run: its basis was not recorded (%s)", job->label, last_outcome(job));
    if (run_basis_remaining_ms(&job->basis) == 0)
        return cli_fail(job->cli, CLI_TEMPORARY, NULL, "%s was not run: its pin was lost", job->label);
    return check_basis(job);
}

/* The command has not run, so this attempt must not count against the next. A run that cannot be continued, or whose
 * rows stayed blocked, fails, so that operators see it. */
static void give_back(struct job *job) {
    const struct lease_answer *answer = lease_run_answer(job->run);
    const char *reason = NULL;
    if (answer != NULL && is(answer->basis, "changed") && answer->earlier_commits) {
        reason = "its rows or watched queries differ from those of its first attempt";
        lease_run_set_code(job->run, "basis_changed");
    } else if (is(job->obstacle.code, "pin_blocked")) {
        reason = job->obstacle.message;
        lease_run_set_code(job->run, "blocked");
    }
    run_basis_end(&job->basis, false);
    lease_run_set_rolled_back(job->run);
    if ((reason != NULL ? lease_run_fail(job->run, reason, true, job->wait_ms, &job->failure)
                        : lease_run_release(job->run, job->wait_ms, &job->failure)) != LEASE_ACCEPTED)
        cli_note(job->cli, "%s: the release was not confirmed (%s)", job->label, last_outcome(job));
}

/* ---- running and reporting ---- */

static int64_t keep_alive(void *context) {
    struct job *job = context;
    int64_t lease_ms = lease_run_progress(job->run) ? lease_run_remaining_ms(job->run) : 0;
    int64_t pin_ms = run_basis_remaining_ms(&job->basis);
    return pin_ms < lease_ms ? pin_ms : lease_ms;
}

/* Without retry, the generation ends. */
static void record_failure(struct job *job, const char *reason, bool retry) {
    if (lease_run_fail(job->run, reason, retry, job->wait_ms, &job->failure) != LEASE_ACCEPTED)
        cli_note(job->cli, "%s: the failure was not confirmed (%s)", job->label, last_outcome(job));
}

static enum cli_exit finish(struct job *job) {
    const char *found = run_basis_end(&job->basis, true);
    if (job->basis.has_lost_output) {
        record_failure(job, "the command succeeded, but its pin was lost", !job->start.recurring);
        return cli_fail(job->cli, CLI_LEASE_LOST, "check the command's output", "%s has not finished: its pin was lost",
                        job->label);
    }
    if (found != NULL)
        lease_run_set_basis(job->run, is(found, "changed"));
    if (lease_run_finish(job->run, NULL, job->wait_ms, &job->failure) != LEASE_ACCEPTED) {
        cli_note(job->cli, "%s: the command succeeded, but the finish was not confirmed (%s)", job->label,
                 last_outcome(job));
        record_failure(job, "the command succeeded, but the finish was not accepted", false);
        return CLI_LEASE_LOST;
    }
    const struct lease_answer *answer = lease_run_answer(job->run);
    if (is(answer->basis, "unknown"))
        return cli_fail(job->cli, CLI_DATA, "check the command's output",
                        "%s finished, but its basis is unknown: what it read may have changed", job->label);
    if (is(answer->basis, "changed") && job->basis.digest.size > 0)
        return cli_fail(
            job->cli, CLI_DATA, "check the command's output, which may mix old and new values",
            "%s finished, but its basis changed: its rows or watched queries differ since its first attempt",
            job->label);
    if (is(answer->basis, "changed"))
        return cli_fail(job->cli, CLI_DATA, "check the command's output against the view lease.admitted_edits",
                        "%s finished, but its basis changed: covered rows were edited since its first attempt began",
                        job->label);
    if (answer->is_recovered && job->start.resource_count > 0)
        return cli_fail(job->cli, CLI_DATA, "check the command's output against the view lease.admitted_edits",
                        "%s finished, but covered rows may have changed: the result was lost", job->label);
    return CLI_YES;
}

/* Once the command has run, every path sends a finish or a fail. Freeing the run would only release it. */
static enum cli_exit execute(struct job *job) {
    enum cli_exit code = establish_basis(job);
    if (code != CLI_YES) {
        give_back(job);
        return code;
    }
    const struct script script = {
        .arguments = job->cli->program,
        .grant = lease_run_grant(job->run),
        .name = job->start.lease,
        .basis = job->basis_so_far,
        .verify = job->basis.verify.data,
        .grace_ms = job->holder.grace_ms,
        .timeout_ms = job->holder.timeout_ms,
        .keep_alive = keep_alive,
        .lease = job,
    };
    script_forward_signals();
    struct script_result result = script_run(&script);
    if (result.end != SCRIPT_EXITED)
        cli_note(job->cli, "%s: %s", job->label, result.reason);
    else if (result.status == 0)
        return finish(job);
    run_basis_end(&job->basis, false);
    record_failure(job, result.reason, !job->start.recurring);
    return result.end == SCRIPT_LOST ? CLI_LEASE_LOST : (enum cli_exit)result.status;
}

static enum cli_exit run_job(struct job *job, const char *kind, const char *name) {
    struct lease_client_options client;
    struct error error;
    lease_client_options_init(&client);
    if (!read_options(job, name, &error) || !holder_init(&job->holder, job->cli, kind, &client.connection, &error))
        return cli_fail_with(job->cli, &error);
    if (!run_basis_plan(&job->basis, &job->holder, job->wait_ms, &job->start, &error))
        return explain_basis_error(job, &error);
    client.kind = kind;
    client.name = job->holder.name;
    client.ttl_ms = job->holder.ttl_ms;
    client.margin_ms = job->holder.margin_ms;
    switch (lease_client_new(&client, &job->client, &job->failure) ? start(job) : LEASE_FAILED) {
    case LEASE_ACCEPTED:
        if (job->start.resource_count > 0 && !job->start.require_guarded && !job->start.allow_unguarded)
            warn_of_unguarded(job);
        return execute(job);
    case LEASE_REFUSED:
        return explain_refusal(job);
    case LEASE_FAILED:
        return holder_fail(&job->holder, &job->failure);
    default:
        return cli_fail(job->cli, CLI_UNAVAILABLE, "check the coordinators with 'leasectl stuck', or raise --wait",
                        "%s was not run: no result within %u ms", job->label, job->wait_ms);
    }
}

static enum cli_exit run(struct cli *cli) {
    struct job job = {.cli = cli, .label = cli->arguments.words[0]};
    const char *slash = strchr(job.label, '/');
    char *kind =
        slash != NULL ? memory_copy_bytes(job.label, (size_t)(slash - job.label)) : memory_copy_text(DEFAULT_KIND);
    enum cli_exit code = run_job(&job, kind, slash != NULL ? slash + 1 : job.label);
    run_basis_release(&job.basis);
    lease_run_free(job.run);
    lease_client_free(job.client);
    holder_release(&job.holder);
    free(kind);
    return code;
}

const struct cli_command command_run = {
    .name = "run",
    .usage = "[KIND/]NAME [--resource TYPE/ID]... [OPTIONS] -- COMMAND...",
    .summary = "run a command under a lease, on one host at a time",
    .help = "Takes the lease, renews it while the command runs, and finishes or fails it by the exit status. The\n"
            "default kind is " DEFAULT_KIND ". The command gets LEASEHOLD_FENCE, LEASEHOLD_CLAIM_ID and\n"
            "LEASEHOLD_GENERATION. If the lease cannot be renewed, all its processes are killed before the expiry.\n"
            "\n"
            "With --app-database, rows that are guarded there are pinned while the command runs, and it gets\n"
            "LEASEHOLD_VERIFY, a statement for its transactions. --watch compares a query's result there before\n"
            "and after the command, with --app-replica also on the replica that the command reads.\n"
            "\n"
            "Exits with the command's status, or: 75 not run, because the lease is held, the kind is paused or,\n"
            "with --once, the name has ended; 69 not run, because no coordinator answered; 76 the lease was lost\n"
            "or the finish was not confirmed; 65 the start was invalid, or covered rows or watched queries have\n"
            "or may have changed; 124 the command exceeded --timeout; 128 + N it exited with 0 after signal N\n"
            "was forwarded, which is no success.\n",
    .examples = "$ leasectl run nightly-report --min-hold 10m -- ./report.sh\n"
                "  in the crontab of several hosts, runs on one of them\n"
                "$ leasectl run settlement/june --once --resource album-contract/42 --line 5m -- ./settle.sh\n"
                "  settles June unless that is done, and queues for the contract for up to five minutes\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .runs_program = true,
    .run = run,
};

/* The second stage of `leasectl recover`: the application's database. */
#include "common/clock.h"
#include "common/log.h"
#include "coordinator/cli/apply/adoption.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/cli/outbox/outbox_source.h"
#include "coordinator/cli/lost/handover.h"
#include "coordinator/cli/lost/periods.h"
#include "coordinator/cli/recover/recover.h"

#include <stdlib.h>
#include <string.h>

/* What the coordinator knows of one kind's outbox. */
struct outbox_facts {
    int64_t known_mark;   /* the highest that it has heard from this outbox or its original; 0 if none */
    int64_t allowed_us;   /* since when this very database may feed the kind; 0 if it may not */
    int64_t remembers_us; /* since when it has every decision */
    bool has_hidden_gap;  /* Only the operator's --backup-from shows that both copies lack a time. */
    struct outbox_source source;
};

enum outbox_state {
    OUTBOX_CURRENT,
    OUTBOX_BEHIND,    /* The coordinator has what it lacks. */
    OUTBOX_UNVOUCHED, /* The coordinator has lost the time since its last forwarding, so only a person knows. */
};

/* The outbox's mark is read again after the coordinator's, so that a running forwarder can only have raised it. */
static bool read_facts(struct recover *recover, const char *kind, struct outbox_facts *facts) {
    struct outbox_source *source = &facts->source;
    struct db_result *row = NULL;
    *facts = (struct outbox_facts){0};
    snprintf(source->kind, sizeof source->kind, "%s", kind);
    bool is_ok = outbox_source_identify(source, recover->db, &recover->error) &&
                 recover_query(recover, "recover/outbox",
                               (const char *const[]){kind, source->origin, source->place, NULL}, &row) &&
                 outbox_source_identify(source, recover->db, &recover->error);
    int64_t *const numbers[] = {&facts->known_mark, &facts->allowed_us, &facts->remembers_us};
    for (size_t i = 0; is_ok && i < sizeof numbers / sizeof *numbers; i++)
        *numbers[i] = strtoll(db_text(row, 0, i, NULL), NULL, 10);
    db_result_free(row);
    return is_ok;
}

/* An adoption, or an earlier --intact, hides the gap. So --backup-from counts until a note covers its time. */
static bool read_hidden_gap(struct recover *recover, const struct setup_section *queue, struct outbox_facts *facts) {
    bool is_noted = true;
    if (queue->type == SETUP_TRANSFERS && recover->backup_us > 0 && recover->backup_us < facts->remembers_us &&
        !periods_is_in_gap(recover->db, recover->backup_us, &is_noted, &recover->error))
        return false;
    facts->has_hidden_gap = !is_noted;
    return true;
}

static enum outbox_state judge(const struct recover *recover, const struct outbox_facts *facts, bool needs_adoption) {
    if (facts->source.mark < facts->known_mark)
        return OUTBOX_BEHIND;
    bool is_older_than_backup = facts->allowed_us < recover->backup_us;
    bool has_gap = facts->source.mark < facts->remembers_us || facts->has_hidden_gap;
    if (needs_adoption || has_gap || is_older_than_backup)
        return OUTBOX_UNVOUCHED;
    bool has_moved = facts->known_mark > 0 || strcmp(facts->source.origin, facts->source.place) != 0;
    return facts->allowed_us == 0 && has_moved ? OUTBOX_BEHIND : OUTBOX_CURRENT;
}

/* The list of a kind of files is the user's to keep. That of transfers is in their records. */
static enum cli_exit reconcile(struct recover *recover, const struct setup_section *queue, int64_t since_us) {
    struct call call = {.command = &command_outbox_restored};
    char since[CLOCK_TEXT_SIZE];
    recover->has_repaired = true;
    if (recover_step(recover, "reconcile %s with what has happened since the backup", queue->name))
        recover_sign(recover, &call);
    else
        call_add_option(&call, "dry-run", NULL);
    call_add_option(&call, "since", clock_format(since_us, since));
    if (queue->type == SETUP_TRANSFERS)
        call_add_option(&call, "transfers", NULL);
    enum cli_exit code = recover_try(recover, &call, queue->name);
    if (code != CLI_YES)
        cli_fail(recover->cli, code, NULL, "%s: %s", queue->name, buf_text(&call.failure));
    else if (queue->type != SETUP_TRANSFERS)
        fputs(call.output, recover->cli->out);
    call_release(&call);
    return code;
}

static enum cli_exit reconcile_after_two_losses(struct recover *recover, const struct setup_section *queue,
                                                const struct outbox_facts *facts) {
    int64_t since_us = facts->source.mark < recover->backup_us ? facts->source.mark : recover->backup_us;
    bool shows_gap = since_us < facts->remembers_us || recover_is_plan(recover);
    if (!shows_gap && !db_execute(recover->coordinator, "SELECT lease.note_forgetting()", &recover->error))
        return recover_fail(recover);
    enum cli_exit code = reconcile(recover, queue, since_us);
    char since[CLOCK_TEXT_SIZE];
    if (code == CLI_YES && queue->type == SETUP_TRANSFERS)
        recover_ask(recover,
                    "no copy has what was decided about %s after %s. Before the next run, repeat each redo since then, "
                    "up to its release, and cancel each transfer that you had stopped. Afterwards, record each return "
                    "and each payment by hand again, and retry no transfer that you had stopped or paid by hand",
                    queue->name, clock_format(since_us, since));
    return code;
}

/* The raised mark records the operator's word, so that the next run does not ask again. */
static enum cli_exit vouch(struct recover *recover, const struct outbox_facts *facts) {
    const char *kind = facts->source.kind;
    recover->has_repaired = true;
    if (!recover_step(recover, "let this database feed %s", kind))
        return CLI_YES;
    if (!outbox_db_call(recover->db, "raise_mark", (const char *const[]){kind, LOG_N(facts->remembers_us), NULL}, NULL,
                        &recover->error))
        return recover_fail(recover);
    if (facts->allowed_us > 0 || strcmp(facts->source.origin, facts->source.place) == 0)
        return CLI_YES;
    struct call call = {.command = &command_outbox_allow, .is_quiet = true};
    call_add_option(&call, "move", NULL);
    recover_sign(recover, &call);
    return recover_call(recover, &call, kind);
}

static void ask_whether_restored(struct recover *recover, int64_t mark) {
    char time[CLOCK_TEXT_SIZE];
    clock_format(mark, time);
    recover_ask(recover,
                "the application's database was last forwarded at %s, and the coordinator does not know what has "
                "happened since. If that database is from a backup, add --backup-from %s. If it has lost nothing, add "
                "--intact, and afterwards repeat any stop, close or pause from after that time",
                time, time);
}

struct queues {
    struct outbox_facts *facts; /* one for each section of the file */
    enum outbox_state *states;
    bool needs_adoption;
};

static bool look(struct recover *recover, struct queues *queues) {
    struct adoption adoption;
    if (!adoption_look(recover->coordinator, recover->db, true, &adoption, &recover->error))
        return false;
    queues->needs_adoption = adoption_is_needed(&adoption);
    bool has_answer = recover->backup_us > 0 || arguments_has(&recover->cli->arguments, "intact");
    for (size_t i = 0; i < recover->file.count && !recover->is_waiting; i++) {
        const struct setup_section *queue = &recover->file.sections[i];
        if (!setup_section_is_queue(queue))
            continue;
        if (!read_facts(recover, queue->name, &queues->facts[i]) || !read_hidden_gap(recover, queue, &queues->facts[i]))
            return false;
        queues->states[i] = judge(recover, &queues->facts[i], queues->needs_adoption);
        if (queues->states[i] == OUTBOX_UNVOUCHED && !has_answer)
            ask_whether_restored(recover, queues->facts[i].source.mark);
    }
    return true;
}

/* An adoption also finds work that its fences do not show, so it is always tried. */
static enum cli_exit adopt(struct recover *recover, bool is_needed) {
    struct handover handover = {recover->coordinator, recover->db, recover->actor, recover->reason, 0};
    recover->has_repaired |= is_needed;
    if (is_needed)
        recover_step(recover, "adopt the application's database, with its stops, closed periods and pauses");
    if (recover_is_plan(recover))
        return CLI_YES;
    struct call call = {.command = &command_adopt, .is_quiet = !is_needed};
    recover_sign(recover, &call);
    enum cli_exit code = recover_call(recover, &call, NULL);
    if (code != CLI_YES)
        return code;
    if (!handover_run(&handover, &recover->error))
        return recover_fail(recover);
    if (handover.count > 0)
        cli_note(recover->cli, "the coordinator has taken %lld decisions, transfers and periods from the application",
                 (long long)handover.count);
    return CLI_YES;
}

/* A backup is reconciled before the adoption, which would otherwise take its records for the present ones. */
static enum cli_exit repair(struct recover *recover, const struct queues *queues) {
    enum cli_exit code = CLI_YES;
    for (size_t i = 0; code == CLI_YES && i < recover->file.count; i++) {
        const struct setup_section *queue = &recover->file.sections[i];
        const struct outbox_facts *facts = &queues->facts[i];
        if (queues->states[i] == OUTBOX_BEHIND)
            code = reconcile(recover, queue, facts->source.mark);
        else if (queues->states[i] == OUTBOX_UNVOUCHED && recover->backup_us > 0)
            code = reconcile_after_two_losses(recover, queue, facts);
    }
    if (code == CLI_YES)
        code = adopt(recover, queues->needs_adoption);
    for (size_t i = 0; code == CLI_YES && i < recover->file.count; i++)
        if (queues->states[i] == OUTBOX_UNVOUCHED && recover->backup_us == 0)
            code = vouch(recover, &queues->facts[i]);
    return code;
}

/* A backup may lack tables of a later release, and a new installation lacks the kinds. What differs from the file is an
 * operator's matter, which `leasectl stuck` lists. */
static enum cli_exit apply(struct recover *recover) {
    struct call call = {.command = &command_apply, .is_quiet = true};
    if (recover_is_plan(recover))
        call_add_option(&call, "plan", NULL);
    enum cli_exit code = recover_try(recover, &call, recover->file.path);
    if (code == CLI_PERMISSION)
        cli_fail(recover->cli, code,
                 "repeat this command with the tables' owner in --app-database-file. If that was the owner, first run "
                 "'leasectl apply FILE', which says what the administrator must do",
                 "this login may not apply the set-up file to the application's database");
    else if (code != CLI_YES && code != CLI_NO)
        cli_fail(recover->cli, code, "run 'leasectl apply FILE' until it succeeds, and then repeat this command",
                 "the set-up file could not be applied%s%s", call.failure.size > 0 ? ": " : "",
                 buf_text(&call.failure));
    call_release(&call);
    return code == CLI_NO ? CLI_YES : code;
}

static enum cli_exit describe_installed(struct recover *recover) {
    struct call call = {.command = &command_apply, .is_quiet = true};
    call_add_option(&call, "print-file", NULL);
    enum cli_exit code = recover_try(recover, &call, NULL);
    if (code != CLI_YES)
        cli_fail(recover->cli, code, "give the application's set-up file", "%s", buf_text(&call.failure));
    else if (!setup_file_parse("what is installed", call.output, &recover->file, &recover->error))
        code = recover_fail(recover);
    call_release(&call);
    return code;
}

enum cli_exit recover_application(struct recover *recover) {
    enum cli_exit code = setup_file_path(recover->cli) != NULL ? apply(recover) : describe_installed(recover);
    if (code != CLI_YES)
        return code;
    struct queues queues = {memory_alloc_array(recover->file.count + 1, sizeof *queues.facts),
                            memory_alloc_array(recover->file.count + 1, sizeof *queues.states), false};
    if (!look(recover, &queues))
        code = recover_fail(recover);
    else if (!recover->is_waiting)
        code = repair(recover, &queues);
    free(queues.facts);
    free(queues.states);
    return code;
}

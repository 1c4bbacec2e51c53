/* leasectl outbox withdraw: sets aside all of a kind's rows whose work has not begun.
 *
 * A row that was sent comes back only by the coordinator's answer that its item was cancelled before any grant. So the
 * command may be interrupted, and the kind resumed, at any point. */
#include "common/log.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/outbox/outbox_action.h"
#include "coordinator/cli/outbox/outbox_db.h"

#include <stdlib.h>
#include <string.h>

enum { SHIFT_MAX = 5000, TRIES_MAX = 20, TRY_MS = 500 };

static const struct argument_option options[] = {
    {"dry-run", 0, NULL, "list and count the keys; change nothing"},
    {"requeue", 0, NULL, "undo it for the rows that are left, which are due when they were before"},
    {"discard", 0, NULL, "remove the rows that are left: their files stay, and their transfers are not sent"},
    WORD_WHO("recorded in the journal"),
    {0},
};

static const struct output_column columns[] = {{"key", "KEY", OUTPUT_TEXT, OUTPUT_EVERYWHERE}};

static void keep_number(void *number, const struct app_row *row) {
    *(int64_t *)number = strtoll(row->values[0], NULL, 10);
}

static void print_key(void *output, const struct app_row *row) {
    output_row(output, row->values);
}

static bool select_waiting(struct outbox_action *action, const char *what, bool is_aside,
                           const struct app_reader *reader, struct error *error) {
    return outbox_db_select_waiting(action->sender.db, action->source.kind, what, is_aside, reader, error);
}

static bool shift(struct outbox_action *action, const char *how, int64_t *total, struct error *error) {
    bool is_repeat = strcmp(how, "repeat") == 0;
    const char *const parameters[] = {action->source.kind, how, LOG_N(is_repeat ? INT32_MAX : SHIFT_MAX), NULL};
    for (int64_t count = SHIFT_MAX; count >= SHIFT_MAX; *total += count) {
        if (!outbox_db_call(action->sender.db, "shift", parameters, &(struct app_reader){keep_number, &count}, error))
            return false;
        if (is_repeat) {
            *total += count;
            break;
        }
    }
    return true;
}

/* Marks the sent rows whose work has begun and, unless this is a dry run, cancels the items of the others. */
static bool cancel_others(struct outbox_action *action, struct error *error) {
    struct db_result *items = NULL;
    if (!outbox_action_read(action, INT64_MAX, &items, error))
        return false;
    bool *chosen = memory_alloc_array(db_rows(items) + 1, sizeof *chosen);
    for (size_t i = 0; i < db_rows(items); i++) {
        struct sent_row *row = outbox_action_find(action, db_text(items, i, ITEM_KEY, NULL));
        if (row == NULL || row->serial != strtoll(db_text(items, i, ITEM_SERIAL, NULL), NULL, 10))
            continue;
        row->has_begun |= !db_is_null(items, i, ITEM_GRANTED_AT);
        chosen[i] = !row->has_begun && strcmp(db_text(items, i, ITEM_STATE, NULL), "ready") == 0;
    }
    bool is_ok = action->is_dry || outbox_action_cancel(action, items, chosen, error);
    free(chosen);
    db_result_free(items);
    return is_ok;
}

static bool can_return(const struct sent_row *row) {
    return !row->has_begun && !row->is_refused;
}

/* Each sent row is requested again: the coordinator learns of those that were still on their way, and says which of the
 * others it has cancelled. Rows that the application has locked are left for the next try. */
static bool try_once(struct outbox_action *action, int64_t *ret_left, struct error *error) {
    int64_t shifted = 0, repeats = 0;
    if (!shift(action, "withdraw", &shifted, error) || !shift(action, "repeat", &repeats, error) ||
        !outbox_sender_announce(&action->sender, &action->source, json_build_object(), error) ||
        !outbox_sender_run(&action->sender, &action->source, (size_t)(repeats + OUTBOX_WINDOW) / LEASE_ITEMS_MAX,
                           error) ||
        !cancel_others(action, error) ||
        !select_waiting(action, "COUNT(*)", false, &(struct app_reader){keep_number, ret_left}, error))
        return false;
    for (size_t i = 0; i < action->sent_count; i++)
        *ret_left += can_return(&action->sent[i]);
    return true;
}

static bool withdraw_all(struct outbox_action *action, int64_t *ret_left, struct error *error) {
    bool was_paused = false;
    if (!outbox_action_pause(action, &was_paused, error))
        return false;
    for (int tries = 0; tries < TRIES_MAX; tries++) {
        if (!try_once(action, ret_left, error))
            return false;
        if (*ret_left == 0)
            break;
        cli_pause_ms(TRY_MS);
    }
    return true;
}

/* The rows that are set aside, and in a dry run those that would be. */
static bool list(struct outbox_action *action, bool has_others, size_t *ret_count, struct error *error) {
    struct cli *cli = action->cli;
    struct output output;
    const struct app_reader printer = {print_key, &output};
    output_begin(&output, cli->out, cli->format, cli->colored, columns, 1);
    bool is_ok = select_waiting(action, "name", true, &printer, error) &&
                 (!has_others || select_waiting(action, "name", false, &printer, error));
    for (size_t i = 0; has_others && i < action->sent_count; i++)
        if (can_return(&action->sent[i]))
            output_row(&output, (const char *const[]){action->sent[i].name});
    *ret_count = output_end(&output);
    return is_ok;
}

/* A shift skips locked rows, and a worker or the forwarder may lock one for a moment. */
static bool shift_rest(struct outbox_action *action, const char *how, int64_t *count, int64_t *ret_left,
                       struct error *error) {
    for (int tries = 1;; tries++) {
        if (!shift(action, how, count, error) ||
            !select_waiting(action, "COUNT(*)", true, &(struct app_reader){keep_number, ret_left}, error))
            return false;
        if (*ret_left == 0 || tries == TRIES_MAX)
            return true;
        cli_pause_ms(TRY_MS);
    }
}

struct key_search {
    const char *key;
    bool is_found;
};

static void compare_key(void *context, const struct app_row *row) {
    struct key_search *search = context;
    search->is_found |= strcmp(row->values[0], search->key) == 0;
}

/* The coordinator would set a stopped transfer aside again, so it hears first that the operator asks for it. */
static enum cli_exit requeue_transfer(struct outbox_action *action, const char *name) {
    struct cli *cli = action->cli;
    struct app_db *db = action->sender.db;
    struct key_search search = {.key = name};
    struct transfer_record record = {0};
    struct error error;
    if (!select_waiting(action, "name", true, &(struct app_reader){compare_key, &search}, &error))
        return outbox_action_fail(action, &error);
    if (!search.is_found)
        return cli_fail(cli, CLI_NO, "--requeue --dry-run lists the withdrawn rows' keys", "%s is not withdrawn", name);
    action->cause = "requeue";
    bool is_ok = transfer_record_read(db, name, &record, &error) &&
                 outbox_action_send(action, LEASE_COMMAND_DISMISS, name, true, &error) &&
                 transfer_record_enqueue(db, action->source.kind, name, &record, &error);
    transfer_record_release(&record);
    if (!is_ok)
        return outbox_action_fail(action, &error);
    cli_note(cli, "%s was requeued", name);
    return CLI_YES;
}

static enum cli_exit decide_rest(struct outbox_action *action, const char *how) {
    struct error error;
    size_t listed = 0;
    int64_t count = 0, left = 0;
    if (!(action->is_dry ? list(action, false, &listed, &error) : shift_rest(action, how, &count, &left, &error)))
        return outbox_action_fail(action, &error);
    if (action->is_dry)
        cli_note(action->cli, "%zu withdrawn rows are left; nothing was changed", listed);
    else
        cli_note(action->cli, "%lld rows were %s", (long long)count, *how == 'r' ? "requeued" : "discarded");
    return left == 0 ? CLI_YES
                     : cli_fail(action->cli, CLI_TEMPORARY, "run this again", "the application has locked %lld more",
                                (long long)left);
}

static enum cli_exit withdraw(struct outbox_action *action) {
    struct cli *cli = action->cli;
    const struct outbox_source *source = &action->source;
    bool requeues = arguments_has(&cli->arguments, "requeue"), discards = arguments_has(&cli->arguments, "discard");
    bool has_transfers = false;
    struct error error;
    size_t count = 0, begun = 0;
    int64_t left = 0;
    if (requeues && discards)
        return cli_fail(cli, CLI_USAGE, NULL, "give either --requeue or --discard");
    if (!outbox_db_has_transfers(action->sender.db, source->kind, &has_transfers, &error))
        return outbox_action_fail(action, &error);
    bool needs_name = has_transfers && requeues && !action->is_dry;
    if (needs_name && cli->arguments.word_count == 1)
        return cli_fail(
            cli, CLI_USAGE, "add one of the keys that --requeue --dry-run lists",
            "nothing was requeued: each transfer was stopped for a reason of its own, so name the one to pay");
    if (!needs_name && cli->arguments.word_count > 1)
        return cli_fail(cli, CLI_USAGE, NULL, "a key is only for --requeue of a transfer, without --dry-run");
    if (needs_name)
        return requeue_transfer(action, cli->arguments.words[1]);
    if (requeues || discards)
        return decide_rest(action, requeues ? "requeue" : "discard");
    /* A transfer that the coordinator never hears of would count as waiting for good, and could not be paid by hand. */
    if (has_transfers)
        return cli_fail(cli, CLI_DATA, "if their amounts are wrong, then redo the period, and resume the kind",
                        "nothing was stopped, because these are transfers: stop them with "
                        "'leasectl pause %s --actor NAME --reason TEXT'",
                        source->kind);
    if (!action->is_dry && !outbox_sender_announce(&action->sender, &action->source, json_build_object(), &error))
        return outbox_action_fail(action, &error);
    if (!action->is_dry && !source->is_allowed)
        return cli_fail(cli, CLI_DATA, NULL, "nothing was changed, because this outbox is held: %s", source->advice);
    if (!(action->is_dry ? cancel_others(action, &error) : withdraw_all(action, &left, &error)) ||
        !list(action, action->is_dry, &count, &error))
        return outbox_action_fail(action, &error);
    for (size_t i = 0; i < action->sent_count; i++)
        begun += !can_return(&action->sent[i]);
    if (action->is_dry) {
        cli_note(cli, "%zu would be withdrawn, and %zu more may have begun; nothing was changed", count, begun);
        cli_note(cli, "a dry run stops no deletion. Without --dry-run, the kind is paused first; --requeue undoes it");
        return CLI_YES;
    }
    cli_note(cli,
             "%zu are withdrawn, and their files can be taken back into use. %zu more may have begun. Deletions that "
             "have finished are not counted; the client's restore command brings back those in quarantine",
             count, begun);
    cli_note(cli,
             "%s is paused. When the mistake is mended, 'leasectl outbox withdraw %s --requeue "
             "--actor NAME --reason TEXT' lets the files that are left be deleted. Then run "
             "'leasectl resume %s --actor NAME --reason TEXT'",
             source->kind, source->kind, source->kind);
    return left == 0 ? CLI_YES
                     : cli_fail(cli, CLI_TEMPORARY, "stop what enqueues or locks them, and run this again",
                                "%lld more are not withdrawn yet, and would run after a resume", (long long)left);
}

static enum cli_exit run(struct cli *cli) {
    return outbox_action_run(cli, arguments_has(&cli->arguments, "dry-run"), withdraw);
}

const struct cli_command command_outbox_withdraw = {
    .name = "outbox withdraw",
    .usage = "KIND [KEY] [--dry-run] [--requeue|--discard] --actor NAME --reason TEXT",
    .summary = "withdraw all of a kind's rows whose work has not begun",
    .help = "Undoes a mistaken mass deletion. It pauses the kind, cancels its items that no worker has had, and\n"
            "lists the keys. Their rows, and all that were not sent yet, stay in the outbox but are never due. So the\n"
            "application's withdraw and reference succeed, and it can undelete the files.\n"
            "\n"
            "That includes rows with a delay, and deletions that were meant: their files stay until you run this with\n"
            "--requeue. The kind stays paused until 'leasectl resume'. You can interrupt this and run it again.\n"
            "\n"
            "Stop transfers with 'leasectl pause' instead. For them, this only takes --requeue, which sends the one\n"
            "cancelled transfer that KEY names, and --discard, which drops all that were cancelled.\n"
            "\n"
            "Needs a forwarder's privileges, and read access to the coordinator's database.\n",
    .examples = "$ leasectl outbox withdraw files --dry-run\n"
                "  lists what can still be saved\n"
                "$ leasectl outbox withdraw files --actor ann --reason 'wrong filter'\n"
                "  saves it\n",
    .options = options,
    .words_least = 1,
    .words_most = 2,
    .run = run,
};

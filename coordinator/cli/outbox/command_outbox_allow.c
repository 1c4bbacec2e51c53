/* leasectl outbox allow: lets an outbox feed a kind that has another. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/outbox/outbox_action.h"
#include "coordinator/cli/outbox/outbox_db.h"

static const struct argument_option options[] = {
    {"move", 0, NULL, "it replaces the kind's other outboxes, which are suspended from now on"},
    WORD_WHO("recorded in the journal"),
    {0},
};

static enum cli_exit allow(struct outbox_action *action) {
    const struct outbox_source *source = &action->source;
    struct error error;
    bool moves = arguments_has(&action->cli->arguments, "move");
    if (!(moves || outbox_db_call(action->sender.db, "adopt", (const char *const[]){NULL}, NULL, &error)) ||
        !outbox_action_allow(action, moves ? "move" : "add", &error))
        return outbox_action_fail(action, &error);
    if (!source->is_allowed)
        return cli_fail(action->cli, CLI_NO, NULL, "this outbox is still held: %s", source->advice);
    cli_note(action->cli, "the outbox of %s feeds %s", source->name, source->kind);
    return CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    return outbox_action_run(cli, false, allow);
}

const struct cli_command command_outbox_allow = {
    .name = "outbox allow",
    .usage = "KIND [--move] --actor NAME --reason TEXT",
    .summary = "let this outbox feed a kind that another one feeds",
    .help = "A kind accepts the first outbox that is forwarded to it, also after a failover. Allow another only if\n"
            "the kind's workers are meant to act on its keys, as for a shard. If you allow a staging copy, they\n"
            "delete production's files, or send its transfers a second time. After a restore, use\n"
            "'leasectl recover' instead.\n"
            "The view lease.outbox_sources lists them. Needs write access to the kind's topic.\n",
    .examples = "$ leasectl outbox allow files --move --app-database-file new.url --actor ann --reason moved\n"
                "  forwards from the new server, and no longer from the old one\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

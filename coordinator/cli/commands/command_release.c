/* leasectl release: takes a live lease away from its holder. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"

static const struct argument_option options[] = {
    {"fence", 0, "N", "the lease's fence as 'leasectl ls' showed it; required"},
    WORD_WHO("why the lease is revoked"),
    WORD_WAIT,
    {0},
};

static enum cli_exit run(struct cli *cli) {
    struct word word = {.verdict = "release"};
    struct error error;
    if (!word_read_fence(&cli->arguments, &word.fence, &error))
        return cli_fail_usage(cli, &error);
    return word_send(cli, &word);
}

const struct cli_command command_revoke = {
    .name = "release",
    .usage = "KIND/ID --fence N --actor NAME --reason TEXT",
    .summary = "revoke a live lease",
    .help =
        "Ends a grant or a 'leasectl hold' immediately, without using an attempt. The run can be started, or\n"
        "the item claimed, again. The old holder's commands become `stale`, and liblease-worker notices at\n"
        "its next renewal, within a third of the TTL. The holder may keep working until then. The new fence\n"
        "floor (min_fence) is published on lease.state, and gates that have it reject the old fence. If the\n"
        "work has no gate, stop the process first. With --app-database, the run's pin there is revoked too.\n"
        "\n"
        "Outcomes: `released`. `stale`: the fence has changed. `final`: the lease has ended. `out_of_step`:\n"
        "the lease has no grant to revoke, or the work is unfenced (see 'leasectl cases'). Exit code 1 if\n"
        "refused. Needs write access to the kind's topic.\n",
    .examples =
        "$ leasectl release settlement/2026-10 --fence 4711 --actor ann --reason 'run-a hangs in its third hour; its process is stopped'\n"
        "  revokes the lease, so that the run can be started again\n"
        "$ leasectl release maintenance/album/7 --fence 4712 --actor ann --reason 'the disk is replaced'\n"
        "  ends a hold early\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

/* leasectl extend: moves a live lease's expiry on, without its holder. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"

static const struct argument_option options[] = {
    {"for", 0, "DURATION", "minimum remaining time, up to the kind's maximum TTL; required"},
    {"fence", 0, "N", "the lease's fence as 'leasectl ls' showed it; required"},
    WORD_WHO("why the lease is extended"),
    WORD_WAIT,
    {0},
};

static enum cli_exit run(struct cli *cli) {
    struct word word = {.verdict = "extend"};
    struct error error;
    if (!word_read_ttl(&cli->arguments, "for", &word.ttl_ms, &error) || !word_read_fence(&cli->arguments, &word.fence, &error))
        return cli_fail_usage(cli, &error);
    if (word.ttl_ms == 0) {
        error_set(&error, ERROR_REJECT, "usage", "--for is required, such as --for 30m");
        return cli_fail_usage(cli, &error);
    }
    return word_send(cli, &word);
}

const struct cli_command command_extend = {
    .name = "extend",
    .usage = "KIND/ID --for DURATION --fence N --actor NAME --reason TEXT",
    .summary = "extend a live lease for its holder",
    .help =
        "Postpones the expiry as a renewal would, for a holder that is working but cannot reach Kafka or a\n"
        "coordinator. It never shortens a lease. The holder keeps the lease, and its later commands are\n"
        "accepted. liblease-worker stops work by its own clock when it cannot renew; this command does not\n"
        "restart that work, but a late finish is accepted.\n"
        "\n"
        "Outcomes: `renewed`, with the expiry. `out_of_step`: the lease is no longer live. `stale`: its fence\n"
        "has changed. `final`: it has ended. `malformed`: the duration exceeds the kind's maximum. Exit code\n"
        "1 if refused. Needs write access to the kind's topic.\n",
    .examples =
        "$ leasectl extend settlement/2026-10 --for 30m --fence 4711 --actor ann --reason 'its site is cut off from the brokers'\n"
        "  keeps the lease for another half hour\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

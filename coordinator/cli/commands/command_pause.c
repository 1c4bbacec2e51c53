/* leasectl pause, leasectl resume: stop and restart the grants of a kind. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/send.h"
#include "coordinator/cli/messages/word.h"

#include <string.h>

static const struct argument_option options[] = {
    WORD_WHO("recorded in the journal"),
    WORD_WAIT,
    {0},
};

static enum cli_exit run(struct cli *cli) {
    const char *kind = cli->arguments.words[0];
    char type[2 * LEASE_KIND_MAX];
    struct compose compose = {.type = type, .subject = kind};
    struct error error;
    int64_t wait_ms;
    if (!lease_kind_is_well_formed(kind, strlen(kind)))
        return cli_fail(cli, CLI_USAGE, "name a whole kind, such as cleanup", "invalid kind '%s'", kind);
    if (!word_read_wait(&cli->arguments, &wait_ms, &error) || !compose_begin(&compose, NULL, &error) ||
        !word_compose_who(&compose, &cli->arguments, NULL, &error)) {
        compose_release(&compose);
        return cli_fail_usage(cli, &error);
    }
    snprintf(type, sizeof type, "%s.%s", kind, cli->command->name);
    return send_composed(cli, &compose, wait_ms, false, NULL);
}

const struct cli_command command_pause = {
    .name = "pause",
    .usage = "KIND --actor NAME --reason TEXT",
    .summary = "stop granting leases of a kind",
    .help = "Workers get no more items, and starts get `busy`. Current holders continue, and requests are still\n"
            "accepted. 'leasectl stuck' lists paused kinds, and 'leasectl timeline KIND/KIND' shows the actor and\n"
            "reason. Needs write access to the kind's topic.\n",
    .examples = "$ leasectl pause cleanup --actor ann --reason 'storage maintenance'\n"
                "  grants no cleanup until 'leasectl resume'\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

const struct cli_command command_resume = {
    .name = "resume",
    .usage = "KIND --actor NAME --reason TEXT",
    .summary = "grant leases of a paused kind again",
    .help = "Undoes 'leasectl pause'. Needs write access to the kind's topic.\n",
    .examples = "$ leasectl resume cleanup --actor ann --reason 'maintenance is over'\n"
                "  lets workers claim cleanups again\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

/* leasectl restore: the steps before and after pg_restore that an administrator who is no superuser needs. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

static bool prepare(struct db *db, struct error *error) {
    return db_execute(db, cli_query("setup/join_roles"), error) &&
           db_execute(db, cli_query("setup/restore_prepare"), error);
}

static bool finish(struct db *db, struct error *error) {
    return db_execute(db, cli_query("setup/restore_finish"), error);
}

static enum cli_exit run(struct cli *cli) {
    static const char *const actions[] = {"prepare", "finish", NULL};
    const char *action = NULL;
    struct db *db = NULL;
    struct error error;
    if (!arguments_action(&cli->arguments, actions, NULL, &action, &error))
        return cli_fail_usage(cli, &error);
    bool prepares = strcmp(action, "prepare") == 0;
    bool is_ok = cli_connect(cli, 0, CLI_QUERY_MS, &db, &error) && db_begin(db, &error) &&
                 (prepares ? prepare(db, &error) : finish(db, &error)) && db_commit(db, &error) == COMMIT_DONE;
    db_free(db);
    if (!is_ok)
        return cli_fail_with(cli, &error);
    cli_note(cli, prepares ? "prepared: run pg_restore with the same login, then 'leasectl restore finish'"
                           : "finished: now run 'leasectl recover', or without an application 'migrate' and 'jump'");
    return CLI_YES;
}

const struct cli_command command_restore = {
    .name = "restore",
    .usage = "prepare|finish",
    .summary = "set up roles and privileges around pg_restore, without a superuser",
    .help = "Run prepare on the new, empty database, then pg_restore, then finish, all with the same login.\n"
            "The login must own the database, and needs CREATEROLE on a server without Leasehold's roles.\n"
            "\n"
            "prepare creates the missing roles and lets lease_stamper and lease_editor own functions in the\n"
            "restored schemas. finish revokes that privilege; coordinators refuse to start until it has run.\n",
    .examples = "$ leasectl restore prepare\n"
                "  before pg_restore\n"
                "$ leasectl restore finish\n"
                "  after pg_restore\n",
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

/* leasectl show: everything about one lease. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"

#include <string.h>

/* Payload and result are the last columns of the lease report. */
static void fill_payload(void *context, const char **values) {
    const struct report_rows *rows = context;
    if (rows->count > 0)
        report_read(rows, 0, values + report_lease.column_count - report_payload.column_count);
}

static bool show(struct cli *cli, const char *const *parameters, bool *ret_found, struct error *error) {
    struct report_rows payload = {0};
    const struct listing_fill fill = {fill_payload, &payload};
    const struct listing listing = {&report_lease, "", &fill};
    struct db *db = NULL;
    if (!cli_connect(cli, 0, CLI_QUERY_MS, &db, error))
        return false;
    bool is_visible = report_ask(db, &report_payload, parameters, 1, &payload, error);
    db_free(db);
    bool is_ok = (is_visible || strcmp(error->code, "42501") == 0) && listing_show(cli, &listing, parameters, ret_found, error);
    if (is_ok && *ret_found && !is_visible)
        cli_note(cli, "payload and result are hidden: they need the role lease_operator");
    report_release(&payload);
    return is_ok;
}

static enum cli_exit run(struct cli *cli) {
    const char *const name = cli->arguments.words[0];
    const char *id = NULL;
    char kind[LISTING_NAME_SIZE];
    struct error error;
    bool is_found = false;
    if (!listing_split_lease(name, kind, &id, &error))
        return cli_fail_usage(cli, &error);
    if (!show(cli, (const char *const[]){kind, id}, &is_found, &error))
        return cli_fail_with(cli, &error);
    if (!is_found)
        return cli_fail(cli, CLI_NO, "'leasectl ls' lists leases; ended ones are eventually purged, but "
                                     "'leasectl timeline' may still have their history", "there is no lease %s", name);
    return CLI_YES;
}

const struct cli_command command_show = {
    .name = "show",
    .usage = "KIND/ID",
    .summary = "show the current state of one lease",
    .help =
        "Shows a lease's holder, fence, expiry and resources (the first 20, or 1000 in JSON), but no token.\n"
        "`errors` has the last 20 failed or expired attempts of this generation, newest first. Payload and\n"
        "result need the role lease_operator. Errors and result last as long as the journal keeps them.\n"
        "An item in a bundle has the bundle's state, holder and fence.\n"
        "For its history, use 'leasectl timeline'. Exit code 1 if there is no such lease.\n",
    .examples =
        "$ leasectl show settlement/2026-10\n"
        "  shows the October settlement's holder and remaining time\n"
        "$ leasectl show cleanup/file-17 -o json | jq .fence\n"
        "  prints only the fence\n",
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

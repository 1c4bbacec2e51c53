/* leasectl show: everything about one lease. */
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/app_reports.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/cli/listing.h"

#include <string.h>

/* What the lease report's query cannot tell. */
struct additions {
    struct report_rows payload;
    struct app_job record;
    struct buf edits_text, edits_json; /* from the application's database */
    json_t *edits;                     /* while they are read */
    bool is_period;
};

static void fill_in(void *context, const char **values) {
    struct additions *more = context;
    const char **end = values + report_lease.column_count;
    more->is_period = end[LEASE_JOB_COLUMN] != NULL;
    if (more->payload.count > 0)
        report_read(&more->payload, 0, end + LEASE_PAYLOAD_COLUMN);
    if (more->record.row_count > 0) {
        end[LEASE_RECORD_SUMMARY_COLUMN] = buf_text(&more->record.text);
        end[LEASE_RECORD_COLUMN] = buf_text(&more->record.json);
    }
    if (more->edits_text.size > 0) {
        end[LEASE_EDIT_SUMMARY_COLUMN] = buf_text(&more->edits_text);
        end[LEASE_EDITS_COLUMN] = buf_text(&more->edits_json);
    }
}

static void keep_edit(void *context, const struct app_row *row) {
    struct additions *more = context;
    json_build_add_text(more->edits, row->values[0]);
    buf_appendf(&more->edits_text, "%s%s", more->edits_text.size == 0 ? "" : "; ", row->values[0]);
}

/* The coordinator's part is worth showing even if this fails. */
static void ask_application(struct cli *cli, const char *run, struct additions *more) {
    struct app_db *db = NULL;
    struct error error;
    more->edits = json_build_array();
    if (!app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, &error) || !app_job_read(db, run, &more->record, &error) ||
        !app_reports_find_late_edits(cli, db, run, &(struct app_reader){keep_edit, more}, &error))
        cli_note(cli, "the record and late edits in the application's database are not shown: %s", error.message);
    json_build_finish(more->edits, &more->edits_json);
    app_db_free(db);
}

static bool show(struct cli *cli, const char *const *parameters, struct additions *more, bool *ret_found, struct error *error) {
    const struct listing_fill fill = {fill_in, more};
    const struct listing listing = {&report_lease, "", &fill};
    struct db *db = NULL;
    if (!cli_connect(cli, 0, CLI_QUERY_MS, &db, error))
        return false;
    bool is_visible = report_ask(db, &report_payload, parameters, 1, &more->payload, error);
    db_free(db);
    bool is_ok = (is_visible || strcmp(error->code, "42501") == 0) && listing_show(cli, &listing, parameters, ret_found, error);
    if (is_ok && *ret_found && !is_visible)
        cli_note(cli, "payload and result are hidden: they need the role lease_operator");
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
    struct additions more = {0};
    enum cli_exit code = CLI_YES;
    if (cli->options.app_database != NULL)
        ask_application(cli, name, &more);
    if (!show(cli, (const char *const[]){kind, id}, &more, &is_found, &error))
        code = cli_fail_with(cli, &error);
    else if (!is_found)
        code = cli_fail(cli, CLI_NO, "'leasectl ls' lists leases; ended ones are eventually purged, but "
                                     "'leasectl timeline' may still have their history", "there is no lease %s%s%s", name,
                        more.record.row_count > 0 ? "; its record in leasehold_job says: " : "", buf_text(&more.record.text));
    else if (more.is_period)
        app_db_note_if_unnamed(cli, "the period's record and late edits");
    report_release(&more.payload);
    app_job_release(&more.record);
    buf_release(&more.edits_text);
    buf_release(&more.edits_json);
    return code;
}

const struct cli_command command_show = {
    .name = "show",
    .usage = "KIND/ID",
    .summary = "show the current state of one lease",
    .help =
        "Shows a lease's holder, fence, expiry and resources (the first 20, or 1000 in JSON), but no token.\n"
        "`errors` has the last 20 failed or expired attempts of this generation, newest first. Payload and\n"
        "result need the role lease_operator. Errors and result last as long as the journal keeps them.\n"
        "For a run it shows the progress, the problem and the first late edits of its rows. With --app-database,\n"
        "the late edits are those of the guard there, and `record` has a job's committed chunks and positions.\n"
        "An item in a bundle has the bundle's state, holder and fence.\n"
        "A finished deletion may have kept its file: 'leasectl outbox fate' tells what became of it, and why.\n"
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

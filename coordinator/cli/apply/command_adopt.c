/* leasectl adopt: lets this installation serve an application's database that another has served. */
#include "common/log.h"
#include "coordinator/cli/appdb/app_fences.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/apply/adoption.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/lost/handover.h"

struct adopt {
    struct cli *cli;
    struct db *coordinator;
    struct app_db *db;
    struct adoption seen;
    const char *actor, *reason;
    struct buf generations;
    struct error error;
};

static bool record(struct adopt *adopt) {
    struct db_params params;
    struct db_result *floor = NULL;
    db_params_init(&params);
    db_param_text(&params, LOG_N(adopt->seen.remembered));
    db_param_text(&params, adopt->seen.place[0] != '\0' ? adopt->seen.place : NULL);
    db_param_text(&params, buf_text(&adopt->generations));
    db_param_text(&params, adopt->actor);
    db_param_text(&params, adopt->reason);
    db_param_text(&params, adopt->seen.database.text);
    bool is_ok =
        db_query_text(adopt->coordinator, "SELECT lease.adopt($1::text::bigint, $2, $3::text::json, $4, $5, $6)",
                      &params, &floor, &adopt->error);
    if (is_ok)
        cli_note(adopt->cli,
                 "adopted: new fences start above %s. Jobs go on at their next call. Transfers stay paused until "
                 "'leasectl recover' resumes them",
                 db_text(floor, 0, 0, NULL));
    db_result_free(floor);
    db_params_release(&params);
    return is_ok;
}

/* Fences tell nothing once this installation has issued higher ones, as it may have to another application. */
static bool ask_coordinator(struct adopt *adopt, bool *ret_is_awaited) {
    struct db_result *row = NULL;
    bool is_ok = setup_query(adopt->coordinator, "SELECT WHERE lease.awaits_adoption($1, $2::text::json)",
                             (const char *const[]){adopt->seen.database.text, buf_text(&adopt->generations), NULL},
                             &row, &adopt->error);
    *ret_is_awaited = is_ok && db_rows(row) > 0;
    db_result_free(row);
    return is_ok;
}

/* The fences rise last, so an interrupted adoption is still needed, and no job runs before its closed periods are
 * known.
 */
static bool take_decisions(struct adopt *adopt) {
    struct handover handover = {adopt->coordinator, adopt->db, adopt->actor, adopt->reason, 0};
    bool has_decisions = false;
    if (!handover_has_decisions(adopt->db, &has_decisions, &adopt->error))
        return false;
    if (!has_decisions)
        cli_note(adopt->cli,
                 "no forwarder has copied the operators' decisions into this database. Repeat any pause, and "
                 "close or cancel again each period that must not be paid");
    bool must_keep_stops = !has_decisions && adoption_is_needed(&adopt->seen);
    return handover_pause(&handover, &adopt->error) && transfer_record_doubt_undated(adopt->db, &adopt->error) &&
           (!must_keep_stops || transfer_record_keep_stops(adopt->db, &adopt->error)) &&
           handover_run(&handover, &adopt->error);
}

static enum cli_exit take_over(struct adopt *adopt) {
    struct cli *cli = adopt->cli;
    bool has_pin = false, is_awaited = false;
    if (!app_fences_append_generations(adopt->db, &adopt->generations, &adopt->error))
        return app_db_fail(cli, &adopt->error);
    if (!adoption_look(adopt->coordinator, adopt->db, true, &adopt->seen, &adopt->error) ||
        !app_fences_has_pin_above(adopt->db, adopt->seen.issued, &has_pin, &adopt->error) ||
        !ask_coordinator(adopt, &is_awaited))
        return cli_fail_with(cli, &adopt->error);
    if (!adoption_is_needed(&adopt->seen) && !is_awaited) {
        cli_note(cli, "nothing to adopt: the database has no fence or transfer of another installation");
        return CLI_YES;
    }
    if (has_pin || adopt->seen.has_foreign_forwarder)
        return cli_fail(cli, CLI_TEMPORARY,
                        "check that both databases belong to the same environment. If the other "
                        "installation has only just stopped, try again in a minute",
                        "nothing was changed, because another installation is still %s",
                        has_pin ? "running a job in this database" : "forwarding this database's outbox");
    return take_decisions(adopt) && record(adopt) ? CLI_YES : cli_fail_with(cli, &adopt->error);
}

static enum cli_exit run(struct cli *cli) {
    struct adopt adopt = {.cli = cli};
    if (!word_check_who(&cli->arguments, &adopt.error) ||
        !word_read_who(&cli->arguments, &adopt.actor, &adopt.reason, &adopt.error))
        return cli_fail_usage(cli, &adopt.error);
    if (cli->options.app_database == NULL)
        return app_db_fail_unnamed(cli);
    enum cli_exit code =
        !app_db_open(cli->options.app_database, CLI_UNBOUNDED, &adopt.db, &adopt.error) ? app_db_fail(cli, &adopt.error)
        : !cli_connect(cli, 0, CLI_QUERY_MS, &adopt.coordinator, &adopt.error) ? cli_fail_with(cli, &adopt.error)
                                                                               : take_over(&adopt);
    buf_release(&adopt.generations);
    app_db_free(adopt.db);
    db_free(adopt.coordinator);
    return code;
}

const struct cli_command command_adopt = {
    .name = "adopt",
    .usage = "--actor NAME --reason TEXT",
    .summary = "serve an application's database that another installation has served",
    .help =
        "A new installation begins with fence 1, below those that the application's database remembers, so its\n"
        "jobs and transfers stop. This raises the fences above those, and takes over the stops, retries, closed\n"
        "periods and pauses. It is a step of 'leasectl recover', and leaves the transfers paused for that. It changes\n"
        "nothing while the other installation still works in the database. A copy's outbox stays suspended.\n"
        "Needs the role lease_coordinator, and in --app-database the login that owns the tables.\n",
    .examples = "$ leasectl adopt --app-database-file owner.url --actor ann --reason 'installed anew'\n"
                "  after 'docker compose down --volumes'\n",
    .options = (const struct argument_option[]){WORD_WHO("recorded in the journal"), {0}},
    .run = run,
};

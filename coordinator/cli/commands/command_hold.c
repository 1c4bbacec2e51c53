/* leasectl hold: keeps everybody off some resources for a while. It is a run of the kind `maintenance`, whose holder is the operator. */
#include "common/lease.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/compose/compose.h"
#include "coordinator/cli/commands/send.h"
#include "coordinator/cli/guard/pins.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/report.h"

#include <stdlib.h>
#include <string.h>

static const struct argument_option options[] = {
    {"for", 0, "DURATION", "length of the hold, up to a day; required"},
    {"line", 0, "DURATION", "if a resource is held, wait this long in the queue, ahead of later starts"},
    {"force", 0, NULL, "accept a type that is named like a kind, or guarded in --app-database"},
    WORD_WHO("why the resources are held"),
    WORD_WAIT,
    {0},
};

static void append_resources(const struct arguments *arguments, struct buf *json) {
    json_t *resources = json_build_array();
    for (size_t i = 0; i < arguments->word_count; i++)
        json_build_add_text(resources, arguments->words[i]);
    json_build_finish(resources, json);
}

static void append_payload(const char *reason, struct buf *json) {
    json_t *payload = json_build_object();
    json_build_set_text(payload, "reason", reason);
    json_build_finish(payload, json);
}

static bool set_numbers(struct document *data, const struct arguments *arguments, struct error *error) {
    int64_t ttl_ms, line_ms;
    if (!word_read_ttl(arguments, "for", &ttl_ms, error) || !word_read_ttl(arguments, "line", &line_ms, error))
        return false;
    if (ttl_ms == 0)
        return error_set(error, ERROR_REJECT, "usage", "--for is required, such as --for 2h");
    return (document_set_number(data, "ttl_ms", ttl_ms) && (line_ms == 0 || document_set_number(data, "wait_ms", line_ms))) ||
           error_set(error, ERROR_REJECT, "usage", "--for is not a number");
}

static bool compose_start(struct compose *compose, const struct arguments *arguments, struct error *error) {
    const char *actor, *reason;
    struct buf resources = BUF_INIT, payload = BUF_INIT;
    if (!word_read_who(arguments, &actor, &reason, error) || !compose_begin(compose, NULL, error))
        return false;
    append_resources(arguments, &resources);
    append_payload(reason, &payload);
    bool is_ok = (document_set_text(compose->data, "holder", actor) || error_set(error, ERROR_REJECT, "usage", "--actor is not UTF-8")) &&
                 document_set_json(compose->data, "resources", buf_text(&resources), error) &&
                 document_set_json(compose->data, "payload", buf_text(&payload), error) &&
                 (!arguments_has(arguments, "force") || document_set_json(compose->data, "require_guarded", "false", error)) &&
                 set_numbers(compose->data, arguments, error);
    buf_release(&resources);
    buf_release(&payload);
    return is_ok;
}

/* A hold may come before anybody else names such a resource, so it is sent all the same; more often it is a slip, and keeps nobody off. */
static void note_unknown_type(struct cli *cli, struct db *db, const char *resource) {
    enum { STATE = 1, REASON = 2 };
    const char *values[OUTPUT_COLUMNS_MAX];
    struct report_rows rows;
    struct error error;
    if (report_ask(db, &report_who, &resource, 1, &rows, &error) && rows.count > 0) {
        report_read(&rows, 0, values);
        if (strcmp(values[STATE], "no_such_type") == 0)
            cli_note(cli, "%s: no lease has used this resource type, so check its spelling; %s", resource, values[REASON]);
    }
    report_release(&rows);
}

/* Without a readable database, only the built-in kinds are known. */
static bool is_kind(struct db *db, const char *type) {
    static const char *const built_in[] = {"cleanup", "delivery", "settlement", "file-write", "maintenance"};
    struct db_params params;
    struct db_result *result = NULL;
    struct error error;
    bool is_found = false;
    db_params_init(&params);
    db_param_text(&params, type);
    if (db != NULL && db_query(db, NULL, cli_query("commands/lease_kind"), &params, &result, &error))
        is_found = db_rows(result) > 0;
    else
        for (size_t i = 0; i < sizeof built_in / sizeof built_in[0]; i++)
            is_found = is_found || strcmp(built_in[i], type) == 0;
    db_result_free(result);
    db_params_release(&params);
    return is_found;
}

/* A hold needs no database, so this works without one. */
static bool check_resources(struct cli *cli, struct error *error) {
    struct db *db = NULL;
    bool has_database = cli->options.database != NULL && cli_connect(cli, 0, CLI_QUERY_MS, &db, error), is_ok = true;
    for (size_t i = 0; i < cli->arguments.word_count && is_ok; i++) {
        const char *resource = cli->arguments.words[i];
        char *type = memory_copy_bytes(resource, strcspn(resource, "/"));
        if (!arguments_has(&cli->arguments, "force") && is_kind(has_database ? db : NULL, type))
            is_ok = error_set(error, ERROR_REJECT, "not_a_resource", "%s names a lease, not a resource, so a hold would block nothing", resource);
        else if (has_database)
            note_unknown_type(cli, db, resource);
        free(type);
    }
    db_free(db);
    return is_ok;
}

/* A hold takes no pin. Whoever names the application's database expects it to block edits there. */
static bool find_pinned(struct cli *cli, const char **ret_resource, struct error *error) {
    struct app_db *db = NULL;
    bool is_ok = cli->options.app_database == NULL || app_db_open(cli->options.app_database, CLI_QUERY_MS, &db, error);
    for (size_t i = 0; is_ok && db != NULL && *ret_resource == NULL && i < cli->arguments.word_count; i++) {
        const char *resource = cli->arguments.words[i];
        char *type = memory_copy_bytes(resource, strcspn(resource, "/"));
        struct pins_type found;
        is_ok = pins_find_guard(db, type, &found, error);
        if (is_ok && found.guard == PINS_NEEDED)
            *ret_resource = resource;
        free(type);
    }
    app_db_free(db);
    return is_ok;
}

static enum cli_exit run(struct cli *cli) {
    /* Named after its first resource: who has that has the name, too, and a person need not remember another one. */
    struct compose compose = {.type = "maintenance.start", .subject = cli->arguments.words[0]};
    struct error error;
    int64_t wait_ms;
    if (!word_read_wait(&cli->arguments, &wait_ms, &error) || !compose_start(&compose, &cli->arguments, &error)) {
        compose_release(&compose);
        return cli_fail_usage(cli, &error);
    }
    if (!check_resources(cli, &error)) {
        compose_release(&compose);
        return cli_fail(cli, CLI_DATA, "hold the resources that 'leasectl show' lists (file/ID for cleanup/ID), or use 'leasectl cancel' or "
                                       "'leasectl pause'; if it is a resource, add --force", "%s", error.message);
    }
    const char *pinned = NULL;
    bool is_known = arguments_has(&cli->arguments, "force") || find_pinned(cli, &pinned, &error);
    if (!is_known || pinned != NULL) {
        compose_release(&compose);
        return !is_known ? app_db_fail(cli, &error)
                         : cli_fail(cli, CLI_DATA, "to block edits, use 'leasectl run maintenance/NAME --resource RESOURCE -- sleep SECONDS'; "
                                                   "to keep out only other runs, add --force",
                                    "a hold blocks no edit of %s, which is guarded in the application's database", pinned);
    }
    return send_composed(cli, &compose, wait_ms, true, NULL);
}

const struct cli_command command_hold = {
    .name = "hold",
    .usage = "RESOURCE... --for DURATION --actor NAME --reason TEXT",
    .summary = "reserve resources for maintenance",
    .help =
        "Takes a `maintenance` lease on all the resources or none. Until it expires, starts on them get\n"
        "`held`, and items that cover one, such as a cleanup of file/17, are postponed. The lease is named\n"
        "maintenance/<first resource>. Give the printed fence to 'leasectl release' or 'leasectl extend'.\n"
        "'leasectl ls --kind maintenance' lists holds, and 'leasectl timeline' shows the reason.\n"
        "\n"
        "`held`: another lease covers a resource until the time shown; wait with --line, or end it with\n"
        "'leasectl release'. `unknown`: the row does not exist. Exit code 1 if refused.\n"
        "\n"
        "With --line, the exit code is 0 when granted and 75 when the wait times out. After Ctrl-C the hold\n"
        "stays queued and can still be granted. Repeat the command to keep waiting, or cancel with\n"
        "'leasectl leave'.\n"
        "\n"
        "A hold also blocks your own edits of guarded rows. A member of lease_operator can allow them with\n"
        "SELECT lease.allow_exception(TYPE, LOGIN, IDS, WHY, UNTIL). Needs write access to\n"
        "maintenance.events.\n",
    .examples =
        "$ leasectl hold file/17 file/18 --for 2h --actor ann --reason 'their disk is replaced'\n"
        "  blocks writes and cleanups for two hours\n"
        "$ leasectl hold album-contract/42 --for 15m --line 1h --actor ann --reason 'moving it to another payee'\n"
        "  waits for the current settlement, ahead of later ones, then holds the contract for 15 minutes\n"
        "$ leasectl release maintenance/file/17 --fence 4712 --actor ann --reason 'the disk is replaced'\n"
        "  ends the hold\n",
    .options = options,
    .words_least = 1,
    .words_most = ARGUMENTS_WORDS_MAX,
    .run = run,
};

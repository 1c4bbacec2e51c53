/* leasectl recover: repairs the loss of either database from the other one, by calling the single commands. */
#include "common/rfc3339.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/recover/recover.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

static const struct argument_option options[] = {
    {"plan", 0, NULL, "show what it would do next, and change nothing"},
    {"backup-from", 0, "TIME", "the application's database is from this time, and the coordinator knows no more"},
    {"intact", 0, NULL, "the application's database has lost nothing"},
    {"confirm-sent", 0, NULL, "book the undecided transfers that the coordinator remembers as sent"},
    WORD_WHO("recorded in the journal"),
    {0},
};

static void print_line(struct recover *recover, const char *lead, const char *format, va_list values) {
    char *text = NULL;
    if (vasprintf(&text, format, values) < 0)
        memory_or_exit(NULL);
    cli_note(recover->cli, "%s%s", lead, text);
    free(text);
}

bool recover_step(struct recover *recover, const char *format, ...) {
    va_list values;
    va_start(values, format);
    print_line(recover, recover_is_plan(recover) ? "would: " : "step: ", format, values);
    va_end(values);
    recover->is_waiting |= recover_is_plan(recover);
    return !recover_is_plan(recover);
}

void recover_ask(struct recover *recover, const char *format, ...) {
    va_list values;
    va_start(values, format);
    print_line(recover, "to do: ", format, values);
    va_end(values);
    recover->is_waiting = true;
}

void recover_sign(const struct recover *recover, struct call *call) {
    call_add_option(call, "actor", recover->actor);
    call_add_option(call, "reason", recover->reason);
}

enum cli_exit recover_try(struct recover *recover, struct call *call, const char *argument) {
    if (!call_open(call, recover->cli, argument, &recover->error))
        return cli_fail_usage(&call->cli, &recover->error);
    enum cli_exit code = call->command->run(&call->cli);
    fflush(call->cli.out);
    return code;
}

enum cli_exit recover_call(struct recover *recover, struct call *call, const char *argument) {
    enum cli_exit code = recover_try(recover, call, argument);
    if (code != CLI_YES)
        cli_fail(recover->cli, code, "then repeat this command", "%s: %s", call->command->name,
                 call->failure.size > 0 ? buf_text(&call->failure) : call->output);
    call_release(call);
    return code;
}

bool recover_query(struct recover *recover, const char *query, const char *const *parameters,
                   struct db_result **ret_rows) {
    return setup_query(recover->coordinator, cli_query(query), parameters, ret_rows, &recover->error);
}

enum cli_exit recover_fail(struct recover *recover) {
    return app_db_is_usable(recover->db) ? cli_fail_with(recover->cli, &recover->error)
                                         : app_db_fail(recover->cli, &recover->error);
}

static bool read_arguments(struct recover *recover) {
    const struct arguments *arguments = &recover->cli->arguments;
    const char *backup = arguments_text(arguments, "backup-from");
    struct error *error = &recover->error;
    if (backup != NULL && arguments_has(arguments, "intact"))
        return error_set(error, ERROR_REJECT, "usage", "give either --backup-from or --intact");
    if (backup != NULL && rfc3339_parse(backup, strlen(backup), &recover->backup_us) != RFC3339_OK)
        return error_set(error, ERROR_REJECT, "usage", "write --backup-from like 2026-07-01T03:00:00+09:00");
    return arguments_has(arguments, "plan") ||
           (word_check_who(arguments, error) && word_read_who(arguments, &recover->actor, &recover->reason, error));
}

/* Money must not leave before the lost holds and account changes are back, so a repair always ends the run. */
static void ask_for_lost_writes(struct recover *recover) {
    if (setup_file_find(&recover->file, SETUP_FILES) != NULL)
        recover_ask(recover, "if the application's database was restored, bring back the files that are in use again: "
                             "'manage.py restore_files', or in Spring --leasehold.files.command=restore");
    recover_ask(
        recover,
        "start the application, its workers and its forwarder. If its database was restored, enter the "
        "lost writes again: sales and rates with their original times, accounts and holds. Book a lost correction "
        "now only if you know that the oldest lost period had taken it; a period that lacks one will name the "
        "payee. A job whose periods were lost fails until you have repeated this command");
}

static enum cli_exit run_stages(struct recover *recover) {
    enum cli_exit code = recover_coordinator(recover);
    if (code == CLI_YES && !recover->is_waiting)
        code = recover_application(recover);
    if (code == CLI_YES && (recover->has_repaired || !recover->is_waiting))
        code = recover_payments(recover);
    if (code != CLI_YES)
        return code;
    if (recover->has_repaired && !recover_is_plan(recover))
        ask_for_lost_writes(recover);
    if (!recover->is_waiting) {
        cli_note(recover->cli, "done: the two databases agree. Book any lost corrections that are left. Once the "
                               "workers are idle, record each return on the bank's statement that 'leasectl books "
                               "payments' lacks. Payees may still be unpaid, so read 'leasectl stuck' now, and after "
                               "each job's next call");
        return CLI_YES;
    }
    if (!recover_is_plan(recover))
        cli_note(recover->cli, "not done yet: repeat this command after that");
    return CLI_NO;
}

static enum cli_exit run(struct cli *cli) {
    struct recover recover = {.cli = cli};
    enum cli_exit code;
    if (!read_arguments(&recover))
        return cli_fail_usage(cli, &recover.error);
    if (cli->options.app_database == NULL)
        return app_db_fail_unnamed(cli);
    const char *path = setup_file_path(cli);
    if ((path != NULL && !setup_file_read(path, &recover.file, &recover.error)) ||
        !cli_connect(cli, 0, CLI_UNBOUNDED, &recover.coordinator, &recover.error))
        code = cli_fail_with(cli, &recover.error);
    else if (!app_db_open(cli->options.app_database, CLI_UNBOUNDED, &recover.db, &recover.error))
        code = app_db_fail(cli, &recover.error);
    else
        code = run_stages(&recover);
    app_db_free(recover.db);
    db_free(recover.coordinator);
    setup_file_release(&recover.file);
    return code;
}

const struct cli_command command_recover = {
    .name = "recover",
    .usage = "[FILE] --actor NAME --reason TEXT | [FILE] --plan",
    .summary = "repair a restore of either database, or a new installation",
    .help = "Stop the application, restore, and repeat this command until it says that it is done. FILE is the\n"
            "application's set-up file. Each run finds which database is behind, takes every step that is safe, and\n"
            "prints what only you can do. It can be interrupted, and changes nothing if nothing was lost. Without\n"
            "FILE, it takes what is installed, which is not enough for a new installation or after an upgrade.\n"
            "\n"
            "A run that repairs a loss leaves the transfers paused, so that you can enter the application's lost\n"
            "writes. The next run starts the lost periods over, and resumes the transfers.\n"
            "\n"
            "If the coordinator has lost its own copy, the command asks for --intact or --backup-from. Also give\n"
            "--backup-from after you have restored a whole machine with its Kafka, because nothing shows that.\n"
            "\n"
            "Connect to --app-database as the tables' owner, and to --database with the login of 'leasectl migrate'.\n"
            "Exit code 1: it is not done yet.\n",
    .examples = "$ leasectl recover leasehold.ini --actor ann --reason 'restored the backup of 1 July'\n"
                "  repairs what it can, and says what is next\n",
    .options = options,
    .words_most = 1,
    .run = run,
};

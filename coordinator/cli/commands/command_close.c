/* leasectl close: tells a job that it no longer owes a period. R__decide_close.sql decides. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"

static const struct argument_option options[] = {
    {"paid-elsewhere", 0, NULL, "the period was paid by hand or by other code"},
    {"before-paying", 0, NULL, "you will pay the period by other means if this command succeeds"},
    {"abandoned", 0, NULL, "the period will not be paid"},
    WORD_WHO("recorded in the journal"),
    WORD_WAIT,
    {0},
};

static bool compose_close(struct compose *compose, const struct arguments *arguments, const void *context,
                          struct error *error) {
    (void)context;
    bool is_paid = arguments_has(arguments, "paid-elsewhere"), will_pay = arguments_has(arguments, "before-paying");
    const char *why = will_pay ? "\"before_paying\"" : is_paid ? "\"paid_elsewhere\"" : "\"abandoned\"";
    if (is_paid + will_pay + arguments_has(arguments, "abandoned") != 1)
        return error_set(error, ERROR_REJECT, "usage",
                         "the job will never pay a closed period, so confirm why with either --paid-elsewhere or "
                         "--abandoned, or use --before-paying");
    return word_compose_who(compose, arguments, NULL, error) && document_set_json(compose->data, "close", why, error);
}

static enum cli_exit run(struct cli *cli) {
    bool will_pay = arguments_has(&cli->arguments, "before-paying");
    if (will_pay) /* a refusal must leave a running attempt its pin, and a success has met none */
        cli->options.app_database = NULL;
    enum cli_exit code = word_send_command(cli, LEASE_COMMAND_CANCEL, compose_close, NULL);
    if (will_pay && code == CLI_NO)
        cli_note(cli, "do not pay the period: it was not closed. `final` means that the job has begun it, or that "
                      "somebody has closed it already. `unknown` means that no job has reported this name");
    return code;
}

const struct cli_command command_close = {
    .name = "close",
    .usage = "KIND/JOB/PERIOD --paid-elsewhere|--before-paying|--abandoned --actor NAME --reason TEXT",
    .summary = "tell a job that it no longer owes a period",
    .help = "The job skips the period for good, and goes on with the later ones. The period need not have begun. If\n"
            "it has, its attempt is cancelled and the output so far stays. Only 'leasectl start-over' reopens it.\n"
            "With --app-database, a running attempt's pin there is revoked first. Needs write access to the kind's\n"
            "topic.\n"
            "\n"
            "--before-paying succeeds only once, and only for a period that a known job has not begun. The period\n"
            "then counts as paid elsewhere.\n"
            "\n"
            "Exit code 1: the period has finished (`final`), or the name is no period of a job, or not one that its\n"
            "calendar would spell (`unknown`).\n",
    .examples = "$ leasectl close settlement/royalties/2026-06 --paid-elsewhere --actor ann --reason 'the old job'\n"
                "  keeps the job from paying June again\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

/* leasectl resolve: an operator's word about work that nobody holds under a grant. */
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/word_send.h"

static const struct argument_option options[] = {
    {"done", 0, NULL, "the work was done: finish the lease permanently"},
    {"not-done", 0, NULL, "the work was not done: make it available again now"},
    {"extend", 0, "DURATION", "give the holder this much time; then the lease expires"},
    {"fence", 0, "N", "the fence that 'leasectl cases' showed"},
    {"unfenced", 0, NULL, "the case has no fence"},
    WORD_WHO("the evidence for the decision"),
    WORD_WAIT,
    {0},
};

static const struct {
    const char *option, *verdict;
} verdicts[] = {{"done", "done"}, {"not-done", "not_done"}, {"extend", "extend"}};
enum { VERDICTS = sizeof verdicts / sizeof verdicts[0] };

static const char *read_verdict(const struct arguments *arguments, struct error *error) {
    const char *verdict = NULL;
    for (size_t i = 0; i < VERDICTS; i++)
        if (arguments_has(arguments, verdicts[i].option)) {
            if (verdict != NULL) {
                error_set(error, ERROR_REJECT, "usage", "give only one of --done, --not-done and --extend");
                return NULL;
            }
            verdict = verdicts[i].verdict;
        }
    if (verdict == NULL)
        error_set(error, ERROR_REJECT, "usage", "one of --done, --not-done or --extend DURATION is required");
    return verdict;
}

static bool read_fence(const struct arguments *arguments, int64_t *ret_fence, struct error *error) {
    *ret_fence = WORD_UNFENCED;
    if (arguments_has(arguments, "fence") == arguments_has(arguments, "unfenced"))
        return error_set(error, ERROR_REJECT, "usage",
                         "give either --fence N or --unfenced, as 'leasectl cases' shows it");
    return arguments_has(arguments, "unfenced") || word_read_fence(arguments, ret_fence, error);
}

static enum cli_exit run(struct cli *cli) {
    struct error error;
    struct word word = {.verdict = read_verdict(&cli->arguments, &error)};
    if (word.verdict == NULL || !read_fence(&cli->arguments, &word.fence, &error) ||
        !word_read_ttl(&cli->arguments, "extend", &word.ttl_ms, &error))
        return cli_fail_usage(cli, &error);
    return word_send(cli, &word);
}

const struct cli_command command_resolve = {
    .name = "resolve",
    .usage = "KIND/ID --done|--not-done|--extend DURATION --fence N|--unfenced --actor NAME --reason TEXT",
    .summary = "record an operator's decision on a case",
    .help =
        "Sends your decision on a case from 'leasectl cases'. The coordinator applies it only if the lease\n"
        "still has the fence that you give. The journal and the result record the actor and the reason.\n"
        "\n"
        "Outcomes: `finished`: the work was done. `released`: it was not, and no attempt is used. `renewed`:\n"
        "extended. `stale`: the fence has changed. `held`: the lease is live; use 'leasectl release'. Exit\n"
        "code 1 if refused. Needs write access to the kind's topic.\n",
    .examples =
        "$ leasectl resolve cleanup/file-17 --done --fence 4711 --actor ann --reason 'gone from the disk, quota settled by hand'\n"
        "  marks the item finished\n"
        "$ leasectl resolve cleanup/file-18 --not-done --unfenced --actor ann --reason 'host-3 was switched off before'\n"
        "  returns the item to the pool\n"
        "$ leasectl resolve cleanup/file-19 --extend 30m --fence 4712 --actor ann --reason 'host-4 is still at it'\n"
        "  gives host-4 half an hour before the item is retried\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

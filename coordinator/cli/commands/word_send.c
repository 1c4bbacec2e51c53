/* See word_send.h. */
#include "coordinator/cli/commands/word_send.h"

#include "coordinator/cli/commands/send.h"
#include "coordinator/cli/guard/pins.h"
#include "coordinator/cli/listing.h"

#include <string.h>

static bool set_number(struct document *data, const char *name, int64_t number, struct error *error) {
    return document_set_number(data, name, number) ||
           error_set(error, ERROR_REJECT, "usage", "%s is not a number", name);
}

static bool compose_word(struct compose *compose, const struct arguments *arguments, const void *context,
                         struct error *error) {
    const struct word *word = context;
    return word_compose_who(compose, arguments, NULL, error) &&
           document_set_text(compose->data, "verdict", word->verdict) &&
           (word->fence == WORD_UNFENCED ? document_set_json(compose->data, "fence", "null", error)
                                         : set_number(compose->data, "fence", word->fence, error)) &&
           (word->ttl_ms == 0 || set_number(compose->data, "ttl_ms", word->ttl_ms, error));
}

enum cli_exit word_send(struct cli *cli, const struct word *word) {
    return word_send_command(cli, LEASE_COMMAND_RESOLVE, compose_word, word);
}

enum cli_exit word_send_command(struct cli *cli, enum lease_command command, word_compose_fn *fill,
                                const void *context) {
    char kind[LISTING_NAME_SIZE], type[LISTING_NAME_SIZE + 16];
    struct compose compose = {.type = type};
    struct error error;
    int64_t wait_ms;
    if (!listing_split_lease(cli->arguments.words[0], kind, &compose.subject, &error) ||
        !word_read_wait(&cli->arguments, &wait_ms, &error) || !compose_begin(&compose, NULL, &error) ||
        !fill(&compose, &cli->arguments, context, &error)) {
        compose_release(&compose);
        return cli_fail_usage(cli, &error);
    }
    snprintf(type, sizeof type, "%s.%s", kind, lease_command_name(command));
    struct pins_revoker revoker = {.cli = cli};
    const struct word *word = fill == compose_word ? context : NULL;
    if (command == LEASE_COMMAND_CANCEL || (word != NULL && strcmp(word->verdict, "release") == 0))
        pins_revoke(&revoker, kind, compose.subject, word != NULL ? word->fence : 0);
    bool had_holder = false;
    enum cli_exit code = send_composed(cli, &compose, wait_ms, false, &had_holder);
    revoker.holders = command == LEASE_COMMAND_CANCEL && code == CLI_YES && had_holder;
    return pins_end_revoking(&revoker, code);
}

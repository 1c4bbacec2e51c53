/* See call.h. */
#include "coordinator/cli/call.h"

#include <assert.h>
#include <stdlib.h>

static void add_word(struct call *call, struct buf *word) {
    assert(call->count < ARGUMENTS_OPTIONS_MAX);
    call->words[call->count++] = buf_take(word, NULL);
}

void call_add_option(struct call *call, const char *name, const char *value) {
    struct buf word = BUF_INIT;
    buf_append_text(&word, "--");
    for (; *name != '\0'; name++)
        buf_append_byte(&word, (char)(*name == '_' ? '-' : *name));
    if (value != NULL)
        buf_appendf(&word, "=%s", value);
    add_word(call, &word);
}

bool call_open(struct call *call, const struct cli *cli, const char *argument, struct error *error) {
    struct buf word = BUF_INIT;
    if (argument != NULL) {
        call_add_option(call, "", NULL);
        buf_append_text(&word, argument);
        add_word(call, &word);
    }
    call->cli = *cli;
    call->cli.command = call->command;
    call->cli.failure = &call->failure;
    call->cli.out = memory_or_exit(open_memstream(&call->output, &call->output_size));
    call->cli.err = call->is_quiet ? memory_or_exit(fopen("/dev/null", "we")) : cli->err;
    return arguments_parse(&call->cli.arguments, call->count, call->words, call->command->options, cli_common_options,
                           error);
}

void call_release(struct call *call) {
    if (call->cli.out != NULL)
        fclose(call->cli.out);
    if (call->is_quiet && call->cli.err != NULL)
        fclose(call->cli.err);
    while (call->count > 0)
        free(call->words[--call->count]);
    free(call->output);
    buf_release(&call->failure);
}

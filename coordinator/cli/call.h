/* A command that another one runs, with its own arguments and the caller's settings. */
#ifndef LEASE_CLI_CALL_H
#define LEASE_CLI_CALL_H

#include "coordinator/cli/cli.h"

/* Starts as zero, but for the command. */
struct call {
    const struct cli_command *command;
    bool is_quiet; /* its notes are dropped */
    char *words[ARGUMENTS_OPTIONS_MAX];
    int count;
    struct cli cli;
    struct buf failure; /* its message and advice */
    char *output;       /* what it has printed, once cli.out is flushed */
    size_t output_size;
};

/* Adds --NAME=VALUE, or with NULL --NAME. Underscores in the name become dashes. */
void call_add_option(struct call *call, const char *name, const char *value);
/* Adds the argument, which may be NULL. After that, the call's `cli` is that of the command. */
bool call_open(struct call *call, const struct cli *cli, const char *argument, struct error *error) MUST_USE;
void call_release(struct call *call);

#endif

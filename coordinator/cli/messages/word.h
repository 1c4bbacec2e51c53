/* An operator's word: who says it, why, and which lease he saw. It goes as the command <kind>.resolve, as every command goes: the coordinator
 * compares the fence in the statement that decides, answers, and keeps who and why in the journal, whatever the answer.
 *
 * For acts on leases: resolve, release, extend. hold and the acts on dead letters only take who and why from here. */
#ifndef LEASE_CLI_WORD_H
#define LEASE_CLI_WORD_H

#include "common/lease.h"
#include "coordinator/cli/cli.h"
#include "coordinator/compose/compose.h"

#include <stdint.h>

/* Rows of a command's table of options; `how` says what the reason is to tell. */
#define WORD_WHO(how)                                                                                                  \
    {"actor", 0, "NAME", "the operator's name; required"}, {"reason", 0, "TEXT", how "; required"}
#define WORD_UNSEEN_ADVICE                                                                                             \
    "A late change, a doubt or a difference must be read first: run 'leasectl stuck', and then the dismiss command "   \
    "that it prints, with its --seen"
#define WORD_WAIT {"wait", 'w', "SECONDS", "how long to wait for a result (10)"}

/* Borrowed from the arguments; a usage error unless both are given. */
bool word_read_who(const struct arguments *arguments, const char **ret_actor, const char **ret_reason, struct error *error) MUST_USE;
/* For many commands, each of which the coordinator would refuse otherwise. */
bool word_check_who(const struct arguments *arguments, struct error *error) MUST_USE;
/* How long to wait for an answer: --wait, or 10 s. */
bool word_read_wait(const struct arguments *arguments, int64_t *ret_ms, struct error *error) MUST_USE;

/* Adds --actor and --reason; ignores the context. */
typedef bool word_compose_fn(struct compose *compose, const struct arguments *arguments, const void *context, struct error *error);
word_compose_fn word_compose_who;

/* --fence N, required. */
bool word_read_fence(const struct arguments *arguments, int64_t *ret_fence, struct error *error) MUST_USE;
/* An option with a duration of up to a day; 0 where it is not given. */
bool word_read_ttl(const struct arguments *arguments, const char *name, int64_t *ret_ms, struct error *error) MUST_USE;

#endif

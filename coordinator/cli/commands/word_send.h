/* Sends an operator's command about the lease that the first argument names. */
#ifndef LEASE_CLI_WORD_SEND_H
#define LEASE_CLI_WORD_SEND_H

#include "coordinator/cli/messages/word.h"

#define WORD_UNFENCED 0 /* the lease had no fence */

struct word {
    const char *verdict; /* as schemas/command.resolve.json has them */
    int64_t fence;       /* as the operator saw it, or WORD_UNFENCED */
    int64_t ttl_ms;      /* of an extension; else 0 */
};

/* Says it about the lease that the command's first word names, KIND/ID, and prints the answer. CLI_NO for a refusal. */
enum cli_exit word_send(struct cli *cli, const struct word *word);

/* Any other command about that lease, likewise; `fill` adds the members of its data. */
enum cli_exit word_send_command(struct cli *cli, enum lease_command command, word_compose_fn *fill,
                                const void *context);

#endif

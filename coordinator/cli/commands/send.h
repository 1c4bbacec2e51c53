/* A command that another command of leasectl has composed, sent as `leasectl send` sends one, and its answer. */
#ifndef LEASE_CLI_SEND_H
#define LEASE_CLI_SEND_H

#include "coordinator/cli/cli.h"
#include "coordinator/compose/compose.h"

/* type, subject and data of `compose`, which is released; id and source are made here. Waits wait_ms for the answer and prints it:
 * CLI_NO for a refusal. With awaits_grant a start that has to wait in line is followed until it is granted or refused; CLI_TEMPORARY if its time there is
 * over before, or somebody interrupts. ret_had_holder, unless NULL, is set to whether the answer names a holder. */
enum cli_exit send_composed(struct cli *cli, const struct compose *compose, int64_t wait_ms, bool awaits_grant, bool *ret_had_holder);

#endif

/* How `guard add --query` reports the tables that the query reads and that it has left open, on every server. */
#ifndef LEASE_CLI_OPEN_READS_H
#define LEASE_CLI_OPEN_READS_H

#include "coordinator/cli/cli.h"

struct open_reads {
    struct cli *cli;
    size_t count;
};

/* Takes any row of the protection's list, and names its table on standard error if the row is about an open read. */
void open_reads_note(struct open_reads *open, const char *table, const char *detail);

/* If there was any, it prints the loss and the remedy, and with --strict returns CLI_NO. */
enum cli_exit open_reads_conclude(const struct open_reads *open);

#endif

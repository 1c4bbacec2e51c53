/* See open_reads.h. */
#include "coordinator/cli/guard/open_reads.h"

#include <string.h>

#define LOSS "the guard leaves %zu of the query's tables open, so a run could read values that change under it"
#define REMEDY                                                                                                         \
    "to link a table by its columns, add --child 'TABLE(COLUMN)' or --reference 'TABLE(COLUMN)=TABLE(COLUMN)'"

void open_reads_note(struct open_reads *open, const char *table, const char *detail) {
    static const char finding[] = "the query reads "; /* as in lease.unguarded_reads and unguarded_reads.sql */
    if (strncmp(detail, finding, strlen(finding)) != 0)
        return;
    cli_note(open->cli, "%s is left open: %s", table, detail);
    open->count++;
}

enum cli_exit open_reads_conclude(const struct open_reads *open) {
    if (open->count == 0)
        return CLI_YES;
    if (arguments_has(&open->cli->arguments, "strict"))
        return cli_fail(open->cli, CLI_NO, REMEDY, LOSS, open->count);
    cli_note(open->cli, "warning: " LOSS "; " REMEDY, open->count);
    return CLI_YES;
}

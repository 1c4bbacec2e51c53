/* See cli_query.h. */
#include "coordinator/cli/cli_query.h"

#include "coordinator/report/embedded.h"

#include <stdio.h>
#include <string.h>

const char *cli_query(const char *name) {
    const char *slash = strrchr(name, '/');
    const char *file = slash != NULL ? slash + 1 : name;
    char path[128];
    snprintf(path, sizeof path, "%.*squeries/%s", (int)(file - name), name, file);
    return embedded_find_query(embedded_cli_queries, embedded_cli_queries_count, path);
}

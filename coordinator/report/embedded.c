/* Looks up what the build put in; see embedded.h. */
#include "coordinator/report/embedded.h"

#include <assert.h>
#include <stdbool.h>
#include <string.h>

const char *embedded_find_query(const struct embedded_file *files, size_t count, const char *name) {
    size_t size = strlen(name);
    for (size_t i = 0; i < count; i++)
        if (strncmp(files[i].name, name, size) == 0 && strcmp(files[i].name + size, ".sql") == 0)
            return files[i].text;
    assert(false && "no such query");
    return "";
}

const char *embedded_query(const char *name) {
    return embedded_find_query(embedded_queries, embedded_queries_count, name);
}

/* A line for each item; see item_spool.h. Tabs separate its parts, since a name has no control characters. */
#include "coordinator/cli/items/item_spool.h"

#include "common/buf.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

static bool fail(struct error *error) {
    return error_set(error, ERROR_FATAL, "spool", "cannot keep the items in a temporary file (see TMPDIR): %s",
                     strerror(errno));
}

static FILE *open_unnamed(void) {
    const char *folder = getenv("TMPDIR");
    struct buf path = BUF_INIT;
    buf_appendf(&path, "%s/leasectl-XXXXXX", folder != NULL && *folder != '\0' ? folder : P_tmpdir);
    int descriptor = mkstemp(path.data);
    if (descriptor >= 0)
        unlink(path.data);
    else /* as in a container without a writable folder */
        descriptor = memfd_create("items", MFD_CLOEXEC);
    buf_release(&path);
    return descriptor >= 0 ? memory_or_exit(fdopen(descriptor, "w+")) : NULL;
}

bool item_spool_add(struct item_spool *spool, const struct item *item, struct error *error) {
    if (spool->file == NULL)
        spool->file = open_unnamed();
    return (spool->file != NULL && fprintf(spool->file, "%zu\t%s\t%s\n", item->line, item->name, item->payload) > 0) ||
           fail(error);
}

bool item_spool_replay(struct item_spool *spool, item_fn *take, void *context, struct error *error) {
    if (spool->file == NULL)
        return true;
    char *line = NULL;
    size_t capacity = 0;
    bool is_ok = fseek(spool->file, 0, SEEK_SET) == 0 || fail(error);
    while (is_ok && getline(&line, &capacity, spool->file) > 0 && !ferror(spool->file)) {
        char *rest = line;
        struct item item = {.line = strtoul(strsep(&rest, "\t"), NULL, 10)};
        item.name = strsep(&rest, "\t");
        item.payload = strsep(&rest, "\n");
        is_ok = take(context, &item, error);
    }
    free(line);
    return is_ok && (!ferror(spool->file) || fail(error));
}

void item_spool_release(struct item_spool *spool) {
    if (spool->file != NULL)
        fclose(spool->file);
    spool->file = NULL;
}

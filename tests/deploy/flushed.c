/* Preloaded into a broker: appends "<size> <path>" to $LEASE_TEST_FLUSHED for each file that it has flushed. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int fd) {
    char link[32], path[PATH_MAX] = "", line[PATH_MAX + 32];
    struct stat before;
    const char *record = getenv("LEASE_TEST_FLUSHED");
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (record == NULL || fstat(fd, &before) != 0 || readlink(link, path, sizeof path - 1) < 0 ||
        syscall(SYS_fsync, fd) != 0)
        return -1;
    int size = snprintf(line, sizeof line, "%lld %s\n", (long long)before.st_size, path);
    int out = open(record, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (out < 0 || write(out, line, (size_t)size) != size)
        abort();
    return close(out);
}

int fdatasync(int fildes) {
    return fsync(fildes);
}

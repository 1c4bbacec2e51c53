/* See descendants.h. */
#include "coordinator/cli/run/descendants.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    BLOCK_BYTES = 4096,
    STAT_BYTES = 256, /* reaches past the parent's pid */
    DEPTH_MAX = 1024, /* ends a walk that reused pids have turned into a circle */
    PID_DIGITS_MAX = 10,
};

struct processes {
    int folder;
    ssize_t size, next;
    alignas(struct dirent64) char entries[BLOCK_BYTES];
};

/* 0 after the last. */
static pid_t next_process(struct processes *all) {
    for (;;) {
        if (all->next >= all->size) {
            all->next = 0;
            all->size = getdents64(all->folder, all->entries, sizeof all->entries);
        }
        if (all->size <= 0)
            return 0;
        const struct dirent64 *entry = (const void *)(all->entries + all->next);
        all->next += entry->d_reclen;
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid > 0)
            return pid;
    }
}

static int open_file(const struct processes *all, pid_t pid, const char *name) {
    char path[PID_DIGITS_MAX + sizeof "/environ"];
    char *start = path + PID_DIGITS_MAX;
    *start = '/';
    memcpy(start + 1, name, strlen(name) + 1);
    for (; pid > 0; pid /= 10)
        *--start = (char)('0' + pid % 10);
    return openat(all->folder, start, O_RDONLY | O_CLOEXEC);
}

/* 0 if the process is gone. The line is "pid (name) state parent ...", and the name may contain anything. */
static pid_t parent_of(const struct processes *all, pid_t pid) {
    char line[STAT_BYTES + sizeof ") S "] = "";
    int file = open_file(all, pid, "stat");
    if (file < 0)
        return 0;
    const char *end = read(file, line, STAT_BYTES) > 0 ? strrchr(line, ')') : NULL;
    close(file);
    return end != NULL ? (pid_t)strtol(end + strlen(") S "), NULL, 10) : 0;
}

static bool is_descendant(const struct processes *all, pid_t pid) {
    pid_t self = getpid();
    for (int depth = 0; depth < DEPTH_MAX && pid > 1; depth++) {
        pid = parent_of(all, pid);
        if (pid == self)
            return true;
    }
    return false;
}

void descendants_signal(pid_t group, int number) {
    if (group > 0)
        kill(-group, number);
    struct processes all = {.folder = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (all.folder < 0)
        return;
    for (pid_t pid; (pid = next_process(&all)) > 0;)
        if (is_descendant(&all, pid) && getpgid(pid) != group)
            kill(pid, number);
    close(all.folder);
}

static bool has_variable(const struct processes *all, pid_t pid, const char *variable) {
    int file = open_file(all, pid, "environ");
    if (file < 0)
        return false;
    char block[BLOCK_BYTES];
    const char *expected = variable; /* NULL in an entry that differs */
    bool is_found = false;
    for (ssize_t size; !is_found && (size = read(file, block, sizeof block)) > 0;)
        for (ssize_t i = 0; i < size && !is_found; i++) {
            bool is_same = expected != NULL && *expected == block[i];
            is_found = is_same && block[i] == '\0';
            if (block[i] == '\0')
                expected = variable;
            else
                expected = is_same ? expected + 1 : NULL;
        }
    close(file);
    return is_found;
}

bool descendants_kill_marked(const char *variable) {
    struct processes all = {.folder = open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (all.folder < 0)
        return false;
    bool has_killed = false;
    for (pid_t pid; (pid = next_process(&all)) > 0;)
        if (has_variable(&all, pid, variable) && kill(pid, SIGKILL) == 0)
            has_killed = true;
    close(all.folder);
    return has_killed;
}

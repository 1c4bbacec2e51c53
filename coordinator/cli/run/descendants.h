/* Finds a command's processes in /proc, whatever their process group or session. Nothing here allocates, locks or uses
 * stdio, so a fork of a threaded process may call it. A process that forks during a call may be missed: call again. */
#ifndef LEASE_CLI_DESCENDANTS_H
#define LEASE_CLI_DESCENDANTS_H

#include <stdbool.h>
#include <sys/types.h>

/* Signals the process group, and once each of the caller's descendants outside it. The caller must be a subreaper, or
 * orphans are missed. A group of 0 is left out. */
void descendants_signal(pid_t group, int number);

/* For descendants that have lost their subreaper: sends SIGKILL to each process that began with this "NAME=value" in
 * its environment. False if there was none. */
bool descendants_kill_marked(const char *variable);

#endif

/* A job's page: its grid of periods, what is running or needs an operator, plots of its figures, and its latest
 * periods. */
#ifndef LEASE_CONSOLE_JOB_H
#define LEASE_CONSOLE_JOB_H

#include "coordinator/console/console_private.h"

/* Whether a job has this name, and no lease has. */
bool job_has_name(struct console *console, const char *kind, const char *name);

/* Appends to the reply's body, and sets its status. `before`: the table ends before that period. `recent`: the grid has
 * so many periods besides the open ones. Both may be NULL. */
void job_append_page(struct console *console, const char *kind, const char *job, const char *before, const char *recent,
                     struct http_reply *reply);

#endif

/* The problems that only an outbox's own database can show, with their remedies. */
#ifndef LEASE_CLI_OUTBOX_PROBLEMS_H
#define LEASE_CLI_OUTBOX_PROBLEMS_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/report/choices.h"

/* As a query of coordinator/report/problems.h returns it. */
struct app_problem {
    const char *problem, *subject, *cause, *command;
    struct choice choices[4]; /* ends with a command of NULL */
};
typedef void outbox_problem_fn(void *context, const struct app_problem *problem);

/* Reports what `leasectl stuck` lists. A database without an outbox has no problem. */
bool outbox_problems_find(struct app_db *db, outbox_problem_fn *report, void *context, struct error *error) MUST_USE;

#endif

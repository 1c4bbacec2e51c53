/* What the jobs of an application have declared, from the plans in its table leasehold_job. */
#ifndef LEASE_CLI_APP_PLANS_H
#define LEASE_CLI_APP_PLANS_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/compose/document.h"

struct app_plan {
    char *job; /* KIND/JOB */
    char *period;
    struct document *declared; /* the plan of the period that the job worked on last */
};

struct app_plans {
    struct app_plan *all;
    size_t count;
};

/* None without the table. Release them in either case. */
bool app_plans_read(struct app_db *db, struct app_plans *ret_plans, struct error *error) MUST_USE;
void app_plans_release(struct app_plans *plans);

/* Appends the table of an entry of a plan's output, as its job has written it. Returns false if the entry's rows
 * belong to those of an earlier entry. tests/clients/rules/outputs.txt has the entries. */
bool app_plans_append_table(const char *entry, struct buf *table);
/* Appends a name without its schema and quotes, in small letters. */
void app_plans_append_bare(const char *name, struct buf *bare);
/* Appends the bare names of all output tables, as ",a,b,". A login that cannot read the plans gets ",". */
void app_plans_append_outputs(struct app_db *db, struct buf *tables);

#endif

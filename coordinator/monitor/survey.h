/* survey: a thread that asks the database, at a pace of its own, for what only it knows and /metrics shows: what waits to be published, who waits
 * for what, operators' cases, how many leases there are, and what holds back vacuum.
 *
 * No scrape waits for the database. Of all coordinators one asks, that which has an advisory lock; the others show nothing of it, so that sums over processes
 * are right. What is not known (the database is away, or too slow to tell it) is not shown either, while the rest is; and of each part there is when it was last told.
 *
 * The queries are the views lease.watched_state and lease.watched_leases, whose rows name their metrics. Adding one: a row there and one in survey.c.
 * It only reads, and an answer that is wrong misleads nobody but people: so it asks for no admission. */
#ifndef LEASE_SURVEY_H
#define LEASE_SURVEY_H

#include "common/buf.h"
#include "common/log.h"
#include "common/metrics.h"

struct survey;

struct survey_options {
    const char *database; /* libpq conninfo; borrowed, as the name */
    const char *application_name, *instance;
    int interval_ms; /* between two questions */
    struct log *log;
};

struct survey *survey_new(const struct survey_options *options); /* starts the thread */
void survey_free(struct survey *survey);                         /* NULL allowed */

/* Appends what is known, as Prometheus reads it. Any thread; waits for nobody. */
void survey_render(struct survey *survey, struct buf *out);

#endif

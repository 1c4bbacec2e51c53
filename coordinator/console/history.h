/* The timeline of one lease as a state diagram: who had it when, where it lapsed, and who was refused. */
#ifndef LEASE_CONSOLE_HISTORY_H
#define LEASE_CONSOLE_HISTORY_H

#include "coordinator/console/rows.h"

/* For rows of report_timeline: a strip that is true to time, then the rows with a lane for each holder, the newest on top. */
rows_draw_fn history_draw;
rows_draw_fn history_draw_of_period; /* without the lease's state and attempt, which are not the period's */

#endif

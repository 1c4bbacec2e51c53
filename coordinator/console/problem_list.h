/* Rows of report_stuck, grouped by type. An entry shows its cause, and its choices on demand. */
#ifndef LEASE_CONSOLE_PROBLEM_LIST_H
#define LEASE_CONSOLE_PROBLEM_LIST_H

#include "coordinator/console/rows.h"

enum { PROBLEM_LIST_ROWS = 400 }; /* more than six of each type, so that every group is shown */

rows_draw_fn problem_list_draw;        /* with the entries of each group */
rows_draw_fn problem_list_draw_folded; /* a line for each group, which opens */

#endif

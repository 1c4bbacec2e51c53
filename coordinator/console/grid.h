/* A job's periods as a grid that is colored by state. Each cell links to its period. */
#ifndef LEASE_CONSOLE_GRID_H
#define LEASE_CONSOLE_GRID_H

#include "common/buf.h"
#include "coordinator/report/report.h"

/* Rows of report_periods. Days get a block for each year with a line for each month; other names are written out. */
void grid_draw(const struct report_rows *periods, struct buf *page);

#endif

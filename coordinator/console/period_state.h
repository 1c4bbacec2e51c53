/* The state of a period as every page shows it: its name, its mark in the grid, and a sentence. */
#ifndef LEASE_CONSOLE_PERIOD_STATE_H
#define LEASE_CONSOLE_PERIOD_STATE_H

#include "common/buf.h"
#include "coordinator/report/report.h"

struct period_state {
    const char *name;
    const char *mark; /* It tells the state without its color. */
    const char *sentence;
    bool is_settled; /* Nothing more is expected of the period. */
};

enum { PERIOD_STATES = 17 };
extern const struct period_state period_states[PERIOD_STATES];

/* Reads a row of report_periods, as report_read does. A released period's state then also tells of its unpaid
 * transfers. Returns that state. */
const struct period_state *period_state_read(const struct report_rows *periods, size_t row, const char **ret_values);

/* The paragraph with which a page begins. It is about the oldest period that is not settled, or else the last. */
void period_state_append(const struct report_rows *periods, struct buf *page);

#endif

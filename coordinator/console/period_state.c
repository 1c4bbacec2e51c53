/* See period_state.h. */
#include "coordinator/console/period_state.h"

#include "coordinator/console/html.h"
#include "coordinator/console/rows.h"

#include <string.h>

const struct period_state period_states[PERIOD_STATES] = {
    {"finished", "", "has finished.", true},
    {"partly_paid", "−", "was released, but some of its transfers were dropped. Only a retry sends them.", true},
    {"closed", "–", "was closed by an operator. The job does nothing more for it.", true},
    {"running", "▸", "is running.", false},
    {"due", "", "is due, and begins at the job's next call.", false},
    {"awaiting_approval", "…", "waits for its approval. None of its money leaves until then.", false},
    {"sending", "▸", "was released, and some of its transfers are on their way or on hold.", false},
    {"needs_operator", "!", "was released, and some of its transfers wait for an operator.", false},
    {"owed", "!", "is late, and has not finished.", false},
    {"unfinished", "!", "has begun, and has not finished.", false},
    {"late_change", "~", "has ended, but what it had read has changed since.", false},
    {"doubted", "?", "has finished with a doubt. Its release waits until an operator has answered that.", false},
    {"refused", "!", "could not start.", false},
    {"blocked", "×", "is blocked, and needs an operator.", false},
    {"cancelled", "×", "was cancelled, and needs an operator to retry or close it.", false},
    {"failed", "×", "has failed.", false},
    {"open", "", "has not finished yet.", false},
};

const struct period_state *period_state_read(const struct report_rows *periods, size_t row, const char **ret_values) {
    const struct report *report = periods->report;
    report_read(periods, row, ret_values);
    const char **name = &ret_values[rows_column(report, "state")];
    if (strcmp(*name, "sending") == 0 && ret_values[rows_column(report, "needs_operator")] != NULL)
        *name = "needs_operator";
    else if (strcmp(*name, "finished") == 0 && ret_values[rows_column(report, "dropped")] != NULL)
        *name = "partly_paid";
    /* The last one stands for a state that a newer schema has added. */
    const struct period_state *state = period_states;
    while (state < period_states + PERIOD_STATES - 1 && strcmp(state->name, *name) != 0)
        state++;
    return state;
}

void period_state_append(const struct report_rows *periods, struct buf *page) {
    const char *values[OUTPUT_COLUMNS_MAX];
    const struct period_state *state = period_state_read(periods, 0, values);
    for (size_t row = 1; row < periods->count && state->is_settled; row++)
        state = period_state_read(periods, row, values);
    buf_appendf(page, "<p id=\"state\" class=\"is-%s\">", state->name);
    html_append_unbroken(page, values[rows_column(periods->report, "period")]);
    buf_append_byte(page, ' ');
    html_append(page, state->sentence);
    buf_append_text(page, "</p>");
}

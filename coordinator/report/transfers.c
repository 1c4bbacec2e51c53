/* The reports on a release's transfers; see report.h. */
#include "coordinator/report/report.h"

#include <string.h>

static const struct output_column transfer_columns[TRANSFER_COLUMNS] = {
    {"id", "TRANSFER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},   {"payee", "PAYEE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},   {"since", "SINCE", OUTPUT_TIME, OUTPUT_EVERYWHERE},
    {"amount", "AMOUNT", OUTPUT_TEXT, OUTPUT_EVERYWHERE}, {"receipt", "RECEIPT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"detail", "DETAIL", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

static bool check_state(const char *const *parameters, struct error *error) {
    static const char *const states[] = {"unpaid",  "waiting",  "sent",   "refused", "undecided",
                                         "differs", "withheld", "failed", "dropped", NULL};
    for (const char *const *state = states; *state != NULL; state++)
        if (parameters[2] == NULL || strcmp(parameters[2], *state) == 0)
            return true;
    return error_set(
        error, ERROR_REJECT, "state",
        "the state must be unpaid, waiting, sent, refused, undecided, differs, withheld, failed or dropped");
}

const struct report report_transfers = {
    .name = "transfers",
    .summary = "the transfers of a released period",
    .columns = transfer_columns,
    .column_count = TRANSFER_COLUMNS,
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "lease"}, {.name = "state"}},
    .check = check_state,
};

static const struct output_column count_columns[] = {
    {"id", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"period", "PERIOD", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"released", "RELEASED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"waiting", "WAITING", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"sent", "SENT", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"refused", "REFUSED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"undecided", "UNDECIDED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"differs", "DIFFERS", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"withheld", "WITHHELD", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"failed", "FAILED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"dropped", "DROPPED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"purged", "PURGED", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"amount", "TOTAL AMOUNT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

const struct report report_transfer_counts = {
    .name = "transfer_counts",
    .summary = "how the transfers of a release's periods stand",
    .columns = count_columns,
    .column_count = sizeof count_columns / sizeof *count_columns,
    .parameters = {{.name = "kind", .type = REPORT_KIND}, {.name = "job"}},
};

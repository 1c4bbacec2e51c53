/* A report: a query whose columns are the output's columns. leasectl prints them, and the coordinator serves them; both say the same.
 *
 * Adding one: a file in queries/, its columns and its name in reports.c, and a command that shows it. */
#ifndef LEASE_REPORT_REPORT_H
#define LEASE_REPORT_REPORT_H

#include "common/db.h"
#include "common/error.h"
#include "coordinator/report/output.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Rows that one report shows at most; more is a job for SQL on the views. */
enum { REPORT_ROWS_MAX = 100000, REPORT_ROWS = 100, REPORT_PARAMETERS_MAX = 8, REPORT_STEPS_MAX = 500 };

/* What the text of a parameter has to be. */
enum report_type {
    REPORT_TEXT,
    REPORT_MS,      /* milliseconds */
    REPORT_NUMBER,  /* of the journal */
    REPORT_NUMBERS, /* several of them */
    REPORT_MOMENT,  /* a time, or how long ago */
    REPORT_KIND,    /* of leases: who asks for one that is not there is told, and not that it has none */
    REPORT_STATE,
    REPORT_CONDITION,
    REPORT_LETTER_STATE,
    REPORT_COUNT,
    REPORT_TYPES
};
/* "a number of milliseconds, …" */
const char *report_type_form(enum report_type type);
/* The words that it may be, with ", " between; NULL: they are not counted. */
const char *report_type_words(enum report_type type);

struct report_parameter {
    const char *name;
    enum report_type type;
    const char *initial; /* what counts if it is not asked for; NULL: whatever the query makes of that */
};

struct report {
    const char *name;    /* of queries/<name>.sql */
    const char *summary; /* a line */
    const struct output_column *columns;
    size_t column_count;
    struct report_parameter parameters[REPORT_PARAMETERS_MAX]; /* the query's, in order, from the front; behind them comes the limit */
    bool (*check)(const char *const *parameters, struct error *error); /* what holds of them together; NULL: nothing does */
    void (*append_query)(struct buf *sql); /* NULL: the file is the whole query */
    bool is_tail;        /* the query gives the last rows, oldest first: what is too much is in front */
    bool is_made;        /* no query alone tells it: not for report_ask; lag.h */
    bool is_personal;    /* the answer hangs on the session's login: not for a connection that asks for others */
    bool looks_at_everything; /* however many leases there are: whoever asks again and again keeps the answer for a while */
};

extern const struct report report_leases, report_lease, report_timeline, report_line, report_edits, report_cases,
    report_dead_letters;
extern const struct report report_who, report_can_edit, report_stuck, report_lag, report_stats, report_kinds,
    report_jobs, report_workers;
extern const struct report report_periods, report_attempts;
extern const struct report report_transfers, report_transfer_counts; /* transfers.c */
enum { TRANSFER_ID, TRANSFER_PAYEE, TRANSFER_STATE, TRANSFER_SINCE, TRANSFER_AMOUNT, TRANSFER_RECEIPT, TRANSFER_DETAIL, TRANSFER_COLUMNS };
extern const struct report *const reports[]; /* all of them; ends with NULL */
enum {
    STUCK_PROBLEM, STUCK_SUBJECT, STUCK_SINCE, STUCK_AGE, STUCK_DETAIL, STUCK_COMMAND, STUCK_SEVERITY, STUCK_TITLE, STUCK_COUNT,
    STUCK_CAUSE, STUCK_CHOICES, STUCK_CODE, STUCK_COLUMNS
};
/* The columns of report_lease that leasectl show reads or fills in, counted from its end. */
enum { LEASE_PAYLOAD_COLUMN = -12, LEASE_JOB_COLUMN = -10 };
enum { LEASE_EDIT_SUMMARY_COLUMN = -5, LEASE_EDITS_COLUMN, LEASE_RECORD_SUMMARY_COLUMN, LEASE_RECORD_COLUMN };
/* Payload and result of report_lease, which its own query leaves empty. Only for operators, and so not in `reports`. */
extern const struct report report_payload;
/* What a command over a filter acts on. Not in `reports` either. */
extern const struct report report_selection;
enum { SELECTION_LEASE, SELECTION_STATE, SELECTION_BUNDLE, SELECTION_COLUMNS };
/* What leasectl start-over must know of a run. Not in `reports` either. An item has no fences. */
extern const struct report report_start_over_followers; /* one column: a job */
extern const struct report report_start_over;
enum {
    START_OVER_CONDITION, START_OVER_HOLDER, START_OVER_FENCE, START_OVER_JOB, START_OVER_CODE, START_OVER_HAS_PIN,
    START_OVER_HAS_COMMITS, START_OVER_FENCES, START_OVER_COLUMNS
};

struct report_rows {
    const struct report *report;
    struct db_result *result; /* NULL: nothing was asked */
    size_t first, count;      /* the rows to show */
    bool is_cut;              /* there are more than the limit, or than REPORT_BYTES_MAX */
    bool is_borrowed;         /* somebody else keeps and releases the result */
};

/* What is wanted of each row: a console has little memory, and one row may have a document of hundreds of KB. */
enum report_extent {
    REPORT_WHOLE,   /* everything, of all rows up to the limit */
    REPORT_BOUNDED, /* everything, of as many rows as fit into REPORT_BYTES_MAX and the one behind them */
    REPORT_SHORT,   /* for a page: no values that only JSON has, and REPORT_TEXT_SHOWN characters of each text */
};
enum { REPORT_BYTES_MAX = 4 << 20, REPORT_TEXT_SHOWN = 500 };

/* Are these texts, one for each parameter (NULL: not asked for), what the report wants? The error's code is the name of the one that is not. */
bool report_check(const struct report *report, const char *const *parameters, struct error *error) MUST_USE;
/* Checks and asks. Release the rows in either case. */
bool report_ask(struct db *db, const struct report *report, const char *const *parameters, int64_t limit, struct report_rows *ret_rows,
                struct error *error) MUST_USE;
bool report_ask_in(struct db *db, const struct report *report, enum report_extent extent, const char *const *parameters, int64_t limit,
                   struct report_rows *ret_rows, struct error *error) MUST_USE;
/* The texts of row 0 … count - 1, one for each column; borrowed from the rows. */
void report_read(const struct report_rows *rows, size_t row, const char **ret_values);
void report_release(struct report_rows *rows);

#endif

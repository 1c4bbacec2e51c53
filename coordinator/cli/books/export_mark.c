/* See export_mark.h. */
#include "coordinator/cli/books/export_mark.h"

#include "common/clock.h"
#include "coordinator/cli/cli_query.h"

#include <stdlib.h>

enum { POLL_MS = 50, NOTE_AFTER_US = 2000000, WAIT_MAX_S = 30 };

struct marks {
    const char *kind;
    struct buf place;
    int64_t written; /* in the application's database */
    int64_t heard;   /* by the coordinator */
    bool is_forwarded;
};

static void keep_written(void *context, const struct app_row *row) {
    struct marks *marks = context;
    marks->written = strtoll(row->values[0], NULL, 10);
    buf_reset(&marks->place);
    buf_append_text(&marks->place, row->values[1]);
}

static bool read_written(struct app_db *db, struct marks *marks, struct error *error) {
    const char *sql = app_db_dialect(db) == APP_MYSQL
                          ? "SELECT mark, COALESCE(origin, '') FROM leasehold_source WHERE kind = $1"
                          : "SELECT mark, COALESCE(origin, '') FROM lease_outbox.source WHERE kind = $1";
    return app_db_query(db, sql, &marks->kind, 1, &(struct app_reader){keep_written, marks}, error);
}

/* The caller would otherwise give advice about the application's database. */
static bool blame_coordinator(const struct error *cause, struct error *error) {
    const char *advice = cli_advice(cause);
    return error_set(error, ERROR_REJECT, "books", "an export also needs Leasehold's own database: %s; %s",
                     cause->message, advice != NULL ? advice : "see 'leasectl doctor'");
}

static bool read_heard(struct db *coordinator, struct marks *marks, struct error *error) {
    struct db_result *row = NULL;
    struct db_params params;
    struct error cause;
    db_params_init(&params);
    db_param_text(&params, marks->kind);
    db_param_text(&params, buf_text(&marks->place));
    bool is_ok = db_query_text(coordinator, cli_query("books/export_heard"), &params, &row, &cause);
    if (is_ok) {
        marks->heard = strtoll(db_text(row, 0, 0, NULL), NULL, 10);
        marks->is_forwarded = *db_text(row, 0, 1, NULL) == '1';
    }
    db_result_free(row);
    db_params_release(&params);
    return is_ok || blame_coordinator(&cause, error);
}

/* The database's mark is read after the coordinator's, so a running forwarder can only have raised it. */
static bool compare(struct db *coordinator, struct app_db *db, struct marks *marks, struct error *error) {
    if (!read_heard(coordinator, marks, error) || !read_written(db, marks, error))
        return false;
    return marks->written >= marks->heard ||
           error_set(error, ERROR_REJECT, "books",
                     "this database lacks commits, so it may lack an export. Export nothing from a copy or a replica. "
                     "After a restore or a failover, run 'leasectl recover --actor NAME --reason TEXT'");
}

static bool poll_until_above(struct cli *cli, struct db *coordinator, struct app_db *db, struct marks *marks,
                             int64_t floor, struct error *error) {
    int64_t began_us = clock_monotonic_us();
    bool has_noted = false;
    while (compare(coordinator, db, marks, error)) {
        if (marks->is_forwarded && marks->heard > floor)
            return true;
        int64_t waited_us = clock_monotonic_us() - began_us;
        if (waited_us > WAIT_MAX_S * INT64_C(1000000))
            return error_set(error, ERROR_REJECT, "books",
                             "the coordinator has not heard from a forwarder of %s for %d s, so it could not notice "
                             "the loss of an export. Start one, or see 'leasectl stuck'",
                             marks->kind, WAIT_MAX_S);
        if (waited_us > NOTE_AFTER_US && !has_noted) {
            cli_note(cli, "waiting for the forwarder");
            has_noted = true;
        }
        cli_pause_ms(POLL_MS);
    }
    return false;
}

bool export_mark_await(struct cli *cli, struct app_db *db, const char *kind, enum export_mark wanted,
                       struct error *error) {
    struct marks marks = {.kind = kind};
    struct db *coordinator = NULL;
    struct error cause;
    if (!cli_connect(cli, 0, CLI_QUERY_MS, &coordinator, &cause))
        return blame_coordinator(&cause, error);
    bool is_ok = read_written(db, &marks, error) &&
                 poll_until_above(cli, coordinator, db, &marks, wanted == EXPORT_MARK_NEWER ? marks.written : 0, error);
    db_free(coordinator);
    buf_release(&marks.place);
    return is_ok;
}

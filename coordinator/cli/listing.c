/* Queries printed as rows; see listing.h. */
#include "coordinator/cli/listing.h"

#include "common/rfc3339.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/text.h"

#include <string.h>

/* Times as people say them: "12 s ago", by the database's clock, whose times they are. */
struct listing_times {
    bool is_relative;
    int64_t now_us;
    struct buf texts[OUTPUT_COLUMNS_MAX];
};

static bool times_begin(struct listing_times *times, const struct cli *cli, struct db *db, struct error *error) {
    struct db_result *now = NULL;
    *times = (struct listing_times){.is_relative = cli->has_relative_times && output_is_table(cli->format)};
    if (!times->is_relative)
        return true;
    bool is_ok = db_query(db, NULL, cli_query("now"), NULL, &now, error);
    times->now_us = is_ok ? db_timestamptz(now, 0, 0) : 0;
    db_result_free(now);
    return is_ok;
}

static void times_apply(struct listing_times *times, const struct report *report, const char **values) {
    int64_t at_us = 0;
    for (size_t i = 0; i < report->column_count && times->is_relative; i++) {
        if (report->columns[i].kind != OUTPUT_TIME || values[i] == NULL || rfc3339_parse(values[i], strlen(values[i]), &at_us) != RFC3339_OK)
            continue;
        buf_reset(&times->texts[i]);
        text_format_remaining_ms((at_us - times->now_us) / 1000, &times->texts[i]);
        values[i] = buf_text(&times->texts[i]);
    }
}

static void times_end(struct listing_times *times) {
    for (size_t i = 0; i < OUTPUT_COLUMNS_MAX; i++)
        buf_release(&times->texts[i]);
}

static void read_row(const struct listing *listing, const struct report_rows *rows, size_t row, struct listing_times *times, const char **ret_values) {
    report_read(rows, row, ret_values);
    if (listing->fill != NULL)
        listing->fill->fill(listing->fill->context, ret_values);
    times_apply(times, listing->report, ret_values);
}

static bool ask(struct cli *cli, const struct listing *listing, const char *const *parameters, int64_t limit, struct db **ret_db,
                struct report_rows *ret_rows, struct error *error) {
    *ret_rows = (struct report_rows){0};
    return cli_connect(cli, 0, CLI_QUERY_MS, ret_db, error) && report_ask(*ret_db, listing->report, parameters, limit, ret_rows, error);
}

static bool is_replaced(const char *const *values, const char *const *first, size_t first_count, size_t columns) {
    for (const char *const *row = first; row < first + first_count * columns; row += columns)
        if (strcmp(row[0], values[0]) == 0 && strcmp(row[1], values[1]) == 0)
            return true;
    return false;
}

static void print_rows(struct cli *cli, const struct listing *listing, const struct report_rows *rows, struct listing_times *times,
                       const char *const *first, size_t first_count) {
    const char *values[OUTPUT_COLUMNS_MAX];
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, listing->report->columns, listing->report->column_count);
    for (size_t i = 0; i < first_count; i++)
        output_row(&output, first + i * listing->report->column_count);
    for (size_t i = 0; i < rows->count; i++) {
        read_row(listing, rows, i, times, values);
        if (first_count == 0 || !is_replaced(values, first, first_count, listing->report->column_count))
            output_row(&output, values);
    }
    output_end(&output);
    if (rows->count + first_count == 0)
        cli_note(cli, "%s", listing->nothing);
    if (rows->is_cut)
        cli_note(cli, "only the %s %zu are shown; --limit N shows more", listing->report->is_tail ? "last" : "first", rows->count);
}

enum cli_exit listing_run(struct cli *cli, const struct listing *listing, const char *const *parameters) {
    return listing_run_after(cli, listing, parameters, NULL, 0);
}

enum cli_exit listing_run_after(struct cli *cli, const struct listing *listing, const char *const *parameters,
                                const char *const *first, size_t first_count) {
    struct error error;
    struct db *db = NULL;
    struct report_rows rows;
    struct listing_times times = {0};
    int64_t limit = REPORT_ROWS;
    if (!arguments_number(&cli->arguments, "limit", 1, REPORT_ROWS_MAX, &limit, &error) || !report_check(listing->report, parameters, &error))
        return cli_fail_usage(cli, &error);
    bool is_ok = ask(cli, listing, parameters, limit, &db, &rows, &error) && times_begin(&times, cli, db, &error);
    if (is_ok)
        print_rows(cli, listing, &rows, &times, first, first_count);
    times_end(&times);
    report_release(&rows);
    db_free(db);
    return is_ok ? CLI_YES : cli_fail_with(cli, &error);
}

bool listing_show(struct cli *cli, const struct listing *listing, const char *const *parameters, bool *ret_found, struct error *error) {
    struct db *db = NULL;
    struct report_rows rows;
    struct listing_times times = {0};
    const char *values[OUTPUT_COLUMNS_MAX];
    bool is_ok = ask(cli, listing, parameters, 1, &db, &rows, error) && times_begin(&times, cli, db, error);
    *ret_found = is_ok && rows.count > 0;
    if (*ret_found) {
        read_row(listing, &rows, 0, &times, values);
        output_record(cli->out, cli->format, cli->colored, listing->report->columns, listing->report->column_count, values);
    }
    times_end(&times);
    report_release(&rows);
    db_free(db);
    return is_ok;
}

bool listing_split_lease(const char *text, char ret_kind[static LISTING_NAME_SIZE], const char **ret_id,
                         struct error *error) {
    const char *slash = strchr(text, '/');
    size_t size = slash ? (size_t)(slash - text) : 0;
    if (slash == NULL || size == 0 || slash[1] == '\0' || size >= LISTING_NAME_SIZE)
        return error_set(error, ERROR_REJECT, "usage", "invalid lease '%s': use KIND/ID, such as settlement/2026-10", text);
    memcpy(ret_kind, text, size);
    ret_kind[size] = '\0';
    *ret_id = slash + 1;
    return true;
}

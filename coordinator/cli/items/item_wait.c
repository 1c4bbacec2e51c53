/* See item_wait.h. Each pass asks about the items that were open in the last one. */
#include "coordinator/cli/items/item_wait.h"

#include "common/clock.h"
#include "common/lease.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/json_build.h"

#include <string.h>

enum { PAUSE_MIN_MS = 500, REST_FACTOR = 4, PROGRESS_US = 5000000 };
enum { NAME, STATE, IS_OPEN, LAST_ERROR, IS_PAUSED };

struct wait {
    struct cli *cli;
    const char *kind;
    struct db *db;
    json_t *page;                   /* the names to ask about next */
    struct item_spool open, failed; /* of a failed item, the payload is its state, a space and its last error */
    size_t open_count, failed_count, finished_count;
    bool is_paused;
};

static bool ask(struct wait *wait, struct db_result **ret_rows, struct error *error) {
    struct db_params params;
    struct buf names = BUF_INIT;
    json_build_finish(json_incref(wait->page), &names);
    db_params_init(&params);
    db_param_text(&params, wait->kind);
    db_param_text(&params, buf_text(&names));
    bool is_ok = (wait->db != NULL || cli_connect(wait->cli, 0, CLI_QUERY_MS, &wait->db, error)) &&
                 db_query_text(wait->db, cli_query("items/unfinished_items"), &params, ret_rows, error);
    db_params_release(&params);
    buf_release(&names);
    return is_ok;
}

static bool keep_row(struct wait *wait, const struct db_result *rows, size_t row, struct error *error) {
    bool is_open = *db_text(rows, row, IS_OPEN, NULL) == 't';
    struct buf cause = BUF_INIT;
    if (!is_open)
        buf_appendf(&cause, "%s %s", db_text(rows, row, STATE, NULL), db_text(rows, row, LAST_ERROR, NULL));
    wait->is_paused = *db_text(rows, row, IS_PAUSED, NULL) == 't';
    *(is_open ? &wait->open_count : &wait->failed_count) += 1;
    const struct item item = {0, db_text(rows, row, NAME, NULL), buf_text(&cause)};
    bool is_ok = item_spool_add(is_open ? &wait->open : &wait->failed, &item, error);
    buf_release(&cause);
    return is_ok;
}

static bool ask_page(struct wait *wait, struct error *error) {
    struct db_result *rows = NULL;
    if (json_array_size(wait->page) == 0)
        return true;
    while (!ask(wait, &rows, error)) {
        if (error->kind != ERROR_RETRY)
            return false;
        cli_note(wait->cli, "%s; trying again", error->message);
        db_free(wait->db);
        wait->db = NULL;
        cli_pause_ms(PROGRESS_US / 1000);
    }
    bool is_ok = true;
    for (size_t row = 0; is_ok && row < db_rows(rows); row++)
        is_ok = keep_row(wait, rows, row, error);
    wait->finished_count += json_array_size(wait->page) - db_rows(rows);
    json_array_clear(wait->page);
    db_result_free(rows);
    return is_ok;
}

static bool add_name(void *context, const struct item *item, struct error *error) {
    struct wait *wait = context;
    json_build_add_text(wait->page, item->name);
    return json_array_size(wait->page) < LEASE_ITEMS_MAX || ask_page(wait, error);
}

static bool print_failed(void *output, const struct item *item, struct error *error) {
    char state[16] = "";
    size_t size = strcspn(item->payload, " ");
    const char *cause = item->payload + size + 1;
    (void)error;
    snprintf(state, sizeof state, "%.*s", (int)size, item->payload);
    output_row(output, (const char *const[]){item->name, state, *cause != '\0' ? cause : NULL});
    return true;
}

static bool list_failed(struct wait *wait, struct error *error) {
    static const struct output_column columns[] = {
        {"lease", "NAME", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"error", "ERROR", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    };
    const struct cli *cli = wait->cli;
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    bool is_ok = item_spool_replay(&wait->failed, print_failed, &output, error);
    output_end(&output);
    return is_ok;
}

bool item_wait(struct cli *cli, const char *kind, struct item_spool *items, size_t *ret_failed, struct error *error) {
    struct wait wait = {.cli = cli, .kind = kind, .page = json_build_array()};
    bool is_ok = true;
    for (int64_t note_us = 0; is_ok;) {
        int64_t begun_us = clock_monotonic_us();
        wait.open_count = 0;
        is_ok = item_spool_replay(items, add_name, &wait, error) && ask_page(&wait, error);
        item_spool_release(items);
        *items = wait.open;
        wait.open = (struct item_spool){0};
        if (is_ok && (wait.open_count == 0 || begun_us >= note_us)) {
            cli_note(cli, "%zu finished, %zu failed, %zu to go%s", wait.finished_count, wait.failed_count,
                     wait.open_count, wait.open_count > 0 && wait.is_paused ? "; the kind is paused" : "");
            note_us = begun_us + PROGRESS_US;
        }
        if (wait.open_count == 0)
            break;
        cli_pause_ms(PAUSE_MIN_MS + REST_FACTOR * (clock_monotonic_us() - begun_us) / 1000);
    }
    is_ok = is_ok && list_failed(&wait, error);
    *ret_failed = wait.failed_count;
    item_spool_release(&wait.failed);
    json_decref(wait.page);
    db_free(wait.db);
    return is_ok;
}

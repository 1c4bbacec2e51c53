/* See lock_holders.h. */
#include "coordinator/cli/setup/lock_holders.h"

#include "common/clock.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

/* A transaction is long if two looks at this distance find it. Only a privileged login could read its age. */
enum { LOOK_MS = 500 };
enum { TRANSACTIONS, SESSIONS };

static bool look(struct db *db, const struct lock_wait *wait, const char *among, struct db_result **ret_row,
                 struct error *error) {
    struct db_params params;
    db_params_init(&params);
    db_param_text(&params, wait->scripts);
    db_param_text(&params, wait->needs_all ? "true" : "false");
    db_param_text(&params, among);
    bool is_ok = db_query_text(db, cli_query("setup/lock_holders"), &params, ret_row, error);
    db_params_release(&params);
    return is_ok;
}

/* `sessions` is left empty if there is none. */
static bool find_long_holders(struct db *db, const struct lock_wait *wait, struct buf *sessions, struct error *error) {
    struct db_result *first = NULL, *second = NULL;
    buf_reset(sessions);
    bool is_ok = look(db, wait, NULL, &first, error);
    if (is_ok && !db_is_null(first, 0, TRANSACTIONS)) {
        cli_pause_ms(LOOK_MS);
        is_ok = look(db, wait, db_text(first, 0, TRANSACTIONS, NULL), &second, error);
        if (is_ok && !db_is_null(second, 0, SESSIONS))
            buf_append_text(sessions, db_text(second, 0, SESSIONS, NULL));
    }
    db_result_free(first);
    db_result_free(second);
    return is_ok;
}

bool lock_holders_await(struct cli *cli, struct db *db, const struct lock_wait *wait, struct error *error) {
    struct buf sessions = BUF_INIT, told = BUF_INIT;
    bool is_ok = find_long_holders(db, wait, &sessions, error);
    while (is_ok && sessions.size > 0) {
        if (strcmp(buf_text(&sessions), buf_text(&told)) != 0)
            cli_note(cli, "another transaction holds a lock; waiting for %s", buf_text(&sessions));
        buf_reset(&told);
        buf_append_text(&told, buf_text(&sessions));
        if (clock_monotonic_us() < wait->until_us)
            is_ok = find_long_holders(db, wait, &sessions, error);
        else
            is_ok = error_set(error, ERROR_RETRY, "55P03",
                              "nothing was applied, because a lock is still held by %s. Repeat this once that "
                              "transaction has ended, or with a longer --wait",
                              buf_text(&sessions));
    }
    buf_release(&sessions);
    buf_release(&told);
    return is_ok;
}

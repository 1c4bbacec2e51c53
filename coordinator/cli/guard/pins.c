/* See pins.h. */
#include "coordinator/cli/guard/pins.h"

#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/messages/word.h"

#include <inttypes.h>
#include <string.h>

static bool lacks_guard(const struct error *error) {
    static const char *const codes[] = {"app_db_no_guard", "42P01", "3D000"};
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
        if (strcmp(error->code, codes[i]) == 0)
            return true;
    return false;
}

static void keep_guard(void *context, const struct app_row *row) {
    enum pins_guard *guard = context;
    *guard = strcmp(row->values[0], "1") == 0 ? PINS_NEEDED : PINS_COORDINATED;
}

static void keep_type(void *context, const struct app_row *row) {
    enum { TYPE, NEEDS_PIN, GUARD };
    struct pins_type *found = context;
    if (strcmp(row->values[TYPE], found->type) != 0)
        return;
    found->guard = strchr("1t", row->values[NEEDS_PIN][0]) != NULL ? PINS_NEEDED : PINS_COORDINATED;
    bool has_name = row->count > GUARD; /* A guard in the coordinator's own database has none. */
    found->is_outdated = found->guard == PINS_NEEDED && !has_name;
    snprintf(found->name, sizeof found->name, "%s", row->values[has_name ? GUARD : TYPE]);
}

/* As a stream, because that has the login's own search_path. */
bool pins_find_guard(struct app_db *db, const char *type, struct pins_type *ret_type, struct error *error) {
    *ret_type = (struct pins_type){.type = type, .guard = PINS_UNGUARDED};
    if (!app_db_stream(db, "SELECT * FROM lease_guard.types", true, &(struct app_reader){keep_type, ret_type}, error))
        return lacks_guard(error);
    return !ret_type->is_outdated ||
           error_set(error, ERROR_FATAL, "record_outdated",
                     "lease_guard is from an older release: run 'leasectl apply' as its owner [record_outdated]");
}

bool pins_find_fenced(struct app_db *db, enum pins_guard *ret_guard, struct error *error) {
    *ret_guard = PINS_UNGUARDED;
    return app_db_query(db, "SELECT CASE WHEN needs_pin THEN 1 ELSE 0 END FROM lease_guard.fenced_tables LIMIT 1", NULL,
                        0, &(struct app_reader){keep_guard, ret_guard}, error) ||
           lacks_guard(error);
}

bool pins_has_guard(struct app_db *db, bool *ret_found, struct error *error) {
    enum pins_guard fenced = PINS_UNGUARDED;
    if (!pins_find_fenced(db, &fenced, error))
        return false;
    *ret_found = fenced != PINS_UNGUARDED;
    return app_db_query(db, "SELECT 1 FROM lease_guard.types LIMIT 1", NULL, 0,
                        &(struct app_reader){app_db_note_row, ret_found}, error);
}

/* ---- who ---- */

#define FROM_PINNED " FROM lease_guard.pinned WHERE resource IN ($1, $2)"

static const char *const holder_queries[] = {
    [APP_POSTGRESQL] =
        "SELECT run, holder, fence, to_char(until AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US\"Z\"'),"
        " floor(extract(epoch FROM until - statement_timestamp()) * 1000)" FROM_PINNED,
    [APP_MYSQL] = "SELECT run, holder, fence, DATE_FORMAT(until, '%Y-%m-%dT%H:%i:%s.%fZ'),"
                  " TIMESTAMPDIFF(MICROSECOND, UTC_TIMESTAMP(6), until) DIV 1000" FROM_PINNED,
};

static void keep_holder(void *context, const struct app_row *row) {
    struct pins_holder *holder = context;
    snprintf(holder->run, sizeof holder->run, "%s", row->values[0]);
    snprintf(holder->holder, sizeof holder->holder, "%s", row->values[1]);
    snprintf(holder->fence, sizeof holder->fence, "%s", row->values[2]);
    snprintf(holder->until, sizeof holder->until, "%s", row->values[3]);
    snprintf(holder->remaining_ms, sizeof holder->remaining_ms, "%s", row->values[4]);
}

bool pins_find_holder(struct app_db *db, const struct pins_type *type, const char *resource,
                      struct pins_holder *ret_holder, struct error *error) {
    struct buf table = BUF_INIT, sql = BUF_INIT;
    buf_appendf(&table, "%s/*", type->type);
    buf_appendf(&sql, "%s%s ORDER BY fence DESC LIMIT 1", holder_queries[app_db_dialect(db)],
                strchr(type->name, '@') != NULL ? " AND guard = $3" : "");
    *ret_holder = (struct pins_holder){0};
    bool is_ok = app_db_query(db, buf_text(&sql), (const char *const[]){resource, buf_text(&table), type->name}, 3,
                              &(struct app_reader){keep_holder, ret_holder}, error);
    buf_release(&table);
    buf_release(&sql);
    return is_ok;
}

/* ---- revoking ---- */

static bool find_pin(struct app_db *db, const char *run, int64_t fence, bool *ret_found, struct error *error) {
    char number[24];
    snprintf(number, sizeof number, "%" PRId64, fence);
    *ret_found = false;
    return app_db_query(db, "SELECT 1 FROM lease_guard.pinned WHERE run = $1 AND fence = $2 LIMIT 1",
                        (const char *const[]){run, number}, 2, &(struct app_reader){app_db_note_row, ret_found}, error);
}

static bool revoke_run(struct pins_revoker *revoker, const char *run, int64_t fence, struct error *error) {
    struct app_answer answer;
    int64_t wait_ms;
    if (!word_read_wait(&revoker->cli->arguments, &wait_ms, error))
        return false;
    for (int64_t until_us = clock_monotonic_us() + wait_ms * 1000;; cli_pause_ms(CLI_RETRY_MS)) {
        bool is_meant = true;
        if (fence > 0 && !find_pin(revoker->db, run, fence, &is_meant, error))
            return false;
        if (!is_meant)
            return true;
        if (!app_db_call(revoker->db, "revoke_pin", &run, 1, &answer, error))
            return false;
        if (strcmp(answer.outcome, "revoked") == 0) {
            cli_note(revoker->cli, "revoked the pin of %s in the application's database", run);
            revoker->revoked++;
        }
        if (strcmp(answer.outcome, "busy") != 0)
            return true;
        if (clock_monotonic_us() >= until_us)
            return error_set(error, ERROR_RETRY, "pin_busy", "%s", answer.detail);
    }
}

/* A transfer has no pin, so stopping one needs no privilege on the guard. */
static bool is_transfer(struct app_db *db, const char *name) {
    struct transfer_record record = {0};
    struct error unread;
    bool is_due = transfer_record_read(db, name, &record, &unread) && record.due.size > 0;
    transfer_record_release(&record);
    return is_due;
}

void pins_revoke(struct pins_revoker *revoker, const char *kind, const char *name, int64_t fence) {
    const char *url = revoker->cli->options.app_database;
    if (url == NULL || revoker->has_no_guard || revoker->error.kind != ERROR_NONE)
        return;
    struct buf run = BUF_INIT;
    struct error error;
    buf_appendf(&run, "%s/%s", kind, name);
    bool is_open = revoker->db != NULL || app_db_open(url, CLI_QUERY_MS, &revoker->db, &error);
    if (!is_open || !revoke_run(revoker, buf_text(&run), fence, &error)) {
        revoker->has_no_guard = is_open && (lacks_guard(&error) || is_transfer(revoker->db, name));
        (void)error_prefix(&error, "the pin of %s was not revoked, so its holder may still commit", buf_text(&run));
        if (!revoker->has_no_guard)
            revoker->error = error;
    }
    buf_release(&run);
}

enum cli_exit pins_end_revoking(struct pins_revoker *revoker, enum cli_exit code) {
    app_db_free(revoker->db);
    if (revoker->error.kind == ERROR_NONE && revoker->revoked < revoker->holders)
        cli_note(revoker->cli,
                 "commits may follow in the application's database, until the holder learns of the cancel at its next "
                 "renewal: %s",
                 revoker->cli->options.app_database == NULL ? "no pin was revoked. To revoke it now, " APP_DB_ADVICE
                                                              ", and repeat this command"
                                                            : "it has no pin there to revoke");
    if (revoker->error.kind == ERROR_NONE)
        return code;
    enum cli_exit failure = app_db_fail(revoker->cli, &revoker->error);
    return code == CLI_YES || code == CLI_NO ? failure : code;
}

/* See run_basis.h. */
#include "coordinator/cli/run/run_basis.h"

#include "common/process.h"
#include "coordinator/cli/guard/pins.h"
#include "coordinator/cli/run/digest.h"
#include "coordinator/cli/run/watchdog.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    QUERY_BYTES_MAX = 1 << 20,
    QUERY_MS = 600000, /* unless --wait is longer: a server that never answers must not keep the lease for ever */
    KEEPER_TICK_MS = 25,
    REPORT_MS = 3000,
};

/* ---- planning ---- */

static bool read_query(const char *path, char **ret_query, struct error *error) {
    FILE *file = fopen(path, "re");
    if (file == NULL)
        return error_set(error, ERROR_REJECT, "usage", "--watch: cannot open %s: %s", path, strerror(errno));
    char *query = *ret_query = memory_alloc(QUERY_BYTES_MAX + 2);
    size_t size = fread(query, 1, QUERY_BYTES_MAX + 1, file), mark = strlen(UTF8_BYTE_ORDER_MARK);
    int cause = ferror(file) ? errno : 0;
    fclose(file);
    if (cause != 0)
        return error_set(error, ERROR_REJECT, "usage", "--watch: cannot read %s: %s", path, strerror(cause));
    if (strncmp(query, UTF8_BYTE_ORDER_MARK, mark) == 0)
        memset(query, ' ', mark);
    if (size > QUERY_BYTES_MAX || strlen(query) != size || strspn(query, " \t\r\n") == size)
        return error_set(error, ERROR_REJECT, "usage", "--watch: %s must contain one query, as at most 1 MiB of UTF-8",
                         path);
    return true;
}

static bool read_queries(struct run_basis *basis, struct error *error) {
    const struct arguments *arguments = &basis->cli->arguments;
    for (size_t i = 0; i < arguments->given_count; i++) {
        if (strcmp(arguments->given[i].option->name, "watch") != 0)
            continue;
        size_t at = basis->query_count++;
        basis->files[at] = arguments->given[i].value;
        if (!read_query(basis->files[at], &basis->queries[at], error))
            return false;
    }
    return true;
}

static int compare_texts(const void *left, const void *right) {
    return strcmp(*(char *const *)left, *(char *const *)right);
}

static bool add_type(struct run_basis *basis, struct app_db *db, const char *resource, struct error *error) {
    size_t *count = &basis->pin.plan.type_count;
    char *type = memory_copy_bytes(resource, strcspn(resource, "/"));
    struct pins_type found = {.guard = PINS_UNGUARDED};
    bool is_known = bsearch((void *)&type, (void *)basis->types, *count, sizeof type, compare_texts) != NULL;
    bool is_ok = is_known || pins_find_guard(db, type, &found, error);
    basis->has_guarded_rows |= found.guard != PINS_UNGUARDED;
    if (found.guard != PINS_NEEDED) {
        free(type);
        return is_ok;
    }
    basis->guards[*count] = found;
    basis->types[(*count)++] = type;
    qsort((void *)basis->types, *count, sizeof type, compare_texts);
    return is_ok;
}

/* A job without resources or queries may have nothing to do with the database, and runs while that is down. */
static bool find_guards(struct run_basis *basis, struct error *error) {
    const struct pin_plan *plan = &basis->pin.plan;
    struct app_db *db = NULL;
    enum pins_guard fenced = PINS_UNGUARDED;
    bool is_ok =
        app_db_open(plan->options->app_database, CLI_QUERY_MS, &db, error) && pins_find_fenced(db, &fenced, error);
    for (size_t i = 0; is_ok && i < plan->resource_count; i++)
        is_ok = add_type(basis, db, plan->resources[i], error);
    app_db_free(db);
    basis->has_pin = plan->type_count > 0 || fenced == PINS_NEEDED;
    if (is_ok || plan->resource_count > 0 || basis->query_count > 0)
        return is_ok;
    cli_note(basis->cli, "running without a pin, so fenced tables will refuse its rows: %s", error->message);
    return true;
}

bool run_basis_plan(struct run_basis *basis, const struct holder *holder, unsigned wait_ms,
                    struct lease_run_options *start, struct error *error) {
    const struct options *options = &holder->cli->options;
    basis->cli = holder->cli;
    basis->pin.plan = (struct pin_plan){
        .cli = basis->cli,
        .options = options,
        .types = basis->guards,
        .resources = start->resources,
        .resource_count = start->resource_count,
        .ttl_ms = holder->ttl_ms,
        .deadline_ms = wait_ms > QUERY_MS ? (int)wait_ms : QUERY_MS,
        .wait_ms = wait_ms,
        .queuing_ms = start->line_ms,
    };
    if (!read_queries(basis, error))
        return false;
    if (options->app_database == NULL)
        return basis->query_count == 0 ||
               error_set(error, ERROR_REJECT, "usage",
                         "--watch runs its query in the application's database: " APP_DB_ADVICE);
    if (!find_guards(basis, error))
        return false;
    if (options->app_replica != NULL && basis->has_guarded_rows && basis->query_count == 0)
        return error_set(error, ERROR_REJECT, "usage", "--app-replica needs --watch, to tell whether the replica lags");
    start->pinned = (const char *const *)basis->types;
    start->pinned_count = basis->pin.plan.type_count;
    return true;
}

bool run_basis_exists(const struct run_basis *basis) {
    return basis->has_guarded_rows || basis->query_count > 0;
}

/* ---- watching ---- */

static bool watch_query(struct app_db *db, const char *query, bool is_released, struct buf *digests,
                        struct error *error) {
    struct digest_sum sum = {.is_released = is_released};
    struct buf sql = BUF_INIT;
    if (is_released || app_db_dialect(db) == APP_MYSQL) {
        bool is_ok = app_db_stream(db, query, is_released, &(struct app_reader){digest_sum_add, &sum}, error);
        digest_sum_append(&sum, digests);
        return is_ok;
    }
    digest_append_statement(query, &sql);
    bool is_ok = app_db_stream(db, buf_text(&sql), false, &(struct app_reader){digest_take_answer, digests}, error);
    buf_release(&sql);
    return is_ok;
}

/* On a new connection: the command may run for longer than the server keeps an idle one. */
static bool watch_once(const struct run_basis *basis, const char *setting, bool is_released, struct buf *digests,
                       struct error *error) {
    struct app_db *db = NULL;
    buf_reset(digests);
    bool is_ok = app_db_open_setting(&basis->cli->options, setting, basis->pin.plan.deadline_ms, &db, error);
    for (size_t i = 0; is_ok && i < basis->query_count; i++)
        is_ok = watch_query(db, basis->queries[i], is_released, digests, error) ||
                error_prefix(error, "%s", basis->files[i]);
    app_db_free(db);
    return is_ok;
}

/* *ret_is_current: the replica, if there is one, gives the same results. */
static bool watch_both(const struct run_basis *basis, struct buf *digests, bool *ret_is_current, struct error *error) {
    const char *replica = basis->cli->options.app_replica;
    struct buf replicated = BUF_INIT;
    bool is_ok = watch_once(basis, "app_database", false, digests, error) &&
                 (replica == NULL || watch_once(basis, "app_replica", false, &replicated, error) ||
                  error_prefix(error, "replica"));
    *ret_is_current = replica == NULL || strcmp(buf_text(digests), buf_text(&replicated)) == 0;
    buf_release(&replicated);
    return is_ok;
}

static bool watch_at_start(struct run_basis *basis, struct error *error) {
    for (int64_t until_ms = watchdog_clock_ms() + basis->pin.plan.wait_ms;; cli_pause_ms(CLI_RETRY_MS)) {
        bool is_current = false;
        if (!watch_both(basis, &basis->watched, &is_current, error))
            return false;
        if (is_current)
            return true;
        if (watchdog_clock_ms() >= until_ms)
            return error_set(error, ERROR_RETRY, "replica_lags",
                             "the watched queries still give other results on the replica than on the primary");
    }
}

/* The work is done by now, so a short outage is waited out. */
static bool watch_at_end(const struct run_basis *basis, bool *ret_is_changed, struct error *error) {
    struct buf digests = BUF_INIT;
    int64_t until_ms = watchdog_clock_ms() + basis->pin.plan.wait_ms;
    bool is_ok, is_current = false;
    while (!(is_ok = watch_both(basis, &digests, &is_current, error)) && error->kind == ERROR_RETRY &&
           watchdog_clock_ms() < until_ms)
        cli_pause_ms(CLI_RETRY_MS);
    *ret_is_changed = is_ok && (!is_current || strcmp(buf_text(&digests), buf_text(&basis->watched)) != 0);
    buf_release(&digests);
    return is_ok;
}

/* ---- from the grant to the end ---- */

/* A long query is progress too. */
static void *keep(void *context) {
    struct run_basis *basis = context;
    int64_t reported = 0, since_ms = watchdog_clock_ms();
    const char *timed = NULL;
    while (atomic_load(&basis->is_kept) && lease_run_progress(basis->run)) {
        pin_extend(&basis->pin);
        const char *activity = atomic_load(&basis->activity);
        if (activity == NULL || activity != timed) {
            timed = activity;
            since_ms = watchdog_clock_ms();
            reported = 0;
        } else if ((watchdog_clock_ms() - since_ms) / REPORT_MS > reported) {
            reported = (watchdog_clock_ms() - since_ms) / REPORT_MS;
            cli_note(basis->cli, "still %s, after %" PRId64 " s", activity, reported * REPORT_MS / 1000);
        }
        cli_pause_ms(KEEPER_TICK_MS);
    }
    return NULL;
}

/* The released form is read last, so that a change in between differs from `watched` at the end. */
static bool take_digest(struct run_basis *basis, struct error *error) {
    const char *earlier = lease_run_answer(basis->run)->earlier_digest;
    struct buf pinned = BUF_INIT, released = BUF_INIT;
    bool has_queries = basis->query_count > 0;
    atomic_store(&basis->activity, "pinning the rows");
    bool is_ok = !basis->has_pin || pin_take(&basis->pin, basis->run, &pinned, error);
    atomic_store(&basis->activity, "reading the watched queries");
    is_ok = is_ok && (!has_queries || watch_at_start(basis, error)) &&
            (!has_queries || !digest_is_released(earlier) || watch_once(basis, "app_database", true, &released, error));
    atomic_store(&basis->activity, NULL);
    const struct digest_parts parts = {buf_text(&pinned), buf_text(&basis->watched), earlier, buf_text(&released)};
    if (is_ok && (pinned.size > 0 || has_queries))
        digest_append(&parts, &basis->digest);
    buf_release(&pinned);
    buf_release(&released);
    return is_ok;
}

bool run_basis_take(struct run_basis *basis, struct lease_run *run, struct error *error) {
    if (!run_basis_exists(basis) && !basis->has_pin)
        return true;
    const struct lease_grant *grant = lease_run_grant(run);
    if (basis->has_guarded_rows || basis->has_pin)
        buf_appendf(&basis->verify, "%s lease_guard.verify(%" PRId64 ", '%s', true)",
                    app_db_dialect_of(basis->cli->options.app_database) == APP_MYSQL ? "CALL" : "SELECT", grant->fence,
                    grant->claim_id);
    basis->run = run;
    atomic_store(&basis->is_kept, true);
    if (process_start_thread(&basis->keeper, keep, basis))
        return take_digest(basis, error);
    atomic_store(&basis->is_kept, false);
    return error_set(error, ERROR_RETRY, "threads", "cannot start a thread");
}

int64_t run_basis_remaining_ms(struct run_basis *basis) {
    return basis->has_pin ? pin_remaining_ms(&basis->pin) : INT64_MAX;
}

const char *run_basis_end(struct run_basis *basis, bool is_wanted) {
    if (!atomic_load(&basis->is_kept))
        return NULL;
    struct error error;
    const char *verdict = "unchanged";
    bool is_changed = false, is_lost = run_basis_remaining_ms(basis) == 0;
    atomic_store(&basis->activity, "checking the rows before the end");
    if (is_wanted && basis->query_count > 0 && !watch_at_end(basis, &is_changed, &error)) {
        cli_note(basis->cli, "cannot repeat the watched queries: %s", error.message);
        verdict = NULL;
    }
    const char *pinned = "unchanged";
    if (basis->pin.run != NULL && !pin_close(&basis->pin, &pinned, &error)) {
        if (is_wanted)
            cli_note(basis->cli, "no verdict on the pinned rows: %s", error.message);
        verdict = NULL;
        basis->has_lost_output = basis->digest.size == 0 && strcmp(error.code, "pin") == 0;
    }
    atomic_store(&basis->is_kept, false);
    pthread_join(basis->keeper, NULL);
    if (is_lost && basis->pin.failure.kind != ERROR_NONE)
        cli_note(basis->cli, "the pin was not extended: %s", basis->pin.failure.message);
    if (!is_wanted || basis->digest.size == 0)
        return NULL;
    return is_changed || strcmp(pinned, "changed") == 0 ? "changed" : verdict;
}

void run_basis_release(struct run_basis *basis) {
    for (size_t i = 0; i < ARGUMENTS_OPTIONS_MAX; i++) {
        free(basis->queries[i]);
        free(basis->types[i]);
    }
    pin_release(&basis->pin);
    buf_release(&basis->watched);
    buf_release(&basis->digest);
    buf_release(&basis->verify);
}

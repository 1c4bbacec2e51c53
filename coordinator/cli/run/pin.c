/* See pin.h. */
#include "coordinator/cli/run/pin.h"

#include "coordinator/cli/json_build.h"
#include "coordinator/cli/run/watchdog.h"

#include <inttypes.h>
#include <string.h>

enum {
    BUSY_MIN_MS = 5000,  /* an ordinary edit has committed by then */
    RENEWAL_MIN_MS = 50, /* a deadline that moved less was only read at another moment */
    PARAMETERS_MAX = 5,
};

struct call {
    const char *routine;
    const char *more[PARAMETERS_MAX - 2]; /* the parameters after fence and claim id */
    size_t more_count;
    bool ends_with_ttl; /* the last of them is filled in for each try */
    struct app_answer answer;
    int64_t until_ms; /* that this ttl stands for */
};

static bool is(const struct call *call, const char *outcome) {
    return strcmp(call->answer.outcome, outcome) == 0;
}

/* The clock is read first, so the pin expires no earlier in the database than here. */
static bool call_once(struct pin *pin, struct app_db **db, int deadline_ms, struct call *call, struct error *error) {
    const char *parameters[PARAMETERS_MAX] = {pin->fence, lease_run_grant(pin->run)->claim_id, call->more[0],
                                              call->more[1], call->more[2]};
    char ttl[24];
    if (*db != NULL && !app_db_is_usable(*db)) {
        app_db_free(*db);
        *db = NULL;
    }
    if (*db == NULL && !app_db_open_setting(pin->plan.options, "app_database", deadline_ms, db, error))
        return false;
    if (call->ends_with_ttl) {
        int64_t now_ms = watchdog_clock_ms(), ttl_ms = lease_run_remaining_ms(pin->run);
        if (ttl_ms == 0)
            return error_set(error, ERROR_FATAL, "pin", "the lease was lost");
        call->until_ms = now_ms + ttl_ms;
        snprintf(ttl, sizeof ttl, "%" PRId64, ttl_ms);
        parameters[call->more_count + 1] = ttl;
    }
    return app_db_call(*db, call->routine, parameters, call->more_count + 2, &call->answer, error);
}

static bool is_blocked(const struct call *call) {
    return is(call, "held") || is(call, "busy");
}

/* Every routine may be repeated after a lost answer. */
static bool call_patiently(struct pin *pin, struct call *call, struct error *error) {
    int64_t wait_ms = pin->plan.wait_ms > BUSY_MIN_MS ? pin->plan.wait_ms : BUSY_MIN_MS;
    bool is_told = false;
    for (int64_t began_ms = watchdog_clock_ms();; cli_pause_ms(CLI_RETRY_MS)) {
        bool is_answered = call_once(pin, &pin->db, pin->plan.deadline_ms, call, error);
        int64_t waited_ms = watchdog_clock_ms() - began_ms;
        bool is_transient = is_answered ? is(call, "busy") : error->kind == ERROR_RETRY;
        bool is_queued = is_answered && is_blocked(call) && waited_ms < pin->plan.queuing_ms;
        if (!is_queued && !(is_transient && waited_ms < wait_ms))
            return is_answered;
        if (is_answered && call->answer.detail[0] != '\0' && !is_told) {
            cli_note(pin->plan.cli, "the pin waits for %s: %s", is(call, "held") ? "another run" : "a transaction",
                     call->answer.detail);
            is_told = true;
        }
    }
}

static bool refuse(const struct call *call, struct error *error) {
    static const struct {
        const char *outcome, *meaning;
        enum error_kind kind;
    } meanings[] = {
        {"busy", "an open transaction has locked its rows", ERROR_RETRY},
        {"held", "another run has pinned its rows", ERROR_RETRY},
        {"stale", "a later run has pinned its rows", ERROR_RETRY},
        {"unknown", "no such row", ERROR_REJECT},
        {"not_guarded", "the guard is missing or damaged", ERROR_REJECT},
    };
    const char *detail = call->answer.detail, *colon = detail[0] != '\0' ? ": " : "";
    for (size_t i = 0; i < sizeof meanings / sizeof *meanings; i++)
        if (is(call, meanings[i].outcome))
            return error_set(error, meanings[i].kind, is_blocked(call) ? "pin_blocked" : "pin", "%s%s%s",
                             meanings[i].meaning, colon, detail);
    return error_set(error, ERROR_RETRY, "pin", "its pin is %s%s%s", call->answer.outcome, colon, detail);
}

static bool expect(struct pin *pin, struct call *call, const char *outcome, struct error *error) {
    return call_patiently(pin, call, error) && (is(call, outcome) || refuse(call, error));
}

/* ---- taking ---- */

static bool open_pin(struct pin *pin, struct error *error) {
    const struct lease_grant *grant = lease_run_grant(pin->run);
    struct buf run = BUF_INIT;
    buf_appendf(&run, "%s/%s", grant->kind, grant->lease);
    struct call call = {"open_pin", {buf_text(&run), grant->holder}, 3, .ends_with_ttl = true};
    bool is_open = expect(pin, &call, "intact", error);
    if (is_open)
        atomic_store(&pin->until_ms, call.until_ms);
    buf_release(&run);
    return is_open;
}

/* A command line names far fewer rows than one call takes. */
static bool pin_type(struct pin *pin, const struct pins_type *type, struct error *error) {
    size_t size = strlen(type->type);
    struct buf ids = BUF_INIT;
    json_t *list = json_build_array();
    bool is_whole = false;
    for (size_t i = 0; i < pin->plan.resource_count; i++) {
        const char *resource = pin->plan.resources[i];
        if (strncmp(resource, type->type, size) != 0 || resource[size] != '/')
            continue;
        const char *id = resource + size + 1;
        is_whole |= strcmp(id, "*") == 0;
        json_build_add_text(list, id);
    }
    json_build_finish(list, &ids);
    struct call call = {"pin_rows", {type->name, is_whole ? NULL : buf_text(&ids)}, .more_count = 2};
    bool is_pinned = expect(pin, &call, "pinned", error);
    buf_release(&ids);
    return is_pinned;
}

bool pin_take(struct pin *pin, struct lease_run *run, struct buf *digest, struct error *error) {
    char parts[24];
    pin->run = run;
    snprintf(pin->fence, sizeof pin->fence, "%" PRId64, lease_run_grant(run)->fence);
    snprintf(parts, sizeof parts, "%zu", pin->plan.type_count);
    if (!open_pin(pin, error))
        return false;
    for (size_t i = 0; i < pin->plan.type_count; i++)
        if (!pin_type(pin, &pin->plan.types[i], error))
            return false;
    struct call call = {"seal_pin", {parts}, .more_count = 1};
    if (!expect(pin, &call, "intact", error))
        return false;
    if (pin->plan.type_count > 0)
        buf_append_text(digest, call.answer.detail);
    return true;
}

/* ---- keeping ---- */

void pin_extend(struct pin *pin) {
    int64_t until_ms = atomic_load(&pin->until_ms);
    if (until_ms == 0 || watchdog_clock_ms() + lease_run_remaining_ms(pin->run) < until_ms + RENEWAL_MIN_MS)
        return;
    struct call call = {"extend_pin", .more_count = 1, .ends_with_ttl = true};
    if (!call_once(pin, &pin->extending_db, (int)(pin->plan.ttl_ms / 6), &call, &pin->failure))
        return;
    if (is(&call, "intact")) {
        error_clear(&pin->failure);
        atomic_store(&pin->until_ms, call.until_ms);
    } else if (!refuse(&call, &pin->failure) && !is(&call, "busy")) {
        atomic_store(&pin->until_ms, 0);
    }
}

int64_t pin_remaining_ms(struct pin *pin) {
    int64_t remaining_ms = atomic_load(&pin->until_ms) - watchdog_clock_ms();
    return remaining_ms > 0 ? remaining_ms : 0;
}

/* On a new connection: after a failover, the old one may lead to the former primary, which calls the pin intact
 * although its successor lacks the command's commits. */
bool pin_close(struct pin *pin, const char **ret_verdict, struct error *error) {
    app_db_free(pin->db);
    pin->db = NULL;
    struct call call = {.routine = "close_pin"};
    if (!call_patiently(pin, &call, error))
        return false;
    if (!is(&call, "unchanged") && !is(&call, "changed"))
        return refuse(&call, error);
    *ret_verdict = is(&call, "changed") ? "changed" : "unchanged";
    return true;
}

void pin_release(struct pin *pin) {
    app_db_free(pin->db);
    app_db_free(pin->extending_db);
}

/* POST /api/v1/resolve?kind=K&lease=L: an operator's word about a case, as `leasectl resolve` sends it. The body is the command's data
 * (schemas/command.resolve.json): who, why, what, and the fence that was seen.
 * The routes retry, cancel, dismiss, retire, pause and resume work the same way. GET /api/v1/payload needs the same token.
 *
 * Nothing is decided here. The command goes to the kind's topic, a coordinator compares the fence and answers, and the answer is read from the
 * journal by the command's source and id. Who asks needs the token in a header, which no page of another site can make a browser send. */
#include "coordinator/console/console_private.h"
#include "coordinator/console/rows.h"

#include "common/clock.h"
#include "common/event_text.h"
#include "common/kafka_producer.h"
#include "common/lease.h"
#include "coordinator/compose/compose.h"
#include "coordinator/report/text.h"

#include <stdlib.h>
#include <string.h>

enum {
    WAIT_MS = 15 * 1000, /* for the answer */
    LOOK_MS = 200,
    ROWS = 50,           /* of the lease's newest ones: the answer is among them */
    TYPE_SIZE = LEASE_KIND_MAX + 16,
};

const char act_source[] = "/console";

const char act_notice[] = "\"notice\":\"A holder learns of this at its next renewal, within a third of the TTL, and can commit in its own "
                          "database until then. To revoke a run's pin there now, repeat this with leasectl, with LEASE_APP_DATABASE_FILE set.\",";

struct act {
    struct console *console;
    struct kafka_producer *producer; /* its own: there is none while nobody acts */
    char id[COMPOSE_ID_SIZE];
    enum lease_command command;
    bool was_held;
    char *kind, *lease;
    int64_t until_us, look_us;
};

static void forget(void *state) {
    struct act *act = state;
    kafka_producer_free(act->producer);
    act->console->acts--;
    free(act->kind);
    free(act->lease);
    free(act);
}

/* ---- who may ----------------------------------------------------------------------------------------------- */

bool act_is_allowed(const struct console *console, struct http_reply *reply) {
    if (login_has_token(&console->login, reply->request))
        return true;
    login_refuse(reply);
    return false;
}

bool act_has_room(const struct console *console, struct http_reply *reply) {
    if (console->acts < CONSOLE_ACTS_MAX)
        return true;
    api_fail(reply, 503, "too_many", "too many actions are in progress: try again in a moment");
    return false;
}

/* ---- what is sent ------------------------------------------------------------------------------------------ */

/* A job, and a period that has never begun, have no lease. What is reported about them can still be dismissed or retired. */
static bool is_known(struct console *console, enum lease_command command, struct http_reply *reply, const char *kind, const char *lease,
                     bool *ret_is_held) {
    const char *values[OUTPUT_COLUMNS_MAX];
    struct report_rows rows;
    struct error error;
    if (kind == NULL || lease == NULL || event_text_id((struct slice){lease, strlen(lease)}) != EVENT_REASON_NONE) {
        api_fail(reply, 400, "lease", "missing or invalid lease: use ?kind=KIND&lease=ID");
        return false;
    }
    bool is_asked = console_ask(console, &report_lease, REPORT_WHOLE, (const char *const[]){kind, lease}, 1, &rows, &error);
    bool is_there = is_asked && (rows.count > 0 || command == LEASE_COMMAND_DISMISS || command == LEASE_COMMAND_RETIRE);
    if (!is_asked)
        api_fail(reply, console_status_of(&error), error.code, error.message);
    else if (!is_there)
        api_fail(reply, 404, "unknown", "there is no such lease");
    if (is_there && rows.count > 0) {
        report_read(&rows, 0, values);
        *ret_is_held = strcmp(values[rows_column(&report_lease, "state")], "held") == 0;
    }
    report_release(&rows);
    return is_there;
}

static bool is_known_kind(struct console *console, struct http_reply *reply, const char *kind) {
    struct report_rows rows;
    struct error error;
    if (kind == NULL || http_request_argument(reply->request, "lease") != NULL) {
        api_fail(reply, 400, "kind", "this action applies to a whole kind: use ?kind=KIND");
        return false;
    }
    /* A report that finds nothing checks the kind. */
    bool is_there = console_ask(console, &report_lease, REPORT_WHOLE, (const char *const[]){kind, ""}, 1, &rows, &error);
    if (!is_there)
        api_fail(reply, console_status_of(&error), error.code, error.message);
    report_release(&rows);
    return is_there;
}

static bool compose_word(struct compose *compose, enum lease_command command, const struct http_request *request, struct error *error) {
    const struct buf *body = http_request_body(request);
    if (memchr(buf_text(body), '\0', body->size) != NULL || !compose_begin(compose, buf_text(body), error))
        return error_set(error, ERROR_REJECT, "invalid_json", "the body is not a JSON object");
    const char *actor = document_text(compose->data, "actor"), *reason = document_text(compose->data, "reason");
    bool lacks_one = actor == NULL || reason == NULL;
    /* The coordinator refuses a resolve without them, and names the field. For the other commands, both are optional there. */
    if (lacks_one ? command != LEASE_COMMAND_RESOLVE : text_is_blank(actor) || text_is_blank(reason))
        return error_set(error, ERROR_REJECT, "missing", "actor and reason are required; both are recorded in the journal");
    return true;
}

/* Checked here, or the coordinator would refuse every single command. */
bool act_read_who(const struct http_request *request, struct buf *data, struct error *error) {
    struct compose compose = {0};
    bool is_ok = compose_word(&compose, LEASE_COMMAND_RETRY, request, error);
    const char *actor = is_ok ? document_text(compose.data, "actor") : "", *reason = is_ok ? document_text(compose.data, "reason") : "";
    if (is_ok && (event_text_id((struct slice){actor, strlen(actor)}) != EVENT_REASON_NONE ||
                  event_text_reason((struct slice){reason, strlen(reason)}) != EVENT_REASON_NONE))
        is_ok = error_set(error, ERROR_REJECT, "malformed", "the actor must be " EVENT_RULE_ID ", and the reason " EVENT_RULE_REASON);
    if (is_ok)
        document_format(compose.data, data);
    compose_release(&compose);
    return is_ok;
}

static bool produce(struct act *act, const struct compose *compose, struct error *error) {
    const struct console_options *console = &act->console->options;
    const struct kafka_producer_options options = {.settings = console->kafka, .delivery_ms = WAIT_MS};
    struct buf topic = BUF_INIT;
    buf_append_text(&topic, console->topic_prefix);
    bool is_sent = compose_topic(compose->type, &topic) && kafka_producer_new(&options, &act->producer, error);
    if (is_sent) {
        const struct kafka_record record = compose_record(compose, buf_text(&topic));
        is_sent = kafka_producer_send(act->producer, &record, 0, error);
    }
    buf_release(&topic);
    return is_sent;
}

static bool send_word(struct act *act, const struct http_request *request, struct error *error) {
    char type[TYPE_SIZE];
    struct compose compose = {.type = type, .subject = act->lease, .source = act_source, .id = act->id};
    compose_make_id(act->id);
    snprintf(type, sizeof type, "%s.%s", act->kind, lease_command_name(act->command));
    bool is_sent = compose_word(&compose, act->command, request, error);
    if (is_sent)
        compose_finish(&compose);
    is_sent = is_sent && produce(act, &compose, error);
    compose_release(&compose);
    return is_sent;
}

static void begin(struct console *console, enum lease_command command, struct http_reply *reply) {
    bool is_for_kind = command == LEASE_COMMAND_PAUSE || command == LEASE_COMMAND_RESUME;
    const char *kind = http_request_argument(reply->request, "kind"), *lease = is_for_kind ? kind : http_request_argument(reply->request, "lease");
    struct error error;
    bool is_held = false;
    if (!act_is_allowed(console, reply) || !(is_for_kind ? is_known_kind(console, reply, kind) : is_known(console, command, reply, kind, lease, &is_held)))
        return;
    if (!act_has_room(console, reply))
        return;
    struct act *act = memory_alloc(sizeof *act);
    *act = (struct act){.console = console, .command = command, .was_held = is_held, .kind = memory_copy_text(kind), .lease = memory_copy_text(lease),
                        .until_us = clock_monotonic_us() + WAIT_MS * 1000};
    console->acts++;
    reply->state = act;
    reply->forget = forget;
    if (send_word(act, reply->request, &error))
        reply->next = HTTP_LATER;
    else
        api_fail(reply, console_status_of(&error), error.code, error.message);
    log_write(console->options.log, LOG_INFO, "an operator's word by the console", "kind", kind, "lease", lease, "message_id", act->id, NULL);
}

/* ---- what became of it ------------------------------------------------------------------------------------- */

/* Refusals, as the one who asked should understand them. */
static const struct {
    enum lease_outcome outcome;
    unsigned status;
    const char *message;
} refusals[] = {
    {LEASE_OUTCOME_STALE, 409, "The lease's fence has changed. Reload the page."},
    {LEASE_OUTCOME_FINAL, 409, "The lease has already ended."},
    {LEASE_OUTCOME_HELD, 409, "The lease is live. Use leasectl release to revoke it."},
    {LEASE_OUTCOME_OUT_OF_STEP, 409, "The lease's state does not allow this. Only held work can be extended, only a grant released, only ended work retried, only a failure dismissed, and unfenced work cannot be cancelled."},
    {LEASE_OUTCOME_UNKNOWN, 404, "There is no such lease, and nothing is reported under its name."},
    {LEASE_OUTCOME_MALFORMED, 400, "The command is invalid."},
};

static void answer_outcome(const struct act *act, struct http_reply *reply, const struct report_rows *rows, const char *event, const char *const *values) {
    enum lease_outcome outcome;
    const char *message = "The command was refused.";
    bool is_refused = lease_outcome_parse(event, strlen(event), &outcome) && lease_outcome_is_refusal(outcome);
    reply->content_type = "application/json";
    reply->status = is_refused ? 409 : 200;
    for (size_t i = 0; is_refused && i < sizeof refusals / sizeof refusals[0]; i++)
        if (refusals[i].outcome == outcome) {
            reply->status = refusals[i].status;
            message = refusals[i].message;
        }
    const char *reason = values[rows_column(rows->report, "reason")];
    if (is_refused && reason != NULL && strcmp(reason, "unseen") == 0)
        message = "Nothing was done, because this has changed since the page was loaded. Close this dialog, and read the page again.";
    buf_append_byte(&reply->body, '{');
    if (is_refused)
        buf_appendf(&reply->body, "\"error\":\"%s\",\"message\":\"%s\",", event, message);
    if (act->was_held && (strcmp(event, "cancelled") == 0 || strcmp(event, "released") == 0))
        buf_append_text(&reply->body, act_notice);
    buf_append_text(&reply->body, "\"answer\":");
    api_append_row(&reply->body, rows->report, values);
    buf_append_text(&reply->body, "}\n");
}

static bool find_answer(const struct act *act, struct http_reply *reply) {
    const size_t from = rows_column(&report_timeline, "source"), id = rows_column(&report_timeline, "message_id"), event = rows_column(&report_timeline, "event");
    const char *values[OUTPUT_COLUMNS_MAX];
    struct report_rows rows;
    struct error error;
    bool is_found = false;
    bool is_asked = console_ask(act->console, &report_timeline, REPORT_WHOLE, (const char *const[]){act->kind, act->lease}, ROWS, &rows, &error);
    for (size_t i = 0; is_asked && !is_found && i < rows.count; i++) {
        report_read(&rows, i, values);
        is_found = values[id] != NULL && strcmp(values[id], act->id) == 0 && values[from] != NULL && strcmp(values[from], act_source) == 0;
    }
    if (is_found)
        answer_outcome(act, reply, &rows, values[event], values);
    report_release(&rows);
    return is_found;
}

static void go_on(struct act *act, struct http_reply *reply) {
    int64_t now_us = clock_monotonic_us();
    kafka_producer_poll(act->producer, 0);
    const struct error *stopped = kafka_producer_stopped(act->producer);
    reply->next = HTTP_LATER;
    if (stopped != NULL) {
        reply->next = HTTP_DONE;
        api_fail(reply, 503, stopped->code, stopped->message);
        return;
    }
    if (now_us < act->look_us)
        return;
    act->look_us = now_us + LOOK_MS * 1000;
    if (find_answer(act, reply)) {
        act->console->kept.due_us = 0; /* the operator expects to see the change in the counts */
        reply->next = HTTP_DONE;
    } else if (now_us >= act->until_us) {
        reply->next = HTTP_DONE;
        api_fail(reply, 504, "no_answer", "Timed out waiting for the result. The command may still be applied: check the timeline.");
    }
}

static void answer_action(struct console *console, const void *about, struct http_reply *reply) {
    const enum lease_command *command = about;
    if (reply->state == NULL)
        begin(console, *command, reply);
    else
        go_on(reply->state, reply);
}

static void answer_payload(struct console *console, const void *about, struct http_reply *reply) {
    if (act_is_allowed(console, reply))
        api_answer_report(console, about, reply);
}

void act_add_routes(struct console *console) {
    static const enum lease_command commands[] = {LEASE_COMMAND_RESOLVE, LEASE_COMMAND_RETRY, LEASE_COMMAND_CANCEL, LEASE_COMMAND_PAUSE, LEASE_COMMAND_RESUME,
                                                  LEASE_COMMAND_DISMISS, LEASE_COMMAND_RETIRE};
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        console_add_route(console, "POST /api/v1/", lease_command_name(commands[i]), answer_action, &commands[i]);
    console_add_route(console, "/api/v1/", report_payload.name, answer_payload, &report_payload);
}

/* Decisions as they are made, as server-sent events: /api/v1/live. An event's id is its number in the journal, so that a browser which was cut off
 * goes on where it was (Last-Event-ID); ?after=N begins there, too.
 *
 * Each listener has its own place and asks for what is behind it once a second: a few looks by key. One that stays behind for long is
 * taken to the end, with an event "gap": nobody reads a thousand decisions a second. */
#include "coordinator/console/console_private.h"

#include "common/clock.h"
#include "coordinator/report/text.h"

#include <stdlib.h>
#include <string.h>

enum {
    LOOK_MS = 1000,
    BEAT_MS = 15 * 1000,         /* of silence: proxies end what is silent for a minute, and a machine that has vanished is noticed by it */
    LIFE_MS = 3600 * 1000,       /* then the browser connects again */
    ROWS = 200,                  /* of one look */
    LOOKS_BEHIND = 10,
    NUMBER_SIZE = 24,
};

static const struct output_column columns[] = {
    {"number", "NUMBER", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"at", "WHEN", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"id", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"lease", "LEASE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"command", "COMMAND", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"event", "EVENT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"holder", "HOLDER", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"fence", "FENCE", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"why", "WHY", OUTPUT_TEXT, OUTPUT_ONLY_TABLE},
    {"reason", "REASON", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"field", "FIELD", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"held_by", "HELD BY", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"source", "SOURCE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"message_id", "ID", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
};
#define DECISIONS .name = "decisions", .summary = "decisions, as they are made", .columns = columns, .column_count = sizeof columns / sizeof columns[0]

static const struct report following = {DECISIONS, .parameters = {{.name = "after", .type = REPORT_NUMBER}}};
const struct report console_latest = {DECISIONS, .parameters = {{.name = "after", .type = REPORT_NUMBER}}, .is_tail = true};

struct listener {
    struct console *console;
    char after[NUMBER_SIZE]; /* the last number that was told; empty: nothing was decided yet */
    int64_t end_us, look_us, beat_us;
    int behind; /* looks in a row that found more than they could tell */
    bool is_away; /* the journal could not be read at the last look, and the listener knows */
};

static void forget(void *state) {
    struct listener *listener = state;
    listener->console->listeners--;
    free(listener);
}

static void note_last(struct listener *listener, const struct report_rows *rows) {
    const char *values[OUTPUT_COLUMNS_MAX];
    if (rows->count == 0)
        return;
    report_read(rows, rows->count - 1, values);
    snprintf(listener->after, sizeof listener->after, "%s", values[0]);
}

static void tell(const struct report_rows *rows, struct buf *body) {
    const char *values[OUTPUT_COLUMNS_MAX];
    for (size_t i = 0; i < rows->count; i++) {
        report_read(rows, i, values);
        buf_appendf(body, "id: %s\ndata: ", values[0]);
        api_append_row(body, rows->report, values);
        buf_append_text(body, "\n\n");
    }
}

static void go_to_the_end(struct listener *listener, struct buf *body) {
    struct report_rows rows;
    struct error error;
    if (console_ask(listener->console, &console_latest, REPORT_WHOLE, (const char *const[]){NULL}, 1, &rows, &error) && rows.count > 0) {
        note_last(listener, &rows);
        buf_appendf(body, "id: %s\nevent: gap\ndata: {}\n\n", listener->after);
    }
    report_release(&rows);
    listener->behind = 0;
}

/* Silence would say that nothing is decided. */
static void tell_whether_there(struct listener *listener, bool is_there, struct buf *body) {
    if (is_there != listener->is_away)
        return;
    listener->is_away = !is_there;
    buf_appendf(body, "event: %s\ndata: {}\n\n", is_there ? "back" : "away");
}

static void look(struct listener *listener, struct buf *body) {
    struct report_rows rows;
    struct error error;
    const char *after = listener->after[0] != '\0' ? listener->after : "0";
    bool is_there = console_ask(listener->console, &following, REPORT_WHOLE, (const char *const[]){after}, ROWS, &rows, &error);
    tell_whether_there(listener, is_there, body);
    if (is_there) {
        tell(&rows, body);
        note_last(listener, &rows);
        listener->behind = rows.is_cut ? listener->behind + 1 : 0;
    }
    report_release(&rows);
    if (listener->behind > LOOKS_BEHIND)
        go_to_the_end(listener, body);
}

static void go_on(struct listener *listener, struct http_reply *reply) {
    int64_t now_us = clock_monotonic_us();
    reply->next = now_us < listener->end_us ? HTTP_MORE : HTTP_DONE;
    if (now_us < listener->look_us)
        return;
    listener->look_us = now_us + LOOK_MS * 1000;
    look(listener, &reply->body);
    if (reply->body.size == 0 && now_us >= listener->beat_us)
        buf_append_text(&reply->body, ": still here\n\n");
    if (reply->body.size > 0)
        listener->beat_us = now_us + BEAT_MS * 1000;
}

/* From where? The browser's own word counts more than the address, which it repeats whenever it comes back. */
static bool read_place(struct console *console, struct http_reply *reply, struct listener *listener) {
    const char *after = http_request_header(reply->request, "Last-Event-ID");
    int64_t number;
    struct report_rows rows;
    struct error error;
    if (after == NULL || after[0] == '\0')
        after = http_request_argument(reply->request, "after");
    if (after != NULL && after[0] != '\0') {
        bool is_number = text_parse_number(after, &number) && number >= 0;
        if (is_number)
            snprintf(listener->after, sizeof listener->after, "%lld", (long long)number);
        else
            api_fail(reply, 400, "after", "expected a journal number");
        return is_number;
    }
    bool is_told = console_ask(console, &console_latest, REPORT_WHOLE, (const char *const[]){NULL}, 1, &rows, &error);
    if (is_told)
        note_last(listener, &rows);
    else
        api_fail(reply, console_status_of(&error), error.code, error.message);
    report_release(&rows);
    return is_told;
}

static void begin(struct console *console, struct http_reply *reply) {
    int64_t now_us = clock_monotonic_us();
    struct listener place = {.console = console, .end_us = now_us + (int64_t)LIFE_MS * 1000, .beat_us = now_us + BEAT_MS * 1000};
    if (console->listeners == CONSOLE_LISTENERS_MAX) {
        api_fail(reply, 503, "too_many", "too many live connections");
        return;
    }
    if (!read_place(console, reply, &place))
        return;
    struct listener *listener = memory_alloc(sizeof *listener);
    *listener = place;
    console->listeners++;
    reply->state = listener;
    reply->forget = forget;
    reply->content_type = "text/event-stream";
    buf_append_text(&reply->body, "retry: 2000\n\n");
    reply->next = HTTP_MORE;
}

static void answer_live(struct console *console, const void *about, struct http_reply *reply) {
    (void)about;
    if (reply->state == NULL)
        begin(console, reply);
    else
        go_on(reply->state, reply);
}

void live_add_routes(struct console *console) {
    console_add_route(console, "/api/v1/", "live", answer_live, NULL);
}

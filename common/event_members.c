/* The members of each command's data: one table of rows, one reader per type of member; see event_private.h. */
#include "common/event_private.h"
#include "common/json_text.h"

#include <assert.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_number(const json_t *value) {
    return json_is_integer(value) ||
           (json_is_string(value) && json_text_is_quoted_number(json_string_value(value), json_string_length(value)));
}

/* A string that is one, not a quoted number. */
bool event_take_text(const json_t *value, struct slice *ret) {
    if (!json_is_string(value) || is_number(value))
        return false;
    *ret = (struct slice){.data = json_string_value(value), .size = json_string_length(value)};
    return true;
}

/* ---- one reader per type ---- */

struct reading {
    struct decoder *decoder;
    struct slice text;   /* of the data object, as it came; of the item's */
    json_t *object;      /* the same, parsed */
    void *target;        /* what the members are read into: the command, or the item */
    bool is_item;
    size_t item;         /* its place among the items */
    const json_t *items; /* the list of them, until it is gone through */
};

struct member {
    const char *name;
    bool (*read)(struct reading *reading, const struct member *member, const json_t *value);
    bool is_required;
    size_t offset; /* of the destination in struct command; of an item's member in struct command_item */
    int64_t min;
    int64_t max;
};

/* At a member: `name`, or `items[i].name`. */
static bool fault_at(struct reading *reading, enum event_reason reason, const char *name) {
    if (!reading->is_item)
        return event_fault_text(reading->decoder, reason, name);
    struct buf field = BUF_INIT;
    buf_appendf(&field, "items[%zu].%s", reading->item, name);
    event_fault(reading->decoder, reason, buf_text(&field), field.size);
    buf_release(&field);
    return false;
}

static bool fault_of(struct reading *reading, const struct member *member, enum event_reason reason) {
    return fault_at(reading, reason, member->name);
}

/* A fault of a member, with its detail. */
#define REFUSE(reading, member, reason, ...) (fault_of(reading, member, reason), event_explain((reading)->decoder, __VA_ARGS__))

static void *destination(struct reading *reading, const struct member *member) {
    return (char *)reading->target + member->offset;
}

/* In any spelling, also inside a string, as protobuf's JSON writes 64-bit integers. */
static bool take_whole_number(const json_t *value, int64_t *ret_number) {
    *ret_number = json_integer_value(value);
    if (!json_is_string(value))
        return json_is_integer(value);
    size_t mark = is_number(value) ? 1 : 0;
    struct slice text = {json_string_value(value) + mark, json_string_length(value) - mark};
    /* A plain integer is never marked, so the sender wrote that byte. */
    bool is_forged = mark > 0 && text.size <= 18 && strspn(text.data, "0123456789") == text.size;
    return !is_forged && json_text_whole_number(text.data, text.size, ret_number);
}

static bool read_integer(struct reading *reading, const struct member *member, const json_t *value) {
    int64_t number;
    bool is_whole = take_whole_number(value, &number);
    if (!is_whole || number < member->min || number > member->max)
        return REFUSE(reading, member, is_whole ? EVENT_OUT_OF_RANGE : EVENT_WRONG_TYPE,
                      "must be a whole number (an integer) from %" PRId64 " to %" PRId64, member->min, member->max);
    *(int64_t *)destination(reading, member) = number;
    return true;
}

/* null: the lease had none. */
static bool read_seen_fence(struct reading *reading, const struct member *member, const json_t *value) {
    return json_is_null(value) || read_integer(reading, member, value);
}

static bool read_boolean(struct reading *reading, const struct member *member, const json_t *value) {
    if (!json_is_boolean(value))
        return REFUSE(reading, member, EVENT_WRONG_TYPE, "must be a JSON boolean: true or false, without quotes");
    *(int *)destination(reading, member) = json_is_true(value) ? 1 : 0;
    return true;
}

static bool read_checked(struct reading *reading, const struct member *member, const json_t *value,
                         enum event_reason (*check)(struct slice), const char *rule) {
    struct slice text;
    if (!event_take_text(value, &text))
        return REFUSE(reading, member, EVENT_WRONG_TYPE, "must be a JSON string: %s", rule);
    enum event_reason reason = check(text);
    if (reason != EVENT_REASON_NONE)
        return REFUSE(reading, member, reason, "must be %s", rule);
    *(const char **)destination(reading, member) = command_copy(reading->decoder->command, text.data, text.size);
    return true;
}

static bool read_id(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, event_text_id, EVENT_RULE_ID);
}

static bool read_step(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, event_text_step, EVENT_RULE_STEP);
}

static bool read_job(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, event_text_job, EVENT_RULE_JOB);
}

static bool read_digest(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, event_text_digest, EVENT_RULE_DIGEST);
}

/* `choices` ends with NULL. */
static enum event_reason check_choice(struct slice text, const char *const *choices) {
    for (; *choices != NULL; choices++)
        if (strlen(*choices) == text.size && memcmp(*choices, text.data, text.size) == 0)
            return EVENT_REASON_NONE;
    return EVENT_OUT_OF_RANGE;
}

static enum event_reason check_basis(struct slice text) {
    return check_choice(text, (const char *const[]){"unchanged", "changed", NULL});
}

static bool read_basis(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_basis, "unchanged or changed");
}

static enum event_reason check_verdict(struct slice text) {
    return check_choice(text, (const char *const[]){"done", "not_done", "extend", "release", NULL});
}

static bool read_verdict(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_verdict, "done, not_done, extend or release");
}

static enum event_reason check_closing(struct slice text) {
    return check_choice(text, (const char *const[]){"paid_elsewhere", "abandoned", "before_paying", NULL});
}

static bool read_closing(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_closing, "paid_elsewhere, abandoned or before_paying");
}

static enum event_reason check_acceptance(struct slice text) {
    return check_choice(text, (const char *const[]){"change", NULL});
}

static bool read_acceptance(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_acceptance, "change");
}

static enum event_reason check_payment_verdict(struct slice text) {
    return check_choice(text, (const char *const[]){"paid_elsewhere", NULL});
}

static bool read_payment_verdict(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_payment_verdict, "paid_elsewhere");
}

static enum event_reason check_cause(struct slice text) {
    return check_choice(text, (const char *const[]){"restore", "requeue", NULL});
}

static bool read_cause(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_cause, "restore or requeue");
}

static enum event_reason check_report_code(struct slice text) {
    return check_choice(text, (const char *const[]){"waiting", "foreign", "blocked", "changed", "unprotected", "unprepared", "lost", "new", "deleter", "holds", NULL});
}

static bool read_report_code(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_report_code, "waiting, foreign, blocked, changed, unprotected, unprepared, lost, new or deleter");
}

static enum event_reason check_every(struct slice text) {
    return check_choice(text, (const char *const[]){"day", "week", "month", NULL});
}

static bool read_every(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_every, "day, week or month");
}

static enum event_reason check_allow(struct slice text) {
    return check_choice(text, (const char *const[]){"add", "move", "restored", NULL});
}

static bool read_allow(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_allow, "add, move or restored");
}

static enum event_reason check_place(struct slice text) {
    return text.size > 64 ? EVENT_TOO_LONG : event_text_id(text);
}

static bool read_place(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, check_place, "1 to 64 bytes without control characters");
}

static bool read_reason(struct reading *reading, const struct member *member, const json_t *value) {
    return read_checked(reading, member, value, event_text_reason, EVENT_RULE_REASON);
}

static const char *copy_clean_reason(struct command *command, struct slice text) {
    struct buf clean = BUF_INIT;
    event_text_clean_reason(&clean, text);
    const char *copy = command_copy(command, clean.data, clean.size);
    buf_release(&clean);
    return copy;
}

/* Never refuses. A reason that is no string, such as an error code or object, is kept as its JSON text. */
static bool read_failure(struct reading *reading, const struct member *member, const json_t *value) {
    struct slice text = {0};
    struct json_member found;
    if (!event_take_text(value, &text) && json_text_find_member(reading->text.data, reading->text.size, member->name, &found))
        text = (struct slice){found.value, found.value_size};
    *(const char **)destination(reading, member) = copy_clean_reason(reading->decoder->command, text);
    return true;
}

/* The description of a job's database is any text. It is cleaned like a reason, because reports show it. */
static bool read_database(struct reading *reading, const struct member *member, const json_t *value) {
    struct slice text;
    if (!event_take_text(value, &text))
        return REFUSE(reading, member, EVENT_WRONG_TYPE, "must be a JSON string");
    return read_failure(reading, member, value);
}

/* Cleans and cuts the text instead of refusing it, because a refused renewal would cost the lease. */
static bool read_progress(struct reading *reading, const struct member *member, const json_t *value) {
    enum { PROGRESS_MAX = 200 }; /* characters: it is shown in a table */
    struct slice text;
    if (!event_take_text(value, &text))
        return REFUSE(reading, member, EVENT_WRONG_TYPE, "must be a JSON string, of which %d characters are kept", PROGRESS_MAX);
    struct buf clean = BUF_INIT;
    event_text_clean_line(&clean, text, PROGRESS_MAX);
    *(const char **)destination(reading, member) = command_copy(reading->decoder->command, buf_text(&clean), clean.size);
    buf_release(&clean);
    return true;
}

static bool read_claim_id(struct reading *reading, const struct member *member, const json_t *value) {
    struct slice text;
    if (!event_take_text(value, &text) || !claim_id_parse(text.data, text.size, destination(reading, member)))
        return REFUSE(reading, member, EVENT_WRONG_TYPE, "must be the grant's claim_id: a UUID of 36 characters, in lower case");
    if (!reading->is_item)
        reading->decoder->command->has_claim_id = true;
    return true;
}

static bool read_token(struct reading *reading, const struct member *member, const json_t *value) {
    struct slice text;
    if (!event_take_text(value, &text) || !token_is_well_formed(text.data, text.size))
        return REFUSE(reading, member, EVENT_WRONG_TYPE, "must be the grant's token: 64 hexadecimal digits, in lower case");
    char *token = destination(reading, member);
    memcpy(token, text.data, text.size);
    token[text.size] = '\0';
    return true;
}

/* The object's own text, so that no number is changed by having been read. */
static bool read_object(struct reading *reading, const struct member *member, const json_t *value) {
    if (!json_is_object(value))
        return REFUSE(reading, member, EVENT_WRONG_TYPE, "must be a JSON object, not an array, a number or a string (JSON encoded twice)");
    struct json_member found;
    if (!json_text_find_member(reading->text.data, reading->text.size, member->name, &found))
        return REFUSE(reading, member, EVENT_NOT_ALLOWED_CHARACTERS, EVENT_ESCAPED_NAME);
    struct buf compact = BUF_INIT;
    json_text_compact(found.value, found.value_size, &compact);
    bool fits = compact.size <= LEASE_PAYLOAD_MAX;
    if (fits)
        *(const char **)destination(reading, member) =
            command_copy(reading->decoder->command, buf_text(&compact), compact.size);
    buf_release(&compact);
    return fits || REFUSE(reading, member, EVENT_TOO_LONG, "the limit is %d bytes of compact JSON", LEASE_PAYLOAD_MAX);
}

/* ---- lists of names ---- */

struct list {
    const char **items;
    size_t count;
};

static bool fault_at_item(struct reading *reading, const struct member *member, enum event_reason reason, size_t i,
                          const char *rule) {
    char field[64];
    snprintf(field, sizeof field, "%s[%zu]", member->name, i);
    return EVENT_REFUSE(reading->decoder, reason, field, "must be %s", rule);
}

static bool check_array(struct reading *reading, const struct member *member, const json_t *value) {
    size_t count = json_array_size(value);
    if (count > 0 && count <= (size_t)member->max)
        return true;
    enum event_reason reason = !json_is_array(value) ? EVENT_WRONG_TYPE : count == 0 ? EVENT_EMPTY : EVENT_TOO_MANY;
    return REFUSE(reading, member, reason, "must be an array of 1 to %" PRId64 " elements%s", member->max,
                  member->is_required ? "" : ", or unset");
}

static int compare_items(const void *left, const void *right) {
    const char *const *a = *(const char *const *const *)left;
    const char *const *b = *(const char *const *const *)right;
    int order = strcmp(*a, *b);
    return order != 0 ? order : (a > b) - (a < b);
}

/* The index of the first item that stands before it already; `count` if all are distinct. Sorts pointers to the items,
 * so equal ones are neighbours in their order. */
static size_t first_repeated(const struct list *list) {
    const char ***sorted = memory_alloc_array(list->count, sizeof *sorted);
    for (size_t i = 0; i < list->count; i++)
        sorted[i] = &list->items[i];
    qsort(sorted, list->count, sizeof *sorted, compare_items);
    size_t first = list->count;
    for (size_t i = 1; i < list->count; i++) {
        size_t index = (size_t)(sorted[i] - list->items);
        if (index < first && strcmp(*sorted[i], *sorted[i - 1]) == 0)
            first = index;
    }
    free(sorted);
    return first;
}

static bool read_list(struct reading *reading, const struct member *member, const json_t *value,
                      enum event_reason (*check)(struct slice), const char *rule, struct list *ret_list) {
    struct command *command = reading->decoder->command;
    if (!check_array(reading, member, value))
        return false;
    size_t count = json_array_size(value);
    struct list list = {.items = command_take(command, count * sizeof(char *)), .count = count};
    for (size_t i = 0; i < count; i++) {
        struct slice text;
        if (!event_take_text(json_array_get(value, i), &text))
            return fault_at_item(reading, member, EVENT_WRONG_TYPE, i, rule);
        enum event_reason reason = check(text);
        if (reason != EVENT_REASON_NONE)
            return fault_at_item(reading, member, reason, i, rule);
        list.items[i] = command_copy(command, text.data, text.size);
    }
    size_t repeated = first_repeated(&list);
    if (repeated < count)
        return fault_at_item(reading, member, EVENT_REPEATED, repeated, "listed only once");
    *ret_list = list;
    return true;
}

static bool read_resources(struct reading *reading, const struct member *member, const json_t *value) {
    struct list list = {0};
    bool is_start = reading->decoder->command->command == LEASE_COMMAND_START;
    if (!read_list(reading, member, value, is_start ? event_text_start_resource : event_text_resource, EVENT_RULE_RESOURCE, &list))
        return false;
    reading->decoder->command->resources = list.items;
    reading->decoder->command->resource_count = list.count;
    return true;
}

static bool read_tables(struct reading *reading, const struct member *member, const json_t *value) {
    struct list list = {0};
    if (!read_list(reading, member, value, event_text_table, EVENT_RULE_TABLE, &list))
        return false;
    reading->decoder->command->tables = list.items;
    reading->decoder->command->table_count = list.count;
    return true;
}

static bool read_pinned(struct reading *reading, const struct member *member, const json_t *value) {
    struct list list = {0};
    if (!read_list(reading, member, value, event_text_table, EVENT_RULE_TABLE, &list))
        return false;
    reading->decoder->command->pinned = list.items;
    reading->decoder->command->pinned_count = list.count;
    return true;
}

/* ---- the members of each command ---- */

/* Left for the end, when the rest is known to be right. */
static bool read_items(struct reading *reading, const struct member *member, const json_t *value) {
    if (!check_array(reading, member, value))
        return false;
    reading->items = value;
    return true;
}

#define AT(member) offsetof(struct command, member)
#define HOLDER {"holder", read_id, true, AT(holder), 0, 0}
#define TTL {"ttl_ms", read_integer, false, AT(ttl_ms), 1, LEASE_TTL_MS_MAX}
/* What only the holder of a grant knows. */
#define GRANT                                                                                                          \
    HOLDER, {"fence", read_integer, true, AT(fence), 1, LEASE_FENCE_MAX},                                              \
        {"claim_id", read_claim_id, true, AT(claim_id), 0, 0}, {"token", read_token, true, AT(token), 0, 0}
#define COUNT(name, where, is_required) {name, read_integer, is_required, AT(where), 0, LEASE_FENCE_MAX}
#define WAIT {"wait_ms", read_integer, false, AT(wait_ms), 0, LEASE_WAIT_MS_MAX}
#define DELAY {"delay_ms", read_integer, false, AT(delay_ms), 0, LEASE_DELAY_MS_MAX}
#define AGAIN {"again", read_boolean, false, AT(again), 0, 0}
#define ROLLED_BACK {"rolled_back", read_boolean, false, AT(rolled_back), 0, 0}
#define PROGRESS {"progress", read_progress, false, AT(progress), 0, 0}
#define PAYMENT_MAX 9999
#define OBJECT(name) {name, read_object, false, AT(payload), 0, 0}

static const struct member start_members[] = {
    HOLDER, TTL,
    {"resources", read_resources, false, AT(resources), 1, LEASE_RESOURCES_MAX},
    {"more", read_boolean, false, AT(more), 0, 0},
    {"require_guarded", read_boolean, false, AT(require_guarded), 0, 0},
    {"tables", read_tables, false, AT(tables), 1, LEASE_TABLES_MAX},
    WAIT,
    COUNT("refresh", refresh, false),
    OBJECT("payload"),
    AGAIN,
    {"min_hold_ms", read_integer, false, AT(min_hold_ms), 0, LEASE_DELAY_MS_MAX},
    {"expect_every_ms", read_integer, false, AT(expect_every_ms), 1, LEASE_EXPECT_MS_MAX},
    {"recurring", read_boolean, false, AT(recurring), 0, 0},
    {"afresh", read_boolean, false, AT(afresh), 0, 0},
    {"pinned", read_pinned, false, AT(pinned), 1, LEASE_TABLES_MAX},
    {"job", read_job, false, AT(job), 0, 0},
    {"scheduled", read_boolean, false, AT(scheduled), 0, 0},
};
static const struct member cover_members[] = {
    GRANT, {"resources", read_resources, true, AT(resources), 1, LEASE_RESOURCES_MAX},
};
static const struct member begin_members[] = {GRANT, COUNT("count", count, true)};
static const struct member request_members[] = {OBJECT("payload"), DELAY, AGAIN};
static const struct member claim_members[] = {
    {"holder", read_id, false, AT(holder), 0, 0},
    COUNT("credit_total", credit_total, true),
    COUNT("refresh", refresh, true),
    WAIT,
    TTL,
    {"bundles", read_boolean, false, AT(bundles), 0, 0},
};
static const struct member renew_members[] = {
    GRANT, TTL, {"digest", read_digest, false, AT(read_digest), 0, 0}, {"committing", read_boolean, false, AT(committing), 0, 0},
    PROGRESS, {"started_over", read_progress, false, AT(why), 0, 0},
};
static const struct member advance_members[] = {GRANT, {"step", read_step, true, AT(step), 0, 0}};
#define TRANSFER {"transfer", read_object, false, AT(transfer), 0, 0}
static const struct member finish_members[] = {GRANT, OBJECT("result"), {"basis", read_basis, false, AT(basis), 0, 0}, TRANSFER};
static const struct member fail_members[] = {
    GRANT, {"reason", read_failure, false, AT(why), 0, 0}, {"retry", read_boolean, false, AT(retry), 0, 0}, DELAY,
    ROLLED_BACK, PROGRESS, {"code", read_failure, false, AT(code), 0, 0}, {"payment", read_integer, false, AT(count), 1, PAYMENT_MAX},
    TRANSFER,
};
static const struct member release_members[] = {GRANT, ROLLED_BACK, DELAY, {"reason", read_failure, false, AT(why), 0, 0}, TRANSFER};
/* Who and why are only looked at: they travel with the rest in the payload. */
static const struct member resolve_members[] = {
    {"actor", read_id, true, AT(payload), 0, 0},
    {"reason", read_reason, true, AT(payload), 0, 0},
    {"verdict", read_verdict, true, AT(resolution), 0, 0},
    {"fence", read_seen_fence, true, AT(fence), 1, LEASE_FENCE_MAX},
    TTL,
};
#define EDITOR {"editor", read_id, true, AT(holder), 0, 0}
static const struct member edit_members[] = {
    EDITOR,
    {"new", read_object, true, AT(payload), 0, 0},
    {"old", read_object, false, AT(old), 0, 0},
    {"follows", read_id, false, AT(edit_id), 0, 0},
    {"park_ms", read_integer, false, AT(park_ms), 1, LEASE_DELAY_MS_MAX},
};
static const struct member cancel_members[] = {EDITOR, {"edit", read_id, true, AT(edit_id), 0, 0}};
static const struct member leave_members[] = {HOLDER};
#define ACTION {"actor", read_id, false, AT(holder), 0, 0}, {"reason", read_reason, false, AT(why), 0, 0}
static const struct member action_members[] = {ACTION};
#define RESTART ACTION, {"start_over", read_boolean, false, AT(start_over), 0, 0}, {"fence", read_integer, false, AT(fence), 1, LEASE_FENCE_MAX}
static const struct member retry_members[] = {
    RESTART, {"accept", read_acceptance, false, AT(code), 0, 0}, {"verdict", read_payment_verdict, false, AT(resolution), 0, 0},
    {"seen", read_id, false, AT(seen), 0, 0}, TRANSFER,
};
#define CAUSE {"cause", read_cause, false, AT(resolution), 0, 0}
static const struct member pause_members[] = {ACTION, CAUSE};
static const struct member dismiss_members[] = {
    ACTION, {"what", read_id, false, AT(code), 0, 0}, {"seen", read_id, false, AT(seen), 0, 0}, CAUSE,
};
static const struct member close_members[] = {RESTART, {"close", read_closing, false, AT(code), 0, 0}, CAUSE};
static const struct member report_members[] = {
    HOLDER,
    {"code", read_report_code, false, AT(code), 0, 0},
    {"reason", read_failure, false, AT(why), 0, 0},
    {"every", read_every, false, AT(calendar.every), 0, 0},
    {"first", read_id, false, AT(calendar.first), 0, 0},
    {"next", read_id, false, AT(calendar.next), 0, 0},
    {"zone", read_id, false, AT(calendar.zone), 0, 0},
    {"delay_ms", read_integer, false, AT(delay_ms), 0, LEASE_EXPECT_MS_MAX},
    {"late_ms", read_integer, false, AT(calendar.late_ms), 0, LEASE_EXPECT_MS_MAX},
    {"after", read_job, false, AT(calendar.after), 0, 0},
    {"highest_fence", read_integer, false, AT(calendar.highest_fence), 0, LEASE_FENCE_MAX},
    {"place", read_database, false, AT(calendar.place), 0, 0},
    {"approve_ms", read_integer, false, AT(calendar.approve_ms), 0, LEASE_EXPECT_MS_MAX},
    AGAIN,
};
static const struct member announce_members[] = {
    {"place", read_place, true, AT(outbox.place), 0, 0},
    {"origin", read_place, true, AT(outbox.origin), 0, 0},
    {"server", read_place, true, AT(outbox.server), 0, 0},
    {"name", read_id, true, AT(outbox.name), 0, 0},
    {"mark", read_integer, true, AT(outbox.mark), 0, LEASE_FENCE_MAX},
    {"known", read_integer, false, AT(outbox.known), 0, LEASE_FENCE_MAX},
    {"was", read_place, false, AT(outbox.was), 0, 0},
    {"address", read_id, false, AT(outbox.address), 0, 0},
    {"highest_fence", read_integer, false, AT(outbox.highest_fence), 0, LEASE_FENCE_MAX},
    {"late_ms", read_integer, false, AT(outbox.late_ms), 0, LEASE_FENCE_MAX},
    {"refused", read_integer, false, AT(outbox.refused), 0, LEASE_FENCE_MAX},
    {"copied", read_integer, false, AT(outbox.copied), 0, LEASE_FENCE_MAX},
    {"resumes", read_boolean, false, AT(outbox.resumes), 0, 0},
    {"allow", read_allow, false, AT(code), 0, 0},
    ACTION,
};

/* What stands between members, and defaults. */
static bool finish_start(struct reading *reading) {
    struct command *command = reading->decoder->command;
    if (command->more < 0)
        command->more = 0;
    if (command->table_count > 0 && command->more == 0)
        return EVENT_REFUSE(reading->decoder, EVENT_MISSING, "more", "a start with tables needs more: true");
    size_t size = command->job != NULL ? strlen(command->job) : 0;
    if (size > 0 && (strncmp(command->subject, command->job, size) != 0 || command->subject[size] != '/'))
        return EVENT_REFUSE(reading->decoder, EVENT_KEY_MISMATCH, "job", "the subject must begin with the job's name and a slash");
    return true;
}

/* A plain cancel or retry compares no fence, so it must not seem to. */
static bool finish_restart(struct reading *reading) {
    const struct command *command = reading->decoder->command;
    return command->fence == COMMAND_ABSENT || command->start_over == 1 ||
           EVENT_REFUSE(reading->decoder, EVENT_UNKNOWN_MEMBER, "fence", "is allowed only with start_over: true");
}

static void put_number(struct buf *json, const char *name, int64_t number) {
    if (number != COMMAND_ABSENT)
        buf_appendf(json, "%s\"%s\":%" PRId64, json->size > 1 ? "," : "", name, number);
}

static bool finish_announce(struct reading *reading) {
    struct command *command = reading->decoder->command;
    const struct command_outbox *outbox = &command->outbox;
    struct buf json = BUF_INIT;
    buf_append_byte(&json, '{');
    json_text_put_string(&json, "place", outbox->place);
    json_text_put_string(&json, "origin", outbox->origin);
    json_text_put_string(&json, "server", outbox->server);
    json_text_put_string(&json, "name", outbox->name);
    json_text_put_string(&json, "was", outbox->was);
    json_text_put_string(&json, "address", outbox->address);
    put_number(&json, "known", outbox->known);
    put_number(&json, "highest_fence", outbox->highest_fence);
    put_number(&json, "late_ms", outbox->late_ms);
    put_number(&json, "refused", outbox->refused);
    put_number(&json, "copied", outbox->copied);
    if (outbox->resumes == 1)
        buf_append_text(&json, ",\"resumes\":true");
    buf_appendf(&json, ",\"mark\":%" PRId64 "}", outbox->mark);
    command->payload = command_copy(command, json.data, json.size);
    buf_release(&json);
    return true;
}

/* SQL checks the calendar's days and its zone. */
static bool finish_report(struct reading *reading) {
    struct command *command = reading->decoder->command;
    const struct command_calendar *calendar = &command->calendar;
    const char *missing = calendar->first == NULL ? "first" : calendar->next == NULL ? "next" : calendar->zone == NULL ? "zone" : NULL;
    if (calendar->every == NULL && calendar->after == NULL && calendar->place == NULL &&
        calendar->highest_fence == COMMAND_ABSENT && calendar->approve_ms == COMMAND_ABSENT)
        return true;
    if (calendar->every != NULL && missing != NULL)
        return EVENT_REFUSE(reading->decoder, EVENT_MISSING, missing, "a calendar needs every, first, next and zone");
    struct buf json = BUF_INIT;
    buf_append_byte(&json, '{');
    json_text_put_string(&json, "every", calendar->every);
    json_text_put_string(&json, "first", calendar->first);
    json_text_put_string(&json, "next", calendar->next);
    json_text_put_string(&json, "zone", calendar->zone);
    json_text_put_string(&json, "after", calendar->after);
    json_text_put_string(&json, "place", calendar->place);
    put_number(&json, "delay_ms", command->delay_ms);
    put_number(&json, "late_ms", calendar->late_ms);
    put_number(&json, "highest_fence", calendar->highest_fence);
    put_number(&json, "approve_ms", calendar->approve_ms);
    buf_append_byte(&json, '}');
    command->payload = command_copy(command, json.data, json.size);
    buf_release(&json);
    return true;
}

static bool finish_claim(struct reading *reading) {
    struct command *command = reading->decoder->command;
    if (command->holder == NULL)
        command->holder = command->subject;
    return strcmp(command->holder, command->subject) == 0 ||
           EVENT_REFUSE(reading->decoder, EVENT_KEY_MISMATCH, "holder", "must equal the subject in this command");
}

static bool finish_fail(struct reading *reading) {
    struct command *command = reading->decoder->command;
    if (command->retry < 0)
        command->retry = 1;
    if (command->why == NULL)
        command->why = copy_clean_reason(command, (struct slice){0});
    return true;
}

/* The operator's fields in their order, with plain integers and without those that are unset. */
static void write_resolve(const struct command *command, json_t *data, struct buf *json) {
    const char *name;
    const json_t *value;
    json_object_foreach(data, name, value) {
        bool is_fence = strcmp(name, "fence") == 0;
        if (json_is_null(value) && !is_fence)
            continue;
        buf_appendf(json, "%c\"%s\":", json->size == 0 ? '{' : ',', name);
        if (json_is_null(value))
            buf_append_text(json, "null");
        else if (is_fence || strcmp(name, "ttl_ms") == 0)
            buf_append_number(json, is_fence ? command->fence : command->ttl_ms);
        else
            buf_json_string(json, json_string_value(value), json_string_length(value));
    }
    buf_append_byte(json, '}');
}

/* The payload is all that the operator said: it is kept with the answer, whatever that is. */
static bool finish_resolve(struct reading *reading) {
    struct command *command = reading->decoder->command;
    bool is_extended = strcmp(command->resolution, "extend") == 0, has_ttl = command->ttl_ms != COMMAND_ABSENT;
    if (is_extended != has_ttl)
        return EVENT_REFUSE(reading->decoder, is_extended ? EVENT_MISSING : EVENT_UNKNOWN_MEMBER, "ttl_ms",
                            "is required with the verdict extend, and not allowed otherwise");
    struct buf compact = BUF_INIT;
    write_resolve(command, reading->object, &compact);
    command->payload = command_copy(command, compact.data, compact.size);
    buf_release(&compact);
    return true;
}

/* What the author saw is told, or is what another edit will have made; both stand in the payload, as SQL wants it. */
static bool finish_edit(struct reading *reading) {
    struct command *command = reading->decoder->command;
    if (command->old == NULL && command->edit_id == NULL)
        return event_fault_text(reading->decoder, EVENT_MISSING, "old");
    struct buf payload = BUF_INIT;
    buf_appendf(&payload, "{\"new\":%s", command->payload);
    if (command->old != NULL)
        buf_appendf(&payload, ",\"old\":%s", command->old);
    buf_append_byte(&payload, '}');
    command->payload = command_copy(command, buf_text(&payload), payload.size);
    buf_release(&payload);
    return true;
}

/* Over many items: the subject is who holds them. */
static bool finish_many(struct reading *reading) {
    struct command *command = reading->decoder->command;
    return strcmp(command->holder, command->subject) == 0 ||
           EVENT_REFUSE(reading->decoder, EVENT_KEY_MISMATCH, "holder", "must equal the subject in this command");
}

static bool finish_failed_item(struct reading *reading) {
    struct command_item *item = reading->target;
    if (item->retry < 0)
        item->retry = 1;
    if (item->why == NULL)
        item->why = copy_clean_reason(reading->decoder->command, (struct slice){0});
    return true;
}

struct members {
    const struct member *rows;
    size_t count;
    bool (*finish)(struct reading *reading); /* NULL: nothing more */
};
#define ROWS(rows) (rows), sizeof(rows) / sizeof *(rows)
static const struct members members_of[LEASE_COMMAND_COUNT] = {
    [LEASE_COMMAND_START] = {ROWS(start_members), finish_start},
    [LEASE_COMMAND_COVER] = {ROWS(cover_members), NULL},
    [LEASE_COMMAND_BEGIN] = {ROWS(begin_members), NULL},
    [LEASE_COMMAND_REQUEST] = {ROWS(request_members), NULL},
    [LEASE_COMMAND_CLAIM] = {ROWS(claim_members), finish_claim},
    [LEASE_COMMAND_RENEW] = {ROWS(renew_members), NULL},
    [LEASE_COMMAND_ADVANCE] = {ROWS(advance_members), NULL},
    [LEASE_COMMAND_FINISH] = {ROWS(finish_members), NULL},
    [LEASE_COMMAND_FAIL] = {ROWS(fail_members), finish_fail},
    [LEASE_COMMAND_RELEASE] = {ROWS(release_members), NULL},
    [LEASE_COMMAND_RESOLVE] = {ROWS(resolve_members), finish_resolve},
    [LEASE_COMMAND_EDIT] = {ROWS(edit_members), finish_edit},
    [LEASE_COMMAND_CANCEL] = {ROWS(close_members), finish_restart},
    [LEASE_COMMAND_LEAVE] = {ROWS(leave_members), NULL},
    [LEASE_COMMAND_RETRY] = {ROWS(retry_members), finish_restart},
    [LEASE_COMMAND_PAUSE] = {ROWS(pause_members), NULL},
    [LEASE_COMMAND_RESUME] = {ROWS(action_members), NULL},
    [LEASE_COMMAND_DISMISS] = {ROWS(dismiss_members), NULL},
    [LEASE_COMMAND_RETIRE] = {ROWS(action_members), NULL},
    [LEASE_COMMAND_REPORT] = {ROWS(report_members), finish_report},
    [LEASE_COMMAND_ANNOUNCE] = {ROWS(announce_members), finish_announce},
};
static const struct members cancel_of_edit = {ROWS(cancel_members), NULL};

#define ITEM_AT(member) offsetof(struct command_item, member)
#define ITEMS {"items", read_items, true, 0, 1, LEASE_ITEMS_MAX}
#define ITEM                                                                                                           \
    {"lease", read_id, true, ITEM_AT(lease), 0, 0},                                                                    \
        {"fence", read_integer, true, ITEM_AT(fence), 1, LEASE_FENCE_MAX},                                             \
        {"claim_id", read_claim_id, true, ITEM_AT(claim_id), 0, 0}, {"token", read_token, true, ITEM_AT(token), 0, 0}

static const struct member many_members[] = {HOLDER, ITEMS};
static const struct member renew_many_members[] = {HOLDER, ITEMS, TTL};
static const struct member request_many_members[] = {ITEMS, DELAY, AGAIN, {"verbatim", read_boolean, false, AT(verbatim), 0, 0}};
static const struct member request_item[] = {
    {"lease", read_id, true, ITEM_AT(lease), 0, 0}, {"payload", read_object, false, ITEM_AT(payload), 0, 0},
    {"serial", read_integer, false, ITEM_AT(serial), 1, LEASE_FENCE_MAX},
};
static const struct member plain_item[] = {ITEM};
#define ITEM_TRANSFER {"transfer", read_object, false, ITEM_AT(transfer), 0, 0}
static const struct member release_item[] = {
    ITEM,
    {"delay_ms", read_integer, false, ITEM_AT(delay_ms), 0, LEASE_DELAY_MS_MAX},
    {"reason", read_failure, false, ITEM_AT(why), 0, 0},
    ITEM_TRANSFER,
};
static const struct member finish_item[] = {ITEM, {"result", read_object, false, ITEM_AT(payload), 0, 0}, ITEM_TRANSFER};
static const struct member fail_item[] = {
    ITEM,
    {"reason", read_failure, false, ITEM_AT(why), 0, 0},
    {"retry", read_boolean, false, ITEM_AT(retry), 0, 0},
    {"code", read_failure, false, ITEM_AT(code), 0, 0},
    {"payment", read_integer, false, ITEM_AT(payment), 1, PAYMENT_MAX},
    {"delay_ms", read_integer, false, ITEM_AT(delay_ms), 0, LEASE_DELAY_MS_MAX},
    ITEM_TRANSFER,
};

/* The other form of the commands that may name many items; an item's members are those of its command alone. */
struct many {
    struct members command;
    struct members item;
};
static const struct many many_of[LEASE_COMMAND_COUNT] = {
    [LEASE_COMMAND_REQUEST] = {{ROWS(request_many_members), NULL}, {ROWS(request_item), NULL}},
    [LEASE_COMMAND_RENEW] = {{ROWS(renew_many_members), finish_many}, {ROWS(plain_item), NULL}},
    [LEASE_COMMAND_FINISH] = {{ROWS(many_members), finish_many}, {ROWS(finish_item), NULL}},
    [LEASE_COMMAND_FAIL] = {{ROWS(many_members), finish_many}, {ROWS(fail_item), finish_failed_item}},
    [LEASE_COMMAND_RELEASE] = {{ROWS(many_members), finish_many}, {ROWS(release_item), NULL}},
};
enum { MEMBERS_MAX = 20 };

static size_t find_member(const struct members *members, const char *name) {
    for (size_t i = 0; i < members->count; i++)
        if (strcmp(members->rows[i].name, name) == 0)
            return i;
    return members->count;
}

static bool refuse_unknown(struct reading *reading, const struct members *members, const char *name) {
    struct buf known = BUF_INIT;
    for (size_t i = 0; i < members->count; i++)
        buf_appendf(&known, "%s%s", i > 0 ? ", " : "", members->rows[i].name);
    fault_at(reading, EVENT_UNKNOWN_MEMBER, name);
    event_explain(reading->decoder, "the known fields are %s", buf_text(&known));
    buf_release(&known);
    return false;
}

/* Unknown names come first: a misspelt one explains the one that is missing. */
static bool read_members(struct reading *reading, const struct members *members, json_t *data) {
    const json_t *found[MEMBERS_MAX] = {NULL};
    assert(members->count <= MEMBERS_MAX);
    reading->object = data;
    for (void *at = json_object_iter(data); at != NULL; at = json_object_iter_next(data, at)) {
        const char *name = json_object_iter_key(at);
        size_t i = find_member(members, name);
        bool null_has_meaning = i < members->count && members->rows[i].read == read_seen_fence;
        if (json_is_null(json_object_iter_value(at)) && !null_has_meaning)
            continue; /* unset, even if unknown: one class often serves all commands */
        if (i == members->count)
            return refuse_unknown(reading, members, name);
        found[i] = json_object_iter_value(at);
    }
    for (size_t i = 0; i < members->count; i++) {
        const struct member *member = &members->rows[i];
        if (found[i] != NULL && !member->read(reading, member, found[i]))
            return false;
        if (found[i] == NULL && member->is_required)
            return REFUSE(reading, member, EVENT_MISSING, "this command needs it");
    }
    return members->finish == NULL || members->finish(reading);
}

/* ---- the items of a command over many ---- */

/* Every item with `text` of its own; the command has them all, zeroed, before the first is read, so that no token is left in one
 * that is given up. */
static bool read_each_item(struct reading *reading, const struct members *members, struct json_member *list) {
    struct command *command = reading->decoder->command;
    size_t count = json_array_size(reading->items);
    command->items = command_take(command, count * sizeof *command->items);
    memset(command->items, 0, count * sizeof *command->items);
    command->item_count = count;
    size_t position = 0;
    for (size_t i = 0; i < count; i++) {
        json_t *value = json_array_get(reading->items, i);
        struct json_element element = {0};
        bool has_text = json_text_next_element(list->value, list->value_size, &position, &element);
        assert(has_text);
        (void)has_text;
        if (!json_is_object(value)) {
            char field[64];
            snprintf(field, sizeof field, "items[%zu]", i);
            return event_fault_text(reading->decoder, EVENT_WRONG_TYPE, field);
        }
        command->items[i].delay_ms = COMMAND_ABSENT;
        command->items[i].retry = -1;
        struct reading of_item = {.decoder = reading->decoder,
                                  .text = {.data = element.value, .size = element.value_size},
                                  .target = &command->items[i],
                                  .is_item = true,
                                  .item = i};
        if (!read_members(&of_item, members, value))
            return false;
    }
    return true;
}

static bool check_items_distinct(struct reading *reading) {
    struct command *command = reading->decoder->command;
    struct list list = {.items = memory_alloc_array(command->item_count, sizeof(char *)), .count = command->item_count};
    for (size_t i = 0; i < list.count; i++)
        list.items[i] = command->items[i].lease;
    size_t repeated = first_repeated(&list);
    free(list.items);
    if (repeated == list.count)
        return true;
    struct reading of_item = {.decoder = reading->decoder, .is_item = true, .item = repeated};
    return fault_at(&of_item, EVENT_REPEATED, "lease");
}

static bool read_many(struct reading *reading, const struct many *many, json_t *data) {
    if (!read_members(reading, &many->command, data))
        return false;
    struct json_member list;
    if (!json_text_find_member(reading->text.data, reading->text.size, "items", &list))
        return EVENT_REFUSE(reading->decoder, EVENT_NOT_ALLOWED_CHARACTERS, "items", EVENT_ESCAPED_NAME);
    return read_each_item(reading, &many->item, &list) &&
           (reading->decoder->command->command == LEASE_COMMAND_REQUEST || check_items_distinct(reading));
}

static bool is_set(const json_t *data, const char *name) {
    const json_t *value = json_object_get(data, name);
    return value != NULL && !json_is_null(value);
}

bool event_read_members(struct decoder *decoder, json_t *data, struct slice text) {
    struct command *command = decoder->command;
    struct reading reading = {.decoder = decoder, .text = text, .target = command};
    const struct many *many = &many_of[command->command];
    if (command->command == LEASE_COMMAND_CANCEL && (is_set(data, "editor") || is_set(data, "edit")))
        return read_members(&reading, &cancel_of_edit, data);
    if (many->command.rows != NULL && is_set(data, "items"))
        return read_many(&reading, many, data);
    return read_members(&reading, &members_of[command->command], data);
}

/* JSON out and in; see messages.h. */
#include "worker/messages.h"

#include "common/event_text.h"
#include "common/json_text.h"
#include "common/token.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

/* ---- out ---- */

static void put_text(struct buf *data, const char *name, const char *text) {
    buf_appendf(data, "\"%s\":", name);
    buf_json_string(data, text, strlen(text));
}

static void put_number(struct buf *data, const char *name, int64_t number) {
    buf_appendf(data, ",\"%s\":", name);
    buf_append_number(data, number);
}

void messages_write_claim(struct buf *data, uint64_t credit_total, uint64_t refresh, unsigned wait_ms, unsigned ttl_ms, bool bundles) {
    buf_appendf(data, "{\"credit_total\":%llu,\"refresh\":%llu,\"wait_ms\":%u,\"ttl_ms\":%u%s}",
                (unsigned long long)credit_total, (unsigned long long)refresh, wait_ms, ttl_ms, bundles ? ",\"bundles\":true" : "");
}

static void put_texts(struct buf *data, const char *name, const char *const *texts, size_t count) {
    if (count == 0)
        return;
    buf_appendf(data, ",\"%s\":", name);
    for (size_t i = 0; i < count; i++) {
        buf_append_byte(data, i == 0 ? '[' : ',');
        buf_json_string(data, texts[i], strlen(texts[i]));
    }
    buf_append_byte(data, ']');
}

void messages_write_start(struct buf *data, const struct messages_start *start) {
    buf_append_byte(data, '{');
    put_text(data, "holder", start->holder);
    put_number(data, "ttl_ms", start->ttl_ms);
    put_texts(data, "resources", start->resources, start->resource_count);
    if (start->recurring)
        buf_append_text(data, ",\"recurring\":true");
    if (start->afresh)
        buf_append_text(data, ",\"afresh\":true");
    if (start->again || start->recurring)
        buf_appendf(data, ",\"again\":true,\"min_hold_ms\":%" PRIu64, start->min_hold_ms);
    if (start->expect_every_ms > 0)
        buf_appendf(data, ",\"expect_every_ms\":%" PRIu64, start->expect_every_ms);
    if (start->require_guarded)
        buf_append_text(data, ",\"require_guarded\":true");
    else if (start->allow_unguarded)
        buf_append_text(data, ",\"require_guarded\":false");
    if (start->more)
        buf_append_text(data, ",\"more\":true");
    put_texts(data, "tables", start->tables, start->table_count);
    put_texts(data, "pinned", start->pinned, start->pinned_count);
    if (start->payload) {
        buf_append_text(data, ",\"payload\":");
        buf_append_text(data, start->payload);
    }
    buf_append_byte(data, '}');
}

void messages_write_patient(struct buf *data, const struct buf *start, uint64_t refresh, unsigned wait_ms) {
    buf_append(data, start->data, start->size - strlen("}"));
    buf_appendf(data, ",\"refresh\":%" PRIu64 ",\"wait_ms\":%u}", refresh, wait_ms);
}

void messages_write_leave(struct buf *data, const char *holder) {
    buf_append_byte(data, '{');
    put_text(data, "holder", holder);
    buf_append_byte(data, '}');
}

static void put_claim(struct buf *data, const struct lease_grant *grant) {
    put_number(data, "fence", grant->fence);
    buf_append_byte(data, ',');
    put_text(data, "claim_id", grant->claim_id);
    buf_append_byte(data, ',');
    put_text(data, "token", grant->token);
}

void messages_begin_cover(struct buf *data, const struct lease_grant *grant) {
    buf_append_byte(data, '{');
    put_text(data, "holder", grant->holder);
    put_claim(data, grant);
    buf_append_text(data, ",\"resources\":[");
}

bool messages_has_room(const struct buf *data, const char *resource) {
    return data->size + buf_json_string_size(resource) + strlen(",]}") <= EVENT_VALUE_MAX;
}

void messages_add_resource(struct buf *data, const char *resource) {
    if (data->data[data->size - 1] != '[')
        buf_append_byte(data, ',');
    buf_json_string(data, resource, strlen(resource));
}

void messages_end_cover(struct buf *data) {
    buf_append_text(data, "]}");
}

void messages_write_begin(struct buf *data, const struct lease_grant *grant, int64_t count) {
    buf_append_byte(data, '{');
    put_text(data, "holder", grant->holder);
    put_claim(data, grant);
    put_number(data, "count", count);
    buf_append_byte(data, '}');
}

static void put_words(struct buf *data, const struct messages_words *words) {
    if (words->step) {
        buf_append_byte(data, ',');
        put_text(data, "step", words->step);
    }
    if (words->result) {
        buf_append_text(data, ",\"result\":");
        buf_append_text(data, words->result);
    }
    if (words->reason) {
        buf_append_byte(data, ',');
        put_text(data, "reason", words->reason);
        buf_append_text(data, words->retry ? ",\"retry\":true" : ",\"retry\":false");
    }
    if (words->delay_ms >= (words->reason ? 0 : 1))
        put_number(data, "delay_ms", words->delay_ms);
}

void messages_write_one(struct buf *data, const struct lease_grant *grant, const struct messages_words *words) {
    buf_append_byte(data, '{');
    put_text(data, "holder", grant->holder);
    put_claim(data, grant);
    if (words->ttl_ms > 0)
        put_number(data, "ttl_ms", words->ttl_ms);
    if (words->digest)
        buf_appendf(data, ",\"digest\":\"%s\"", words->digest);
    if (words->committing)
        buf_append_text(data, ",\"committing\":true");
    if (words->basis)
        buf_appendf(data, ",\"basis\":\"%s\"", words->basis);
    if (words->code) {
        buf_append_byte(data, ',');
        put_text(data, "code", words->code);
    }
    if (words->rolled_back)
        buf_append_text(data, ",\"rolled_back\":true");
    put_words(data, words);
    buf_append_byte(data, '}');
}

void messages_begin_items(struct buf *data, const char *holder) {
    buf_append_byte(data, '{');
    put_text(data, "holder", holder);
    buf_append_text(data, ",\"items\":[");
}

void messages_add_item(struct buf *data, const struct lease_grant *grant, const struct messages_words *words) {
    if (data->data[data->size - 1] != '[')
        buf_append_byte(data, ',');
    buf_append_byte(data, '{');
    put_text(data, "lease", grant->lease);
    put_claim(data, grant);
    put_words(data, words);
    buf_append_byte(data, '}');
}

void messages_end_items(struct buf *data, unsigned ttl_ms) {
    buf_append_byte(data, ']');
    if (ttl_ms > 0)
        put_number(data, "ttl_ms", ttl_ms);
    buf_append_byte(data, '}');
}

/* A text for which there was no memory is not malformed: a grant that is taken for junk would be out of everybody's hands until it
 * lapses. The parser cannot be given an allocator that ends the process, as the coordinator's is: here it belongs to the host as well. */
static json_t *load(const char *text, size_t size, size_t flags) {
    errno = 0;
    json_t *root = json_loadb(text, size, JSON_REJECT_DUPLICATES | flags, NULL);
    if (root == NULL && errno == ENOMEM)
        memory_or_exit(NULL);
    return root;
}

/* A payload shares its message with others' members: half of the depth and of the elements are left to those. */
bool messages_is_payload(const char *text) {
    static const struct json_bounds bounds = {
        .depth = EVENT_DEPTH_MAX / 2, .elements = EVENT_ELEMENTS_MAX / 2, .gap_bytes = 1024};
    size_t size = strlen(text);
    struct json_check check;
    if (size > LEASE_PAYLOAD_MAX || !json_text_check(text, size, &bounds, &check))
        return false;
    json_t *value = load(text, size, JSON_DECODE_INT_AS_REAL);
    bool is_object = json_is_object(value);
    json_decref(value);
    return is_object;
}

void messages_clean_reason(struct buf *reason, const char *text) {
    event_text_clean_reason(reason, (struct slice){text, strlen(text)});
}

/* ---- in ---- */

struct messages_document {
    json_t *root;
};

void messages_free(struct messages_document *document) {
    if (!document)
        return;
    json_decref(document->root);
    free(document);
}

/* The user's object called `opaque` is not parsed: it may be large, or hold numbers that the parser refuses. */
static struct messages_document *parse(const struct message *record, const char *opaque, struct json_member *ret_opaque) {
    const char *text = record->value;
    json_t *root;
    if (!text)
        return NULL;
    if (json_text_find_member(text, record->value_size, opaque, ret_opaque) && ret_opaque->value[0] == '{') {
        struct buf rest = BUF_INIT;
        size_t before = (size_t)(ret_opaque->value - text), after = before + ret_opaque->value_size;
        buf_reserve(&rest, record->value_size);
        buf_append(&rest, text, before);
        buf_append_byte(&rest, '0');
        buf_append(&rest, text + after, record->value_size - after);
        root = load(rest.data, rest.size, 0);
        token_wipe(rest.data, rest.size);
        buf_release(&rest);
    } else {
        *ret_opaque = (struct json_member){0};
        root = load(text, record->value_size, 0);
    }
    if (!json_is_object(root)) {
        json_decref(root);
        return NULL;
    }
    struct messages_document *document = memory_alloc(sizeof *document);
    document->root = root;
    return document;
}

static const char *text_of(const json_t *object, const char *name) {
    return json_string_value(json_object_get(object, name));
}

static int64_t number_of(const json_t *object, const char *name) {
    const json_t *value = json_object_get(object, name);
    return json_is_integer(value) && json_integer_value(value) >= 0 ? json_integer_value(value) : -1;
}

static bool has_earlier_commits(const json_t *object) {
    return json_is_true(json_object_get(object, "earlier_commits"));
}

static struct messages_command command_of(const json_t *root) {
    const json_t *command = json_object_get(root, "command");
    return (struct messages_command){.source = text_of(command, "source"), .id = text_of(command, "id")};
}

static bool is_sound(const struct lease_grant *grant) {
    struct claim_id ignored;
    return grant->kind && grant->lease && grant->holder && grant->claim_id && grant->token && grant->fence >= 1 && grant->bundled <= LEASE_ITEMS_MAX &&
           grant->fence <= LEASE_FENCE_MAX && claim_id_parse(grant->claim_id, strlen(grant->claim_id), &ignored) &&
           token_is_well_formed(grant->token, strlen(grant->token));
}

bool messages_read_grant(const struct message *record, struct messages_grant *ret) {
    struct json_member payload;
    struct messages_document *document = parse(record, "payload", &payload);
    if (!document)
        return false;
    const json_t *root = document->root;
    int64_t attempt = number_of(root, "attempt"), refresh = number_of(root, "refresh");
    *ret = (struct messages_grant){
        .grant = {.kind = text_of(root, "kind"), .lease = text_of(root, "lease"), .holder = text_of(root, "holder"),
                  .fence = number_of(root, "fence"), .claim_id = text_of(root, "claim_id"), .token = text_of(root, "token"),
                  .attempt = attempt > 0 && attempt < INT32_MAX ? (int)attempt : 0},
        .command = command_of(root),
        .refresh = refresh > 0 ? (uint64_t)refresh : 0,
        .until = text_of(root, "until"),
        .basis = text_of(root, "basis"),
        .earlier_commits = has_earlier_commits(root),
        .earlier_digest = text_of(root, "earlier_digest"),
        .document = document,
    };
    int64_t generation = number_of(root, "generation"), bundled = number_of(root, "count");
    ret->grant.generation = generation > 1 && generation <= INT32_MAX ? (int)generation : 1;
    ret->grant.bundled = bundled > 0 ? (size_t)bundled : 0;
    ret->grant.payload = payload.value;
    ret->grant.payload_size = payload.value_size;
    if (is_sound(&ret->grant))
        return true;
    messages_free(document);
    return false;
}

static bool read_outcome(const char *name, enum lease_outcome *ret) {
    return name && lease_outcome_parse(name, strlen(name), ret);
}

static void read_blocker(const json_t *root, struct lease_answer *answer) {
    const json_t *found = json_object_get(root, "held_by");
    answer->held_by.fence = answer->held_by.remaining_ms = -1;
    if (!json_is_object(found))
        return;
    answer->has_blocker = true;
    answer->held_by = (struct lease_blocker){
        .kind = text_of(found, "kind"), .lease = text_of(found, "lease"), .resource = text_of(found, "resource"),
        .holder = text_of(found, "holder"), .since = text_of(found, "since"), .until = text_of(found, "until"),
        .fence = number_of(found, "fence"), .remaining_ms = number_of(found, "remaining_ms"),
    };
}

bool messages_read_result(const struct message *record, struct messages_result *ret) {
    struct json_member ignored;
    struct messages_document *document = parse(record, "result", &ignored);
    if (!document)
        return false;
    const json_t *root = document->root;
    int64_t refresh = number_of(root, "refresh");
    *ret = (struct messages_result){
        .outcome_name = text_of(root, "outcome"),
        .lease = text_of(root, "lease"),
        .command = command_of(root),
        .answer = {.outcome = text_of(root, "outcome"), .state = text_of(root, "state"), .reason = text_of(root, "reason"),
                   .field = text_of(root, "field"), .step = text_of(root, "step"), .until = text_of(root, "until"),
                   .remaining_ms = number_of(root, "remaining_ms"), .fence = number_of(root, "fence"),
                   .basis = text_of(root, "basis"), .earlier_commits = has_earlier_commits(root),
                   .earlier_digest = text_of(root, "earlier_digest")},
        .refresh = refresh > 0 ? (uint64_t)refresh : 0,
        .item_count = json_array_size(json_object_get(root, "items")),
        .document = document,
    };
    read_blocker(root, &ret->answer);
    ret->is_answered = ret->outcome_name && strcmp(ret->outcome_name, "answered") == 0;
    if (ret->lease && ret->command.id && (ret->is_answered || read_outcome(ret->outcome_name, &ret->outcome)))
        return true;
    messages_free(document);
    return false;
}

bool messages_get_item(const struct messages_result *result, size_t index, struct messages_item *ret) {
    const json_t *item = json_array_get(json_object_get(result->document->root, "items"), index);
    *ret = (struct messages_item){
        .lease = text_of(item, "lease"), .outcome_name = text_of(item, "outcome"), .fence = number_of(item, "fence")};
    return ret->lease && read_outcome(ret->outcome_name, &ret->outcome);
}

char *messages_copy_unguarded(const struct messages_result *result) {
    const json_t *types = json_object_get(result->document->root, "unguarded");
    struct buf text = BUF_INIT;
    const char *type;
    for (size_t i = 0; (type = json_string_value(json_array_get(types, i))) != NULL; i++)
        buf_appendf(&text, "%s%s", i > 0 ? ", " : "", type);
    return buf_take(&text, NULL);
}

bool messages_get_original(struct messages_result *result) {
    const json_t *original = json_object_get(result->document->root, "original");
    const char *name = text_of(original, "outcome"), *basis = text_of(original, "basis");
    if (!read_outcome(name, &result->outcome))
        return false;
    result->outcome_name = result->answer.outcome = name;
    result->answer.is_recovered = basis == NULL;
    result->answer.earlier_commits = has_earlier_commits(original);
    result->answer.basis = basis && strcmp(basis, "unguarded") != 0 ? basis : NULL;
    return true;
}

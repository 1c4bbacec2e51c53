/* See batch.h. */
#include "worker/batch.h"

#include "common/json_text.h"
#include "worker/worker_private.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

struct batch_failure {
    char *reason; /* NULL: the entry succeeded */
    bool retry;
    size_t index;
};

static size_t entry_count(const struct lease_item *item) {
    return item->grant.bundled > 0 ? item->grant.bundled : 1;
}

/* ---- reading a bundle ---- */

static const char *keep_text(char **pool, const char *text, size_t size) {
    char *copy = memcpy(*pool, text, size);
    *pool += size + 1; /* the pool is zeroed */
    return copy;
}

static const char *keep_name(char **pool, const struct json_member *name) {
    if (name->value_size < 2 || name->value[0] != '"')
        return NULL;
    if (memchr(name->value, '\\', name->value_size) == NULL)
        return keep_text(pool, name->value + 1, name->value_size - 2);
    json_t *parsed = json_loadb(name->value, name->value_size, JSON_DECODE_ANY, NULL);
    const char *copy = parsed != NULL ? keep_text(pool, json_string_value(parsed), json_string_length(parsed)) : NULL;
    json_decref(parsed);
    return copy;
}

/* The texts go into `pool`, which is as large as the payload. */
static bool read_entries(const struct lease_grant *grant, char *pool, struct lease_entry *entries) {
    struct json_member list, member;
    struct json_element element;
    size_t at = 0;
    if (grant->bundled == 0) {
        entries[0] = (struct lease_entry){grant->lease, grant->payload};
        return true;
    }
    if (grant->payload == NULL || !json_text_find_member(grant->payload, grant->payload_size, "items", &list))
        return false;
    for (size_t i = 0; i < grant->bundled; i++) {
        if (json_text_next_element(list.value, list.value_size, &at, &element) &&
            json_text_find_member(element.value, element.value_size, "lease", &member))
            entries[i].lease = keep_name(&pool, &member);
        if (entries[i].lease == NULL)
            return false;
        if (json_text_find_member(element.value, element.value_size, "payload", &member))
            entries[i].payload = keep_text(&pool, member.value, member.value_size);
    }
    return !json_text_next_element(list.value, list.value_size, &at, &element);
}

/* ---- reporting ---- */

void lease_item_fail_entry(struct lease_item *item, size_t index, const char *reason, bool retry) {
    if (item->failures == NULL || index >= entry_count(item)) {
        lease_item_fail(item, "lease_item_fail_entry was called with an index outside the batch", true, -1);
        return;
    }
    struct buf clean = BUF_INIT;
    messages_clean_reason(&clean, reason != NULL ? reason : "");
    free(item->failures[index].reason);
    item->failures[index] = (struct batch_failure){buf_take(&clean, NULL), retry, index};
}

/* Equal failures become neighbours, and successes come last. */
static int compare_failures(const void *left, const void *right) {
    const struct batch_failure *a = left, *b = right;
    if (a->reason == NULL || b->reason == NULL)
        return (a->reason == NULL) - (b->reason == NULL);
    return a->retry != b->retry ? a->retry - b->retry : strcmp(a->reason, b->reason);
}

static void write_failures(struct buf *json, const struct batch_failure *sorted, size_t count, size_t reason_bytes) {
    buf_reset(json);
    buf_append_text(json, "{\"failed\":[");
    for (size_t i = 0; i < count && sorted[i].reason != NULL; i++) {
        buf_appendf(json, "%s{\"items\":[%zu", i > 0 ? "," : "", sorted[i].index);
        while (i + 1 < count && compare_failures(&sorted[i], &sorted[i + 1]) == 0)
            buf_appendf(json, ",%zu", sorted[++i].index);
        size_t size = strnlen(sorted[i].reason, reason_bytes);
        while (((unsigned char)sorted[i].reason[size] & 0xC0) == 0x80)
            size--;
        buf_append_text(json, "],\"reason\":");
        buf_json_string(json, sorted[i].reason, size);
        buf_append_text(json, sorted[i].retry ? "}" : ",\"retry\":false}");
    }
    buf_append_text(json, "]}");
}

static void finish_bundle(struct lease_item *item) {
    struct buf json = BUF_INIT;
    qsort(item->failures, item->grant.bundled, sizeof *item->failures, compare_failures);
    for (size_t reason_bytes = 2048; reason_bytes > 0; reason_bytes /= 2) {
        write_failures(&json, item->failures, item->grant.bundled, reason_bytes);
        if (lease_item_finish(item, buf_text(&json)))
            break;
    }
    buf_release(&json);
}

static void report(struct lease_item *item) {
    pthread_mutex_lock(&item->worker->lock);
    bool is_decided = item->verdict == ITEM_FAIL || item->verdict == ITEM_RELEASE;
    pthread_mutex_unlock(&item->worker->lock);
    if (is_decided)
        return;
    if (!lease_item_is_mine(item))
        lease_item_release(item); /* which is not sent for a lost lease */
    else if (item->grant.bundled > 0)
        finish_bundle(item);
    else if (item->failures[0].reason != NULL)
        lease_item_fail(item, item->failures[0].reason, item->failures[0].retry, -1);
    else
        lease_item_finish(item, NULL);
}

void batch_run(lease_batch_fn *handler, void *context, struct lease_item *item) {
    size_t count = entry_count(item);
    char *pool = memory_alloc(item->grant.payload_size + 1);
    struct lease_entry *entries = memory_alloc_array(count, sizeof *entries);
    item->failures = memory_alloc_array(count, sizeof *item->failures);
    if (read_entries(&item->grant, pool, entries))
        handler(context, item, entries, count);
    else
        lease_item_fail(item, "the worker cannot read the bundle's list of items", true, -1);
    report(item);
    for (size_t i = 0; i < count; i++)
        free(item->failures[i].reason);
    free(item->failures);
    item->failures = NULL;
    free(entries);
    free(pool);
}

/* ---- a plain handler ---- */

/* They belong to the item, because `lost` may read one after `work` has returned. */
static void make_parts(struct lease_item *item, const struct lease_entry *entries, size_t count) {
    item->parts = memory_alloc(count * sizeof *item->parts + item->grant.payload_size + 1);
    char *pool = (char *)(item->parts + count);
    for (size_t i = 0; i < count; i++) {
        struct lease_grant *part = &item->parts[i];
        *part = item->grant;
        part->bundled = 0;
        part->attempt = 1;
        part->lease = keep_text(&pool, entries[i].lease, strlen(entries[i].lease));
        part->payload_size = entries[i].payload != NULL ? strlen(entries[i].payload) : 0;
        part->payload = entries[i].payload != NULL ? keep_text(&pool, entries[i].payload, part->payload_size) : NULL;
    }
}

static bool is_stopping(struct lease_worker *worker) {
    pthread_mutex_lock(&worker->lock);
    bool is_time = worker->stop_bundles_us != 0 && hold_clock_us() >= worker->stop_bundles_us;
    pthread_mutex_unlock(&worker->lock);
    return is_time;
}

/* Makes what `work` has said the verdict of that entry. A bundle can only finish or fail its items one by one, so a
 * release counts as a failure. That of the first item is left as the whole bundle's, and then the result is false. */
static bool take_verdict(struct lease_item *item, size_t index) {
    pthread_mutex_lock(&item->worker->lock);
    bool goes_on = item->verdict != ITEM_RELEASE || index > 0;
    if (goes_on) {
        if (item->verdict == ITEM_FAIL)
            lease_item_fail_entry(item, index, item->words, item->retry);
        else if (item->verdict != ITEM_FINISH)
            lease_item_fail_entry(
                item, index, item->verdict == ITEM_RELEASE ? "its handler put it off" : "its handler gave no verdict",
                true);
        item_decide(item, ITEM_NO_VERDICT, NULL, 0);
    }
    pthread_mutex_unlock(&item->worker->lock);
    return goes_on;
}

static void work_on_each(void *context, struct lease_item *item, const struct lease_entry *entries, size_t count) {
    make_parts(item, entries, count);
    for (size_t i = 0; i < count && lease_item_progress(item); i++) {
        if (is_stopping(item->worker)) {
            lease_item_fail_entry(item, i, "its worker stopped before it reached this item of the bundle", true);
            continue;
        }
        atomic_store(&item->part, &item->parts[i]);
        item->worker->work(context, item);
        if (!take_verdict(item, i))
            return;
    }
}

void batch_run_each(struct lease_item *item) {
    batch_run(work_on_each, item->worker->context, item);
}

/* See outbox_endings.h. */
#include "coordinator/cli/outbox/outbox_endings.h"

#include "common/event.h"
#include "common/lease.h"
#include "coordinator/cli/outbox/outbox_db.h"

#include <stdlib.h>
#include <string.h>

#define uthash_fatal(message) memory_or_exit(NULL)
#include <uthash.h>

enum { KEY_SIZE = LEASE_KIND_MAX + LEASE_ID_MAX + 2 };

/* The two results are on different partitions, so either may be read first. */
struct ending {
    UT_hash_handle hh;
    struct ending *next;
    int64_t serial, answer, finish;
    char key[]; /* KIND/NAME */
};

static struct ending *find(struct outbox_endings *endings, const char *kind, const char *name) {
    struct ending *found = NULL;
    char key[KEY_SIZE];
    snprintf(key, sizeof key, "%s/%s", kind, name);
    HASH_FIND_STR(endings->awaited, key, found);
    return found;
}

static struct ending *take_out(struct outbox_endings *endings, struct ending *ending) {
    HASH_DEL(endings->awaited, ending);
    return ending;
}

static void judge(struct outbox_endings *endings, struct ending *ending) {
    if (ending->answer == 0 || ending->finish <= ending->answer)
        return;
    take_out(endings, ending)->next = endings->ended;
    endings->ended = ending;
}

void outbox_endings_await(struct outbox_endings *endings, const char *kind, const char *name, int64_t serial) {
    struct ending *old = find(endings, kind, name);
    if (old != NULL && old->serial == serial)
        return;
    if (old != NULL || HASH_COUNT(endings->awaited) >= OUTBOX_WINDOW)
        free(take_out(endings, old != NULL ? old : endings->awaited));
    size_t size = strlen(kind) + strlen(name) + 2;
    struct ending *ending = memory_alloc(sizeof *ending + size);
    ending->serial = serial;
    snprintf(ending->key, size, "%s/%s", kind, name);
    HASH_ADD_KEYPTR(hh, endings->awaited, ending->key, size - 1, ending);
}

void outbox_endings_confirm(struct outbox_endings *endings, const char *kind, const char *name, int64_t answer) {
    struct ending *ending = find(endings, kind, name);
    if (ending == NULL || ending->answer != 0)
        return;
    ending->answer = answer;
    if (answer == 0)
        free(take_out(endings, ending));
    else
        judge(endings, ending);
}

void outbox_endings_note(struct outbox_endings *endings, const struct document *result) {
    const char *kind = document_text(result, "kind"), *lease = document_text(result, "lease"),
               *outcome = document_text(result, "outcome"), *name;
    int64_t number = 0;
    if (endings->awaited == NULL || kind == NULL || lease == NULL || outcome == NULL ||
        strcmp(outcome, "finished") != 0 || strncmp(lease, LEASE_BUNDLE_PREFIX, strlen(LEASE_BUNDLE_PREFIX)) != 0 ||
        !document_number(result, "number", &number))
        return;
    for (size_t i = 0; (name = document_text_at(result, "result.finished", i)) != NULL; i++) {
        struct ending *ending = find(endings, kind, name);
        if (ending == NULL)
            continue;
        ending->finish = number;
        judge(endings, ending);
    }
}

bool outbox_endings_settle(struct outbox_endings *endings, struct app_db *db, const char *kind, size_t *count,
                           struct error *error) {
    json_t *answers = json_build_array();
    size_t size = strlen(kind);
    bool is_ok = true;
    for (struct ending **link = &endings->ended; is_ok && *link != NULL;) {
        struct ending *ending = *link;
        if (strncmp(ending->key, kind, size) == 0 && ending->key[size] == '/') {
            outbox_db_add_answer(answers, ending->key + size + 1, ending->serial, true);
            *link = ending->next;
            free(ending);
            ++*count;
        } else {
            link = &ending->next;
        }
        if (*link == NULL || json_array_size(answers) == LEASE_ITEMS_MAX)
            is_ok = outbox_db_settle(db, kind, answers, error);
    }
    json_decref(answers);
    return is_ok;
}

void outbox_endings_release(struct outbox_endings *endings) {
    struct ending *awaited = endings->awaited;
    HASH_CLEAR(hh, endings->awaited);
    for (struct ending *ending; (ending = awaited) != NULL; free(ending))
        awaited = ending->hh.next;
    for (struct ending *ending; (ending = endings->ended) != NULL; free(ending))
        endings->ended = ending->next;
}

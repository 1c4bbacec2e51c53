/* See outbox_decisions.h. */
#include "coordinator/cli/outbox/outbox_decisions.h"

#include "coordinator/cli/outbox/outbox_db.h"

#include <string.h>

#define COMPLETE "{\"decisions\":[{\"kind\":\"\",\"name\":\"\",\"at\":0,\"decision\":\"complete\"}]}"

bool outbox_decisions_is_news(const struct document *result) {
    const char *outcome = document_text(result, "outcome");
    return document_has(result, "operator") && outcome != NULL && strcmp(outcome, "reported") != 0;
}

void outbox_decisions_note(struct outbox_decisions *decisions, const struct document *result) {
    if (!document_has(result, "outbox.copied"))
        return;
    document_free(decisions->answer);
    decisions->answer = document_new();
    static const char *const members[][2] = {
        {"decisions", "outbox.decisions"}, {"copied", "outbox.copied"}, {"more", "outbox.more"}};
    for (size_t i = 0; i < sizeof members / sizeof *members; i++)
        if (document_has(result, members[i][1]) &&
            !document_copy(decisions->answer, members[i][0], result, members[i][1]))
            memory_or_exit(NULL);
}

static bool keep(struct app_db *db, const char *json, struct error *error) {
    return outbox_db_call(db, "keep_decisions", (const char *const[]){json, NULL}, NULL, error);
}

bool outbox_decisions_store(struct outbox_decisions *decisions, struct app_db *db, struct error *error) {
    struct document *answer = decisions->answer;
    decisions->answer = NULL;
    decisions->is_behind = false;
    if (answer == NULL)
        return true;
    struct buf json = BUF_INIT;
    document_format(answer, &json);
    bool has_more = document_is_true(answer, "more");
    bool is_ok = (!document_has(answer, "decisions") || keep(db, buf_text(&json), error)) &&
                 (has_more || decisions->is_complete || keep(db, COMPLETE, error));
    if (is_ok && document_number(answer, "copied", &decisions->copied)) {
        decisions->is_behind = has_more;
        decisions->is_complete |= !has_more;
    }
    buf_release(&json);
    document_free(answer);
    return is_ok;
}

void outbox_decisions_reset(struct outbox_decisions *decisions) {
    document_free(decisions->answer);
    *decisions = (struct outbox_decisions){0};
}

/* See outbox_round.h. */
#include "coordinator/cli/outbox/outbox_round.h"

#include "common/log.h"
#include "coordinator/cli/items/item_message.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/compose/compose.h"

#include <stdlib.h>
#include <string.h>

enum {
    ROWS_MAX = 2 * LEASE_ITEMS_MAX, /* new ones, and as many repeats */
    UNANSWERED_MAX = 4,             /* messages; large payloads fill a hundred */
};

struct outbox_row {
    char *name, *payload; /* the payload is JSON, or empty */
    int64_t serial;
    bool was_refused, has_ended, has_not_begun;
    size_t message; /* its number in the round, from 1 */
    char *refusal;
};

static const struct {
    const char *reason, *text;
} explanations[] = {
    {"superseded", "a later request has used the name, so it is unknown whether this one ran"},
    {"purged", "it was first sent more than half of the kind's --keep ago, so it is unknown whether it ran"},
    {"recovered", "the coordinator's database was restored, so it is unknown whether this request ran"},
    {"wrong_kind", "only pool kinds have items"},
    {"unknown_member", "the coordinator is older than the forwarder"},
};

static void refuse(struct outbox_row *row, const char *reason) {
    for (size_t i = 0; i < sizeof explanations / sizeof *explanations; i++)
        if (strcmp(reason, explanations[i].reason) == 0)
            reason = explanations[i].text;
    row->refusal = memory_copy_text(reason);
}

static void keep_row(void *context, const struct app_row *taken) {
    struct outbox_round *round = context;
    const char *const *values = taken->values;
    if (round->taken < ROWS_MAX)
        round->rows[round->taken++] = (struct outbox_row){
            .name = memory_copy_text(values[OUTBOX_NAME]),
            .payload = memory_copy_text(values[OUTBOX_PAYLOAD] != NULL ? values[OUTBOX_PAYLOAD] : ""),
            .serial = strtoll(values[OUTBOX_SERIAL], NULL, 10),
            .was_refused = strcmp(values[OUTBOX_WAS_REFUSED], "1") == 0};
}

static int compare_rows(const void *left, const void *right) {
    return strcmp(((const struct outbox_row *)left)->name, ((const struct outbox_row *)right)->name);
}

bool outbox_round_take(struct outbox_round *round, struct app_db *db, int64_t window, struct error *error) {
    round->rows = memory_alloc_array(ROWS_MAX, sizeof *round->rows);
    const char *const parameters[] = {round->kind, LOG_N(LEASE_ITEMS_MAX), LOG_N(window), NULL};
    bool is_ok = outbox_db_call(db, "take", parameters, &(struct app_reader){keep_row, round}, error);
    qsort(round->rows, round->taken, sizeof *round->rows, compare_rows);
    return is_ok;
}

void outbox_round_release(struct outbox_round *round) {
    for (size_t i = 0; i < round->taken; i++) {
        free(round->rows[i].name);
        free(round->rows[i].payload);
        free(round->rows[i].refusal);
    }
    free(round->rows);
    *round = (struct outbox_round){0};
}

/* ---- answers ---- */

static void take_item(struct outbox_round *round, const struct document *item) {
    const char *outcome = document_text(item, "outcome"), *reason = document_text(item, "reason");
    const struct outbox_row key = {.name = (char *)document_text(item, "lease")};
    if (key.name == NULL || outcome == NULL)
        return;
    struct outbox_row *row = bsearch(&key, round->rows, round->taken, sizeof key, compare_rows);
    if (row == NULL || row->refusal != NULL)
        return;
    row->has_ended = strcmp(outcome, "final") == 0;
    row->has_not_begun = reason != NULL && strcmp(reason, "not_begun") == 0;
    if (strcmp(outcome, "unknown") == 0 || strcmp(outcome, "malformed") == 0)
        refuse(row, reason != NULL ? reason : outcome);
}

/* `count` is how many names went into bundles. */
static void confirm_bundled(struct outbox_round *round, size_t message, const struct document *result) {
    int64_t bundled = 0, number = 0, sent = 0;
    for (size_t i = 0; i < round->taken; i++)
        sent += round->rows[i].message == message;
    bool has_all =
        document_number(result, "count", &bundled) && bundled == sent && document_number(result, "number", &number);
    for (size_t i = 0; i < round->taken; i++)
        if (round->rows[i].message == message && round->rows[i].serial == round->newest)
            outbox_endings_confirm(round->endings, round->kind, round->rows[i].name, has_all ? number : 0);
}

void outbox_round_note(struct outbox_round *round, const struct document *result) {
    const char *reason = document_text(result, "reason");
    size_t message = strtoul(document_text(result, "lease") + strlen(round->subject), NULL, 10);
    bool is_refused = strcmp(document_text(result, "outcome"), "malformed") == 0;
    for (size_t i = 0; is_refused && i < round->taken; i++)
        if (round->rows[i].message == message)
            refuse(&round->rows[i], reason != NULL ? reason : "malformed");
    confirm_bundled(round, message, result);
    struct document *item;
    for (size_t i = 0; (item = document_element(result, "items", i)) != NULL; i++) {
        take_item(round, item);
        document_free(item);
    }
}

bool outbox_round_settle(struct outbox_round *round, struct app_db *db, struct error *error) {
    json_t *answers = json_build_array();
    for (size_t i = 0; i < round->taken; i++) {
        const struct outbox_row *row = &round->rows[i];
        if (!row->has_ended && !row->was_refused && row->refusal == NULL)
            continue;
        round->ended += row->has_ended;
        json_t *answer = outbox_db_add_answer(answers, row->name, row->serial, row->has_ended);
        if (row->has_not_begun)
            json_build_set(answer, "not_begun", json_true());
        json_build_set_text(answer, "refusal", row->refusal);
    }
    bool is_ok = outbox_db_settle(db, round->kind, answers, error);
    json_decref(answers);
    return is_ok;
}

/* ---- requests ---- */

static const char *close_verbatim(struct item_message *message) {
    json_t *members = json_build_object();
    json_build_set(members, "verbatim", json_true());
    return item_message_close(message, members);
}

/* Sends the newest rows, or the others, from *at on that fit into one message. An invalid one would get them all
 * refused. */
static bool send_message(struct outbox_round *round, bool of_newest, size_t *at, struct exchange *exchange,
                         struct error *error) {
    struct item_message message = {0};
    char subject[2 * sizeof round->subject];
    size_t number = round->messages + 1;
    for (; *at < round->taken; ++*at) {
        struct outbox_row *row = &round->rows[*at];
        struct error fault;
        if ((row->serial == round->newest) != of_newest)
            continue;
        if (!item_message_check(row->name, row->payload, &fault)) {
            refuse(row, fault.message);
            continue;
        }
        if (!item_message_add(&message, row->name, row->payload, row->serial))
            break;
        row->message = number;
        if (of_newest)
            outbox_endings_await(round->endings, round->kind, row->name, row->serial);
    }
    round->messages += message.count > 0;
    snprintf(subject, sizeof subject, "%s%zu", round->subject, number);
    bool is_ok = message.count == 0 || (exchange_send(exchange, subject, close_verbatim(&message), error) &&
                                        (number % UNANSWERED_MAX != 0 || exchange_drain(exchange, error)));
    item_message_release(&message);
    return is_ok;
}

/* New rows have the highest serial. They go apart from repeats, so that an answer's count tells whether all are in
 * bundles. */
bool outbox_round_send(struct outbox_round *round, struct exchange *exchange, struct error *error) {
    bool is_ok = true;
    compose_make_id(round->subject);
    for (size_t i = 0; i < round->taken; i++)
        round->newest = round->rows[i].serial > round->newest ? round->rows[i].serial : round->newest;
    for (int of_newest = 1; of_newest >= 0; of_newest--)
        for (size_t at = 0; is_ok && at < round->taken;)
            is_ok = send_message(round, of_newest, &at, exchange, error);
    return is_ok;
}

/* See outbox_round.h. */
#include "coordinator/cli/outbox/outbox_round.h"

#include "common/log.h"
#include "coordinator/cli/items/item_message.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/compose/compose.h"

#include <stdlib.h>
#include <string.h>

enum { ROWS_MAX = 2 * LEASE_ITEMS_MAX }; /* new ones, and as many repeats */

struct outbox_row {
    char *name, *payload; /* the payload is JSON, or empty */
    int64_t serial;
    bool was_refused, has_ended;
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

/* ---- answers ---- */

static void take_item(struct outbox_round *round, const struct document *item) {
    const char *outcome = document_text(item, "outcome"), *reason = document_text(item, "reason");
    const struct outbox_row key = {.name = (char *)document_text(item, "lease")};
    if (key.name == NULL || outcome == NULL)
        return;
    struct outbox_row *row =
        bsearch(&key, round->rows + round->first, round->end - round->first, sizeof key, compare_rows);
    if (row == NULL || row->refusal != NULL)
        return;
    if (strcmp(outcome, "final") == 0)
        row->has_ended = true;
    else if (strcmp(outcome, "unknown") == 0 || strcmp(outcome, "malformed") == 0)
        refuse(row, reason != NULL ? reason : outcome);
}

bool outbox_round_take_result(void *context, const struct document *result, struct error *error) {
    struct outbox_round *round = context;
    const char *reason = document_text(result, "reason");
    (void)error;
    bool is_refused = strcmp(document_text(result, "outcome"), "malformed") == 0;
    for (size_t i = round->first; is_refused && i < round->end; i++)
        if (round->rows[i].refusal == NULL)
            refuse(&round->rows[i], reason != NULL ? reason : "malformed");
    struct document *item;
    for (size_t i = 0; (item = document_element(result, "items", i)) != NULL; i++) {
        take_item(round, item);
        document_free(item);
    }
    return true;
}

static bool settle(struct outbox_round *round, struct app_db *db, const char *kind, struct error *error) {
    struct buf answers = BUF_INIT;
    for (size_t i = round->first; i < round->end; i++) {
        const struct outbox_row *row = &round->rows[i];
        if (!row->has_ended && !row->was_refused && row->refusal == NULL)
            continue;
        round->ended += row->has_ended;
        buf_append_text(&answers, answers.size == 0 ? "[{\"name\":" : ",{\"name\":");
        buf_json_string(&answers, row->name, strlen(row->name));
        buf_appendf(&answers, ",\"serial\":%lld,\"ended\":%s", (long long)row->serial,
                    row->has_ended ? "true" : "false");
        if (row->refusal != NULL) {
            buf_append_text(&answers, ",\"refusal\":");
            buf_json_string(&answers, row->refusal, strlen(row->refusal));
        }
        buf_append_byte(&answers, '}');
    }
    bool is_empty = answers.size == 0;
    buf_append_byte(&answers, ']');
    bool is_ok =
        is_empty || outbox_db_call(db, "settle", (const char *const[]){kind, buf_text(&answers), NULL}, NULL, error);
    buf_release(&answers);
    return is_ok;
}

/* ---- requests ---- */

/* Sends the rows from `first` on that fit into one message. An invalid one would get them all refused. */
static bool send_message(struct outbox_round *round, struct exchange *exchange, struct error *error) {
    struct item_message message = {0};
    char subject[COMPOSE_ID_SIZE];
    for (round->end = round->first; round->end < round->taken; round->end++) {
        struct outbox_row *row = &round->rows[round->end];
        struct error fault;
        if (!item_message_check(row->name, row->payload, &fault))
            refuse(row, fault.message);
        else if (!item_message_add(&message, row->name, row->payload, row->serial))
            break;
    }
    compose_make_id(subject);
    bool is_ok = message.count == 0 ||
                 (exchange_send(exchange, subject, item_message_close(&message, "\"verbatim\":true"), error) &&
                  exchange_drain(exchange, error));
    item_message_release(&message);
    return is_ok;
}

bool outbox_round_run(struct outbox_round *round, struct app_db *db, struct exchange *exchange, const char *kind,
                      struct error *error) {
    *round = (struct outbox_round){.rows = memory_alloc_array(ROWS_MAX, sizeof *round->rows)};
    const char *const parameters[] = {kind, LOG_N(LEASE_ITEMS_MAX), LOG_N(OUTBOX_WINDOW), NULL};
    bool is_ok = outbox_db_call(db, "take", parameters, &(struct app_reader){keep_row, round}, error);
    qsort(round->rows, round->taken, sizeof *round->rows, compare_rows);
    for (; is_ok && round->first < round->taken; round->first = round->end)
        is_ok = send_message(round, exchange, error) && settle(round, db, kind, error);
    for (size_t i = 0; i < round->taken; i++) {
        free(round->rows[i].name);
        free(round->rows[i].payload);
        free(round->rows[i].refusal);
    }
    free(round->rows);
    round->rows = NULL;
    return is_ok;
}

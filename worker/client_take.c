/* What comes in for the run side: grants, answers to what runs were asked, and to renewals. The handle's own thread. */
#include "worker/client_private.h"

#include "common/token.h"

#include <stdlib.h>
#include <string.h>

/* Pauses before a start that met a lease which is being given back is asked anew. */
enum { ANEW_MIN_US = 50000, ANEW_MAX_US = 1000000 };

/* ---- copies ---- */

/* Appends a text to the pool of them; offsets, since the pool moves. 0 = NULL. */
static size_t pool_text(struct buf *pool, const char *text, size_t size) {
    if (!text)
        return 0;
    size_t at = pool->size;
    buf_append(pool, text, size);
    buf_append_byte(pool, '\0');
    return at;
}

static const char *pooled(const char *pool, size_t at) {
    return at ? pool + at : NULL;
}

static void keep_grant(struct lease_run *run, const struct lease_grant *grant) {
    struct buf pool = BUF_INIT;
    buf_append_byte(&pool, '\0');
    size_t kind = pool_text(&pool, grant->kind, strlen(grant->kind)), lease = pool_text(&pool, grant->lease, strlen(grant->lease)),
           holder = pool_text(&pool, grant->holder, strlen(grant->holder)),
           claim_id = pool_text(&pool, grant->claim_id, strlen(grant->claim_id)),
           token = pool_text(&pool, grant->token, strlen(grant->token)),
           payload = pool_text(&pool, grant->payload, grant->payload_size);
    run->grant_texts = buf_take(&pool, &run->grant_texts_size);
    run->grant = *grant;
    run->grant.kind = pooled(run->grant_texts, kind);
    run->grant.lease = pooled(run->grant_texts, lease);
    run->grant.holder = pooled(run->grant_texts, holder);
    run->grant.claim_id = pooled(run->grant_texts, claim_id);
    run->grant.token = pooled(run->grant_texts, token);
    run->grant.payload = pooled(run->grant_texts, payload);
    run->has_grant = true;
}

enum { ANSWER_TEXTS = 14 };

/* Where the texts of an answer are, in one order for copying out and in. */
static void texts_of(struct lease_answer *answer, const char **ret_texts[ANSWER_TEXTS]) {
    const char **const texts[ANSWER_TEXTS] = {
        &answer->outcome, &answer->state, &answer->reason, &answer->field, &answer->step, &answer->until,
        &answer->held_by.kind, &answer->held_by.lease, &answer->held_by.resource, &answer->held_by.holder,
        &answer->held_by.since, &answer->held_by.until, &answer->basis, &answer->earlier_digest};
    memcpy(ret_texts, texts, sizeof texts);
}

void client_keep_answer(struct lease_run *run, const struct lease_answer *answer) {
    struct buf pool = BUF_INIT;
    const char **texts[ANSWER_TEXTS];
    size_t at[ANSWER_TEXTS];
    free(run->answer_texts);
    run->answer = *answer;
    texts_of(&run->answer, texts);
    buf_append_byte(&pool, '\0');
    for (size_t i = 0; i < ANSWER_TEXTS; i++)
        at[i] = pool_text(&pool, *texts[i], *texts[i] ? strlen(*texts[i]) : 0);
    run->answer_texts = buf_take(&pool, NULL);
    for (size_t i = 0; i < ANSWER_TEXTS; i++)
        *texts[i] = pooled(run->answer_texts, at[i]);
    run->has_answer = true;
}

void client_keep_lapsed(struct lease_run *run) {
    static const struct lease_answer lapsed = {.outcome = "lapsed", .is_refusal = true, .fence = -1, .remaining_ms = -1,
                                               .held_by = {.fence = -1, .remaining_ms = -1}};
    client_keep_answer(run, &lapsed);
}

/* ---- the end of a command ---- */

static void end_ask(struct lease_run *run, bool is_refused, struct call_list *calls) {
    bool has_callback = run->ask.has_callback;
    ask_clear(&run->ask);
    run->ask.is_refused = is_refused;
    run->ask.state = has_callback ? ASK_NONE : ASK_DONE;
    if (has_callback)
        client_gather(calls, run, false, run->has_answer);
    pthread_cond_broadcast(&run->client->is_changed);
}

void client_give_up(struct lease_run *run, struct call_list *calls) {
    client_leave_line(run);
    run->has_answer = run->ask.is_put_off;
    if (run->has_answer) {
        end_ask(run, true, calls);
        return;
    }
    client_gather(calls, run, false, false); /* who waits without a callback gives up by himself */
    ask_leave(&run->ask);
}

/* When that message of the run's command was sent, which a deadline counts from; -1: it is none of them. number > 0. A command that is
 * given again, and waits to be sent, may be answered already. */
static int64_t sent_us(const struct lease_run *run, uint64_t number) {
    for (unsigned i = 0; i < SENDINGS; i++)
        if (run->ask.sent.all[i].number == number)
            return run->ask.sent.all[i].at_us;
    return -1;
}

/* Whose command that message was; NULL: nobody's who would want to know. number > 0. */
static struct lease_run *find_run(struct lease_client *client, uint64_t number) {
    struct lease_run *run;
    TAILQ_FOREACH(run, &client->runs, all)
        if (sent_us(run, number) >= 0)
            return run;
    return NULL;
}

/* ---- grants ---- */

static void take_start(struct lease_run *run, const struct messages_grant *read, uint64_t number, struct call_list *calls) {
    int64_t now_us = hold_clock_us();
    struct lease_answer answer = {.outcome = "granted", .until = read->until, .fence = read->grant.fence, .remaining_ms = -1,
                                  .held_by = {.fence = -1, .remaining_ms = -1}, .basis = read->basis,
                                  .earlier_commits = read->earlier_commits, .earlier_digest = read->earlier_digest};
    keep_grant(run, &read->grant);
    client_keep_answer(run, &answer);
    hold_init(&run->hold, &run->terms, sent_us(run, number), now_us);
    if (number < run->ask.sent.newest)
        client_leave_line(run); /* what was asked since has met the grant */
    if (!client_renews(run))
        run->hold.look_us = INT64_MAX;
    atomic_store(&run->is_held, true);
    end_ask(run, false, calls);
}

/* By our clock the lease would be lost from the first moment on. Who is in line asks on; for others that is the answer. */
static bool is_too_late(const struct lease_run *run, uint64_t number) {
    return hold_clock_us() >= sent_us(run, number) + run->terms.ttl_us - run->terms.margin_us;
}

static void refuse_late_start(struct lease_run *run, struct call_list *calls) {
    if (run->ask.line.until_us > 0)
        return;
    client_keep_lapsed(run);
    end_ask(run, true, calls);
}

/* A grant that comes again after its position was forgotten. */
static bool is_kept(const struct lease_client *client, const struct lease_grant *grant) {
    const struct lease_run *run;
    TAILQ_FOREACH(run, &client->runs, all)
        if (run->has_grant && run->grant.fence == grant->fence && strcmp(run->grant.claim_id, grant->claim_id) == 0)
            return true;
    return false;
}

void client_take_grant(struct lease_client *client, const struct message *record, struct call_list *calls) {
    struct messages_grant read;
    if (!messages_read_grant(record, &read))
        return;
    uint64_t number = link_number_of(client->link, read.command.source, read.command.id);
    pthread_mutex_lock(&client->lock);
    struct lease_run *run = number > 0 ? find_run(client, number) : NULL;
    bool is_start = run && run->ask.command == LEASE_COMMAND_START;
    if (is_start && !is_too_late(run, number)) {
        take_start(run, &read, number, calls);
    } else if (!is_kept(client, &read.grant)) { /* who asked for it waits no more, or cannot use it */
        client_say_farewell(client, &read.grant, -1);
        if (is_start)
            refuse_late_start(run, calls);
    }
    pthread_mutex_unlock(&client->lock);
    messages_free(read.document);
}

/* ---- answers ---- */

static bool is_loss(enum lease_outcome outcome) {
    return outcome == LEASE_OUTCOME_UNKNOWN || outcome == LEASE_OUTCOME_FINAL || outcome == LEASE_OUTCOME_STALE ||
           outcome == LEASE_OUTCOME_LAPSED;
}

static void lose(struct lease_run *run, struct call_list *calls) {
    if (!atomic_load(&run->is_held))
        return;
    hold_lose(&run->hold);
    client_look_at_loss(run, hold_clock_us(), calls);
}

static void renewed(struct lease_run *run, int64_t sent_us) {
    hold_renewed(&run->hold, &run->terms, sent_us, hold_clock_us());
    if (!client_renews(run))
        run->hold.look_us = INT64_MAX;
}

static bool ends_run(enum lease_outcome outcome) {
    return outcome == LEASE_OUTCOME_FINISHED || outcome == LEASE_OUTCOME_FAILED || outcome == LEASE_OUTCOME_RELEASED;
}

static bool is_asked_before(const struct ask *start, const struct ask *other) {
    return start->state == ASK_SENT && start->command == LEASE_COMMAND_START && start->sent.newest > 0 &&
           start->sent.newest < other->sent.newest;
}

/* The lease in the way is this client's own. Has a run of ours got it, or asked for it first? If not, nobody waits for it any more, and
 * it is about to be given back. */
static bool is_wanted_by_us(const struct lease_run *run, const struct lease_blocker *blocker) {
    const struct lease_run *other;
    TAILQ_FOREACH(other, &run->client->runs, all)
        if (other != run && strcmp(other->lease, blocker->lease) == 0 &&
            (atomic_load(&other->is_held) || is_asked_before(&other->ask, &run->ask)))
            return true;
    return false;
}

static bool is_in_our_own_way(const struct lease_run *run, const struct messages_result *result) {
    const struct lease_blocker *blocker = &result->answer.held_by;
    if (run->ask.pause_us > 0 && result->outcome == LEASE_OUTCOME_BUSY)
        return true; /* it is being given back at this moment */
    return run->ask.command == LEASE_COMMAND_START && run->ask.line.until_us == 0 && result->outcome == LEASE_OUTCOME_HELD &&
           result->answer.has_blocker && blocker->lease && blocker->holder &&
           strcmp(blocker->holder, link_holder(run->client->link)) == 0 && !is_wanted_by_us(run, blocker);
}

/* Under a new id, since the old one is answered; soon, then at growing intervals. */
static void ask_anew(struct ask *ask) {
    ask->pause_us = ask->pause_us == 0 ? ANEW_MIN_US : ask->pause_us < ANEW_MAX_US ? 2 * ask->pause_us : ask->pause_us;
    ask->again_us = hold_clock_us() + ask->pause_us;
    ask->sent = (struct sendings){0};
}

/* The answer to one asking of many: a place in line, or that the lease is ours already, which the grant says as well. */
static bool is_in_line(struct lease_run *run, const struct messages_result *result) {
    const struct lease_blocker *blocker = &result->answer.held_by;
    if (run->ask.line.until_us == 0)
        return false;
    return result->outcome == LEASE_OUTCOME_WAITING ||
           (result->answer.has_blocker && blocker->lease && strcmp(blocker->lease, run->lease) == 0 && blocker->holder &&
            strcmp(blocker->holder, link_holder(run->client->link)) == 0);
}

/* What the outcome says of the lease itself. */
static void take_outcome(struct lease_run *run, enum lease_outcome outcome, uint64_t number, struct call_list *calls) {
    if (outcome == LEASE_OUTCOME_RENEWED)
        renewed(run, sent_us(run, number));
    if (ends_run(outcome))
        atomic_store(&run->is_held, false);
    else if (is_loss(outcome))
        lose(run, calls);
}

/* Kept for who gives the command again. */
static void take_late_answer(struct lease_run *run, struct messages_result *result, uint64_t number, bool is_repeat,
                             struct call_list *calls) {
    take_outcome(run, result->outcome, number, calls);
    if (is_repeat)
        return;
    result->answer.is_refusal = lease_outcome_is_refusal(result->outcome);
    client_keep_answer(run, &result->answer);
    run->has_answer = false;
    run->ask.sent.is_answered = true;
}

static void take_answer(struct lease_run *run, struct messages_result *result, uint64_t number, struct call_list *calls) {
    bool is_repeat = result->outcome == LEASE_OUTCOME_DUPLICATE;
    if (is_repeat && !messages_get_original(result))
        return;
    if (run->ask.command == LEASE_COMMAND_START && result->outcome == LEASE_OUTCOME_GRANTED)
        return; /* the grant itself, with its token, is on its way */
    if (run->ask.state == ASK_LEFT) {
        take_late_answer(run, result, number, is_repeat, calls);
        return;
    }
    bool is_own = is_in_our_own_way(run, result), is_put_off = is_own || is_in_line(run, result);
    result->answer.is_refusal = is_put_off || lease_outcome_is_refusal(result->outcome);
    if (is_repeat && run->ask.sent.is_answered)
        run->has_answer = true;
    else
        client_keep_answer(run, &result->answer);
    if (is_put_off) {
        run->ask.is_put_off = true;
        run->has_answer = false; /* it is one only if nothing better comes */
        if (is_own)
            ask_anew(&run->ask);
        return;
    }
    take_outcome(run, result->outcome, number, calls);
    end_ask(run, result->answer.is_refusal, calls);
}

static struct lease_run *find_holder(struct lease_client *client, const struct messages_item *item) {
    struct lease_run *run;
    TAILQ_FOREACH(run, &client->runs, all)
        if (run->has_grant && run->grant.fence == item->fence && strcmp(run->grant.lease, item->lease) == 0)
            return run;
    return NULL;
}

/* What ends the lease has its own answer coming, and may be the very reason why a renewal is refused. Once answered it is none: whoever
 * gave it up may never ask again. */
static bool may_have_ended_it(const struct ask *ask) {
    bool ends_it = ask->command == LEASE_COMMAND_FINISH || ask->command == LEASE_COMMAND_FAIL || ask->command == LEASE_COMMAND_RELEASE;
    return ends_it && ask->sent.newest > 0 && !ask->sent.is_answered;
}

static void take_renewals(struct lease_client *client, const struct messages_result *result, uint64_t number,
                          struct call_list *calls) {
    if (client->renewals[number % CLIENT_RENEWALS].number != number)
        return;
    for (size_t i = 0; i < result->item_count; i++) {
        struct messages_item item;
        struct lease_run *run = messages_get_item(result, i, &item) ? find_holder(client, &item) : NULL;
        if (!run || !atomic_load(&run->is_held))
            continue;
        if (item.outcome == LEASE_OUTCOME_RENEWED)
            renewed(run, client->renewals[number % CLIENT_RENEWALS].sent_us);
        else if (is_loss(item.outcome) && !may_have_ended_it(&run->ask))
            lose(run, calls);
    }
}

/* `run` is NULL if the grant came first. Of a large start, only the begin's result has all types. */
static void take_unguarded(struct lease_client *client, struct lease_run *run, const struct messages_result *result) {
    bool is_begin = run && run->ask.command == LEASE_COMMAND_BEGIN;
    if (!run)
        run = find_holder(client, &(struct messages_item){.lease = result->lease, .fence = result->answer.fence});
    if (!run || run->unguarded || (run->is_covering && !is_begin))
        return;
    run->unguarded = messages_copy_unguarded(result);
    pthread_cond_broadcast(&client->is_changed);
}

static bool is_key(const struct message *record, const char *text) {
    size_t size = strlen(text);
    return record->key && record->key_size == size && memcmp(record->key, text, size) == 0;
}

static bool is_wanted(struct lease_client *client, const struct message *record) {
    struct lease_run *run;
    if (is_key(record, link_holder(client->link)))
        return true;
    TAILQ_FOREACH(run, &client->runs, all)
        if ((run->ask.sent.newest > 0 || (run->has_grant && !run->unguarded)) && is_key(record, run->lease))
            return true;
    return false;
}

void client_take_result(struct lease_client *client, const struct message *record, struct call_list *calls) {
    struct messages_result result;
    pthread_mutex_lock(&client->lock);
    if (is_wanted(client, record) && messages_read_result(record, &result)) {
        uint64_t number = link_number_of(client->link, result.command.source, result.command.id);
        struct lease_run *run = number > 0 ? find_run(client, number) : NULL;
        if (!result.is_answered && result.outcome == LEASE_OUTCOME_GRANTED)
            take_unguarded(client, run, &result);
        if (result.is_answered)
            take_renewals(client, &result, number, calls);
        else if (run)
            take_answer(run, &result, number, calls);
        messages_free(result.document);
    }
    pthread_mutex_unlock(&client->lock);
}

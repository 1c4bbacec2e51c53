/* See outbox_sender.h. */
#include "coordinator/cli/outbox/outbox_sender.h"

#include "common/clock.h"
#include "coordinator/cli/appdb/app_fences.h"
#include "coordinator/cli/outbox/outbox_db.h"

#include <string.h>

enum {
    ANSWER_MS = 10000,
    FETCH_WAIT_MS = 100, /* An idle forwarder asks each broker for results this often. */
    KNOWN_US = 30000000, /* since an older answer, other forwarders may have advanced the mark */
    FENCE_US = 60000000,
};

/* An operator's other commands are checked by their effect. */
static bool take_result(void *context, const struct document *result, struct error *error) {
    struct outbox_sender *sender = context;
    (void)error;
    if (sender->source != NULL && strcmp(document_text(result, "lease"), OUTBOX_SUBJECT) == 0) {
        outbox_source_note(sender->source, result);
        if (sender->purge != NULL)
            outbox_purge_note(sender->purge, result);
    } else if (sender->round != NULL) {
        outbox_round_note(sender->round, result);
    }
    return true;
}

static void take_other(void *context, const struct document *result) {
    struct outbox_sender *sender = context;
    outbox_endings_note(&sender->endings, result);
    sender->has_seen_decision |= outbox_decisions_is_news(result);
}

bool outbox_sender_open(struct outbox_sender *sender, struct cli *cli, struct error *error) {
    const struct exchange_options options = {.command = LEASE_COMMAND_REQUEST,
                                             .wait_ms = ANSWER_MS,
                                             .fetch_wait_ms = FETCH_WAIT_MS,
                                             .on_result = take_result,
                                             .on_other = take_other,
                                             .context = sender};
    if (sender->db == NULL && !app_db_open_setting(&cli->options, "app_database", CLI_QUERY_MS, &sender->db, error))
        return false;
    return sender->exchange != NULL || exchange_open(cli, &options, &sender->exchange, error);
}

void outbox_sender_close(struct outbox_sender *sender) {
    exchange_free(sender->exchange);
    app_db_free(sender->db);
    outbox_endings_release(&sender->endings);
    *sender = (struct outbox_sender){0};
}

static bool send_announcement(struct outbox_sender *sender, struct outbox_source *source, json_t *members,
                              struct error *error) {
    struct buf data = BUF_INIT;
    if (!outbox_source_identify(source, sender->db, error)) {
        json_decref(members);
        return false;
    }
    outbox_source_describe(source, members);
    json_build_finish(members, &data);
    sender->source = source;
    bool is_ok = exchange_send_as(sender->exchange, LEASE_COMMAND_ANNOUNCE, OUTBOX_SUBJECT, buf_text(&data), error);
    buf_release(&data);
    return is_ok;
}

/* The first answer tells the highest mark, and only the second can compare the database with it. */
bool outbox_sender_announce(struct outbox_sender *sender, struct outbox_source *source, json_t *members,
                            struct error *error) {
    source->has_known &= source->is_allowed && clock_monotonic_us() - source->answered_us < KNOWN_US;
    bool is_first = !source->has_known;
    bool is_ok = send_announcement(sender, source, members, error) && exchange_drain(sender->exchange, error);
    if (is_ok && is_first && source->has_known)
        is_ok =
            send_announcement(sender, source, json_build_object(), error) && exchange_drain(sender->exchange, error);
    sender->source = NULL;
    return is_ok;
}

/* The fence is read once for a connection, and again while the coordinator does not know the outbox. An older one still
 * shows that the coordinator is behind. */
bool outbox_sender_report(struct outbox_sender *sender, struct outbox_source *source, struct error *error) {
    int64_t now_us = clock_monotonic_us();
    bool resumes = false;
    if (sender->fence_read_us == 0 || (!source->is_allowed && now_us - sender->fence_read_us > FENCE_US)) {
        if (!app_fences_find_highest(sender->db, false, &sender->highest_fence, error))
            return false;
        sender->fence_read_us = now_us;
    }
    if (source->was_forwarded && !outbox_db_has_transfers(sender->db, source->kind, &resumes, error))
        return false;
    source->has_known &= sender->purge == NULL || !outbox_purge_needs_floor(sender->purge);
    json_t *members = json_build_object();
    json_build_set_text(members, "address", app_db_get_address(sender->db));
    json_build_set(members, "highest_fence", json_integer(sender->highest_fence));
    json_build_set(members, "late_ms", json_integer(source->late_ms));
    json_build_set(members, "refused", json_integer(source->refused));
    json_build_set(members, "copied", json_integer(source->decisions.copied));
    if (resumes)
        json_build_set(members, "resumes", json_true());
    return outbox_sender_announce(sender, source, members, error);
}

/* Dead items wait for an operator, so they take no room from the others. */
static bool take(struct outbox_sender *sender, const struct outbox_source *source, struct outbox_round *round,
                 struct error *error) {
    int64_t window = source->is_paused ? 0 : OUTBOX_WINDOW + source->dead;
    *round = (struct outbox_round){.kind = source->kind, .endings = &sender->endings};
    bool is_ok = outbox_round_take(round, sender->db, window, error);
    sender->taken += round->taken;
    return is_ok;
}

static bool settle(struct outbox_sender *sender, const char *kind, struct outbox_round *round, struct error *error) {
    bool is_ok = outbox_round_settle(round, sender->db, error) &&
                 outbox_endings_settle(&sender->endings, sender->db, kind, &sender->ended, error);
    sender->ended += round->ended;
    outbox_round_release(round);
    return is_ok;
}

/* While the coordinator decides a round, the database settles the one before and takes the one after. The mark advances
 * after a round was taken, so a dump that lacks the round lacks the mark. */
bool outbox_sender_run(struct outbox_sender *sender, struct outbox_source *source, size_t rounds, struct error *error) {
    struct outbox_round before = {0}, round = {0}, after = {0};
    sender->taken = sender->ended = 0;
    sender->round = &round;
    bool is_ok = take(sender, source, &round, error);
    for (size_t turn = 1; is_ok && round.taken > 0 && source->is_allowed; turn++) {
        bool goes_on = round.taken >= LEASE_ITEMS_MAX && turn < rounds;
        is_ok = outbox_round_send(&round, sender->exchange, error) &&
                send_announcement(sender, source, json_build_object(), error) &&
                settle(sender, source->kind, &before, error) && (!goes_on || take(sender, source, &after, error)) &&
                exchange_drain(sender->exchange, error);
        outbox_round_release(&before);
        before = round;
        round = after;
        after = (struct outbox_round){0};
    }
    is_ok = is_ok && settle(sender, source->kind, &before, error);
    outbox_round_release(&before);
    outbox_round_release(&round);
    sender->round = NULL;
    sender->source = NULL;
    return is_ok;
}

/* See outbox_action.h. */
#include "coordinator/cli/outbox/outbox_action.h"

#include "common/log.h"
#include "coordinator/cli/messages/word.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/cli/cli_query.h"

#include <stdlib.h>
#include <string.h>

static void forget_sent(struct outbox_action *action) {
    for (size_t i = 0; i < action->sent_count; i++)
        free(action->sent[i].name);
    free(action->sent);
    action->sent = NULL;
    action->sent_count = 0;
}

static bool read_arguments(struct outbox_action *action, struct error *error) {
    const char *kind = action->cli->arguments.words[0];
    if (!lease_kind_is_well_formed(kind, strlen(kind)))
        return error_set(error, ERROR_REJECT, "usage", "invalid kind '%s'", kind);
    snprintf(action->source.kind, sizeof action->source.kind, "%s", kind);
    if (action->is_dry)
        return true;
    return word_check_who(&action->cli->arguments, error) &&
           word_read_who(&action->cli->arguments, &action->actor, &action->reason, error);
}

static bool connect_all(struct outbox_action *action, struct error *error) {
    struct outbox_sender *sender = &action->sender;
    return outbox_sender_open(sender, action->cli, error) &&
           outbox_source_identify(&action->source, sender->db, error) &&
           exchange_set_kind(sender->exchange, action->source.kind, error);
}

enum cli_exit outbox_action_fail(struct outbox_action *action, const struct error *error) {
    if (strcmp(error->code, "no_outbox") == 0 || strcmp(error->code, "record_outdated") == 0)
        return cli_fail(action->cli, CLI_CONFIGURATION, NULL, "%s", error->message);
    return action->sender.db == NULL || !app_db_is_usable(action->sender.db) ? app_db_fail(action->cli, error)
                                                                             : cli_fail_with(action->cli, error);
}

enum cli_exit outbox_action_run(struct cli *cli, bool is_dry, outbox_action_fn *act) {
    struct outbox_action action = {.cli = cli, .is_dry = is_dry};
    struct error error;
    enum cli_exit code;
    if (!read_arguments(&action, &error))
        code = cli_fail_usage(cli, &error);
    else if (cli->options.app_database == NULL)
        code = app_db_fail_unnamed(cli);
    else
        code = connect_all(&action, &error) ? act(&action) : outbox_action_fail(&action, &error);
    forget_sent(&action);
    db_free(action.db);
    outbox_sender_close(&action.sender);
    return code;
}

/* Returns the operator's fields, and one more unless its text is NULL. */
static json_t *build_data(const struct outbox_action *action, const char *name, const char *text) {
    json_t *data = json_build_object();
    json_build_set_text(data, "actor", action->actor);
    json_build_set_text(data, "reason", action->reason);
    json_build_set_text(data, name, text);
    return data;
}

bool outbox_action_send(struct outbox_action *action, enum lease_command command, const char *subject, bool is_last,
                        struct error *error) {
    struct buf data = BUF_INIT;
    bool has_cause = command == LEASE_COMMAND_CANCEL || command == LEASE_COMMAND_DISMISS;
    json_build_finish(build_data(action, "cause", has_cause ? action->cause : NULL), &data);
    bool is_ok = exchange_send_as(action->sender.exchange, command, subject, buf_text(&data), error) &&
                 (!is_last || exchange_drain(action->sender.exchange, error));
    buf_release(&data);
    return is_ok;
}

bool outbox_action_ask(struct outbox_action *action, const char *query, const char *second, const char *third,
                       struct db_result **ret_rows, struct error *error) {
    struct db_params params;
    if (action->db == NULL && !cli_connect(action->cli, 0, CLI_UNBOUNDED, &action->db, error))
        return false;
    db_params_init(&params);
    db_param_text(&params, action->source.kind);
    if (second != NULL)
        db_param_text(&params, second);
    if (third != NULL)
        db_param_text(&params, third);
    bool is_ok = db_query_text(action->db, cli_query(query), &params, ret_rows, error);
    db_params_release(&params);
    return is_ok;
}

enum pause { NOT_PAUSED, PAUSED, PAUSED_FOR_RESTORE };

static bool read_pause(struct outbox_action *action, enum pause *ret_pause, struct error *error) {
    struct db_result *rows = NULL;
    bool is_ok = outbox_action_ask(action, "outbox/outbox_paused", NULL, NULL, &rows, error);
    *ret_pause = NOT_PAUSED;
    if (is_ok && db_rows(rows) > 0)
        *ret_pause = *db_text(rows, 0, 0, NULL) == '1' ? PAUSED_FOR_RESTORE : PAUSED;
    db_result_free(rows);
    return is_ok;
}

static bool ask_for_pause(struct outbox_action *action, const char *cause, enum pause *ret_pause, struct error *error) {
    struct buf data = BUF_INIT;
    json_build_finish(build_data(action, "cause", cause), &data);
    bool is_ok =
        exchange_send_as(action->sender.exchange, LEASE_COMMAND_PAUSE, action->source.kind, buf_text(&data), error) &&
        exchange_drain(action->sender.exchange, error) && read_pause(action, ret_pause, error);
    buf_release(&data);
    return is_ok;
}

bool outbox_action_pause(struct outbox_action *action, bool *ret_was_paused, struct error *error) {
    bool is_restore = action->cause != NULL && strcmp(action->cause, "restore") == 0;
    enum pause pause = NOT_PAUSED;
    if (!read_pause(action, &pause, error))
        return false;
    *ret_was_paused = pause == PAUSED || (pause == PAUSED_FOR_RESTORE && !is_restore);
    if (pause == NOT_PAUSED && !ask_for_pause(action, is_restore ? "restore" : NULL, &pause, error))
        return false;
    return pause != NOT_PAUSED || error_set(error, ERROR_FATAL, "not_paused", "the kind could not be paused");
}

bool outbox_action_allow(struct outbox_action *action, const char *how, struct error *error) {
    return outbox_sender_announce(&action->sender, &action->source, build_data(action, "allow", how), error) &&
           (!action->source.is_allowed || outbox_db_clear_refusal(action->sender.db, action->source.kind, error));
}

static void keep_sent(void *context, const struct app_row *row) {
    const struct sent_row sent = {memory_copy_text(row->values[0]), strtoll(row->values[1], NULL, 10),
                                  *row->values[2] == '1', *row->values[3] == '1'};
    buf_append(context, &sent, sizeof sent);
}

static int compare_sent(const void *left, const void *right) {
    return strcmp(((const struct sent_row *)left)->name, ((const struct sent_row *)right)->name);
}

static bool read_sent(struct outbox_action *action, struct error *error) {
    const char *sql = app_db_dialect(action->sender.db) == APP_MYSQL
                          ? "SELECT name, serial, has_begun, refusal IS NOT NULL FROM leasehold_outbox"
                            " FORCE INDEX (by_time) WHERE kind = $1 AND is_sent = 1"
                          : "SELECT name, serial, has_begun::int, (refusal IS NOT NULL)::int FROM lease_outbox.item"
                            " WHERE kind = $1 AND serial IS NOT NULL";
    struct buf rows = BUF_INIT;
    forget_sent(action);
    bool is_ok = app_db_query(action->sender.db, sql, (const char *const[]){action->source.kind}, 1,
                              &(struct app_reader){keep_sent, &rows}, error);
    action->sent_count = rows.size / sizeof *action->sent;
    action->sent = memory_alloc_array(action->sent_count + 1, sizeof *action->sent);
    memcpy(action->sent, buf_text(&rows), rows.size);
    qsort(action->sent, action->sent_count, sizeof *action->sent, compare_sent);
    buf_release(&rows);
    return is_ok;
}

bool outbox_action_read(struct outbox_action *action, int64_t since_us, struct db_result **ret_items,
                        struct error *error) {
    struct buf keys = BUF_INIT;
    if (!read_sent(action, error))
        return false;
    json_t *list = json_build_array();
    for (size_t i = 0; i < action->sent_count; i++)
        json_build_add_text(list, action->sent[i].name);
    json_build_finish(list, &keys);
    bool is_ok = outbox_action_ask(action, "outbox/outbox_items", buf_text(&keys), LOG_N(since_us), ret_items, error);
    buf_release(&keys);
    return is_ok;
}

struct sent_row *outbox_action_find(const struct outbox_action *action, const char *name) {
    const struct sent_row key = {.name = (char *)name};
    return bsearch(&key, action->sent, action->sent_count, sizeof key, compare_sent);
}

/* A cancel rewrites the item's bundle. The items are in the order of their bundles, so a window rewrites few. */
bool outbox_action_cancel(struct outbox_action *action, const struct db_result *items, const bool *chosen,
                          struct error *error) {
    for (size_t i = 0; i < db_rows(items); i++)
        if (chosen[i] &&
            !outbox_action_send(action, LEASE_COMMAND_CANCEL, db_text(items, i, ITEM_KEY, NULL), false, error))
            return false;
    return exchange_drain(action->sender.exchange, error);
}

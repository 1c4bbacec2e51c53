/* What leasectl outbox withdraw, restored and allow share: an operator's action on one kind of one outbox. */
#ifndef LEASE_CLI_OUTBOX_ACTION_H
#define LEASE_CLI_OUTBOX_ACTION_H

#include "coordinator/cli/outbox/outbox_sender.h"

struct outbox_action {
    struct cli *cli;
    bool is_dry;
    const char *actor, *reason;
    const char *cause; /* of its cancels and dismissals, which then stop no transfer; or NULL */
    struct outbox_sender sender;
    struct outbox_source source;
    struct db *db; /* the coordinator's */
    struct sent_row *sent;
    size_t sent_count;
};

/* A row that was sent, in the order of the names. */
struct sent_row {
    char *name;
    int64_t serial;
    bool has_begun, is_refused;
};

typedef enum cli_exit outbox_action_fn(struct outbox_action *action);

/* Reads the arguments, connects to the application's database, reads the identity, and calls `act`. */
enum cli_exit outbox_action_run(struct cli *cli, bool is_dry, outbox_action_fn *act);
/* For an error of either database, or of Kafka. */
enum cli_exit outbox_action_fail(struct outbox_action *action, const struct error *error);

/* Sends the operator's command and, unless more follow, waits for the results. */
bool outbox_action_send(struct outbox_action *action, enum lease_command command, const char *subject, bool is_last,
                        struct error *error) MUST_USE;
/* Pauses the kind, and checks that it is paused. A restore takes the pause of an interrupted one for its own. */
bool outbox_action_pause(struct outbox_action *action, bool *ret_was_paused, struct error *error) MUST_USE;
/* `how` is the announcement's `allow`. */
bool outbox_action_allow(struct outbox_action *action, const char *how, struct error *error) MUST_USE;

/* One of the coordinator's queries. The kind is $1, and `second` and `third` are passed unless NULL. */
bool outbox_action_ask(struct outbox_action *action, const char *query, const char *second, const char *third,
                       struct db_result **ret_rows, struct error *error) MUST_USE;

/* Reads the sent rows, and the coordinator's items: theirs, and those with a serial above `since_us`. */
enum { ITEM_KEY, ITEM_SERIAL, ITEM_STATE, ITEM_GRANTED_AT };
bool outbox_action_read(struct outbox_action *action, int64_t since_us, struct db_result **ret_items,
                        struct error *error) MUST_USE;
struct sent_row *outbox_action_find(const struct outbox_action *action, const char *name);
/* Cancels the items for which `chosen` is true. */
bool outbox_action_cancel(struct outbox_action *action, const struct db_result *items, const bool *chosen,
                          struct error *error) MUST_USE;

#endif

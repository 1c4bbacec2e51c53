/* Sends many commands of one type, a window at a time. The next window waits for the results of the last one, so a
 * long job never builds a backlog in front of other clients' commands. */
#ifndef LEASE_CLI_EXCHANGE_H
#define LEASE_CLI_EXCHANGE_H

#include "common/lease.h"
#include "coordinator/cli/cli.h"
#include "coordinator/compose/document.h"

/* A coordinator decides this many in a few tens of milliseconds. */
enum { EXCHANGE_WINDOW = 200 };

struct exchange;

/* Called once for each command. The result is borrowed and has `lease` and `outcome`. */
typedef bool exchange_result_fn(void *context, const struct document *result, struct error *error);

struct exchange_options {
    const char *kind; /* NULL: exchange_set_kind follows */
    enum lease_command command;
    int64_t wait_ms;   /* for the results of one window */
    int fetch_wait_ms; /* See watch_open_waiting. */
    exchange_result_fn *on_result;
    void (*on_other)(void *context, const struct document *result); /* other senders' results; may be NULL */
    void *context;
};

bool exchange_open(struct cli *cli, const struct exchange_options *options, struct exchange **ret_exchange,
                   struct error *error) MUST_USE;
void exchange_free(struct exchange *exchange); /* NULL allowed */

/* For the next commands, between windows. Fails unless the kind's topic exists. */
bool exchange_set_kind(struct exchange *exchange, const char *kind, struct error *error) MUST_USE;
/* Between windows, passes over other senders' results for that long, so that they do not pile up. */
bool exchange_idle(struct exchange *exchange, int ms, struct error *error) MUST_USE;

/* Sends one command, and drains the window if that fills it. */
bool exchange_send(struct exchange *exchange, const char *subject, const char *data_json, struct error *error) MUST_USE;
/* Likewise, another command of the same kind. */
bool exchange_send_as(struct exchange *exchange, enum lease_command command, const char *subject, const char *data_json,
                      struct error *error) MUST_USE;
/* Waits for the results of all commands sent. */
bool exchange_drain(struct exchange *exchange, struct error *error) MUST_USE;

#endif

/* A forwarder's /metrics, /livez and /readyz. The forwarder's thread calls these functions; another serves. */
#ifndef LEASE_CLI_OUTBOX_WATCH_H
#define LEASE_CLI_OUTBOX_WATCH_H

#include "coordinator/cli/appdb/app_db.h"

struct outbox_watch;

/* Serves nothing if `address` is NULL. */
bool outbox_watch_start(const char *address, struct outbox_watch **ret_watch, struct error *error) MUST_USE;
void outbox_watch_free(struct outbox_watch *watch);           /* NULL allowed */
uint16_t outbox_watch_port(const struct outbox_watch *watch); /* 0 if it serves nothing */

/* After each step of the forwarder. */
void outbox_watch_note_health(struct outbox_watch *watch, bool is_working);
void outbox_watch_count(struct outbox_watch *watch, const char *kind, size_t sent, size_t ended);
/* Reads the gauges from the database. `reader` gets each kind's row of `status` too. */
bool outbox_watch_survey(struct outbox_watch *watch, struct app_db *db, const struct app_reader *reader,
                         struct error *error) MUST_USE;

#endif

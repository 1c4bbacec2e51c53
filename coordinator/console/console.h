/* The console: what leasectl shows, as web pages and as JSON under /api/v1, and a way for operators to say what became of a case.
 *
 * It must never cost the coordinator anything that matters: one thread and one connection of its own, which only reads and gives
 * up after CONSOLE_QUERY_MS; connections, bodies, rows, listeners and acts are bounded; a browser that is slow, or gone, is cut off (common/http.h).
 * What is done by it goes the way of every command: as a message on the kind's topic, which some coordinator takes in.
 *
 * Reading and acting need the token; login.h says how it is given. Requests
 * under a name that it was not told are refused: a stranger's may lead here, too. It speaks plain HTTP: what is to be reached from
 * elsewhere belongs behind a proxy with TLS. */
#ifndef LEASE_CONSOLE_CONSOLE_H
#define LEASE_CONSOLE_CONSOLE_H

#include "common/error.h"
#include "common/kafka_config.h"
#include "common/log.h"

#include <stdbool.h>
#include <stdint.h>

enum { CONSOLE_QUERY_MS = 2000 };

/* Everything is borrowed until console_free. */
struct console_options {
    const char *address;                 /* "host:port" */
    const char *names;                   /* of hosts, with commas between, that requests may call it by; NULL: none but addresses and localhost */
    const char *token;                   /* never NULL */
    const char *database;                /* libpq conninfo; the rights of lease_coordinator are enough */
    const struct kafka_settings *kafka;  /* may write to the topics of the kinds */
    const char *topic_prefix;
    struct log *log;
};

struct console;

/* Serves until console_free. That the database is away is no failure: the pages say so. */
bool console_new(const struct console_options *options, struct console **ret_console, struct error *error) MUST_USE;
uint16_t console_port(const struct console *console);
void console_free(struct console *console); /* NULL allowed */

#endif

/* Decoded commands as lease.apply takes them: a JSON array of objects with the fields of the SQL type lease.input. */
#ifndef LEASE_INPUT_H
#define LEASE_INPUT_H

#include "common/buf.h"
#include "common/event.h"

/* Appends the command, and after it each of its items, to an array that the caller opens and closes. No token is
 * written. */
void input_append(struct buf *array, const struct command *command);

#endif

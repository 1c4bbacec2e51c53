/* A remedy: a JSON array of choices, as lease.choice makes it (sql/functions/R__choices.sql). Pure functions. */
#ifndef LEASE_REPORT_CHOICES_H
#define LEASE_REPORT_CHOICES_H

#include "common/buf.h"

struct choice {
    const char *condition, *command;
    const char *destroys; /* NULL: nothing */
};

/* These two take an array that ends with a command of NULL. The second appends what lease.advice_text would. */
void choices_append_json(struct buf *json, const struct choice *choices);
void choices_append_prose(struct buf *text, const struct choice *choices, const char *safe_command);

/* The remedy of a row of report_stuck, borrowed: the choices that its detail has after the cause, or else its command.
 * Beside choices, that command may lack the option that makes it act. */
const char *choices_find_remedy(const char *detail, const char *cause, const char *command);

/* Calls `append` for each choice in `json`, whose texts live until it returns. */
void choices_append_each(struct buf *buf, const char *json, void (*append)(struct buf *, const struct choice *));

/* Indented lines for a terminal. Each command stands alone on its line, to be copied. */
void choices_append_lines(struct buf *text, const char *json);

#endif

/* A terminal that one program draws on: the alternate screen, no echo, keys one by one. Whatever ends the program gives it back as it was.
 *
 * One at a time in a process. Ctrl-C, SIGTERM and SIGHUP end the program at once meanwhile, with 0, whatever it waits for: nothing must be open then that has
 * to be ended in order. */
#ifndef LEASE_CLI_TERMINAL_H
#define LEASE_CLI_TERMINAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <termios.h>

struct terminal {
    struct termios before;
    bool has_keys; /* stdin is a terminal, too */
};

void terminal_open(struct terminal *terminal);
void terminal_close(struct terminal *terminal);

/* 0 where the terminal does not say. */
void terminal_size(size_t *ret_columns, size_t *ret_rows);

/* Draws a text over what was there: as many lines as fit, cut at the right edge. */
void terminal_draw(const char *text);

enum terminal_event {
    TERMINAL_TIMEOUT, /* or the window has another size: draw anew */
    TERMINAL_KEY,
    TERMINAL_END,     /* the terminal is gone */
};
enum terminal_event terminal_wait(const struct terminal *terminal, int64_t timeout_ms, char *ret_key);

#endif

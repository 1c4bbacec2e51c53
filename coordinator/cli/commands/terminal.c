/* A terminal that one program draws on; see terminal.h. */
#include "coordinator/cli/commands/terminal.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* Alternate screen, no cursor, no line wrap; and all of it back. */
static const char *const enter = "\033[?1049h\033[?25l\033[?7l", *const leave = "\033[?7h\033[?25h\033[?1049l";

/* What the signals below give back: their handler has no other way to it. */
static const struct terminal *volatile opened;

/* Ends the program where it stands, which may be a question that nobody answers. Only calls that a handler may make. */
static void end_at_once(int number) {
    if (number == SIGWINCH) /* which only has to interrupt the wait */
        return;
    ssize_t written = write(STDOUT_FILENO, leave, strlen(leave));
    if (opened->has_keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &opened->before);
    _exit(written < 0);
}

static void catch_signals(void (*handler)(int number)) {
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGWINCH};
    struct sigaction action = {.sa_handler = handler}; /* no SA_RESTART: poll has to return */
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < sizeof signals / sizeof signals[0]; i++)
        sigaction(signals[i], &action, NULL);
}

static void say(const char *text) {
    fputs(text, stdout);
    fflush(stdout);
}

void terminal_open(struct terminal *terminal) {
    terminal->has_keys = tcgetattr(STDIN_FILENO, &terminal->before) == 0;
    opened = terminal;
    catch_signals(end_at_once);
    if (terminal->has_keys) {
        struct termios now = terminal->before;
        now.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        now.c_cc[VSUSP] = _POSIX_VDISABLE; /* a stopped program would leave the shell on our screen */
        tcsetattr(STDIN_FILENO, TCSANOW, &now);
    }
    say(enter);
}

void terminal_close(struct terminal *terminal) {
    say(leave);
    if (terminal->has_keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &terminal->before);
    catch_signals(SIG_DFL);
}

void terminal_size(size_t *ret_columns, size_t *ret_rows) {
    struct winsize size = {0};
    bool is_known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0;
    *ret_columns = is_known ? size.ws_col : 0;
    *ret_rows = is_known ? size.ws_row : 0;
}

void terminal_draw(const char *text) {
    size_t columns = 0, rows = 0;
    terminal_size(&columns, &rows);
    fputs("\033[H", stdout);
    for (size_t row = 1; *text != '\0' && (rows == 0 || row <= rows); row++) {
        size_t size = strcspn(text, "\n");
        printf("%s%.*s\033[K", row == 1 ? "" : "\n", (int)size, text);
        text += size + (text[size] == '\n');
    }
    say("\033[J");
}

enum terminal_event terminal_wait(const struct terminal *terminal, int64_t timeout_ms, char *ret_key) {
    struct pollfd keys = {.fd = terminal->has_keys ? STDIN_FILENO : -1, .events = POLLIN};
    int ready = poll(&keys, 1, (int)timeout_ms);
    if (ready < 0 && errno != EINTR)
        return TERMINAL_END;
    if (ready <= 0)
        return TERMINAL_TIMEOUT;
    return read(STDIN_FILENO, ret_key, 1) == 1 ? TERMINAL_KEY : TERMINAL_END;
}

/* Who may ask the console. A program sends the token as a bearer token. A browser posts it once to /login, and gets a
 * cookie.
 *
 * The cookie allows only reading, and does not reveal the token, because a browser sends it to every port of the host.
 * It is derived from the token, so it holds at each coordinator that has this token, and ends when the token is
 * replaced. */
#ifndef LEASE_CONSOLE_LOGIN_H
#define LEASE_CONSOLE_LOGIN_H

#include "common/http.h"
#include "common/lease.h"

#include <stdbool.h>

enum { LOGIN_NAME_SIZE = 32, LOGIN_HEADER_SIZE = 160 };

struct console;

struct login {
    const char *token; /* borrowed */
    char cookie_name[LOGIN_NAME_SIZE];
    char cookie_value[LEASE_TOKEN_TEXT_SIZE];
    char set_cookie[LOGIN_HEADER_SIZE];
    struct http_header welcome[3]; /* the headers of the answer to a right token; they point into this struct */
};

/* `login` must be zeroed, and must not be moved afterwards. */
void login_init(struct login *login, const char *token);

/* Whether the request has the token itself, which actions and payloads need. No other site can make a browser send it.
 */
bool login_has_token(const struct login *login, const struct http_request *request);
/* Whether it has the token or the cookie. */
bool login_may_read(const struct login *login, const struct http_request *request);

/* Each answers with status 401: the first for the API, and the second for a page. */
void login_refuse(struct http_reply *reply);
void login_show_form(struct http_reply *reply);

void login_add_routes(struct console *console);

#endif

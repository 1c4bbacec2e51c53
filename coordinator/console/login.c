/* Who may ask the console; see login.h. */
#include "coordinator/console/login.h"

#include "common/token.h"
#include "coordinator/console/console_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NAME_DIGITS = 8 }; /* Browsers share a host's cookies among its ports, so each token gets a name of its own. */

static const char html[] = "text/html; charset=utf-8";

void login_init(struct login *login, const char *token) {
    char digest[LEASE_TOKEN_TEXT_SIZE], value[LEASE_TOKEN_TEXT_SIZE];
    token_derive_for(token, "the name of the console's cookie", digest);
    token_derive_for(token, "the value of the console's cookie", value);
    login->token = token;
    snprintf(login->cookie_name, sizeof login->cookie_name, "leasehold_%.*s", NAME_DIGITS, digest);
    memcpy(login->cookie_value, value, sizeof value);
    snprintf(login->set_cookie, sizeof login->set_cookie, "%s=%s; Path=/; HttpOnly; SameSite=Lax", login->cookie_name,
             value);
    login->welcome[0] = (struct http_header){"Set-Cookie", login->set_cookie};
    login->welcome[1] = (struct http_header){"Location", "/"};
}

bool login_has_token(const struct login *login, const struct http_request *request) {
    static const char bearer[] = "Bearer ";
    const char *given = http_request_header(request, "Authorization");
    return given != NULL && strncasecmp(given, bearer, strlen(bearer)) == 0 &&
           token_is_same(given + strlen(bearer), login->token);
}

bool login_may_read(const struct login *login, const struct http_request *request) {
    const char *cookie = http_request_cookie(request, login->cookie_name);
    return login_has_token(login, request) || (cookie != NULL && token_is_same(cookie, login->cookie_value));
}

void login_refuse(struct http_reply *reply) {
    api_fail(reply, 401, "token", "missing or wrong console token");
    reply->headers = console_headers_of_challenge;
}

static void show_form(struct http_reply *reply, const char *fault) {
    reply->status = 401;
    reply->content_type = html;
    reply->headers = console_headers_of_challenge;
    buf_appendf(&reply->body, "%s<p id=\"login-said\" class=\"said\" role=\"status\">%s</p></main></body></html>\n",
                console_file("login.html")->text, fault);
}

void login_show_form(struct http_reply *reply) {
    show_form(reply, "");
}

/* The form is sent as text/plain, so its body is "token=", the token as it is, and a line end. */
static void answer_login(struct console *console, const void *about, struct http_reply *reply) {
    static const char field[] = "token=";
    const char *body = buf_text(http_request_body(reply->request));
    const char *given = strncmp(body, field, strlen(field)) == 0 ? body + strlen(field) : "";
    char *token = memory_copy_bytes(given, strcspn(given, "\r\n"));
    (void)about;
    if (token_is_same(token, console->login.token)) {
        reply->status = 303;
        reply->headers = console->login.welcome;
    } else {
        show_form(reply, "That is not the console's token.");
    }
    free(token);
}

void login_add_routes(struct console *console) {
    console_add_public_route(console, "POST /", "login", answer_login, NULL);
}

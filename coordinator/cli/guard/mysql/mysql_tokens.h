/* Splits a user's MySQL statements into the tokens that can name tables and columns. */
#ifndef LEASE_CLI_MYSQL_TOKENS_H
#define LEASE_CLI_MYSQL_TOKENS_H

#include "coordinator/cli/guard/mysql/mysql_catalog.h"

/* A word is a keyword, a name or a number. Text in double quotes counts as a name, as it is under ANSI_QUOTES. */
enum mysql_token_kind { MYSQL_END, MYSQL_WORD, MYSQL_QUOTED_NAME, MYSQL_STRING, MYSQL_SIGN };

struct mysql_token {
    enum mysql_token_kind kind;
    struct mysql_name name; /* without quotes, and cut to the longest name */
    const char *start, *end;
};

/* The first token of the text, which it borrows. Comments are skipped, except those that a server executes. */
struct mysql_token mysql_token_read(const char *text);

bool mysql_token_is_name(const struct mysql_token *token);
/* Whether it is one of the keywords or signs, which are in capitals and separated by spaces. */
bool mysql_token_is(const struct mysql_token *token, const char *list);

#endif

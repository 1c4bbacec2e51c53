/* See mysql_tokens.h. */
#include "coordinator/cli/guard/mysql/mysql_tokens.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

/* Also the signs around an executed comment. */
static const char *skip_blanks(const char *at) {
    for (;;) {
        if (isspace((unsigned char)*at)) {
            at++;
        } else if (*at == '#' || (strncmp(at, "--", 2) == 0 && (unsigned char)at[2] <= ' ')) {
            at += strcspn(at, "\n");
        } else if (strncmp(at, "/*!", 3) == 0 || strncmp(at, "/*M!", 4) == 0) {
            at = strchr(at, '!') + 1;
            at += strspn(at, "0123456789");
        } else if (strncmp(at, "/*", 2) == 0) {
            const char *end = strstr(at + 2, "*/");
            at = end != NULL ? end + 2 : at + strlen(at);
        } else if (strncmp(at, "*/", 2) == 0 && at[2] != '*') {
            at += 2;
        } else {
            return at;
        }
    }
}

static bool is_in_word(char byte) {
    return isalnum((unsigned char)byte) || byte == '_' || byte == '$' || (unsigned char)byte >= 0x80;
}

static void keep_byte(struct mysql_token *token, size_t *size) {
    if (*size + 1 < sizeof token->name.text)
        token->name.text[(*size)++] = *token->end;
    token->end++;
}

static void read_quoted(struct mysql_token *token) {
    char quote = *token->end++;
    size_t size = 0;
    token->kind = quote == '\'' ? MYSQL_STRING : MYSQL_QUOTED_NAME;
    while (*token->end != '\0' && (*token->end != quote || token->end[1] == quote)) {
        token->end += *token->end == quote || (*token->end == '\\' && quote != '`' && token->end[1] != '\0');
        keep_byte(token, &size);
    }
    token->end += *token->end == quote;
}

struct mysql_token mysql_token_read(const char *text) {
    struct mysql_token token = {.start = skip_blanks(text)};
    size_t size = 0;
    token.end = token.start;
    if (*token.end == '\0')
        return token;
    if (strchr("'\"`", *token.end) != NULL) {
        read_quoted(&token);
        return token;
    }
    token.kind = is_in_word(*token.end) ? MYSQL_WORD : MYSQL_SIGN;
    do
        keep_byte(&token, &size);
    while (token.kind == MYSQL_WORD && is_in_word(*token.end));
    return token;
}

bool mysql_token_is_name(const struct mysql_token *token) {
    return token->kind == MYSQL_WORD || token->kind == MYSQL_QUOTED_NAME;
}

bool mysql_token_is(const struct mysql_token *token, const char *list) {
    if (token->kind != MYSQL_WORD && token->kind != MYSQL_SIGN)
        return false;
    for (size_t size = 0; *list != '\0'; list += size + (list[size] == ' ')) {
        size = strcspn(list, " ");
        if (size == strlen(token->name.text) && strncasecmp(list, token->name.text, size) == 0)
            return true;
    }
    return false;
}

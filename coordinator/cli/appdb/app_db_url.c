/* Parses MySQL URLs; see app_db_url.h. */
#include "coordinator/cli/appdb/app_db_url.h"

#include "common/buf.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { PORT_MAX = 65535 };

static bool refuse(struct error *error, const char *cause) {
    return error_set(error, ERROR_FATAL, "app_db_url", "invalid MySQL URL: %s", cause);
}

/* Ends the text at `separator`, which points into it or is NULL, and returns what follows. */
static char *split_at(char *separator) {
    if (separator == NULL)
        return NULL;
    *separator = '\0';
    return separator + 1;
}

static bool decode(char *text, const char **ret_part, struct error *error) {
    if (text == NULL || text[0] == '\0')
        return true;
    char *to = text;
    for (const char *from = text; *from != '\0'; from++) {
        if (*from != '%') {
            *to++ = *from;
            continue;
        }
        if (!isxdigit((unsigned char)from[1]) || !isxdigit((unsigned char)from[2]) || strncmp(from, "%00", 3) == 0)
            return refuse(error, "a % must be followed by two hex digits other than 00; write % itself as %25");
        *to++ = (char)strtol((char[]){from[1], from[2], '\0'}, NULL, 16);
        from += 2;
    }
    *to = '\0';
    *ret_part = text;
    return true;
}

static bool parse_address(char *host, struct app_url *url, struct error *error) {
    char *rest = host;
    if (host[0] == '[') {
        rest = split_at(strchr(++host, ']'));
        if (rest == NULL)
            return refuse(error, "the IPv6 address has no closing bracket");
    }
    const char *port = split_at(strchr(rest, ':'));
    if (port != NULL) {
        char *end = NULL;
        long number = strtol(port, &end, 10);
        if (*end != '\0' || number < 1 || number > PORT_MAX)
            return refuse(error, "the port must be 1 to 65535; in a password, write / as %2F and ? as %3F");
        url->port = (unsigned)number;
    }
    return decode(host, &url->host, error);
}

static bool parse_option(char *name, struct app_url *url, struct error *error) {
    const struct {
        const char *name;
        const char **part;
    } options[] = {{"ssl-mode", &url->ssl_mode},
                   {"ssl-ca", &url->ssl_ca},
                   {"ssl-cert", &url->ssl_cert},
                   {"ssl-key", &url->ssl_key},
                   {"socket", &url->socket}};
    char *value = split_at(strchr(name, '='));
    for (size_t i = 0; i < sizeof options / sizeof *options; i++)
        if (strcmp(name, options[i].name) == 0 && value != NULL && value[0] != '\0')
            return decode(value, options[i].part, error);
    return refuse(error, "the options are ssl-mode, ssl-ca, ssl-cert, ssl-key and socket, and each needs a value");
}

/* There is no VERIFY_CA: Connector/C 3.4 verifies either the chain and the name, or nothing. */
static bool choose_tls(struct app_url *url, struct error *error) {
    static const char *const modes[] = {"DISABLED", "PREFERRED", "REQUIRED", "VERIFY_IDENTITY"};
    const char *usual = modes[url->ssl_ca != NULL ? APP_TLS_VERIFY_IDENTITY : APP_TLS_PREFERRED];
    for (size_t i = 0; i < sizeof modes / sizeof *modes; i++) {
        if (strcasecmp(url->ssl_mode != NULL ? url->ssl_mode : usual, modes[i]) != 0)
            continue;
        url->tls = (enum app_tls)i;
        return url->ssl_ca == NULL || url->tls == APP_TLS_VERIFY_IDENTITY ||
               refuse(error, "ssl-ca needs ssl-mode=VERIFY_IDENTITY");
    }
    return refuse(error, "ssl-mode must be DISABLED, PREFERRED, REQUIRED or VERIFY_IDENTITY");
}

bool app_url_parse(const char *text, struct app_url *url, struct error *error) {
    const char *scheme_end = strstr(text, "://");
    *url = (struct app_url){0};
    if (scheme_end == NULL || strncmp(text, "jdbc:", strlen("jdbc:")) == 0)
        return refuse(error, "it must begin with mysql:// or mariadb://");
    char *account = url->storage = memory_copy_text(scheme_end + strlen("://"));
    char *options = split_at(strchr(account, '?'));
    char *database = split_at(strchr(account, '/'));
    if (database != NULL && strchr(database, '@') != NULL)
        return refuse(error, "in a password, write / as %2F");
    char *address = split_at(strrchr(account, '@'));
    if (address != NULL) {
        char *password = split_at(strchr(account, ':'));
        if (!decode(account, &url->user, error) || !decode(password, &url->password, error))
            return false;
    }
    if (!parse_address(address != NULL ? address : account, url, error) || !decode(database, &url->database, error))
        return false;
    while (options != NULL) {
        char *next = split_at(strchr(options, '&'));
        if (!parse_option(options, url, error))
            return false;
        options = next;
    }
    return choose_tls(url, error);
}

void app_url_release(struct app_url *url) {
    free(url->storage);
    *url = (struct app_url){0};
}

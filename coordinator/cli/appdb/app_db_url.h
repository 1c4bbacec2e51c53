/* The parts of a mysql:// or mariadb:// URL; see app_db.h. */
#ifndef LEASE_CLI_APP_DB_URL_H
#define LEASE_CLI_APP_DB_URL_H

#include "common/error.h"

enum app_tls { APP_TLS_DISABLED, APP_TLS_PREFERRED, APP_TLS_REQUIRED, APP_TLS_VERIFY_IDENTITY };

/* The texts are decoded and point into `storage`. Absent parts are NULL or 0. */
struct app_url {
    const char *user, *password, *host, *database;
    const char *socket, *ssl_mode, *ssl_ca, *ssl_cert, *ssl_key;
    unsigned port;
    enum app_tls tls;
    char *storage;
};

/* Release the URL after a failure too. An error quotes nothing of the text, because any part may be a password. */
bool app_url_parse(const char *text, struct app_url *url, struct error *error) MUST_USE;
void app_url_release(struct app_url *url);

#endif

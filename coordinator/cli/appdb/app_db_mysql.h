/* The MySQL side of app_db.h, and the only code that uses MariaDB Connector/C. */
#ifndef LEASE_CLI_APP_DB_MYSQL_H
#define LEASE_CLI_APP_DB_MYSQL_H

#include "coordinator/cli/appdb/app_db.h"

struct app_mysql;

bool app_mysql_open(const char *url, int deadline_ms, struct app_mysql **ret_mysql, struct error *error) MUST_USE;
void app_mysql_free(struct app_mysql *mysql);
bool app_mysql_is_usable(const struct app_mysql *mysql);
void app_mysql_append_literal(struct app_mysql *mysql, const char *text, struct buf *sql);
/* Streams the rows of every result set of one statement. */
bool app_mysql_query(struct app_mysql *mysql, const char *sql, const struct app_reader *reader, struct error *error)
    MUST_USE;

#endif

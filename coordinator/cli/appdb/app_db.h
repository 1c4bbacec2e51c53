/* A connection to the application's database (--app-database): PostgreSQL, MySQL or MariaDB. Only leasectl has one.
 *
 *   mysql://USER:PASSWORD@HOST:PORT/DATABASE?OPTION=VALUE&...   or mariadb://...; parts are percent-encoded
 *   anything else                                               a libpq connection string
 *
 * MySQL options: ssl-mode (DISABLED, PREFERRED, REQUIRED, VERIFY_IDENTITY), ssl-ca, ssl-cert, ssl-key and socket.
 *
 * The session is in autocommit mode and speaks UTF-8. It belongs to one thread. An error's code is the SQLSTATE (42501
 * for any missing privilege), or app_db_url, app_db_login, app_db_lost or app_db_no_guard. No error has the password.
 */
#ifndef LEASE_CLI_APP_DB_H
#define LEASE_CLI_APP_DB_H

#include "coordinator/cli/cli.h"

enum app_dialect { APP_POSTGRESQL, APP_MYSQL };

struct app_db;

/* Borrowed for the call of the handler. A value is NUL-terminated text, or NULL. MySQL's may contain NUL bytes. */
struct app_row {
    size_t count;
    const char *const *values;
    const size_t *sizes;
};

/* Receives rows. It must not use the connection. */
struct app_reader {
    void (*on_row)(void *context, const struct app_row *row);
    void *context;
};

/* A reader's handler that sets its context, a bool. */
void app_db_note_row(void *context, const struct app_row *row);

enum app_dialect app_db_dialect_of(const char *url);

/* deadline_ms bounds the wait for each answer (MySQL: rounded up to seconds); CLI_UNBOUNDED waits for ever. */
bool app_db_open(const char *url, int deadline_ms, struct app_db **ret_db, struct error *error) MUST_USE;
/* For long work: opens the database of a setting, and first rereads its file, where a short-lived password is renewed.
 */
bool app_db_open_setting(const struct options *options, const char *key, int deadline_ms, struct app_db **ret_db,
                         struct error *error) MUST_USE;
void app_db_free(struct app_db *db);

enum app_dialect app_db_dialect(const struct app_db *db);
/* The hosts and ports in its URL. Borrowed. */
const char *app_db_get_address(const struct app_db *db);
/* False once the connection is lost or has timed out: free it and open another. */
bool app_db_is_usable(const struct app_db *db);
/* Borrowed; NULL on MySQL. */
struct db *app_db_get_postgresql(struct app_db *db);

/* PostgreSQL expects one row for a period that its statistics lack, and then joins it in quadratic time. After this
 * call, it prefers other plans in each transaction that has called app_db_apply_planning. */
void app_db_avoid_nested_loops(struct app_db *db);
bool app_db_apply_planning(struct app_db *db, struct error *error) MUST_USE;

/* Runs one statement of ours. $1 to $9 stand for the parameters, as untyped literals; NULL is SQL NULL, and a boolean
 * is "1" or "0". With no parameters the text is sent as it is. `reader` may be NULL. */
bool app_db_query(struct app_db *db, const char *sql, const char *const *parameters, size_t parameter_count,
                  const struct app_reader *reader, struct error *error) MUST_USE;
/* Appends the text that app_db_query would send. */
void app_db_append_statement(struct app_db *db, const char *sql, const char *const *parameters, size_t parameter_count,
                             struct buf *text);

/* Runs a user's query in a read-only transaction of its own, in bounded memory. Names are resolved as in the login's
 * other sessions, and so are times, unless `is_in_utc` asks PostgreSQL for UTC and ISO 8601. */
bool app_db_stream(struct app_db *db, const char *sql, bool is_in_utc, const struct app_reader *reader,
                   struct error *error) MUST_USE;

struct app_answer {
    char outcome[32];
    char detail[1536]; /* "" for NULL; room for the longest resource name */
};

/* Calls lease_guard.<routine>(parameters), which returns (outcome, detail). ret_answer is NULL for verify. */
bool app_db_call(struct app_db *db, const char *routine, const char *const *parameters, size_t parameter_count,
                 struct app_answer *ret_answer, struct error *error) MUST_USE;

/* Whether the error says that an object is missing, of another version, or closed to the login. */
bool app_db_is_unavailable(const struct error *error);

/* cli_fail_with for errors of this module, whose advice must not point to the coordinator's database. */
enum cli_exit app_db_fail(struct cli *cli, const struct error *error);
/* How a user names the database, for messages. It keeps the password off the command line. */
#define APP_DB_ADVICE "write its URL to a file with the mode 600, and set LEASE_APP_DATABASE_FILE to that file"
/* For a command that cannot work without the database. */
enum cli_exit app_db_fail_unnamed(struct cli *cli);
/* For a command that shows less without the database: tells the reader of a table what is missing, and how to see it.
 */
void app_db_note_if_unnamed(struct cli *cli, const char *missing);
/* For a database in which no table is guarded. */
enum cli_exit app_db_fail_unguarded(struct cli *cli);

#endif

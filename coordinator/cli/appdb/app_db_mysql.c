/* Connects to MySQL and MariaDB, and classifies their errors; see app_db_mysql.h. */
#include "coordinator/cli/appdb/app_db_mysql.h"

#include "coordinator/cli/appdb/app_db_url.h"

#include <errmsg.h>
#include <fcntl.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <stdlib.h>
#include <string.h>

enum {
    CONNECT_SECONDS = 5, /* as for PostgreSQL */
    MARIADB_CONNECTION_KILLED = 1927,
    MYSQL_INTERACTION_TIMEOUT = 4031, /* the server closed an idle connection */
};

struct app_mysql {
    MYSQL *connection;
    bool is_broken;
};

/* MySQL reports most errors as HY000 or 42000, so the ones that callers act on get a code of their own. */
static const struct {
    unsigned number;
    enum error_kind kind;
    const char *code;
} known_errors[] = {
    {ER_ACCESS_DENIED_ERROR, ERROR_FATAL, "app_db_login"},
    {ER_ACCESS_DENIED_NO_PASSWORD_ERROR, ERROR_FATAL, "app_db_login"},
    {ER_BAD_DB_ERROR, ERROR_FATAL, "3D000"},
    {ER_DBACCESS_DENIED_ERROR, ERROR_FATAL, "42501"},
    {ER_TABLEACCESS_DENIED_ERROR, ERROR_FATAL, "42501"},
    {ER_COLUMNACCESS_DENIED_ERROR, ERROR_FATAL, "42501"},
    {ER_SPECIFIC_ACCESS_DENIED_ERROR, ERROR_FATAL, "42501"},
    {ER_PROCACCESS_DENIED_ERROR, ERROR_FATAL, "42501"},
    {ER_BINLOG_CREATE_ROUTINE_NEED_SUPER, ERROR_FATAL, "42501"},
    {ER_NO_SUCH_USER, ERROR_FATAL, "app_db_no_definer"},
    {ER_SP_DOES_NOT_EXIST, ERROR_FATAL, "42883"},
    {ER_NO_SUCH_TABLE, ERROR_FATAL, "42P01"},
    {ER_LOCK_WAIT_TIMEOUT, ERROR_RETRY, "55P03"},
    {ER_LOCK_DEADLOCK, ERROR_RETRY, "40P01"},
    {ER_OPTION_PREVENTS_STATEMENT, ERROR_RETRY, "25006"},
    {ER_CON_COUNT_ERROR, ERROR_RETRY, "app_db_lost"},
    {ER_SERVER_SHUTDOWN, ERROR_RETRY, "app_db_lost"},
    {MARIADB_CONNECTION_KILLED, ERROR_RETRY, "app_db_lost"},
    {MYSQL_INTERACTION_TIMEOUT, ERROR_RETRY, "app_db_lost"},
};

static bool fail_as_too_old(struct app_mysql *mysql, const char *versions, struct error *error) {
    return error_set(error, ERROR_FATAL, "app_db_old", "the server is too old (%s): upgrade it to %s",
                     mysql_get_server_info(mysql->connection), versions);
}

static bool fail(struct app_mysql *mysql, struct error *error) {
    unsigned number = mysql_errno(mysql->connection);
    bool is_client_error =
        (number >= CR_MIN_ERROR && number <= CR_MAX_ERROR) || (number >= CER_MIN_ERROR && number <= CER_MAX_ERROR);
    const char *code = is_client_error ? "app_db_lost" : mysql_sqlstate(mysql->connection);
    enum error_kind kind = is_client_error ? ERROR_RETRY : ERROR_REJECT;
    for (size_t i = 0; i < sizeof known_errors / sizeof *known_errors; i++)
        if (known_errors[i].number == number) {
            code = known_errors[i].code;
            kind = known_errors[i].kind;
        }
    mysql->is_broken |= strcmp(code, "app_db_lost") == 0;
    if (number == ER_UNKNOWN_SYSTEM_VARIABLE &&
        strstr(mysql_error(mysql->connection), "innodb_snapshot_isolation") != NULL)
        return fail_as_too_old(mysql, "MariaDB 10.11.8 or a later 10.11, or to 11.4.2 or later", error);
    if (strncmp(code, "LE", 2) == 0)
        return error_set(error, kind, code, "%s", mysql_error(mysql->connection));
    return error_set(error, kind, code, "MySQL error %u: %s", number, mysql_error(mysql->connection));
}

static void set_options(MYSQL *connection, const struct app_url *url, int deadline_ms) {
    const unsigned connect_seconds = CONNECT_SECONDS;
    const unsigned answer_seconds = deadline_ms < 0 ? 0 : (unsigned)(deadline_ms + 999) / 1000;
    const unsigned reads_local_files = 0;
    const unsigned protocol = url->socket != NULL || url->host == NULL ? MYSQL_PROTOCOL_SOCKET : MYSQL_PROTOCOL_TCP;
    const my_bool uses_tls = (my_bool)(url->tls != APP_TLS_DISABLED);
    const my_bool verifies = (my_bool)(url->tls == APP_TLS_VERIFY_IDENTITY);
    mysql_options(connection, MYSQL_OPT_CONNECT_TIMEOUT, &connect_seconds);
    mysql_options(connection, MYSQL_OPT_READ_TIMEOUT, &answer_seconds);
    mysql_options(connection, MYSQL_OPT_WRITE_TIMEOUT, &answer_seconds);
    mysql_options(connection, MYSQL_OPT_LOCAL_INFILE, &reads_local_files);
    mysql_options(connection, MYSQL_OPT_PROTOCOL, &protocol);
    mysql_options(connection, MYSQL_SET_CHARSET_NAME, "utf8mb4");
    if (uses_tls)
        mysql_ssl_set(connection, url->ssl_key, url->ssl_cert, url->ssl_ca, NULL, NULL);
    mysql_options(connection, MYSQL_OPT_SSL_ENFORCE, &uses_tls);
    mysql_options(connection, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies);
    /* Only a verified server may ask for the password in clear text, as PAM and IAM logins do. */
    if (!verifies)
        mysql_options(connection, MARIADB_OPT_RESTRICTED_AUTH,
                      "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519,parsec");
}

/* The server evaluates these comments itself, because a proxy announces a version of its own. An old MySQL returns no
 * row, and an old MariaDB does not know the variable. */
static bool require_version(struct app_mysql *mysql, struct error *error) {
    const char *sql = "/*M! SET STATEMENT innodb_snapshot_isolation = OFF FOR */ "
                      "SELECT 1 FROM DUAL WHERE false /*!80030 OR true */ /*M! OR true */";
    bool is_recent = false;
    if (!app_mysql_query(mysql, sql, &(struct app_reader){app_db_note_row, &is_recent}, error))
        return false;
    return is_recent || fail_as_too_old(mysql, "MySQL 8.0.30 or later", error);
}

static bool connect_to(struct app_mysql *mysql, const struct app_url *url, struct error *error) {
    if (mysql_real_connect(mysql->connection, url->socket != NULL ? NULL : url->host, url->user, url->password,
                           url->database, url->port, url->socket, CLIENT_MULTI_RESULTS) == NULL)
        return fail(mysql, error);
    if (url->tls >= APP_TLS_REQUIRED && mysql_get_ssl_cipher(mysql->connection) == NULL)
        return error_set(error, ERROR_FATAL, "app_db_url", "ssl-mode requires TLS, but the server does not offer it");
    /* The commands of `leasectl run` must not inherit the session. */
    (void)fcntl(mysql_get_socket(mysql->connection), F_SETFD, FD_CLOEXEC);
    return app_mysql_query(mysql, "SET autocommit = 1, @lease_guard_database = DATABASE()", NULL, error);
}

bool app_mysql_open(const char *url, int deadline_ms, struct app_mysql **ret_mysql, struct error *error) {
    struct app_url parts;
    struct app_mysql *mysql = memory_alloc(sizeof *mysql);
    mysql->connection = memory_or_exit(mysql_init(NULL));
    bool is_ok = app_url_parse(url, &parts, error);
    if (is_ok) {
        set_options(mysql->connection, &parts, deadline_ms);
        is_ok = connect_to(mysql, &parts, error) && require_version(mysql, error);
    }
    app_url_release(&parts);
    if (is_ok)
        *ret_mysql = mysql;
    else
        app_mysql_free(mysql);
    return is_ok;
}

void app_mysql_free(struct app_mysql *mysql) {
    if (mysql == NULL)
        return;
    mysql_close(mysql->connection);
    free(mysql);
}

bool app_mysql_is_usable(const struct app_mysql *mysql) {
    return !mysql->is_broken;
}

void app_mysql_append_literal(struct app_mysql *mysql, const char *text, struct buf *sql) {
    size_t size = strlen(text);
    buf_append_byte(sql, '\'');
    buf_reserve(sql, 2 * size);
    sql->size += mysql_real_escape_string(mysql->connection, sql->data + sql->size, text, size);
    buf_append_byte(sql, '\'');
}

static void read_rows(MYSQL_RES *result, const struct app_reader *reader) {
    size_t count = mysql_num_fields(result);
    size_t *sizes = memory_alloc_array(count, sizeof *sizes);
    for (MYSQL_ROW values = mysql_fetch_row(result); values != NULL; values = mysql_fetch_row(result)) {
        const unsigned long *lengths = mysql_fetch_lengths(result);
        for (size_t i = 0; i < count; i++)
            sizes[i] = lengths[i];
        if (reader != NULL)
            reader->on_row(reader->context, &(struct app_row){count, (const char *const *)values, sizes});
    }
    free(sizes);
}

bool app_mysql_query(struct app_mysql *mysql, const char *sql, const struct app_reader *reader, struct error *error) {
    int status = mysql_real_query(mysql->connection, sql, strlen(sql)) == 0 ? 0 : 1;
    while (status == 0) {
        MYSQL_RES *result = mysql_use_result(mysql->connection);
        if (result != NULL)
            read_rows(result, reader);
        bool is_ok = mysql_errno(mysql->connection) == 0 || fail(mysql, error);
        mysql_free_result(result);
        if (!is_ok)
            return false;
        status = mysql_next_result(mysql->connection);
    }
    return status < 0 || fail(mysql, error);
}

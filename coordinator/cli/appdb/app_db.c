/* The application's database in either dialect; see app_db.h. */
#include "coordinator/cli/appdb/app_db.h"

#include "common/secret_file.h"
#include "coordinator/cli/appdb/app_db_mysql.h"
#include "coordinator/cli/appdb/app_db_url.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Exactly one of the two is set. */
struct app_db {
    bool avoids_nested_loops;
    struct db *postgresql;
    struct app_mysql *mysql;
    char address[256];
};

static bool starts_with(const char *text, const char *prefix) {
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* A JDBC URL counts, so that it is refused as such and libpq does not quote it as a database's name. */
void app_db_note_row(void *context, const struct app_row *row) {
    (void)row;
    *(bool *)context = true;
}

enum app_dialect app_db_dialect_of(const char *url) {
    const char *scheme = starts_with(url, "jdbc:") ? url + strlen("jdbc:") : url;
    bool is_mysql = starts_with(scheme, "mysql") || starts_with(scheme, "mariadb");
    return is_mysql && strstr(scheme, "://") != NULL ? APP_MYSQL : APP_POSTGRESQL;
}

/* Gives the connection errors of db.h this module's codes. Always false. */
static bool fail_postgresql(struct error *error) {
    static const char *const codes[][2] = {{"db_conninfo", "app_db_url"},
                                           {"db_login", "app_db_login"},
                                           {"db_lost", "app_db_lost"},
                                           {"db_deadline", "app_db_lost"}};
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
        if (strcmp(error->code, codes[i][0]) == 0)
            return error_set(error, error->kind, codes[i][1], "%s", error->message);
    return false;
}

static bool open_postgresql(const char *url, int deadline_ms, struct db **ret_db, struct error *error) {
    const struct db_options options = {
        .conninfo = url,
        .application_name = "leasectl",
        .deadline_ms = deadline_ms,
        .statement_timeout_ms = deadline_ms,
        .show_server_text = true,
    };
    if (strstr(url, "://") != NULL && strchr(url, ' ') == NULL && !starts_with(url, "postgresql://") &&
        !starts_with(url, "postgres://"))
        return error_set(error, ERROR_FATAL, "app_db_url",
                         "a URL must begin with postgresql://, mysql:// or mariadb://");
    return db_connect(&options, ret_db, error) || fail_postgresql(error);
}

static void note_address(struct app_db *db, const char *url) {
    if (db->postgresql != NULL) {
        db_describe_address(url, db->address, sizeof db->address);
        return;
    }
    struct app_url parts;
    struct error ignored; /* The connection was made with this URL. */
    if (app_url_parse(url, &parts, &ignored))
        snprintf(db->address, sizeof db->address, "%s:%u", parts.host != NULL ? parts.host : "", parts.port);
    app_url_release(&parts);
}

bool app_db_open(const char *url, int deadline_ms, struct app_db **ret_db, struct error *error) {
    struct app_db db = {0};
    bool is_open = app_db_dialect_of(url) == APP_MYSQL ? app_mysql_open(url, deadline_ms, &db.mysql, error)
                                                       : open_postgresql(url, deadline_ms, &db.postgresql, error);
    if (!is_open)
        return error_prefix(error, "application database");
    note_address(&db, url);
    *ret_db = memory_alloc(sizeof db);
    **ret_db = db;
    return true;
}

static bool differs_only_in_login(const char *url, const char *other) {
    if (app_db_dialect_of(url) == APP_POSTGRESQL)
        return db_differs_only_in_login(url, other);
    const char *server = strrchr(url, '@'), *other_server = strrchr(other, '@');
    return server != NULL && other_server != NULL && strcmp(server, other_server) == 0;
}

/* The file may change before the password does, and a proxy may refuse a password with any error. A database that the
 * file no longer names is never tried. */
static bool open_with_earlier_login(const char *url, int deadline_ms, struct app_db **ret_db) {
    struct error ignored; /* The error of the present login is the one to report. */
    bool is_open = false;
    secret_file_poll();
    for (size_t age = 1; !is_open; age++) {
        char *earlier = secret_file_copy_earlier(url, age);
        if (earlier == NULL)
            break;
        is_open = differs_only_in_login(url, earlier) && app_db_open(earlier, deadline_ms, ret_db, &ignored);
        secret_file_free(earlier);
    }
    return is_open;
}

bool app_db_open_setting(const struct options *options, const char *key, int deadline_ms, struct app_db **ret_db,
                         struct error *error) {
    char *url = NULL;
    if (!config_reread_secret(options->config, key, &url, error)) {
        error->kind = ERROR_RETRY; /* it was readable at the start, so it is being replaced */
        return false;
    }
    bool is_open = app_db_open(url, deadline_ms, ret_db, error) || open_with_earlier_login(url, deadline_ms, ret_db);
    explicit_bzero(url, strlen(url));
    free(url);
    return is_open;
}

void app_db_free(struct app_db *db) {
    if (db == NULL)
        return;
    db_free(db->postgresql);
    app_mysql_free(db->mysql);
    free(db);
}

enum app_dialect app_db_dialect(const struct app_db *db) {
    return db->mysql != NULL ? APP_MYSQL : APP_POSTGRESQL;
}

const char *app_db_get_address(const struct app_db *db) {
    return db->address;
}

bool app_db_is_usable(const struct app_db *db) {
    return db->mysql != NULL ? app_mysql_is_usable(db->mysql) : db_is_usable(db->postgresql);
}

struct db *app_db_get_postgresql(struct app_db *db) {
    return db->postgresql;
}

void app_db_avoid_nested_loops(struct app_db *db) {
    db->avoids_nested_loops = db->postgresql != NULL;
}

bool app_db_apply_planning(struct app_db *db, struct error *error) {
    return !db->avoids_nested_loops ||
           db_execute(db->postgresql, "SET LOCAL enable_nestloop = off; SET LOCAL jit = off", error);
}

/* ---- statements ---- */

static void append_literal(struct app_db *db, const char *text, struct buf *sql) {
    if (text == NULL) {
        buf_append_text(sql, "NULL");
    } else if (db->mysql != NULL) {
        app_mysql_append_literal(db->mysql, text, sql);
    } else {
        buf_append_text(sql, "E'");
        for (const char *at = text; *at != '\0'; at++) {
            if (*at == '\'' || *at == '\\')
                buf_append_byte(sql, *at);
            buf_append_byte(sql, *at);
        }
        buf_append_byte(sql, '\'');
    }
}

static bool query_postgresql(struct db *db, const char *sql, const struct app_reader *reader, size_t *ret_rows,
                             struct error *error) {
    struct db_result *result = NULL;
    if (!db_query_text(db, sql, NULL, &result, error))
        return fail_postgresql(error);
    size_t count = db_columns(result);
    const char **values = (const char **)memory_alloc_array(count + 1, sizeof *values);
    size_t *sizes = memory_alloc_array(count + 1, sizeof *sizes);
    for (size_t row = 0; reader != NULL && row < db_rows(result); row++) {
        for (size_t column = 0; column < count; column++) {
            const char *text = db_text(result, row, column, &sizes[column]);
            values[column] = db_is_null(result, row, column) ? NULL : text;
        }
        reader->on_row(reader->context, &(struct app_row){count, values, sizes});
    }
    *ret_rows = db_rows(result);
    free(sizes);
    free((void *)values);
    db_result_free(result);
    return true;
}

void app_db_append_statement(struct app_db *db, const char *sql, const char *const *parameters, size_t parameter_count,
                             struct buf *text) {
    for (const char *at = sql; *at != '\0'; at++) {
        bool begins_comment = (at == sql || at[-1] == '\n') && strncmp(at, "-- ", 3) == 0;
        if (begins_comment) /* A value's line break would end the comment, and make the rest of the value SQL. */
            at += strcspn(at, "\n") - 1;
        else if (at[0] == '$' && at[1] >= '1' && at[1] <= '9' && (size_t)(at[1] - '1') < parameter_count)
            append_literal(db, parameters[*++at - '1'], text);
        else
            buf_append_byte(text, *at);
    }
}

bool app_db_query(struct app_db *db, const char *sql, const char *const *parameters, size_t parameter_count,
                  const struct app_reader *reader, struct error *error) {
    struct buf text = BUF_INIT;
    app_db_append_statement(db, sql, parameters, parameter_count, &text);
    size_t rows = 0;
    bool is_ok = db->mysql != NULL ? app_mysql_query(db->mysql, buf_text(&text), reader, error)
                                   : query_postgresql(db->postgresql, buf_text(&text), reader, &rows, error);
    buf_release(&text);
    return is_ok;
}

static bool read_cursor(struct app_db *app_db, const char *sql, bool is_in_utc, const struct app_reader *reader,
                        struct error *error) {
    struct db *db = app_db->postgresql;
    struct buf declaration = BUF_INIT;
    size_t rows = 0;
    buf_appendf(&declaration, "DECLARE lease_stream NO SCROLL CURSOR FOR %s", sql);
    bool is_ok =
        db_begin(db, error) && db_execute(db, "SET TRANSACTION READ ONLY; SET LOCAL search_path TO DEFAULT", error) &&
        (is_in_utc || db_execute(db, "SET LOCAL TimeZone TO DEFAULT; SET LOCAL IntervalStyle TO DEFAULT", error)) &&
        app_db_apply_planning(app_db, error) && query_postgresql(db, buf_text(&declaration), NULL, &rows, error);
    buf_release(&declaration);
    do
        is_ok = is_ok && query_postgresql(db, "FETCH 1000 FROM lease_stream", reader, &rows, error);
    while (is_ok && rows > 0);
    return is_ok;
}

bool app_db_stream(struct app_db *db, const char *sql, bool is_in_utc, const struct app_reader *reader,
                   struct error *error) {
    struct error later; /* a failed rollback breaks the connection, which the next call reports */
    if (db->postgresql != NULL) {
        bool is_ok = read_cursor(db, sql, is_in_utc, reader, error) || fail_postgresql(error);
        (void)db_rollback(db->postgresql, &later);
        return is_ok;
    }
    bool is_ok = app_mysql_query(db->mysql, "START TRANSACTION READ ONLY", NULL, error) &&
                 app_mysql_query(db->mysql, sql, reader, error);
    return app_mysql_query(db->mysql, "ROLLBACK", NULL, is_ok ? error : &later) && is_ok;
}

static void keep_answer(void *context, const struct app_row *row) {
    struct app_answer *answer = context;
    if (answer == NULL || row->count < 2)
        return;
    snprintf(answer->outcome, sizeof answer->outcome, "%s", row->values[0] != NULL ? row->values[0] : "");
    snprintf(answer->detail, sizeof answer->detail, "%s", row->values[1] != NULL ? row->values[1] : "");
}

bool app_db_call(struct app_db *db, const char *routine, const char *const *parameters, size_t parameter_count,
                 struct app_answer *ret_answer, struct error *error) {
    assert(parameter_count <= 9);
    struct buf sql = BUF_INIT;
    buf_appendf(&sql, "%s lease_guard.%s(", db->mysql != NULL ? "CALL" : "SELECT * FROM", routine);
    for (size_t i = 1; i <= parameter_count; i++)
        buf_appendf(&sql, "%s$%zu", i > 1 ? ", " : "", i);
    buf_append_byte(&sql, ')');
    if (ret_answer != NULL)
        *ret_answer = (struct app_answer){0};
    const struct app_reader reader = {keep_answer, ret_answer};
    bool is_ok = app_db_query(db, buf_text(&sql), parameters, parameter_count, &reader, error);
    buf_release(&sql);
    if (!is_ok && (strcmp(error->code, "3F000") == 0 || strcmp(error->code, "42883") == 0))
        return error_set(error, ERROR_FATAL, "app_db_no_guard", "%s", error->message);
    return is_ok;
}

/* ---- failing ---- */

bool app_db_is_unavailable(const struct error *error) {
    static const char *const codes[] = {"3D000", "3F000", "42501", "42P01", "42883", "42703", "42S22"};
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
        if (strcmp(error->code, codes[i]) == 0)
            return true;
    return false;
}

static const struct {
    const char *code;
    enum cli_exit exit;
    const char *next;
} meanings[] = {
    {"app_db_url", CLI_CONFIGURATION,
     "the application's database needs a URL such as postgresql://USER:PASSWORD@HOST/DATABASE, or the same with "
     "mysql://"},
    {"app_db_lost", CLI_UNAVAILABLE, "check that the server of the application's database is running"},
    {"app_db_login", CLI_PERMISSION, "check user and password in the URL of the application's database"},
    {"app_db_old", CLI_CONFIGURATION, NULL},
    {"app_db_no_guard", CLI_CONFIGURATION, "install or upgrade the guard with 'leasectl guard add'"},
    {"app_db_no_definer", CLI_CONFIGURATION, "repair the guard with 'leasectl guard add'"},
    {"record_outdated", CLI_CONFIGURATION, NULL},
    {"3D000", CLI_CONFIGURATION, "name an existing database in the URL of the application's database"},
    {"42501", CLI_PERMISSION,
     "run 'leasectl apply' if the table is Leasehold's; otherwise grant the missing privilege to the login in the URL "
     "of the application's database"},
    {"25006", CLI_TEMPORARY, "the server is read-only: name the primary in the URL of the application's database"},
};

enum cli_exit app_db_fail(struct cli *cli, const struct error *error) {
    if (cli->failure != NULL && strcmp(error->code, "42501") == 0) /* apply and doctor have their own advice */
        return cli_fail(cli, CLI_PERMISSION, NULL, "%s", error->message);
    for (size_t i = 0; i < sizeof meanings / sizeof *meanings; i++)
        if (strcmp(error->code, meanings[i].code) == 0)
            return cli_fail(cli, meanings[i].exit, meanings[i].next, "%s", error->message);
    if (error->kind == ERROR_RETRY)
        return cli_fail(cli, CLI_TEMPORARY, "this may be temporary: try again", "%s", error->message);
    return cli_fail(cli, CLI_DATA, NULL, "%s", error->message);
}

enum cli_exit app_db_fail_unnamed(struct cli *cli) {
    return cli_fail(cli, CLI_CONFIGURATION, APP_DB_ADVICE, "this command needs the application's database");
}

void app_db_note_if_unnamed(struct cli *cli, const char *missing) {
    if (cli->options.app_database == NULL && (cli->format == OUTPUT_TABLE || cli->format == OUTPUT_WIDE))
        cli_note(cli, "only the application's database has %s: " APP_DB_ADVICE, missing);
}

enum cli_exit app_db_fail_unguarded(struct cli *cli) {
    return cli_fail(cli, CLI_CONFIGURATION, "add one with 'leasectl guard add'", "this database has no guard");
}

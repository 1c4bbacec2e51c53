/* See mysql_trial.h. */
#include "coordinator/cli/guard/mysql/mysql_trial.h"

#include "coordinator/cli/guard/mysql/mysql_catalog.h"
#include "coordinator/cli/guard/mysql/mysql_keys.h"

#include <string.h>

enum { FINDING_COLUMNS = 6 };

/* A table's name and its statement, each with a NUL. */
static void keep_trial(void *context, const struct app_row *row) {
    buf_append(context, row->values[0], row->sizes[0] + 1);
    buf_append(context, row->values[1], row->sizes[1] + 1);
}

static void report(const char *table, const struct error *failure, const struct app_reader *reader) {
    struct buf finding = BUF_INIT;
    bool is_gone = strcmp(failure->code, "app_db_no_definer") == 0;
    buf_appendf(&finding, "writes fail in a trigger: %s", failure->message);
    const char *const values[FINDING_COLUMNS] = {
        NULL,
        table,
        is_gone ? "definer_missing" : "definer_denied",
        "false",
        buf_text(&finding),
        is_gone
            ? "run 'leasectl guard add' or 'fence' again"
            : "grant SELECT and TRIGGER to the triggers' definer itself, or run 'leasectl guard add' or 'fence' again",
    };
    reader->on_row(reader->context, &(struct app_row){.count = FINDING_COLUMNS, .values = values});
    buf_release(&finding);
}

/* The statement without a row fires no trigger, so its failure is the login's own. A pin's refusal, a lock or a
 * read-only server say nothing against the trigger. */
static bool try_table(struct app_db *db, const char *table, const char *update, const struct app_reader *reader,
                      struct error *error) {
    struct buf none = BUF_INIT, one = BUF_INIT;
    struct error failure;
    buf_appendf(&none, "%s WHERE false", update);
    buf_appendf(&one, "%s LIMIT 1", update);
    bool is_ok = app_db_query(db, "START TRANSACTION", NULL, 0, NULL, error);
    bool fails = is_ok && app_db_query(db, buf_text(&none), NULL, 0, NULL, &failure) &&
                 !app_db_query(db, buf_text(&one), NULL, 0, NULL, &failure) && failure.kind == ERROR_FATAL;
    is_ok = is_ok && app_db_query(db, "ROLLBACK", NULL, 0, NULL, error);
    if (is_ok && fails)
        report(table, &failure, reader);
    buf_release(&none);
    buf_release(&one);
    return is_ok;
}

static void keep_use(void *sql, const struct app_row *row) {
    buf_append_text(sql, "USE ");
    mysql_append_quoted(row->values[0], '`', sql);
}

/* A trigger whose definer is the session's own account keeps the session's roles, which it has for no other editor.
 * MariaDB gives it none, as queries/definers.sql checks. After SET ROLE, MySQL 8.0 forgets the privileges on the
 * current database until it is chosen again. */
static bool open_session(const char *url, struct app_db **ret_db, struct error *error) {
    static const char if_roles_differ[] =
        "SELECT DATABASE() FROM DUAL WHERE false /*!80000 OR NOT @@activate_all_roles_on_login */";
    struct buf use = BUF_INIT;
    bool is_ok = app_db_open(url, CLI_UNBOUNDED, ret_db, error) &&
                 app_db_query(*ret_db, "SET lock_wait_timeout = 1, innodb_lock_wait_timeout = 1, sql_safe_updates = 0",
                              NULL, 0, NULL, error) &&
                 app_db_query(*ret_db, if_roles_differ, NULL, 0, &(struct app_reader){keep_use, &use}, error) &&
                 (use.size == 0 || (app_db_query(*ret_db, "SET ROLE DEFAULT", NULL, 0, NULL, error) &&
                                    app_db_query(*ret_db, buf_text(&use), NULL, 0, NULL, error)));
    buf_release(&use);
    return is_ok;
}

bool mysql_trial_run(const struct cli *cli, struct app_db *catalog, const char *stem, const struct app_reader *reader,
                     struct error *error) {
    struct buf trials = BUF_INIT;
    struct app_db *db = NULL;
    bool is_ok = app_db_query(catalog, mysql_embedded("queries/trials.sql"), &stem, 1,
                              &(struct app_reader){keep_trial, &trials}, error) &&
                 (trials.size == 0 || open_session(cli->options.app_database, &db, error));
    for (size_t at = 0; is_ok && at < trials.size;) {
        const char *table = trials.data + at, *update = table + strlen(table) + 1;
        is_ok = try_table(db, table, update, reader, error);
        at += strlen(table) + strlen(update) + 2;
    }
    app_db_free(db);
    buf_release(&trials);
    return is_ok;
}

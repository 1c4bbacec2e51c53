/* See replicas.h. */
#include "coordinator/cli/guard/replicas.h"

#include "coordinator/cli/commands.h"
#include "coordinator/cli/guard/mysql/mysql_catalog.h"
#include "coordinator/cli/guard/mysql/mysql_session.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

static bool advise(struct cli *cli, bool refuses, const char *advice, struct error *error) {
    if (cli->command != &command_guard_remove && arguments_has(&cli->arguments, "replicas-ready"))
        return true;
    if (refuses)
        return error_set(error, ERROR_REJECT, "LE020",
                         "nothing was changed, because this server's changes are replicated: %s. When the readers are "
                         "ready, add --replicas-ready",
                         advice);
    cli_note(cli, "%s", advice);
    return true;
}

bool replicas_mind_subscribers(struct cli *cli, struct db *db, bool is_first, struct error *error) {
    static const char advice[] = "a publication FOR ALL TABLES will include the new tables. A subscriber stops until "
                                 "it has them too, so run this command there first";
    struct db_result *slots = NULL;
    bool is_ok =
        db_query_text(db, cli_query("guard/guard_subscribers"), NULL, &slots, error) &&
        (db_rows(slots) == 0 || advise(cli, is_first && strcmp(db_text(slots, 0, 0, NULL), "0") != 0, advice, error));
    db_result_free(slots);
    return is_ok;
}

/* The replica's filter cannot be seen from here. It skips CREATE DATABASE, and then fails at CREATE PROCEDURE. */
bool replicas_mind_log_readers(struct cli *cli, struct app_db *db, bool is_first, struct error *error) {
    static const char advice[] =
        "this creates procedures in the database lease_guard or lease_gate, which stops a replica whose "
        "replicate-wild-do-table lacks lease\\_guard.% and lease\\_gate.%, or that lacks this login and its grants. "
        "A printed script also stops a replica whose replicate-do-db lacks the databases";
    long has_log = 0, readers = 0;
    return app_db_query(db, "SELECT @@log_bin", NULL, 0, &(struct app_reader){mysql_keep_number, &has_log}, error) &&
           app_db_query(db, mysql_embedded("queries/log_readers.sql"), NULL, 0,
                        &(struct app_reader){mysql_keep_number, &readers}, error) &&
           (!has_log || advise(cli, is_first && readers > 0, advice, error));
}

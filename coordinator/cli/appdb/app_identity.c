/* See app_identity.h. */
#include "coordinator/cli/appdb/app_identity.h"

#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/cli_query.h"

static void keep_text(void *context, const struct app_row *row) {
    struct app_identity *identity = context;
    snprintf(identity->text, sizeof identity->text, "%s", row->values[0] != NULL ? row->values[0] : "");
}

/* A server may hide its identifier. Its databases are then told apart by their names alone. */
bool app_identity_read(struct app_db *db, struct app_identity *ret_identity, struct error *error) {
    const struct app_reader reader = {keep_text, ret_identity};
    if (app_db_dialect(db) == APP_MYSQL)
        return app_db_query(db, cli_query("appdb/database_mysql"), NULL, 0, &reader, error);
    if (app_job_query(db, cli_query("appdb/database"), NULL, 0, &reader, error))
        return true;
    return app_db_is_unavailable(error) && app_db_query(db, "SELECT current_database()", NULL, 0, &reader, error);
}

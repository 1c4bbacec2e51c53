/* What the guard in the application's database tells operators about expired pins, and about itself. */
#ifndef LEASE_CLI_APP_REPORTS_H
#define LEASE_CLI_APP_REPORTS_H

#include "coordinator/cli/appdb/app_db.h"

enum { APP_RESULT_RUN, APP_RESULT_HOLDER, APP_RESULT_FENCE, APP_RESULT_SESSION, APP_RESULT_REMEDY };

/* A row with those columns for each expired pin whose open transaction still blocks edits of the row. With the id "*":
 * of any row of the type; with NULL for both: of anything. None in a database without pins. A guard that is too old to
 * tell gets a note. */
bool app_reports_find_open_results(struct cli *cli, struct app_db *db, const char *type, const char *id,
                                   const struct app_reader *reader, struct error *error) MUST_USE;

/* A row with a sentence for each edit that was admitted after a pin of the run had expired. Likewise. */
bool app_reports_find_late_edits(struct cli *cli, struct app_db *db, const char *run, const struct app_reader *reader,
                                 struct error *error) MUST_USE;

enum {
    APP_DAMAGE_TYPE,
    APP_DAMAGE_TABLE,
    APP_DAMAGE_CODE,
    APP_DAMAGE_STOPS_STARTS,
    APP_DAMAGE_FINDING,
    APP_DAMAGE_REMEDY
};

/* A row with those columns for each finding of a damaged guard. Likewise. */
bool app_reports_find_damage(struct cli *cli, struct app_db *db, const struct app_reader *reader, struct error *error)
    MUST_USE;

/* Whether a MySQL database has the record of jobs and no sign of a guard, as after a removal. The login may be denied
 * the guard's tables then, although nothing is wrong. It may also miss a sign, so only a report can rely on this. */
bool app_reports_has_only_records(struct app_db *db);

/* Whether runs need pins in this database. */
bool app_reports_has_pins(struct app_db *db, bool *ret_found, struct error *error) MUST_USE;

#endif

/* The triggers that a MySQL guard puts on each of its tables. */
#ifndef LEASE_CLI_MYSQL_TRIGGERS_H
#define LEASE_CLI_MYSQL_TRIGGERS_H

#include "coordinator/cli/guard/mysql/mysql_plan.h"

/* Their name without the event. It contains the definition, so triggers from another one do not pass for them. */
void mysql_triggers_append_stem(const struct mysql_plan *plan, const struct mysql_table *table, const char *definition,
                                struct buf *text);
/* Three, or fewer on a table that has only cascade nodes. */
int mysql_triggers_count(const struct mysql_plan *plan, const struct mysql_table *table);
/* Adds the statements that create them to a script (mysql_script.h). */
void mysql_triggers_add(struct buf *script, const struct mysql_plan *plan, const char *definition, const char *annex);

/* The expression for the guard's key, in a statement whose current database is `database`. */
void mysql_triggers_append_key(const struct mysql_plan *plan, const char *database, struct buf *sql);

#endif

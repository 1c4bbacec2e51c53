/* See guard_change.h. */
#include "coordinator/cli/apply/guard_change.h"

#include "coordinator/cli/apply/history.h"
#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

struct comparison {
    struct plan *plan;
    const struct setup_section *section;
    struct buf widened, removed, added_by_hand;
};

/* The body has users' queries, so its quote is one that they lack. */
static void append_block(const struct buf *body, struct buf *script) {
    char quote[32] = "$guard$";
    for (unsigned number = 1; strstr(buf_text(body), quote) != NULL; number++)
        snprintf(quote, sizeof quote, "$guard%u$", number);
    buf_appendf(script, "DO %s\n%s%s", quote, buf_text(body), quote);
    buf_append_byte(script, '\0');
}

static void append_change(const char *declarations, bool compares, struct buf *script) {
    struct buf body = BUF_INIT;
    buf_appendf(&body, "DECLARE\n%s  p_compares boolean := %s;\n%s", declarations, compares ? "true" : "false",
                cli_query("apply/widen_guard"));
    append_block(&body, script);
    buf_release(&body);
}

void guard_change_append_widening(const char *declarations, struct buf *script) {
    append_change(declarations, false, script);
}

void guard_change_append_checksum(const struct setup_section *section, const char *declarations, struct buf *script) {
    struct buf body = BUF_INIT;
    buf_append_text(&body, "BEGIN\n  EXECUTE format('COMMENT ON FUNCTION lease_stamp.%I IS %L', lease.key_for(");
    guard_sql_literal(&body, setup_section_table(section));
    buf_appendf(&body, ", '%s') || '.0.trigger', md5(", section->name);
    guard_sql_literal(&body, declarations);
    buf_append_text(&body, "));\nEND\n");
    append_block(&body, script);
    buf_release(&body);
}

static void keep_fact(void *context, const struct app_row *row) {
    struct comparison *comparison = context;
    const char *name = row->values[0], *fact = row->values[1];
    if (strcmp(fact, "wanted") == 0)
        history_note(comparison->plan, comparison->section, HISTORY_GUARDED_TABLE, name);
    else if (strcmp(fact, "widened") == 0)
        step_list_rows(&comparison->widened, row);
    else if (strcmp(fact, "surplus") == 0 ||
             history_had(comparison->plan, comparison->section, HISTORY_GUARDED_TABLE, name))
        step_list_rows(&comparison->removed, row);
    else
        step_list_rows(&comparison->added_by_hand, row);
}

static bool read_facts(struct comparison *comparison, const char *declarations, struct error *error) {
    static const char facts[] =
        "SELECT name, fact FROM jsonb_to_recordset(nullif(current_setting('leasehold.comparison', true), '')::jsonb) "
        "AS c (name text, fact text) ORDER BY name";
    struct app_db *db = comparison->plan->db;
    struct db *postgresql = app_db_get_postgresql(db);
    struct buf block = BUF_INIT;
    struct error later; /* a failed rollback breaks the connection, which the next call reports */
    append_change(declarations, true, &block);
    bool is_ok = db_begin(postgresql, error) && db_execute(postgresql, "SET LOCAL search_path TO DEFAULT", error) &&
                 app_db_query(db, buf_text(&block), NULL, 0, NULL, error) &&
                 app_db_query(db, facts, NULL, 0, &(struct app_reader){keep_fact, comparison}, error);
    (void)db_rollback(postgresql, &later);
    buf_release(&block);
    return is_ok;
}

bool guard_change_compare(struct plan *plan, struct step *step, const char *declarations) {
    struct comparison comparison = {.plan = plan, .section = step->section};
    struct error error;
    if (!read_facts(&comparison, declarations, &error))
        step_fail_with(plan, step, &error);
    else if (comparison.removed.size > 0)
        step_set(step, STEP_DIFFERS,
                 "it guards more than the file says: %s. Add that to the file. To stop guarding it instead, run "
                 "'leasectl guard remove %s' and then 'leasectl apply'",
                 buf_text(&comparison.removed), step->subject);
    else if (comparison.widened.size > 0)
        step_set(step, STEP_OUTDATED, "triggers on %s", buf_text(&comparison.widened));
    else
        step_set(step, STEP_IN_PLACE, "%s%s", comparison.added_by_hand.size > 0 ? "not from the file: " : "",
                 buf_text(&comparison.added_by_hand));
    buf_release(&comparison.widened);
    buf_release(&comparison.removed);
    buf_release(&comparison.added_by_hand);
    return step->state != STEP_FAILED;
}

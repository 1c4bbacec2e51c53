/* See adoption.h. */
#include "coordinator/cli/apply/adoption.h"

#include "common/log.h"
#include "coordinator/cli/appdb/app_fences.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/cli/cli_query.h"

#include <stdlib.h>
#include <string.h>

static bool compare(struct db *coordinator, const struct outbox_source *source, bool has_transfers,
                    struct adoption *adoption, struct error *error) {
    enum { IS_FOREIGN, IS_FORWARDED };
    struct db_params params;
    struct db_result *row = NULL;
    db_params_init(&params);
    db_param_text(&params, source->kind);
    db_param_text(&params, source->place);
    db_param_text(&params, LOG_N(source->mark));
    bool is_ok = db_query_text(coordinator, cli_query("apply/installation"), &params, &row, error);
    if (is_ok) {
        adoption->has_foreign_transfers |= has_transfers && *db_text(row, 0, IS_FOREIGN, NULL) == '1';
        adoption->has_foreign_forwarder |= *db_text(row, 0, IS_FORWARDED, NULL) == '1';
    }
    db_result_free(row);
    db_params_release(&params);
    return is_ok;
}

static void keep_kind(void *kinds, const struct app_row *row) {
    buf_append(kinds, row->values[0], row->sizes[0] + 1);
}

/* A login without a forwarder's privileges sees no outbox. A dump may lack its procedures, which another step adds. */
static bool look_at_outbox(struct db *coordinator, struct app_db *db, struct adoption *adoption, struct error *error) {
    struct buf kinds = BUF_INIT;
    bool is_named = false, has_transfers = false;
    bool is_ok = outbox_db_is_named(db, &is_named, error) &&
                 (!is_named || outbox_db_call(db, "forwarded", (const char *const[]){NULL},
                                              &(struct app_reader){keep_kind, &kinds}, error));
    for (size_t at = 0; is_ok && at < kinds.size; at += strlen(kinds.data + at) + 1) {
        struct outbox_source source = {0};
        snprintf(source.kind, sizeof source.kind, "%s", kinds.data + at);
        is_ok = outbox_source_identify(&source, db, error) &&
                outbox_db_has_transfers(db, source.kind, &has_transfers, error) &&
                compare(coordinator, &source, has_transfers, adoption, error);
        memcpy(adoption->place, source.place, sizeof adoption->place);
    }
    buf_release(&kinds);
    return is_ok || strcmp(error->code, "42501") == 0 || strcmp(error->code, "no_outbox") == 0;
}

static bool read_issued(struct db *coordinator, struct adoption *adoption, struct error *error) {
    struct db_result *row = NULL;
    const char *const parameters[] = {adoption->database.text, LOG_N(adoption->remembered), NULL};
    bool is_ok = setup_query(coordinator, cli_query("apply/issued"), parameters, &row, error);
    if (is_ok)
        adoption->issued = strtoll(db_text(row, 0, 0, NULL), NULL, 10);
    db_result_free(row);
    return is_ok;
}

/* The installation's fence is read last, so it includes every fence of its own that the database has. */
bool adoption_look(struct db *coordinator, struct app_db *db, bool reads_transfers, struct adoption *ret_adoption,
                   struct error *error) {
    *ret_adoption = (struct adoption){0};
    return app_fences_find_highest(db, reads_transfers, &ret_adoption->remembered, error) &&
           look_at_outbox(coordinator, db, ret_adoption, error) &&
           app_identity_read(db, &ret_adoption->database, error) && read_issued(coordinator, ret_adoption, error);
}

bool adoption_is_needed(const struct adoption *adoption) {
    return adoption->remembered > adoption->issued || adoption->has_foreign_transfers;
}

void adoption_append_cause(const struct adoption *adoption, struct buf *cause) {
    if (adoption->remembered > adoption->issued)
        buf_appendf(cause, "the application's database remembers fence %lld, which this installation has not issued",
                    (long long)adoption->remembered);
    else
        buf_append_text(cause, "the outbox has transfers that this installation does not know, so it is held");
    buf_append_text(cause, ". Another installation has served that database, as before Leasehold was installed anew");
}

/* See outbox_source.h. */
#include "coordinator/cli/outbox/outbox_source.h"

#include "common/clock.h"
#include "common/log.h"
#include "coordinator/cli/outbox/outbox_db.h"

#include <stdlib.h>
#include <string.h>

static void keep_identity(void *context, const struct app_row *row) {
    struct outbox_source *source = context;
    if (row->values[1] == NULL)
        return;
    snprintf(source->place, sizeof source->place, "%s", row->values[0]);
    snprintf(source->origin, sizeof source->origin, "%s", row->values[1]);
    snprintf(source->server, sizeof source->server, "%s", row->values[2]);
    snprintf(source->name, sizeof source->name, "%s", row->values[3]);
    source->mark = strtoll(row->values[4], NULL, 10);
}

bool outbox_source_identify(struct outbox_source *source, struct app_db *db, struct error *error) {
    source->place[0] = '\0';
    const char *const parameters[] = {source->kind, source->has_known ? LOG_N(source->known) : NULL};
    const char *sql = app_db_dialect(db) == APP_MYSQL ? "CALL leasehold_outbox_identify($1, $2)"
                                                      : "SELECT * FROM lease_outbox.identify($1, $2)";
    if (!app_db_query(db, sql, parameters, 2, &(struct app_reader){keep_identity, source}, error))
        return outbox_db_is_missing(error) ? outbox_db_fail_missing(error)
                                           : error_prefix(error, "reading the outbox's identity");
    return source->place[0] != '\0' ||
           error_set(error, ERROR_RETRY, "no_outbox", "the outbox has no identity: run 'leasectl outbox install'");
}

void outbox_source_describe(const struct outbox_source *source, json_t *data) {
    json_build_set(data, "mark", json_integer(source->mark));
    if (source->has_known)
        json_build_set(data, "known", json_integer(source->known));
    json_build_set_text(data, "place", source->place);
    json_build_set_text(data, "origin", source->origin);
    json_build_set_text(data, "server", source->server);
    json_build_set_text(data, "name", source->name);
    if (source->was[0] != '\0')
        json_build_set_text(data, "was", source->was);
}

static void copy_text(const struct document *result, const char *path, char *text, size_t size) {
    const char *found = document_text(result, path);
    snprintf(text, size, "%s", found != NULL ? found : "");
}

void outbox_source_note(struct outbox_source *source, const struct document *result) {
    const char *reason = document_text(result, "reason");
    source->answered_us = clock_monotonic_us();
    source->is_allowed = document_is_true(result, "outbox.allowed");
    source->is_paused = document_is_true(result, "outbox.paused");
    source->has_known = document_number(result, "outbox.mark", &source->known);
    copy_text(result, "outbox.problem", source->problem, sizeof source->problem);
    copy_text(result, "outbox.advice", source->advice, sizeof source->advice);
    outbox_decisions_note(&source->decisions, result);
    if (source->is_allowed)
        memcpy(source->was, source->server, sizeof source->was);
    if (document_number(result, "outbox.dead", &source->dead))
        return;
    snprintf(source->problem, sizeof source->problem, "refused");
    snprintf(source->advice, sizeof source->advice, "%s",
             reason == NULL                      ? "the coordinator did not accept its announcement"
             : strcmp(reason, "wrong_kind") == 0 ? "only pool kinds have items"
                                                 : reason);
}

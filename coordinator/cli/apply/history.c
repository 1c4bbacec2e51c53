/* See history.h. An entry is the text "KEY SECTION VALUE". */
#include "coordinator/cli/apply/history.h"

#include "coordinator/cli/json_build.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/compose/document.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

static void append_entry(const struct setup_section *section, const char *key, const char *value, struct buf *entry) {
    buf_appendf(entry, "%s %s %s", key, section != NULL ? section->name : "application", value);
}

/* NULL after the last. */
static const char *earlier_entry(const struct plan *plan, size_t index) {
    return plan->earlier != NULL ? document_text_at(plan->earlier, "entries", index) : NULL;
}

static bool is_present(const struct plan *plan, const char *entry) {
    for (size_t at = 0; at < plan->entries.size; at += strlen(plan->entries.data + at) + 1)
        if (strcmp(plan->entries.data + at, entry) == 0)
            return true;
    return false;
}

static bool has_step(const struct plan *plan, const struct step_type *type, const struct setup_section *section,
                     const char *subject) {
    for (const struct step *step = plan->steps; step < plan->steps + plan->count; step++)
        if (step->type == type && step->section == section && strcmp(step->subject, subject) == 0)
            return true;
    return false;
}

bool history_read(struct plan *plan, struct error *error) {
    const char *const parameters[] = {setup_file_get(&plan->file, "name"), plan->database.text, NULL};
    struct db_result *row = NULL;
    if (!app_identity_read(plan->db, &plan->database, error) ||
        !setup_query(plan->coordinator, cli_query("apply/history"), parameters, &row, error))
        return false;
    const char *json = db_text(row, 0, 0, NULL);
    bool is_ok = document_parse(json, strlen(json), &plan->earlier, error);
    db_result_free(row);
    return is_ok;
}

bool history_had(const struct plan *plan, const struct setup_section *section, const char *key, const char *value) {
    struct buf wanted = BUF_INIT;
    bool is_found = false;
    append_entry(section, key, value, &wanted);
    const char *entry = NULL;
    for (size_t i = 0; !is_found && (entry = earlier_entry(plan, i)) != NULL; i++)
        is_found = strcmp(entry, buf_text(&wanted)) == 0;
    buf_release(&wanted);
    return is_found;
}

void history_note(struct plan *plan, const struct setup_section *section, const char *key, const char *value) {
    append_entry(section, key, value, &plan->entries);
    buf_append_byte(&plan->entries, '\0');
}

/* A table that moves from leave_open into the guard needs no step besides the guard's. */
static bool is_decided_table(const struct setup_entry *entry) {
    return setup_entry_is(entry, "leave_open") || setup_entry_is(entry, "child") || setup_entry_is(entry, "reference");
}

void history_note_file(struct plan *plan) {
    const struct setup_file *file = &plan->file;
    const char *login = setup_file_get(file, "login"), *forwarder = setup_file_forwarder(file);
    buf_reset(&plan->entries);
    if (login != NULL)
        history_note(plan, NULL, HISTORY_LOGIN, login);
    if (forwarder != NULL)
        history_note(plan, NULL, HISTORY_FORWARDER, forwarder);
    for (const struct setup_section *section = file->sections; section < file->sections + file->count; section++) {
        if (section->type == SETUP_GUARD)
            history_note(plan, NULL, HISTORY_GUARDED_TYPE, section->name);
        if (section->type == SETUP_TRANSFERS)
            history_note(plan, NULL, HISTORY_TRANSFERS, section->name);
        for (size_t i = 0; i < section->entry_count; i++)
            if (is_decided_table(&section->entries[i]))
                history_note(plan, section, HISTORY_RELATED_TABLE, section->entries[i].value);
    }
}

void history_add_steps(struct plan *plan, const struct step_type *type, const struct setup_section *section,
                       const char *key) {
    struct buf prefix = BUF_INIT;
    const char *entry = NULL;
    append_entry(section, key, "", &prefix);
    for (size_t i = 0; (entry = earlier_entry(plan, i)) != NULL; i++) {
        bool is_removed = strncmp(entry, buf_text(&prefix), prefix.size) == 0 && !is_present(plan, entry);
        if (is_removed && !has_step(plan, type, section, entry + prefix.size))
            plan_add_step(plan, type, section, entry + prefix.size);
    }
    buf_release(&prefix);
}

bool history_write(struct plan *plan, bool is_complete, struct error *error) {
    struct buf json = BUF_INIT;
    const char *entry = NULL;
    for (size_t i = 0; !is_complete && (entry = earlier_entry(plan, i)) != NULL; i++)
        buf_append(&plan->entries, entry, strlen(entry) + 1);
    json_t *entries = json_build_array();
    for (size_t at = 0; at < plan->entries.size; at += strlen(plan->entries.data + at) + 1)
        json_build_add_text(entries, plan->entries.data + at);
    json_build_finish(entries, &json);
    const char *const parameters[] = {setup_file_get(&plan->file, "name"), plan->database.text, buf_text(&json), NULL};
    bool is_ok = setup_write(plan->coordinator, cli_query("apply/history_write"), parameters, error);
    buf_release(&json);
    return is_ok;
}

bool history_report(struct plan *plan, const char *problem, const char *cause, struct error *error) {
    const char *const parameters[] = {problem, setup_file_get(&plan->file, "name"), plan->database.text, cause, NULL};
    return setup_write(plan->coordinator, cli_query("apply/report"), parameters, error);
}

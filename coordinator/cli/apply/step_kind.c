/* The step of `leasectl apply` for a kind with its topic. */
#include "common/topics.h"
#include "coordinator/cli/apply/plan.h"
#include "coordinator/cli/setup_query.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/outbox/outbox_db.h"
#include "coordinator/cli/outbox/outbox_source.h"
#include "coordinator/cli/setup/kind_settings.h"
#include "coordinator/cli/setup/kind_topic.h"
#include "coordinator/cli/cli_query.h"

#include <string.h>

enum { REQUEST_MS = 15000 };

/* The columns of apply/kind.sql. */
enum { MODE, OUTBOX_OF, CHANGES, SHORTER_KEEP, IS_BUNDLED, IS_PAUSED, VALUES, RIVAL, DECLARED, REPLACED, UNDECLARED };

struct comparison {
    struct db_result *kind; /* no row if there is no such kind */
    struct buf owner;       /* empty if this database may change the kind */
};

/* For a new kind, and for a key that is removed from the file. A restore needs the transfers of the oldest backup,
 * and with 25 attempts no deletion dies of an hour's outage. */
static const struct {
    enum setup_type type;
    const char *key, *value;
} defaults[] = {
    {SETUP_TRANSFERS, "mode", "pool"}, {SETUP_TRANSFERS, "brake_after", "10"}, {SETUP_TRANSFERS, "keep", "400d"},
    {SETUP_FILES, "mode", "pool"},     {SETUP_FILES, "attempts", "25"},        {SETUP_FILES, "brake_after", "10"},
    {SETUP_FILES, "budget", "100000"}, {SETUP_FILES, "bundle", "100"},
};

static void add_settings(struct call *call, const struct plan *plan, const struct setup_section *section) {
    bool is_new = call->command == &command_kind_add;
    const char *replicas = arguments_text(&plan->cli->arguments, "replicas");
    for (size_t i = 0; is_new && i < sizeof defaults / sizeof *defaults; i++)
        if (defaults[i].type == section->type && setup_section_get(section, defaults[i].key) == NULL)
            call_add_option(call, defaults[i].key, defaults[i].value);
    for (const struct setup_entry *entry = section->entries; entry < section->entries + section->entry_count; entry++)
        if (strcmp(entry->key, "outbox") != 0 && (is_new || strcmp(entry->key, "mode") != 0))
            call_add_option(call, entry->key, entry->value);
    if (setup_section_is_queue(section))
        call_add_option(call, "outbox-of", setup_file_get(&plan->file, "name"));
    if (is_new && replicas != NULL)
        call_add_option(call, "replicas", replicas);
}

static const char *column(const struct comparison *comparison, size_t index) {
    return db_text(comparison->kind, 0, index, NULL);
}

static void release(struct comparison *comparison) {
    db_result_free(comparison->kind);
    buf_release(&comparison->owner);
}

static bool takes_over(const struct plan *plan) {
    return arguments_has(&plan->cli->arguments, "take-over");
}

/* Appends the call's options as a JSON object of columns, and releases the call. */
static bool append_columns(struct plan *plan, struct step *step, struct call *call, struct buf *json) {
    struct error error;
    bool is_ok = call_begin(call, plan, step, step->subject) &&
                 (kind_settings_append(&call->cli.arguments, json, &error) || step_fail_in_leasehold(step, &error));
    call_release(call);
    return is_ok;
}

/* Appends nothing for a kind that the section would not create, such as a built-in one. */
static bool append_defaults(struct plan *plan, struct step *step, struct buf *json) {
    const struct setup_section *section = step->section;
    char topic[LEASE_KIND_MAX + sizeof ".events"];
    enum topic_id built_in = TOPIC_COUNT;
    snprintf(topic, sizeof topic, "%s.events", step->subject);
    if (topic_find("", topic, &built_in) || (section->type == SETUP_KIND && setup_section_get(section, "mode") == NULL))
        return true;
    struct call call = {.command = &command_kind_add, .is_quiet = true};
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++)
        if (defaults[i].type == section->type)
            call_add_option(&call, defaults[i].key, defaults[i].value);
    return append_columns(plan, step, &call, json);
}

bool step_kind_find_owner(struct plan *plan, struct step *step, struct buf *owner) {
    struct outbox_source source = {0};
    struct db_result *row = NULL;
    struct error error;
    bool is_named = false;
    if (!outbox_db_is_named(plan->db, &is_named, &error) ||
        (is_named && !outbox_source_identify(&source, plan->db, &error))) {
        if (!app_db_is_unavailable(&error) && strcmp(error.code, "no_outbox") != 0)
            return step_fail_with(plan, step, &error);
        snprintf(source.place, sizeof source.place, "%s", strcmp(error.code, "42501") == 0 ? "?" : "");
    }
    const char *const parameters[] = {step->subject,
                                      setup_file_get(&plan->file, "name"),
                                      plan->database.text,
                                      source.place,
                                      source.server,
                                      source.name,
                                      NULL};
    if (!setup_query(plan->coordinator, cli_query("apply/kind_owner"), parameters, &row, &error))
        return step_fail_in_leasehold(step, &error);
    buf_append_text(owner, db_text(row, 0, 0, NULL));
    db_result_free(row);
    return true;
}

static bool find_owner(struct plan *plan, struct step *step, struct comparison *comparison) {
    if (!step_kind_find_owner(plan, step, &comparison->owner))
        return false;
    if (comparison->owner.size == 0 && *column(comparison, RIVAL) != '\0')
        buf_appendf(&comparison->owner, "the application %s", column(comparison, RIVAL));
    return true;
}

static bool compare(struct plan *plan, struct step *step, struct comparison *comparison) {
    struct call call = {.command = &command_kind_set, .is_quiet = true};
    struct buf declared = BUF_INIT, of_section = BUF_INIT;
    struct error error;
    if (plan->database.text[0] == '\0' && !app_identity_read(plan->db, &plan->database, &error))
        return step_fail_with(plan, step, &error);
    add_settings(&call, plan, step->section);
    bool is_ok = append_columns(plan, step, &call, &declared) && append_defaults(plan, step, &of_section);
    const char *const parameters[] = {step->subject,
                                      buf_text(&declared),
                                      buf_text(&of_section),
                                      setup_file_get(&plan->file, "name"),
                                      plan->database.text,
                                      plan->is_described ? "1" : "0",
                                      NULL};
    is_ok = is_ok && (setup_query(plan->coordinator, cli_query("apply/kind"), parameters, &comparison->kind, &error) ||
                      step_fail_in_leasehold(step, &error));
    buf_release(&declared);
    buf_release(&of_section);
    return is_ok && (db_rows(comparison->kind) == 0 || takes_over(plan) || find_owner(plan, step, comparison));
}

static bool remember(struct plan *plan, struct step *step, const struct comparison *comparison) {
    struct error error;
    if (db_rows(comparison->kind) == 0 || comparison->owner.size > 0)
        return true;
    const char *const parameters[] = {step->subject,
                                      setup_file_get(&plan->file, "name"),
                                      plan->database.text,
                                      column(comparison, DECLARED),
                                      column(comparison, REPLACED),
                                      takes_over(plan) ? "1" : "0",
                                      NULL};
    return setup_write(plan->coordinator, cli_query("apply/kind_remember"), parameters, &error) ||
           step_fail_in_leasehold(step, &error);
}

bool step_kind_remember(struct plan *plan, struct step *step) {
    struct comparison comparison = {0};
    bool is_ok = compare(plan, step, &comparison) && remember(plan, step, &comparison);
    release(&comparison);
    return is_ok;
}

static bool look_at_topic(struct plan *plan, struct step *step, bool *ret_lacks_topic) {
    struct kafka_settings settings;
    struct error error;
    struct buf topic = BUF_INIT;
    int32_t partitions = 1, replicas = 0;
    buf_appendf(&topic, "%s%s.events", cli_topic_prefix(plan->cli), step->subject);
    bool is_ok = (plan->admin != NULL || (cli_get_kafka(plan->cli, &settings, &error) &&
                                          kafka_admin_new_patient(&settings, &plan->admin, &error))) &&
                 kafka_admin_partition_count(plan->admin, buf_text(&topic), REQUEST_MS, &partitions, &replicas, &error);
    buf_release(&topic);
    *ret_lacks_topic = is_ok && partitions == 0;
    return is_ok || strcmp(error.code, "kafka_not_authorized") == 0 || step_fail_in_leasehold(step, &error);
}

/* A shard, or a database that has moved, applies its file before an operator allows its outbox. So only a change is
 * refused. */
static bool leave_to_owner(struct step *step, const struct comparison *comparison) {
    const char *changes = column(comparison, CHANGES);
    step->has_warning = true;
    return step_set(step, changes[0] != '\0' ? STEP_DIFFERS : STEP_IN_PLACE,
                    "it belongs to %s%s%s. Give a copy, such as staging, a Leasehold of its own. "
                    "Rename the kind in this file if it is another application's. "
                    "Only if this database has replaced that one, run 'leasectl apply' once with --take-over",
                    buf_text(&comparison->owner), changes[0] != '\0' ? ", so this is not changed: " : "", changes);
}

static bool set_in_place(struct step *step, const struct comparison *comparison) {
    step_set(step, STEP_IN_PLACE, "%s", *column(comparison, IS_PAUSED) == '1' ? "it is paused, and stays so" : "");
    if (*column(comparison, UNDECLARED) != '\0')
        buf_appendf(&step->detail, "%snot from the file: %s", step->detail.size > 0 ? "; " : "",
                    column(comparison, UNDECLARED));
    return true;
}

static bool judge(struct plan *plan, struct step *step, const struct comparison *comparison, bool lacks_topic) {
    const char *mode = step->section->type != SETUP_KIND ? "pool" : setup_section_get(step->section, "mode");
    if (db_rows(comparison->kind) == 0)
        return mode != NULL ? step_set(step, STEP_MISSING, "a %s kind and its topic", mode)
                            : step_fail(step, CLI_DATA, "there is no such kind: to add it, give it a mode");
    const char *owner = column(comparison, OUTBOX_OF), *changes = column(comparison, CHANGES);
    if (mode != NULL && strcmp(mode, column(comparison, MODE)) != 0)
        return step_fail(step, CLI_DATA, "it exists with the mode %s: use another name", column(comparison, MODE));
    if (setup_section_is_queue(step->section) && owner[0] != '\0' &&
        strcmp(owner, setup_file_get(&plan->file, "name")) != 0)
        return step_fail(step, CLI_DATA,
                         "it belongs to the application %s. Give this one a kind of its own, such as %s-%s. "
                         "If only the name has changed, run 'leasectl kind set %s --outbox-of NAME'",
                         owner, setup_file_get(&plan->file, "name"), step->subject, step->subject);
    if (step->section->type == SETUP_TRANSFERS && *column(comparison, IS_BUNDLED) == '1')
        return step_fail(step, CLI_DATA, "it has bundles, which transfers must not have: use another name");
    if (comparison->owner.size > 0 && (changes[0] != '\0' || !lacks_topic))
        return leave_to_owner(step, comparison);
    if (*column(comparison, SHORTER_KEEP) != '\0')
        return step_set(step, STEP_DIFFERS,
                        "a shorter keep would purge records that a restore needs. Put the present one in the file, or "
                        "run 'leasectl kind set %s --keep %s'",
                        step->subject, column(comparison, SHORTER_KEEP));
    step->has_warning = changes[0] != '\0';
    if (changes[0] != '\0' || lacks_topic)
        return step_set(step, STEP_OUTDATED, "%s%s%s", lacks_topic ? "its topic" : "",
                        lacks_topic && changes[0] != '\0' ? ", " : "", changes);
    return set_in_place(step, comparison);
}

static bool look_at_kind(struct plan *plan, struct step *step) {
    struct comparison comparison = {0};
    bool lacks_topic = false;
    step->party = PARTY_LEASEHOLD;
    if (plan->coordinator == NULL)
        return step_set(step, STEP_LEFT, "no --database or LEASE_DATABASE is set");
    bool is_ok = compare(plan, step, &comparison) && look_at_topic(plan, step, &lacks_topic) &&
                 judge(plan, step, &comparison, lacks_topic);
    release(&comparison);
    return is_ok;
}

static bool make_topic(struct plan *plan, struct step *step) {
    struct error error;
    int64_t replicas = 0;
    bool is_ok = arguments_number(&plan->cli->arguments, "replicas", 1, REPLICAS_MAX, &replicas, &error) &&
                 kind_topic_create(plan->cli, step->subject, replicas, &error);
    if (!is_ok && strcmp(error.code, "kafka_not_authorized") == 0)
        step->party = PARTY_KAFKA;
    return is_ok || step_fail_in_leasehold(step, &error);
}

static bool change_kind(struct plan *plan, struct step *step) {
    struct call call = {.command = &command_kind_set};
    struct comparison comparison = {0};
    bool is_ok = compare(plan, step, &comparison);
    if (is_ok && db_rows(comparison.kind) > 0 && *column(&comparison, CHANGES) != '\0') {
        add_settings(&call, plan, step->section);
        is_ok = call_begin(&call, plan, step, step->subject) &&
                call_end(&call, step, kind_settings_write(&call.cli, column(&comparison, VALUES)));
    }
    is_ok = is_ok && remember(plan, step, &comparison);
    call_release(&call);
    release(&comparison);
    return is_ok;
}

/* The topic is made apart, so that a refusal tells Kafka's operator from Leasehold's. */
static bool make_kind(struct plan *plan, struct step *step) {
    struct call call = {.command = &command_kind_add};
    bool lacks_topic = false;
    if (!look_at_topic(plan, step, &lacks_topic) ||
        ((lacks_topic || step->state == STEP_MISSING) && !make_topic(plan, step)))
        return false;
    if (step->state != STEP_MISSING)
        return change_kind(plan, step);
    add_settings(&call, plan, step->section);
    return call_run(&call, plan, step, step->subject, NULL) && step_kind_remember(plan, step);
}

const struct step_type step_kind = {"kind", look_at_kind, make_kind, NULL};

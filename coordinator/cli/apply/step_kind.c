/* The steps of `leasectl apply` in the coordinator: a kind with its topic, and the comparison of fences. */
#include "coordinator/cli/apply/adoption.h"
#include "coordinator/cli/apply/plan.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/setup/kind_settings.h"
#include "coordinator/cli/setup/kind_topic.h"
#include "coordinator/report/embedded.h"

#include <string.h>

enum { REQUEST_MS = 15000 };

/* For a new kind only, so that an operator's later changes stay. A restore needs the transfers of the oldest backup,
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

static bool fail_with(struct step *step, const struct error *error) {
    const char *advice = cli_advice(error);
    return step_fail(step, cli_exit_of(error), "%s%s%s", error->message, advice ? "; " : "", advice ? advice : "");
}

/* The row of apply/kind.sql, or none. */
static bool compare(struct plan *plan, struct step *step, struct db_result **ret_row) {
    struct call call = {.command = &command_kind_set, .is_quiet = true};
    struct buf values = BUF_INIT;
    struct db_params params;
    struct error error;
    add_settings(&call, plan, step->section);
    db_params_init(&params);
    bool is_ok = call_begin(&call, plan, step, step->subject) &&
                 (kind_settings_append(&call.cli.arguments, &values, &error) || fail_with(step, &error));
    db_param_text(&params, step->subject);
    db_param_text(&params, buf_text(&values));
    is_ok = is_ok && (db_query_text(plan->coordinator, embedded_query("apply/kind"), &params, ret_row, &error) ||
                      fail_with(step, &error));
    db_params_release(&params);
    buf_release(&values);
    call_release(&call);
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
    return is_ok || strcmp(error.code, "kafka_not_authorized") == 0 || fail_with(step, &error);
}

static bool judge(struct plan *plan, struct step *step, const struct db_result *row, bool lacks_topic) {
    enum { MODE, OWNER, CHANGES, SHORTENS, IS_BUNDLED, IS_PAUSED };
    const char *mode = step->section->type != SETUP_KIND ? "pool" : setup_section_get(step->section, "mode");
    if (db_rows(row) == 0)
        return mode != NULL ? step_set(step, STEP_MISSING, "a %s kind and its topic", mode)
                            : step_fail(step, CLI_DATA, "there is no such kind: to add it, give it a mode");
    const char *owner = db_text(row, 0, OWNER, NULL), *changes = db_text(row, 0, CHANGES, NULL);
    if (mode != NULL && strcmp(mode, db_text(row, 0, MODE, NULL)) != 0)
        return step_fail(step, CLI_DATA, "it exists with the mode %s: use another name", db_text(row, 0, MODE, NULL));
    if (setup_section_is_queue(step->section) && owner[0] != '\0' &&
        strcmp(owner, setup_file_get(&plan->file, "name")) != 0)
        return step_fail(step, CLI_DATA,
                         "it belongs to the application %s. Give this one a kind of its own, as in [files %s-files]. "
                         "If only the name has changed, run 'leasectl kind set %s --outbox-of NAME'",
                         owner, setup_file_get(&plan->file, "name"), step->subject);
    if (step->section->type == SETUP_TRANSFERS && *db_text(row, 0, IS_BUNDLED, NULL) == '1')
        return step_fail(step, CLI_DATA, "it has bundles, which transfers must not have: use another name");
    if (*db_text(row, 0, SHORTENS, NULL) == '1')
        return step_set(step, STEP_DIFFERS,
                        "a shorter keep would purge records that a restore needs. Put the present one in the file, or "
                        "run 'leasectl kind set %s --keep %s'",
                        step->subject, setup_section_get(step->section, "keep"));
    if (changes[0] != '\0' || lacks_topic)
        return step_set(step, STEP_OUTDATED, "%s%s%s", lacks_topic ? "its topic" : "",
                        lacks_topic && changes[0] != '\0' ? ", " : "", changes);
    return step_set(step, STEP_IN_PLACE, "%s",
                    *db_text(row, 0, IS_PAUSED, NULL) == '1' ? "it is paused, and stays so" : "");
}

static bool look_at_kind(struct plan *plan, struct step *step) {
    struct db_result *row = NULL;
    bool lacks_topic = false;
    step->party = PARTY_LEASEHOLD;
    if (plan->coordinator == NULL)
        return step_set(step, STEP_LEFT, "no --database or LEASE_DATABASE is set");
    bool is_ok =
        compare(plan, step, &row) && look_at_topic(plan, step, &lacks_topic) && judge(plan, step, row, lacks_topic);
    db_result_free(row);
    return is_ok;
}

static bool make_topic(struct plan *plan, struct step *step) {
    struct error error;
    int64_t replicas = 0;
    bool is_ok = arguments_number(&plan->cli->arguments, "replicas", 1, REPLICAS_MAX, &replicas, &error) &&
                 kind_topic_create(plan->cli, step->subject, replicas, &error);
    if (!is_ok && strcmp(error.code, "kafka_not_authorized") == 0)
        step->party = PARTY_KAFKA;
    return is_ok || fail_with(step, &error);
}

/* The topic is made apart, so that a refusal tells Kafka's operator from Leasehold's. */
static bool make_kind(struct plan *plan, struct step *step) {
    struct call call = {.command = step->state == STEP_MISSING ? &command_kind_add : &command_kind_set};
    bool lacks_topic = false;
    if (!look_at_topic(plan, step, &lacks_topic) ||
        ((lacks_topic || step->state == STEP_MISSING) && !make_topic(plan, step)))
        return false;
    add_settings(&call, plan, step->section);
    return call.count == 0 || call_run(&call, plan, step, step->subject, NULL);
}

const struct step_type step_kind = {"kind", look_at_kind, make_kind, NULL};

static bool look_at_fences(struct plan *plan, struct step *step) {
    struct adoption adoption;
    struct error error;
    if (plan->coordinator == NULL)
        return step_set(step, STEP_UNSEEN, "no --database or LEASE_DATABASE is set");
    if (!adoption_look(plan->coordinator, plan->db, false, &adoption, &error))
        return fail_with(step, &error);
    step->state = adoption_is_needed(&adoption) ? STEP_DIFFERS : STEP_IN_PLACE;
    if (step->state == STEP_DIFFERS) {
        adoption_append_cause(&adoption, &step->detail);
        buf_append_text(&step->detail, "; " ADOPTION_CONDITION ", run '" ADOPTION_COMMAND "'");
    }
    return true;
}

const struct step_type step_fences = {"fences", look_at_fences, NULL, NULL};

/* The Kafka ACLs that `leasectl apply` prints; see scripts.h. docs/operating/security.md explains them. */
#include "coordinator/cli/apply/scripts.h"

#include "coordinator/cli/setup/acl_script.h"

#include <string.h>

/* The topics of the file's kinds that a rule is for. */
enum { OF_QUEUES = 1, OF_OTHER_KINDS = 2, OF_ALL = OF_QUEUES | OF_OTHER_KINDS, OF_JOBS = 4 };

static const struct rule {
    const char *party; /* a key of [kafka] */
    const char *operations[4];
    unsigned kinds;
    const char *topics[5];
    const char *group; /* lease-coordinator gets the prefix */
} rules[] = {
    {"application", {"Write"}, OF_ALL | OF_JOBS, {"lease.renewals"}, NULL},
    {"application", {"Read"}, 0, {"lease.grants", "lease.results"}, "lease-worker"},
    {"forwarder", {"Write"}, OF_QUEUES, {NULL}, NULL},
    {"forwarder", {"Read"}, 0, {"lease.results", "lease.dead-letters"}, NULL},
    {"forwarder", {"Describe"}, 0, {NULL}, "lease-coordinator"},
    {"coordinator", {"Read"}, OF_ALL, {NULL}, NULL},
    {"operator", {"Create", "DescribeConfigs", "Write"}, OF_ALL, {NULL}, NULL},
    {"operator", {"Write"}, OF_JOBS, {NULL}, NULL},
    {"operator", {"Read"}, 0, {"lease.results", "lease.state", "lease.grants", "lease.dead-letters"}, NULL},
    {"operator", {"Describe"}, 0, {NULL}, "lease-coordinator"},
};

static void append_resources(const struct plan *plan, const struct rule *rule, struct buf *line) {
    const struct setup_file *file = &plan->file;
    const char *prefix = cli_topic_prefix(plan->cli);
    if ((rule->kinds & OF_JOBS) != 0 && setup_file_has_jobs(file))
        buf_appendf(line, " --topic %ssettlement.events", prefix);
    for (const struct setup_section *one = file->sections; one < file->sections + file->count; one++)
        if (setup_section_is_kind(one) &&
            (rule->kinds & (setup_section_is_queue(one) ? OF_QUEUES : OF_OTHER_KINDS)) != 0)
            buf_appendf(line, " --topic %s%s.events", prefix, one->name);
    for (const char *const *topic = rule->topics; *topic != NULL; topic++)
        buf_appendf(line, " --topic %s%s", prefix, *topic);
    if (rule->group != NULL)
        buf_appendf(line, " --group %s%s", strcmp(rule->group, "lease-worker") == 0 ? "" : prefix, rule->group);
}

void script_append_acls(const struct plan *plan, struct buf *script) {
    static const char *const parties[] = {"application", "forwarder", "coordinator", "operator"};
    struct buf resources = BUF_INIT;
    acl_script_append_head(setup_file_get(&plan->file, "name"), script);
    buf_append_text(script, "# 'leasectl topics --print-acls' prints those of Leasehold itself.\n");
    for (size_t i = 0; i < sizeof parties / sizeof *parties; i++)
        acl_script_append_principal(setup_file_find(&plan->file, SETUP_KAFKA), parties[i], script);
    for (const struct rule *rule = rules; rule < rules + (sizeof rules / sizeof *rules); rule++) {
        buf_reset(&resources);
        append_resources(plan, rule, &resources);
        if (resources.size > 0 && (strcmp(rule->party, "forwarder") != 0 || setup_file_has_outbox(&plan->file)))
            acl_script_append_grant(rule->party, rule->operations, &resources, script);
    }
    buf_release(&resources);
}

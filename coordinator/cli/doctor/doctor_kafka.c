/* What 'leasectl doctor' sees of Kafka, and of the database by what the topics know; see doctor.h. */
#include "common/event.h"
#include "coordinator/startup/admission.h"
#include "coordinator/cli/doctor/doctor.h"
#include "coordinator/cli/setup/topic_list.h"
#include "coordinator/monitor/leaders.h"
#include "coordinator/startup/witness.h"

#include <stdlib.h>
#include <string.h>

enum { REQUEST_MS = 5000 };

static struct needs_client client_of(const struct doctor *doctor) {
    return (struct needs_client){&doctor->kafka, cli_topic_prefix(doctor->cli), doctor->group};
}

static char *name_group(const struct doctor *doctor) {
    struct buf group = BUF_INIT;
    if (doctor->has & DOCTOR_COORDINATOR)
        buf_appendf(&group, "%s%s", doctor->coordinator.topic_prefix, doctor->coordinator.group);
    else
        buf_append_text(&group, cli_group(doctor->cli));
    return buf_take(&group, NULL);
}

void doctor_look_at_brokers(struct doctor *doctor) {
    struct error error;
    struct buf name = BUF_INIT;
    int32_t partitions, copies;
    doctor->group = name_group(doctor);
    topic_full_name(&name, cli_topic_prefix(doctor->cli), TOPIC_RESULTS);
    if (cli_get_kafka(doctor->cli, &doctor->kafka, &error) && kafka_admin_new(&doctor->kafka, &doctor->admin, &error) &&
        kafka_admin_partition_count(doctor->admin, buf_text(&name), REQUEST_MS, &partitions, &copies, &error)) {
        doctor->has |= DOCTOR_BROKERS;
        doctor_say(doctor, DOCTOR_OK, "kafka", NULL, "%s answers", doctor->kafka.brokers);
    } else {
        doctor_say_error(doctor, "kafka", &error);
    }
    buf_release(&name);
}

/* ---- topics ---- */

/* What is wrong with how its records are kept, the worst first; NULL: nothing. */
static const char *trouble_with_copies(const struct topic_seen *seen) {
    if (seen->replicas < 2)
        return "one replica only: a lost disk loses published decisions";
    if (seen->insync_least < 2)
        return "min.insync.replicas 1: losing one broker can lose acknowledged records";
    if (seen->insync_least >= seen->replicas)
        return "min.insync.replicas equal to the replica count: one unavailable broker stops all writes";
    return NULL;
}

static void say_copies(struct doctor *doctor, const struct topic_seen *seen, size_t seen_count) {
    const char *worst = NULL;
    size_t count = 0;
    for (size_t i = 0; i < seen_count; i++) {
        const char *trouble = seen[i].state == TOPIC_MISSING ? NULL : trouble_with_copies(&seen[i]);
        worst = worst != NULL ? worst : trouble;
        count += trouble != NULL;
    }
    if (worst == NULL || doctor_is_throwaway(doctor))
        doctor_say(doctor, DOCTOR_OK, "copies", NULL, worst == NULL ? "the topics tolerate the loss of one broker" : "data loss is allowed (throwaway)");
    else
        doctor_say(doctor, DOCTOR_WARNING, "copies", "three replicas and min.insync.replicas=2 are usual: kafka-reassign-partitions and kafka-configs change them",
                   "%zu topics, the first with %s", count, worst);
}

static size_t say_lacks(struct doctor *doctor, const struct topic_seen *seen, size_t count) {
    size_t said = 0;
    for (int i = 0; i < TOPIC_OPTIONALS; i++) {
        struct buf text = BUF_INIT;
        if (topic_describe_lack(seen, count, i, &text)) {
            doctor_say(doctor, DOCTOR_WARNING, "topics", "set it with kafka-configs, if the host allows that", "%s", buf_text(&text));
            said++;
        }
        buf_release(&text);
    }
    return said;
}

static void say_topics(struct doctor *doctor, const struct topic_seen *seen, size_t count) {
    struct buf missing = BUF_INIT;
    size_t differing = say_lacks(doctor, seen, count), absent = 0;
    for (size_t i = 0; i < count; i++) {
        absent += seen[i].state == TOPIC_MISSING;
        if (seen[i].state == TOPIC_MISSING && i < TOPIC_COUNT) /* the check of the inputs names a user-defined kind's */
            buf_appendf(&missing, "%s%s", missing.size > 0 ? ", " : "", buf_text(&seen[i].name));
        if (seen[i].state != TOPIC_DIFFERS)
            continue;
        differing++;
        doctor_say(doctor, DOCTOR_WARNING, "topics", "kafka-configs changes settings; adding partitions to an input topic halts it until 'leasectl accept'", "%s: %s",
                   buf_text(&seen[i].name), buf_text(&seen[i].differences));
    }
    if (missing.size > 0) {
        doctor_say(doctor, DOCTOR_PROBLEM, "topics", "run 'leasectl topics apply'", "missing: %s", buf_text(&missing));
    } else {
        doctor->has |= DOCTOR_TOPICS;
        if (differing == 0)
            doctor_say(doctor, DOCTOR_OK, "topics", NULL, "%s%zu exist with the expected settings", absent == 0 ? "all " : "", count - absent);
        say_copies(doctor, seen, count);
    }
    buf_release(&missing);
}

void doctor_look_at_topics(struct doctor *doctor) {
    struct topic_list list;
    struct error error;
    topic_list_init(&list, cli_topic_prefix(doctor->cli));
    topic_list_add_built_in(&list);
    if (doctor->has & DOCTOR_SCHEMA)
        topic_list_add_kinds_of(&list, doctor->db, &error); /* a failure is reported by the check of the inputs */
    if (topic_list_look(&list, doctor->admin, &error)) {
        say_topics(doctor, list.seen, list.count);
    } else if (strcmp(error.code, "kafka_not_authorized") == 0) { /* a coordinator need not know; whether it may read and write is asked below */
        doctor->has |= DOCTOR_TOPICS;
        if (doctor_acts_as_coordinator(doctor))
            doctor_say(doctor, DOCTOR_WARNING, "topics", "run doctor as a principal that has DescribeConfigs on the topics", "cannot read their settings: %s", error.message);
        else
            doctor_say_error(doctor, "topics", &error);
    } else {
        doctor_say_error(doctor, "topics", &error);
    }
    topic_list_release(&list);
}

void doctor_look_at_leaders(struct doctor *doctor) {
    struct event_kind kinds[NEEDS_KINDS_MAX];
    struct leaderless found = {0};
    struct buf text = BUF_INIT;
    struct error error;
    size_t count = 0;
    if (!needs_read_kinds(doctor->db, kinds, &count, &error))
        return; /* reported by the check of the inputs */
    if (!leaders_find_missing(doctor->admin, cli_topic_prefix(doctor->cli), kinds, count, &found, &error)) {
        doctor_say_error(doctor, "leaders", &error);
    } else if (!leaders_stop_all(&found)) {
        doctor_say(doctor, DOCTOR_OK, "leaders", NULL, "every partition has a leader");
    } else if (found.topic_count == found.count) { /* The check of the topics has found none missing, so an ACL hides these. */
        doctor_say(doctor, DOCTOR_OK, "leaders", NULL, "every partition that this principal may see has a leader");
    } else {
        leaders_describe(&found, &text);
        doctor_say(doctor, DOCTOR_PROBLEM, "leaders", "restart a broker that holds an in-sync replica", "%s", buf_text(&text));
    }
    buf_release(&text);
    leaders_release(&found);
    for (size_t i = 0; i < count; i++)
        free((void *)(uintptr_t)kinds[i].name);
}

/* ---- rights ---- */

void doctor_look_at_outputs(struct doctor *doctor) {
    const struct needs_client client = client_of(doctor);
    struct error error;
    if (!needs_outputs(&client, &error)) {
        doctor_say_error(doctor, "outputs", &error);
        return;
    }
    doctor->has |= DOCTOR_OUTPUTS;
    doctor_say(doctor, DOCTOR_OK, "outputs", NULL, "readable and writable");
}

/* <kind>.events of every kind that the database has, and the renewals. */
static bool may_read_inputs(struct doctor *doctor, size_t *ret_count, struct error *error) {
    const struct needs_client client = client_of(doctor);
    struct event_kind kinds[NEEDS_KINDS_MAX];
    char *names[NEEDS_KINDS_MAX + 1];
    struct buf renewals = BUF_INIT;
    size_t count = 0;
    if (!needs_read_kinds(doctor->db, kinds, &count, error))
        return false;
    for (size_t i = 0; i < count; i++) {
        names[i] = needs_input_of(client.topic_prefix, kinds[i].name);
        free((void *)(uintptr_t)kinds[i].name);
    }
    topic_full_name(&renewals, client.topic_prefix, TOPIC_RENEWALS);
    names[count++] = buf_take(&renewals, NULL);
    bool is_ok = needs_inputs(&client, (const char *const *)names, count, error);
    for (size_t i = 0; i < count; i++)
        free(names[i]);
    *ret_count = count;
    return is_ok;
}

void doctor_look_at_inputs(struct doctor *doctor) {
    struct error error;
    size_t count = 0;
    if (may_read_inputs(doctor, &count, &error))
        doctor_say(doctor, DOCTOR_OK, "inputs", NULL, "all %zu are readable", count);
    else
        doctor_say_error(doctor, "inputs", &error);
}

void doctor_look_at_group(struct doctor *doctor) {
    struct error error;
    int32_t members = 0;
    if (!kafka_admin_member_count(doctor->admin, doctor->group, REQUEST_MS, &members, &error))
        doctor_say_error(doctor, "group", &error);
    else if (members == 0)
        doctor_say(doctor, DOCTOR_OK, "group", NULL, "group %s is empty: no coordinator is running", doctor->group);
    else
        doctor_say(doctor, DOCTOR_OK, "group", NULL, "%s has %d active members", doctor->group, members);
}

/* ---- the database against what the topics know ---- */

static void judge(struct doctor *doctor, const struct admission_verdict *verdict) {
    if (verdict->is_jump_needed)
        doctor_say(doctor, DOCTOR_WARNING, "witness",
                   "after a failover or restore, the first coordinator raises the fences above all published ones. Otherwise check that this is the right server",
                   "server %s on timeline %d is not the one that these tables were written on", verdict->system_identifier, verdict->timeline);
    else
        doctor_say(doctor, DOCTOR_OK, "witness", NULL, "the topics have decision %lld and fence %lld, the database %lld and %lld", (long long)verdict->topic_number,
                   (long long)verdict->topic_fence, (long long)verdict->journal_number, (long long)verdict->fence_high);
}

void doctor_look_at_witness(struct doctor *doctor) {
    const struct admission_options options = {
        .kafka = &doctor->kafka,
        .topic_prefix = cli_topic_prefix(doctor->cli),
        .group = doctor->group,
        .instance = "leasectl",
        .is_throwaway = doctor_is_throwaway(doctor),
        .is_storage_durable = doctor->cli->options.durable_storage,
        .read_witness = witness_read,
    };
    struct admission *admission = admission_new(&options);
    struct admission_verdict verdict;
    struct error error;
    if (admission_look(admission, doctor->db, 0, &verdict, &error))
        judge(doctor, &verdict);
    /* Unmet server conditions were already reported, one by one. */
    else if (doctor->counts[DOCTOR_PROBLEM] == 0 || (strcmp(error.code, "LE008") != 0 && strcmp(error.code, "LE009") != 0))
        doctor_say_error(doctor, "witness", &error);
    admission_free(admission);
}

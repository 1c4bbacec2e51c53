/* What 'leasectl doctor' sees of lease.state; see doctor.h. It reads the topic, so it needs no running coordinator. */
#include "coordinator/cli/doctor/doctor.h"
#include "coordinator/startup/state_topic.h"

enum { REQUEST_MS = 5000 };

static const char gates_advice[] = "a running coordinator rebuilds it. Until then, topic gates admit nothing";

static bool has_empty_partition(const struct state_topic *found, const struct output_topic *topic) {
    for (int32_t i = 0; i < topic->count; i++)
        if (found->ends[i] == 0)
            return true;
    return false;
}

static void judge(struct doctor *doctor, const struct state_topic *found, const struct output_topic *topic,
                  bool is_in_use) {
    if (is_in_use && (found->is_anchored ? !found->has_firsts : has_empty_partition(found, topic)))
        doctor_say(doctor, DOCTOR_PROBLEM, "state", gates_advice, "%s has lost records", topic->name);
    else if (found->rebuild == 0)
        doctor_say(doctor, DOCTOR_OK, "state", NULL, "the next coordinator writes all leases to %s", topic->name);
    else if (found->is_complete)
        doctor_say(doctor, DOCTOR_OK, "state", NULL, "%s is complete", topic->name);
    else
        doctor_say(doctor, found->is_loss ? DOCTOR_PROBLEM : DOCTOR_WARNING, "state",
                   found->is_loss ? gates_advice : "a running coordinator completes it",
                   "%s is being rebuilt, with %lld leases so far", topic->name, (long long)found->restated);
}

void doctor_look_at_state(struct doctor *doctor) {
    const struct kafka_reader_options options = {.settings = &doctor->kafka, .group = doctor->group};
    struct kafka_reader *reader = NULL;
    struct outputs outputs = {0};
    struct state_topic found = {0};
    struct error error;
    bool is_in_use = false;
    if (state_topic_is_in_use(doctor->db, &is_in_use, &error) && kafka_reader_new(&options, &reader, &error) &&
        outputs_init(&outputs, cli_topic_prefix(doctor->cli), reader, REQUEST_MS, &error) &&
        state_topic_look(doctor->db, reader, outputs_topic(&outputs, TOPIC_STATE), REQUEST_MS, &found, &error))
        judge(doctor, &found, outputs_topic(&outputs, TOPIC_STATE), is_in_use);
    else
        doctor_say_error(doctor, "state", &error);
    state_topic_release(&found);
    outputs_release(&outputs);
    kafka_reader_free(reader);
}

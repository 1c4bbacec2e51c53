/* leasectl topics: the one table of topics (common/topics.h) against what the broker has. */
#include "common/clock.h"
#include "common/kafka_admin.h"
#include "common/kafka_reader.h"
#include "common/lease.h"
#include "common/topics.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/kind_topic.h"
#include "coordinator/cli/topic_seen.h"

#include <string.h>

/* One request to the broker. TOPICS_MAX: the table's, and that of --kind. */
enum { REQUEST_MS = 5000, CREATE_MS = 30000, SERVED_RETRY_MS = 20, TOPICS_MAX = TOPIC_COUNT + 1 };

static const struct argument_option options[] = {
    {"apply", 0, NULL, "the same as 'topics apply'"},
    {"kind", 0, "KIND", "include the topic of a kind that you added"},
    {"replicas", 0, "N", "replication factor of new topics (default: the broker's own default)"},
    {"wait", 'w', "SECONDS", "how long to wait for the broker"},
    {0},
};

static const struct output_column columns[] = {
    {"topic", "TOPIC", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"state", "STATE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"partitions", "PARTITIONS", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"replicas", "REPLICAS", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"cleanup_policy", "CLEANUP", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"key", "KEY", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"contents", "CONTENTS", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"differences", "DIFFERS", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

struct topics {
    struct cli *cli;
    struct kafka_admin *admin;
    struct topic_seen seen[TOPICS_MAX];
    size_t count;
    struct buf kind_name; /* of --kind's topic, and the topic */
    struct topic of_kind;
    bool applies;
    bool omits_optional; /* the broker refused the full settings */
    int64_t replicas; /* 0: the broker's default */
    int64_t wait_ms;
};

/* ---- looking ---- */

static bool look_at_all(struct topics *topics, struct error *error) {
    for (size_t i = 0; i < topics->count; i++)
        if (!topic_look(topics->admin, &topics->seen[i], error))
            return false;
    return true;
}

/* The first look may find the broker not there yet; the one after creating, a broker that is behind. */
static bool look_within(struct topics *topics, int64_t wait_ms, struct error *error) {
    int64_t until_us = clock_monotonic_us() + wait_ms * 1000;
    bool has_said = false;
    while (!look_at_all(topics, error)) {
        if (error->kind != ERROR_RETRY || clock_monotonic_us() >= until_us)
            return false;
        if (!has_said)
            cli_note(topics->cli, "waiting for Kafka");
        has_said = true;
        cli_pause_ms(CLI_RETRY_MS);
    }
    return true;
}

/* ---- creating ---- */

static size_t count_state(const struct topics *topics, enum topic_state state) {
    size_t count = 0;
    for (size_t i = 0; i < topics->count; i++)
        count += topics->seen[i].state == state;
    return count;
}

static size_t spec_of(const struct topics *topics, const struct topic_seen *seen, struct kafka_topic_config *configs,
                      struct kafka_topic_spec *ret_spec) {
    size_t count = 0;
    for (size_t i = 0; i < TOPIC_CONFIGS_MAX && seen->topic->configs[i].name != NULL; i++)
        if (!topics->omits_optional || !topic_config_is_optional(seen->topic->configs[i].name))
            configs[count++] = (struct kafka_topic_config){seen->topic->configs[i].name, seen->topic->configs[i].value};
    *ret_spec = (struct kafka_topic_spec){buf_text(&seen->name), seen->topic->partitions, (int32_t)topics->replicas,
                                          configs, count};
    return count;
}

/* A broker that just heard of a partition says "not leader" for a moment, though the metadata already names it, and another one has
 * not heard of it yet: who is told that topics are ready must be able to use them. */
static bool await_partition(struct kafka_reader *reader, const char *topic, int32_t partition, int64_t until_us,
                            struct error *error) {
    int64_t low = 0, high = 0;
    while (!kafka_reader_watermarks(reader, topic, partition, REQUEST_MS, &low, &high, error)) {
        bool may_pass = error->kind == ERROR_RETRY || strcmp(error->code, "kafka_unknown_topic") == 0;
        if (!may_pass || clock_monotonic_us() >= until_us)
            return error_prefix(error, "%s/%d was created but is not available yet", topic, partition);
        cli_pause_ms(SERVED_RETRY_MS);
    }
    return true;
}

static bool await_created(struct topics *topics, struct error *error) {
    struct kafka_settings settings;
    struct kafka_reader *reader = NULL;
    const struct kafka_reader_options reader_options = {.settings = &settings, .group = cli_group(topics->cli)};
    int64_t until_us = clock_monotonic_us() + CREATE_MS * INT64_C(1000);
    bool is_ok = cli_get_kafka(topics->cli, &settings, error) && kafka_reader_new(&reader_options, &reader, error);
    for (size_t i = 0; i < topics->count && is_ok; i++)
        for (int32_t partition = 0; partition < topics->seen[i].topic->partitions && is_ok; partition++)
            if (topics->seen[i].state == TOPIC_CREATED)
                is_ok = await_partition(reader, buf_text(&topics->seen[i].name), partition, until_us, error);
    kafka_reader_free(reader);
    return is_ok;
}

static bool ask_for_missing(struct topics *topics, struct error *error) {
    struct kafka_topic_config configs[TOPICS_MAX][TOPIC_CONFIGS_MAX];
    struct kafka_topic_spec specs[TOPICS_MAX];
    struct kafka_create_result results[TOPICS_MAX];
    struct topic_seen *missing[TOPICS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < topics->count; i++) {
        if (topics->seen[i].state != TOPIC_MISSING)
            continue;
        spec_of(topics, &topics->seen[i], configs[count], &specs[count]);
        missing[count++] = &topics->seen[i];
    }
    if (count == 0)
        return true;
    if (!kafka_admin_create_topics(topics->admin, specs, count, CREATE_MS, results, error))
        return false;
    bool is_ok = true;
    for (size_t i = 0; i < count; i++) {
        if (results[i].created != KAFKA_NOT_CREATED) {
            missing[i]->state = results[i].created == KAFKA_CREATED ? TOPIC_CREATED : TOPIC_IS_THERE;
        } else if (is_ok) {
            *error = results[i].error;
            is_ok = false;
        }
    }
    return is_ok;
}

/* Whoever waits for a broker meets it when it has just come up, and is slow: what fails for a passing reason is asked for again. What was made
 * all the same is there then. */
static bool create_missing(struct topics *topics, int64_t until_us, struct error *error) {
    while (!ask_for_missing(topics, error)) {
        if (!topics->omits_optional && strcmp(error->code, "kafka_topic_settings") == 0) {
            cli_note(topics->cli, "trying again without compression.type: %s", error->message);
            topics->omits_optional = true;
            continue;
        }
        if (error->kind != ERROR_RETRY || clock_monotonic_us() >= until_us)
            return false;
        cli_note(topics->cli, "trying again: %s", error->message);
        cli_pause_ms(CLI_RETRY_MS);
    }
    return count_state(topics, TOPIC_CREATED) == 0 || (await_created(topics, error) && look_within(topics, CREATE_MS, error));
}

/* ---- showing ---- */

static void show(struct topics *topics) {
    struct cli *cli = topics->cli;
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < topics->count; i++) {
        const struct topic_seen *seen = &topics->seen[i];
        char partitions[16], replicas[16];
        bool is_missing = seen->state == TOPIC_MISSING;
        snprintf(partitions, sizeof partitions, "%d", is_missing ? seen->topic->partitions : seen->partitions);
        snprintf(replicas, sizeof replicas, "%d", seen->replicas);
        output_row(&output, (const char *const[]){buf_text(&seen->name), topic_state_name(seen->state), partitions,
                                                  is_missing ? NULL : replicas,
                                                  topic_config_get(seen->topic, "cleanup.policy"), seen->topic->key,
                                                  seen->topic->contents,
                                                  seen->differences.size > 0 ? buf_text(&seen->differences) : NULL});
    }
    output_end(&output);
}

static enum cli_exit conclude(struct topics *topics) {
    size_t missing = count_state(topics, TOPIC_MISSING), differing = count_state(topics, TOPIC_DIFFERS);
    if (missing > 0)
        cli_note(topics->cli, "%zu of %zu topics are missing; 'leasectl topics apply' creates them", missing, topics->count);
    if (differing > 0)
        cli_note(topics->cli, "%zu of %zu topics differ, and leasectl does not alter existing topics: change settings with kafka-configs. "
                              "After adding partitions to an input topic, run 'leasectl accept'", differing, topics->count);
    /* A setting that somebody chose is no failure of applying; a missing topic is. */
    return missing > 0 || (differing > 0 && !topics->applies) ? CLI_NO : CLI_YES;
}

static bool plan_or_apply(struct topics *topics, struct error *error) {
    struct kafka_settings settings;
    int64_t until_us = clock_monotonic_us() + topics->wait_ms * 1000;
    return cli_get_kafka(topics->cli, &settings, error) && kafka_admin_new(&settings, &topics->admin, error) &&
           look_within(topics, topics->wait_ms, error) && (!topics->applies || create_missing(topics, until_us, error));
}

static enum cli_exit run_with(struct topics *topics) {
    struct error error;
    if (!plan_or_apply(topics, &error))
        return cli_fail_with(topics->cli, &error);
    show(topics);
    return conclude(topics);
}

static void add_topic(struct topics *topics, const struct topic *topic) {
    topic_seen_init(&topics->seen[topics->count++], topic, cli_topic_prefix(topics->cli));
}

/* A kind that the table has is listed anyway. */
static bool add_kind(struct topics *topics, const char *kind, struct error *error) {
    enum topic_id id;
    if (!lease_kind_is_well_formed(kind, strlen(kind)))
        return error_set(error, ERROR_REJECT, "usage", "invalid --kind '%.40s': use " KIND_NAME_RULE, kind);
    buf_appendf(&topics->kind_name, "%s.events", kind);
    if (topic_find("", buf_text(&topics->kind_name), &id))
        return true;
    topics->of_kind = topic_of_kind(buf_text(&topics->kind_name));
    add_topic(topics, &topics->of_kind);
    return true;
}

static bool read_arguments(struct topics *topics, struct error *error) {
    static const char *const actions[] = {"plan", "apply", NULL};
    const struct arguments *arguments = &topics->cli->arguments;
    const char *kind = arguments_text(arguments, "kind"), *action = NULL;
    if (!arguments_action(arguments, actions, "plan", &action, error))
        return false;
    topics->applies = strcmp(action, "apply") == 0;
    return arguments_duration_ms(arguments, "wait", &topics->wait_ms, error) &&
           arguments_number(arguments, "replicas", 1, REPLICAS_MAX, &topics->replicas, error) &&
           (kind == NULL || add_kind(topics, kind, error));
}

static void release(struct topics *topics) {
    for (size_t i = 0; i < topics->count; i++)
        topic_seen_release(&topics->seen[i]);
    buf_release(&topics->kind_name);
    kafka_admin_free(topics->admin);
}

bool kind_topic_create(struct cli *cli, const char *kind, int64_t replicas, struct error *error) {
    struct topics topics = {.cli = cli, .applies = true, .replicas = replicas, .wait_ms = REQUEST_MS};
    bool is_ok = add_kind(&topics, kind, error) && plan_or_apply(&topics, error);
    if (is_ok && count_state(&topics, TOPIC_DIFFERS) > 0)
        cli_note(cli, "topic %s has other settings: %s", buf_text(&topics.seen[0].name), buf_text(&topics.seen[0].differences));
    release(&topics);
    return is_ok;
}

static enum cli_exit run(struct cli *cli) {
    struct topics topics = {.cli = cli};
    struct error error;
    for (unsigned id = 0; id < TOPIC_COUNT; id++)
        add_topic(&topics, topic_get((enum topic_id)id));
    enum cli_exit code = read_arguments(&topics, &error) ? run_with(&topics) : cli_fail_usage(cli, &error);
    release(&topics);
    return code;
}

const struct cli_command command_topics = {
    .name = "topics",
    .usage = "[plan|apply] [--replicas N] [--kind KIND] [--wait SECONDS]",
    .summary = "check the required topics and create missing ones",
    .help =
        "plan, the default action, compares the required topics and settings with the broker's. apply creates\n"
        "missing topics and waits until every partition is available. It never changes an existing topic, and\n"
        "is safe to repeat. --topic-prefix applies to every name.\n"
        "\n"
        "Needs the ACLs Describe and DescribeConfigs on the topics; apply also needs Create. Exit code 1 if a\n"
        "topic is missing or, with plan, a setting differs.\n",
    .examples =
        "$ leasectl topics plan --brokers kafka:9092\n"
        "  lists existing, missing and differing topics\n"
        "$ leasectl topics apply --replicas 3 --wait 60\n"
        "  waits for the broker, then creates what is missing with three replicas\n"
        "$ leasectl topics apply --kind price-list\n"
        "  creates price-list.events too, for a kind that was added in SQL\n",
    .options = options,
    .words_most = 1,
    .run = run,
};

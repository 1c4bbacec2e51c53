/* leasectl topics: the one table of topics (common/topics.h) against what the broker has. */
#include "common/clock.h"
#include "common/kafka_admin.h"
#include "common/kafka_reader.h"
#include "common/lease.h"
#include "common/topics.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/setup/acl_script.h"
#include "coordinator/cli/setup/kind_topic.h"
#include "coordinator/cli/setup/topic_list.h"
#include "coordinator/startup/state_topic.h"

#include <stdlib.h>
#include <string.h>

/* One request to the broker. */
enum { REQUEST_MS = 5000, CREATE_MS = 30000, CREATE_EACH_MS = 1000, SERVED_RETRY_MS = 20 };

static const struct argument_option options[] = {
    {"apply", 0, NULL, "the same as 'topics apply'"},
    {"kind", 0, "KIND", "include the topic of this kind, also without a database"},
    {"print-acls", 0, "[GROUP]", "only print a script that grants the coordinators' Kafka ACLs; GROUP is their setting `group`"},
    {"replicas", 0, "N", "replication factor of new topics (default: that of lease.results if above 1, else the broker's)"},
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
    struct topic_list list;
    bool applies;
    int64_t replicas; /* 0: the broker's default */
    int64_t wait_ms;
    bool has_published; /* as far as the database can be read */
};

/* ---- looking ---- */

/* The first look may find the broker not there yet; the one after creating, a broker that is behind. */
static bool look_within(struct topics *topics, int64_t wait_ms, struct error *error) {
    int64_t until_us = clock_monotonic_us() + wait_ms * 1000;
    bool has_said = false;
    while (!topic_list_look(&topics->list, topics->admin, error)) {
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
    for (size_t i = 0; i < topics->list.count; i++)
        count += topics->list.seen[i].state == state;
    return count;
}

static size_t spec_of(const struct topics *topics, const struct topic_seen *seen, struct kafka_topic_config *configs,
                      struct kafka_topic_spec *ret_spec) {
    size_t count = 0;
    unsigned optional = 0;
    for (size_t i = 0; i < TOPIC_CONFIGS_MAX && seen->topic->configs[i].name != NULL; i++)
        if (topic_optional_index(seen->topic->configs[i].name) < 0 || !(seen->omitted & (1U << optional++)))
            configs[count++] = (struct kafka_topic_config){seen->topic->configs[i].name, seen->topic->configs[i].value};
    *ret_spec = (struct kafka_topic_spec){buf_text(&seen->name), seen->partitions_to_create, (int32_t)topics->replicas,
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
        /* librdkafka remembers that a topic was unknown, and only a request for its leaders asks the broker again. */
        int32_t *leaders = NULL, count = 0;
        if (kafka_reader_leaders(reader, topic, REQUEST_MS, &leaders, &count, error))
            free(leaders);
    }
    return true;
}

/* A step has its own time, even when --wait is used up. */
static int64_t time_for_step(int64_t until_us, int64_t least_ms) {
    int64_t left_ms = (until_us - clock_monotonic_us()) / 1000;
    return left_ms > least_ms ? left_ms : least_ms;
}

static bool await_created(struct topics *topics, int64_t wait_ms, struct error *error) {
    struct kafka_settings settings;
    struct kafka_reader *reader = NULL;
    const struct kafka_reader_options reader_options = {.settings = &settings, .group = cli_group(topics->cli)};
    int64_t until_us = clock_monotonic_us() + wait_ms * 1000;
    bool is_ok = cli_get_kafka(topics->cli, &settings, error) && kafka_reader_new(&reader_options, &reader, error);
    for (size_t i = 0; i < topics->list.count && is_ok; i++)
        for (int32_t partition = 0; partition < topics->list.seen[i].partitions_to_create && is_ok; partition++)
            if (topics->list.seen[i].state == TOPIC_CREATED)
                is_ok = await_partition(reader, buf_text(&topics->list.seen[i].name), partition, until_us, error);
    kafka_reader_free(reader);
    return is_ok;
}

/* A refusal need not name the setting, so a topic goes through the subsets of its optional ones. With two of them, counting up
 * omits each alone before both. False when nothing is left to omit. */
static bool omit_other_settings(struct topic_seen *seen) {
    unsigned optional = 0;
    for (int i = 0; i < TOPIC_OPTIONALS; i++)
        optional += topic_config_get(seen->topic, topic_optionals[i].name) != NULL;
    return ++seen->omitted < 1U << optional;
}

/* A topic whose optional settings were refused stays missing, without an error, for the next request. */
static bool ask_for_missing(struct topics *topics, struct error *error) {
    struct kafka_topic_config configs[TOPIC_LIST_MAX][TOPIC_CONFIGS_MAX];
    struct kafka_topic_spec specs[TOPIC_LIST_MAX];
    struct kafka_create_result results[TOPIC_LIST_MAX];
    struct topic_seen *missing[TOPIC_LIST_MAX];
    size_t count = 0;
    for (size_t i = 0; i < topics->list.count; i++) {
        if (topics->list.seen[i].state != TOPIC_MISSING)
            continue;
        spec_of(topics, &topics->list.seen[i], configs[count], &specs[count]);
        missing[count++] = &topics->list.seen[i];
    }
    if (count == 0)
        return true;
    if (!kafka_admin_create_topics(topics->admin, specs, count, CREATE_MS, results, error))
        return false;
    bool is_ok = true;
    for (size_t i = 0; i < count; i++) {
        if (results[i].created != KAFKA_NOT_CREATED) {
            missing[i]->state = results[i].created == KAFKA_CREATED ? TOPIC_CREATED : TOPIC_IS_THERE;
        } else if (is_ok && (strcmp(results[i].error.code, "kafka_topic_settings") != 0 || !omit_other_settings(missing[i]))) {
            *error = results[i].error;
            is_ok = false;
        }
    }
    return is_ok;
}

/* Kafka's own default is one replica, so a kind's commands could be less safe than the topics that an operator has made with --replicas. */
static bool inherit_replicas(struct topics *topics, struct error *error) {
    struct topic_seen results;
    topic_seen_init(&results, topic_get(TOPIC_RESULTS), topics->list.prefix);
    bool is_ok = kafka_admin_partition_count(topics->admin, buf_text(&results.name), REQUEST_MS, &results.partitions, &results.replicas, error);
    if (is_ok && results.replicas > 1)
        topics->replicas = results.replicas;
    if (!is_ok && error->kind != ERROR_RETRY)
        cli_note(topics->cli, "warning: new topics get the broker's default number of replicas, which may be 1: %s", error->message);
    topic_seen_release(&results);
    return is_ok || error->kind != ERROR_RETRY;
}

/* Whoever waits for a broker meets it when it has just come up, and is slow: what fails for a passing reason is asked for again. What was made
 * all the same is there then. */
static bool create_missing(struct topics *topics, int64_t until_us, struct error *error) {
    while (count_state(topics, TOPIC_MISSING) > 0) {
        if ((topics->replicas > 0 || inherit_replicas(topics, error)) && ask_for_missing(topics, error))
            continue;
        if (error->kind != ERROR_RETRY || clock_monotonic_us() >= until_us)
            return false;
        cli_note(topics->cli, "trying again: %s", error->message);
        cli_pause_ms(CLI_RETRY_MS);
    }
    int64_t created = (int64_t)count_state(topics, TOPIC_CREATED);
    return created == 0 || (await_created(topics, time_for_step(until_us, CREATE_MS + CREATE_EACH_MS * created), error) &&
                            look_within(topics, time_for_step(until_us, CREATE_MS), error));
}

/* The one change to an existing topic: some hosts enable unclean elections by default, and nobody chose that for this topic. */
static void disable_unclean_elections(struct topics *topics) {
    static const struct kafka_topic_config config = {TOPIC_UNCLEAN_ELECTION, "false"};
    for (size_t i = 0; i < topics->list.count; i++) {
        struct topic_seen *seen = &topics->list.seen[i];
        struct error error;
        if (!seen->inherits_unclean_election || seen->state == TOPIC_CREATED)
            continue;
        if (!kafka_admin_set_config(topics->admin, buf_text(&seen->name), &config, CREATE_MS, &error)) {
            cli_note(topics->cli, "cannot set %s=false: %s", config.key, error.message);
            return;
        }
        seen->lacks[topic_optional_index(config.key)] = false;
        cli_note(topics->cli, "set %s=false on %s", config.key, buf_text(&seen->name));
    }
}

/* ---- showing ---- */

static void warn_of_lacks(struct topics *topics) {
    for (int i = 0; i < TOPIC_OPTIONALS; i++) {
        struct buf text = BUF_INIT;
        if (topic_describe_lack(topics->list.seen, topics->list.count, i, &text))
            cli_note(topics->cli, "warning: %s", buf_text(&text));
        buf_release(&text);
    }
}

static void show(struct topics *topics) {
    struct cli *cli = topics->cli;
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof columns[0]);
    for (size_t i = 0; i < topics->list.count; i++) {
        const struct topic_seen *seen = &topics->list.seen[i];
        char partitions[16], replicas[16];
        bool is_missing = seen->state == TOPIC_MISSING;
        snprintf(partitions, sizeof partitions, "%d", is_missing ? seen->partitions_to_create : seen->partitions);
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
        cli_note(topics->cli, "%zu of %zu topics are missing; 'leasectl topics apply' creates them", missing, topics->list.count);
    if (differing > 0)
        cli_note(topics->cli, "%zu of %zu topics differ, and leasectl does not alter them: change settings with kafka-configs. "
                              "After adding partitions to an input topic, run 'leasectl accept'", differing, topics->list.count);
    /* A setting that somebody chose is no failure of applying; a missing topic is. */
    return missing > 0 || (differing > 0 && !topics->applies) ? CLI_NO : CLI_YES;
}

static bool plan_or_apply(struct topics *topics, struct error *error) {
    struct kafka_settings settings;
    int64_t until_us = clock_monotonic_us() + topics->wait_ms * 1000;
    if (!cli_get_kafka(topics->cli, &settings, error) || !kafka_admin_new_patient(&settings, &topics->admin, error) ||
        !look_within(topics, topics->wait_ms, error) || (topics->applies && !create_missing(topics, until_us, error)))
        return false;
    if (topics->applies)
        disable_unclean_elections(topics);
    warn_of_lacks(topics);
    return true;
}

static bool add_kind(struct topics *topics, const char *kind, struct error *error) {
    if (!lease_kind_is_well_formed(kind, strlen(kind)))
        return error_set(error, ERROR_REJECT, "usage", "invalid --kind '%.40s': use " KIND_NAME_RULE, kind);
    topic_list_add_kind(&topics->list, kind);
    return true;
}

/* Workers and clients that keep running compute the partition of their answers from the number that they saw at startup. With another
 * number they would miss their grants, and each expiry would cost an item an attempt. */
static bool keep_partitions(struct topic_seen *seen, struct db *db, struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_text(&params, buf_text(&seen->name));
    bool is_ok = db_query(db, NULL, "SELECT partitions FROM lease.output_topics WHERE topic = $1", &params, &rows, error);
    if (is_ok && db_rows(rows) > 0)
        seen->partitions_to_create = db_int4(rows, 0, 0);
    db_result_free(rows);
    db_params_release(&params);
    return is_ok;
}

/* Topics can be created before the database exists, or where there is no access to it. */
static void list_kinds_of_database(struct topics *topics) {
    struct db *db = NULL;
    struct error error;
    if (topics->cli->options.database == NULL)
        return;
    bool is_read = cli_connect(topics->cli, 0, REQUEST_MS, &db, &error) && topic_list_add_kinds_of(&topics->list, db, &error);
    if (!is_read && strcmp(error.code, "42P01") != 0) /* not migrated, so it has no kinds */
        cli_note(topics->cli, "user-defined kinds are left out, because the database cannot be read: %s", error.message);
    if (is_read && !(state_topic_is_in_use(db, &topics->has_published, &error) && keep_partitions(&topics->list.seen[TOPIC_RESULTS], db, &error) &&
                     keep_partitions(&topics->list.seen[TOPIC_GRANTS], db, &error)))
        cli_note(topics->cli, "cannot tell what was published to earlier topics: %s", error.message);
    db_free(db);
}

static void warn_of_loss(struct topics *topics) {
    if (topics->has_published && topics->list.seen[TOPIC_STATE].state == TOPIC_CREATED)
        cli_note(topics->cli, "warning: lease.state is new, but the database has published decisions before. A coordinator rebuilds it. "
                              "'leasectl accept --all --plan' lists the halted input topics. "
                              "Results that consumers had not read are lost with lease.results: docs/operating/new-kafka.md says how to get them");
}

static enum cli_exit print_acls(const struct topics *topics) {
    const char *group = arguments_text(&topics->cli->arguments, "print-acls");
    struct buf script = BUF_INIT;
    acl_script_append_own(&topics->list, group != NULL ? group : "lease-coordinator", &script);
    fputs(buf_text(&script), topics->cli->out);
    buf_release(&script);
    return CLI_YES;
}

static enum cli_exit run_with(struct topics *topics) {
    struct error error;
    list_kinds_of_database(topics);
    if (arguments_has(&topics->cli->arguments, "print-acls"))
        return print_acls(topics);
    if (!plan_or_apply(topics, &error))
        return cli_fail_with(topics->cli, &error);
    show(topics);
    warn_of_loss(topics);
    return conclude(topics);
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
    topic_list_release(&topics->list);
    kafka_admin_free(topics->admin);
}

bool kind_topic_create(struct cli *cli, const char *kind, int64_t replicas, struct error *error) {
    struct topics topics = {.cli = cli, .applies = true, .replicas = replicas, .wait_ms = REQUEST_MS};
    topic_list_init(&topics.list, cli_topic_prefix(cli));
    bool is_ok = add_kind(&topics, kind, error) && plan_or_apply(&topics, error);
    if (is_ok && count_state(&topics, TOPIC_DIFFERS) > 0)
        cli_note(cli, "topic %s has other settings: %s", buf_text(&topics.list.seen[0].name), buf_text(&topics.list.seen[0].differences));
    release(&topics);
    return is_ok;
}

static enum cli_exit run(struct cli *cli) {
    struct topics topics = {.cli = cli};
    struct error error;
    topic_list_init(&topics.list, cli_topic_prefix(cli));
    topic_list_add_built_in(&topics.list);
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
        "missing topics and waits until every partition is available. It is safe to repeat. Both include the\n"
        "kinds that you added, if a database is configured. --topic-prefix applies to every name.\n"
        "\n"
        "apply omits optional settings that the broker refuses, and both actions warn of what is lost. apply changes\n"
        "an existing topic only to turn off unclean leader election that it inherits from the broker.\n"
        "\n"
        "Needs the ACLs Describe and DescribeConfigs on the topics; apply also needs Create, and AlterConfigs for\n"
        "that change. Exit code 1 if a topic is missing or, with plan, a required setting differs.\n",
    .examples =
        "$ leasectl topics plan --brokers kafka:9092\n"
        "  lists existing, missing and differing topics\n"
        "$ leasectl topics apply --replicas 3 --wait 60\n"
        "  waits for the broker, then creates what is missing with three replicas\n"
        "$ leasectl topics apply --kind price-list\n"
        "  creates price-list.events too, for a kind that is not in the database yet\n",
    .options = options,
    .words_most = 1,
    .run = run,
};

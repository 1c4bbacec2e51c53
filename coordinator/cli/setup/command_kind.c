/* leasectl kind: adds, lists and changes rows of lease.kind. Coordinators notice new rows by themselves. */
#include "common/lease.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/cli/setup/kind_settings.h"
#include "coordinator/cli/setup/kind_topic.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/startup/needs.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { OPTIONS_ONLY_OF_ADD = 2 }; /* they come first */
static const struct argument_option options[] = {
    {"mode", 0, "MODE", "pool (items that workers claim) or run (leases started by name)"},
    {"replicas", 0, "N", "replication factor of the topic (default: as for 'leasectl topics')"},
    {"summary", 0, "TEXT", "a description"},
    {"ttl", 0, "DURATION", "TTL of a grant that names none (initially 30s)"},
    {"ttl-max", 0, "DURATION", "the longest TTL allowed, up to 1d (initially 1h)"},
    {"keep", 0, "DURATION", "retention of ended leases (initially 30d)"},
    {"overdue-after", 0, "DURATION", "report work that is held for longer; 0 for never (initially 12h)"},
    {"max-held", 0, "N", "the most items or runs held at once; 0 for no cap (initially)"},
    {"rerun", 0, "[false]", "pool: a request with `again` for an item in progress runs it once more"},
    {"attempts", 0, "N", "pool: attempts before an item is dead (initially 5)"},
    {"backoff", 0, "DURATION", "pool: the first retry delay, which then doubles (initially 1s)"},
    {"backoff-max", 0, "DURATION", "pool: the longest retry delay, up to 1d (initially 5m)"},
    {"rate", 0, "N[/min]", "pool: the most items granted in any second, or minute; 0 for no limit (initially)"},
    {"budget", 0, "N", "pool: more new items in an interval pause the kind; 0 for no limit (initially)"},
    {"budget-interval", 0, "DURATION", "pool: that interval, from 1s to 30d (initially 1h)"},
    {"brake-after", 0, "N",
     "pool: failures in a row that slow the kind down; 0 for never (initially 10 with bundles, else 0)"},
    {"bundle", 0, "N", "pool: the most items under one lease, up to 1000; cannot be turned off"},
    {"covers", 0, "TYPE", "pool: a held item covers TYPE/ITEM; '' for nothing"},
    {"outbox-of", 0, "NAME", "pool: the application whose forwarder is expected to feed it; '' for none"},
    {"finish-after", 0, "STEP", "run: the step required before a finish; '' for none"},
    {"require-guarded", 0, "[false]", "run: refuse resources that are not rows of guarded tables"},
    {0},
};

static const struct setting {
    const char *option, *column;
    enum { TEXT, NUMBER, CAP, RATE, MILLISECONDS, INTERVAL, FLAG } type;
    const char *mode; /* NULL: any */
} settings[] = {
    {"summary", "summary", TEXT, NULL},
    {"ttl", "ttl_ms", MILLISECONDS, NULL},
    {"ttl-max", "ttl_max_ms", MILLISECONDS, NULL},
    {"keep", "keep_final", INTERVAL, NULL},
    {"overdue-after", "overdue_after_ms", MILLISECONDS, NULL},
    {"max-held", "max_held", CAP, NULL},
    {"rerun", "rerun", FLAG, "pool"},
    {"attempts", "attempts_max", NUMBER, "pool"},
    {"backoff", "backoff_base_ms", MILLISECONDS, "pool"},
    {"backoff-max", "backoff_max_ms", MILLISECONDS, "pool"},
    {"rate", "rate", RATE, "pool"},
    {"budget", "budget", CAP, "pool"},
    {"budget-interval", "budget_ms", MILLISECONDS, "pool"},
    {"brake-after", "brake_after", CAP, "pool"},
    {"bundle", "bundle_max", NUMBER, "pool"},
    {"covers", "covers", TEXT, "pool"},
    {"outbox-of", "outbox_of", TEXT, "pool"},
    {"finish-after", "finish_after", TEXT, "run"},
    {"require-guarded", "require_guarded", FLAG, "run"},
};

static const struct {
    const char *name, *message;
} constraints[] = {
    {"kind_pkey",
     "the kind already exists: change it with 'leasectl kind set'. A deployment can repeat 'leasectl apply'"},
    {"kind_ttl_ms_check", "--ttl must be at least 1ms"},
    {"ttl_within_maximum", "--ttl must not exceed --ttl-max, which must not exceed 1d"},
    {"backoff_within_maximum", "--backoff must not exceed --backoff-max, which must not exceed 1d"},
    {"kind_covers_check", "--covers must be " KIND_NAME_RULE},
    {"item_is_put_off_for_a_while", "--covers needs a --backoff above 0"},
    {"cap_admits_work", "--max-held applies only to pool and run kinds"},
    {"only_items_have_brakes", "--rate, --budget and --brake-after apply only to pool kinds"},
    {"budget_has_interval", "--budget-interval must be between 1s and 30d"},
    {"only_items_have_an_outbox", "--outbox-of applies only to pool kinds"},
    {"only_items_rerun", "--rerun applies only to pool kinds"},
    {"only_items_cover_by_name", "--covers applies only to pool kinds"},
    {"only_runs_finish_after_a_step", "--finish-after applies only to run kinds"},
};

static const struct output_column kind_settings_columns[] = {
    {"kind", "KIND", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"mode", "MODE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"is_paused", "PAUSED", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    {"ttl_ms", "TTL", OUTPUT_DURATION, OUTPUT_EVERYWHERE},
    {"ttl_max_ms", "TTL MAX", OUTPUT_DURATION, OUTPUT_EVERYWHERE},
    {"attempts_max", "ATTEMPTS", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"backoff_base_ms", "BACKOFF", OUTPUT_DURATION, OUTPUT_ONLY_JSON},
    {"backoff_max_ms", "BACKOFF MAX", OUTPUT_DURATION, OUTPUT_ONLY_JSON},
    {"keep_final_ms", "KEEP", OUTPUT_DURATION, OUTPUT_ONLY_JSON},
    {"bundle_max", "BUNDLE", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"max_held", "MAX HELD", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    {"rerun", "RERUN", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"covers", "COVERS", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"finish_after", "FINISH AFTER", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"require_guarded", "REQUIRE GUARDED", OUTPUT_VALUE, OUTPUT_ONLY_JSON},
    {"summary", "SUMMARY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"rate", "RATE", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"budget", "BUDGET", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"budget_ms", "BUDGET INTERVAL", OUTPUT_DURATION, OUTPUT_ONLY_JSON},
    {"brake_after", "BRAKE AFTER", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"outbox_of", "OUTBOX OF", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"rate_per_minute", "RATE PER MINUTE", OUTPUT_NUMBER, OUTPUT_ONLY_JSON},
    {"overdue_after_ms", "OVERDUE AFTER", OUTPUT_DURATION, OUTPUT_ONLY_JSON},
};

struct change {
    struct cli *cli;
    const char *kind;
    const char *mode; /* of a kind to add; otherwise NULL */
    int64_t replicas;
    struct buf values; /* a JSON object of columns */
    struct db *db;
};

/* ---- the command line ---- */

/* A rate for a minute also sets one for a second, so that a minute's items are not granted at once. */
static bool set_rate(const char *text, const char *column, json_t *values, struct error *error) {
    char *unit = NULL;
    long long count = strtoll(text, &unit, 10);
    bool is_per_minute = strcmp(unit, "/min") == 0;
    bool has_known_unit = is_per_minute || *unit == '\0' || strcmp(unit, "/s") == 0;
    if (unit == text || count < 0 || count > INT32_MAX || !has_known_unit)
        return error_set(
            error, ERROR_REJECT, "usage",
            "--rate must be a whole number from 0 to %d with its unit, such as 25/s or 15/min, not '%.40s'", INT32_MAX,
            text);
    json_build_set(values, column, json_integer(is_per_minute ? (count + 59) / 60 : count));
    json_build_set(values, "rate_per_minute", json_integer(is_per_minute ? count : 0));
    return true;
}

static bool set_value(const struct arguments *arguments, const struct setting *setting, json_t *values,
                      struct error *error) {
    const char *text = arguments_text(arguments, setting->option);
    int64_t number = 0;
    if (setting->type == RATE)
        return set_rate(text, setting->column, values, error);
    if (setting->type == TEXT) {
        json_build_set_text(values, setting->column, text);
    } else if (setting->type == FLAG) {
        if (text != NULL && strcmp(text, "true") != 0 && strcmp(text, "false") != 0)
            return error_set(error, ERROR_REJECT, "usage", "--%s must be true or false, not '%s'", setting->option,
                             text);
        json_build_set(values, setting->column, json_boolean(text == NULL || strcmp(text, "true") == 0));
    } else if (setting->type == NUMBER || setting->type == CAP
                   ? !arguments_number(arguments, setting->option, setting->type == CAP ? 0 : 1, INT32_MAX, &number,
                                       error)
                   : !arguments_duration_ms(arguments, setting->option, &number, error)) {
        return false;
    } else if (setting->type == INTERVAL) {
        json_t *interval = json_sprintf("%" PRId64 ".%03" PRId64 " seconds", number / 1000, number % 1000);
        json_build_set(values, setting->column, interval);
    } else {
        json_build_set(values, setting->column, json_integer(number));
    }
    return true;
}

const char *kind_settings_option(size_t index) {
    return index < sizeof settings / sizeof *settings ? settings[index].option : NULL;
}

bool kind_settings_append(const struct arguments *arguments, struct buf *json, struct error *error) {
    json_t *values = json_build_object();
    bool is_ok = true;
    for (size_t i = 0; is_ok && i < sizeof settings / sizeof *settings; i++)
        is_ok = !arguments_has(arguments, settings[i].option) || set_value(arguments, &settings[i], values, error);
    json_build_finish(values, json);
    return is_ok;
}

bool kind_settings_check(const char *key, const char *value, struct error *error) {
    struct arguments arguments;
    struct buf word = BUF_INIT, json = BUF_INIT;
    buf_appendf(&word, "--%s=%s", key, value);
    for (char *at = word.data; *at != '='; at++)
        *at = (char)(*at == '_' ? '-' : *at);
    bool is_ok = arguments_parse(&arguments, 1, &word.data, options, NULL, error) &&
                 kind_settings_append(&arguments, &json, error);
    buf_release(&word);
    buf_release(&json);
    return is_ok;
}

static bool read_values(struct change *change, struct error *error) {
    if (!lease_kind_is_well_formed(change->kind, strlen(change->kind)))
        return error_set(error, ERROR_REJECT, "usage", "invalid kind '%.40s': use " KIND_NAME_RULE, change->kind);
    if (change->values.size == 0 && !kind_settings_append(&change->cli->arguments, &change->values, error))
        return false;
    return change->values.size > strlen("{}") || change->mode != NULL ||
           error_set(error, ERROR_REJECT, "usage", "no setting given: see 'leasectl kind set --help'");
}

static bool check_mode(const struct arguments *arguments, const char *mode, struct error *error) {
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (settings[i].mode != NULL && strcmp(settings[i].mode, mode) != 0 &&
            arguments_has(arguments, settings[i].option))
            return error_set(error, ERROR_REJECT, "wrong_mode", "--%s applies only to %s kinds", settings[i].option,
                             settings[i].mode);
    return true;
}

/* ---- the database ---- */

static bool insert_row(const struct change *change, struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_text(&params, change->kind);
    db_param_text(&params, change->mode);
    db_param_int4(&params, NEEDS_KINDS_MAX);
    bool is_ok = db_query_text(change->db, cli_query("setup/kind_add"), &params, &rows, error);
    if (is_ok && db_rows(rows) == 0)
        is_ok = error_set(error, ERROR_REJECT, "too_many_kinds", "the limit of %d kinds is reached", NEEDS_KINDS_MAX);
    db_result_free(rows);
    db_params_release(&params);
    return is_ok;
}

static bool update_row(const struct change *change, struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_text(&params, change->kind);
    db_param_text(&params, buf_text(&change->values));
    bool is_ok = db_query_text(change->db, cli_query("setup/kind_set"), &params, &rows, error);
    if (is_ok && db_rows(rows) == 0)
        is_ok =
            error_set(error, ERROR_REJECT, "unknown_kind", "unknown kind '%s': see 'leasectl kind ls'", change->kind);
    is_ok = is_ok && check_mode(&change->cli->arguments, db_text(rows, 0, 0, NULL), error);
    db_result_free(rows);
    db_params_release(&params);
    return is_ok;
}

static bool print_kinds(struct cli *cli, struct db *db, const char *kind, struct error *error) {
    struct db_params params;
    struct db_result *rows = NULL;
    db_params_init(&params);
    db_param_text(&params, kind);
    bool is_ok = db_query_text(db, cli_query("setup/kind_ls"), &params, &rows, error);
    if (is_ok)
        cli_print_rows(cli, kind_settings_columns, rows);
    db_result_free(rows);
    db_params_release(&params);
    return is_ok;
}

static bool write_uncommitted(const struct change *change, struct error *error) {
    return db_begin(change->db, error) && db_execute(change->db, "SET LOCAL ROLE lease_owner", error) &&
           (change->mode == NULL || insert_row(change, error)) && update_row(change, error);
}

/* The topic comes before the row, so that no client meets a kind without one. A trial of the row comes
 * before both, so that a refused kind leaves no topic behind. */
static bool prepare_topic(const struct change *change, struct error *error) {
    return write_uncommitted(change, error) && db_rollback(change->db, error) &&
           kind_topic_create(change->cli, change->kind, change->replicas, error);
}

/* ---- the commands ---- */

static enum cli_exit fail(const struct change *change, const struct error *error) {
    for (size_t i = 0; i < sizeof constraints / sizeof *constraints; i++)
        if (strncmp(error->code, "23", 2) == 0 && strstr(error->message, constraints[i].name) != NULL)
            return cli_fail(change->cli, CLI_DATA, NULL, "%s: %s", change->kind, constraints[i].message);
    if (strcmp(error->code, "42501") == 0)
        return cli_fail(change->cli, CLI_PERMISSION,
                        "connect as a member of lease_owner; with Compose, use 'docker compose run --rm init leasectl'",
                        "%s", error->message);
    return cli_fail_with(change->cli, error);
}

static enum cli_exit apply(struct change *change) {
    struct error error;
    bool is_ok = read_values(change, &error) && cli_connect(change->cli, 0, CLI_QUERY_MS, &change->db, &error) &&
                 (change->mode == NULL || prepare_topic(change, &error)) && write_uncommitted(change, &error) &&
                 db_commit(change->db, &error) == COMMIT_DONE &&
                 print_kinds(change->cli, change->db, change->kind, &error);
    db_free(change->db);
    buf_release(&change->values);
    return is_ok ? CLI_YES : fail(change, &error);
}

static enum cli_exit run_add(struct cli *cli) {
    struct change change = {
        .cli = cli, .kind = cli->arguments.words[0], .mode = arguments_text(&cli->arguments, "mode")};
    struct error error;
    if (change.mode == NULL || (strcmp(change.mode, "pool") != 0 && strcmp(change.mode, "run") != 0))
        return cli_fail(cli, CLI_USAGE, NULL, "--mode pool or --mode run is required");
    if (!arguments_number(&cli->arguments, "replicas", 1, REPLICAS_MAX, &change.replicas, &error))
        return cli_fail_usage(cli, &error);
    return apply(&change);
}

static enum cli_exit run_set(struct cli *cli) {
    return apply(&(struct change){.cli = cli, .kind = cli->arguments.words[0]});
}

enum cli_exit kind_settings_write(struct cli *cli, const char *json) {
    struct change change = {.cli = cli, .kind = cli->arguments.words[0]};
    buf_append_text(&change.values, json);
    return apply(&change);
}

static enum cli_exit run_ls(struct cli *cli) {
    struct error error;
    struct db *db = NULL;
    bool is_ok = cli_connect(cli, 0, CLI_QUERY_MS, &db, &error) && print_kinds(cli, db, NULL, &error);
    db_free(db);
    return is_ok ? CLI_YES : cli_fail_with(cli, &error);
}

const struct cli_command command_kind_add = {
    .name = "kind add",
    .usage = "NAME --mode pool|run [OPTIONS]",
    .summary = "add a kind of work and create its topic",
    .help = "Running coordinators start reading the topic within seconds, from its beginning. Needs the role\n"
            "lease_owner and the ACLs of 'leasectl topics apply'.\n",
    .examples = "$ leasectl kind add thumbnail --mode pool --attempts 3\n  a queue whose items are tried three times\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run_add,
};

const struct cli_command command_kind_set = {
    .name = "kind set",
    .usage = "KIND OPTIONS",
    .summary = "change a kind's settings",
    .help = "Changes only the given settings, with effect from the next decision. Needs the role lease_owner.\n",
    .examples = "$ leasectl kind set thumbnail --backoff 10s\n  waits longer before retries\n",
    .options = options + OPTIONS_ONLY_OF_ADD,
    .words_least = 1,
    .words_most = 1,
    .run = run_set,
};

const struct cli_command command_kind_ls = {
    .name = "kind ls",
    .usage = "",
    .summary = "list kinds and their settings",
    .help = "Also shows which kinds are paused. In SQL: lease.kinds.\n",
    .examples = "$ leasectl kind ls -o wide\n  all settings\n",
    .options = (const struct argument_option[]){{0}},
    .run = run_ls,
};

/* What every command has; see cli.h. */
#include "coordinator/cli/cli.h"

#include "common/buf.h"
#include "common/clock.h"
#include "coordinator/report/text.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

extern char **environ;

const struct argument_option cli_common_options[] = {
    {"output", 'o', "FORMAT", "table, wide (all columns), json (an array or object), jsonl (an object per line) or tsv"},
    {"time", 0, "FORM", "in tables: iso (2026-10-01T12:00:00.000000Z), or relative (12 s ago)"},
    {"help", 'h', NULL, "show this help"},
    {0},
};

const char cli_conventions[] =
    "stdout carries data only, messages go to stderr. Exit codes: 0 yes or done, 1 no (refused, not found, differs),\n"
    "64 usage, 65 data, 69 server unavailable, 70 internal, 75 try again, 77 permission, 78 configuration.\n"
    "Color is off if NO_COLOR is set or the output is not a terminal.\n";

/* ---- what an error means to whoever typed the command ---- */

/* The first row whose code begins the error's code counts; "" matches all. Kinds decide where no row speaks. */
static const struct {
    const char *code;
    enum cli_exit exit;
    const char *next;
} meanings[] = {
    {"usage", CLI_USAGE, NULL},
    {"unknown_option", CLI_USAGE, NULL},
    {"configuration", CLI_CONFIGURATION, "'leasectl --help' lists the settings and how to set them"},
    {"setup_file", CLI_DATA, "docs/reference/setup-file.md lists the sections and keys"},
    {"secret_file", CLI_CONFIGURATION, NULL},
    {"no_brokers", CLI_CONFIGURATION, "set --brokers HOST:PORT or LEASE_BROKERS"},
    {"db_conninfo", CLI_CONFIGURATION, "give --database or LEASE_DATABASE a conninfo such as 'host=db dbname=leasehold user=me'"},
    {"db_transaction_pooling", CLI_CONFIGURATION, "set --database or LEASE_DATABASE to the direct or session-mode endpoint"},
    {"db_lost", CLI_UNAVAILABLE,
     "check that PostgreSQL is running at --database or LEASE_DATABASE; some commands can wait for it with --wait SECONDS"},
    {"db_login", CLI_PERMISSION, "check user and password in --database, PGPASSWORD or the pass file"},
    {"db_deadline", CLI_UNAVAILABLE, "the server timed out; try again, or check pg_stat_activity"},
    {"db_commit_in_doubt", CLI_TEMPORARY, "the commit's outcome is unknown: check, then run the command again"},
    {"08", CLI_UNAVAILABLE, "check that PostgreSQL is running at --database or LEASE_DATABASE"},
    {"57P03", CLI_UNAVAILABLE, "the server is starting or stopping; try again, or give --wait SECONDS"},
    {"3D000", CLI_CONFIGURATION, "create the database, or name another one in --database"},
    {"28", CLI_PERMISSION, "check user and password in --database, PGPASSWORD or the pass file"},
    {"42501", CLI_PERMISSION, "reading needs lease_reader, dead letters need lease_operator, jump needs lease_coordinator, and migrate needs the owner"},
    {"3F000", CLI_CONFIGURATION, "this database has no Leasehold schema, or an older one: run 'leasectl migrate'"},
    {"42P01", CLI_CONFIGURATION, "this database has no Leasehold schema, or an older one: run 'leasectl migrate'"},
    {"42703", CLI_CONFIGURATION, "this database has another version's schema: run 'leasectl migrate plan'"},
    {"42883", CLI_CONFIGURATION, "this database has another version's schema: run 'leasectl migrate plan'"},
    {"55P03", CLI_TEMPORARY, "another session has locked it; try again"},
    {"migration_failed", CLI_DATA, "this file was rolled back, and earlier files stay applied: fix it and run the command again"},
    {"LE004", CLI_CONFIGURATION, "find the newer database; to use this older one, raise its fences with 'leasectl jump'"},
    {"LE006", CLI_CONFIGURATION, "run 'leasectl migrate', or use the programs of that version"},
    {"LE", CLI_CONFIGURATION, NULL},
    {"kafka_not_authorized", CLI_PERMISSION, "grant this principal the missing ACL, for example with kafka-acls"},
    {"kafka_not_authenticated", CLI_PERMISSION, "Kafka authentication failed: check sasl.username, sasl.password and sasl.mechanisms"},
    {"kafka_tls", CLI_UNAVAILABLE,
     "the TLS handshake with Kafka failed: check security.protocol, ssl.ca.location, the broker's host name and the client certificate"},
    {"kafka_client", CLI_UNAVAILABLE, "check the Kafka client settings and the files that they name"},
    {"kafka_topic_settings", CLI_UNAVAILABLE, "the broker rejects these settings: try --replicas, or create the topics with your provider's tools"},
    {"unknown_kind", CLI_USAGE, NULL},
    {"kafka_unknown_topic", CLI_CONFIGURATION, "each kind needs a topic: 'leasectl topics' shows which are missing, 'leasectl topics apply' creates them"},
    {"witness_topic_missing", CLI_CONFIGURATION, "'leasectl topics' shows which topics are missing, 'leasectl topics apply' creates them"},
    {"topic_missing", CLI_CONFIGURATION, "'leasectl topics apply' creates it; add --kind KIND for a custom kind"},
    {"kafka_key", CLI_CONFIGURATION, NULL},
    {"kafka_value", CLI_CONFIGURATION, NULL},
    {"kafka_too_large", CLI_DATA, "a message is limited to 262144 bytes"},
    {"kafka", CLI_UNAVAILABLE, "check that Kafka is running at --brokers or LEASE_BROKERS and that security.protocol matches the listener; some commands can wait for it with --wait SECONDS"},
};

static size_t find_meaning(const struct error *error) {
    size_t count = sizeof meanings / sizeof meanings[0];
    for (size_t i = 0; i < count; i++)
        if (strncmp(error->code, meanings[i].code, strlen(meanings[i].code)) == 0)
            return i;
    return count;
}

enum cli_exit cli_exit_of(const struct error *error) {
    size_t meaning = find_meaning(error);
    if (meaning < sizeof meanings / sizeof meanings[0])
        return meanings[meaning].exit;
    switch (error->kind) {
    case ERROR_RETRY: return CLI_TEMPORARY;
    case ERROR_REJECT: return CLI_DATA;
    case ERROR_NONE:
    case ERROR_FATAL: break;
    }
    return CLI_SOFTWARE;
}

const char *cli_advice(const struct error *error) {
    size_t meaning = find_meaning(error);
    const char *next = meaning < sizeof meanings / sizeof meanings[0] ? meanings[meaning].next : NULL;
    return next == NULL && error->kind == ERROR_RETRY ? "this may be temporary: try again" : next;
}

/* ---- saying it ---- */

enum { MESSAGE_SIZE = 4096 }; /* room for two of the longest names */

/* Text of the data may be inside a message: a terminal must not obey it. */
static void print_escaped(FILE *file, const char *text) {
    struct buf buf = BUF_INIT;
    text_append_escaped(&buf, text, strlen(text));
    fputs(buf_text(&buf), file);
    buf_release(&buf);
}

static void print_failure(struct cli *cli, const char *message, const char *next) {
    if (cli->failure != NULL) {
        buf_appendf(cli->failure, "%s%s%s", message, next != NULL ? "; " : "", next != NULL ? next : "");
        return;
    }
    fflush(cli->out);
    fprintf(cli->err, "leasectl%s%s: ", cli->command ? " " : "", cli->command ? cli->command->name : "");
    print_escaped(cli->err, message);
    fputc('\n', cli->err);
    if (next != NULL) {
        fputs("  what to do: ", cli->err);
        print_escaped(cli->err, next);
        fputc('\n', cli->err);
    }
    fflush(cli->err);
}

enum cli_exit cli_fail(struct cli *cli, enum cli_exit code, const char *next, const char *format, ...) {
    char message[MESSAGE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    print_failure(cli, message, next);
    return code;
}

enum cli_exit cli_fail_with(struct cli *cli, const struct error *error) {
    print_failure(cli, error->message, cli_advice(error));
    return cli_exit_of(error);
}

enum cli_exit cli_fail_usage(struct cli *cli, const struct error *error) {
    char next[128];
    snprintf(next, sizeof next, "see 'leasectl %s --help'", cli->command ? cli->command->name : "");
    print_failure(cli, error->message, cli->command ? next : "'leasectl --help' lists the commands");
    return CLI_USAGE;
}

void cli_note(struct cli *cli, const char *format, ...) {
    va_list arguments;
    fflush(cli->out); /* the two streams may be one terminal */
    va_start(arguments, format);
    fprintf(cli->err, "leasectl: ");
    char message[MESSAGE_SIZE];
    vsnprintf(message, sizeof message, format, arguments);
    print_escaped(cli->err, message);
    fputc('\n', cli->err);
    va_end(arguments);
    fflush(cli->err);
}

void cli_print_rows(struct cli *cli, const struct output_column *columns, const struct db_result *rows) {
    struct output output;
    const char *values[OUTPUT_COLUMNS_MAX];
    output_begin(&output, cli->out, cli->format, cli->colored, columns, db_columns(rows));
    for (size_t row = 0; row < db_rows(rows); row++) {
        for (size_t column = 0; column < db_columns(rows); column++)
            values[column] = db_is_null(rows, row, column) ? NULL : db_text(rows, row, column, NULL);
        output_row(&output, values);
    }
    output_end(&output);
}

/* ---- settings ---- */

bool cli_load_coordinator(const struct cli *cli, struct options *ret_options, struct error *error) {
    int count = 0;
    while (cli->flags[count] != NULL)
        count++;
    char **flags = memory_alloc_array((size_t)count + 1, sizeof *flags); /* loading takes them out */
    int kept = 0;
    for (int i = 0; i < count; i++) {
        if (strncmp(cli->flags[i], "--app-", strlen("--app-")) != 0) /* A coordinator has no such settings. */
            flags[kept++] = cli->flags[i];
        else if (strchr(cli->flags[i], '=') == NULL)
            i++; /* The next word is its value. */
    }
    bool is_ok = options_load(ret_options, OPTIONS_COORDINATOR, &kept, flags, environ, error);
    free(flags);
    return is_ok;
}

/* ---- connecting ---- */

void cli_pause_ms(int64_t ms) {
    struct timespec left = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    while (nanosleep(&left, &left) != 0 && errno == EINTR)
        ;
}

static bool open_database(struct cli *cli, int64_t wait_ms, int deadline_ms, bool needs_session, struct db **ret_db,
                          struct error *error) {
    const struct db_options options = {
        .conninfo = cli->options.database ? cli->options.database : "", /* then libpq's own defaults */
        .application_name = "leasectl",
        .deadline_ms = deadline_ms,
        .statement_timeout_ms = deadline_ms,
        .needs_session = needs_session,
        .show_server_text = true,
    };
    enum { LOGIN_WAIT_MS = 5000 }; /* its account may be in the making; a wrong password does not pass */
    int64_t until_us = clock_monotonic_us() + wait_ms * 1000;
    bool has_said = false, was_refused = false;
    while (!db_connect(&options, ret_db, error)) {
        bool is_first_refusal = !was_refused && strcmp(error->code, "db_login") == 0;
        if (is_first_refusal && until_us > clock_monotonic_us() + LOGIN_WAIT_MS * 1000)
            until_us = clock_monotonic_us() + LOGIN_WAIT_MS * 1000;
        if (error->kind != ERROR_RETRY || clock_monotonic_us() >= until_us)
            return false;
        if (!has_said || is_first_refusal)
            cli_note(cli, "waiting for PostgreSQL: %s", error->message);
        has_said = true;
        was_refused |= is_first_refusal;
        cli_pause_ms(CLI_RETRY_MS);
    }
    return true;
}

bool cli_connect(struct cli *cli, int64_t wait_ms, int deadline_ms, struct db **ret_db, struct error *error) {
    return open_database(cli, wait_ms, deadline_ms, false, ret_db, error);
}

bool cli_connect_session(struct cli *cli, int64_t wait_ms, int deadline_ms, struct db **ret_db, struct error *error) {
    return open_database(cli, wait_ms, deadline_ms, true, ret_db, error);
}

bool cli_get_kafka(struct cli *cli, struct kafka_settings *ret_settings, struct error *error) {
    *ret_settings = (struct kafka_settings){.brokers = cli->options.brokers, .client_id = "leasectl",
                                            .properties = cli->options.kafka, .property_count = cli->options.kafka_count};
    if (ret_settings->brokers == NULL)
        return error_set(error, ERROR_FATAL, "no_brokers", "no Kafka brokers are configured");
    return true;
}

const char *cli_topic_prefix(const struct cli *cli) {
    return cli->options.topic_prefix;
}

const char *cli_group(struct cli *cli) {
    if (cli->names_worker_group)
        return "lease-worker";
    snprintf(cli->group, sizeof cli->group, "%slease-coordinator", cli_topic_prefix(cli));
    return cli->group;
}

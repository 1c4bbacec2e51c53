/* What every command of leasectl has: its arguments, its settings, its two streams, its way of failing.
 *
 * stdout carries data only, stderr messages. Exit codes: 0 yes, 1 no (a refusal, nothing found), from 64 on sysexits. */
#ifndef LEASE_CLI_CLI_H
#define LEASE_CLI_CLI_H

#include "common/db.h"
#include "common/error.h"
#include "common/kafka_config.h"
#include "coordinator/cli/arguments.h"
#include "coordinator/report/output.h"
#include "coordinator/startup/options.h"

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

enum cli_exit {
    CLI_YES = 0,
    CLI_NO = 1,
    CLI_USAGE = 64,
    CLI_DATA = 65,
    CLI_UNAVAILABLE = 69,
    CLI_SOFTWARE = 70,
    CLI_TEMPORARY = 75,
    CLI_LEASE_LOST = 76, /* leasectl run only */
    CLI_PERMISSION = 77,
    CLI_CONFIGURATION = 78,
};

struct cli;

/* One row of the command table: it drives dispatch, parsing and help. */
struct cli_command {
    const char *name;     /* one word, or two: "dlq ls" */
    const char *usage;    /* what stands behind the name */
    const char *summary;  /* one line, for the list of commands */
    const char *help;     /* paragraphs */
    void (*append_help)(struct buf *help); /* what follows them, if that comes from a table */
    const char *examples; /* "$ command" lines, each followed by what it does */
    const struct argument_option *options;
    size_t words_least, words_most;
    bool runs_program;    /* requires "-- COMMAND...", which becomes cli->program */
    bool judges_settings; /* runs although the settings are wrong: cli->settings_error says how, and cli->options is empty then */
    enum cli_exit (*run)(struct cli *cli);
};

/* --help groups the commands by task. */
struct cli_heading {
    const struct cli_command *first;
    const char *title;
};

extern const struct cli_heading cli_headings[];        /* in the order of cli_commands; ends with zeros */
extern const struct cli_command *const cli_commands[]; /* commands.c; ends with NULL */
extern const struct argument_option cli_common_options[]; /* of every command */
extern const char cli_conventions[];                      /* what holds for all of them: streams, exit codes */

struct cli {
    const struct cli_command *command;
    struct arguments arguments;
    struct options options; /* the coordinator's own table, less what only it needs */
    struct error settings_error; /* kind NONE: they are right */
    char **flags;                /* the settings that stood on the line, behind argv[0]; NULL-terminated */
    char *const *program;        /* the arguments after "--"; NULL-terminated */
    FILE *out, *err;
    enum output_format format;
    bool has_relative_times; /* in tables: "12 s ago" */
    char group[160];
    bool names_worker_group; /* see cli_group */
    struct buf *failure;     /* if set, it gets a failure's message and advice in place of `err` */
    bool colored; /* stdout is a terminal and nobody asked for plain text */
};

/* ---- failing: each prints "leasectl <command>: …" on stderr, and what to do next, and returns the code ---- */

enum cli_exit cli_fail(struct cli *cli, enum cli_exit code, const char *next, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* An error of another module; the table in cli.c says which code it means and what to do next. */
enum cli_exit cli_fail_with(struct cli *cli, const struct error *error);
/* A mistake on the command line. */
enum cli_exit cli_fail_usage(struct cli *cli, const struct error *error);
enum cli_exit cli_exit_of(const struct error *error);
const char *cli_advice(const struct error *error); /* what to do about it; NULL: the message says all */

/* A line for the person at the terminal; nothing that a program would want. */
void cli_note(struct cli *cli, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Prints the result of db_query_text in the chosen format; `columns` has an entry for each of its columns. */
void cli_print_rows(struct cli *cli, const struct output_column *columns, const struct db_result *rows);

/* What lease-coordinator would take here: from the settings on this line, the environment and the file. Release the options. */
bool cli_load_coordinator(const struct cli *cli, struct options *ret_options, struct error *error) MUST_USE;

/* ---- what shells and the build ask for; --help does not tell of it ---- */

/* --complete WORD…: what may stand at the last word's place, one candidate a line, "word<TAB>what it is". */
void completion_append(int count, char *const *words, struct buf *out);
/* --man-pages FOLDER: leasectl.1 and a page for each command. */
enum cli_exit manual_write_pages(struct cli *cli, const char *folder);

/* ---- connecting ---- */

/* Longest --wait. */
enum { CLI_WAIT_MS_MAX = 24 * 3600 * 1000 };

/* Tries until it works, or wait_ms have passed, or it can never work. deadline_ms and statement bounds as in db.h;
 * lists and single rows use CLI_QUERY_MS, migrations none. */
enum { CLI_QUERY_MS = 30000, CLI_UNBOUNDED = -1 };
bool cli_connect(struct cli *cli, int64_t wait_ms, int deadline_ms, struct db **ret_db, struct error *error) MUST_USE;
/* The same, but refuses transaction pooling. */
bool cli_connect_session(struct cli *cli, int64_t wait_ms, int deadline_ms, struct db **ret_db, struct error *error) MUST_USE;

/* Borrowed from the settings. False (FATAL) when no brokers are configured. */
bool cli_get_kafka(struct cli *cli, struct kafka_settings *ret_settings, struct error *error) MUST_USE;
const char *cli_topic_prefix(const struct cli *cli); /* never NULL */
/* Named to the broker by readers, never joined: the coordinators' own, with its prefix, or with names_worker_group
 * the workers'. The access rules know both. */
const char *cli_group(struct cli *cli);

/* Between two tries of anything; long enough to be no load, short enough to be no wait. */
enum { CLI_RETRY_MS = 200 };
void cli_pause_ms(int64_t ms);

#endif

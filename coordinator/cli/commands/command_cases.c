/* leasectl cases: what only people can decide, with what is known of it. */
#include "common/buf.h"
#include "common/clock.h"
#include "common/missing.h"
#include "common/rfc3339.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"
#include "coordinator/cli/messages/watch.h"
#include "coordinator/cli/cli_query.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* TOLD: so many records of a topic are shown. READ_MS: topics may hold more than anybody wants to wait for. CLOCKS_MS: so much may the clocks of PostgreSQL and of
 * those who wrote the records be apart. */
enum { TOLD = 5, POLL_MS = 200, READ_MS = 10000, CLOCKS_MS = 60000 };

static const struct argument_option options[] = {
    {"kind", 'k', "KIND", "only this kind"},
    {"root", 0, "DIRECTORY", "check whether each cleanup's file exists; the workers' file_root"},
    {"file-database", 0, "CONNINFO", "the workers' file_database, if it is not this database; also LEASE_FILE_DATABASE"},
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

/* What the query leaves open: the last columns of the report. */
enum { LEASE = 2, CLAIMED_AT = 5, PATH = 21, FILE_THERE = 22, TOPICS = 23, FILE_ID = 24 };

/* The last records of a topic about one lease; a ring. */
struct told {
    enum topic_id topic;
    struct buf lines[TOLD];
    size_t count;
};

struct cases {
    struct cli *cli;
    char kind[LISTING_NAME_SIZE];
    const char *id;
    int root; /* of --root; -1: not given */
    struct db *file_server; /* NULL: none is known */
    struct buf finding;
    int64_t claimed_ms;
    struct told told[2];
    struct buf topics; /* what was told, as an array */
};

/* ---- is the file there? ---- */

static bool stays_beneath(const char *path) {
    for (const char *part = path; part != NULL; part = strchr(part, '/')) {
        part += *part == '/';
        if (strncmp(part, "..", 2) == 0 && (part[2] == '/' || part[2] == '\0'))
            return false;
    }
    return true;
}

static DIR *open_folder_of(int root, const char *path) {
    char folder[PATH_MAX];
    const char *slash = strrchr(path, '/');
    snprintf(folder, sizeof folder, "%.*s", slash != NULL ? (int)(slash - path) : 1, slash != NULL ? path : ".");
    int descriptor = openat(root, folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *directory = descriptor >= 0 ? fdopendir(descriptor) : NULL;
    if (directory == NULL && descriptor >= 0)
        close(descriptor);
    return directory;
}

/* Who reads that a file is gone ends its item for good: it is said only where a worker would believe it, too. */
static const char *look_for_missing(int root, const char *path) {
    struct stat status;
    DIR *directory = open_folder_of(root, path);
    if (directory == NULL && errno != ENOENT && errno != ENOTDIR)
        return strerror(errno);
    bool is_gone = missing_is_gone(directory) && fstatat(root, path, &status, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT;
    if (directory != NULL)
        closedir(directory);
    return is_gone ? "gone" : "not known: is its directory mounted?";
}

static const char *look_at_file(int root, const char *path) {
    struct stat status;
    path += strspn(path, "/");
    if (*path == '\0' || !stays_beneath(path))
        return "not checked";
    if (fstatat(root, path, &status, AT_SYMLINK_NOFOLLOW) == 0)
        return "there";
    return errno == ENOENT || errno == ENOTDIR ? look_for_missing(root, path) : strerror(errno);
}

static bool connect_file_server(struct cases *cases, struct error *error) {
    const char *given = arguments_text(&cases->cli->arguments, "file-database");
    given = given != NULL ? given : getenv("LEASE_FILE_DATABASE");
    struct cli other = *cases->cli;
    bool is_given = given != NULL && *given != '\0';
    if (is_given)
        other.options.database = given;
    struct db_result *found = NULL;
    if (!cli_connect(&other, 0, CLI_QUERY_MS, &cases->file_server, error) ||
        !db_query(cases->file_server, NULL, cli_query("commands/file_server"), NULL, &found, error))
        return false;
    bool is_there = db_bool(found, 0, 0);
    db_result_free(found);
    if (is_there)
        return true;
    db_free(cases->file_server);
    cases->file_server = NULL;
    return !is_given || error_set(error, ERROR_FATAL, "configuration", "--file-database: the table fileserver.file is missing, or this role may not read it");
}

/* As the worker finds a file: by its physical name. NULL: the file server has no such file. */
static const char *look_at_stored(struct cases *cases, const char *file) {
    struct db_params params;
    struct db_result *place = NULL;
    struct error error;
    const char *finding = NULL;
    db_params_init(&params);
    db_param_text(&params, file);
    if (!db_query(cases->file_server, NULL, cli_query("commands/file_place"), &params, &place, &error)) {
        buf_reset(&cases->finding);
        buf_appendf(&cases->finding, "not known: %s", error.message);
        finding = buf_text(&cases->finding);
    } else if (db_rows(place) > 0) {
        finding = look_at_file(cases->root, db_text(place, 0, 0, NULL));
        if (db_bool(place, 0, 1) && strcmp(finding, "gone") == 0)
            finding = "not known: a worker began to delete it, and may only have renamed it";
    }
    db_result_free(place);
    db_params_release(&params);
    return finding;
}

static const char *look_at_case(struct cases *cases, const char *const *values) {
    const char *file = values[FILE_ID];
    const char *finding = file != NULL && cases->file_server != NULL ? look_at_stored(cases, file) : NULL;
    if (finding != NULL)
        return finding;
    if (values[PATH] != NULL && (file == NULL || strcmp(file, values[LEASE]) == 0))
        return look_at_file(cases->root, values[PATH]);
    if (file == NULL)
        return NULL;
    if (strcmp(look_at_file(cases->root, file), "there") == 0)
        return "there"; /* an id need not be a path, so its absence proves nothing */
    return cases->file_server != NULL ? "not known: the file server has no such file" : "not known: give --file-database";
}

/* ---- what the topics say ---- */

static bool is_of_case(const struct cases *cases, const struct watch_record *record) {
    const char *kind = document_text(record->value, "kind"), *lease = document_text(record->value, "lease");
    return kind != NULL && lease != NULL && strcmp(kind, cases->kind) == 0 && strcmp(lease, cases->id) == 0;
}

static void take(struct cases *cases, const struct watch_record *record) {
    for (size_t i = 0; i < 2; i++) {
        struct told *told = &cases->told[i];
        if (record->topic != told->topic || !is_of_case(cases, record))
            continue;
        struct buf *line = &told->lines[told->count++ % TOLD];
        buf_reset(line);
        if (output_is_table(cases->cli->format))
            watch_describe(record, cases->cli->colored, line);
        else
            document_format(record->value, line);
    }
}

static int64_t time_ms(const char *text) {
    int64_t us = 0;
    return text != NULL && rfc3339_parse(text, strlen(text), &us) == RFC3339_OK ? us / 1000 : 0;
}

/* When the journal began to tell of it, as far as that matters: what was claimed before it was imported is older than any record. */
static bool find_begin(const struct cases *cases, int64_t *ret_ms, struct error *error) {
    enum { AT = 1 };
    const char *values[OUTPUT_COLUMNS_MAX];
    struct db *db = NULL;
    struct report_rows rows = {0};
    bool is_ok = cli_connect(cases->cli, 0, CLI_QUERY_MS, &db, error) &&
                 report_ask(db, &report_timeline, (const char *const[]){cases->kind, cases->id}, REPORT_ROWS, &rows, error);
    *ret_ms = cases->claimed_ms;
    if (is_ok && rows.count > 0) {
        report_read(&rows, 0, values);
        *ret_ms = time_ms(values[AT]);
    }
    report_release(&rows);
    db_free(db);
    *ret_ms = *ret_ms > CLOCKS_MS ? *ret_ms - CLOCKS_MS : 0;
    return is_ok;
}

static bool read_topics(struct cases *cases, struct watch *watch, struct error *error) {
    struct watch_record record;
    int64_t until_ms = clock_monotonic_us() / 1000 + READ_MS;
    while (clock_monotonic_us() / 1000 < until_ms)
        switch (watch_next(watch, POLL_MS, &record, error)) {
        case WATCH_RECORD: take(cases, &record); break;
        case WATCH_CAUGHT_UP: return true;
        case WATCH_ERROR:
            if (error->kind != ERROR_RETRY)
                return false;
            break;
        case WATCH_NOTHING: break;
        }
    return error_set(error, ERROR_RETRY, "kafka_timeout", "timed out after %d s; 'leasectl tail results' with --lease has no time limit", READ_MS / 1000);
}

/* `each` with every line kept, oldest first. */
static void for_each_line(struct cases *cases, void (*each)(struct cases *cases, const struct told *told, const char *line)) {
    for (size_t i = 0; i < 2; i++) {
        const struct told *told = &cases->told[i];
        size_t first = told->count > TOLD ? told->count - TOLD : 0;
        for (size_t n = first; n < told->count; n++)
            each(cases, told, buf_text(&told->lines[n % TOLD]));
    }
}

static void add_json(struct cases *cases, const struct told *told, const char *line) {
    buf_appendf(&cases->topics, "%s{\"topic\":\"%s\",\"value\":%s}", cases->topics.size > 1 ? "," : "", topic_get(told->topic)->name, line);
}

static void print_line(struct cases *cases, const struct told *told, const char *line) {
    fprintf(cases->cli->out, "%-14s %s\n", topic_get(told->topic)->name, line);
}

/* The rest is worth showing without the topics, too. */
static void ask_topics(struct cases *cases) {
    static const enum topic_id topics[] = {TOPIC_RESULTS, TOPIC_STATE};
    struct watch *watch = NULL;
    struct error error;
    int64_t begin_ms;
    for (size_t i = 0; i < 2; i++)
        cases->told[i].topic = topics[i];
    if (!find_begin(cases, &begin_ms, &error) || !watch_open(cases->cli, topics, 2, begin_ms, &watch, &error) || !read_topics(cases, watch, &error))
        cli_note(cases->cli, "could not read the topics to the end: %s", error.message);
    watch_free(watch);
}

/* ---- a row ---- */

static void fill(void *context, const char **values) {
    struct cases *cases = context;
    if (cases->root >= 0)
        values[FILE_THERE] = look_at_case(cases, values);
    cases->claimed_ms = time_ms(values[CLAIMED_AT]);
    if (cases->id == NULL || output_is_table(cases->cli->format)) /* there they are read when the row is printed */
        return;
    ask_topics(cases);
    buf_append_byte(&cases->topics, '[');
    for_each_line(cases, add_json);
    buf_append_byte(&cases->topics, ']');
    values[TOPICS] = buf_text(&cases->topics);
}

/* ---- the command ---- */

static enum cli_exit show_one(struct cases *cases, const struct listing *listing) {
    struct error error;
    bool is_found = false;
    if (!listing_show(cases->cli, listing, (const char *const[]){cases->kind, cases->id}, &is_found, &error))
        return cli_fail_with(cases->cli, &error);
    if (!is_found)
        return cli_fail(cases->cli, CLI_NO, "'leasectl show' gives its state", "%s/%s is not a case", cases->kind, cases->id);
    if (output_is_table(cases->cli->format)) {
        fflush(cases->cli->out);
        ask_topics(cases);
        for_each_line(cases, print_line);
    }
    return CLI_YES;
}

static enum cli_exit run_with(struct cases *cases) {
    const struct arguments *arguments = &cases->cli->arguments;
    const struct listing_fill filling = {fill, cases};
    const struct listing listing = {&report_cases, "no open cases", &filling};
    const char *root = arguments_text(arguments, "root");
    struct error error;
    if (root != NULL && (cases->root = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return cli_fail(cases->cli, CLI_DATA, NULL, "--root: %s: %s", root, strerror(errno));
    if (root != NULL && !connect_file_server(cases, &error))
        return cli_fail_with(cases->cli, &error);
    if (arguments->word_count == 0)
        return listing_run(cases->cli, &listing, (const char *const[]){arguments_text(arguments, "kind"), NULL});
    if (!listing_split_lease(arguments->words[0], cases->kind, &cases->id, &error))
        return cli_fail_usage(cases->cli, &error);
    return show_one(cases, &listing);
}

static enum cli_exit run(struct cli *cli) {
    struct cases cases = {.cli = cli, .root = -1};
    enum cli_exit code = run_with(&cases);
    if (cases.root >= 0)
        close(cases.root);
    for (size_t i = 0; i < 2; i++)
        for (size_t n = 0; n < TOLD; n++)
            buf_release(&cases.told[i].lines[n]);
    buf_release(&cases.topics);
    buf_release(&cases.finding);
    db_free(cases.file_server);
    return code;
}

const struct cli_command command_cases = {
    .name = "cases",
    .usage = "[KIND/ID] [--kind KIND] [--root DIRECTORY] [--limit N]",
    .summary = "list leases that need an operator's decision, with evidence",
    .help =
        "Lists cases, oldest claim first. `unfenced` work began before fencing and never expires. `extended`\n"
        "is the same, with an expiry set by an operator. `lapsed` is an expired run that has not been\n"
        "restarted. Each case shows its holder, claim time, fence, last renewal, and last journal entry with\n"
        "its command. For a single case, it also searches lease.results and lease.state for up to ten\n"
        "seconds.\n"
        "\n"
        "--root checks the file that lease-worker would delete: the payload's `file`, or else the item's\n"
        "name, as the file server stores it. For an imported item that the file server does not know, it\n"
        "checks the payload's `path`. A file is `gone` only if its directory exists and is not empty;\n"
        "otherwise the volume may be unmounted.\n"
        "\n"
        "To close a case, run 'leasectl resolve' with the fence shown here.\n",
    .examples =
        "$ leasectl cases\n"
        "  lists the open cases\n"
        "$ leasectl cases cleanup/file-17 --root /srv/files\n"
        "  shows the evidence for one case and checks its file\n"
        "$ leasectl cases --kind cleanup -o jsonl\n"
        "  lists cleanup cases as JSON\n",
    .options = options,
    .words_most = 1,
    .run = run,
};

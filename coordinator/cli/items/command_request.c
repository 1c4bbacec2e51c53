/* leasectl request: packs the items of a file into bulk requests. */
#include "common/event.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/cli/messages/exchange.h"
#include "coordinator/cli/items/item_file.h"
#include "coordinator/cli/items/item_group.h"
#include "coordinator/cli/items/item_message.h"
#include "coordinator/cli/items/item_wait.h"
#include "coordinator/cli/messages/tally.h"
#include "coordinator/cli/messages/word.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct argument_option options[] = {
    {"again", 0, NULL, "start a new generation of names that have ended"},
    {"delay", 0, "DURATION", "make the items ready after this time, up to 30 days"},
    {"dry-run", 0, NULL, "list the names and payloads; send nothing"},
    {"until-done", 0, NULL, "wait until the items have ended, and list those that did not finish"},
    {"format", 0, "names|jsonl|csv|tsv", "the input's format (default: detected)"},
    {"null", '0', NULL, "the input is names that end in NUL, as from find -print0"},
    {"column", 0, "TITLE|NUMBER", "table: the column of names; a number, from 1, if there is no header"},
    {"payload", 0, "COLUMNS", "table: [FIELD=]COLUMN,... or '' (default: all others with a title)"},
    {"group", 0, NULL, "join the rows of a name, such as its versions, into the payload {\"rows\": [...]}"},
    {"url-decode", 0, NULL, "the names are URL-encoded, as in an S3 inventory; implies --verbatim"},
    {"verbatim", 0, NULL, "accept names that are not in Unicode form NFC"},
    {"encoding", 0, "NAME", "the input's encoding (default: UTF-8, or what a byte order mark names)"},
    WORD_WAIT,
    {0},
};

struct request {
    struct cli *cli;
    struct item_file file;
    bool is_regular_file;
    struct item_groups groups;
    struct item_spool spool, sent; /* `sent` only with --until-done */
    struct exchange *exchange;     /* NULL in a dry run */
    struct output listing;         /* of a dry run */
    struct tally tally;
    size_t invalid_lines;
    char subject[COMPOSE_ID_SIZE];
    int64_t delay_ms;

    /* The message being filled. */
    struct item_message message;
    size_t first_line;
};

static bool refuse(const struct document *result, struct error *error) {
    const char *reason = document_text(result, "reason");
    bool is_wrong_kind = reason != NULL && strcmp(reason, event_reason_name(EVENT_WRONG_KIND)) == 0;
    return error_set(error, ERROR_REJECT, "refused", "the request was refused: %s%s",
                     reason ? reason : document_text(result, "outcome"),
                     is_wrong_kind ? "; only pool kinds have items" : "");
}

static bool count_result(void *context, const struct document *result, struct error *error) {
    struct request *request = context;
    int64_t bundled = 0;
    if (strcmp(document_text(result, "outcome"), lease_outcome_name(LEASE_OUTCOME_ANSWERED)) != 0)
        return refuse(result, error);
    if (document_number(result, "count", &bundled))
        tally_add(&request->tally, LEASE_OUTCOME_REQUESTED, (size_t)bundled);
    bool is_ok = true;
    for (size_t i = 0; is_ok; i++) {
        struct document *item = document_element(result, "items", i);
        if (item == NULL)
            break;
        is_ok = tally_add_named(&request->tally, document_text(item, "outcome"), error);
        document_free(item);
    }
    return is_ok;
}

static bool flush(struct request *request, struct error *error) {
    if (request->message.count == 0)
        return true;
    json_t *members = json_build_object();
    json_build_set(members, "again", json_boolean(arguments_has(&request->cli->arguments, "again")));
    json_build_set(members, "delay_ms", json_integer(request->delay_ms));
    if (request->file.is_verbatim)
        json_build_set(members, "verbatim", json_true());
    bool is_ok =
        exchange_send(request->exchange, request->subject, item_message_close(&request->message, members), error) &&
        exchange_drain(request->exchange, error);
    item_message_release(&request->message);
    return is_ok || error_prefix(error, "stopped at line %zu", request->first_line);
}

static bool add_item(void *context, const struct item *item, struct error *error) {
    struct request *request = context;
    if (request->exchange == NULL) {
        output_row(&request->listing, (const char *const[]){item->name, *item->payload ? item->payload : NULL});
        return true;
    }
    while (!item_message_add(&request->message, item->name, item->payload, 0))
        if (!flush(request, error))
            return false;
    if (request->message.count == 1)
        request->first_line = item->line;
    return !arguments_has(&request->cli->arguments, "until-done") ||
           item_spool_add(&request->sent, &(struct item){item->line, item->name, ""}, error);
}

/* Whether the input is checked to its end before any of it is sent. A stream of JSON may never end. */
static bool is_held_back(const struct request *request) {
    const struct item_file *file = &request->file;
    return file->table != NULL || file->is_grouped || (file->format == ITEM_JSON && request->is_regular_file);
}

static bool take_item(struct request *request, struct error *error) {
    const struct item_file *file = &request->file;
    const struct item item = {file->number, buf_text(&file->name), buf_text(&file->payload)};
    if (!file->is_grouped)
        return is_held_back(request) ? item_spool_add(&request->spool, &item, error) : add_item(request, &item, error);
    item_groups_add(&request->groups, &item);
    return true;
}

/* Deleting only some versions of a key can bring back an older one, so a name gets all its rows or none. */
static bool send_held_back(struct request *request, struct error *error) {
    if (request->file.has_conflict && is_held_back(request))
        return error_set(error, ERROR_REJECT, "line",
                         "nothing was requested: a name has several payloads; --group makes them one item");
    if (request->file.is_grouped && request->tally.total > 0)
        return error_set(error, ERROR_REJECT, "line", "nothing was requested: with --group, every line must be valid");
    if (!item_groups_close(&request->groups, &request->spool, error))
        return error_prefix(error, "nothing was requested");
    return item_spool_replay(&request->spool, add_item, request, error) && flush(request, error);
}

static void note_invalid(struct request *request, const struct error *error) {
    if (request->invalid_lines < ITEM_NOTES_MAX)
        cli_note(request->cli, "line %zu: %s", request->file.number, error->message);
    else if (request->invalid_lines == ITEM_NOTES_MAX)
        cli_note(request->cli, "more than %d lines are invalid; from line %zu on, they are only counted",
                 ITEM_NOTES_MAX, request->file.number);
    request->invalid_lines++;
    tally_add(&request->tally, LEASE_OUTCOME_MALFORMED, 1);
}

static bool send_file(struct request *request, struct error *error) {
    for (bool is_ok = true; is_ok;)
        switch (item_file_next(&request->file, error)) {
        case ITEM_READ:
            is_ok = take_item(request, error);
            break;
        case ITEM_SKIPPED:
        case ITEM_IDLE:
            is_ok = flush(request, error);
            break;
        case ITEM_END:
            return send_held_back(request, error);
        case ITEM_ERROR:
            return flush(request, error) &&
                   error_prefix(error, is_held_back(request) ? "nothing was requested" : "stopped");
        case ITEM_INVALID:
            note_invalid(request, error);
            break;
        }
    return false;
}

static bool read_format(const struct arguments *arguments, struct item_file *file, struct error *error) {
    static const struct {
        const char *name;
        enum item_format format;
    } formats[] = {{"names", ITEM_VERBATIM}, {"jsonl", ITEM_JSON}, {"csv", ITEM_CSV}, {"tsv", ITEM_TSV}};
    const char *name = arguments_text(arguments, "format");
    for (size_t i = 0; name != NULL && i < sizeof formats / sizeof *formats; i++)
        if (strcmp(name, formats[i].name) == 0)
            file->format = formats[i].format;
    if (name != NULL && file->format == ITEM_DETECT)
        return error_set(error, ERROR_REJECT, "usage", "--format must be names, jsonl, csv or tsv, not '%s'", name);
    if (!arguments_has(arguments, "null"))
        return true;
    if (name != NULL && file->format != ITEM_VERBATIM)
        return error_set(error, ERROR_REJECT, "usage", "--null applies only to names, not to %s", name);
    file->format = ITEM_NUL;
    return true;
}

static bool read_options(struct request *request, struct error *error) {
    const struct arguments *arguments = &request->cli->arguments;
    struct item_file *file = &request->file;
    file->columns.column = arguments_text(arguments, "column");
    file->columns.payload = arguments_text(arguments, "payload");
    file->is_url_encoded = arguments_has(arguments, "url-decode");
    file->is_verbatim = file->is_url_encoded || arguments_has(arguments, "verbatim");
    file->is_grouped = arguments_has(arguments, "group");
    if (!read_format(arguments, file, error))
        return false;
    bool has_columns = file->columns.column != NULL || file->columns.payload != NULL;
    if (has_columns && file->format == ITEM_DETECT)
        file->format = ITEM_CSV;
    if (has_columns && file->format != ITEM_CSV && file->format != ITEM_TSV)
        return error_set(error, ERROR_REJECT, "usage", "--column and --payload apply only to csv and tsv");
    if (file->columns.column != NULL && *file->columns.column == '\0')
        return error_set(error, ERROR_REJECT, "usage", "--column is empty");
    return arguments_duration_ms(arguments, "delay", &request->delay_ms, error) &&
           (request->delay_ms <= LEASE_DELAY_MS_MAX ||
            error_set(error, ERROR_REJECT, "usage", "--delay must be at most 30 days"));
}

static enum cli_exit summarize(const struct tally *tally) {
    enum cli_exit code = tally_print(tally);
    if (tally->counts[LEASE_OUTCOME_FINAL] > 0)
        cli_note(tally->cli, "`final` names have already ended; --again runs them again");
    return tally->counts[LEASE_OUTCOME_MALFORMED] > 0 ? CLI_DATA : code;
}

static enum cli_exit await_all(struct request *request) {
    struct error error;
    size_t failed = 0;
    if (!item_wait(request->cli, request->cli->arguments.words[0], &request->sent, &failed, &error))
        return cli_fail_with(request->cli, &error);
    return request->tally.counts[LEASE_OUTCOME_MALFORMED] > 0 ? CLI_DATA : failed > 0 ? CLI_NO : CLI_YES;
}

/* Before anything is sent. */
static bool can_wait(struct cli *cli, struct error *error) {
    struct db *db = NULL;
    bool is_ok = cli_connect(cli, 0, CLI_QUERY_MS, &db, error) && db_execute(db, "SELECT FROM lease.kinds", error);
    db_free(db);
    return is_ok;
}

static enum cli_exit send_all(struct request *request, int64_t wait_ms) {
    struct cli *cli = request->cli;
    const struct exchange_options settings = {.kind = cli->arguments.words[0],
                                              .command = LEASE_COMMAND_REQUEST,
                                              .wait_ms = wait_ms,
                                              .on_result = count_result,
                                              .context = request};
    struct error error;
    compose_make_id(request->subject);
    bool waits = arguments_has(&cli->arguments, "until-done");
    bool is_ok = (!waits || can_wait(cli, &error)) && exchange_open(cli, &settings, &request->exchange, &error) &&
                 send_file(request, &error);
    exchange_free(request->exchange);
    if (is_ok && request->tally.total == 0)
        cli_note(cli, "the input has no items");
    if (is_ok && waits)
        return await_all(request);
    enum cli_exit code = summarize(&request->tally);
    return is_ok ? code : cli_fail_with(cli, &error);
}

static enum cli_exit list_all(struct request *request) {
    static const struct output_column columns[] = {
        {"lease", "NAME", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"payload", "PAYLOAD", OUTPUT_VALUE, OUTPUT_EVERYWHERE},
    };
    struct cli *cli = request->cli;
    struct error error;
    output_begin(&request->listing, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    bool is_ok = send_file(request, &error);
    size_t count = output_end(&request->listing);
    if (!is_ok)
        return cli_fail_with(cli, &error);
    cli_note(cli, "%zu to request, %zu invalid; nothing was sent", count, request->tally.total);
    return request->tally.total > 0 ? CLI_DATA : CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    const char *path = cli->arguments.word_count > 1 ? cli->arguments.words[1] : "-";
    struct request request = {.cli = cli, .file = {.cli = cli, .path = path}, .tally = {.cli = cli}};
    struct error error;
    int64_t wait_ms = 0;
    enum cli_exit code;
    if (!read_options(&request, &error) || !word_read_wait(&cli->arguments, &wait_ms, &error))
        return cli_fail_usage(cli, &error);
    int descriptor = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0)
        return cli_fail(cli, CLI_DATA, NULL, "cannot open %s: %s", path, strerror(errno));
    struct stat status;
    request.is_regular_file = fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode);
    event_prepare();
    if (item_text_open(descriptor, arguments_text(&cli->arguments, "encoding"), &request.file.source, &error))
        code = arguments_has(&cli->arguments, "dry-run") ? list_all(&request) : send_all(&request, wait_ms);
    else
        code = cli_fail_usage(cli, &error);
    item_message_release(&request.message);
    item_groups_release(&request.groups);
    item_spool_release(&request.spool);
    item_spool_release(&request.sent);
    item_file_release(&request.file);
    close(descriptor);
    return code;
}

const struct cli_command command_request = {
    .name = "request",
    .usage = "KIND [FILE|-] [--dry-run] [--column TITLE] [--again] [--delay DURATION]",
    .summary = "add items to a pool from a file or standard input",
    .help =
        "Reads one name per line; or one JSON object per line, such as {\"lease\": \"logs/a.gz\", \"payload\":\n"
        "{\"version\": \"7\"}}; or a CSV or TSV table. The input may be gzipped. Prints a count by outcome.\n"
        "\n"
        "An invalid line is reported with its number and counted as `malformed`; the others are still sent. Nothing\n"
        "is sent of a table whose rows do not fit its columns, or of a table or file with two payloads for a name.\n"
        "Names with surrounding white space, or that start with { \" # ` or //, need --format names.\n"
        "A name is one item, so sending a file twice is safe unless you use --again.\n"
        "\n"
        "Exit code 65 if a line was invalid, otherwise 1 if an item was refused because it is being worked on\n"
        "(`held`) or has ended (`final`). Needs write access to the kind's topic. With --until-done, 1 means that\n"
        "an item did not finish. That also needs the role lease_reader, and can be interrupted and repeated.\n",
    .examples =
        "$ leasectl request cleanup expired-files.txt\n"
        "  requests a cleanup for each line\n"
        "$ leasectl request cleanup inventory.csv.gz --column 2 --url-decode --payload version=3 --group --dry-run\n"
        "  shows the items that an S3 inventory would give\n"
        "$ leasectl request delivery --again --delay 1h < messages.jsonl\n"
        "  delivers the messages again in an hour\n",
    .options = options,
    .words_least = 1,
    .words_most = 2,
    .run = run,
};

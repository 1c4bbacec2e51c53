/* leasectl send: one command onto its topic, and, when asked, its answer. */
#include "common/clock.h"
#include "common/kafka_producer.h"
#include "common/lease.h"
#include "common/token.h"
#include "coordinator/cli/commands.h"
#include "coordinator/compose/compose.h"
#include "coordinator/cli/commands/send.h"
#include "coordinator/report/text.h"
#include "coordinator/cli/messages/watch.h"
#include "coordinator/cli/messages/word.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* DELIVERY_MS: a person waits so long for the broker. WAIT_MS: --wait without a value. GRANT_BYTES: a grant's payload has
 * 64 KiB at most; there may be several of them in an array. ANNOUNCE_MS: a grant from the line may be told so long after it was decided. */
enum { DELIVERY_MS = 15000, WAIT_MS = 10000, POLL_MS = 200, ANNOUNCE_MS = 5000, GRANT_BYTES_MAX = 4 * 1024 * 1024, RECORD_BYTES_MAX = 1024 * 1024 };

static const struct argument_option options[] = {
    {"data", 'd', "JSON", "initial data as a JSON object; NAME=TEXT arguments override its fields"},
    {"grant", 'g', "FILE", "take holder, fence, claim_id and token from this grant ('-': stdin)"},
    {"wait", 'w', "[SECONDS]", "wait for the result (10 s) and print it; exit code 1 if refused"},
    {"grant-to", 0, "FILE", "with --wait: wait for the grant too and write it here, for --grant (mode 0600)"},
    {"id", 0, "ID", "the CloudEvents id; the same source and id again is a duplicate (default: a new one)"},
    {"subject", 0, "NAME", "the subject, if it would read as an option or a field: -x, year=2026"},
    {"source", 0, "SOURCE", "the CloudEvents source (default: /leasectl)"},
    {"traceparent", 0, "TEXT", "W3C trace context to propagate"},
    {"binary", 0, NULL, "CloudEvents in binary mode: attributes in headers"},
    {"structured", 0, NULL, "CloudEvents in structured mode: one JSON object (default)"},
    {0},
};

struct send {
    struct cli *cli;
    struct compose compose;
    struct document *grant;
    struct buf topic; /* full name */
    char id[COMPOSE_ID_SIZE];
    int64_t wait_ms; /* 0: does not wait */
    const char *grant_file;

    bool is_delivered;
    int32_t partition;
    int64_t offset;
    struct error failure;

    bool is_composed;  /* by another command of leasectl, which has no --source and --id */
    bool awaits_grant; /* `waiting` is not the end of it */
    bool *ret_had_holder; /* may be NULL */

    struct watch *watch;
    int64_t until_ms; /* monotonic: it is given up then */
    bool is_in_line, is_answered, is_granted;
    enum lease_outcome outcome;
    enum cli_exit code;
};

static volatile sig_atomic_t is_interrupted;

/* ---- what is to be sent ---- */

static bool read_all(int file, const char *path, struct buf *buf, struct error *error) {
    ssize_t got = 1;
    while (got != 0 && buf->size <= GRANT_BYTES_MAX) {
        buf_reserve(buf, 65536);
        got = read(file, buf->data + buf->size, 65536);
        if (got < 0 && errno != EINTR)
            return error_set(error, ERROR_REJECT, "not_readable", "%s: %s", path, strerror(errno));
        buf->size += got > 0 ? (size_t)got : 0;
    }
    if (buf->size > GRANT_BYTES_MAX)
        return error_set(error, ERROR_REJECT, "too_large", "%s is larger than %d bytes", path, GRANT_BYTES_MAX);
    return true;
}

static bool read_grant(struct send *send, const char *path, struct error *error) {
    struct buf text = BUF_INIT;
    int file = strcmp(path, "-") == 0 ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return error_set(error, ERROR_REJECT, "not_readable", "%s: %s", path, strerror(errno));
    bool is_ok = read_all(file, path, &text, error) && document_parse_last(buf_text(&text), text.size, &send->grant, error);
    if (file != STDIN_FILENO)
        close(file);
    if (text.data != NULL)
        token_wipe(text.data, text.size);
    buf_release(&text);
    if (!is_ok)
        return error_prefix(error, "--grant");
    if (!document_is_object(send->grant))
        return error_set(error, ERROR_REJECT, "not_a_grant", "--grant: %s contains no grant", path);
    return true;
}

/* NAME=TEXT or NAME:=JSON. A subject may hold '=' too, as in exports/year=2026/a.csv. */
static bool is_member(const char *word) {
    const char *equals = strchr(word, '=');
    return equals != NULL && word + strspn(word, "abcdefghijklmnopqrstuvwxyz_:") == equals;
}

/* TYPE [SUBJECT] WORD…; the subject may be left to the grant. */
static bool read_words(struct send *send, struct error *error) {
    const struct arguments *arguments = &send->cli->arguments;
    size_t next = 1;
    send->compose.type = arguments->words[0];
    buf_append_text(&send->topic, cli_topic_prefix(send->cli));
    if (!compose_topic(send->compose.type, &send->topic))
        return error_set(error, ERROR_REJECT, "usage",
                         "invalid type '%s': use KIND.COMMAND, such as settlement.start, cleanup.claim, settlement.renew",
                         send->compose.type);
    send->compose.subject = arguments_text(arguments, "subject");
    if (send->compose.subject == NULL && arguments->word_count > 1 && !is_member(arguments->words[1]))
        send->compose.subject = arguments->words[next++];
    if (send->grant != NULL && !compose_add_grant(&send->compose, send->grant, error))
        return false;
    if (send->compose.subject == NULL)
        return error_set(error, ERROR_REJECT, "usage", "missing subject (the lease, or the worker for a claim): leasectl send %s %s",
                         send->compose.type, "SUBJECT …");
    for (; next < arguments->word_count; next++)
        if (!compose_add(&send->compose, arguments->words[next], error))
            return false;
    return true;
}

static bool read_arguments(struct send *send, struct error *error) {
    const struct arguments *arguments = &send->cli->arguments;
    const char *grant = arguments_text(arguments, "grant"), *id = arguments_text(arguments, "id"),
               *source = arguments_text(arguments, "source");
    compose_make_id(send->id);
    send->compose.id = id ? id : send->id;
    send->compose.source = source ? source : "/leasectl";
    send->compose.traceparent = arguments_text(arguments, "traceparent");
    send->compose.is_binary = arguments_has(arguments, "binary");
    send->grant_file = arguments_text(arguments, "grant-to");
    send->wait_ms = arguments_has(arguments, "wait") ? WAIT_MS : 0;
    if (!arguments_duration_ms(arguments, "wait", &send->wait_ms, error))
        return false;
    if (send->compose.is_binary && arguments_has(arguments, "structured"))
        return error_set(error, ERROR_REJECT, "usage", "--binary or --structured, not both");
    if (send->grant_file != NULL && send->wait_ms == 0)
        return error_set(error, ERROR_REJECT, "usage", "--grant-to needs --wait");
    return (grant == NULL || read_grant(send, grant, error)) &&
           compose_begin(&send->compose, arguments_text(arguments, "data"), error) && read_words(send, error);
}

/* ---- sending it ---- */

static void note_delivery(void *context, uint64_t number, int32_t partition, int64_t offset, const struct error *error) {
    struct send *send = context;
    (void)number;
    if (error != NULL) {
        send->failure = *error;
        return;
    }
    send->is_delivered = true;
    send->partition = partition;
    send->offset = offset;
}

static bool produce(struct send *send, struct error *error) {
    struct kafka_settings settings;
    struct kafka_producer *producer = NULL;
    if (!cli_get_kafka(send->cli, &settings, error))
        return false;
    const struct kafka_producer_options producer_options = {.settings = &settings, .delivery_ms = DELIVERY_MS,
                                                            .record_bytes = RECORD_BYTES_MAX,
                                                            .delivered = note_delivery, .context = send};
    if (!kafka_producer_new(&producer_options, &producer, error))
        return false;
    const struct kafka_record record = compose_record(&send->compose, buf_text(&send->topic));
    int32_t partitions = 0;
    /* Asked first: a topic that is not there would only show as a delivery that times out. */
    bool is_ok = kafka_producer_partition_count(producer, record.topic, DELIVERY_MS, &partitions, error) &&
                 kafka_producer_send(producer, &record, DELIVERY_MS, error) &&
                 kafka_producer_flush(producer, DELIVERY_MS + 1000, error);
    kafka_producer_free(producer);
    if (is_ok && !send->is_delivered) {
        *error = send->failure;
        return false;
    }
    return is_ok;
}

static void show_sent(struct send *send) {
    static const struct output_column columns[] = {
        {"type", "TYPE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},       {"subject", "SUBJECT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"source", "SOURCE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},    {"id", "ID", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
        {"topic", "TOPIC", OUTPUT_TEXT, OUTPUT_EVERYWHERE},     {"partition", "PARTITION", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
        {"offset", "OFFSET", OUTPUT_NUMBER, OUTPUT_EVERYWHERE},
    };
    char partition[16], offset[24];
    struct cli *cli = send->cli;
    snprintf(partition, sizeof partition, "%d", send->partition);
    snprintf(offset, sizeof offset, "%lld", (long long)send->offset);
    output_record(cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof columns[0],
                  (const char *const[]){send->compose.type, send->compose.subject, send->compose.source, send->compose.id,
                                        buf_text(&send->topic), partition, offset});
}

/* ---- its answer ---- */

/* Reads to every end first: what is there already is older than the command, and nothing newer can be missed. */
static bool open_watch(struct send *send, struct error *error) {
    static const enum topic_id topics[] = {TOPIC_RESULTS, TOPIC_DEAD_LETTERS, TOPIC_GRANTS};
    size_t count = send->grant_file ? 3 : 2; /* who does not want a grant needs no right to read them */
    return watch_open(send->cli, topics, count, WATCH_END, &send->watch, error) && watch_catch_up(send->watch, DELIVERY_MS, error);
}

static bool is_from(const struct send *send, const struct document *value, const char *topic_path,
                    const char *partition_path, const char *offset_path) {
    int64_t partition = -1, offset = -1;
    const char *topic = document_text(value, topic_path);
    return topic != NULL && strcmp(topic, buf_text(&send->topic)) == 0 &&
           document_number(value, partition_path, &partition) && partition == send->partition &&
           document_number(value, offset_path, &offset) && offset == send->offset;
}

static bool names_command(const struct send *send, const struct document *value) {
    const char *id = document_text(value, "command.id"), *source = document_text(value, "command.source");
    return id != NULL && source != NULL && strcmp(id, send->compose.id) == 0 && strcmp(source, send->compose.source) == 0;
}

static void show_record(struct send *send, const struct watch_record *record) {
    struct buf line = BUF_INIT;
    if (output_is_table(send->cli->format))
        watch_describe(record, send->cli->colored, &line);
    else
        document_format(record->value, &line);
    fprintf(send->cli->out, "%s\n", buf_text(&line));
    fflush(send->cli->out);
    buf_release(&line);
}

static void note_interrupt(int number) {
    (void)number;
    is_interrupted = 1;
}

/* From here on Ctrl-C is heard, once: it has something to say. */
static void join_line(struct send *send, const struct watch_record *record) {
    const struct sigaction action = {.sa_handler = note_interrupt, .sa_flags = (int)SA_RESETHAND};
    struct buf left = BUF_INIT;
    int64_t left_ms = 0;
    document_number(record->value, "remaining_ms", &left_ms);
    text_format_duration_ms(left_ms, &left);
    cli_note(send->cli, "queued for up to %s; 'leasectl line' shows the blocking lease", buf_text(&left));
    buf_release(&left);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    send->is_in_line = true;
    send->until_ms = clock_monotonic_us() / 1000 + left_ms + ANNOUNCE_MS;
}

/* What becomes of a start in line comes of no message, and names the one that asked. */
static bool is_answer(const struct send *send, const struct document *value) {
    return send->is_in_line ? names_command(send, value) && !document_has(value, "origin")
                            : is_from(send, value, "origin.topic", "origin.partition", "origin.offset");
}

static void explain_out_of_step(const struct send *send, const struct document *result) {
    const char *state = document_text(result, "state"), *reason = document_text(result, "reason");
    const char *finding = send->compose.data != NULL ? document_text(send->compose.data, "what") : NULL;
    struct cli *cli = send->cli;
    if (send->compose.data != NULL && document_has(send->compose.data, "seen"))
        cli_note(cli, "nothing was dismissed: it has changed, or was answered, since you read it. Read 'leasectl stuck' again. If you have "
                      "booked corrections for it, book its differences once more, because a redo or another change can outdate them");
    else if (reason != NULL && strcmp(reason, "needs_requeue") == 0)
        cli_note(cli, "nothing was retried: the file of a cancelled deletion may be in use again. Queue it again in the application, "
                      "or bring all withdrawn rows back with 'leasectl outbox withdraw KIND --requeue'");
    else if (reason != NULL && strcmp(reason, "unseen") == 0)
        cli_note(cli, "nothing was dismissed. " WORD_UNSEEN_ADVICE);
    else if (finding != NULL && strcmp(finding, "doubts") != 0)
        cli_note(cli, "nothing was changed: the period is not listed for %s; see 'leasectl stuck'", finding);
    else if (state != NULL && strcmp(state, "held") == 0)
        cli_note(cli, "nothing was changed: the work is unfenced, so no fence can stop it; see 'leasectl cases'");
    else if (state != NULL)
        cli_note(cli, "nothing was changed: the lease is already %s and has no holder", state);
}

/* Returns false unless the reason is that of a transfer's cancel. */
static bool explain_transfer(struct cli *cli, const char *reason) {
    if (reason != NULL && strcmp(reason, "already_paid") == 0)
        cli_note(cli, "nothing was stopped: the transfer is paid, and waits only to be booked");
    else if (reason != NULL && strcmp(reason, "perhaps_paid") == 0)
        cli_note(cli, "no further attempt sends it, but the bank may have it already: 'leasectl stuck' lists it as undecided");
    else
        return false;
    return true;
}

/* The only composed start is that of a hold. */
static void explain_unguarded(struct cli *cli, const char *reason) {
    if (reason != NULL && strcmp(reason, "not_guarded") == 0)
        cli_note(cli, "a hold blocks no edit in the application's database. To keep out only other runs, add --force");
}

static bool take_result(struct send *send, const struct watch_record *record) {
    enum lease_outcome outcome = LEASE_OUTCOME_COUNT;
    const char *name = document_text(record->value, "outcome"), *lease = document_text(record->value, "lease");
    if (!is_answer(send, record->value))
        return false;
    /* Items of a command over many may have a record each, which names it too. */
    if (lease == NULL || strcmp(lease, send->compose.subject) != 0)
        return false;
    /* An event that came of the command later names it too; the answer is the one that is an outcome. */
    if (name == NULL || !lease_outcome_parse(name, strlen(name), &outcome))
        return false;
    if (outcome == LEASE_OUTCOME_WAITING && send->awaits_grant) {
        join_line(send, record);
        return true;
    }
    show_record(send, record);
    if (send->is_composed && !explain_transfer(send->cli, document_text(record->value, "reason")) && outcome == LEASE_OUTCOME_OUT_OF_STEP)
        explain_out_of_step(send, record->value);
    if (send->is_composed)
        explain_unguarded(send->cli, document_text(record->value, "reason"));
    if (send->ret_had_holder != NULL)
        *send->ret_had_holder = document_text(record->value, "holder") != NULL;
    send->is_answered = true;
    send->outcome = outcome;
    send->code = lease_outcome_is_refusal(outcome) ? CLI_NO : CLI_YES;
    return true;
}

static void take_dead_letter(struct send *send, const struct watch_record *record) {
    if (!is_from(send, record->value, "topic", "partition", "offset"))
        return;
    show_record(send, record);
    cli_note(send->cli, "the message could not be identified and became a dead letter; see 'leasectl dlq ls'");
    send->is_answered = true;
    send->code = CLI_NO;
}

static enum cli_exit write_grant(struct send *send, const struct document *grant) {
    struct buf text = BUF_INIT;
    int file = open(send->grant_file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (file < 0)
        return cli_fail(send->cli, CLI_DATA, NULL, "%s: %s", send->grant_file, strerror(errno));
    document_format(grant, &text);
    buf_append_byte(&text, '\n');
    bool is_written = fchmod(file, 0600) == 0 && write(file, text.data, text.size) == (ssize_t)text.size;
    is_written = close(file) == 0 && is_written;
    token_wipe(text.data, text.size);
    buf_release(&text);
    return is_written ? CLI_YES : cli_fail(send->cli, CLI_DATA, NULL, "could not write all of %s", send->grant_file);
}

static enum cli_exit take_grant(struct send *send, const struct watch_record *record) {
    if (send->is_granted || !names_command(send, record->value))
        return CLI_YES;
    send->is_granted = true;
    return write_grant(send, record->value);
}

static bool wants_more(const struct send *send) {
    if (!send->is_answered)
        return true;
    return send->code == CLI_YES && send->grant_file != NULL && !send->is_granted;
}

static enum cli_exit leave_unanswered(struct send *send) {
    struct buf next = BUF_INIT;
    buf_append_text(&next, "check that a coordinator is running; ");
    if (send->is_composed) { /* of a fence that was seen, or under the same name: a second one finds the first */
        buf_append_text(&next, "repeating the command is safe. To see whether it was decided: leasectl timeline ");
        text_append_shell_lease(&next, send->compose.type, send->compose.subject);
    } else {
        buf_append_text(&next, "sending it again with the same --source and --id is safe");
    }
    cli_fail(send->cli, CLI_TEMPORARY, buf_text(&next), "no result within %lld ms; the command is %s/%d@%lld, id %s", (long long)send->wait_ms,
             buf_text(&send->topic), send->partition, (long long)send->offset, send->compose.id);
    buf_release(&next);
    return CLI_TEMPORARY;
}

static enum cli_exit leave_line(struct send *send) {
    if (is_interrupted) {
        struct buf next = BUF_INIT;
        buf_append_text(&next, "run it again to keep waiting. To leave the queue: leasectl leave ");
        text_append_shell_lease(&next, send->compose.type, send->compose.subject);
        buf_append_text(&next, " --holder ");
        text_append_shell_word(&next, document_text(send->compose.data, "holder"));
        cli_fail(send->cli, CLI_TEMPORARY, buf_text(&next), "the start is still queued and may be granted without notice");
        buf_release(&next);
        return CLI_TEMPORARY;
    }
    return cli_fail(send->cli, CLI_TEMPORARY, "'leasectl who RESOURCE' shows the holder; try again with a longer --line",
                    "the wait timed out, and nothing was granted");
}

/* Done, but not what was asked for: whoever goes by the exit code should know. */
static void note_what_is_open(const struct send *send) {
    if (send->outcome == LEASE_OUTCOME_WAITING && !send->is_granted)
        cli_note(send->cli, "nothing is granted yet: a grant may follow before the wait times out");
    if (send->outcome == LEASE_OUTCOME_PARKED)
        cli_note(send->cli, "the edit is not applied yet: 'leasectl edits' shows the blocking lease");
}

static enum cli_exit wait_answer(struct send *send) {
    struct watch_record record;
    struct error error = {0};
    send->until_ms = clock_monotonic_us() / 1000 + send->wait_ms;
    while (wants_more(send) && !is_interrupted && clock_monotonic_us() / 1000 < send->until_ms) {
        enum watch_event event = watch_next(send->watch, POLL_MS, &record, &error);
        if (event == WATCH_ERROR && error.kind != ERROR_RETRY)
            return cli_fail_with(send->cli, &error);
        if (event != WATCH_RECORD)
            continue;
        enum cli_exit code = CLI_YES;
        if (record.topic == TOPIC_RESULTS)
            take_result(send, &record);
        else if (record.topic == TOPIC_DEAD_LETTERS)
            take_dead_letter(send, &record);
        else
            code = take_grant(send, &record);
        if (code != CLI_YES)
            return code;
    }
    if (!send->is_answered)
        return send->is_in_line ? leave_line(send) : leave_unanswered(send);
    if (wants_more(send))
        return cli_fail(send->cli, CLI_TEMPORARY, "'leasectl tail grants --holder NAME -o json' shows the grant when it arrives",
                        "the command was accepted, but no grant came within %lld ms", (long long)send->wait_ms);
    note_what_is_open(send);
    return send->code;
}

static enum cli_exit send_and_wait(struct send *send) {
    struct error error;
    if (send->wait_ms > 0 && send->cli->format == OUTPUT_TSV) {
        error_set(&error, ERROR_REJECT, "usage", "a result cannot be shown as TSV: use -o jsonl");
        return cli_fail_usage(send->cli, &error);
    }
    compose_finish(&send->compose);
    if (send->wait_ms > 0 && !open_watch(send, &error))
        return cli_fail_with(send->cli, &error);
    if (!produce(send, &error))
        return cli_fail_with(send->cli, &error);
    if (send->wait_ms > 0)
        return wait_answer(send);
    show_sent(send);
    return CLI_YES;
}

enum cli_exit send_composed(struct cli *cli, const struct compose *compose, int64_t wait_ms, bool awaits_grant, bool *ret_had_holder) {
    struct send send = {.cli = cli, .compose = *compose, .wait_ms = wait_ms, .is_composed = true, .awaits_grant = awaits_grant,
                        .ret_had_holder = ret_had_holder};
    compose_make_id(send.id);
    send.compose.id = send.id;
    send.compose.source = "/leasectl";
    buf_append_text(&send.topic, cli_topic_prefix(cli));
    enum cli_exit code = compose_topic(compose->type, &send.topic)
                             ? send_and_wait(&send)
                             : cli_fail(cli, CLI_USAGE, NULL, "invalid command type '%s'", compose->type);
    watch_free(send.watch);
    compose_release(&send.compose);
    buf_release(&send.topic);
    return code;
}

/* Checked before sending: a grant that cannot be saved would hold its lease until the expiry. Changes no file. */
static bool can_write(const char *path) {
    struct stat status;
    if (lstat(path, &status) != 0) {
        int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        return file >= 0 && close(file) == 0 && unlink(path) == 0;
    }
    errno = S_ISDIR(status.st_mode) ? EISDIR : ELOOP;
    return !S_ISDIR(status.st_mode) && !S_ISLNK(status.st_mode) && access(path, W_OK) == 0;
}

static enum cli_exit run(struct cli *cli) {
    struct send send = {.cli = cli};
    struct error error;
    enum cli_exit code = CLI_YES;
    if (!read_arguments(&send, &error))
        code = strcmp(error.code, "usage") == 0 ? cli_fail_usage(cli, &error) : cli_fail_with(cli, &error);
    else if (send.grant_file != NULL && !can_write(send.grant_file))
        code = cli_fail(cli, CLI_DATA, "nothing was sent; give --grant-to a writable file", "%s: %s", send.grant_file, strerror(errno));
    else
        code = send_and_wait(&send);
    watch_free(send.watch);
    compose_release(&send.compose);
    document_free(send.grant);
    buf_release(&send.topic);
    return code;
}

const struct cli_command command_send = {
    .name = "send",
    .usage = "TYPE [SUBJECT] [NAME=TEXT | NAME:=JSON]... [--grant FILE] [--wait[=SECONDS]]",
    .summary = "send a command and show its result",
    .help =
        "Sends one CloudEvent to <kind>.events, or a renewal to lease.renewals. The key is SUBJECT: the\n"
        "lease, or the worker for a claim. NAME=TEXT sets a data field to a string, or to a number or boolean\n"
        "where the protocol has one. NAME:=JSON sets any JSON value. The coordinator validates the command.\n"
        "\n"
        "A holder's commands (renew, advance, finish, fail, release, cover, begin) need the grant's holder,\n"
        "fence, claim_id and token. --grant reads them from the last grant in a file, and makes SUBJECT\n"
        "optional. Use it for tokens, because other users can see a command line.\n"
        "\n"
        "With --wait, the exit code is 0 if the command was accepted and 1 if refused. `waiting` also gives\n"
        "0, although nothing is granted yet. A command for many items (items:=JSON, with the holder as\n"
        "SUBJECT) gives 0; -o json shows each item's outcome.\n",
    .examples =
        "$ leasectl send settlement.start 2026-10 holder=run-a ttl_ms=2000 resources:='[\"contract/a1\"]' --wait --grant-to g.json\n"
        "  starts a settlement, prints the result and saves the grant\n"
        "$ leasectl send settlement.renew --grant g.json --wait\n"
        "  renews it\n"
        "$ leasectl send settlement.finish --grant g.json result:='{\"total\":\"70\"}' --wait=5\n"
        "  finishes it; exit code 1 and `stale` if there is a newer grant\n"
        "$ leasectl send cleanup.request file-17-again payload:='{\"file\":\"file-17\"}'\n"
        "$ leasectl send cleanup.claim worker-1 credit_total=1 refresh=1 wait_ms=5000 --wait --grant-to g.json\n"
        "  requests an item, then claims one\n"
        "$ leasectl tail grants --holder run-a -o json | leasectl send settlement.release --grant -\n"
        "  releases run-a's latest grant\n",
    .options = options,
    .words_least = 1,
    .words_most = ARGUMENTS_WORDS_MAX,
    .run = run,
};

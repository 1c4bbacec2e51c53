/* leasectl dlq show: one dead letter, byte for byte. */
#include "common/headers.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/dlq/letters.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/cli/json_build.h"
#include "coordinator/report/text.h"

#include <string.h>

static const struct argument_option options[] = {
    {"raw", 0, NULL, "print only the raw value"},
    {0},
};

struct show {
    struct db *db;
    struct report_rows rows;  /* what is known of it */
    struct db_result *letter; /* the letter */
};

static bool ask(struct cli *cli, struct show *show, struct error *error) {
    const char *parameters[LETTERS_PARAMETERS] = {[LETTERS_NUMBERS] = cli->arguments.words[0]};
    struct db_params params;
    if (!cli_connect(cli, 0, CLI_QUERY_MS, &show->db, error) ||
        !report_ask(show->db, &report_dead_letters, parameters, 1, &show->rows, error))
        return false;
    db_params_init(&params);
    db_param_text(&params, cli->arguments.words[0]);
    bool is_ok = db_query(show->db, NULL, cli_query("dlq/letter"), &params, &show->letter, error);
    db_params_release(&params);
    return is_ok;
}

static const void *part(const struct show *show, size_t column, size_t *ret_size) {
    *ret_size = 0;
    return db_is_null(show->letter, 0, column) ? NULL : db_bytea(show->letter, 0, column, ret_size);
}

/* ---- for people ---- */

static void print_bytes(struct cli *cli, const char *name, const void *bytes, size_t size) {
    struct buf text = BUF_INIT;
    text_append_escaped(&text, bytes != NULL ? bytes : "(null)", bytes != NULL ? size : strlen("(null)"));
    fprintf(cli->out, "%s%s\n", name, buf_text(&text));
    buf_release(&text);
}

static void print_header(struct cli *cli, const struct message_header *header) {
    struct buf name = BUF_INIT;
    buf_append_text(&name, "header     ");
    text_append_escaped(&name, header->name, header->name_size);
    buf_append_text(&name, ": ");
    print_bytes(cli, buf_text(&name), header->value, header->value_size);
    buf_release(&name);
}

static void print_text(struct cli *cli, const struct show *show, const char *const *values) {
    size_t size, position = 0;
    struct message_header header;
    output_record(cli->out, cli->format, cli->colored, report_dead_letters.columns, report_dead_letters.column_count, values);
    const uint8_t *headers = part(show, 2, &size);
    while (headers_next(headers, size, &position, &header))
        print_header(cli, &header);
    const void *key = part(show, 0, &size);
    print_bytes(cli, "key        ", key, size);
    const void *value = part(show, 1, &size);
    print_bytes(cli, "value      ", value, size);
}

/* ---- for programs ---- */

static json_t *build_headers(const struct show *show) {
    size_t size, position = 0;
    struct message_header header;
    const uint8_t *headers = part(show, 2, &size);
    json_t *list = json_build_array();
    while (headers_next(headers, size, &position, &header)) {
        json_t *entry = json_build_object();
        json_build_set(entry, "name", json_build_string(header.name, header.name_size));
        json_build_set_bytes(entry, "value", header.value, header.value_size);
        json_build_add(list, entry);
    }
    return list;
}

static void print_json(struct cli *cli, const struct show *show, const char *const *values) {
    struct buf json = BUF_INIT;
    size_t size;
    json_t *letter = json_build_object();
    for (size_t i = LETTER_NUMBER; i < LETTER_COLUMNS; i++) {
        const struct output_column *column = &report_dead_letters.columns[i];
        if (values[i] != NULL && column->kind == OUTPUT_NUMBER)
            json_build_set(letter, column->name, json_integer(strtoll(values[i], NULL, 10)));
        else if (values[i] != NULL)
            json_build_set_bytes(letter, column->name, values[i], strlen(values[i]));
    }
    const void *key = part(show, 0, &size);
    json_build_set_bytes(letter, "key", key, size);
    const void *value = part(show, 1, &size);
    json_build_set_bytes(letter, "value", value, size);
    json_build_set(letter, "headers", build_headers(show));
    json_build_finish(letter, &json);
    fprintf(cli->out, "%s\n", buf_text(&json));
    buf_release(&json);
}

static enum cli_exit print(struct cli *cli, const struct show *show) {
    const char *values[OUTPUT_COLUMNS_MAX];
    size_t size;
    if (show->rows.count == 0 || db_rows(show->letter) == 0)
        return cli_fail(cli, CLI_NO, "'leasectl dlq ls' lists them", "there is no dead letter %s", cli->arguments.words[0]);
    report_read(&show->rows, 0, values);
    if (arguments_has(&cli->arguments, "raw")) {
        const void *value = part(show, 1, &size);
        fwrite(value != NULL ? value : "", 1, size, cli->out);
        return CLI_YES;
    }
    if (output_is_table(cli->format))
        print_text(cli, show, values);
    else
        print_json(cli, show, values);
    cli_note(cli, "it may contain a holder's token: keep it as secret as lease.grants");
    return CLI_YES;
}

static enum cli_exit run(struct cli *cli) {
    struct show show = {0};
    struct error error;
    int64_t number;
    if (!text_parse_number(cli->arguments.words[0], &number)) {
        error_set(&error, ERROR_REJECT, "usage", "invalid dead letter number '%s'; 'leasectl dlq ls' shows the numbers",
                  cli->arguments.words[0]);
        return cli_fail_usage(cli, &error);
    }
    if (cli->format == OUTPUT_TSV) {
        error_set(&error, ERROR_REJECT, "usage", "a dead letter cannot be shown as TSV: use -o json");
        return cli_fail_usage(cli, &error);
    }
    enum cli_exit code = ask(cli, &show, &error) ? print(cli, &show) : cli_fail_with(cli, &error);
    db_result_free(show.letter);
    report_release(&show.rows);
    db_free(show.db);
    return code;
}

const struct cli_command command_dlq_show = {
    .name = "dlq show",
    .usage = "NUMBER [--raw]",
    .summary = "show a dead letter's key, value and headers",
    .help =
        "Shows a dead letter and its message, with control characters escaped. JSON output uses base64 for\n"
        "bytes that are not text, and --raw prints the value unchanged. The message can contain a holder's\n"
        "token, so protect the output like lease.grants. Needs the role lease_operator; with read access to\n"
        "the topic, 'leasectl tail dead-letters -o json' shows the same.\n",
    .examples =
        "$ leasectl dlq show 4711\n"
        "  the message and why it was refused\n"
        "$ leasectl dlq show 4711 --raw > letter.bin\n"
        "  saves its value to a file\n",
    .options = options,
    .words_least = 1,
    .words_most = 1,
    .run = run,
};

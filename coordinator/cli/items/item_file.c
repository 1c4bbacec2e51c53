/* Items from lines; see item_file.h. */
#include "coordinator/cli/items/item_file.h"

#include "common/config_text.h"
#include "common/event_text.h"
#include "coordinator/cli/items/item_message.h"
#include "coordinator/cli/items/item_row.h"
#include "coordinator/report/text.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <utf8proc.h>

enum { LINE_BYTES_MAX = ITEM_ROW_BYTES_MAX, SAMPLE_SIZE = 65536 };
enum { EMPTY_RECORDS_MAX = 10000 }; /* no list of names has so many in a row, but /dev/zero or a disk image does */

#define NOT_UTF8 "not UTF-8 text: name its encoding, for example --encoding CP949"

/* ---- lines ---- */

static bool is_line_end(const struct item_file *file, char byte) {
    return file->format == ITEM_NUL ? byte == '\0' : byte == '\n' || (byte == '\r' && file->ends_lines_with_return);
}

/* Only the beginning of an overlong line is kept. */
static enum item_event read_line(struct item_file *file, struct error *error) {
    enum item_event event = ITEM_READ;
    while (event == ITEM_READ) {
        while (file->at < file->text.size) {
            char byte = file->text.data[file->at++];
            bool is_second_half = byte == '\n' && file->is_after_return;
            file->is_after_return = byte == '\r' && file->ends_lines_with_return;
            if (is_second_half)
                continue;
            if (is_line_end(file, byte))
                return ITEM_READ;
            if (file->line.size <= LINE_BYTES_MAX + 1)
                buf_append_byte(&file->line, byte);
        }
        buf_reset(&file->text);
        file->at = 0;
        event = file->is_idle ? ITEM_IDLE : item_text_read(file->source, &file->text, error);
        file->is_idle = false;
    }
    return event == ITEM_END && file->line.size > 0 ? ITEM_READ : event;
}

/* ---- names ---- */

static bool is_padded(const char *name) {
    char *trimmed = config_text_trim(name, strlen(name));
    bool is_shorter = strcmp(trimmed, name) != 0;
    free(trimmed);
    return is_shorter;
}

static const char *find_doubt(const char *name) {
    if (is_padded(name))
        return "starts or ends with white space";
    bool is_markup = strchr("{\"#`", *name) != NULL || strncmp(name, "//", 2) == 0;
    return is_markup ? "looks like JSON, quoted text or a comment" : NULL;
}

/* A comment decides nothing. An array counts as JSON, so that its lines are not taken for names. */
static enum item_format detect_format(const char *line) {
    if (*line == '{' || (*line == '[' && strchr("{\"]", line[1 + config_text_blank(line + 1)]) != NULL))
        return ITEM_JSON;
    return *line == '\0' || find_doubt(line) != NULL ? ITEM_DETECT : ITEM_NAMES;
}

static bool is_escape(const char *text) {
    return text[0] == '%' && isxdigit((unsigned char)text[1]) && isxdigit((unsigned char)text[2]);
}

/* As in forms, and in S3 inventories: + is a space. */
static bool decode_url(struct buf *name, struct error *error) {
    size_t size = 0;
    for (const char *at = name->data; *at != '\0'; at++) {
        char byte = *at;
        if (is_escape(at)) {
            byte = (char)strtol((const char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        } else if (byte == '%') {
            return error_set(error, ERROR_REJECT, "line", "the name is not URL-encoded: %% needs two hex digits");
        } else if (byte == '+') {
            byte = ' ';
        }
        name->data[size++] = byte;
    }
    name->data[name->size = size] = '\0';
    return true;
}

static void warn_of_escapes(struct item_file *file) {
    const char *mark = strpbrk(buf_text(&file->name), "%+");
    if (file->has_escape_warning || mark == NULL || (*mark == '%' && !is_escape(mark)))
        return;
    file->has_escape_warning = true;
    cli_note(file->cli, "warning: the name in line %zu may be URL-encoded, as in an S3 inventory; see --url-decode",
             file->number);
}

static bool finish_name(struct item_file *file, struct error *error) {
    if (file->is_url_encoded && !decode_url(&file->name, error))
        return false;
    if (event_text_id((struct slice){file->name.data, file->name.size}) == EVENT_REASON_NONE)
        return true;
    return error_set(error, ERROR_REJECT, "line", "%sa name must be " EVENT_RULE_ID "%s",
                     strchr(file->name.data, '\r') != NULL ? "the name contains a carriage return; " : "",
                     file->is_url_encoded ? "; or omit --url-decode, and decode the names in the worker" : "");
}

static bool parse_name(struct item_file *file, const char *text, struct error *error) {
    const char *doubt = file->format == ITEM_VERBATIM || file->format == ITEM_NUL ? NULL : find_doubt(text);
    buf_append_text(&file->name, text);
    return finish_name(file, error) &&
           (doubt == NULL ||
            error_set(error, ERROR_REJECT, "line", "the name %s; if that is intended, use --format names", doubt));
}

/* ---- JSON ---- */

static bool parse_json(struct item_file *file, const char *text, struct error *error) {
    return item_message_parse(text, &file->name, &file->payload, error);
}

/* ---- tables ---- */

static bool check_row(struct item_file *file, struct error *error) {
    if (is_padded(file->name.data))
        return error_set(error, ERROR_REJECT, "line", "the name starts or ends with white space");
    if (!file->is_url_encoded)
        warn_of_escapes(file);
    if (!finish_name(file, error))
        return false;
    if (file->payload.size == 0)
        return true;
    struct buf item = BUF_INIT;
    buf_append_text(&item, "{\"lease\":");
    buf_json_string(&item, file->name.data, file->name.size);
    buf_appendf(&item, ",\"payload\":%s}", file->payload.data);
    buf_reset(&file->name);
    buf_reset(&file->payload);
    bool is_valid = parse_json(file, item.data, error);
    buf_release(&item);
    return is_valid;
}

static enum item_event parse_row(struct item_file *file, const char *text, struct error *error) {
    enum item_event event = item_table_add_line(file->table, text, &file->name, &file->payload, error);
    return event == ITEM_READ && !check_row(file, error) ? ITEM_INVALID : event;
}

/* ---- the format ---- */

/* A single CR may be part of a name; only text without any LF can come from an old Mac. */
static bool has_only_returns(const char *text) {
    const char *first = strchr(text, '\r');
    return first != NULL && strchr(text, '\n') == NULL && (first[1] == '\0' || strchr(first + 1, '\r') != NULL);
}

/* The whole lines read so far, each ended by LF alone. */
static char *copy_sample(const struct item_file *file, bool has_ended) {
    struct buf sample = BUF_INIT;
    const char *line = buf_text(&file->text);
    line += config_text_blank(line);
    while (*line != '\0') {
        size_t size = strcspn(line, "\r\n");
        if (line[size] == '\0' && !has_ended)
            break;
        buf_append(&sample, line, size);
        buf_append_byte(&sample, '\n');
        line += size + strspn(line + size, "\r\n");
    }
    return buf_take(&sample, NULL);
}

static bool is_json(const char *sample) {
    enum item_format format = ITEM_DETECT;
    for (const char *line = sample; *line != '\0' && format == ITEM_DETECT; line = strchr(line, '\n') + 1) {
        char *trimmed = config_text_trim(line, strcspn(line, "\n"));
        format = detect_format(trimmed);
        free(trimmed);
    }
    return format == ITEM_JSON;
}

static void choose_format(struct item_file *file, const char *sample) {
    bool is_table = file->format == ITEM_CSV || file->format == ITEM_TSV;
    if (!is_table && (file->format != ITEM_DETECT || is_json(sample)))
        return;
    struct item_shape shape =
        item_shape_judge(sample, file->format == ITEM_TSV ? "\t" : ",\t;", file->columns.column, file->path);
    if (is_table || shape.verdict == ITEM_SHAPE_TABLE)
        file->table = item_table_new(file->cli, &file->columns, shape);
    else if (shape.verdict == ITEM_SHAPE_DOUBTFUL)
        cli_note(file->cli, "warning: the input may be a table, but each line is taken as a name, including the first; "
                            "say which it is with --column or --format names");
}

/* Some names in CP949 are also valid UTF-8, and would be sent garbled if only the others were refused. */
static bool check_encoding(const char *text, bool has_ended, struct error *error) {
    for (size_t number = 1; *text != '\0'; number++) {
        size_t size = strcspn(text, "\n");
        if ((text[size] == '\n' || has_ended) && !text_is_utf8(text, size))
            return error_set(error, ERROR_REJECT, "encoding", "line %zu: " NOT_UTF8, number);
        text += size + (text[size] == '\n');
    }
    return true;
}

/* Reads ahead, but a slow pipe is judged by its first lines. */
static bool examine(struct item_file *file, struct error *error) {
    enum item_event event = ITEM_READ;
    while (file->text.size < SAMPLE_SIZE &&
           (event == ITEM_READ || (event == ITEM_IDLE && strpbrk(buf_text(&file->text), "\r\n") == NULL)))
        event = item_text_read(file->source, &file->text, error);
    if (event == ITEM_ERROR)
        return false;
    file->is_idle = event == ITEM_IDLE;
    if (strlen(buf_text(&file->text)) < file->text.size)
        return error_set(error, ERROR_REJECT, "encoding",
                         "the input has NUL bytes: use --null for names that end in NUL, or --encoding UTF-16LE for "
                         "UTF-16 without a byte order mark; of compressed formats, only gzip is read");
    if (!check_encoding(buf_text(&file->text), event == ITEM_END, error))
        return false;
    file->ends_lines_with_return = has_only_returns(buf_text(&file->text));
    if (file->ends_lines_with_return)
        cli_note(file->cli, "warning: the input has no line feeds, so carriage returns are taken as line ends");
    char *sample = copy_sample(file, event == ITEM_END);
    choose_format(file, sample);
    free(sample);
    return true;
}

/* ---- items ---- */

static bool check_line(struct item_file *file, struct error *error) {
    struct buf *line = &file->line;
    if (file->format != ITEM_NUL && line->size > 0 && line->data[line->size - 1] == '\r')
        line->data[--line->size] = '\0';
    if (line->size > LINE_BYTES_MAX)
        return error_set(error, ERROR_REJECT, "line", "longer than %d bytes", LINE_BYTES_MAX);
    if (strlen(buf_text(line)) < line->size)
        return error_set(error, ERROR_REJECT, "line", "contains a NUL byte");
    return text_is_utf8(buf_text(line), line->size) || error_set(error, ERROR_REJECT, "line", NOT_UTF8);
}

static enum item_event parse_line(struct item_file *file, struct error *error) {
    file->empty_records = file->format == ITEM_NUL && file->line.size == 0 ? file->empty_records + 1 : 0;
    if (file->empty_records > EMPTY_RECORDS_MAX) {
        error_set(error, ERROR_REJECT, "line", "more than %d empty records in a row: this is not a list of names",
                  EMPTY_RECORDS_MAX);
        return ITEM_ERROR;
    }
    if (!check_line(file, error))
        return file->table != NULL ? ITEM_ERROR : ITEM_INVALID;
    const char *text = buf_text(&file->line), *start = text + config_text_blank(text);
    if (strncmp(text, UTF8_BYTE_ORDER_MARK, strlen(UTF8_BYTE_ORDER_MARK)) == 0) /* files get concatenated */
        text += strlen(UTF8_BYTE_ORDER_MARK);
    if (file->table != NULL)
        return parse_row(file, text, error);
    if (*start == '\0')
        return ITEM_SKIPPED;
    if (file->format == ITEM_DETECT)
        file->format = detect_format(start);
    if (file->format == ITEM_JSON && file->is_url_encoded) {
        error_set(error, ERROR_REJECT, "usage", "--url-decode does not apply to JSON Lines");
        return ITEM_ERROR;
    }
    bool is_valid = file->format == ITEM_JSON ? parse_json(file, text, error) : parse_name(file, text, error);
    return is_valid ? ITEM_READ : ITEM_INVALID;
}

/* The pool would keep the first payload and answer `requested` to both. */
static bool check_repeat(struct item_file *file, struct error *error) {
    bool has_payloads = (file->table != NULL || file->format == ITEM_JSON) && !file->is_grouped;
    size_t first = has_payloads ? item_seen_add(&file->seen, &file->name, &file->payload, file->number) : 0;
    file->has_conflict |= first > 0;
    return first == 0 || error_set(error, ERROR_REJECT, "line",
                                   "line %zu has the same name with another payload, and a name is one item: '%s'",
                                   first, file->name.data);
}

/* The coordinator's rules for a new name, so that a dry run gives its verdict. Only it knows the kind. */
static bool check_new_name(struct item_file *file, struct error *error) {
    const char *name = file->name.data;
    if (strncmp(name, "~bundle/", strlen("~bundle/")) == 0 && file->bundle_names++ < ITEM_NOTES_MAX)
        cli_note(file->cli, "line %zu: a kind with bundles refuses names that begin with ~bundle/", file->number);
    char *composed = file->is_verbatim ? NULL : memory_or_exit(utf8proc_NFC((const utf8proc_uint8_t *)name));
    bool is_composed = composed == NULL || strcmp(composed, name) == 0;
    free(composed);
    return is_composed ||
           error_set(error, ERROR_REJECT, "line",
                     "the name is not in Unicode form NFC (composed); if it is stored so, use --verbatim");
}

static enum item_event read_item(struct item_file *file, struct error *error) {
    enum item_event event = read_line(file, error);
    if (event == ITEM_END && file->table != NULL && !item_table_end(file->table, error))
        return ITEM_ERROR;
    if (event == ITEM_END || event == ITEM_IDLE)
        return event;
    file->number++;
    if (event == ITEM_READ)
        event = parse_line(file, error);
    buf_reset(&file->line);
    if (event == ITEM_ERROR)
        error_prefix(error, "line %zu", file->number);
    return event == ITEM_READ && !(check_new_name(file, error) && check_repeat(file, error)) ? ITEM_INVALID : event;
}

enum item_event item_file_next(struct item_file *file, struct error *error) {
    enum item_event event = ITEM_SKIPPED;
    if (!file->is_examined && file->format != ITEM_NUL && !examine(file, error))
        return ITEM_ERROR;
    file->is_examined = true;
    buf_reset(&file->name);
    buf_reset(&file->payload);
    while (event == ITEM_SKIPPED)
        event = read_item(file, error);
    return event;
}

void item_file_release(struct item_file *file) {
    item_text_free(file->source);
    item_table_free(file->table);
    item_seen_release(&file->seen);
    buf_release(&file->name);
    buf_release(&file->payload);
    buf_release(&file->text);
    buf_release(&file->line);
}

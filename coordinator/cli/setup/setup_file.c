/* See setup_file.h. */
#include "coordinator/cli/setup/setup_file.h"

#include "common/config_text.h"
#include "common/lease.h"
#include "coordinator/cli/setup/kind_settings.h"
#include "coordinator/cli/setup/kind_topic.h"
#include "coordinator/report/problems.h"
#include "coordinator/report/text.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_BYTES_MAX = 64 * 1024, SECTIONS_MAX = 200, KEYS_MAX = 32 };

/* An unfinished run skips only the effects whose keys are still there, so they outlast a year's end. */
#define KEEP_EFFECTS_MS (INT64_C(400) * 86400 * 1000)
#define KEEP_EFFECTS_MS_LEAST (INT64_C(30) * 86400 * 1000)

/* By enum setup_type. A key that ends with + takes a list. */
static const struct {
    const char *word;
    const char *name;    /* what must follow the word; NULL: nothing */
    const char *unnamed; /* the name if none follows */
    const char *keys[8];
} types[] = {
    {"application", .keys = {"name", "login", "forwarder_login", "keep_effects"}},
    {.word = "jobs"},
    {"guard", "TYPE", .keys = {"table", "child+", "reference+", "columns+", "query+", "leave_open+"}},
    {"fenced", "TABLE", .keys = {"column"}},
    {"transfers", "KIND", "transfers", {NULL}},
    {"files", "KIND", "files", {NULL}},
    {"kind", "KIND", .keys = {"mode", "outbox"}},
    {"kafka", .keys = {"application", "forwarder", "coordinator", "operator"}},
    {.word = "silenced"},
};
enum { TYPES = sizeof types / sizeof *types };

struct reader {
    struct setup_file *file;
    int line;
    struct error *error;
};

__attribute__((format(printf, 2, 3))) static bool refuse(const struct reader *reader, const char *format, ...) {
    char what[400];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    return error_set(reader->error, ERROR_REJECT, "setup_file", "%s:%d: %s", reader->file->path, reader->line, what);
}

static bool refuse_unknown(const struct reader *reader, const char *what, const char *word, const char *const *known,
                           size_t count) {
    const char *nearest = arguments_nearest(word, known, count);
    if (nearest != NULL)
        return refuse(reader, "unknown %s '%s'; did you mean '%s'?", what, word, nearest);
    struct buf all = BUF_INIT;
    for (size_t i = 0; i < count; i++)
        buf_appendf(&all, "%s%s", i > 0 ? ", " : "", known[i]);
    (void)refuse(reader, "unknown %s '%.60s'; use %s", what, word, count > 0 ? buf_text(&all) : "none here");
    buf_release(&all);
    return false;
}

/* Keys and the words of sections may have capitals, and a key the dashes of its option. */
static char *copy_word(const char *text, size_t size) {
    char *word = config_text_trim(text, size);
    for (char *at = word; *at != '\0'; at++)
        *at = (char)(*at == '-' ? '_' : tolower((unsigned char)*at));
    return word;
}

/* The offset of the first of `stops` outside SQL's quotes and parentheses, or of the end. */
static size_t span_to(const char *text, const char *stops) {
    size_t at = 0, depth = 0;
    for (char quote = 0; text[at] != '\0' && (quote != 0 || depth > 0 || strchr(stops, text[at]) == NULL); at++) {
        if (quote != 0)
            quote = (char)(text[at] == quote ? 0 : quote);
        else if (text[at] == '"' || text[at] == '`')
            quote = text[at];
        else if (text[at] == '(')
            depth++;
        else if (text[at] == ')' && depth > 0)
            depth--;
    }
    return at;
}

/* ---- sections ---- */

static bool check_name(const struct reader *reader, const struct setup_section *section) {
    const char *name = section->name, *word = types[section->type].word, *needed = types[section->type].name;
    if (needed == NULL ? name[0] != '\0' : name[0] == '\0')
        return refuse(reader, "write this section as [%s%s%s]", word, needed ? " " : "", needed ? needed : "");
    if (needed != NULL && section->type != SETUP_FENCED && !lease_kind_is_well_formed(name, strlen(name)))
        return refuse(reader, "invalid name '%.60s': use " KIND_NAME_RULE "%s", name,
                      section->type == SETUP_GUARD ? ". The key 'table' names the table" : "");
    for (const struct setup_section *other = reader->file->sections; other < section; other++)
        if (strcmp(other->name, name) == 0 &&
            (other->type == section->type || (setup_section_is_kind(other) && setup_section_is_kind(section))))
            return refuse(reader, "line %d has declared %s already", other->line, name[0] != '\0' ? name : word);
    return true;
}

static bool read_header(struct reader *reader, const char *line) {
    struct setup_file *file = reader->file;
    if (line[strlen(line) - 1] != ']')
        return refuse(reader, "a section's line must end with ]");
    if (file->count == SECTIONS_MAX)
        return refuse(reader, "the limit is %d sections", SECTIONS_MAX);
    char *inner = config_text_trim(line + 1, strlen(line) - 2);
    size_t size = 0, type = 0;
    while (inner[size] != '\0' && config_text_blank(inner + size) == 0)
        size++;
    char *word = copy_word(inner, size);
    const char *words[TYPES];
    for (size_t i = 0; i < TYPES; i++)
        words[i] = types[i].word;
    while (type < TYPES && strcmp(word, words[type]) != 0)
        type++;
    bool is_ok = type < TYPES || refuse_unknown(reader, "section", word, words, TYPES);
    if (is_ok) {
        const char *name = inner[size] == '\0' && types[type].unnamed != NULL ? types[type].unnamed : inner + size;
        file->sections = memory_resize(file->sections, ++file->count, sizeof *file->sections);
        file->sections[file->count - 1] = (struct setup_section){
            .type = (enum setup_type)type, .name = config_text_trim(name, strlen(name)), .line = reader->line};
        is_ok = check_name(reader, &file->sections[file->count - 1]);
    }
    free(inner);
    free(word);
    return is_ok;
}

/* ---- keys ---- */

static bool find_key(const struct reader *reader, const struct setup_section *section, const char *key,
                     bool *ret_is_list) {
    char *known[KEYS_MAX];
    size_t count = 0;
    bool is_known = false;
    for (const char *const *at = types[section->type].keys; *at != NULL; at++) {
        known[count] = memory_copy_bytes(*at, strcspn(*at, "+"));
        *ret_is_list |= strcmp(known[count++], key) == 0 && strchr(*at, '+') != NULL;
    }
    const char *option = NULL;
    for (size_t i = 0; setup_section_is_kind(section) && (option = kind_settings_option(i)) != NULL; i++)
        if (strcmp(option, "outbox-of") != 0)
            known[count++] = copy_word(option, strlen(option));
    for (size_t i = 0; i < count; i++)
        is_known |= strcmp(known[i], key) == 0;
    is_known = is_known || refuse_unknown(reader, "key", key, (const char *const *)known, count);
    while (count > 0)
        free(known[--count]);
    return is_known;
}

static bool is_one_of(const char *value, const char *one, const char *other) {
    return strcmp(value, one) == 0 || strcmp(value, other) == 0;
}

static bool check_setting(const struct reader *reader, const struct setup_section *section,
                          const struct setup_entry *entry) {
    struct error cause;
    if (strcmp(entry->key, "mode") == 0)
        return is_one_of(entry->value, "pool", "run") || refuse(reader, "mode must be pool or run");
    if (strcmp(entry->key, "outbox") == 0)
        return is_one_of(entry->value, "true", "false") || refuse(reader, "outbox must be true or false");
    if (section->type == SETUP_TRANSFERS && strcmp(entry->key, "bundle") == 0)
        return refuse(reader, "transfers cannot be bundled: each needs a lease of its own");
    return kind_settings_check(entry->key, entry->value, &cause) ||
           refuse(reader, "%s", cause.message + strspn(cause.message, "-"));
}

static bool check_value(const struct reader *reader, const struct setup_section *section,
                        const struct setup_entry *entry) {
    const char *value = entry->value, *invisible = config_text_invisible(value);
    int64_t ms = 0;
    if (value[0] == '\0')
        return refuse(reader, "%s has no value, or an empty one in its list", entry->key);
    if (invisible != NULL)
        return refuse(reader, "the value of %s has %s", entry->key, invisible);
    if (setup_section_is_kind(section))
        return check_setting(reader, section, entry);
    if (strcmp(entry->key, "name") == 0 && !lease_kind_is_well_formed(value, strlen(value)))
        return refuse(reader, "invalid name '%.60s': use " KIND_NAME_RULE, value);
    if (strstr(entry->key, "login") != NULL && (strpbrk(value, "'\"`\\") != NULL || strstr(value, "*/") != NULL))
        return refuse(reader, "write a login without quotes, as USER, or on MySQL as USER@HOST");
    if (strcmp(entry->key, "keep_effects") == 0 && !(text_parse_duration_ms(value, &ms) && ms >= KEEP_EFFECTS_MS_LEAST))
        return refuse(reader, "keep_effects must be a duration of at least 30d, not '%.60s'", value);
    return true;
}

/* SQL's names keep their quotes. */
static char *copy_value(const struct setup_section *section, const char *text, size_t size) {
    char *value = config_text_trim(text, size);
    size = strlen(value);
    if (section->type != SETUP_GUARD && size >= 2 && strchr("\"'", value[0]) != NULL &&
        strchr(value + 1, value[0]) == value + size - 1) {
        memmove(value, value + 1, size -= 2);
        value[size] = '\0';
    }
    return value;
}

static bool read_values(const struct reader *reader, struct setup_section *section, const char *key, const char *rest) {
    bool is_list = false;
    if (!find_key(reader, section, key, &is_list))
        return false;
    if (!is_list && setup_section_get(section, key) != NULL)
        return refuse(reader, "this section has %s twice", key);
    for (size_t size = 0;; rest += size + 1) {
        if (section->entry_count == SETUP_ENTRIES_MAX)
            return refuse(reader, "the limit is %d values in a section", SETUP_ENTRIES_MAX);
        size = is_list && strcmp(key, "columns") != 0 ? span_to(rest, ",") : strlen(rest);
        struct setup_entry *entry = &section->entries[section->entry_count++];
        *entry = (struct setup_entry){memory_copy_text(key), copy_value(section, rest, size), reader->line};
        if (!check_value(reader, section, entry))
            return false;
        if (rest[size] == '\0')
            return true;
    }
}

/* An earlier release had these checks, so a file may still silence them. */
static bool is_retired_check(const char *code) {
    static const char *const retired_checks[] = {"no_approval", "no_quarantine"};
    for (size_t i = 0; i < sizeof retired_checks / sizeof *retired_checks; i++)
        if (strcmp(code, retired_checks[i]) == 0)
            return true;
    return false;
}

/* The key is a check's code, and after a space perhaps a subject. */
static bool read_silence(const struct reader *reader, struct setup_section *section, const char *line, size_t size) {
    const char *checks[KEYS_MAX];
    size_t count = 0, code_size = strcspn(line, " \t=:");
    char *code = copy_word(line, code_size), *subject = config_text_trim(line + code_size, size - code_size);
    char *reason = copy_value(section, line + size + 1, strlen(line + size + 1));
    const struct finding_type *type = finding_type_find(code);
    for (const struct finding_type *one = finding_types; one->code != NULL && count < KEYS_MAX; one++)
        if (one->is_check)
            checks[count++] = one->code;
    bool is_ok = type == NULL && !is_retired_check(code) ? refuse_unknown(reader, "check", code, checks, count)
                 : type != NULL && !type->is_check ? refuse(reader, "%s is no check, and cannot be silenced", code)
                 : reason[0] == '\0' ? refuse(reader, "give the reason for which %s is silenced", code)
                                     : section->entry_count < SETUP_ENTRIES_MAX ||
                                           refuse(reader, "the limit is %d values in a section", SETUP_ENTRIES_MAX);
    if (is_ok) {
        struct buf key = BUF_INIT;
        buf_appendf(&key, "%s%s%s", code, subject[0] != '\0' ? " " : "", subject);
        /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): the analyzer does not see that refuse returns false. */
        section->entries[section->entry_count++] =
            (struct setup_entry){buf_take(&key, NULL), memory_copy_text(reason), reader->line};
    }
    free(code);
    free(subject);
    free(reason);
    return is_ok;
}

static bool read_pair(const struct reader *reader, const char *line) {
    const struct setup_file *file = reader->file;
    size_t size = strcspn(line, "=:");
    if (line[size] == '\0')
        return refuse(reader,
                      "neither key = value nor [section] nor a comment. A list is continued by repeating its key");
    if (file->count == 0)
        return refuse(reader, "a key must follow a section, such as [application]");
    if (file->sections[file->count - 1].type == SETUP_SILENCED)
        return read_silence(reader, &file->sections[file->count - 1], line, size);
    char *key = copy_word(line, size);
    bool is_ok = read_values(reader, &file->sections[file->count - 1], key, line + size + 1);
    free(key);
    return is_ok;
}

/* ---- the file ---- */

/* A comment begins with # or ; at the line's start or after a space. */
static char *copy_without_comment(const char *text, size_t size) {
    char *line = config_text_trim(text, size);
    size_t at = span_to(line, "#;");
    while (line[at] != '\0' && at > 0 && !isspace((unsigned char)line[at - 1]) && line[at - 1] != ']')
        at += 1 + span_to(line + at + 1, "#;");
    char *kept = config_text_trim(line, at);
    free(line);
    return kept;
}

static bool read_line(struct reader *reader, const char *line) {
    for (size_t at = 0, size = strlen(line), length = 0; at < size; at += length) {
        length = utf8_sequence((const unsigned char *)line + at, size - at);
        if (length == 0)
            return refuse(reader, "this line is not UTF-8: save the file as UTF-8");
        if (iscntrl((unsigned char)line[at]) && line[at] != '\t')
            return refuse(reader, "this line has a control character");
    }
    return line[0] == '\0' || (line[0] == '[' ? read_header(reader, line) : read_pair(reader, line));
}

static bool read_text(const char *path, struct buf *text, struct error *error) {
    FILE *stream = fopen(path, "rb");
    if (stream == NULL)
        return error_set(error, ERROR_REJECT, "setup_file", "cannot read %s: %s", path, strerror(errno));
    buf_reserve(text, FILE_BYTES_MAX + 1);
    text->size = fread(text->data, 1, FILE_BYTES_MAX + 1, stream);
    /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): fread returns no more than was reserved. */
    text->data[text->size] = '\0';
    const char *fault = ferror(stream)                     ? "cannot be read"
                        : text->size > FILE_BYTES_MAX      ? "is larger than 64 KiB"
                        : strlen(text->data) != text->size ? "has a NUL byte: save it as UTF-8, not UTF-16"
                                                           : NULL;
    fclose(stream);
    return fault == NULL || error_set(error, ERROR_REJECT, "setup_file", "%s %s", path, fault);
}

static bool check_whole(struct reader *reader) {
    const struct setup_file *file = reader->file;
    const struct setup_section *application = setup_file_find(file, SETUP_APPLICATION);
    reader->line = application != NULL ? application->line : 1;
    if (setup_file_get(file, "name") == NULL)
        return refuse(reader, "the file needs a section [application] with a name");
    for (const struct setup_section *section = file->sections; section < file->sections + file->count; section++) {
        const char *mode = setup_section_get(section, "mode");
        reader->line = section->line;
        if (section->type == SETUP_KIND && setup_section_is_queue(section) && (!mode || strcmp(mode, "pool") != 0))
            return refuse(reader, "a kind with outbox = true needs mode = pool");
    }
    return true;
}

bool setup_file_parse(const char *path, const char *text, struct setup_file *ret_file, struct error *error) {
    struct reader reader = {.file = ret_file, .error = error};
    *ret_file = (struct setup_file){.path = path};
    struct buf mistakes = BUF_INIT;
    bool is_in_bad_section = false;
    for (const char *at = text; *at != '\0';) {
        size_t size = strcspn(at, "\r\n");
        char *whole = memory_copy_bytes(at, size), *line = copy_without_comment(whole, size);
        reader.line++;
        is_in_bad_section &= line[0] != '[';
        if (!is_in_bad_section && !read_line(&reader, line)) {
            bool is_first = mistakes.size == 0;
            buf_appendf(&mistakes, "%s%s", is_first ? "" : ". Line ",
                        error->message + (is_first ? 0 : strnlen(error->message, strlen(path) + 1)));
            is_in_bad_section = line[0] == '[';
        }
        at += size + (at[size] == '\r');
        at += *at == '\n';
        free(whole);
        free(line);
    }
    bool is_ok = mistakes.size == 0 || error_set(error, ERROR_REJECT, "setup_file", "%s", buf_text(&mistakes));
    buf_release(&mistakes);
    return is_ok && check_whole(&reader);
}

bool setup_file_read(const char *path, struct setup_file *ret_file, struct error *error) {
    struct buf text = BUF_INIT;
    *ret_file = (struct setup_file){.path = path};
    bool is_ok = read_text(path, &text, error) && setup_file_parse(path, buf_text(&text), ret_file, error);
    buf_release(&text);
    return is_ok;
}

void setup_file_release(struct setup_file *file) {
    for (size_t i = 0; i < file->count; i++) {
        free(file->sections[i].name);
        for (size_t entry = 0; entry < file->sections[i].entry_count; entry++) {
            free(file->sections[i].entries[entry].key);
            free(file->sections[i].entries[entry].value);
        }
    }
    free(file->sections);
    *file = (struct setup_file){0};
}

/* ---- what it says ---- */

const char *setup_file_path(const struct cli *cli) {
    return cli->arguments.word_count > 0 ? cli->arguments.words[0] : cli->options.app_setup;
}

const struct setup_section *setup_file_find(const struct setup_file *file, enum setup_type type) {
    for (size_t i = 0; i < file->count; i++)
        if (file->sections[i].type == type)
            return &file->sections[i];
    return NULL;
}

const char *setup_section_get(const struct setup_section *section, const char *key) {
    for (size_t i = 0; section != NULL && i < section->entry_count; i++)
        if (strcmp(section->entries[i].key, key) == 0)
            return section->entries[i].value;
    return NULL;
}

const char *setup_file_get(const struct setup_file *file, const char *key) {
    return setup_section_get(setup_file_find(file, SETUP_APPLICATION), key);
}

const char *setup_file_forwarder(const struct setup_file *file) {
    const char *own = setup_file_get(file, "forwarder_login");
    return own != NULL ? own : setup_file_get(file, "login");
}

bool setup_entry_is(const struct setup_entry *entry, const char *key) {
    return strcmp(entry->key, key) == 0;
}

const char *setup_section_table(const struct setup_section *section) {
    const char *table = setup_section_get(section, "table");
    return table != NULL ? table : section->name;
}

bool setup_section_is_kind(const struct setup_section *section) {
    return section->type == SETUP_TRANSFERS || section->type == SETUP_FILES || section->type == SETUP_KIND;
}

bool setup_section_is_queue(const struct setup_section *section) {
    const char *outbox = setup_section_get(section, "outbox");
    return section->type == SETUP_TRANSFERS || section->type == SETUP_FILES || (outbox && strcmp(outbox, "true") == 0);
}

bool setup_file_has_outbox(const struct setup_file *file) {
    for (size_t i = 0; i < file->count; i++)
        if (setup_section_is_queue(&file->sections[i]))
            return true;
    return false;
}

bool setup_file_has_guard(const struct setup_file *file) {
    return setup_file_find(file, SETUP_GUARD) != NULL || setup_file_find(file, SETUP_FENCED) != NULL;
}

bool setup_file_has_jobs(const struct setup_file *file) {
    return setup_file_has_guard(file) || setup_file_find(file, SETUP_JOBS) != NULL ||
           setup_file_find(file, SETUP_TRANSFERS) != NULL;
}

const char *setup_file_silence(const struct setup_file *file, const char *code, const char *subject) {
    const struct setup_section *section = setup_file_find(file, SETUP_SILENCED);
    struct buf key = BUF_INIT;
    buf_appendf(&key, "%s %s", code, subject != NULL ? subject : "");
    const char *reason = setup_section_get(section, buf_text(&key));
    buf_release(&key);
    return reason != NULL ? reason : setup_section_get(section, code);
}

int64_t setup_file_keep_effects_ms(const struct setup_file *file) {
    const char *text = setup_file_get(file, "keep_effects");
    int64_t ms = 0;
    return text != NULL && text_parse_duration_ms(text, &ms) ? ms : KEEP_EFFECTS_MS;
}

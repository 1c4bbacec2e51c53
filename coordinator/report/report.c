/* Reports asked and read; see report.h. */
#include "coordinator/report/report.h"

#include "common/rfc3339.h"
#include "coordinator/report/embedded.h"
#include "coordinator/report/text.h"

#include <assert.h>
#include <string.h>

/* ---- parameters ---- */

static const int64_t most_ms = INT64_C(3650) * 24 * 3600 * 1000; /* as text_parse_duration_ms */

static bool is_text(const char *text) {
    return text_is_utf8(text, strlen(text));
}

static bool is_ms(const char *text) {
    int64_t ms;
    return text_parse_number(text, &ms) && ms >= 0 && ms <= most_ms;
}

static bool is_number(const char *text) {
    int64_t number;
    return text_parse_number(text, &number) && number >= 0;
}

static bool is_list_of_numbers(const char *text) {
    enum { DIGITS_MAX = 18 };
    size_t digits = strspn(text, "0123456789");
    while (digits > 0 && digits <= DIGITS_MAX && text[digits] == ',') {
        text += digits + 1;
        digits = strspn(text, "0123456789");
    }
    return digits > 0 && digits <= DIGITS_MAX && text[digits] == '\0';
}

static bool is_moment(const char *text) {
    int64_t value;
    return text_parse_duration_ms(text, &value) || rfc3339_parse(text, strlen(text), &value) == RFC3339_OK;
}

static const struct {
    bool (*is_good)(const char *text);
    const char *form;
    const char *words; /* NULL: anything that is_good */
} types[REPORT_TYPES] = {
    [REPORT_TEXT] = {is_text, "text in UTF-8", NULL},
    [REPORT_MS] = {is_ms, "a number of milliseconds, ten years at most", NULL},
    [REPORT_NUMBER] = {is_number, "a journal number", NULL},
    [REPORT_COUNT] = {is_number, "a number of rows", NULL},
    [REPORT_NUMBERS] = {is_list_of_numbers, "comma-separated journal numbers", NULL},
    [REPORT_MOMENT] = {is_moment, "an age such as 2h or a time such as 2026-10-01T08:00:00Z", NULL},
    [REPORT_KIND] = {is_text, "a kind of lease", NULL},
    [REPORT_STATE] = {is_text, "a stored state", "free, ready, held, finished, failed, dead, cancelled"},
    [REPORT_CONDITION] = {is_text, "a condition", "free, ready, covering, held, lapsed, unfenced, finished, failed, dead, resting, cancelled"},
    [REPORT_LETTER_STATE] = {is_text, "a dead letter state", "open, replayed, dropped"},
};

const char *report_type_form(enum report_type type) {
    return types[type].form;
}

const char *report_type_words(enum report_type type) {
    return types[type].words;
}

static bool is_among(const char *words, const char *text) {
    size_t size = strlen(text);
    for (const char *word = words; word != NULL; word = strchr(word, ' ')) {
        word += *word == ' ';
        if (strcspn(word, ",") == size && strncmp(word, text, size) == 0)
            return true;
    }
    return false;
}

static void fill_in(const struct report *report, const char *const *given, const char *ret_parameters[static REPORT_PARAMETERS_MAX]) {
    for (size_t i = 0; i < REPORT_PARAMETERS_MAX; i++) {
        bool is_given = report->parameters[i].name != NULL && given != NULL && given[i] != NULL;
        ret_parameters[i] = is_given ? given[i] : report->parameters[i].initial;
    }
}

bool report_check(const struct report *report, const char *const *parameters, struct error *error) {
    const char *texts[REPORT_PARAMETERS_MAX];
    fill_in(report, parameters, texts);
    for (size_t i = 0; i < REPORT_PARAMETERS_MAX; i++) {
        const struct report_parameter *parameter = &report->parameters[i];
        if (texts[i] != NULL && !types[parameter->type].is_good(texts[i]))
            return error_set(error, ERROR_REJECT, parameter->name, "%s must be %s", parameter->name, types[parameter->type].form);
        const char *words = types[parameter->type].words;
        if (texts[i] != NULL && words != NULL && !is_among(words, texts[i]))
            return error_set(error, ERROR_REJECT, parameter->name, "unknown %s '%s'; use one of: %s", parameter->name, texts[i], words);
    }
    return report->check == NULL || report->check(texts, error);
}

/* ---- the statement ---- */

static void append_names(struct buf *sql, const struct report *report, const char *before) {
    for (size_t i = 0; i < report->column_count; i++)
        buf_appendf(sql, "%s%sc%zu", i > 0 ? ", " : "", before, i);
}

static void append_query(struct buf *sql, const struct report *report) {
    if (report->append_query != NULL)
        report->append_query(sql);
    else
        buf_append_text(sql, embedded_query(report->name));
}

static void append_answer(struct buf *sql, const struct report *report) {
    buf_append_text(sql, " FROM (\n");
    append_query(sql, report);
    buf_append_text(sql, "\n) AS answer (");
    append_names(sql, report, "");
    buf_append_byte(sql, ')');
}

static void append_short(struct buf *sql, const struct report *report) {
    buf_append_text(sql, "SELECT ");
    for (size_t i = 0; i < report->column_count; i++) {
        const struct output_column *column = &report->columns[i];
        const char *comma = i > 0 ? ", " : "";
        if (column->place == OUTPUT_ONLY_JSON && column->kind == OUTPUT_VALUE)
            buf_appendf(sql, "%sNULL", comma);
        else if (column->kind == OUTPUT_CHOICES) /* a command that is cut would be another one */
            buf_appendf(sql, "%sc%zu::text", comma, i);
        else
            buf_appendf(sql, "%sleft(c%zu::text, %d) || CASE WHEN length(c%zu::text) > %d THEN '…' ELSE '' END", comma, i, REPORT_TEXT_SHOWN, i, REPORT_TEXT_SHOWN);
    }
    append_answer(sql, report);
}

/* Counts from the end that is shown first. The row that goes beyond the bound is still there. */
static void append_bounded(struct buf *sql, const struct report *report) {
    const char *those_before = report->is_tail ? "1 FOLLOWING AND UNBOUNDED FOLLOWING" : "UNBOUNDED PRECEDING AND 1 PRECEDING";
    buf_append_text(sql, "SELECT ");
    append_names(sql, report, "");
    buf_append_text(sql, " FROM (SELECT answer.*, coalesce(sum(octet_length(concat(");
    append_names(sql, report, "answer.");
    buf_appendf(sql, "))) OVER (ROWS BETWEEN %s), 0) AS bytes_before", those_before);
    append_answer(sql, report);
    buf_appendf(sql, ") AS measured WHERE bytes_before <= %d", REPORT_BYTES_MAX);
}

static void append_statement(struct buf *sql, const struct report *report, enum report_extent extent) {
    switch (extent) {
    case REPORT_WHOLE: append_query(sql, report); break;
    case REPORT_BOUNDED: append_bounded(sql, report); break;
    case REPORT_SHORT: append_short(sql, report); break;
    }
}

/* ---- rows ---- */

/* Nothing was found: because nothing is like that, or because somebody has mistyped the kind? */
static bool check_kind(struct db *db, const char *kind, struct error *error) {
    struct db_params params;
    struct db_result *others = NULL;
    db_params_init(&params);
    db_param_text(&params, kind);
    bool is_ok = db_query(db, NULL, embedded_query("other_kinds"), &params, &others, error);
    db_params_release(&params);
    if (is_ok && db_rows(others) > 0)
        is_ok = error_set(error, ERROR_REJECT, "unknown_kind", "unknown kind '%s'; use one of: %s", kind, db_text(others, 0, 0, NULL));
    db_result_free(others);
    return is_ok;
}

static bool check_kinds(struct db *db, const struct report *report, const char *const *texts, struct error *error) {
    for (size_t i = 0; i < REPORT_PARAMETERS_MAX; i++)
        if (report->parameters[i].type == REPORT_KIND && texts[i] != NULL && !check_kind(db, texts[i], error))
            return false;
    return true;
}

static void choose_rows(struct report_rows *rows, enum report_extent extent, int64_t limit) {
    size_t count = db_rows(rows->result);
    bool is_beyond = count > (size_t)limit;
    rows->is_cut = is_beyond || (extent == REPORT_BOUNDED && db_result_bytes(rows->result) > REPORT_BYTES_MAX);
    rows->count = is_beyond ? (size_t)limit : count;
    rows->first = rows->report->is_tail ? count - rows->count : 0;
}

bool report_ask_in(struct db *db, const struct report *report, enum report_extent extent, const char *const *parameters, int64_t limit,
                   struct report_rows *ret_rows, struct error *error) {
    struct db_params params;
    struct buf sql = BUF_INIT;
    const char *texts[REPORT_PARAMETERS_MAX];
    assert(!report->is_made);
    *ret_rows = (struct report_rows){.report = report};
    if (!report_check(report, parameters, error))
        return false;
    fill_in(report, parameters, texts);
    db_params_init(&params);
    for (size_t i = 0; i < REPORT_PARAMETERS_MAX && report->parameters[i].name != NULL; i++)
        db_param_text(&params, texts[i]);
    db_param_int8(&params, limit + 1);
    append_statement(&sql, report, extent);
    bool is_ok = db_query_text(db, buf_text(&sql), &params, &ret_rows->result, error);
    db_params_release(&params);
    buf_release(&sql);
    if (!is_ok)
        return false;
    if (db_columns(ret_rows->result) != report->column_count)
        return error_set(error, ERROR_FATAL, "db_usage", "%s.sql returns the wrong number of columns", report->name);
    choose_rows(ret_rows, extent, limit);
    return ret_rows->count > 0 || check_kinds(db, report, texts, error);
}

bool report_ask(struct db *db, const struct report *report, const char *const *parameters, int64_t limit, struct report_rows *ret_rows,
                struct error *error) {
    return report_ask_in(db, report, REPORT_WHOLE, parameters, limit, ret_rows, error);
}

void report_read(const struct report_rows *rows, size_t row, const char **ret_values) {
    for (size_t i = 0; i < rows->report->column_count; i++) {
        bool is_null = db_is_null(rows->result, rows->first + row, i);
        ret_values[i] = is_null ? NULL : db_text(rows->result, rows->first + row, i, NULL);
    }
}

void report_release(struct report_rows *rows) {
    if (!rows->is_borrowed)
        db_result_free(rows->result);
    rows->result = NULL;
}

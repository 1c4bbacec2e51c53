/* See problem_list.h. */
#include "coordinator/console/problem_list.h"

#include "coordinator/console/html.h"
#include "coordinator/report/problems.h"

#include <stdlib.h>
#include <string.h>

enum { NAMED_IN_SUMMARY = 3 };

static const char *value_at(const struct report_rows *rows, size_t row, size_t column) {
    const char *values[STUCK_COLUMNS];
    report_read(rows, row, values);
    return values[column];
}

/* What the catalogue has between backticks is code, and a blank line begins a paragraph. */
static void append_explanation(struct buf *page, const char *text) {
    for (bool is_code = false; *text != '\0';) {
        size_t size = strcspn(text, "`\n");
        char *piece = memory_copy_bytes(text, size);
        buf_append_text(page, is_code ? "<code>" : "");
        html_append_unbroken(page, piece);
        buf_append_text(page, is_code ? "</code>" : "");
        free(piece);
        text += size;
        if (*text == '`') {
            is_code = !is_code;
            text++;
        } else if (*text == '\n') {
            buf_append_text(page, "</p><p>");
            text += strspn(text, "\n");
        }
    }
}

static void append_entry(const struct report_rows *rows, size_t row, struct buf *page) {
    const struct output_column *columns = rows->report->columns;
    const char *values[STUCK_COLUMNS];
    report_read(rows, row, values);
    buf_append_text(page, "<li><span class=\"subject\">");
    if (strcmp(values[STUCK_PROBLEM], "parked_edit") == 0) /* about a row that a lease covers */
        html_append_resource(page, values[STUCK_SUBJECT]);
    else
        html_append_lease(page, values[STUCK_SUBJECT]);
    if (values[STUCK_AGE] != NULL) {
        buf_append_text(page, " <small>for ");
        rows_append_cell(page, &columns[STUCK_AGE], values[STUCK_AGE]);
        buf_append_text(page, "</small>");
    }
    buf_append_text(page, "</span><div>");
    rows_append_cell(page, &columns[STUCK_CAUSE], values[STUCK_CAUSE]);
    const struct finding_type *finding = finding_type_find(values[STUCK_CODE]);
    if (finding != NULL) {
        buf_appendf(page, "<details class=\"finding\"><summary>About <code>%s</code></summary><p>", finding->code);
        append_explanation(page, finding->explanation);
        buf_append_text(page, "</p></details>");
    }
    rows_append_folded_choices(page, values[STUCK_CHOICES]);
    buf_append_text(page, "</div></li>");
}

/* The rows from `first` to before `end` are of one type. The sixth may stand for the rest. */
struct group {
    const struct problem_type *type;
    size_t first, end;
    bool has_rest;
    long count;
};

static struct group read_group(const struct report_rows *rows, size_t first) {
    const char *code = value_at(rows, first, STUCK_PROBLEM);
    struct group group = {problem_type_find(code), first, first,
                          .count = strtol(value_at(rows, first, STUCK_COUNT), NULL, 10)};
    while (group.end < rows->count && strcmp(value_at(rows, group.end, STUCK_PROBLEM), code) == 0)
        group.end++;
    group.has_rest = strcmp(value_at(rows, group.end - 1, STUCK_SUBJECT), "...") == 0;
    return group;
}

static void append_heading(const struct group *group, struct buf *page) {
    int counted_max = group->type->counted_max > 0 ? group->type->counted_max : PROBLEMS_COUNTED_MAX;
    buf_appendf(
        page, "<b class=\"count\">%ld%s</b> <span class=\"title\">%s <span class=\"word problem %s\">%s</span></span>",
        group->count, group->count >= counted_max ? "+" : "", group->type->title, group->type->code, group->type->code);
}

static void append_entries(const struct report_rows *rows, const struct group *group, struct buf *page) {
    buf_append_text(page, "<ul class=\"entries\">");
    for (size_t row = group->first; row < group->end - group->has_rest; row++)
        append_entry(rows, row, page);
    buf_append_text(page, "</ul>");
    if (group->has_rest)
        buf_appendf(page, "<p class=\"rest\"><a href=\"/stuck?problem=%s\">Show the others</a></p>", group->type->code);
}

void problem_list_draw(const struct report_rows *rows, struct buf *page) {
    for (struct group group = {0}; group.end < rows->count;) {
        group = read_group(rows, group.end);
        buf_appendf(page, "<div class=\"group %s\" id=\"%s\"><h3>", problem_severity_name(group.type->severity),
                    group.type->code);
        append_heading(&group, page);
        buf_append_text(page, "</h3>");
        append_entries(rows, &group, page);
        buf_append_text(page, "</div>");
    }
}

void problem_list_draw_folded(const struct report_rows *rows, struct buf *page) {
    for (struct group group = {0}; group.end < rows->count;) {
        group = read_group(rows, group.end);
        buf_appendf(page, "<details class=\"group %s\" id=\"%s\"><summary>",
                    problem_severity_name(group.type->severity), group.type->code);
        append_heading(&group, page);
        buf_append_text(page, " <small class=\"some\">");
        for (size_t row = group.first; row < group.end && row < group.first + NAMED_IN_SUMMARY; row++) {
            buf_append_text(page, row > group.first ? ", " : "");
            html_append(page, value_at(rows, row, STUCK_SUBJECT));
        }
        buf_appendf(page, "%s</small></summary>", group.count > NAMED_IN_SUMMARY ? ", …" : "");
        append_entries(rows, &group, page);
        buf_append_text(page, "</details>");
    }
}

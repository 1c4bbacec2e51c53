/* See problems.h. */
#include "coordinator/report/problems.h"

#include "coordinator/report/embedded.h"

#include <assert.h>
#include <string.h>

#include "coordinator/report/catalogue.inc"

const struct problem_type *problem_type_find(const char *code) {
    for (const struct problem_type *type = problem_types; type->code != NULL; type++)
        if (strcmp(type->code, code) == 0)
            return type;
    return NULL;
}

const struct finding_type *finding_type_find(const char *code) {
    for (const struct finding_type *type = finding_types; type->code != NULL; type++)
        if (strcmp(type->code, code) == 0)
            return type;
    return NULL;
}

const char *problem_severity_name(enum problem_severity severity) {
    static const char *const names[] = {
        [PROBLEM_CRITICAL] = "critical", [PROBLEM_WARNING] = "warning", [PROBLEM_NOTICE] = "notice"};
    return names[severity];
}

static void append_literal(struct buf *sql, const char *text) {
    buf_appendf(sql, text != NULL ? ", $text$%s$text$::text" : ", %s::text", text != NULL ? text : "NULL");
}

/* If the query has no column `code`, that name means the outer one, which is the problem's. */
static void append_branch(struct buf *sql, const struct problem_type *type) {
    struct buf name = BUF_INIT;
    buf_appendf(&name, "problems/%s", type->code);
    buf_appendf(sql, "SELECT %td", type - problem_types);
    append_literal(sql, type->code);
    append_literal(sql, problem_severity_name(type->severity));
    append_literal(sql, type->title);
    append_literal(sql, type->list);
    buf_appendf(sql,
                ", found.* FROM (SELECT '%s'::text AS code) AS own, LATERAL (\n"
                "SELECT row_number() OVER (), count(*) OVER (), subject::text, since::timestamptz, cause::text, "
                "command::text, choices, code::text FROM (\n"
                "SELECT * FROM (\n%s) AS candidate WHERE %s LIMIT %d) AS q) AS found "
                "WHERE $1::text IS NULL OR $1 = '%s'\n",
                type->code, embedded_query(buf_text(&name)), embedded_query("stuck_filter"), PROBLEMS_COUNTED_MAX,
                type->code);
    buf_release(&name);
}

void problems_append_query(struct buf *sql) {
    static const char mark[] = "/* problems */";
    const char *frame = embedded_query("stuck"), *at = strstr(frame, mark), *separator = "";
    assert(at != NULL);
    buf_append(sql, frame, (size_t)(at - frame));
    for (const struct problem_type *type = problem_types; type->code != NULL; type++) {
        if (type->is_in_application)
            continue;
        buf_append_text(sql, separator);
        append_branch(sql, type);
        separator = "UNION ALL\n";
    }
    buf_append_text(sql, at + strlen(mark));
}

void finding_print_explanation(const struct finding_type *type, FILE *out) {
    enum { LINE_COLUMNS = 100 };
    const char *text = type->explanation;
    fprintf(out, "%s: %s\n\n", type->code, type->title);
    for (size_t column = 0; *text != '\0'; text += *text != '\0') {
        size_t size = strcspn(text, " \n");
        if (column > 0)
            fputc(column + 1 + size > LINE_COLUMNS ? '\n' : ' ', out);
        column = (column == 0 || column + 1 + size > LINE_COLUMNS ? 0 : column + 1) + size;
        fwrite(text, 1, size, out);
        text += size;
        if (*text != ' ') {
            fputc('\n', out);
            column = 0;
        }
    }
}

/* What only people can decide, one upon the other; see cases.h. */
#include "coordinator/console/cases.h"

#include "coordinator/console/console_private.h"
#include "coordinator/console/html.h"
#include "coordinator/report/text.h"

#include <string.h>

static void append_attribute(struct buf *page, const char *name, const char *value) {
    buf_appendf(page, " data-%s=\"", name);
    html_append_value(page, value != NULL ? value : "");
    buf_append_byte(page, '"');
}

/* Nobody has what has lapsed: it cannot be extended. */
static void append_command(struct buf *page, const char *id, const char *fence, bool is_lapsed) {
    buf_append_text(page, "<details><summary>Command line</summary><code>leasectl resolve ");
    struct buf word = BUF_INIT;
    text_append_shell_word(&word, id);
    html_append_value(page, buf_text(&word));
    buf_release(&word);
    if (fence != NULL)
        buf_appendf(page, " --fence %s", fence);
    else
        buf_append_text(page, " --unfenced");
    buf_append_text(page, " --actor NAME --reason TEXT</code><p class=\"quiet\">Add --done or --not-done");
    buf_append_text(page, is_lapsed ? "</p></details>" : ", or --extend 30m</p></details>");
}

void cases_draw(const struct console *console, const struct report_rows *rows, struct buf *page) {
    const struct report *report = rows->report;
    size_t id = rows_column(report, "id"), kind = rows_column(report, "kind"), lease = rows_column(report, "lease"), fence = rows_column(report, "fence");
    size_t what = rows_column(report, "what");
    const char *values[OUTPUT_COLUMNS_MAX];
    for (size_t row = 0; row < rows->count; row++) {
        report_read(rows, row, values);
        buf_append_text(page, "<article>");
        rows_append_pairs(page, report, values);
        if (console->options.token != NULL) {
            buf_append_text(page, "<button type=\"button\" hidden");
            append_attribute(page, "kind", values[kind]);
            append_attribute(page, "lease", values[lease]);
            append_attribute(page, "fence", values[fence]);
            append_attribute(page, "what", values[what]);
            buf_append_text(page, ">Resolve…</button>");
        }
        append_command(page, values[id], values[fence], strcmp(values[what], "lapsed") == 0);
        buf_append_text(page, "</article>");
    }
}

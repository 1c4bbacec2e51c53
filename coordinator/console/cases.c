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
static void append_commands(struct buf *page, const char *id, const char *fence, bool is_lapsed) {
    static const struct choice verdicts[] = {
        {"if the work was done, to finish it for good", "--done", NULL},
        {"if it was not done and its holder has stopped, to let it run again", "--not-done", NULL},
        {"if its holder is still at work", "--extend 30m", NULL}};
    struct buf command = BUF_INIT;
    buf_append_text(page, "<details><summary>Command line</summary><ul class=\"choices\">");
    for (size_t i = 0; i < sizeof verdicts / sizeof *verdicts - is_lapsed; i++) {
        buf_reset(&command);
        buf_append_text(&command, "leasectl resolve ");
        text_append_shell_word(&command, id);
        buf_appendf(&command, " %s%s %s --actor NAME --reason TEXT", fence != NULL ? "--fence " : "--unfenced", fence != NULL ? fence : "",
                    verdicts[i].command);
        rows_append_choice(page, &(struct choice){verdicts[i].condition, buf_text(&command), NULL});
    }
    buf_append_text(page, "</ul></details>");
    buf_release(&command);
}

void cases_draw(const struct report_rows *rows, struct buf *page) {
    const struct report *report = rows->report;
    size_t id = rows_column(report, "id"), kind = rows_column(report, "kind"), lease = rows_column(report, "lease"), fence = rows_column(report, "fence");
    size_t what = rows_column(report, "what");
    const char *values[OUTPUT_COLUMNS_MAX];
    for (size_t row = 0; row < rows->count; row++) {
        report_read(rows, row, values);
        buf_append_text(page, "<article>");
        rows_append_pairs(page, report, values);
        buf_append_text(page, "<button type=\"button\" hidden");
        append_attribute(page, "kind", values[kind]);
        append_attribute(page, "lease", values[lease]);
        append_attribute(page, "fence", values[fence]);
        append_attribute(page, "what", values[what]);
        buf_append_text(page, ">Resolve…</button>");
        append_commands(page, values[id], values[fence], strcmp(values[what], "lapsed") == 0);
        buf_append_text(page, "</article>");
    }
}

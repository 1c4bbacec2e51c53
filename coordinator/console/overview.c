/* See overview.h. */
#include "coordinator/console/overview.h"

#include "common/clock.h"
#include "coordinator/console/controls.h"
#include "coordinator/console/html.h"
#include "coordinator/console/problem_list.h"
#include "coordinator/report/problems.h"
#include "coordinator/report/text.h"

#include <stdlib.h>
#include <string.h>

enum {
    JOBS_SHOWN = 8,
    QUEUED_COUNTED = 100,
    OLD_MS = 5000, /* older than the page is said to be */
};

enum { JOB_KIND, JOB_NAME, JOB_IS_JOB, JOB_PROBLEM, JOB_PERIODS, JOB_AGE, JOB_TOTAL, JOB_COLUMNS };
static const struct output_column late_job_columns[JOB_COLUMNS] = {
    {.name = "kind"},    {.name = "name"},    {.name = "is_job"},
    {.name = "problem"}, {.name = "periods"}, {.name = "age_ms", .kind = OUTPUT_DURATION},
    {.name = "total"}};
static const struct report report_late_jobs = {
    .name = "late_jobs", .columns = late_job_columns, .column_count = JOB_COLUMNS};

static const struct output_column approval_column = {.name = "id"};
static const struct report report_awaited_approvals = {
    .name = "awaited_approvals", .columns = &approval_column, .column_count = 1};

struct answer {
    struct report_rows rows;
    struct error error;
    bool is_known;
};

static void ask(struct console *console, const struct report *report, int limit, struct answer *ret_answer) {
    *ret_answer = (struct answer){0};
    ret_answer->is_known =
        console_ask(console, report, REPORT_SHORT, NULL, limit, &ret_answer->rows, &ret_answer->error);
}

/* Appends the titles of the area's problems, as links. Returns how many there are. */
static size_t append_titles(const struct report_rows *stuck, enum problem_area area, struct buf *titles) {
    const struct problem_type *last = NULL;
    const char *values[STUCK_COLUMNS];
    size_t count = 0;
    for (size_t row = 0; row < stuck->count; row++) {
        report_read(stuck, row, values);
        const struct problem_type *type = problem_type_find(values[STUCK_PROBLEM]);
        if (type != last && type->area == area)
            buf_appendf(titles, "%s<a href=\"/stuck?problem=%s\">%s</a>", count++ > 0 ? " · " : "", type->code,
                        type->title);
        last = type;
    }
    return count;
}

static void begin_card(const char *id, const char *title, const char *look, const char *verdict, struct buf *page) {
    buf_appendf(page, "<section class=\"card %s\" id=\"%s\"><h2>%s</h2><p class=\"verdict\">%s</p>", look, id, title,
                verdict);
}

static void append_unknown(const char *id, const char *title, const struct error *error, struct http_reply *reply) {
    begin_card(id, title, "bad", "Unknown", &reply->body);
    pages_append_fault(error, reply);
    buf_append_text(&reply->body, "</section>");
}

static void append_decisions(const struct console *console, const struct answer *stuck, struct http_reply *reply) {
    if (!stuck->is_known) {
        append_unknown("decisions", "Decisions", &stuck->error, reply);
        return;
    }
    struct buf titles = BUF_INIT, *page = &reply->body;
    bool is_held_up = append_titles(&stuck->rows, PROBLEM_OF_DECISIONS, &titles) > 0;
    begin_card("decisions", "Decisions", is_held_up ? "bad" : "good",
               is_held_up ? "Commands are held up" : "Commands are decided", page);
    if (is_held_up)
        buf_appendf(page, "<p class=\"causes\">%s</p>", buf_text(&titles));
    progress_draw(&console->progress, page);
    buf_append_text(page, "</section>");
    buf_release(&titles);
}

static void append_job(const char *const *values, struct buf *page) {
    struct buf name = BUF_INIT;
    buf_appendf(&name, "%s/%s", values[JOB_KIND], values[JOB_NAME]);
    buf_append_text(page, "<li><a href=\"");
    if (values[JOB_IS_JOB] != NULL)
        html_append_job_address(page, values[JOB_KIND], values[JOB_NAME]);
    else
        html_append_lease_address(page, buf_text(&name));
    buf_append_text(page, "\">");
    html_append(page, buf_text(&name));
    buf_append_text(page, "</a> ");
    rows_append_cell(page, &late_job_columns[JOB_PROBLEM], values[JOB_PROBLEM]);
    buf_append_text(page, " <small>");
    if (values[JOB_AGE] != NULL)
        rows_append_cell(page, &late_job_columns[JOB_AGE], values[JOB_AGE]);
    if (values[JOB_PERIODS] != NULL)
        buf_appendf(page, "%s%s periods", values[JOB_AGE] != NULL ? ", " : "", values[JOB_PERIODS]);
    buf_append_text(page, "</small></li>");
    buf_release(&name);
}

static void append_approvals(struct console *console, struct http_reply *reply) {
    struct answer approvals;
    ask(console, &report_awaited_approvals, JOBS_SHOWN, &approvals);
    if (!approvals.is_known)
        pages_append_fault(&approvals.error, reply);
    for (size_t row = 0; row < approvals.rows.count; row++) {
        const char *id = NULL;
        report_read(&approvals.rows, row, &id);
        buf_append_text(&reply->body, "<p class=\"causes\">");
        html_append_lease(&reply->body, id);
        buf_append_text(&reply->body, " waits for its approval.</p>");
    }
    report_release(&approvals.rows);
}

static void append_jobs(struct console *console, const struct answer *jobs, const struct answer *stuck,
                        struct http_reply *reply) {
    if (!jobs->is_known) {
        append_unknown("jobs", "Jobs", &jobs->error, reply);
        return;
    }
    struct buf titles = BUF_INIT, verdict = BUF_INIT, *page = &reply->body;
    bool has_other_problem = jobs->rows.count == 0 && append_titles(&stuck->rows, PROBLEM_OF_JOBS, &titles) > 0;
    const char *values[JOB_COLUMNS] = {[JOB_TOTAL] = "None"};
    if (jobs->rows.count > 0)
        report_read(&jobs->rows, 0, values);
    if (has_other_problem)
        buf_append_text(&verdict, "Something needs attention");
    else
        buf_appendf(&verdict, "%s %s late or in trouble", values[JOB_TOTAL], jobs->rows.count > 1 ? "are" : "is");
    begin_card("jobs", "Jobs", jobs->rows.count > 0 || has_other_problem ? "warn" : "good", buf_text(&verdict), page);
    if (has_other_problem) /* such as a broken guard, which no job has met yet */
        buf_appendf(page, "<p class=\"causes\">%s</p>", buf_text(&titles));
    buf_append_text(page, "<ul class=\"late-jobs\">");
    for (size_t row = 0; row < jobs->rows.count; row++) {
        report_read(&jobs->rows, row, values);
        append_job(values, page);
    }
    buf_append_text(page, "</ul>");
    append_approvals(console, reply);
    buf_appendf(page, "<p class=\"quiet\">%s<a href=\"/jobs\">All jobs</a></p></section>",
                jobs->rows.is_cut ? "These have waited longest. " : "");
    buf_release(&titles);
    buf_release(&verdict);
}

static long long sum_of(const struct report_rows *kinds, const char *condition) {
    const char *values[OUTPUT_COLUMNS_MAX];
    long long sum = 0;
    for (size_t row = 0; row < kinds->count; row++) {
        report_read(kinds, row, values);
        const char *count = values[rows_column(kinds->report, condition)];
        sum += count != NULL ? strtoll(count, NULL, 10) : 0;
    }
    return sum;
}

static void append_queue_notes(const struct console *console, const struct answer *line, struct http_reply *reply) {
    struct buf *page = &reply->body;
    int64_t age_ms = (clock_monotonic_us() - console->kept.asked_us) / 1000;
    if (!line->is_known)
        pages_append_fault(&line->error, reply);
    buf_append_text(page, "<p class=\"quiet\">");
    if (line->rows.count > 0)
        buf_appendf(page, "<a href=\"/waiting\">Queued starts: %zu%s</a> ", line->rows.count,
                    line->rows.is_cut ? "+" : "");
    if (age_ms >= OLD_MS) {
        buf_append_text(page, "Counted ");
        text_format_remaining_ms(-age_ms, page);
        buf_append_text(page, "; large counts are cached.");
    }
    buf_append_text(page, "</p>");
}

static void append_queues(const struct console *console, const struct answer *kinds, const struct answer *line,
                          const struct answer *stuck, struct http_reply *reply) {
    if (!kinds->is_known) {
        append_unknown("queues", "Queues", &kinds->error, reply);
        return;
    }
    struct buf titles = BUF_INIT, verdict = BUF_INIT, *page = &reply->body;
    bool has_problem = append_titles(&stuck->rows, PROBLEM_OF_QUEUES, &titles) > 0;
    long long dead = sum_of(&kinds->rows, "needs_operator");
    long long resting = sum_of(&kinds->rows, "resting");
    buf_appendf(&verdict, "%lld ready, %lld held, %lld dead", sum_of(&kinds->rows, "ready"),
                sum_of(&kinds->rows, "held"), dead);
    bool needs_attention = has_problem || dead > 0 || !stuck->is_known;
    begin_card("queues", "Queues", needs_attention ? "warn" : "good", buf_text(&verdict), page);
    if (dead > 0 && !has_problem)
        buf_append_text(page, "<p class=\"causes\"><a href=\"/stuck\">Transfers wait for an operator</a></p>");
    if (resting > 0)
        buf_appendf(page, "<p class=\"quiet\">Resting transfers, on hold or withheld: %lld</p>", resting);
    if (has_problem)
        buf_appendf(page, "<p class=\"causes\">%s</p>", buf_text(&titles));
    if (kinds->rows.count > 0)
        controls_draw_kinds(&kinds->rows, page);
    if (kinds->rows.is_cut)
        buf_appendf(page, "<p class=\"quiet\">Only the first %zu kinds are counted.</p>", kinds->rows.count);
    append_queue_notes(console, line, reply);
    buf_append_text(page, "</section>");
    buf_release(&titles);
    buf_release(&verdict);
}

void overview_append_page(struct console *console, struct http_reply *reply) {
    struct buf *page = &reply->body;
    struct answer stuck, jobs, kinds, line;
    ask(console, &report_stuck, PROBLEM_LIST_ROWS, &stuck);
    ask(console, &report_late_jobs, JOBS_SHOWN, &jobs);
    ask(console, &report_kinds, CONSOLE_ROWS_MAX, &kinds);
    ask(console, &report_line, QUEUED_COUNTED, &line);
    buf_append_text(page, "<div class=\"cards\">");
    append_decisions(console, &stuck, reply);
    append_jobs(console, &jobs, &stuck, reply);
    append_queues(console, &kinds, &line, &stuck, reply);
    buf_append_text(page, "</div>");
    if (stuck.is_known) {
        buf_appendf(page, "<section><h2>Problems</h2>%s",
                    stuck.rows.count == 0 ? "<p class=\"nothing\">Nothing is stuck.</p>" : "");
        problem_list_draw_folded(&stuck.rows, page);
        buf_append_text(page, "</section>");
    }
    report_release(&stuck.rows);
    report_release(&jobs.rows);
    report_release(&kinds.rows);
    report_release(&line.rows);
}

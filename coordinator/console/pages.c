/* The pages: each a row of the table below, made of reports. They are whole without the script, which only keeps them fresh and sends what
 * people say (files/console.js). */
#include "coordinator/console/cases.h"
#include "coordinator/console/console_private.h"
#include "coordinator/console/controls.h"
#include "coordinator/console/history.h"
#include "coordinator/console/html.h"
#include "coordinator/console/job.h"
#include "coordinator/console/overview.h"
#include "coordinator/console/period_transfers.h"
#include "coordinator/console/problem_list.h"
#include "coordinator/console/rows.h"
#include "coordinator/console/transfer.h"

#include "common/clock.h"

#include <stdlib.h>
#include <string.h>

enum { SECTIONS_MAX = 4, MANY = 100, JOB_ROWS = 1000 };

struct section {
    const struct report *report;
    const char *heading;
    const char *nothing; /* said when there is no row; NULL: the section is left out then */
    rows_draw_fn *draw;
    int limit;
};

enum {
    PAGE_IN_MENU = 1,
    PAGE_FILTERED = 2, /* by the parameters of its first report, in the address */
    PAGE_OVERVIEW = 4, /* overview.h draws it */
    PAGE_RESOLVES = 8, /* has the dialog */
    PAGE_LIVE = 16,    /* renewed by each decision, not by the clock */
    PAGE_OF_ONE = 32,  /* 404 when none of its reports has anything */
    PAGE_ASKS = 64,    /* has nothing to tell before its filter is filled in */
    PAGE_ACTS = 128,   /* has the dialog for the buttons of controls.h */
    PAGE_OF_JOB = 256, /* job.h draws it */
    PAGE_OF_KIND = 512, /* shows the journal entries whose lease is named like their kind */
};

struct page {
    const char *path, *name;
    unsigned is;
    const char *shortcuts; /* HTML: what people ask most, as links */
    struct section sections[SECTIONS_MAX];
};

static const struct page pages[] = {
    {"/", "Overview", PAGE_IN_MENU | PAGE_OVERVIEW | PAGE_ACTS, NULL, {{0}}},
    {"/leases", "Leases", PAGE_IN_MENU | PAGE_FILTERED | PAGE_ACTS,
     "<a href=\"/leases\">All</a> <a href=\"/leases?condition=held\">Held</a> <a href=\"/leases?expiring_ms=60000\">Expiring within a minute</a> "
     "<a href=\"/leases?condition=lapsed\">Lapsed</a> <a href=\"/leases?state=ready\">Ready</a> <a href=\"/leases?state=dead\">Dead</a> "
     "<a href=\"/leases?state=failed\">Failed</a> <a href=\"/leases?state=cancelled\">Cancelled</a>",
     {{&report_leases, NULL, "No matching leases.", rows_draw_table, MANY}}},
    {"/lease",
     "Lease",
     PAGE_OF_ONE | PAGE_ACTS,
     NULL,
     {{&report_periods, NULL, NULL, rows_draw_period, 1},
      {&report_attempts, "Attempts", NULL, rows_draw_table, MANY},
      {&report_lease, NULL, "There is no such lease. It was never started, or has been purged.", controls_draw_lease, 1},
      {&report_timeline, "Timeline", "No journal entries.", history_draw, MANY}}},
    {"/stuck", "Stuck", PAGE_IN_MENU | PAGE_RESOLVES, NULL,
     {{&report_stuck, "Problems", "Nothing is stuck.", problem_list_draw, PROBLEM_LIST_ROWS},
      {&report_cases, "Cases", "No open cases.", cases_draw, MANY}}},
    {"/jobs", "Jobs", PAGE_IN_MENU | PAGE_FILTERED | PAGE_ACTS, NULL,
     {{&report_jobs, NULL, "No run has failed or is expected.", controls_draw_jobs, JOB_ROWS}}},
    {"/job", "Job", PAGE_OF_ONE | PAGE_OF_JOB | PAGE_ACTS, NULL, {{.report = &report_periods}}},
    {"/transfers", "Transfers", PAGE_FILTERED, NULL,
     {{&report_transfers, NULL, "No transfer has that state, except any that are still in the outbox.", rows_draw_table, JOB_ROWS}}},
    {"/pauses", "Pauses", PAGE_OF_KIND, NULL,
     {{&report_timeline, NULL, "The journal has no pause of this kind.", rows_draw_table, MANY}}},
    {"/workers",
     "Workers",
     PAGE_IN_MENU | PAGE_FILTERED,
     NULL,
     {{&report_workers, NULL, "No worker was seen within the last hour.", rows_draw_table, CONSOLE_ROWS_MAX}}},
    {"/resource", "Resource", PAGE_IN_MENU | PAGE_FILTERED | PAGE_ASKS, NULL,
     {{&report_who, "Holder", "No lease has covered it.", rows_draw_upright, 1},
      {&report_line, "Wait queue", "No starts are queued.", rows_draw_table, MANY}}},
    {"/waiting", "Waiting", PAGE_IN_MENU, NULL,
     {{&report_line, "Queued starts", "No starts are queued.", rows_draw_table, MANY},
      {&report_edits, "Parked edits", "No parked edits.", rows_draw_table, MANY}}},
    {"/dead-letters", "Dead letters", PAGE_IN_MENU | PAGE_FILTERED, NULL,
     {{&report_dead_letters, NULL, "No dead letters.", rows_draw_table, MANY}}},
    {"/live", "Live", PAGE_IN_MENU | PAGE_LIVE, NULL,
     {{&console_latest, NULL, "No decisions yet.", rows_draw_table, MANY}}},
};
/* The sections of a lease that is a period, which tells its own state and attempts. Its history outlives its lease. */
static const struct section of_period[SECTIONS_MAX] = {
    {&report_periods, NULL, NULL, rows_draw_period, 1},
    {&report_attempts, "Attempts", NULL, rows_draw_table, MANY},
    {&report_lease, "Lease", NULL, controls_draw_lease_of_period, 1},
    {&report_timeline, "Timeline", "No journal entries.", history_draw_of_period, MANY}};
/* The sections of a lease that is a transfer, behind that of transfer.h. */
static const struct section of_transfer[SECTIONS_MAX] = {
    {.report = &report_periods},
    {&report_lease, "Item", NULL, controls_draw_lease_of_transfer, 1},
    {&report_timeline, "Timeline", "No journal entries.", history_draw_of_period, MANY}};
enum { PAGES = sizeof pages / sizeof pages[0] };

/* ---- around the contents ---- */

static void append_menu(const struct page *here, struct buf *page) {
    buf_append_text(page, "<header><a class=\"skip\" href=\"#main\">Skip to content</a><strong>Leasehold</strong><nav aria-label=\"Pages\">");
    for (size_t i = 0; i < PAGES; i++)
        if (pages[i].is & PAGE_IN_MENU)
            buf_appendf(page, "<a href=\"%s\"%s>%s</a>", pages[i].path, &pages[i] == here ? " aria-current=\"page\"" : "", pages[i].name);
    buf_append_text(page, "</nav><span id=\"pulse\" role=\"status\"></span></header><p id=\"outage\" role=\"alert\"></p>");
}

/* Of a job's page, `lease` is taken for `job`: a problem's subject does not tell which it is. */
static const char *name_in(const struct page *here, const struct http_request *request) {
    const char *job = here->is & PAGE_OF_JOB ? http_request_argument(request, "job") : NULL;
    return job != NULL ? job : http_request_argument(request, "lease");
}

static void append_title(const struct page *here, const struct http_request *request, struct buf *page) {
    const char *kind = http_request_argument(request, "kind"), *lease = name_in(here, request);
    if ((here->is & PAGE_OF_ONE) && kind != NULL && lease != NULL) {
        html_append(page, kind);
        buf_append_byte(page, '/');
        html_append(page, lease);
    } else if ((here->is & PAGE_OF_KIND) && kind != NULL) {
        buf_appendf(page, "%s of ", here->name);
        html_append(page, kind);
    } else {
        buf_append_text(page, here->name);
    }
}

static void begin_page(const struct page *here, const struct http_request *request, struct buf *page) {
    char now[CLOCK_TEXT_SIZE];
    buf_append_text(page, "<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\"><meta name=\"viewport\" content=\"width=device-width\"><title>");
    append_title(here, request, page);
    buf_append_text(page, " · Leasehold</title><link rel=\"icon\" href=\"/console.svg\"><link rel=\"stylesheet\" href=\"/console.css?" LEASE_VERSION
                          "\"><script src=\"/console.js?" LEASE_VERSION "\" defer></script>"
                          "<script src=\"/login.js?" LEASE_VERSION "\" type=\"module\"></script></head><body>");
    append_menu(here, page);
    clock_format(clock_wall_us(), now);
    buf_appendf(page, "<main id=\"main\" tabindex=\"-1\" data-fresh=\"%s\"><h1>", here->is & PAGE_LIVE ? "live" : "clock");
    append_title(here, request, page);
    buf_appendf(page, "</h1><p class=\"quiet\">as of %.10s %.8s UTC</p>", now, now + 11);
}

static void end_page(const struct page *here, struct buf *page) {
    buf_append_text(page, "</main>");
    if (here->is & PAGE_RESOLVES)
        buf_append_text(page, console_file("resolve.html")->text);
    if (here->is & PAGE_ACTS)
        buf_appendf(page, "%s<script src=\"/actions.js?" LEASE_VERSION "\" type=\"module\"></script>", console_file("actions.html")->text);
    buf_append_text(page, "</body></html>\n");
}

/* ---- filters ---- */

/* "expiring_ms" → "expiring ms" */
static void append_words(struct buf *page, const char *name) {
    for (; *name != '\0'; name++)
        buf_append_byte(page, *name == '_' ? ' ' : *name);
}

static void append_filters(const struct page *here, const struct http_request *request, struct buf *page) {
    const struct report *report = here->sections[0].report;
    const char *parameters[REPORT_PARAMETERS_MAX];
    console_read_parameters(request, report, parameters);
    buf_append_text(page, "<form class=\"filters\" method=\"get\">");
    for (size_t i = 0; i < REPORT_PARAMETERS_MAX && report->parameters[i].name != NULL; i++) {
        if (strcmp(report->parameters[i].name, "after") == 0)
            continue;
        buf_append_text(page, "<label>");
        append_words(page, strcmp(report->parameters[i].name, "prefix") == 0 ? "name starts with" : report->parameters[i].name);
        buf_appendf(page, " <input name=\"%s\" value=\"", report->parameters[i].name);
        html_append_value(page, parameters[i] != NULL ? parameters[i] : "");
        buf_append_text(page, "\"></label>");
    }
    buf_append_text(page, "<button>Show</button></form>");
}

/* The rest begins behind the last row that is shown: found by key, however many there are. */
static void append_next(const struct page *here, const struct report_rows *rows, const char *const *parameters, struct buf *page) {
    const struct report *report = rows->report;
    const char *values[OUTPUT_COLUMNS_MAX];
    report_read(rows, rows->count - 1, values);
    buf_appendf(page, "<p><a rel=\"next\" href=\"%s?", here->path);
    for (size_t i = 0; i < REPORT_PARAMETERS_MAX && report->parameters[i].name != NULL; i++) {
        bool is_after = strcmp(report->parameters[i].name, "after") == 0;
        const char *value = is_after ? values[rows_column(report, "id")] : parameters[i];
        if (value == NULL)
            continue;
        buf_appendf(page, "%s=", report->parameters[i].name);
        html_append_in_url(page, value);
        buf_append_text(page, is_after ? "" : "&amp;");
    }
    buf_append_text(page, "\">Next page</a></p>");
}

/* What is sorted by time has no key to go on from: it moves. */
static bool can_go_on(const struct report *report, const char *const *parameters) {
    bool has_key = false;
    for (size_t i = 0; i < REPORT_PARAMETERS_MAX && report->parameters[i].name != NULL; i++) {
        has_key = has_key || strcmp(report->parameters[i].name, "after") == 0;
        if (parameters[i] != NULL && strcmp(report->parameters[i].name, "expiring_ms") == 0)
            return false;
    }
    return has_key && !report->is_tail;
}

/* ---- sections ---- */

static void append_rows(const struct page *here, const struct section *section, const struct report_rows *rows,
                        const char *const *parameters, struct buf *page) {
    if (rows->count == 0) {
        buf_appendf(page, "<p class=\"nothing\">%s</p>", section->nothing);
        return;
    }
    if (section->report == &report_leases)
        controls_append_bulk(rows, parameters, page);
    section->draw(rows, page);
    if (rows->is_cut && can_go_on(section->report, parameters))
        append_next(here, rows, parameters, page);
    else if (rows->is_cut)
        buf_appendf(page, "<p class=\"quiet\">Only the %s %zu are shown.</p>", section->report->is_tail ? "last" : "first", rows->count);
}

void pages_append_fault(const struct error *error, struct http_reply *reply) {
    reply->status = console_status_of(error);
    buf_append_text(&reply->body, error->kind == ERROR_REJECT ? "<p class=\"fault\">"
                                                              : "<p class=\"fault\">Could not load this section: ");
    html_append(&reply->body, error->message);
    buf_append_text(&reply->body, "</p>");
}

/* Pages show a lease as KIND/NAME, so a search takes its text for that too. Returns whether that has found any. */
static bool append_whole_names(struct console *console, const struct page *here, const struct section *section,
                               const char *const *asked, struct buf *page) {
    enum { KIND = 0, PREFIX = 5 };
    const char *slash = asked[PREFIX] != NULL ? strchr(asked[PREFIX], '/') : NULL;
    if (slash == NULL)
        return false;
    const char *parameters[REPORT_PARAMETERS_MAX];
    char *kind = memory_copy_bytes(asked[PREFIX], (size_t)(slash - asked[PREFIX]));
    struct report_rows rows = {0};
    struct error unread; /* The text need not begin with a kind, and the plain search reports any other fault. */
    memcpy((void *)parameters, (const void *)asked, sizeof parameters);
    parameters[KIND] = kind;
    parameters[PREFIX] = slash[1] != '\0' ? slash + 1 : NULL;
    bool has_found = (asked[KIND] == NULL || strcmp(asked[KIND], kind) == 0) &&
                     console_ask(console, section->report, REPORT_SHORT, parameters, section->limit, &rows, &unread) && rows.count > 0;
    if (has_found) {
        buf_append_text(page, "<section>");
        append_rows(here, section, &rows, parameters, page);
        buf_append_text(page, "</section>");
    }
    report_release(&rows);
    free(kind);
    return has_found;
}

/* One that cannot be answered leaves the others as they are. False if it was answered, and has no row. */
static bool append_section(struct console *console, const struct page *here, const struct section *section, struct http_reply *reply) {
    struct buf *page = &reply->body;
    struct report_rows rows;
    struct error error;
    const char *parameters[REPORT_PARAMETERS_MAX];
    console_read_parameters(reply->request, section->report, parameters);
    if (here->is & PAGE_OF_KIND)
        parameters[1] = parameters[0];
    bool has_found = section->report == &report_leases && append_whole_names(console, here, section, parameters, page);
    bool is_answered = console_ask(console, section->report, REPORT_SHORT, parameters, section->limit, &rows, &error);
    bool is_empty = is_answered && rows.count == 0;
    if (!is_empty || (section->nothing != NULL && !has_found)) {
        buf_append_text(page, "<section>");
        if (section->heading != NULL)
            buf_appendf(page, "<h2>%s</h2>", section->heading);
        if (is_answered)
            append_rows(here, section, &rows, parameters, page);
        else
            pages_append_fault(&error, reply);
        buf_append_text(page, "</section>");
    }
    report_release(&rows);
    return !is_empty;
}

static bool is_asked(const struct page *here, const struct http_request *request) {
    const char *parameters[REPORT_PARAMETERS_MAX];
    console_read_parameters(request, here->sections[0].report, parameters);
    return !(here->is & PAGE_ASKS) || parameters[0] != NULL;
}

static bool is_wanted(const struct section *section, const struct http_request *request) {
    const char *problem = http_request_argument(request, "problem");
    return section->report != &report_cases || problem == NULL || problem[0] == '\0' || strcmp(problem, "case") == 0;
}

/* A misspelled filter must not show everything. Returns its name; NULL: there is none. */
static const char *find_stray(const struct page *here, const struct http_request *request) {
    const char *names[SECTIONS_MAX * REPORT_PARAMETERS_MAX + 1];
    size_t count = 0;
    for (size_t i = 0; i < SECTIONS_MAX && here->sections[i].report != NULL; i++)
        for (size_t j = 0; j < REPORT_PARAMETERS_MAX && here->sections[i].report->parameters[j].name != NULL; j++)
            names[count++] = here->sections[i].report->parameters[j].name;
    names[count] = NULL;
    return http_request_stray_argument(request, names);
}

static void append_sections(struct console *console, const struct page *here, struct http_reply *reply) {
    const char *stray = find_stray(here, reply->request);
    if (stray != NULL) {
        reply->status = 400;
        buf_append_text(&reply->body, "<p class=\"fault\">This page has no filter called ");
        html_append(&reply->body, stray);
        buf_append_text(&reply->body, ".</p>");
        return;
    }
    if (here->is & PAGE_OVERVIEW) {
        overview_append_page(console, reply);
        return;
    }
    if (here->is & PAGE_OF_JOB) {
        job_append_page(console, http_request_argument(reply->request, "kind"), name_in(here, reply->request),
                        http_request_argument(reply->request, "before"), http_request_argument(reply->request, "recent"), reply);
        return;
    }
    bool has_any = false;
    const struct section *sections = here->sections;
    for (size_t i = 0; i < SECTIONS_MAX && sections[i].report != NULL && is_asked(here, reply->request); i++) {
        has_any |= is_wanted(&sections[i], reply->request) && append_section(console, here, &sections[i], reply);
        if (sections[i].report != &report_periods)
            continue;
        const char *kind = http_request_argument(reply->request, "kind"), *name = name_in(here, reply->request);
        if (has_any) {
            period_transfers_append(console, kind, name, (const char *const[]){name, NULL}, reply);
            sections = of_period;
        } else if (transfer_append_section(console, kind, name, reply)) {
            sections = of_transfer;
        }
    }
    if (!has_any && (here->is & PAGE_OF_ONE))
        reply->status = 404;
}

static const struct page *choose_page(struct console *console, const struct page *asked,
                                      const struct http_request *request) {
    const struct page *job_page = pages;
    while (!(job_page->is & PAGE_OF_JOB))
        job_page++;
    bool is_lease_page = (asked->is & PAGE_OF_ONE) && asked != job_page;
    return is_lease_page && job_has_name(console, http_request_argument(request, "kind"), name_in(asked, request))
               ? job_page
               : asked;
}

static void answer_page(struct console *console, const void *about, struct http_reply *reply) {
    const struct page *here = choose_page(console, about, reply->request);
    reply->content_type = "text/html; charset=utf-8";
    begin_page(here, reply->request, &reply->body);
    if (here->shortcuts != NULL)
        buf_appendf(&reply->body, "<nav class=\"shortcuts\" aria-label=\"Shortcuts\">%s</nav>", here->shortcuts);
    if (here->is & PAGE_FILTERED)
        append_filters(here, reply->request, &reply->body);
    append_sections(console, here, reply);
    end_page(here, &reply->body);
}

/* ---- files ---- */

static const struct asset {
    const char *name, *content_type;
} assets[] = {{"console.css", "text/css; charset=utf-8"}, {"console.js", "text/javascript; charset=utf-8"}, {"console.svg", "image/svg+xml"},
              {"actions.js", "text/javascript; charset=utf-8"}, {"login.js", "text/javascript; charset=utf-8"}};

/* Pages ask for them under the version's name, so an hour is no risk. */
static void answer_asset(struct console *console, const void *about, struct http_reply *reply) {
    const struct asset *asset = about;
    const struct embedded_file *file = console_file(asset->name);
    (void)console;
    reply->content_type = asset->content_type;
    reply->caching = "max-age=3600";
    buf_append(&reply->body, file->text, file->size);
}

void pages_add_routes(struct console *console) {
    for (size_t i = 0; i < PAGES; i++)
        console_add_route(console, "", pages[i].path, answer_page, &pages[i]);
    for (size_t i = 0; i < sizeof assets / sizeof assets[0]; i++)
        console_add_public_route(console, "/", assets[i].name, answer_asset, &assets[i]);
}

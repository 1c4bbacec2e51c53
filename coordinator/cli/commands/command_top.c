/* leasectl top: the state of things on one screen, drawn anew every few seconds. */
#include "common/buf.h"
#include "common/clock.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/commands/terminal.h"
#include "coordinator/report/lag.h"
#include "coordinator/report/report.h"
#include "coordinator/report/text.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* RATE_MS: decisions are counted over so long. STUCK_ROWS, STATS_ROWS: so many at most, or the rest would be pushed off the screen.
 * COUNT_SHARE: counting the leases may take a hundredth of PostgreSQL's time times this: of a million it takes a while, so it is done less often. */
enum { EVERY_MS = 2000, EVERY_MS_LEAST = 100, EVERY_MS_MOST = 3600 * 1000, STUCK_ROWS = 8, STATS_ROWS = 12, KINDS_ROWS = 50, COUNT_SHARE = 10 };
#define RATE_MS "10000"

static const struct argument_option options[] = {
    {"every", 0, "DURATION", "refresh interval (2s)"},
    {0},
};

struct top {
    struct cli *cli;
    struct db *db;               /* NULL: not connected */
    struct kafka_reader *reader; /* NULL: no brokers are named */
    struct report_rows kinds;    /* as last counted */
    int64_t count_again_us;
    size_t columns; /* 0: no terminal, all fits */
};

/* ---- parts of the screen ---- */

static void print_title(const struct top *top, FILE *file, const char *title) {
    fprintf(file, "\n%s%s%s\n", top->cli->colored ? "\033[7m" : "", title, top->cli->colored ? "\033[0m" : "");
}

static void begin(const struct top *top, FILE *file, const struct report *report, struct output *ret_output) {
    output_begin(ret_output, file, OUTPUT_TABLE, top->cli->colored, report->columns, report->column_count);
    ret_output->width = top->columns;
}

static void print_rows(const struct top *top, FILE *file, const struct report_rows *rows) {
    const char *values[OUTPUT_COLUMNS_MAX];
    struct output output;
    begin(top, file, rows->report, &output);
    for (size_t i = 0; i < rows->count; i++) {
        report_read(rows, i, values);
        if (rows->report == &report_stuck)
            values[STUCK_CHOICES] = NULL; /* a line for each row, or the rest would be pushed off the screen */
        output_row(&output, values);
    }
    output_end(&output);
}

static bool print_report(struct top *top, FILE *file, const char *title, const char *nothing, const struct report *report,
                         const char *const *parameters, int64_t limit, struct error *error) {
    struct report_rows rows;
    bool is_ok = report_ask(top->db, report, parameters, limit, &rows, error);
    if (is_ok) {
        print_title(top, file, rows.count > 0 ? title : nothing);
        print_rows(top, file, &rows);
    }
    report_release(&rows);
    return is_ok;
}

static bool print_kinds(struct top *top, FILE *file, struct error *error) {
    int64_t begun_us = clock_monotonic_us();
    if (begun_us >= top->count_again_us) {
        report_release(&top->kinds);
        if (!report_ask(top->db, &report_kinds, NULL, KINDS_ROWS, &top->kinds, error))
            return false;
        int64_t now_us = clock_monotonic_us();
        top->count_again_us = now_us + COUNT_SHARE * (now_us - begun_us);
    }
    print_title(top, file, top->kinds.count > 0 ? "leases" : "no leases");
    print_rows(top, file, &top->kinds);
    return true;
}

static bool print_lag(struct top *top, FILE *file, struct error *error) {
    const char *values[OUTPUT_COLUMNS_MAX];
    struct lag_texts texts;
    struct output output;
    struct lag lag;
    bool is_ok = lag_read(top->db, top->reader, cli_topic_prefix(top->cli), &lag, error);
    if (is_ok) {
        lag_sum_topics(&lag);
        print_title(top, file, top->reader ? "topic and journal lag" : "journal lag (no brokers are configured)");
        begin(top, file, &report_lag, &output);
        for (size_t i = 0; i < lag.count; i++) {
            lag_describe(&lag.places[i], &texts, values);
            output_row(&output, values);
        }
        output_end(&output);
    }
    lag_release(&lag);
    return is_ok;
}

/* ---- a frame ---- */

static bool ensure_db(struct top *top, struct error *error) {
    if (top->db != NULL && db_is_usable(top->db))
        return true;
    db_free(top->db);
    top->db = NULL;
    return cli_connect(top->cli, 0, CLI_QUERY_MS, &top->db, error);
}

static bool print_frame(struct top *top, FILE *file, struct error *error) {
    char now[CLOCK_TEXT_SIZE];
    fprintf(file, "leasectl top  %.19sZ%s\n", clock_format(clock_wall_us(), now), top->columns > 0 ? "  q quits" : "");
    return ensure_db(top, error) &&
           print_report(top, file, "problems (details: 'leasectl stuck')", "nothing is stuck", &report_stuck, NULL, STUCK_ROWS, error) &&
           print_kinds(top, file, error) &&
           print_report(top, file, "decisions of the last 10 s", "no decisions in the last 10 s", &report_stats,
                        (const char *const[]){RATE_MS, RATE_MS, NULL}, STATS_ROWS, error) &&
           print_lag(top, file, error);
}

/* What fails now may work the next time: it is told on the screen, which stays. */
static void draw(struct top *top) {
    struct error error;
    struct buf problem = BUF_INIT;
    char *text = NULL;
    size_t size = 0, rows = 0;
    FILE *file = memory_or_exit(open_memstream(&text, &size));
    terminal_size(&top->columns, &rows);
    if (!print_frame(top, file, &error)) {
        text_append_escaped(&problem, error.message, strlen(error.message));
        fprintf(file, "\n%s\n", buf_text(&problem));
    }
    fclose(file);
    terminal_draw(memory_or_exit(text));
    buf_release(&problem);
    free(text);
}

static enum cli_exit follow(struct top *top, int64_t every_ms) {
    struct terminal terminal;
    char key = 0;
    enum terminal_event event = TERMINAL_TIMEOUT;
    terminal_open(&terminal);
    while (event != TERMINAL_END && !(event == TERMINAL_KEY && (key == 'q' || key == 'Q'))) {
        draw(top);
        event = terminal_wait(&terminal, every_ms, &key);
    }
    terminal_close(&terminal);
    return CLI_YES;
}

static enum cli_exit show_once(struct top *top) {
    struct error error;
    return print_frame(top, top->cli->out, &error) ? CLI_YES : cli_fail_with(top->cli, &error);
}

static bool open_reader(struct top *top, struct error *error) {
    struct kafka_settings settings;
    const struct kafka_reader_options reader_options = {.settings = &settings, .group = cli_group(top->cli), .sees_uncommitted = true};
    if (top->cli->options.brokers == NULL)
        return true;
    return cli_get_kafka(top->cli, &settings, error) && kafka_reader_new(&reader_options, &top->reader, error);
}

static enum cli_exit run(struct cli *cli) {
    struct top top = {.cli = cli};
    struct error error;
    int64_t every_ms = EVERY_MS;
    if (cli->format != OUTPUT_TABLE)
        return cli_fail(cli, CLI_USAGE, "use 'leasectl stuck', 'lag' or 'stats' with -o json; see their --help", "top supports only table output");
    if (!arguments_duration_ms(&cli->arguments, "every", &every_ms, &error))
        return cli_fail_usage(cli, &error);
    every_ms = every_ms < EVERY_MS_LEAST ? EVERY_MS_LEAST : every_ms > EVERY_MS_MOST ? EVERY_MS_MOST : every_ms;
    const char *terminal = getenv("TERM");
    bool is_terminal = isatty(STDOUT_FILENO) && terminal != NULL && strcmp(terminal, "dumb") != 0;
    enum cli_exit code = !open_reader(&top, &error) ? cli_fail_with(cli, &error) : is_terminal ? follow(&top, every_ms) : show_once(&top);
    report_release(&top.kinds);
    kafka_reader_free(top.reader);
    db_free(top.db);
    return code;
}

const struct cli_command command_top = {
    .name = "top",
    .usage = "[--every DURATION]",
    .summary = "watch problems, leases, rates and lag on one screen",
    .help =
        "Shows problems, lease counts by kind and condition, decisions in the last ten seconds, and lag. It\n"
        "refreshes every two seconds, and counts leases less often if counting is slow. A narrow terminal\n"
        "drops the last columns. Press q or Ctrl-C to quit; Ctrl-C also works while PostgreSQL is\n"
        "unresponsive. If the output is not a terminal, it prints once.\n",
    .examples =
        "$ leasectl top\n"
        "  refreshes every two seconds\n"
        "$ leasectl top --every 10s\n"
        "  puts less load on the database\n"
        "$ leasectl top > now.txt\n"
        "  saves one snapshot\n",
    .options = options,
    .run = run,
};

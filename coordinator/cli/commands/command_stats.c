/* leasectl stats: how many decisions there were, of which kind and when. */
#include "common/buf.h"
#include "coordinator/cli/commands.h"
#include "coordinator/cli/listing.h"
#include "coordinator/report/text.h"

#include <langinfo.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>

static const struct argument_option options[] = {
    {"since", 0, "DURATION", "length of the period (1h)"},
    {"every", 0, "DURATION", "length of each step (a sixtieth of --since)"},
    {"kind", 'k', "KIND", "only this kind"},
    {"limit", 'n', "N", "maximum number of rows (100)"},
    {0},
};

/* Columns that the query leaves to us, and those that they are made of. */
enum { EVERY_MS = 5, COUNTS = 6, PLOT = 7 };
enum { NUMBER_SIZE = 24 };

struct plot {
    bool is_utf8;
    int64_t every_ms; /* 0: there was nothing to draw */
    struct buf text;
};

static bool terminal_is_utf8(void) {
    locale_t locale = newlocale(LC_CTYPE_MASK, "", (locale_t)0);
    bool is_utf8 = locale != (locale_t)0 && strcmp(nl_langinfo_l(CODESET, locale), "UTF-8") == 0;
    if (locale != (locale_t)0)
        freelocale(locale);
    return is_utf8;
}

/* `counts` is an array of numbers that our own query has made. */
static void draw(void *context, const char **values) {
    struct plot *plot = context;
    int64_t numbers[REPORT_STEPS_MAX];
    size_t count = 0;
    const char *at = values[COUNTS];
    while ((at = strpbrk(at, "0123456789")) != NULL && count < REPORT_STEPS_MAX) {
        char *end = NULL;
        numbers[count++] = strtoll(at, &end, 10);
        at = end;
    }
    buf_reset(&plot->text);
    text_append_plot(&plot->text, numbers, count, plot->is_utf8);
    values[PLOT] = buf_text(&plot->text);
    plot->every_ms = strtoll(values[EVERY_MS], NULL, 10);
}

/* As the report wants it; NULL if it is not asked for. */
static bool read_ms(const struct arguments *arguments, const char *name, char text[static NUMBER_SIZE], const char **ret_text, struct error *error) {
    int64_t ms = 0;
    if (!arguments_duration_ms(arguments, name, &ms, error))
        return false;
    snprintf(text, NUMBER_SIZE, "%lld", (long long)ms);
    *ret_text = arguments_has(arguments, name) ? text : NULL;
    return true;
}

static void explain_plot(struct cli *cli, int64_t every_ms) {
    struct buf step = BUF_INIT;
    text_format_duration_ms(every_ms, &step);
    cli_note(cli, "each bar of the plot covers %s; the last one ends now", buf_text(&step));
    buf_release(&step);
}

static enum cli_exit run(struct cli *cli) {
    struct plot plot = {.is_utf8 = terminal_is_utf8()};
    const struct listing_fill fill = {draw, &plot};
    const struct listing listing = {&report_stats, "no decisions in that period", &fill};
    const char *parameters[] = {NULL, NULL, arguments_text(&cli->arguments, "kind")};
    struct error error;
    char since[NUMBER_SIZE], every[NUMBER_SIZE];
    if (!read_ms(&cli->arguments, "since", since, &parameters[0], &error) || !read_ms(&cli->arguments, "every", every, &parameters[1], &error))
        return cli_fail_usage(cli, &error);
    enum cli_exit code = listing_run(cli, &listing, parameters);
    if (code == CLI_YES && cli->format == OUTPUT_TABLE && plot.every_ms > 0)
        explain_plot(cli, plot.every_ms);
    buf_release(&plot.text);
    return code;
}

const struct cli_command command_stats = {
    .name = "stats",
    .usage = "[--since DURATION] [--every DURATION] [--kind KIND] [--limit N]",
    .summary = "count decisions by kind and outcome, with a plot",
    .help =
        "Counts journal entries for the last hour, or --since: results, refusals, and events such as\n"
        "`lapsed`. Each plot has its own scale, so use COUNT to compare lines. Plots use ASCII unless the\n"
        "locale is UTF-8. In JSON, `counts` lists every interval, oldest first. Run time depends on the\n"
        "number of entries in the period, not on the journal's size.\n",
    .examples =
        "$ leasectl stats\n"
        "  the last hour, by the minute\n"
        "$ leasectl stats --since 1d --every 1h --kind settlement\n"
        "  the settlements of a day, by the hour\n"
        "$ leasectl stats --since 10m -o json | jq '.[] | select(.event == \"stale\") | .count'\n"
        "  counts stale commands\n",
    .options = options,
    .run = run,
};

/* leasectl config show: which settings a program takes here, and where each comes from. */
#include "coordinator/cli/commands.h"

#include <string.h>

static const struct argument_option options[] = {
    {"origin", 0, NULL, "also show each source: flag, variable, file and line, or default"},
    {"program", 'p', "leasectl|lease-coordinator", "the program whose settings to show (leasectl)"},
    {0},
};

static const struct output_column columns[] = {
    {"key", "KEY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"value", "VALUE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"origin", "ORIGIN", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

struct listed {
    struct output output;
    bool has_origin;
};

static void show_one(void *context, const struct config_shown *shown) {
    struct listed *listed = context;
    output_row(&listed->output, (const char *const[]){shown->key, shown->value, listed->has_origin ? shown->where : NULL});
}

static void show_all(struct cli *cli, const struct options *settings) {
    struct listed listed = {.has_origin = arguments_has(&cli->arguments, "origin")};
    output_begin(&listed.output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof columns[0]);
    config_show_each(settings->config, show_one, &listed);
    output_end(&listed.output);
}

static enum cli_exit run(struct cli *cli) {
    const char *program = arguments_text(&cli->arguments, "program");
    struct options settings;
    struct error error;
    if (program == NULL || strcmp(program, "leasectl") == 0) {
        show_all(cli, &cli->options);
        return CLI_YES;
    }
    if (strcmp(program, "lease-coordinator") != 0) {
        error_set(&error, ERROR_REJECT, "usage", "--program must be leasectl or lease-coordinator; try '%s --show-config'", program);
        return cli_fail_usage(cli, &error);
    }
    if (!cli_load_coordinator(cli, &settings, &error))
        return cli_fail_with(cli, &error);
    show_all(cli, &settings);
    options_release(&settings);
    return CLI_YES;
}

const struct cli_command command_config_show = {
    .name = "config show",
    .usage = "[--origin] [--program PROGRAM]",
    .summary = "show the effective settings and their sources",
    .help =
        "Precedence is flags, environment, the --config file, then defaults. Secrets appear as (secret), and\n"
        "unset settings have no value. For lease-coordinator, it shows the settings that the program would\n"
        "use in this shell, or why it would refuse them. For lease-worker and lease-royalty, use their\n"
        "--show-config option.\n",
    .examples =
        "$ leasectl config show --origin\n"
        "  shows where each setting comes from\n"
        "$ leasectl config show --program lease-coordinator --config /etc/leasehold/coordinator.conf -o json\n"
        "  shows the coordinator's settings with this file\n",
    .options = options,
    .run = run,
};

/* The manual of leasectl: leasectl(1), and a page for each command, from the tables that also make --help. The build asks for them. */
#include "common/manual.h"
#include "coordinator/cli/cli.h"

#include <errno.h>
#include <string.h>

static void append_page_name(struct buf *name, const struct cli_command *command) {
    buf_append_text(name, "leasectl-");
    for (const char *at = command->name; *at != '\0'; at++)
        buf_append_byte(name, *at == ' ' ? '-' : *at);
}

static void add_options(struct buf *page, const struct argument_option *options) {
    for (; options != NULL && options->name != NULL; options++) {
        char name[64];
        if (options->letter != 0)
            snprintf(name, sizeof name, "-%c, --%s", options->letter, options->name);
        else
            snprintf(name, sizeof name, "--%s", options->name);
        manual_item(page, name, options->value, options->help, NULL);
    }
}

static void write_overview(struct buf *page) {
    manual_begin(page, "leasectl", "operate Leasehold: its schema, its topics, its leases");
    manual_section(page, "SYNOPSIS");
    manual_line(page, "leasectl COMMAND [ARGUMENTS] [OPTIONS]");
    manual_section(page, "DESCRIPTION");
    manual_text(page, cli_conventions);
    manual_section(page, "COMMANDS");
    for (size_t i = 0; cli_commands[i] != NULL; i++)
        manual_item(page, cli_commands[i]->name, NULL, cli_commands[i]->summary, NULL);
    manual_text(page, "\nEach command has its own page with examples, such as leasectl-ls(1).\n");
    manual_section(page, "OPTIONS");
    add_options(page, cli_common_options);
    manual_keys(page, options_schema(OPTIONS_LEASECTL));
}

static void write_command(struct buf *page, const struct cli_command *command) {
    struct buf name = BUF_INIT, line = BUF_INIT;
    append_page_name(&name, command);
    buf_appendf(&line, "leasectl %s %s", command->name, command->usage);
    manual_begin(page, buf_text(&name), command->summary);
    manual_section(page, "SYNOPSIS");
    manual_line(page, buf_text(&line));
    manual_section(page, "DESCRIPTION");
    buf_reset(&line);
    buf_append_text(&line, command->help);
    if (command->append_help != NULL)
        command->append_help(&line);
    manual_text(page, buf_text(&line));
    manual_section(page, "OPTIONS");
    add_options(page, command->options);
    add_options(page, cli_common_options);
    manual_text(page, "\nSettings such as --database and --brokers are those of leasectl(1).\n");
    manual_section(page, "EXAMPLES");
    manual_examples(page, command->examples);
    buf_release(&name);
    buf_release(&line);
}

static bool save(struct buf *page, const char *folder, const char *name, struct error *error) {
    struct buf path = BUF_INIT;
    buf_appendf(&path, "%s/%s.1", folder, name);
    FILE *file = fopen(buf_text(&path), "w");
    bool is_written = file != NULL && fputs(buf_text(page), file) >= 0;
    is_written = file != NULL && fclose(file) == 0 && is_written;
    if (!is_written)
        error_set(error, ERROR_FATAL, "manual", "%s: %s", buf_text(&path), strerror(errno));
    buf_release(&path);
    buf_reset(page);
    return is_written;
}

enum cli_exit manual_write_pages(struct cli *cli, const char *folder) {
    struct buf page = BUF_INIT, name = BUF_INIT;
    struct error error;
    write_overview(&page);
    bool is_ok = save(&page, folder, "leasectl", &error);
    for (size_t i = 0; cli_commands[i] != NULL && is_ok; i++) {
        buf_reset(&name);
        append_page_name(&name, cli_commands[i]);
        write_command(&page, cli_commands[i]);
        is_ok = save(&page, folder, buf_text(&name), &error);
    }
    buf_release(&page);
    buf_release(&name);
    return is_ok ? CLI_YES : cli_fail_with(cli, &error);
}

/* leasectl: parses the command line, finds the command in the table, runs it. */
#include "coordinator/cli/commands.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

extern char **environ;

enum { COMMANDS_MAX = 128 };

/* ---- help ---- */

static void print_overview(FILE *file) {
    fputs("leasectl – operate Leasehold: its schema, its topics, its leases\n"
          "\n"
          "Usage: leasectl COMMAND [ARGUMENTS] [OPTIONS]\n"
          "\n"
          "Commands:\n",
          file);
    const struct cli_heading *heading = cli_headings;
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        if (cli_commands[i] == heading->first)
            fprintf(file, "\n%s\n", heading++->title);
        fprintf(file, "  %-17s %s\n", cli_commands[i]->name, cli_commands[i]->summary);
    }
    fputs("\n"
          "'leasectl COMMAND --help' describes a command, with examples. --version prints the version.\n"
          "'leasectl config show' prints the effective settings, and 'leasectl doctor' checks them.\n"
          "\n"
          "Settings, for every command:\n",
          file);
    struct buf help = BUF_INIT;
    options_help(OPTIONS_LEASECTL, &help);
    fputs(buf_text(&help), file);
    buf_release(&help);
    fprintf(file, "\n%s", cli_conventions);
}

static void print_help(const struct cli_command *command, FILE *file) {
    fprintf(file, "leasectl %s – %s\n\nUsage: leasectl %s%s%s\n\n%s", command->name, command->summary, command->name,
            command->usage[0] ? " " : "", command->usage, command->help);
    struct buf text = BUF_INIT;
    if (command->append_help != NULL)
        command->append_help(&text);
    buf_append_byte(&text, '\n');
    if (command->options != NULL && command->options[0].name != NULL) {
        buf_append_text(&text, "Options:\n");
        arguments_format_options(command->options, &text);
        buf_append_text(&text, "\n");
    }
    buf_append_text(&text, "Common options (and the settings that 'leasectl --help' lists):\n");
    arguments_format_options(cli_common_options, &text);
    fprintf(file, "%s\nExamples:\n%s", buf_text(&text), command->examples);
    buf_release(&text);
}

/* Is it the first word of this command's two? */
static bool is_first_word(const struct cli_command *command, const char *word) {
    size_t size = strlen(word);
    return size > 0 && strncmp(command->name, word, size) == 0 && command->name[size] == ' ';
}

/* What a first word may be followed by; false: by nothing, it is none. */
static bool print_second_words(const char *word, FILE *file) {
    size_t found = 0;
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        if (!is_first_word(cli_commands[i], word))
            continue;
        if (found++ == 0)
            fprintf(file, "Usage: leasectl %s COMMAND [ARGUMENTS] [OPTIONS]\n\nCommands:\n", word);
        fprintf(file, "  %-17s %s\n", cli_commands[i]->name, cli_commands[i]->summary);
    }
    if (found > 0)
        fprintf(file, "\n'leasectl %s COMMAND --help' describes a command, with examples.\n", word);
    return found > 0;
}

/* ---- finding the command ---- */

static bool is_option(const char *word) {
    return word[0] == '-' && word[1] != '\0';
}

/* How many of the words name this command; 0: another one. */
static int match(const struct cli_command *command, int count, char *const *words) {
    const char *space = strchr(command->name, ' ');
    size_t first = space ? (size_t)(space - command->name) : strlen(command->name);
    if (count == 0 || strlen(words[0]) != first || memcmp(words[0], command->name, first) != 0)
        return 0;
    if (space == NULL)
        return 1;
    return count > 1 && strcmp(words[1], space + 1) == 0 ? 2 : 0;
}

static const struct cli_command *find_command(int count, char *const *words, int *ret_used) {
    for (size_t i = 0; cli_commands[i] != NULL; i++) {
        *ret_used = match(cli_commands[i], count, words);
        if (*ret_used > 0)
            return cli_commands[i];
    }
    return NULL;
}

static enum cli_exit refuse_unknown(struct cli *cli, const char *word) {
    const char *names[COMMANDS_MAX];
    size_t count = 0;
    for (size_t i = 0; cli_commands[i] != NULL && count < COMMANDS_MAX; i++) {
        names[count++] = cli_commands[i]->name;
        if (is_first_word(cli_commands[i], word)) {
            char next[64];
            snprintf(next, sizeof next, "'leasectl %s --help' lists the subcommands", word);
            return cli_fail(cli, CLI_USAGE, next, "did you mean 'leasectl %s'?", cli_commands[i]->name);
        }
    }
    const char *nearest = arguments_nearest(word, names, count);
    return cli_fail(cli, CLI_USAGE, "'leasectl --help' lists the commands", "unknown command '%s'%s%s%s", word,
                    nearest ? "; did you mean '" : "", nearest ? nearest : "", nearest ? "'?" : "");
}

/* ---- running it ---- */

static bool is_colored(void) {
    const char *no_color = getenv("NO_COLOR"), *terminal = getenv("TERM");
    return isatty(STDOUT_FILENO) && (no_color == NULL || no_color[0] == '\0') &&
           (terminal == NULL || strcmp(terminal, "dumb") != 0);
}

static bool check_arguments(struct cli *cli, struct error *error) {
    const char *format = arguments_text(&cli->arguments, "output");
    size_t words = cli->arguments.word_count;
    const char *time = arguments_text(&cli->arguments, "time");
    if (format != NULL && !output_format_parse(format, &cli->format))
        return error_set(error, ERROR_REJECT, "usage", "--output must be " OUTPUT_FORMATS ", not '%s'", format);
    cli->has_relative_times = time != NULL && strcmp(time, "relative") == 0;
    if (time != NULL && !cli->has_relative_times && strcmp(time, "iso") != 0)
        return error_set(error, ERROR_REJECT, "usage", "--time must be iso or relative, not '%s'", time);
    if (words < cli->command->words_least)
        return error_set(error, ERROR_REJECT, "usage", "missing argument: leasectl %s %s", cli->command->name,
                         cli->command->usage);
    if (words > cli->command->words_most)
        return error_set(error, ERROR_REJECT, "usage", "unexpected argument '%s': leasectl %s %s",
                         cli->arguments.words[cli->command->words_most], cli->command->name, cli->command->usage);
    return true;
}

static enum cli_exit run_command(struct cli *cli, int count, char *const *words) {
    struct error error;
    if (cli->command->runs_program) {
        int own = 0;
        while (own < count && strcmp(words[own], "--") != 0)
            own++;
        if (own + 1 >= count)
            return cli_fail(cli, CLI_USAGE, NULL, "missing '-- COMMAND': leasectl %s %s", cli->command->name, cli->command->usage);
        cli->program = words + own + 1;
        count = own;
    }
    if (!arguments_parse(&cli->arguments, count, words, cli->command->options, cli_common_options, &error))
        return cli_fail_usage(cli, &error);
    if (!check_arguments(cli, &error))
        return cli_fail_usage(cli, &error);
    return cli->command->run(cli);
}

static enum cli_exit show_help(struct cli *cli, int count, char *const *words) {
    int used = 0;
    if (count == 0) {
        print_overview(cli->out);
        return CLI_YES;
    }
    const struct cli_command *command = find_command(count, words, &used);
    if (command == NULL)
        return print_second_words(words[0], cli->out) ? CLI_YES : refuse_unknown(cli, words[0]);
    print_help(command, cli->out);
    return CLI_YES;
}

/* Settings may stand before the command, and a broken one must not keep anybody from reading help. */
static enum cli_exit show_help_somewhere(struct cli *cli, int count, char *const *words) {
    int used = 0;
    for (int i = 0; i < count; i++)
        if (find_command(count - i, words + i, &used) != NULL)
            return show_help(cli, count - i, words + i);
    for (int i = 0; i < count; i++)
        if (print_second_words(words[i], cli->out))
            return CLI_YES;
    return count > 0 && !is_option(words[0]) ? refuse_unknown(cli, words[0]) : show_help(cli, 0, NULL);
}

static enum cli_exit show_settings(struct cli *cli) {
    struct buf text = BUF_INIT;
    options_show(&cli->options, &text);
    fputs(buf_text(&text), cli->out);
    buf_release(&text);
    return CLI_YES;
}

static enum cli_exit dispatch(struct cli *cli, int count, char *const *words) {
    int used = 0;
    if (count == 0) {
        print_overview(cli->err);
        return CLI_USAGE;
    }
    if (strcmp(words[0], "help") == 0)
        return show_help(cli, count - 1, words + 1);
    if (strcmp(words[0], "--show-config") == 0)
        return show_settings(cli);
    if (is_option(words[0]))
        return cli_fail(cli, CLI_USAGE, "'leasectl --help' lists the commands", "put the command before '%s'", words[0]);
    cli->command = find_command(count, words, &used);
    if (cli->command == NULL)
        return refuse_unknown(cli, words[0]);
    return run_command(cli, count - used, words + used);
}

/* Is one of the two on the line, before a "--"? */
static bool is_on_line(int count, char *const *words, const char *name, const char *letter) {
    for (int i = 0; i < count && strcmp(words[i], "--") != 0; i++)
        if (strcmp(words[i], name) == 0 || strcmp(words[i], letter) == 0)
            return true;
    return false;
}

/* Loading the settings takes their flags out of the line; those that read settings for another program want them again. */
static char **flags_taken(char *const *before, char *const *left) {
    size_t count = 0, taken = 0;
    while (before[count] != NULL)
        count++;
    char **flags = memory_alloc_array(count + 1, sizeof *flags);
    flags[taken++] = before[0];
    for (size_t i = 1, at = 1; i < count; i++)
        if (left[at] == before[i])
            at++;
        else
            flags[taken++] = before[i];
    return flags;
}

/* Does the line name a command that runs although the settings are wrong? */
static bool judges_settings(int count, char *const *words) {
    const struct cli_command *command = NULL;
    int used;
    for (int i = 0; i < count && command == NULL; i++)
        command = find_command(count - i, words + i, &used);
    return command != NULL && command->judges_settings;
}

static enum cli_exit run_with_settings(struct cli *cli, int argc, char **argv) {
    char **before = memory_alloc_array((size_t)argc + 1, sizeof *before);
    memcpy(before, argv, (size_t)argc * sizeof *before);
    bool is_usable = options_load(&cli->options, OPTIONS_LEASECTL, &argc, argv, environ, &cli->settings_error) ||
                     (strcmp(cli->settings_error.code, "usage") != 0 && judges_settings(argc - 1, argv + 1));
    argv[argc] = NULL;
    cli->flags = flags_taken(before, argv);
    enum cli_exit code = is_usable ? dispatch(cli, argc - 1, argv + 1) : cli_fail_with(cli, &cli->settings_error);
    options_release(&cli->options);
    free(cli->flags);
    free(before);
    return code;
}

static enum cli_exit complete(struct cli *cli, int count, char *const *words) {
    struct buf candidates = BUF_INIT;
    completion_append(count, words, &candidates);
    fputs(buf_text(&candidates), cli->out);
    buf_release(&candidates);
    return CLI_YES;
}

static enum cli_exit run_line(struct cli *cli, int argc, char **argv) {
    if (argc > 1 && strcmp(argv[1], "--complete") == 0)
        return complete(cli, argc - 2, argv + 2);
    if (argc == 3 && strcmp(argv[1], "--man-pages") == 0)
        return manual_write_pages(cli, argv[2]);
    if (is_on_line(argc - 1, argv + 1, "--help", "-h"))
        return show_help_somewhere(cli, argc - 1, argv + 1);
    if (is_on_line(argc - 1, argv + 1, "--version", "-V")) {
        fprintf(cli->out, "leasectl %s\n", LEASE_VERSION);
        return CLI_YES;
    }
    return run_with_settings(cli, argc, argv);
}

/* `leasectl send` can get a grant's token as a field, or inside the JSON of its data. */
static void hide_tokens(int argc, char **argv) {
    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strncmp(argv[i], "token=", strlen("token=")) == 0 || strstr(argv[i], "\"token\"") != NULL)
            memset(argv[i], '*', strlen(argv[i]));
}

int main(int argc, char **argv) {
    char **words = config_hide_secrets(options_schema(OPTIONS_LEASECTL), argc, argv);
    hide_tokens(argc, argv);
    struct cli cli = {.out = stdout, .err = stderr, .format = OUTPUT_TABLE, .colored = is_colored()};
    signal(SIGPIPE, SIG_DFL); /* `| head` ends us quietly */
    enum cli_exit code = run_line(&cli, argc, words);
    free(words);
    /* Data that could not be written was not delivered: a full disk must not look like success. */
    if (fflush(stdout) != 0 || ferror(stdout))
        return code == CLI_YES ? (int)CLI_SOFTWARE : (int)code;
    return (int)code;
}

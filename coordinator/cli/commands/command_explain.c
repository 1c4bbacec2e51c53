/* leasectl explain: the catalogue's entry for a code. */
#include "coordinator/cli/commands.h"
#include "coordinator/report/problems.h"

#include <stdlib.h>
#include <string.h>

static const struct output_column columns[] = {
    {"code", "CODE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"severity", "SEVERITY", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"problem", "PROBLEM", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"title", "TITLE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"explanation", "EXPLANATION", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
    {"see", "SEE", OUTPUT_TEXT, OUTPUT_ONLY_JSON},
};

static void list(struct cli *cli, const struct finding_type *only) {
    struct output output;
    output_begin(&output, cli->out, cli->format, cli->colored, columns, sizeof columns / sizeof *columns);
    for (const struct finding_type *one = finding_types; one->code != NULL; one++)
        if (only == NULL || one == only)
            output_row(&output, (const char *const[]){one->code, one->severity, one->problem, one->title,
                                                      one->explanation, one->see});
    output_end(&output);
}

static void print(const struct finding_type *type, FILE *out) {
    finding_print_explanation(type, out);
    if (type->choices != NULL)
        fprintf(out, "\n%s\n", type->choices);
    fputc('\n', out);
    if (type->holds_release)
        fputs("In a sealed period, it holds the release.\n", out);
    if (type->problem != NULL)
        fprintf(out, "'leasectl stuck --problem %s' lists it, with whole commands.\n", type->problem);
    if (type->is_check)
        fputs("It is a check, which stops nothing. The set-up file's section [silenced] silences it.\n", out);
    if (type->see != NULL)
        fprintf(out, "See docs/%s.\n", type->see);
}

static enum cli_exit refuse(struct cli *cli, const char *code) {
    size_t count = 0;
    while (finding_types[count].code != NULL)
        count++;
    const char **codes = memory_resize(NULL, count, sizeof *codes);
    for (size_t i = 0; i < count; i++)
        codes[i] = finding_types[i].code;
    const char *nearest = arguments_nearest(code, codes, count);
    free(codes);
    return cli_fail(cli, CLI_USAGE, "'leasectl explain' lists the codes", "unknown code '%.60s'%s%s%s", code,
                    nearest ? "; did you mean '" : "", nearest ? nearest : "", nearest ? "'?" : "");
}

/* A code may be pasted with its brackets. */
static enum cli_exit run(struct cli *cli) {
    if (cli->arguments.word_count == 0) {
        list(cli, NULL);
        return CLI_YES;
    }
    const char *word = cli->arguments.words[0] + (cli->arguments.words[0][0] == '[');
    char *code = memory_copy_bytes(word, strcspn(word, "]"));
    const struct finding_type *type = finding_type_find(code);
    enum cli_exit status = type == NULL ? refuse(cli, code) : CLI_YES;
    if (type != NULL && output_is_table(cli->format))
        print(type, cli->out);
    else if (type != NULL)
        list(cli, type);
    free(code);
    return status;
}

const struct cli_command command_explain = {
    .name = "explain",
    .usage = "[CODE]",
    .summary = "explain the code of a finding",
    .help = "A client's message ends with its code, and 'leasectl stuck' and 'leasectl doctor' have a column for it.\n"
            "Without CODE, it lists all codes. It needs no server.\n",
    .examples = "$ leasectl explain blind_start_over\n  says what has happened, and what to do\n",
    .words_most = 1,
    .run = run,
};

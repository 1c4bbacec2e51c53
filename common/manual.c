/* Pages for man(1) as roff; see manual.h. */
#include "common/manual.h"

#include <ctype.h>
#include <string.h>

/* ---- text that roff takes for text ---- */

static void append_escaped(struct buf *page, const char *text, size_t size) {
    if (size > 0 && (text[0] == '.' || text[0] == '\''))
        buf_append_text(page, "\\&");
    for (size_t i = 0; i < size; i++)
        switch (text[i]) {
        case '\\': buf_append_text(page, "\\e"); break;
        case '-': buf_append_text(page, "\\-"); break; /* a hyphen could not be copied into a shell */
        case '\'': buf_append_text(page, "\\(aq"); break;
        case '`': buf_append_text(page, "\\(ga"); break;
        case '^': buf_append_text(page, "\\(ha"); break;
        case '~': buf_append_text(page, "\\(ti"); break;
        default: buf_append_byte(page, text[i]);
        }
}

static void append_line(struct buf *page, const char *text, size_t size) {
    append_escaped(page, text, size);
    buf_append_byte(page, '\n');
}

/* ---- parts ---- */

void manual_begin(struct buf *page, const char *name, const char *summary) {
    buf_append_text(page, ".TH \"");
    for (const char *at = name; *at != '\0'; at++)
        buf_append_byte(page, (char)toupper((unsigned char)*at));
    /* No date: the same source makes the same page. */
    /* Neither hyphens nor blanks of roff's own: lines are copied from here. */
    buf_appendf(page, "\" 1 \"\" \"Leasehold %s\" \"Leasehold\"\n.nh\n.ad l\n.SH NAME\n", LEASE_VERSION);
    append_escaped(page, name, strlen(name));
    buf_append_text(page, " \\- ");
    append_line(page, summary, strlen(summary));
}

void manual_section(struct buf *page, const char *title) {
    buf_appendf(page, ".SH \"%s\"\n", title);
}

static bool is_kept(const char *line) {
    return line[0] == ' ' && line[1] == ' ';
}

void manual_text(struct buf *page, const char *text) {
    bool is_as_it_is = false, begins = true;
    while (*text != '\0') {
        size_t size = strcspn(text, "\n");
        bool keeps = is_kept(text);
        if (keeps != is_as_it_is)
            buf_append_text(page, keeps ? ".PP\n.nf\n" : ".fi\n");
        if (size == 0)
            begins = true;
        else if (begins && !keeps)
            buf_append_text(page, ".PP\n");
        if (size > 0) {
            append_line(page, text, size);
            begins = false;
        }
        is_as_it_is = keeps;
        text += size + (text[size] == '\n');
    }
    if (is_as_it_is)
        buf_append_text(page, ".fi\n");
}

void manual_line(struct buf *page, const char *text) {
    buf_append_text(page, ".nf\n");
    append_line(page, text, strlen(text));
    buf_append_text(page, ".fi\n");
}

void manual_examples(struct buf *page, const char *examples) {
    for (bool was_command = false; *examples != '\0';) {
        size_t size = strcspn(examples, "\n"), blanks = strspn(examples, " ");
        bool is_command = examples[0] == '$';
        if (is_command)
            buf_append_text(page, was_command ? ".br\n" : ".PP\n");
        else if (was_command)
            buf_append_text(page, ".RS 4\n");
        append_line(page, examples + blanks, size - blanks);
        examples += size + (examples[size] == '\n');
        if (!is_command && (*examples == '$' || *examples == '\0'))
            buf_append_text(page, ".RE\n");
        was_command = is_command;
    }
}

void manual_item(struct buf *page, const char *name, const char *value, const char *help, const char *facts) {
    buf_append_text(page, ".TP\n\\fB");
    append_escaped(page, name, strlen(name));
    buf_append_text(page, "\\fR");
    if (value != NULL) {
        buf_append_text(page, value[0] == '[' ? "" : " "); /* "[=SECONDS]" stands at the name */
        append_escaped(page, value, strlen(value));
    }
    buf_append_byte(page, '\n');
    append_line(page, help, strlen(help));
    if (facts != NULL) {
        buf_append_text(page, ".br\n(");
        append_escaped(page, facts, strlen(facts));
        buf_append_text(page, ")\n");
    }
}

static void add_key(void *context, const struct config_told *told) {
    manual_item(context, told->flag, told->value, told->help, told->facts);
}

void manual_keys(struct buf *page, const struct config_schema *schema) {
    config_help_each(schema, add_key, page);
}

void manual_program(struct buf *page, const char *summary, const char *usage, const struct config_schema *schema) {
    static const char head[] = "usage: ";
    const char *line = strncmp(usage, head, sizeof head - 1) == 0 ? usage + sizeof head - 1 : usage;
    size_t size = strcspn(line, "\n");
    manual_begin(page, schema->program, summary);
    manual_section(page, "SYNOPSIS");
    append_line(page, line, size);
    manual_section(page, "DESCRIPTION");
    manual_text(page, line + size);
    manual_section(page, "OPTIONS");
    manual_text(page, "Every key can be given as a flag, in the environment or in a file (key = value lines), in that order of precedence.\n");
    manual_keys(page, schema);
    manual_item(page, "--show-config", NULL, "show the effective settings and the source of each", NULL);
    manual_item(page, "--help, --version", NULL, "show the help or the version", NULL);
}

/* See choices.h. */
#include "coordinator/report/choices.h"

#include "coordinator/report/text.h"

#include <ctype.h>
#include <jansson.h>
#include <string.h>

static void append_field(struct buf *json, const char *before, const char *text) {
    if (text == NULL)
        return;
    buf_append_text(json, before);
    buf_json_string(json, text, strlen(text));
}

void choices_append_json(struct buf *json, const struct choice *choices) {
    buf_append_byte(json, '[');
    for (const struct choice *choice = choices; choice->command != NULL; choice++) {
        append_field(json, choice == choices ? "{\"condition\":" : ",{\"condition\":", choice->condition);
        append_field(json, ",\"command\":", choice->command);
        append_field(json, ",\"destroys\":", choice->destroys);
        buf_append_byte(json, '}');
    }
    buf_append_byte(json, ']');
}

void choices_append_prose(struct buf *text, const struct choice *choices, const char *safe_command) {
    if (choices[1].command == NULL && strcmp(choices[0].command, safe_command) == 0)
        return;
    for (const struct choice *choice = choices; choice->command != NULL; choice++) {
        buf_appendf(text, ". %c%s", toupper((unsigned char)choice->condition[0]), choice->condition + 1);
        if (choice->destroys != NULL)
            buf_appendf(text, " (this destroys %s)", choice->destroys);
        buf_appendf(text, ": %s", choice->command);
    }
}

void choices_append_each(struct buf *buf, const char *json, void (*append)(struct buf *, const struct choice *)) {
    json_t *array = json_loads(json, 0, NULL);
    for (size_t i = 0; i < json_array_size(array); i++) {
        const json_t *one = json_array_get(array, i);
        const struct choice choice = {json_string_value(json_object_get(one, "condition")),
                                      json_string_value(json_object_get(one, "command")),
                                      json_string_value(json_object_get(one, "destroys"))};
        if (choice.condition != NULL && choice.command != NULL)
            append(buf, &choice);
    }
    json_decref(array);
}

static void append_escaped(struct buf *text, const char *before, const char *value) {
    buf_append_text(text, before);
    text_append_escaped(text, value, strlen(value));
}

static void append_line(struct buf *text, const struct choice *choice) {
    append_escaped(text, "    ", choice->condition);
    if (choice->destroys != NULL)
        append_escaped(text, "; this DESTROYS ", choice->destroys);
    append_escaped(text, ":\n        ", choice->command);
    buf_append_byte(text, '\n');
}

void choices_append_lines(struct buf *text, const char *json) {
    choices_append_each(text, json, append_line);
}

const char *choices_find_remedy(const char *detail, const char *cause, const char *command) {
    size_t start = strlen(cause) + strlen(". ");
    return strlen(detail) > start ? detail + start : command;
}

/* Prints what leasectl run computes, for test_leasectl_rules.py.
 *
 *   digest_probe statement QUERY
 *   digest_probe digest PIN EARLIER ROWS...    a line for each watched query's rows (as JSON), then the digest */
#include "coordinator/cli/run/digest.h"

#include <jansson.h>
#include <string.h>

enum { COLUMNS_MAX = 8 };

static void append_sum(const char *text, bool is_released, struct buf *watched) {
    struct digest_sum sum = {.is_released = is_released};
    json_t *rows = json_loads(text, 0, NULL);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *values[COLUMNS_MAX];
        size_t sizes[COLUMNS_MAX], count = 0;
        for (; count < json_array_size(row) && count < COLUMNS_MAX; count++) {
            values[count] = json_string_value(json_array_get(row, count));
            sizes[count] = json_string_length(json_array_get(row, count));
        }
        digest_sum_add(&sum, &(struct app_row){count, values, sizes});
    }
    digest_sum_append(&sum, watched);
    json_decref(rows);
}

int main(int argc, char **argv) {
    struct buf watched = BUF_INIT, released = BUF_INIT, text = BUF_INIT;
    if (strcmp(argv[1], "statement") == 0) {
        digest_append_statement(argv[2], &text);
    } else {
        for (int i = 4; i < argc; i++) {
            append_sum(argv[i], false, &watched);
            append_sum(argv[i], true, &released);
        }
        digest_append(&(struct digest_parts){argv[2], buf_text(&watched), argv[3], buf_text(&released)}, &text);
    }
    printf("%s%s\n", buf_text(&watched), buf_text(&text));
    buf_release(&watched);
    buf_release(&released);
    buf_release(&text);
    return 0;
}

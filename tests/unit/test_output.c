/* A table that is printed in several parts. */
#include "coordinator/report/output.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const struct output_column columns[] = {
    {"name", "NAME", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"since", "SINCE", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
    {"amount", "AMOUNT", OUTPUT_TEXT, OUTPUT_EVERYWHERE},
};

/* A first part without `since`, and then one row with the given one. */
static void assert_ends_with(const char *since, const char *expected) {
    char *text = NULL;
    size_t size = 0;
    FILE *file = open_memstream(&text, &size);
    struct output output;
    assert_non_null(file);
    output_begin(&output, file, OUTPUT_TABLE, false, columns, sizeof columns / sizeof *columns);
    for (int i = 0; i < OUTPUT_TABLE_ROWS; i++)
        output_row(&output, (const char *const[]){"ann", NULL, "70"});
    output_row(&output, (const char *const[]){"bo", since, "80"});
    output_end(&output);
    assert_int_equal(fclose(file), 0);
    assert_string_equal(text + size - strlen(expected), expected);
    free(text);
}

static void test_column_that_is_filled_late__gets_a_new_head(void **state) {
    (void)state;
    assert_ends_with("noon", "ann   70\nNAME  SINCE  AMOUNT\nbo    noon   80\n");
}

static void test_same_columns__keep_their_head(void **state) {
    (void)state;
    assert_ends_with(NULL, "ann   70\nbo    80\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_column_that_is_filled_late__gets_a_new_head),
        cmocka_unit_test(test_same_columns__keep_their_head),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Judges from its first lines whether an input is a table, and how its cells are separated. Pure. */
#ifndef LEASE_CLI_ITEM_SHAPE_H
#define LEASE_CLI_ITEM_SHAPE_H

#include <stdbool.h>

struct item_shape {
    enum { ITEM_SHAPE_LIST, ITEM_SHAPE_DOUBTFUL, ITEM_SHAPE_TABLE } verdict;
    char separator; /* the likeliest, whatever the verdict */
    bool is_spaced; /* a space follows each separator */
};

/* `sample`: whole lines that end in LF. `separators`: the candidates, the default first. `column`: the title that the
 * user asked for, or NULL. `path`: its extension counts as evidence. */
struct item_shape item_shape_judge(const char *sample, const char *separators, const char *column, const char *path);

#endif

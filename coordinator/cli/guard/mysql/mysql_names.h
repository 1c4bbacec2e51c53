/* The names in one MySQL statement that may be tables, columns or routines. It knows no catalog. */
#ifndef LEASE_CLI_MYSQL_NAMES_H
#define LEASE_CLI_MYSQL_NAMES_H

#include "coordinator/cli/guard/mysql/mysql_catalog.h"

enum mysql_use {
    MYSQL_USE_TABLE,  /* qualifier.name AS alias; it may also be a view or a common table expression */
    MYSQL_USE_COLUMN, /* qualifier.name, where the qualifier is an alias; it may also be a keyword */
    MYSQL_USE_ALL,    /* qualifier.*, or all columns of the tables of its SELECT */
    MYSQL_USE_CALL,   /* qualifier.name(...), which may also be built in */
};

struct mysql_mention {
    enum mysql_use use;
    struct mysql_name qualifier, name, alias; /* the qualifier may be empty */
    size_t select;                            /* the number of the SELECT that it belongs to */
};

struct mysql_mentions {
    struct mysql_mention *items; /* free() them */
    size_t count;
};

/* Reads up to the first semicolon, and moves *text past it. LE020 for parentheses that are nested too deeply. */
bool mysql_names_scan(const char **text, struct mysql_mentions *mentions, struct error *error) MUST_USE;

#endif

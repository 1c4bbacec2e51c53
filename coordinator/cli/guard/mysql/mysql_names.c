/* Follows a statement's clauses just far enough to know where a table can stand; see mysql_names.h. */
#include "coordinator/cli/guard/mysql/mysql_names.h"

#include "coordinator/cli/guard/mysql/mysql_tokens.h"

enum { DEPTH_MAX = 256 }; /* MySQL nests at most 63 SELECTs, and prints a view's every operator in parentheses */

#define AFTER_TABLES "WHERE GROUP HAVING ORDER LIMIT WINDOW UNION EXCEPT INTERSECT INTO"
#define NO_ALIAS AFTER_TABLES " ON USING JOIN STRAIGHT_JOIN INNER CROSS LEFT RIGHT NATURAL USE FORCE IGNORE FOR LOCK"

/* The state within one pair of parentheses. */
struct level {
    size_t select;
    bool has_select; /* without one, FROM is part of a function's arguments */
    bool is_in_tables;
    bool expects_table;
    size_t table; /* 1 + the mention that still lacks its alias, or 0 */
};

struct scanner {
    struct mysql_mentions *mentions;
    struct mysql_token previous, token;
    struct level levels[DEPTH_MAX];
    size_t depth, selects;
};

static void advance(struct scanner *scanner) {
    scanner->previous = scanner->token;
    scanner->token = mysql_token_read(scanner->token.end);
}

static bool is_next(const struct scanner *scanner, const char *list) {
    struct mysql_token next = mysql_token_read(scanner->token.end);
    return mysql_token_is(&next, list);
}

static void mention(struct scanner *scanner, enum mysql_use use, const struct mysql_name *qualifier) {
    struct mysql_mentions *mentions = scanner->mentions;
    if ((mentions->count & (mentions->count + 1)) == 0)
        mentions->items = memory_resize(mentions->items, (2 * mentions->count) + 1, sizeof *mentions->items);
    mentions->items[mentions->count++] = (struct mysql_mention){
        use, *qualifier, scanner->token.name, scanner->token.name, scanner->levels[scanner->depth].select,
    };
}

/* NAME, QUALIFIER.NAME or DATABASE.QUALIFIER.NAME, where the last may be a star. */
static void scan_name(struct scanner *scanner, struct level *level) {
    struct mysql_name qualifier = {""};
    bool is_procedure = mysql_token_is(&scanner->previous, "CALL");
    while (is_next(scanner, ".")) {
        struct mysql_token last = mysql_token_read(mysql_token_read(scanner->token.end).end);
        if (!mysql_token_is_name(&last) && !mysql_token_is(&last, "*"))
            break;
        qualifier = scanner->token.name;
        scanner->token = last;
    }
    if (level->table > 0 && !mysql_token_is(&scanner->token, "AS PARTITION")) {
        if (!mysql_token_is(&scanner->token, NO_ALIAS))
            scanner->mentions->items[level->table - 1].alias = scanner->token.name;
        level->table = 0;
    } else if (mysql_token_is(&scanner->token, "*")) {
        mention(scanner, MYSQL_USE_ALL, &qualifier);
    } else if (is_procedure || is_next(scanner, "(")) {
        mention(scanner, MYSQL_USE_CALL, &qualifier);
    } else {
        mention(scanner, level->expects_table ? MYSQL_USE_TABLE : MYSQL_USE_COLUMN, &qualifier);
        level->table = level->expects_table ? scanner->mentions->count : level->table;
    }
    level->expects_table = false;
}

/* False if the token is no keyword or sign that matters here. */
static bool scan_clause(struct scanner *scanner, struct level *level) {
    const struct mysql_token *token = &scanner->token;
    const struct mysql_name none = {""};
    if (mysql_token_is(&scanner->previous, "FOR") && mysql_token_is(token, "JOIN ORDER GROUP")) /* an index hint */
        return true;
    if (mysql_token_is(token, "SELECT TABLE")) {
        bool is_table = mysql_token_is(token, "TABLE");
        *level = (struct level){.select = ++scanner->selects, .has_select = true, .expects_table = is_table};
        if (is_table)
            mention(scanner, MYSQL_USE_ALL, &none);
    } else if ((mysql_token_is(token, "FROM") && level->has_select) ||
               (mysql_token_is(token, "JOIN STRAIGHT_JOIN ,") && level->is_in_tables)) {
        level->is_in_tables = level->expects_table = true;
        level->table = 0;
    } else if (mysql_token_is(token, AFTER_TABLES " WITH")) {
        level->is_in_tables = level->expects_table = false;
        level->table = 0;
    } else if (mysql_token_is(token, "NATURAL") || (mysql_token_is(token, "*") && is_next(scanner, "FROM , INTO"))) {
        mention(scanner, MYSQL_USE_ALL, &none);
    } else {
        return mysql_token_is(token, "OJ") && mysql_token_is(&scanner->previous, "{");
    }
    return true;
}

bool mysql_names_scan(const char **text, struct mysql_mentions *mentions, struct error *error) {
    struct scanner scanner = {.mentions = mentions, .token = mysql_token_read(*text)};
    for (; scanner.token.kind != MYSQL_END && !mysql_token_is(&scanner.token, ";"); advance(&scanner)) {
        struct level *level = &scanner.levels[scanner.depth];
        if (mysql_token_is(&scanner.token, "(")) {
            if (++scanner.depth == DEPTH_MAX)
                return error_set(error, ERROR_REJECT, "LE020", "the query nests more than %d parentheses",
                                 DEPTH_MAX - 1);
            level[1] = (struct level){
                .select = level->select, .is_in_tables = level->expects_table, .expects_table = level->expects_table};
            level->expects_table = false;
        } else if (mysql_token_is(&scanner.token, ")")) {
            scanner.depth -= scanner.depth > 0;
        } else if (!scan_clause(&scanner, level) && mysql_token_is_name(&scanner.token)) {
            scan_name(&scanner, level);
        }
    }
    *text = scanner.token.end;
    return true;
}

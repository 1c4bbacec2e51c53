/* How each kind of key is compared, printed and parsed; see mysql_keys.h. */
#include "coordinator/cli/guard/mysql/mysql_keys.h"

#include <string.h>

/* In the templates, ? is the value, # the kind's argument (a scale or a collation) and ^ the character set. */
struct key_form {
    const char *kind;
    const char *canonical;
    const char *print;
    const char *parse;
};

static const struct key_form forms[] = {
    {"number", "CAST(? AS DECIMAL(65, #))", "CAST(? AS DECIMAL(65, #))", "CAST(? AS DECIMAL(65, #))"},
    {"text", "HEX(WEIGHT_STRING(CONVERT(? USING ^) COLLATE #))", "CONVERT(? USING utf8mb4) COLLATE utf8mb4_bin",
     "CONVERT(? USING ^) COLLATE #"},
    {"binary(16)", "HEX(?)",
     "LOWER(INSERT(INSERT(INSERT(INSERT(HEX(?), 21, 0, '-'), 17, 0, '-'), 13, 0, '-'), 9, 0, '-'))",
     "UNHEX(REPLACE(?, '-', ''))"},
    {"binary", "HEX(?)", "LOWER(HEX(?))", "UNHEX(?)"},
    {"uuid", "CAST(? AS CHAR)", "CAST(? AS CHAR)", "CAST(? AS UUID)"},
    {"date", "CAST(? AS DATE)", "CAST(? AS CHAR)", "CAST(? AS DATE)"},
    {"datetime",
     "RPAD(REPLACE(CAST(? AS CHAR), '.', ''), 25, '0')", /* Debezium 3.1 cannot parse DATETIME(6) in a trigger */
     "CAST(? AS CHAR)", "CAST(? AS DATETIME(6))"},
    {"year", "CAST(? AS UNSIGNED)", "CAST(? AS CHAR)", "CAST(? AS UNSIGNED)"},
};

/* For collations that ignore trailing spaces. */
static const char padded_text[] = "HEX(WEIGHT_STRING(RTRIM(CONVERT(? USING ^)) COLLATE #))";

static const struct key_form *find_form(const struct mysql_column *column) {
    size_t size = strcspn(column->kind.text, " ");
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++)
        if (strlen(forms[i].kind) == size && strncmp(forms[i].kind, column->kind.text, size) == 0)
            return &forms[i];
    return NULL;
}

static const char *canonical_template(const struct mysql_column *column) {
    const char *kind = column->kind.text;
    const struct key_form *form = find_form(column);
    bool is_padded = strcmp(form->kind, "text") == 0 && strstr(kind, "_0900_") == NULL && strstr(kind, "nopad") == NULL;
    return is_padded ? padded_text : form->canonical;
}

bool mysql_key_check(const struct mysql_key *key, const struct mysql_key *other, struct error *error) {
    if (key->size != other->size)
        return error_set(error, ERROR_REJECT, "LE020", "one key has %zu columns and the other %zu", key->size,
                         other->size);
    for (size_t i = 0; i < key->size; i++) {
        const struct mysql_column *part = key->parts[i], *other_part = other->parts[i];
        if (find_form(part) == NULL)
            return error_set(error, ERROR_REJECT, "LE020",
                             "key column %s is of type %s; keys must be integers, decimals, strings, UUIDs, dates or "
                             "datetimes",
                             part->name.text, part->kind.text);
        if (strcmp(part->kind.text, other_part->kind.text) != 0)
            return error_set(error, ERROR_REJECT, "LE020",
                             "%s (%s) and %s (%s) compare values differently: give them the same type and collation",
                             part->name.text, part->kind.text, other_part->name.text, other_part->kind.text);
    }
    return true;
}

void mysql_append_quoted(const char *text, char quote, struct buf *sql) {
    buf_append_byte(sql, quote);
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == quote || (*at == '\\' && quote == '\''))
            buf_append_byte(sql, *at);
        buf_append_byte(sql, *at);
    }
    buf_append_byte(sql, quote);
}

void mysql_append_name(const char *database, const char *schema, const char *name, struct buf *sql) {
    if (strcmp(schema, database) != 0) {
        mysql_append_quoted(schema, '`', sql);
        buf_append_byte(sql, '.');
    }
    mysql_append_quoted(name, '`', sql);
}

void mysql_append_schema(const char *database, const char *schema, struct buf *sql) {
    if (strcmp(schema, database) == 0)
        buf_append_text(sql, "CONVERT(DATABASE() USING utf8mb4)");
    else
        mysql_append_quoted(schema, '\'', sql);
}

void mysql_append_column(const struct mysql_column *column, const char *row, struct buf *sql) {
    buf_appendf(sql, "%s.", row);
    mysql_append_quoted(column->name.text, '`', sql);
}

static void append_template(const char *template, const struct mysql_column *column, const char *value,
                            struct buf *sql) {
    for (const char *at = template; *at != '\0'; at++) {
        if (*at == '?')
            buf_append_text(sql, value);
        else if (*at == '#')
            buf_append_text(sql, column->kind.text + strcspn(column->kind.text, " ") + 1);
        else if (*at == '^')
            buf_append_text(sql, column->charset.text);
        else
            buf_append_byte(sql, *at);
    }
}

/* The parts of an id are joined with colons, and only the last may contain one. */
static void append_part(const struct mysql_key *key, size_t index, const char *row, struct buf *sql) {
    if (row != NULL) {
        mysql_append_column(key->parts[index], row, sql);
        return;
    }
    struct buf text = BUF_INIT;
    if (key->size == 1)
        buf_append_text(&text, "j.id");
    else if (index + 1 < key->size)
        buf_appendf(&text, "SUBSTRING_INDEX(SUBSTRING_INDEX(j.id, ':', %zu), ':', -1)", index + 1);
    else
        buf_appendf(&text, "SUBSTRING(j.id, CHAR_LENGTH(SUBSTRING_INDEX(j.id, ':', %zu)) + 2)", index);
    append_template(find_form(key->parts[index])->parse, key->parts[index], buf_text(&text), sql);
    buf_release(&text);
}

static void append_formed_part(const char *template, const struct mysql_key *key, size_t index, const char *row,
                               struct buf *sql) {
    struct buf value = BUF_INIT;
    append_part(key, index, row, &value);
    append_template(template, key->parts[index], buf_text(&value), sql);
    buf_release(&value);
}

void mysql_key_append_canonical(const struct mysql_key *key, size_t source, const char *row, struct buf *sql) {
    buf_appendf(sql, "CONCAT('%zu:', ", source);
    for (size_t i = 0; i < key->size; i++) {
        buf_append_text(sql, i > 0 ? ", ':', " : "");
        append_formed_part(canonical_template(key->parts[i]), key, i, row, sql);
    }
    buf_append_byte(sql, ')');
}

void mysql_key_append_id(const struct mysql_key *key, const char *row, struct buf *sql) {
    buf_append_text(sql, "CONCAT(");
    for (size_t i = 0; i < key->size; i++) {
        buf_append_text(sql, i > 0 ? ", ':', " : "");
        append_formed_part(find_form(key->parts[i])->print, key, i, row, sql);
    }
    buf_append_byte(sql, ')');
}

void mysql_key_append_match(const struct mysql_key *key, const char *row, const struct mysql_key *other,
                            const char *other_row, struct buf *sql) {
    for (size_t i = 0; i < key->size; i++) {
        buf_append_text(sql, i > 0 ? " AND " : "");
        append_part(key, i, row, sql);
        buf_append_text(sql, " = ");
        append_part(other != NULL ? other : key, i, other != NULL ? other_row : NULL, sql);
    }
}

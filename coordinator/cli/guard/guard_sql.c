#include "coordinator/cli/guard/guard_sql.h"

#include "coordinator/cli/cli_query.h"
#include "coordinator/report/embedded.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { QUERY_BYTES_MAX = 1 << 20 };

static void append_literal(struct buf *sql, const char *text, size_t size) {
    buf_append_text(sql, memchr(text, '\\', size) != NULL ? "E'" : "'");
    for (size_t i = 0; i < size; i++) {
        if (text[i] == '\'' || text[i] == '\\')
            buf_append_byte(sql, text[i]);
        buf_append_byte(sql, text[i]);
    }
    buf_append_byte(sql, '\'');
}

void guard_sql_literal(struct buf *sql, const char *text) {
    append_literal(sql, text, strlen(text));
}

static bool append_file(struct buf *text, const char *path, struct error *error) {
    FILE *file = fopen(path, "rb");
    if (file == NULL)
        return error_set(error, ERROR_REJECT, "query_file", "cannot read %s: %s", path, strerror(errno));
    char *bytes = memory_alloc(QUERY_BYTES_MAX + 1);
    size_t size = fread(bytes, 1, QUERY_BYTES_MAX + 1, file);
    const char *fault = ferror(file)                     ? "cannot be read"
                        : size > QUERY_BYTES_MAX         ? "is larger than 1 MiB"
                        : memchr(bytes, 0, size) != NULL ? "is not UTF-8 text"
                                                         : NULL;
    size_t mark = size >= 3 && memcmp(bytes, "\xEF\xBB\xBF", 3) == 0 ? 3 : 0;
    buf_append(text, bytes + mark, size - mark);
    buf_append_text(text, "\n;\n");
    free(bytes);
    fclose(file);
    return fault == NULL || error_set(error, ERROR_REJECT, "query_file", "%s %s", path, fault);
}

static const char *value_of(const struct arguments *arguments, size_t index, const char *option) {
    return strcmp(arguments->given[index].option->name, option) == 0 ? arguments->given[index].value : NULL;
}

bool guard_sql_read_queries(struct buf *text, const struct arguments *arguments, struct error *error) {
    for (size_t i = 0; i < arguments->given_count; i++)
        if (value_of(arguments, i, "query") != NULL && !append_file(text, arguments->given[i].value, error))
            return false;
    return true;
}

static bool append_reads(struct buf *sql, const struct arguments *arguments, struct error *error) {
    struct buf text = BUF_INIT;
    bool is_ok = guard_sql_read_queries(&text, arguments, error);
    buf_append_text(sql, "lease.reads(");
    guard_sql_literal(sql, buf_text(&text));
    buf_append_byte(sql, ')');
    buf_release(&text);
    return is_ok;
}

/* Begins the next item of an array, which append_array then closes. */
static struct buf *next_item(struct buf *items) {
    buf_append_text(items, items->size > 0 ? ", " : "");
    return items;
}

static void append_array(struct buf *sql, const char *parameter, struct buf *items, const char *cast) {
    if (items->size > 0)
        buf_appendf(sql, ",\n  %s => ARRAY[%s]%s", parameter, buf_text(items), cast);
    buf_release(items);
}

static void declare_array(struct buf *sql, const char *variable, const char *type, struct buf *items) {
    buf_appendf(sql, ";\n  %s %s", variable, type);
    if (items->size > 0)
        buf_appendf(sql, " := ARRAY[%s]::%s", buf_text(items), type);
    buf_release(items);
}

/* Each value of the option is a list with commas. */
static void list_names(const struct arguments *arguments, const char *option, struct buf *items) {
    for (size_t i = 0; i < arguments->given_count; i++)
        for (const char *at = value_of(arguments, i, option); at != NULL;) {
            at += strspn(at, " ");
            size_t size = strcspn(at, ",");
            const char *next = at[size] == ',' ? at + size + 1 : NULL;
            while (size > 0 && at[size - 1] == ' ')
                size--;
            append_literal(next_item(items), at, size);
            at = next;
        }
}

static void append_names(struct buf *sql, const char *parameter, const struct arguments *arguments,
                         const char *option) {
    struct buf items = BUF_INIT;
    list_names(arguments, option, &items);
    append_array(sql, parameter, &items, "");
}

/* A value that ends with a list of columns is a link; any other is a table. */
static void list_related(const struct arguments *arguments, const char *role, struct buf *tables, struct buf *links) {
    for (size_t i = 0; i < arguments->given_count; i++) {
        const char *value = value_of(arguments, i, role);
        if (value != NULL && value[0] != '\0' && value[strlen(value) - 1] == ')') {
            buf_append_text(next_item(links), "lease.parse_link(");
            guard_sql_literal(links, value);
            buf_appendf(links, ", '%s')", role);
        } else if (value != NULL) {
            guard_sql_literal(next_item(tables), value);
        }
    }
}

static void append_related(struct buf *sql, const char *parameter, const struct arguments *arguments, const char *role,
                           struct buf *links) {
    struct buf tables = BUF_INIT;
    list_related(arguments, role, &tables, links);
    append_array(sql, parameter, &tables, "::regclass[]");
}

static void append_option(struct buf *sql, const char *parameter, const char *value) {
    if (value == NULL)
        return;
    buf_appendf(sql, ",\n  %s => ", parameter);
    guard_sql_literal(sql, value);
}

bool guard_sql_add(struct buf *sql, const struct arguments *arguments, struct error *error) {
    struct buf links = BUF_INIT;
    buf_append_text(sql, "lease.add_guard(");
    guard_sql_literal(sql, arguments->words[0]);
    append_option(sql, "p_type", arguments_text(arguments, "type"));
    append_names(sql, "p_columns", arguments, "columns");
    append_related(sql, "p_children", arguments, "child", &links);
    append_related(sql, "p_references", arguments, "reference", &links);
    append_array(sql, "p_links", &links, "");
    append_option(sql, "p_version_column", arguments_text(arguments, "version-column"));
    append_option(sql, "p_label", arguments_text(arguments, "label"));
    append_option(sql, "p_dry_run", arguments_has(arguments, "dry-run") ? "true" : NULL);
    bool has_query = arguments_has(arguments, "query");
    buf_append_text(sql, has_query ? ",\n  p_reads => " : "");
    bool is_ok = !has_query || append_reads(sql, arguments, error);
    buf_append_byte(sql, ')');
    return is_ok;
}

bool guard_sql_declare(struct buf *sql, const struct arguments *arguments, struct error *error) {
    struct buf columns = BUF_INIT, children = BUF_INIT, references = BUF_INIT, links = BUF_INIT;
    list_names(arguments, "columns", &columns);
    list_related(arguments, "child", &children, &links);
    list_related(arguments, "reference", &references, &links);
    buf_append_text(sql, "  p_table regclass := ");
    guard_sql_literal(sql, arguments->words[0]);
    buf_append_text(sql, ";\n  p_type text := ");
    guard_sql_literal(sql, arguments_text(arguments, "type"));
    declare_array(sql, "p_columns", "text[]", &columns);
    declare_array(sql, "p_children", "regclass[]", &children);
    declare_array(sql, "p_references", "regclass[]", &references);
    declare_array(sql, "p_links", "lease.named_link[]", &links);
    bool has_query = arguments_has(arguments, "query");
    buf_appendf(sql, ";\n  p_reads lease.table_read[]%s", has_query ? " := " : "");
    bool is_ok = !has_query || append_reads(sql, arguments, error);
    buf_append_text(sql, ";\n");
    return is_ok;
}

const char *guard_sql_fence_column(const struct arguments *arguments) {
    return arguments_has(arguments, "column") ? arguments_text(arguments, "column") : GUARD_FENCE_COLUMN;
}

void guard_sql_fence(struct buf *sql, const struct arguments *arguments) {
    buf_append_text(sql, "lease.fence_table(");
    guard_sql_literal(sql, arguments->words[0]);
    append_option(sql, "p_column", guard_sql_fence_column(arguments));
    buf_append_byte(sql, ')');
}

bool guard_sql_query_findings(struct buf *sql, const struct arguments *arguments, struct error *error) {
    buf_append_text(sql, "lease.query_findings(p_reads => ");
    bool is_ok = append_reads(sql, arguments, error);
    append_names(sql, "p_types", arguments, "type");
    buf_append_byte(sql, ')');
    return is_ok;
}

/* Leaves a file out if the database has its version, or a later one. Loading it again would lock its tables. */
bool guard_sql_is_loaded(struct db *db, const char *schema, const char *text, bool *ret_is_loaded,
                         struct error *error) {
    static const char head[] = ".version() RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT ";
    const char *version = strstr(text, head);
    assert(version != NULL);
    struct db_params params;
    struct db_result *row = NULL;
    db_params_init(&params);
    db_param_text(&params, schema);
    db_param_int4(&params, (int32_t)strtol(version + strlen(head), NULL, 10));
    bool is_ok = db_query(db, NULL, cli_query("guard/guard_loaded"), &params, &row, error);
    if (is_ok)
        *ret_is_loaded = db_bool(row, 0, 0);
    db_result_free(row);
    db_params_release(&params);
    return is_ok;
}

static const char *gate_text(void) {
    size_t i = 0;
    while (strcmp(embedded_sql[i].name, "gate/gate.sql") != 0)
        i++;
    return embedded_sql[i].text;
}

bool guard_sql_has_gate(struct db *db, bool *ret_has_gate, struct error *error) {
    return guard_sql_is_loaded(db, "lease_gate", gate_text(), ret_has_gate, error);
}

bool guard_sql_install(struct buf *sql, struct db *db, struct error *error) {
    bool has_guard = false, has_gate = false;
    if (db != NULL && !(guard_sql_is_loaded(db, "lease_guard", embedded_standalone[0].text, &has_guard, error) &&
                        guard_sql_is_loaded(db, "lease_gate", gate_text(), &has_gate, error)))
        return false;
    if (!has_guard)
        buf_append_text(sql, embedded_standalone[0].text);
    if (!has_gate)
        buf_appendf(sql, "%s\n%s\n", cli_query("guard/gate_roles"), gate_text());
    return true;
}

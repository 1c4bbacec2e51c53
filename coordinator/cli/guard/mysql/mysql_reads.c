/* Resolves the names of a query against the catalog; see mysql_reads.h. */
#include "coordinator/cli/guard/mysql/mysql_reads.h"

#include "coordinator/cli/guard/guard_sql.h"
#include "coordinator/cli/guard/mysql/mysql_names.h"
#include "coordinator/cli/guard/mysql/mysql_tokens.h"
#include "coordinator/cli/json_build.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* The query, or the definition of a view or routine that it uses. */
struct source {
    struct mysql_name kind, schema, name;
    char *text; /* NULL if the login may not see it */
};

struct finder {
    struct app_db *db;
    struct mysql_reads *reads;
    struct source *sources;
    size_t source_count;
    struct error *error;
};

/* ---- the list ---- */

static struct mysql_read *find_read(const struct mysql_reads *reads, const struct mysql_name *schema,
                                    const struct mysql_name *name) {
    for (size_t i = 0; i < reads->count; i++)
        if (mysql_table_is_named(&reads->items[i].table, schema, name))
            return &reads->items[i];
    return NULL;
}

const struct mysql_read *mysql_reads_get(const struct mysql_reads *reads, const struct mysql_table *table) {
    return find_read(reads, &table->schema, &table->name);
}

bool mysql_read_has(const struct mysql_read *read, const char *column) {
    for (size_t i = 0; read != NULL && i < read->table.column_count; i++)
        if (read->is_read[i] && strcasecmp(read->table.columns[i].name.text, column) == 0)
            return true;
    return false;
}

static void add_item(const struct mysql_table *table, const char *database, const char *column, json_t *items) {
    json_t *item = json_build_array();
    json_build_add_text(item, strcmp(table->schema.text, database) != 0 ? table->schema.text : NULL);
    json_build_add_text(item, table->name.text);
    json_build_add_text(item, column);
    json_build_add(items, item);
}

void mysql_reads_append_json(const struct mysql_reads *reads, const char *database, struct buf *json) {
    json_t *items = json_build_array();
    for (const struct mysql_read *read = reads->items; read < reads->items + reads->count; read++) {
        add_item(&read->table, database, NULL, items);
        for (size_t i = 0; i < read->table.column_count; i++)
            if (read->is_read[i] && !read->table.columns[i].is_virtual)
                add_item(&read->table, database, read->table.columns[i].name.text, items);
    }
    json_build_finish(items, json);
}

void mysql_reads_release(struct mysql_reads *reads) {
    for (size_t i = 0; i < reads->count; i++) {
        mysql_table_release(&reads->items[i].table);
        free(reads->items[i].is_read);
    }
    free(reads->items);
    *reads = (struct mysql_reads){0};
}

/* ---- names ---- */

/* `column` NULL: all of them. */
static void mark(struct mysql_read *read, const char *column) {
    for (size_t i = 0; i < read->table.column_count; i++)
        read->is_read[i] |= column == NULL || strcasecmp(read->table.columns[i].name.text, column) == 0;
}

static void add_source(void *context, const struct app_row *row) {
    enum { KIND, SCHEMA, NAME, TEXT };
    struct finder *finder = context;
    struct source source = {0};
    snprintf(source.kind.text, sizeof source.kind.text, "%s", row->values[KIND]);
    snprintf(source.schema.text, sizeof source.schema.text, "%s", row->values[SCHEMA]);
    snprintf(source.name.text, sizeof source.name.text, "%s", row->values[NAME]);
    for (size_t i = 0; i < finder->source_count; i++)
        if (memcmp(&finder->sources[i], &source, offsetof(struct source, name) + sizeof source.name) == 0)
            return;
    source.text = memory_copy_text(row->values[TEXT]);
    finder->sources = memory_resize(finder->sources, finder->source_count + 1, sizeof *finder->sources);
    finder->sources[finder->source_count++] = source;
}

static bool find_sources(struct finder *finder, const char *query, const struct mysql_name *schema,
                         const struct mysql_name *name) {
    return app_db_query(finder->db, mysql_embedded(query), (const char *const[]){schema->text, name->text}, 2,
                        &(struct app_reader){add_source, finder}, finder->error);
}

/* Gives the mention the stored names of its table. A name that is no table or view, or a system's, is left alone. */
static bool add_table(struct finder *finder, struct mysql_mention *mention) {
    static const char *const systems[] = {"information_schema", "performance_schema", "lease_guard", "lease_gate"};
    struct mysql_reads *reads = finder->reads;
    struct mysql_table table = {.schema = mention->qualifier, .name = mention->name};
    for (size_t i = 0; i < sizeof systems / sizeof *systems; i++)
        if (strcasecmp(table.schema.text, systems[i]) == 0)
            return true;
    if (find_read(reads, &table.schema, &table.name) != NULL)
        return true;
    bool is_ok = mysql_table_read(finder->db, &table, finder->error) || strcmp(finder->error->code, "LE020") == 0;
    mention->qualifier = table.schema;
    mention->name = table.name;
    if (is_ok && strcmp(table.engine.text, "a view") == 0) {
        is_ok = find_sources(finder, "queries/view_text.sql", &table.schema, &table.name);
    } else if (is_ok && table.column_count > 0 && mysql_reads_get(reads, &table) == NULL) {
        reads->items = memory_resize(reads->items, reads->count + 1, sizeof *reads->items);
        reads->items[reads->count++] = (struct mysql_read){table, memory_alloc_array(table.column_count, sizeof(bool))};
        return true;
    }
    mysql_table_release(&table);
    return is_ok;
}

static void mark_columns(struct mysql_read *read, const struct mysql_mention *table, const struct mysql_mentions *all) {
    for (const struct mysql_mention *one = all->items; read != NULL && one < all->items + all->count; one++) {
        bool is_bare = one->qualifier.text[0] == '\0';
        if (!is_bare && strcasecmp(one->qualifier.text, table->alias.text) != 0)
            continue;
        if (one->use == MYSQL_USE_COLUMN)
            mark(read, one->name.text);
        else if (one->use == MYSQL_USE_ALL && (!is_bare || one->select == table->select))
            mark(read, NULL);
    }
}

static bool resolve(struct finder *finder, struct mysql_name database, struct mysql_mentions *mentions) {
    for (struct mysql_mention *one = mentions->items; one < mentions->items + mentions->count; one++) {
        if (one->use != MYSQL_USE_TABLE && one->use != MYSQL_USE_CALL)
            continue;
        if (one->qualifier.text[0] == '\0')
            one->qualifier = database;
        if (one->use == MYSQL_USE_CALL ? !find_sources(finder, "queries/routine_text.sql", &one->qualifier, &one->name)
                                       : !add_table(finder, one))
            return false;
        if (one->use == MYSQL_USE_TABLE)
            mark_columns(find_read(finder->reads, &one->qualifier, &one->name), one, mentions);
    }
    return true;
}

static bool scan_source(struct finder *finder, struct source source) {
    if (source.text == NULL)
        return error_set(finder->error, ERROR_REJECT, "LE020",
                         "the query uses the %s %s.%s, whose definition the login cannot see: use a login that can, or "
                         "put its statements into the file in its place",
                         source.kind.text, source.schema.text, source.name.text);
    bool is_ok = true;
    for (const char *at = source.text; is_ok && *at != '\0';) {
        struct mysql_mentions mentions = {0};
        is_ok = mysql_names_scan(&at, &mentions, finder->error) && resolve(finder, source.schema, &mentions);
        free(mentions.items);
    }
    return is_ok;
}

/* A virtual column is read through those that it is made of, which come before it. The rows are in reverse order. */
static void mark_ingredients(void *context, const struct app_row *row) {
    struct mysql_read *read = context;
    if (!mysql_read_has(read, row->values[0]))
        return;
    for (struct mysql_token token = mysql_token_read(row->values[1]); token.kind != MYSQL_END;
         token = mysql_token_read(token.end))
        if (mysql_token_is_name(&token))
            mark(read, token.name.text);
}

/* ---- the statements ---- */

/* In a session of their own, which has the login's settings. DDL would end the read-only transaction. */
static bool run_statements(const struct cli *cli, const char *text, struct error *error) {
    struct app_db *db = NULL;
    struct buf sql = BUF_INIT;
    bool is_ok = app_db_open(cli->options.app_database, CLI_UNBOUNDED, &db, error);
    for (struct mysql_token first = mysql_token_read(text), last; is_ok && first.kind != MYSQL_END;
         first = mysql_token_read(text)) {
        for (last = first; last.kind != MYSQL_END && !mysql_token_is(&last, ";");)
            last = mysql_token_read(last.end);
        buf_reset(&sql);
        buf_append(&sql, text, (size_t)(last.start - text));
        text = last.end;
        if (first.start == last.start)
            continue;
        is_ok = mysql_token_is(&first, "SELECT WITH TABLE (")
                    ? app_db_stream(db, buf_text(&sql), false, NULL, error)
                    : error_set(error, ERROR_REJECT, "42601", "a statement begins with %s", first.name.text);
        if (!is_ok && strcmp(error->code, "42501") != 0 && strncmp(error->code, "app_db", strlen("app_db")) != 0) {
            struct error cause = *error;
            is_ok = error_set(error, ERROR_REJECT, "LE020", "%s; " GUARD_QUERY_HINT, cause.message);
        }
    }
    buf_release(&sql);
    app_db_free(db);
    return is_ok;
}

static int compare_reads(const void *left, const void *right) {
    const struct mysql_table *one = &((const struct mysql_read *)left)->table;
    const struct mysql_table *other = &((const struct mysql_read *)right)->table;
    int order = strcmp(one->name.text, other->name.text);
    return order != 0 ? order : strcmp(one->schema.text, other->schema.text);
}

bool mysql_reads_find(const struct cli *cli, struct app_db *db, const struct mysql_name *database,
                      struct mysql_reads *reads, struct error *error) {
    static const char virtual_columns[] =
        "SELECT column_name, generation_expression FROM information_schema.columns "
        "WHERE table_schema = $1 AND table_name = $2 AND extra LIKE '%VIRTUAL%' ORDER BY ordinal_position DESC";
    struct finder finder = {.db = db, .reads = reads, .error = error};
    struct buf text = BUF_INIT;
    bool is_ok = guard_sql_read_queries(&text, &cli->arguments, error) && run_statements(cli, buf_text(&text), error) &&
                 scan_source(&finder, (struct source){.schema = *database, .text = text.data});
    for (size_t i = 0; is_ok && i < finder.source_count; i++)
        is_ok = scan_source(&finder, finder.sources[i]);
    for (struct mysql_read *read = reads->items; is_ok && read < reads->items + reads->count; read++)
        is_ok = app_db_query(db, virtual_columns, (const char *const[]){read->table.schema.text, read->table.name.text},
                             2, &(struct app_reader){mark_ingredients, read}, error);
    for (size_t i = 0; i < finder.source_count; i++)
        free(finder.sources[i].text);
    free(finder.sources);
    buf_release(&text);
    if (!is_ok || reads->count == 0)
        return is_ok && error_set(error, ERROR_REJECT, "LE020", "the query reads no table: give the run's statements");
    qsort(reads->items, reads->count, sizeof *reads->items, compare_reads);
    return true;
}

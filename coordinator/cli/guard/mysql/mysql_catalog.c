/* Reads information_schema; see mysql_catalog.h. */
#include "coordinator/cli/guard/mysql/mysql_catalog.h"

#include "coordinator/report/embedded.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

const char *mysql_embedded(const char *path) {
    static const char folder[] = "mysql/";
    for (size_t i = 0; i < embedded_sql_count; i++)
        if (strncmp(embedded_sql[i].name, folder, strlen(folder)) == 0 &&
            strcmp(embedded_sql[i].name + strlen(folder), path) == 0)
            return embedded_sql[i].text;
    assert(false && "no such file");
    return "";
}

static struct mysql_name name_of(const char *text) {
    struct mysql_name name;
    snprintf(name.text, sizeof name.text, "%s", text != NULL ? text : "");
    return name;
}

static const struct mysql_column *find_column(const struct mysql_table *table, const char *name) {
    for (size_t i = 0; i < table->column_count; i++)
        if (strcasecmp(table->columns[i].name.text, name) == 0)
            return &table->columns[i];
    return NULL;
}

bool mysql_table_find_column(const struct mysql_table *table, const char *name, const struct mysql_column **ret_column,
                             struct error *error) {
    const struct mysql_column *column = find_column(table, name);
    if (column == NULL)
        return error_set(error, ERROR_REJECT, "LE020", "table %s has no column %s", table->name.text, name);
    if (column->is_virtual)
        return error_set(error, ERROR_REJECT, "LE020",
                         "column %s of %s is virtual: name the columns that it is made of", name, table->name.text);
    *ret_column = column;
    return true;
}

bool mysql_table_is_named(const struct mysql_table *table, const struct mysql_name *schema,
                          const struct mysql_name *name) {
    return strcmp(table->schema.text, schema->text) == 0 && strcmp(table->name.text, name->text) == 0;
}

bool mysql_table_find_target(const struct mysql_table *target, const struct mysql_foreign_key *foreign_key,
                             struct mysql_key *ret_key, struct error *error) {
    *ret_key = (struct mysql_key){.size = foreign_key->key.size};
    for (size_t part = 0; part < ret_key->size; part++)
        if (!mysql_table_find_column(target, foreign_key->target_columns[part].text, &ret_key->parts[part], error))
            return false;
    return true;
}

bool mysql_key_has(const struct mysql_key *key, const struct mysql_column *column) {
    for (size_t i = 0; i < key->size; i++)
        if (key->parts[i] == column)
            return true;
    return false;
}

bool mysql_key_equals(const struct mysql_key *left, const struct mysql_key *right) {
    for (size_t i = 0; i < left->size && i < right->size; i++)
        if (left->parts[i] != right->parts[i])
            return false;
    return left->size == right->size;
}

/* The columns move while they are read, so the primary key is kept as indexes until the end. */
struct column_reader {
    struct mysql_table *table;
    size_t key_indexes[MYSQL_KEY_PARTS_MAX];
};

static void add_column(void *context, const struct app_row *row) {
    enum { NAME, KIND, CHARSET, PLACE_IN_KEY, IS_VIRTUAL, ENGINE, SCHEMA, TABLE };
    struct column_reader *reader = context;
    struct mysql_table *table = reader->table;
    size_t place = row->values[PLACE_IN_KEY] != NULL ? strtoul(row->values[PLACE_IN_KEY], NULL, 10) : 0;
    if (place >= 1 && place <= MYSQL_KEY_PARTS_MAX) {
        reader->key_indexes[place - 1] = table->column_count;
        table->primary_key.size++;
    }
    table->engine = name_of(row->values[ENGINE]);
    table->schema = name_of(row->values[SCHEMA]);
    table->name = name_of(row->values[TABLE]);
    table->columns = memory_resize(table->columns, table->column_count + 1, sizeof *table->columns);
    table->columns[table->column_count++] = (struct mysql_column){
        .name = name_of(row->values[NAME]),
        .kind = name_of(row->values[KIND]),
        .charset = name_of(row->values[CHARSET]),
        .is_virtual = strcmp(name_of(row->values[IS_VIRTUAL]).text, "1") == 0,
    };
}

static enum mysql_action action_of(const struct mysql_name *rule) {
    return strcmp(rule->text, "CASCADE") == 0    ? MYSQL_CASCADES
           : strcmp(rule->text, "SET NULL") == 0 ? MYSQL_SETS_NULL
                                                 : MYSQL_REFUSES;
}

static void add_foreign_key_part(void *context, const struct app_row *row) {
    enum { NAME, COLUMN, TARGET_SCHEMA, TARGET_TABLE, TARGET_COLUMN, DELETE_RULE, UPDATE_RULE };
    struct mysql_table *table = context;
    size_t count = table->foreign_key_count;
    if (count == 0 || strcmp(table->foreign_keys[count - 1].name.text, row->values[NAME]) != 0) {
        table->foreign_keys = memory_resize(table->foreign_keys, count + 1, sizeof *table->foreign_keys);
        table->foreign_keys[table->foreign_key_count++] = (struct mysql_foreign_key){
            .name = name_of(row->values[NAME]),
            .schema = name_of(row->values[TARGET_SCHEMA]),
            .table = name_of(row->values[TARGET_TABLE]),
            .delete_rule = name_of(row->values[DELETE_RULE]),
            .update_rule = name_of(row->values[UPDATE_RULE]),
        };
    }
    struct mysql_foreign_key *foreign_key = &table->foreign_keys[table->foreign_key_count - 1];
    const struct mysql_column *column = find_column(table, row->values[COLUMN]);
    foreign_key->on_delete = action_of(&foreign_key->delete_rule);
    foreign_key->on_update = action_of(&foreign_key->update_rule);
    if (column != NULL && foreign_key->key.size < MYSQL_KEY_PARTS_MAX) {
        foreign_key->target_columns[foreign_key->key.size] = name_of(row->values[TARGET_COLUMN]);
        foreign_key->key.parts[foreign_key->key.size++] = column;
    }
}

bool mysql_table_read(struct app_db *db, struct mysql_table *table, struct error *error) {
    const char *const names[] = {table->schema.text, table->name.text};
    struct column_reader columns = {.table = table};
    if (!app_db_query(db, mysql_embedded("queries/columns.sql"), names, 2, &(struct app_reader){add_column, &columns},
                      error))
        return false;
    if (table->column_count == 0)
        return error_set(error, ERROR_REJECT, "LE020", "table %s.%s does not exist, or the login cannot see it",
                         table->schema.text, table->name.text);
    if (strcmp(table->engine.text, "InnoDB") != 0)
        return error_set(error, ERROR_REJECT, "LE020", "%s is %s; only an InnoDB table can undo a rejected edit",
                         table->name.text, table->engine.text);
    for (size_t i = 0; i < table->primary_key.size; i++)
        table->primary_key.parts[i] = &table->columns[columns.key_indexes[i]];
    return app_db_query(db, mysql_embedded("queries/foreign_keys.sql"), names, 2,
                        &(struct app_reader){add_foreign_key_part, table}, error);
}

void mysql_table_release(struct mysql_table *table) {
    free(table->columns);
    free(table->foreign_keys);
    *table = (struct mysql_table){0};
}

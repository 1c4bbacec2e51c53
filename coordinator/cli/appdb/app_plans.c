/* See app_plans.h. */
#include "coordinator/cli/appdb/app_plans.h"

#include "coordinator/cli/appdb/app_job.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static void keep_if_first(void *context, const struct app_row *row) {
    struct app_plans *plans = context;
    const char *run = row->values[0], *job = strchr(run, '/'), *period = job != NULL ? strchr(job + 1, '/') : NULL;
    size_t size = period != NULL ? (size_t)(period - run) : 0;
    for (size_t i = 0; i < plans->count; i++)
        if (strlen(plans->all[i].job) == size && strncmp(plans->all[i].job, run, size) == 0)
            return;
    struct document *declared = NULL;
    struct error unread; /* a record of release 0.4.0 has no plan */
    if (period == NULL || !document_parse(row->values[1], row->sizes[1], &declared, &unread))
        return;
    plans->all = memory_resize(plans->all, ++plans->count, sizeof *plans->all);
    plans->all[plans->count - 1] =
        (struct app_plan){memory_copy_bytes(run, size), memory_copy_text(period + 1), declared};
}

bool app_plans_read(struct app_db *db, struct app_plans *ret_plans, struct error *error) {
    static const char sql[] = "SELECT run, last_position FROM leasehold_job WHERE part = '' AND state <> 'calendar' "
                              "AND last_position LIKE '%\"steps\"%' ORDER BY fence DESC";
    *ret_plans = (struct app_plans){0};
    return app_job_query(db, sql, NULL, 0, &(struct app_reader){keep_if_first, ret_plans}, error) ||
           strcmp(error->code, "42P01") == 0;
}

void app_plans_release(struct app_plans *plans) {
    for (size_t i = 0; i < plans->count; i++) {
        free(plans->all[i].job);
        free(plans->all[i].period);
        document_free(plans->all[i].declared);
    }
    free(plans->all);
    *plans = (struct app_plans){0};
}

/* The size of a name such as shop."Pay out".period, and the offset of its last part. */
static size_t span_path(const char *text, size_t *ret_last) {
    size_t size = 0;
    *ret_last = 0;
    for (bool is_quoted = false; text[size] != '\0' && (is_quoted || !isspace((unsigned char)text[size])); size++) {
        is_quoted ^= text[size] == '"' || text[size] == '`';
        if (text[size] == '.' && !is_quoted)
            *ret_last = size + 1;
    }
    return size;
}

/* Whether it has a value such as :period, which is no cast and stands outside quotes. */
static bool has_value(const char *condition) {
    char quote = 0;
    for (const char *at = condition; *at != '\0'; at++) {
        if (quote != 0 ? *at == quote : strchr("'\"`", *at) != NULL)
            quote = (char)(quote != 0 ? 0 : *at);
        else if (quote == 0 && *at == ':' && islower((unsigned char)at[1]) && at > condition &&
                 !isalnum((unsigned char)at[-1]) && strchr(":_]", at[-1]) == NULL)
            return true;
    }
    return false;
}

bool app_plans_append_table(const char *entry, struct buf *table) {
    size_t last = 0, size = span_path(entry, &last);
    const char *rest = entry + size + strspn(entry + size, " \t\r\n");
    buf_append(table, entry, last == 0 || has_value(rest) ? size : last - 1);
    return strncasecmp(rest, "REFERENCES", strlen("REFERENCES")) != 0;
}

void app_plans_append_bare(const char *name, struct buf *bare) {
    size_t last = 0;
    (void)span_path(name, &last);
    for (const char *at = name + last; *at != '\0'; at++)
        if (*at != '"' && *at != '`')
            buf_append_byte(bare, (char)tolower((unsigned char)*at));
}

void app_plans_append_outputs(struct app_db *db, struct buf *tables) {
    struct app_plans plans;
    struct buf table = BUF_INIT;
    struct error unread;
    buf_append_byte(tables, ',');
    bool is_read = app_plans_read(db, &plans, &unread);
    for (size_t i = 0; is_read && i < plans.count; i++) {
        const char *entry = NULL;
        for (size_t at = 0; (entry = document_text_at(plans.all[i].declared, "output", at)) != NULL; at++) {
            buf_reset(&table);
            (void)app_plans_append_table(entry, &table);
            app_plans_append_bare(buf_text(&table), tables);
            buf_append_byte(tables, ',');
        }
    }
    buf_release(&table);
    app_plans_release(&plans);
}

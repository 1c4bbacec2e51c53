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

#define PLANS                                                                                                          \
    "SELECT run, last_position FROM leasehold_job WHERE part = '' AND state <> 'calendar' AND last_position LIKE "     \
    "'%\"steps\"%' "

/* Keeps KIND/JOB/ of a period's run, and any other run as it is. */
static void keep_prefix(void *prefix, const struct app_row *row) {
    const char *run = row->values[0], *job = strchr(run, '/'), *period = job != NULL ? strchr(job + 1, '/') : NULL;
    buf_append(prefix, run, period != NULL ? (size_t)(period + 1 - run) : strlen(run));
}

/* Goes through the jobs from the last name to the first, and reads the last periods of each. */
static bool read_last_of_each(struct app_db *db, struct app_plans *plans, struct error *error) {
    const char *run = app_db_dialect(db) == APP_MYSQL ? "run" : "run COLLATE \"C\"";
    struct buf next = BUF_INIT, last = BUF_INIT, end = BUF_INIT, prefix = BUF_INIT;
    buf_appendf(&next, "SELECT run FROM leasehold_job WHERE %s < $1 ORDER BY %s DESC LIMIT 1", run, run);
    buf_appendf(&last, "%s AND %s < $1 AND %s >= $2 ORDER BY %s DESC LIMIT 1", PLANS, run, run, run);
    buf_append_text(&prefix, "~"); /* A kind begins with a letter. */
    bool is_ok = true;
    while (is_ok && prefix.size > 0 && strcmp(buf_text(&prefix), buf_text(&end)) != 0) {
        buf_reset(&end);
        buf_append_text(&end, buf_text(&prefix));
        buf_reset(&prefix);
        is_ok = app_job_query(db, buf_text(&next), (const char *const[]){buf_text(&end)}, 1,
                              &(struct app_reader){keep_prefix, &prefix}, error);
        bool has_periods = prefix.size > 0 && prefix.data[prefix.size - 1] == '/';
        bool has_notes = strstr(buf_text(&prefix), "/~") != NULL;
        if (is_ok && has_periods && !has_notes)
            is_ok = app_job_query(db, buf_text(&last), (const char *const[]){buf_text(&end), buf_text(&prefix)}, 2,
                                  &(struct app_reader){keep_if_first, plans}, error);
    }
    buf_release(&next);
    buf_release(&last);
    buf_release(&end);
    buf_release(&prefix);
    return is_ok;
}

/* The latest attempts come first, because one of them may have redone an earlier period with newer code. */
bool app_plans_read(struct app_db *db, struct app_plans *ret_plans, struct error *error) {
    *ret_plans = (struct app_plans){0};
    if (!app_job_query(db, PLANS "ORDER BY fence DESC LIMIT 30", NULL, 0,
                       &(struct app_reader){keep_if_first, ret_plans}, error))
        return strcmp(error->code, "42P01") == 0;
    return read_last_of_each(db, ret_plans, error);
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

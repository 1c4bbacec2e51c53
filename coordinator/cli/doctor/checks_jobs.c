/* The checks of what jobs have declared: their output, their seal and their approval. */
#include "coordinator/cli/appdb/app_job.h"
#include "coordinator/cli/appdb/app_plans.h"
#include "coordinator/cli/doctor/checks.h"
#include "coordinator/cli/cli_query.h"
#include "coordinator/report/problems.h"

#include <ctype.h>
#include <string.h>

/* What the catalog says of a table. The names have small letters. */
struct table {
    bool is_seen, has_unique_key;
    struct buf own_id, currency; /* empty if it has no such column */
};

static void keep_table(void *context, const struct app_row *row) {
    enum { OWN_ID, HAS_UNIQUE_KEY, CURRENCY };
    struct table *table = context;
    table->is_seen = true;
    table->has_unique_key = strcmp(row->values[HAS_UNIQUE_KEY], "0") != 0;
    buf_append_text(&table->own_id, row->values[OWN_ID] != NULL ? row->values[OWN_ID] : "");
    buf_append_text(&table->currency, row->values[CURRENCY] != NULL ? row->values[CURRENCY] : "");
}

static void read_table(struct checks *checks, const char *name, struct table *ret_table) {
    bool is_mysql = checks->plan.dialect == APP_MYSQL;
    struct buf path = BUF_INIT;
    struct error error;
    for (const char *at = name; *at != '\0'; at++)
        if (!is_mysql || (*at != '"' && *at != '`'))
            buf_append_byte(&path, (char)(*at == '`' ? '"' : *at));
    *ret_table = (struct table){0};
    if (!app_job_query(checks->plan.db, cli_query(is_mysql ? "doctor/output_mysql" : "doctor/output"),
                       (const char *const[]){buf_text(&path)}, 1, &(struct app_reader){keep_table, ret_table}, &error))
        checks_say_unseen(checks, name, error.message);
    buf_release(&path);
}

static void release_table(struct table *table) {
    buf_release(&table->own_id);
    buf_release(&table->currency);
}

static bool is_in_word(char c) {
    return isalnum((unsigned char)c) || c == '_';
}

static bool mentions(const char *sql, const char *column) {
    for (const char *at = sql; at != NULL && (at = strcasestr(at, column)) != NULL; at++)
        if ((at == sql || !is_in_word(at[-1])) && !is_in_word(at[strlen(column)]))
            return true;
    return false;
}

/* bank_account_id is an id, and stays when the account is corrected. */
static bool seems_an_account(const char *column) {
    size_t size = strlen(column);
    return (strstr(column, "account") != NULL || strstr(column, "acct") != NULL || mentions(column, "iban")) &&
           strcmp(column + size - 2, "id") != 0;
}

/* Any other factor is taken for a tax or a share, which leaves the currencies apart. */
static bool converts_currency(const char *amount, const char *currency) {
    static const char *const exchange_rates[] = {"fx", "forex", "exch", "conver", "환율"};
    if (amount == NULL)
        return false;
    bool has_factor = strpbrk(amount, "*/") != NULL;
    for (size_t i = 0; has_factor && i < sizeof exchange_rates / sizeof *exchange_rates; i++)
        if (strcasestr(amount, exchange_rates[i]) != NULL)
            return true;
    return mentions(amount, currency);
}

static bool seals_currency(const struct document *plan, const char *currency) {
    const char *amount = document_text(plan, "sealing.amount"), *also = NULL;
    for (size_t i = 0; (also = document_text_at(plan, "sealing.also", i)) != NULL; i++)
        if (mentions(also, currency))
            return true;
    return document_has(plan, "sealing.currency") || mentions(document_text(plan, "sealing.payee"), currency) ||
           converts_currency(amount, currency);
}

static void look_at_seal(struct checks *checks, const struct app_plan *plan, const struct table *table) {
    const char *written = document_text(plan->declared, "sealing.payee");
    struct buf name = BUF_INIT;
    app_plans_append_bare(written != NULL ? written : "", &name);
    const char *payee = buf_text(&name), *currency = buf_text(&table->currency);
    if (table->own_id.size > 0 && strcmp(payee, buf_text(&table->own_id)) == 0)
        checks_say(checks, DOCTOR_WARNING, "payee_is_row_id", plan->job, NULL, "its payee in %s is %s", plan->period,
                   written);
    if (seems_an_account(payee))
        checks_say(checks, DOCTOR_WARNING, "payee_is_account", plan->job, NULL, "its payee in %s is %s", plan->period,
                   written);
    if (currency[0] != '\0' && !seals_currency(plan->declared, currency))
        checks_say(checks, DOCTOR_WARNING, "currency_not_sealed", plan->job, NULL, "its seal of %s lacks %s",
                   plan->period, currency);
    buf_release(&name);
}

/* A ledger that books reversals repeats its keys. */
static void look_at_output(struct checks *checks, const struct app_plan *plan) {
    const char *entry = NULL, *sealed = document_text(plan->declared, "sealing.table");
    struct buf name = BUF_INIT, bare = BUF_INIT, sealed_bare = BUF_INIT;
    app_plans_append_bare(sealed != NULL ? sealed : "", &sealed_bare);
    for (size_t i = 0; (entry = document_text_at(plan->declared, "output", i)) != NULL; i++) {
        struct table table;
        buf_reset(&name);
        buf_reset(&bare);
        bool needs_key = app_plans_append_table(entry, &name) && !document_has(plan->declared, "reversed");
        app_plans_append_bare(buf_text(&name), &bare);
        read_table(checks, buf_text(&name), &table);
        if (table.is_seen && needs_key && !table.has_unique_key)
            checks_say(checks, DOCTOR_WARNING, "output_not_unique", buf_text(&bare), NULL,
                       "%s fills it, and it has no unique key%s", plan->job, table.own_id.size ? " but its id" : "");
        if (strcmp(buf_text(&bare), buf_text(&sealed_bare)) == 0) {
            look_at_seal(checks, plan, &table);
            buf_reset(&sealed_bare);
        }
        release_table(&table);
    }
    buf_release(&name);
    buf_release(&bare);
    buf_release(&sealed_bare);
}

void checks_look_at_jobs(struct checks *checks, struct buf *fine) {
    struct app_plans plans;
    struct error error;
    if (!app_plans_read(checks->plan.db, &plans, &error))
        checks_say_unseen(checks, "leasehold_job", error.message);
    for (const struct app_plan *plan = plans.all; plan < plans.all + plans.count; plan++) {
        const char *code = NULL;
        for (size_t i = 0; (code = document_text_at(plan->declared, "lacks", i)) != NULL; i++)
            if (finding_type_find(code) != NULL)
                checks_say(checks, DOCTOR_WARNING, code, plan->job, NULL, "as it was when it finished %s",
                           plan->period);
        look_at_output(checks, plan);
        buf_appendf(fine, "%s%s", fine->size > 0 ? ", " : "", plan->job);
    }
    if (plans.count == 0 && setup_file_has_jobs(&checks->plan.file))
        buf_append_text(fine, "none has run yet, so none was checked");
    app_plans_release(&plans);
}

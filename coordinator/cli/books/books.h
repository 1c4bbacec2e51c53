/* What the commands `leasectl books` share: a sealed job in the application's database, and perhaps one of its periods.
 * Only an export needs the coordinator. docs/reference/transfer-record.md describes the tables. */
#ifndef LEASE_CLI_BOOKS_H
#define LEASE_CLI_BOOKS_H

#include "coordinator/cli/appdb/app_db.h"
#include "coordinator/compose/document.h"

struct books {
    struct app_db *db;     /* borrowed */
    struct buf job;        /* KIND/JOB of the job that seals */
    struct buf period;     /* empty if the name has none */
    struct buf run;        /* KIND/JOB/PERIOD, or empty */
    struct buf latest;     /* the period that has finished last, or else the calendar's first */
    struct document *plan; /* of that finished period; empty if there is none */
};

/* `name` is KIND/JOB or KIND/JOB/PERIOD. A release stands for the job whose periods it sends. An unknown job is an
 * error with the code `books`. Release the books in either case. */
bool books_find(struct app_db *db, const char *name, struct books *books, struct error *error) MUST_USE;
void books_release(struct books *books);

/* Opens the database, finds the command's first word, and runs the action. */
typedef enum cli_exit books_action(struct cli *cli, struct books *books);
enum cli_exit books_run(struct cli *cli, bool needs_period, books_action *action);

/* An error with the code `books` is a refusal, whose message has the remedy. */
enum cli_exit books_fail(struct cli *cli, const struct error *error);

/* Appends the first value of each row of the query in books/queries/. */
bool books_read_text(struct app_db *db, const char *query, const char *const *parameters, size_t count,
                     struct buf *text, struct error *error) MUST_USE;
/* Gives the JSON that the query has for the run, or an empty document. Free it in either case. */
bool books_read_json(struct app_db *db, const char *query, const char *run, struct document **ret_document,
                     struct error *error) MUST_USE;
/* The same for the plan of a finished period. */
bool books_read_plan(struct app_db *db, const char *run, struct document **ret_plan, struct error *error) MUST_USE;
/* The same for the books' period. It is an error unless that plan's seal is the released one. */
bool books_read_released(struct books *books, struct document **ret_plan, struct error *error) MUST_USE;
/* Fails if the outbox has found that this database is a copy, or was restored and may lack records. */
bool books_require_live_outbox(struct app_db *db, const char *kind, struct error *error) MUST_USE;

/* Appends the statement with its parameters as literals. {accounts} stands for the plan's query, and {mark} for
 * account_mark.sql. `plan` may be NULL if the statement has neither. */
void books_append_statement(struct app_db *db, const char *sql, const char *const *parameters, size_t count,
                            const struct document *plan, struct buf *text);
/* Prints the rows of a statement, in bounded memory. */
bool books_print(struct app_db *db, const struct buf *statement, struct output *output, struct error *error) MUST_USE;

/* Checks a payee, such as 17 or 17/USD, against the job's latest plan, and appends its currency if the seal has one. */
bool books_check_payee(const struct books *books, const char *key, struct buf *currency, struct error *error) MUST_USE;

#endif

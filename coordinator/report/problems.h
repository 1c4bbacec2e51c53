/* The catalogue in findings/, as tables: the problems that `leasectl stuck` lists, and all codes. The problems give
 * that command's order and help, the console's groups and, through tests/checks/docs/test_generated.py, the schema's
 * codes.
 *
 * A new problem needs an entry in findings/problems.toml, and the query queries/problems/<code>.sql. That returns, most
 * urgent first, without a LIMIT and found by an index:
 *
 *   subject   what has the problem
 *   since     when it began, or NULL
 *   cause     what is wrong, and whatever remedy is no command
 *   command   a command that is safe when pasted alone; NULL if the first choice is
 *   choices   the remedy, of lease.choice
 *   code      optional: the finding, if the problem has several causes
 *
 * It may read run_problem and old_case of queries/stuck.sql. Then run
 * `LEASE_TEST_WRITE=1 ./dev test tests/checks/docs`. */
#ifndef LEASE_REPORT_PROBLEMS_H
#define LEASE_REPORT_PROBLEMS_H

#include "common/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

enum { PROBLEMS_COUNTED_MAX = 1000 }; /* of one type, which bounds the cost */

enum problem_severity { PROBLEM_CRITICAL, PROBLEM_WARNING, PROBLEM_NOTICE };

/* What it holds up. While a problem of PROBLEM_OF_DECISIONS lasts, some commands get no timely result. */
enum problem_area { PROBLEM_OF_DECISIONS, PROBLEM_OF_JOBS, PROBLEM_OF_QUEUES, PROBLEM_OF_UPKEEP };

struct problem_type {
    const char *code; /* stable */
    enum problem_severity severity;
    enum problem_area area;
    const char *title;
    const char *help;       /* one line */
    const char *alerts;     /* of deploy/prometheus/rules.yml, separated by spaces; NULL: none */
    const char *list;       /* lists them all; NULL: `leasectl stuck --problem` */
    int counted_max;        /* from this count on, there may be more; 0: PROBLEMS_COUNTED_MAX */
    bool is_in_application; /* it has no query, because only --app-database finds it */
};

extern const struct problem_type problem_types[]; /* worst first; ends with a code of NULL */

const struct problem_type *problem_type_find(const char *code); /* NULL: unknown */

/* Each problem is one too. */
struct finding_type {
    const char *code, *title, *severity;
    const char *problem; /* under which it is listed; NULL: none */
    const char *explanation;
    const char *choices; /* a line for each; NULL: they depend on the case */
    const char *see;     /* a page below docs/, or NULL */
    bool holds_release, is_check;
};

extern const struct finding_type finding_types[]; /* ends with a code of NULL */

const struct finding_type *finding_type_find(const char *code); /* NULL: unknown */
/* With its code and title, wrapped for a terminal. */
void finding_print_explanation(const struct finding_type *type, FILE *out);
const char *problem_severity_name(enum problem_severity severity);

/* The statement of report_stuck. */
void problems_append_query(struct buf *sql);

#endif

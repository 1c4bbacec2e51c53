/* The digest of an attempt, as every client computes it; tests/clients/rules/digests.txt has the rules. No I/O. */
#ifndef LEASE_CLI_DIGEST_H
#define LEASE_CLI_DIGEST_H

#include "coordinator/cli/appdb/app_db.h"

enum { DIGEST_HASH_SIZE = 32 };

/* The rows of a watched query, in any order. It starts zeroed. */
struct digest_sum {
    bool is_released; /* in the form of release 0.3.0, only to compare with what that has stored */
    unsigned char bytes[DIGEST_HASH_SIZE];
    uint64_t rows;
};

/* An app_reader's handler, whose context is a sum. */
void digest_sum_add(void *sum, const struct app_row *row);
/* Appends the query's part of `watched`. */
void digest_sum_append(const struct digest_sum *sum, struct buf *watched);

/* PostgreSQL sums the rows itself. Appends that statement; its reader appends the query's part to the buffer that is
 * its context. */
void digest_append_statement(const char *query, struct buf *sql);
void digest_take_answer(void *watched, const struct app_row *row);

struct digest_parts {
    const char *pin;      /* the detail of seal_pin; "" if no type is pinned */
    const char *watched;  /* "" without watched queries */
    const char *earlier;  /* the grant's earlier_digest, or NULL */
    const char *released; /* `watched` in the released form; needed only if digest_is_released(earlier) */
};

bool digest_is_released(const char *digest); /* NULL allowed */

/* Appends the digest to send. */
void digest_append(const struct digest_parts *parts, struct buf *digest);

#endif

/* A digest of a user's query that does not depend on the order of its rows, for leasectl run --watch. */
#ifndef LEASE_CLI_QUERY_DIGEST_H
#define LEASE_CLI_QUERY_DIGEST_H

#include "coordinator/cli/appdb/app_db.h"

/* Appends, in hexadecimal, the sum of the rows' SHA-256 modulo 2^256, and their number. Memory is bounded. */
bool query_digest_append(struct app_db *db, const char *sql, struct buf *digest, struct error *error) MUST_USE;

/* Appends the SHA-256 of the text, in hexadecimal. */
void query_digest_combine(const char *digests, struct buf *digest);

#endif

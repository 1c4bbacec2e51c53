/* See query_digest.h. */
#include "coordinator/cli/run/query_digest.h"

#include <inttypes.h>
#include <openssl/sha.h>
#include <string.h>

/* No value is this long: both servers limit one to 1 GiB. */
static const uint32_t NULL_SIZE = UINT32_MAX;

struct sum {
    unsigned char bytes[SHA256_DIGEST_LENGTH]; /* least significant first */
    uint64_t rows;
    struct buf row;
};

static void append_hex(struct buf *text, const unsigned char bytes[static SHA256_DIGEST_LENGTH]) {
    for (size_t i = 0; i < SHA256_DIGEST_LENGTH; i++)
        buf_appendf(text, "%02x", bytes[i]);
}

/* A sum, because two equal rows would cancel each other under XOR. */
static void add_row(void *context, const struct app_row *row) {
    struct sum *sum = context;
    unsigned char hash[SHA256_DIGEST_LENGTH];
    buf_reset(&sum->row);
    for (size_t i = 0; i < row->count; i++) {
        buf_append_u32(&sum->row, row->values[i] != NULL ? (uint32_t)row->sizes[i] : NULL_SIZE);
        if (row->values[i] != NULL)
            buf_append(&sum->row, row->values[i], row->sizes[i]);
    }
    memory_or_exit(SHA256((const unsigned char *)buf_text(&sum->row), sum->row.size, hash));
    for (unsigned i = 0, carry = 0; i < SHA256_DIGEST_LENGTH; i++, carry >>= 8) {
        carry += (unsigned)sum->bytes[i] + hash[i];
        sum->bytes[i] = (unsigned char)carry;
    }
    sum->rows++;
}

bool query_digest_append(struct app_db *db, const char *sql, struct buf *digest, struct error *error) {
    struct sum sum = {0};
    bool is_ok = app_db_stream(db, sql, &(struct app_reader){add_row, &sum}, error);
    append_hex(digest, sum.bytes);
    buf_appendf(digest, "%016" PRIx64, sum.rows);
    buf_release(&sum.row);
    return is_ok;
}

void query_digest_combine(const char *digests, struct buf *digest) {
    unsigned char hash[SHA256_DIGEST_LENGTH];
    memory_or_exit(SHA256((const unsigned char *)digests, strlen(digests), hash));
    append_hex(digest, hash);
}

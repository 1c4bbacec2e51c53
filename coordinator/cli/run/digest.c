/* See digest.h. */
#include "coordinator/cli/run/digest.h"

#include <inttypes.h>
#include <openssl/sha.h>
#include <string.h>

#define VERSION "02"

/* No value is this long: both servers limit one to 1 GiB. */
static const uint32_t NULL_SIZE = UINT32_MAX;

static void append_hex(struct buf *text, const unsigned char bytes[static DIGEST_HASH_SIZE]) {
    for (size_t i = 0; i < DIGEST_HASH_SIZE; i++)
        buf_appendf(text, "%02x", bytes[i]);
}

/* ---- watched queries ---- */

/* A sum, because two equal rows would cancel each other under XOR. The released form is little-endian. */
void digest_sum_add(void *context, const struct app_row *row) {
    struct digest_sum *sum = context;
    struct buf bytes = BUF_INIT;
    unsigned char hash[DIGEST_HASH_SIZE];
    for (size_t i = 0; i < row->count; i++) {
        buf_append_u32(&bytes, row->values[i] != NULL ? (uint32_t)row->sizes[i] : NULL_SIZE);
        if (row->values[i] != NULL)
            buf_append(&bytes, row->values[i], row->sizes[i]);
    }
    memory_or_exit(SHA256((const unsigned char *)buf_text(&bytes), bytes.size, hash));
    buf_release(&bytes);
    for (unsigned i = 0, carry = 0; i < DIGEST_HASH_SIZE; i++, carry >>= 8) {
        unsigned at = sum->is_released ? i : DIGEST_HASH_SIZE - 1 - i;
        carry += (unsigned)sum->bytes[at] + hash[at];
        sum->bytes[at] = (unsigned char)carry;
    }
    sum->rows++;
}

void digest_sum_append(const struct digest_sum *sum, struct buf *watched) {
    if (sum->is_released) {
        append_hex(watched, sum->bytes);
        buf_appendf(watched, "%016" PRIx64, sum->rows);
        return;
    }
    buf_appendf(watched, "watch %" PRIu64 " ", sum->rows);
    append_hex(watched, sum->bytes);
    buf_append_byte(watched, '\n');
}

static const char *skip_past(const char *text, const char *end) {
    const char *found = strstr(text, end);
    return found != NULL ? found + strlen(end) : text + strlen(text);
}

/* The query's length without the semicolons and comments at its end, which a subquery cannot have. */
static size_t measure(const char *query) {
    const char *end = query;
    for (const char *at = query; *at != '\0';) {
        if (strncmp(at, "--", 2) == 0 || strncmp(at, "/*", 2) == 0)
            at = skip_past(at + 2, *at == '-' ? "\n" : "*/");
        else if (*at == '\'' || *at == '"')
            end = at = skip_past(at + 1, *at == '"' ? "\"" : "'");
        else if (strchr("; \t\r\n", *at++) == NULL)
            end = at;
    }
    return (size_t)(end - query);
}

/* The query runs in the session's time zone, and its rows are then printed in UTC. */
void digest_append_statement(const char *query, struct buf *sql) {
    buf_append_text(sql, "WITH lease_watched AS MATERIALIZED (\n");
    buf_append(sql, query, measure(query));
    buf_append_text(sql, "\n), lease_zone AS MATERIALIZED (\n"
                         "  SELECT current_setting('TimeZone') AS own, set_config('TimeZone', 'UTC', true)\n"
                         "    FROM (SELECT count(*) FROM lease_watched) whole\n"
                         "), lease_sums AS MATERIALIZED (\n"
                         "  SELECT concat_ws(' ', count(*)");
    for (int at = 1; at < 2 * DIGEST_HASH_SIZE; at += 16)
        buf_appendf(sql, ",\n    sum(('x' || substr(hash, %d, 16))::bit(64)::bigint)", at);
    buf_append_text(sql,
                    ") AS sums\n"
                    "    FROM (SELECT encode(sha256(convert_to(ROW(lease_watched.*)::text, 'UTF8')), 'hex') AS hash\n"
                    "            FROM lease_zone, lease_watched OFFSET 0) hashes\n"
                    ")\n"
                    "SELECT sums, set_config('TimeZone', own, true) FROM lease_sums, lease_zone");
}

void digest_take_answer(void *watched, const struct app_row *row) {
    buf_appendf(watched, "watch %s\n", row->values[0]);
}

/* ---- the attempt ---- */

static void append_hash(const char *head, const char *pin, const char *tail, const char *watched, struct buf *digest) {
    struct buf text = BUF_INIT;
    unsigned char hash[DIGEST_HASH_SIZE];
    buf_appendf(&text, "%s%s%s%s", head, pin, tail, watched);
    memory_or_exit(SHA256((const unsigned char *)buf_text(&text), text.size, hash));
    append_hex(digest, hash);
    buf_release(&text);
}

bool digest_is_released(const char *digest) {
    return digest != NULL && strlen(digest) == 2 * DIGEST_HASH_SIZE;
}

/* Without watched queries, the released Python client gave the same as leasectl, and the Java client put "[]" first. */
static bool matches_released(const struct digest_parts *parts) {
    struct buf own = BUF_INIT, java = BUF_INIT;
    append_hash("", parts->pin, "", parts->released, &own);
    if (parts->watched[0] == '\0')
        append_hash("[]", parts->pin, "", "", &java);
    bool matches = strcmp(parts->earlier, buf_text(&own)) == 0 || strcmp(parts->earlier, buf_text(&java)) == 0;
    buf_release(&own);
    buf_release(&java);
    return matches;
}

void digest_append(const struct digest_parts *parts, struct buf *digest) {
    if (digest_is_released(parts->earlier) && matches_released(parts)) {
        buf_append_text(digest, parts->earlier);
        return;
    }
    bool has_pin = parts->pin[0] != '\0';
    buf_append_text(digest, VERSION);
    append_hash(has_pin ? "pin " : "", parts->pin, has_pin ? "\n" : "", parts->watched, digest);
}

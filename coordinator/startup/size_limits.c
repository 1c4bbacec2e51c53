/* Sizes that the output topics accept; see size_limits.h. */
#include "coordinator/startup/size_limits.h"

#include "common/headers.h"

#include <stdio.h>

enum {
    BATCH_BYTES = 1000000,   /* librdkafka's default batch.size */
    LETTER_BYTES_MIN = 2048, /* below this, the relay's own headers are most of a dead letter */
    MARGIN_SHARE = 16,       /* each refusal restarts the relay, so a limit drops by at least this fraction */
};

static size_t at_most(size_t size, size_t limit) {
    return size < limit ? size : limit;
}

bool size_limits_lower(struct size_limits *limits, const struct kafka_oversize *refused, bool is_dead_letter) {
    size_t batch_bytes = limits->batch_bytes > 0 ? limits->batch_bytes : BATCH_BYTES;
    if (refused->records > 1 && refused->first_bytes < batch_bytes) {
        limits->batch_bytes = at_most(batch_bytes, refused->total_bytes) / 2;
        return true;
    }
    if (!is_dead_letter || refused->first_bytes < LETTER_BYTES_MIN)
        return false;
    limits->letter_bytes = refused->first_bytes - refused->first_bytes / MARGIN_SHARE;
    return true;
}

/* The packed size of the leading headers that fit whole. */
static size_t headers_within(const struct journal_row *row, size_t limit) {
    struct message_header header;
    size_t kept = 0, position = 0;
    while (headers_next(row->raw_headers, row->raw_headers_size, &position, &header) && position <= limit)
        kept = position;
    return kept;
}

bool size_limits_truncate(const struct size_limits *limits, size_t most_bytes, struct record *record,
                          const struct journal_row *row, int64_t epoch) {
    size_t limit = limits->letter_bytes > 0 ? limits->letter_bytes : most_bytes;
    size_t size = record->key_size + record->value_size + headers_wire_size(record->headers, record->header_count);
    if (size <= limit)
        return false;
    char detail[160];
    snprintf(detail, sizeof detail, "cut to fit the topic from %zu bytes; see leasectl dlq show %lld", size,
             (long long)row->number);
    struct journal_row truncated = *row;
    truncated.field = detail;
    truncated.raw_key_size = at_most(row->raw_key_size, limit / 4);
    truncated.raw_headers_size = headers_within(row, limit / 4);
    truncated.raw_value_size = at_most(row->raw_value_size, limit / 4);
    return record_encode_dead_letter(record, &truncated, epoch);
}

/* See adopted_differences.h. */
#include "coordinator/cli/apply/adopted_differences.h"

#include "common/json_text.h"
#include "coordinator/cli/appdb/transfer_record.h"
#include "coordinator/cli/apply/setup_query.h"
#include "coordinator/cli/outbox/outbox_db.h"

#include <stdint.h>
#include <string.h>

enum { TRANSFERS_PER_STATEMENT = 5000 };

static void keep_text(void *list, const struct app_row *row) {
    buf_append(list, row->values[0], row->sizes[0] + 1);
}

bool adopted_differences_read(struct app_db *db, struct adopted_differences *differences, struct error *error) {
    if (!transfer_record_find_perhaps_booked(db, &(struct app_reader){keep_text, &differences->transfers}, error))
        return false;
    return differences->transfers.size == 0 ||
           outbox_db_call(db, "forwarded", (const char *const[]){NULL},
                          &(struct app_reader){keep_text, &differences->kinds}, error);
}

/* Writes a JSON array of the texts from `offset` on, and returns the offset of the first that it has left out. */
static size_t write_array(const struct buf *list, size_t offset, size_t count_max, struct buf *array) {
    buf_reset(array);
    buf_append_byte(array, '[');
    for (size_t count = 0; count < count_max && offset < list->size; count++) {
        size_t length = strlen(list->data + offset);
        if (count > 0)
            buf_append_byte(array, ',');
        buf_json_string(array, list->data + offset, length);
        offset += length + 1;
    }
    buf_append_byte(array, ']');
    return offset;
}

bool adopted_differences_store(struct db *coordinator, const struct adopted_differences *differences,
                               struct error *error) {
    struct buf kinds = BUF_INIT, transfers = BUF_INIT;
    bool is_ok = true;
    write_array(&differences->kinds, 0, SIZE_MAX, &kinds);
    for (size_t offset = 0; is_ok && offset < differences->transfers.size;) {
        struct db_result *row = NULL;
        offset = write_array(&differences->transfers, offset, TRANSFERS_PER_STATEMENT, &transfers);
        is_ok = setup_query(coordinator, "SELECT lease.adopt_differences($1::text::json, $2::text::json)",
                            (const char *const[]){buf_text(&kinds), buf_text(&transfers), NULL}, &row, error);
        db_result_free(row);
    }
    buf_release(&kinds);
    buf_release(&transfers);
    return is_ok;
}

void adopted_differences_release(struct adopted_differences *differences) {
    buf_release(&differences->transfers);
    buf_release(&differences->kinds);
}

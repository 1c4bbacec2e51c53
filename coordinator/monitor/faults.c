/* See faults.h. */
#include "coordinator/monitor/faults.h"

#include "coordinator/report/text.h"

#include <string.h>

bool fault_report(struct db *db, const char *instance, const struct fault *fault, struct error *error) {
    struct db_params params;
    struct buf detail = BUF_INIT; /* a message that was cut may end within a character */
    text_append_escaped(&detail, fault->detail, strlen(fault->detail));
    db_params_init(&params);
    db_param_text(&params, instance);
    db_param_text(&params, fault->problem);
    db_param_text(&params, fault->subject);
    db_param_text(&params, buf_text(&detail));
    db_param_int8(&params, fault->keep_ms);
    bool is_ok = db_query(db, NULL, "SELECT lease.note_fault($1, $2, $3, $4, $5)", &params, NULL, error);
    db_params_release(&params);
    buf_release(&detail);
    return is_ok;
}

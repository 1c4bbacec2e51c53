/* An operator's word; see word.h. */
#include "coordinator/cli/messages/word.h"

#include "common/lease.h"
#include "coordinator/compose/compose.h"
#include "common/event_text.h"
#include "coordinator/report/text.h"

#include <string.h>

enum { WAIT_MS = 10000 };

bool word_read_who(const struct arguments *arguments, const char **ret_actor, const char **ret_reason, struct error *error) {
    *ret_actor = arguments_text(arguments, "actor");
    *ret_reason = arguments_text(arguments, "reason");
    return (*ret_actor != NULL && *ret_reason != NULL && !text_is_blank(*ret_actor) && !text_is_blank(*ret_reason)) ||
           error_set(error, ERROR_REJECT, "usage", "--actor and --reason are required; both are recorded in the journal");
}

bool word_read_wait(const struct arguments *arguments, int64_t *ret_ms, struct error *error) {
    *ret_ms = WAIT_MS;
    return arguments_duration_ms(arguments, "wait", ret_ms, error);
}

bool word_read_fence(const struct arguments *arguments, int64_t *ret_fence, struct error *error) {
    *ret_fence = 0;
    return arguments_number(arguments, "fence", 1, LEASE_FENCE_MAX, ret_fence, error) &&
           (*ret_fence > 0 || error_set(error, ERROR_REJECT, "usage", "--fence N is required; 'leasectl ls' shows the fence"));
}

bool word_read_ttl(const struct arguments *arguments, const char *name, int64_t *ret_ms, struct error *error) {
    *ret_ms = 0;
    if (!arguments_has(arguments, name))
        return true;
    return arguments_duration_ms(arguments, name, ret_ms, error) &&
           ((*ret_ms >= 1 && *ret_ms <= LEASE_TTL_MS_MAX) ||
            error_set(error, ERROR_REJECT, "usage", "--%s must be from 1 ms to a day, such as 30m", name));
}

static bool set_text(struct document *data, const char *name, const char *text, struct error *error) {
    return document_set_text(data, name, text) || error_set(error, ERROR_REJECT, "usage", "--%s is not UTF-8", name);
}

bool word_compose_who(struct compose *compose, const struct arguments *arguments, const void *context, struct error *error) {
    const char *actor, *reason;
    (void)context;
    return word_read_who(arguments, &actor, &reason, error) &&
           set_text(compose->data, "actor", actor, error) && set_text(compose->data, "reason", reason, error);
}

bool word_check_who(const struct arguments *arguments, struct error *error) {
    const char *actor, *reason;
    if (!word_read_who(arguments, &actor, &reason, error))
        return false;
    if (event_text_id((struct slice){actor, strlen(actor)}) != EVENT_REASON_NONE)
        return error_set(error, ERROR_REJECT, "usage", "--actor must be " EVENT_RULE_ID);
    return event_text_reason((struct slice){reason, strlen(reason)}) == EVENT_REASON_NONE ||
           error_set(error, ERROR_REJECT, "usage", "--reason must be " EVENT_RULE_REASON);
}

/* Which characters and lengths the texts of messages may have: one statement of it for who reads commands (event) and who
 * makes them (worker/). The same rules stand in schemas/.
 *
 * Pure functions; safe from any thread. */
#ifndef LEASE_EVENT_TEXT_H
#define LEASE_EVENT_TEXT_H

#include "common/event.h"

#include <stdbool.h>
#include <stddef.h>

/* Borrowed bytes; data NULL: absent. */
struct slice {
    const char *data;
    size_t size;
};

/* EVENT_REASON_NONE, or what is wrong with the text. */
enum event_reason event_text_id(struct slice text);       /* subject, holder, CloudEvents id and source */
enum event_reason event_text_resource(struct slice text); /* `<type>/<id>` */
enum event_reason event_text_start_resource(struct slice text); /* also with the id `*`: a whole table */
enum event_reason event_text_table(struct slice text);    /* `<type>` */
enum event_reason event_text_job(struct slice text);
enum event_reason event_text_step(struct slice text);
enum event_reason event_text_reason(struct slice text);   /* one line, as an operator gives it */
enum event_reason event_text_digest(struct slice text);   /* of what a run read */
bool event_text_is_traceparent(struct slice text);

/* Each rule above in words, for error messages: "must be ...". */
#define EVENT_RULE_ID "UTF-8 text of 1 to 1200 bytes without control characters"
#define EVENT_RULE_RESOURCE "<type>/<id> (the id * only in a start), as " EVENT_RULE_ID
#define EVENT_RULE_TABLE "a resource type without slash or comma, as " EVENT_RULE_ID
#define EVENT_RULE_JOB "a name without a slash, as " EVENT_RULE_ID
#define EVENT_RULE_STEP "1 to 64 lower-case letters, digits, _ or -, starting with a letter"
#define EVENT_RULE_DIGEST "1 to 128 hexadecimal digits"
#define EVENT_RULE_REASON "one line of 1 to 500 characters"
_Static_assert(LEASE_ID_MAX == 1200 && LEASE_STEP_MAX == 64 && LEASE_REASON_MAX == 500, "the rules state these limits");

/* Appends any bytes as a reason that event_text_reason accepts. Line breaks and tabs become spaces, other controls and
 * invalid UTF-8 become '?', a long text is truncated and an empty one becomes "no reason given". */
void event_text_clean_reason(struct buf *reason, struct slice text);
/* The same with another limit; an empty text stays empty. */
void event_text_clean_line(struct buf *reason, struct slice text, size_t characters_max);

#endif

/* CloudEvents in: one Kafka record becomes one struct command, or a verdict why not. event.c and event_members.c
 * are the only files that know the JSON library.
 *
 * Decoding never fails: what cannot be identified (no trustworthy id, source, type and subject) gets the verdict
 * `dead_letter`, what can be identified but not understood the verdict `malformed`; both go to lease.apply like any
 * other command, so every record consumed has its row. A reason is a stable code; a field says where.
 *
 * Both content modes are accepted: binary (ce_* headers), structured (content-type application/cloudevents+json, or
 * no such header and a JSON object with `specversion`). The same event in both modes decodes to the same command and
 * the same digest.
 *
 * Everything is checked before the JSON library sees it that could make it slow, large or ambiguous: bytes, depth,
 * number of elements, encoding, and every number that is not a plain integer. No function keeps a pointer into a
 * message. Safe from any thread. */
#ifndef LEASE_EVENT_H
#define LEASE_EVENT_H

#include "common/buf.h"
#include "common/headers.h"
#include "common/lease.h"
#include "common/message.h"
#include "common/token.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum event_verdict {
    EVENT_ACCEPTED,    /* a command; SQL decides about it */
    EVENT_MALFORMED,   /* answered `malformed` with reason and field */
    EVENT_DEAD_LETTER, /* kept whole, with reason and detail */
    EVENT_VERDICT_COUNT
};
/* As lease.apply takes it: NULL, "malformed", "dead_letter". */
const char *event_verdict_name(enum event_verdict verdict);

/* Stable codes of why. The first group are dead letters in the order in which they are looked for, as far as that
 * order is a fact; the second group answers `malformed`. Codes marked so are given by others (the
 * coordinator, SQL), and listed here so that there is one list. */
enum event_reason {
    EVENT_REASON_NONE,
    EVENT_NULL_VALUE,
    EVENT_EMPTY_VALUE,
    EVENT_NULL_KEY, /* only in dead letters stored by release 0.1.0 */
    EVENT_KEY_TOO_LONG,
    EVENT_VALUE_TOO_LARGE,
    EVENT_HEADERS_TOO_LARGE,
    EVENT_BATCH_MODE,
    EVENT_NOT_CLOUDEVENTS,
    EVENT_UNKNOWN_SPECVERSION,
    EVENT_MISSING_ATTRIBUTE,
    EVENT_INVALID_ATTRIBUTE, /* id, source, type or subject is there and cannot be trusted */
    EVENT_UNKNOWN_TYPE,
    EVENT_INVALID_ENCODING,
    EVENT_INVALID_JSON,
    EVENT_DUPLICATE_MEMBER,
    EVENT_TOO_DEEP,
    EVENT_TOO_COMPLEX,
    EVENT_KILLED_PROCESS,   /* coordinator */
    EVENT_DATABASE_REFUSED, /* coordinator */

    EVENT_KEY_MISMATCH,
    EVENT_WRONG_KIND,
    EVENT_WRONG_TYPE,
    EVENT_OUT_OF_RANGE,
    EVENT_NOT_ALLOWED_CHARACTERS,
    EVENT_MISSING,
    EVENT_UNKNOWN_MEMBER,
    EVENT_TOO_LONG,
    EVENT_TOO_MANY,
    EVENT_EMPTY,
    EVENT_REPEATED,
    EVENT_WRONG_TOPIC,
    EVENT_UNKNOWN_KIND,      /* SQL, when it knows more or fewer kinds than the coordinator */
    EVENT_ID_REUSED,         /* SQL */
    EVENT_TTL_ABOVE_MAXIMUM, /* SQL */
    EVENT_REASON_COUNT
};
const char *event_reason_name(enum event_reason reason); /* NULL for EVENT_REASON_NONE */
enum event_verdict event_reason_verdict(enum event_reason reason);

/* A kind as SQL's table has it; `name` is borrowed. */
struct event_kind {
    const char *name;
    _Atomic enum lease_mode mode; /* a kind can be deleted and added again while others decode */
};

/* Bounds, checked before anything is parsed. */
struct event_limits {
    size_t value_bytes;
    size_t key_bytes;
    size_t header_count;
    size_t header_bytes; /* names and values together */
    unsigned depth;      /* at most EVENT_DEPTH_MAX */
    size_t elements;     /* members and array elements */
    size_t gap_bytes;    /* one run of white space between tokens */
    /* Kinds known: another one is `unknown_type`, a command of the other mode `wrong_kind`. Without kinds (count 0)
     * any well-formed kind passes and SQL answers. Borrowed. */
    const struct event_kind *kinds;
    size_t kind_count;
    /* Unless NULL, a command must come from <prefix><kind>.events, or be a renewal on <prefix>lease.renewals. Borrowed. */
    const char *topic_prefix;
};
enum { EVENT_DEPTH_MAX = 32, EVENT_VALUE_MAX = 262144, EVENT_ELEMENTS_MAX = 20000 };
/* The protocol's own bounds, no kinds. */
struct event_limits event_limits_default(void);

/* A number that was not given. Every number given is ≥ 0. */
#define COMMAND_ABSENT INT64_C(-1)

/* One item of a command over many: what a command over it alone would say beyond kind, command, holder and ttl. */
struct command_item {
    const char *lease;
    int64_t fence;
    struct claim_id claim_id;
    bool token_fits; /* false until command_check_token */
    int64_t delay_ms; /* fail, release */
    const char *why;  /* fail, release: its reason */
    const char *code; /* fail */
    int64_t payment;  /* fail; 0 if absent */
    const char *transfer; /* finish, fail, release: JSON text */
    int retry;        /* fail: 0 or 1, its default filled in; -1 for other commands */
    const char *payload; /* finish: result; request: payload */
    int64_t serial;      /* request; 0 if absent */

    char token[LEASE_TOKEN_TEXT_SIZE]; /* private, as a command's */
};

/* One decoded record: one lease.input, or, over many items, one and one for each item. Text is NUL-terminated UTF-8 without NUL in it,
 * or NULL when absent; all of it, and the arrays, belong to the command and live until command_release. */
/* What a forwarder announces. Its texts are NULL if absent. */
struct command_outbox {
    const char *place, *origin, *server, *name, *was, *address;
    int64_t mark, known, highest_fence, late_ms, refused, copied;
    int resumes;
};

/* The calendar of a job, in a report. Its texts are NULL if absent. */
struct command_calendar {
    const char *every, *first, *next, *zone, *after, *place;
    int64_t late_ms, highest_fence, approve_ms;
};

struct command {
    /* Where it came from; always there. */
    const char *topic;
    int32_t partition;
    int64_t offset;

    enum event_verdict verdict;
    enum event_reason reason; /* EVENT_REASON_NONE when accepted */
    const char *field;        /* malformed: the member or attribute at fault; dead letter: a detail for people */
    const char *detail;       /* the rule that was broken, with its limit; NULL if the reason says it all */

    /* Who says what about which lease. All there unless the verdict is dead_letter (then all absent). */
    const char *kind;
    enum lease_command command;
    const char *subject; /* over many items: the holder */
    const char *source;
    const char *message_id;
    uint8_t digest[16];      /* SHA-256 of type \0 subject \0 canonical data, its first half */
    const char *traceparent; /* only if well-formed */

    /* What it says. Absent unless accepted. */
    const char *holder; /* for a claim: the subject */
    int64_t fence;
    bool has_claim_id;
    struct claim_id claim_id;
    bool token_fits; /* false until command_check_token */
    int64_t ttl_ms;
    int64_t count;        /* begin; fail: its payment */
    int64_t credit_total; /* claim */
    int64_t delay_ms;     /* request, fail, release */
    int64_t refresh;
    int64_t wait_ms;
    int64_t park_ms;        /* edit */
    const char *step;       /* advance */
    const char *why;        /* the sender's own reason */
    const char *resolution; /* resolve, retry: its verdict. cancel, dismiss: its `cause` */
    const char *transfer;   /* finish, fail, release, retry: JSON text */
    const char *edit_id;    /* edit, cancel: the message id of the parked edit that it refers to */
    const char *old;        /* edit: what its author saw, JSON text; part of the payload then */
    int more;               /* start: 0 or 1, its default filled in; -1 for other commands */
    int require_guarded;    /* start: 0 or 1; -1 if absent */
    int retry;              /* fail: likewise */
    const char *seen;       /* dismiss: what the operator was shown */
    int again;              /* start, request, report: 0 or 1; -1 if absent */
    int bundles;            /* claim: likewise */
    int verbatim;           /* bulk request: likewise */
    int recurring, afresh;  /* start: likewise */
    int rolled_back;        /* fail, release: likewise */
    int committing;         /* renew: likewise */
    const char *read_digest; /* renew: its `digest` */
    const char *basis;      /* finish */
    int64_t min_hold_ms;    /* start */
    int64_t expect_every_ms; /* start */
    const char *job;        /* start: the subject is one of its periods */
    int scheduled;          /* start: 0 or 1; -1 if absent */
    int start_over;         /* cancel, retry: likewise */
    const char *progress;   /* renew, fail */
    const char *code;       /* fail: as it came; SQL ignores an unknown one. report: its code. cancel: its `close`. announce: its `allow`.
                             * retry: its `accept`. dismiss: its `what` */
    struct command_calendar calendar; /* report; SQL gets it as the payload */
    struct command_outbox outbox;     /* announce; likewise */
    const char **resources;
    size_t resource_count;
    const char **tables;
    size_t table_count;
    const char **pinned;
    size_t pinned_count;
    const char *payload; /* payload or result: compact JSON text, numbers and order as they came; resolve: the whole data */
    struct command_item *items; /* of a command over many, in its order; then fence, claim_id and token are the items' */
    size_t item_count;          /* 0: over the subject alone */

    /* Dead letters only: the record as it came. NULL for a null key or value; headers packed (headers_pack). */
    int64_t cut_from_bytes; /* if it was cut: the record's bytes, as far as they could be read */
    const uint8_t *raw_key;
    size_t raw_key_size;
    const uint8_t *raw_value;
    size_t raw_value_size;
    const uint8_t *raw_headers;
    size_t raw_headers_size;

    /* Private: the token as it was sent, until it is checked; and the memory all pointers above point into. */
    char token[LEASE_TOKEN_TEXT_SIZE];
    struct command_block *blocks;
};

/* Once, before anything is decoded, in a process of our own: want of memory then ends it. The parser tells of it in the words of
 * its other errors, so that a good message would become a dead letter. */
void event_prepare(void);

/* Always fills *ret_command (which need not be initialised) and returns true if the verdict is EVENT_ACCEPTED.
 * Release it in either case. */
bool event_decode(const struct message *message, const struct event_limits *limits, struct command *ret_command);

/* Sets token_fits for a command that carries a token, or of each of its items, and wipes the tokens. Call once, before lease.apply. */
void command_check_token(struct command *command, const struct token_keys *keys);

/* Turns any decoded command into a dead letter of its record (killed_process, database_refused): clears what it says,
 * keeps where it came from, copies key, value and headers. `detail` may be NULL. Of a record that no output topic would
 * take, the beginnings are kept: cut_from_bytes tells programs, and the detail people ("cut ..."; another letter's may begin likewise). */
void command_to_dead_letter(struct command *command, const struct message *message, enum event_reason reason,
                            const char *detail);

void command_release(struct command *command); /* NULL and all-zero allowed; wipes tokens; leaves all-zero */

/* Bytes of heap that the command holds, for bounds on queues. */
size_t command_size(const struct command *command);

#endif

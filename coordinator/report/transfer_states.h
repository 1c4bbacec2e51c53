/* A transfer's states, and an operator's verdicts, from findings/transfers.toml. Each list ends with an empty entry. */
#ifndef LEASE_REPORT_TRANSFER_STATES_H
#define LEASE_REPORT_TRANSFER_STATES_H

#include <stdbool.h>

struct transfer_state {
    const char *name;
    const char *heading;                         /* NULL for one that only the record has */
    enum { BANK_NO, BANK_MAYBE, BANK_YES } bank; /* whether the bank has paid */
    const char *meaning;
};

struct transfer_verdict {
    const char *name, *option;
    const char *from; /* the record's states that it takes, separated by commas */
    const char *to;
};

extern const struct transfer_state transfer_states[];
extern const struct transfer_verdict transfer_verdicts[];

/* The empty entry if there is none. */
const struct transfer_state *transfer_state_find(const char *name);
bool transfer_verdict_takes(const struct transfer_verdict *verdict, const char *state);

#endif

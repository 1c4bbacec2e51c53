/* How an installed guard or fenced table compares with the one that a command's arguments describe. */
#ifndef LEASE_CLI_GUARD_STATE_H
#define LEASE_CLI_GUARD_STATE_H

enum guard_state {
    GUARD_ABSENT,
    GUARD_IN_PLACE,
    GUARD_OUTDATED, /* the command would upgrade, repair or widen it */
    GUARD_WIDER,    /* the command would stop guarding something */
};

#endif

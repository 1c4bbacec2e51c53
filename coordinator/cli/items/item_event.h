/* What a step of reading the input of leasectl request can give. */
#ifndef LEASE_CLI_ITEM_EVENT_H
#define LEASE_CLI_ITEM_EVENT_H

enum item_event {
    ITEM_READ,
    ITEM_SKIPPED, /* the line has no item */
    ITEM_INVALID, /* the error describes the line; reading can continue */
    ITEM_IDLE,    /* no input for a moment; the next call blocks */
    ITEM_END,
    ITEM_ERROR,
};

#endif

/* Two coordinators with different token keys would call each other's holders stale. So each that is at work shows marks of its keys, advisory locks on one of its
 * sessions, and none begins beside another unless both accept the key that the other derives with, as their own or as the previous one. A mark has 31 bits of what
 * only the key gives. */
#ifndef LEASE_KEY_MARK_H
#define LEASE_KEY_MARK_H

#include "common/db.h"
#include "common/token.h"

/* RETRY token_key_differs: such a one is at work. It may be about to end, or its session about to be noticed as dead. */
bool key_mark_check(struct db *db, const struct token_keys *keys, struct error *error) MUST_USE;
/* Shows the marks for as long as this session lives. */
bool key_mark_show(struct db *db, const struct token_keys *keys, struct error *error) MUST_USE;

#endif

/* The topics of one deployment, built-in and user-defined, for 'leasectl topics' and 'leasectl doctor'. */
#ifndef LEASE_CLI_TOPIC_LIST_H
#define LEASE_CLI_TOPIC_LIST_H

#include "coordinator/cli/setup/topic_seen.h"
#include "coordinator/startup/needs.h"

/* The database's kinds, and one that is named on the command line. */
enum { TOPIC_LIST_KINDS = NEEDS_KINDS_MAX + 1, TOPIC_LIST_MAX = TOPIC_COUNT + TOPIC_LIST_KINDS };

struct topic_list {
    const char *prefix; /* borrowed */
    struct topic_seen seen[TOPIC_LIST_MAX];
    size_t count;
    struct topic of_kinds[TOPIC_LIST_KINDS]; /* owns their names */
    size_t kind_count;
};

void topic_list_init(struct topic_list *list, const char *prefix);
void topic_list_release(struct topic_list *list);

void topic_list_add_built_in(struct topic_list *list);
/* Both skip built-in kinds and those that are listed already. */
void topic_list_add_kind(struct topic_list *list, const char *kind);
bool topic_list_add_kinds_of(struct topic_list *list, struct db *db, struct error *error);

/* topic_look for each. */
bool topic_list_look(struct topic_list *list, struct kafka_admin *admin, struct error *error) MUST_USE;

#endif

/* The parts of a shell script that calls kafka-acls.sh. A party is a key of the set-up file's section [kafka]. */
#ifndef LEASE_CLI_ACL_SCRIPT_H
#define LEASE_CLI_ACL_SCRIPT_H

#include "coordinator/cli/setup/setup_file.h"
#include "coordinator/cli/setup/topic_list.h"

void acl_script_append_head(const char *title, struct buf *script);
/* `kafka` may be NULL. */
void acl_script_append_principal(const struct setup_section *kafka, const char *party, struct buf *script);
/* `operations` ends with NULL. */
void acl_script_append_grant(const char *party, const char *const *operations, const struct buf *resources,
                             struct buf *script);

/* The whole script for Leasehold itself. `group` is that of the coordinators, without the prefix. */
void acl_script_append_own(const struct topic_list *topics, const char *group, struct buf *script);

#endif

/* Tells the database what only this coordinator knows, so that `leasectl stuck` and the console show it. */
#ifndef LEASE_FAULTS_H
#define LEASE_FAULTS_H

#include "common/db.h"

struct fault {
    const char *problem; /* a code of lease.note_fault */
    const char *subject, *detail;
    int64_t keep_ms; /* it counts as over unless it is reported again within this time */
};

bool fault_report(struct db *db, const char *instance, const struct fault *fault, struct error *error) MUST_USE;

#endif

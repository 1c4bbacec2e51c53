/* Calls a batch handler with the items of one grant, and turns the entries that failed into the lease's verdict. */
#ifndef LEASE_WORKER_BATCH_H
#define LEASE_WORKER_BATCH_H

#include "worker/lease_worker.h"

/* In a work thread, without the worker's lock. */
void batch_run(lease_batch_fn *handler, void *context, struct lease_item *item);

/* The same for a plain handler, which gets the items of a bundle one after another. */
void batch_run_each(struct lease_item *item);

#endif

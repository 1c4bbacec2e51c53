package leasehold.internal.job.store;

import leasehold.Run;
import leasehold.internal.job.spec.JobSpec;

/** The period whose record an attempt has taken over. */
public record HeldPeriod(Run run, JobStore store, JobSpec spec, PeriodRecord record) {}

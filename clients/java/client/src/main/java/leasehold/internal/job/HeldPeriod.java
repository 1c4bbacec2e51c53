package leasehold.internal.job;

import leasehold.Run;

/** The period whose record an attempt has taken over. */
record HeldPeriod(Run run, History history, Declared declared, PeriodRecord record) {}

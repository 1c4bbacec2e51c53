package leasehold.spring;

import leasehold.JobPeriod;

/** The period of the {@link LeasedJob} method that this thread is in. */
public final class CurrentJob {
    static final ThreadLocal<JobPeriod> PERIOD = new ThreadLocal<>();

    private CurrentJob() {}

    public static JobPeriod get() {
        JobPeriod period = PERIOD.get();
        if (period == null) {
            throw new IllegalStateException("this thread is not in a @LeasedJob method called from another bean");
        }
        return period;
    }
}

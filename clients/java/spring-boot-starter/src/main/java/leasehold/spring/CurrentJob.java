package leasehold.spring;

import leasehold.JobPeriod;
import org.jspecify.annotations.NullMarked;

/** The period of the {@link LeasedJob} method that this thread is in. */
@NullMarked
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

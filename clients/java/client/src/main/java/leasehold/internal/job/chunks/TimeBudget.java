package leasehold.internal.job.chunks;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import leasehold.internal.link.Link;

/** Limits the time that a measurement may take: a fixed allowance, or a share of the time that has passed. */
final class TimeBudget {
    private final long allowanceMs;
    private final long percent;
    private final long began = Link.now();
    private final AtomicLong spentNanos = new AtomicLong();

    TimeBudget(long allowanceMs, long percent) {
        this.allowanceMs = allowanceMs;
        this.percent = percent;
    }

    boolean hasTimeLeft() {
        long shareMs = (Link.now() - began) * percent / 100;
        return TimeUnit.NANOSECONDS.toMillis(spentNanos.get()) < Math.max(allowanceMs, shareMs);
    }

    /** Charges the time since that reading of {@link System#nanoTime}. */
    void chargeSince(long startNanos) {
        spentNanos.addAndGet(System.nanoTime() - startNanos);
    }
}

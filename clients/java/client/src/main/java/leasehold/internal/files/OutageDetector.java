package leasehold.internal.files;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/** Tells a store's outage from files that fail by themselves. The rules are in tests/clients/rules/outages.txt. */
public final class OutageDetector {
    /** This many failed files in a row suggest an outage. */
    public static final int FAILURES_IN_A_ROW = 8;
    private static final long LONGEST_MS = 3_600_000;
    private static final long DELAY_MIN_MS = 1000;
    private static final long DELAY_MAX_MS = 30_000;

    private final Map<String, Long> putOffAt = new HashMap<>();
    private volatile long workedAt = Long.MIN_VALUE;
    private long downSince = Long.MIN_VALUE;

    public void noteSuccess(long now) {
        workedAt = now;
    }

    /** Returns how long the bundle should wait, or null if its files should fail one by one. */
    public synchronized Duration delayFor(String bundle, long now) {
        boolean isNewOutage = downSince <= workedAt;
        if (isNewOutage) {
            downSince = now;
            putOffAt.values().removeIf(time -> now - time >= LONGEST_MS);
        }
        boolean hasWorkedSinceLastWait = Objects.requireNonNullElse(putOffAt.remove(bundle), now) < workedAt;
        long downMs = now - downSince;
        if (hasWorkedSinceLastWait || downMs >= LONGEST_MS) {
            return null;
        }
        putOffAt.put(bundle, now);
        return Duration.ofMillis(Math.min(Math.max(downMs / 4, DELAY_MIN_MS), DELAY_MAX_MS));
    }
}

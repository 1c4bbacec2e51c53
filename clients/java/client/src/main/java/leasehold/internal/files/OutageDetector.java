package leasehold.internal.files;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/** Tells a store's outage from files that fail by themselves. The rules are in tests/clients/rules/outages.txt. */
public final class OutageDetector {
    /** So many in a row suggest an outage. */
    public static final int FAILURES = 8;
    private static final long LONGEST_MS = 3_600_000;
    private static final long DELAY_MIN_MS = 1000;
    private static final long DELAY_MAX_MS = 30_000;

    private final Map<String, Long> putOffAt = new HashMap<>();
    private volatile long workedAt = Long.MIN_VALUE;
    private long since = Long.MIN_VALUE;

    public void noteSuccess(long now) {
        workedAt = now;
    }

    /** Null if its files are to fail one by one, because the store has worked since the bundle last waited. */
    public synchronized Duration delayFor(String bundle, long now) {
        if (since <= workedAt) {
            since = now;
            putOffAt.values().removeIf(at -> now - at >= LONGEST_MS);
        }
        if (Objects.requireNonNullElse(putOffAt.remove(bundle), now) < workedAt || now - since >= LONGEST_MS) {
            return null;
        }
        putOffAt.put(bundle, now);
        return Duration.ofMillis(Math.min(Math.max((now - since) / 4, DELAY_MIN_MS), DELAY_MAX_MS));
    }
}

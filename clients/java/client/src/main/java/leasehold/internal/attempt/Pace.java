package leasehold.internal.attempt;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/** The share of an attempt's time that goes to comparing its basis before commits. Thread-safe. */
public final class Pace {
    private static final long LEAST_MS = 1000; // a sparing attempt compares for this long, or a tenth of its time
    private static final long WARN_MS = 3000;
    private static final int RESERVED_DIGESTS = 3; // the first one, that of the next commit, and the completion's

    public volatile boolean isSparing;
    /** Whether it is a job's, and the job can start over after any change that its completion finds. */
    public volatile boolean isRedoable;
    public volatile long firstDigestMs;
    /** Whether a commit was not compared, so that it may have followed a change. */
    public volatile boolean hasDeferred;
    private final long since = Link.now();
    private final AtomicLong comparedMs = new AtomicLong();
    private final AtomicBoolean hasWarned = new AtomicBoolean();

    /** Whether the next commit should leave the comparison to a later one. */
    public boolean isSpent() {
        return isSparing && exceedsBudget(isRedoable, Link.now() - since, firstDigestMs, comparedMs.get());
    }

    /** The rules are those of tests/clients/rules/paces.txt. */
    public static boolean exceedsBudget(boolean isRedoable, long ageMs, long firstDigestMs, long comparedMs) {
        long reservedMs = isRedoable ? RESERVED_DIGESTS * firstDigestMs : 0;
        return comparedMs + reservedMs > Math.max(LEAST_MS, ageMs / 10);
    }

    /** A commit's comparison took this long. */
    void note(Attempt attempt, long ms) {
        boolean isMost = comparedMs.addAndGet(ms) > Math.max(WARN_MS, (Link.now() - since) / 2);
        if (isMost && !isSparing && attempt.checks.haveWatches() && !hasWarned.getAndSet(true)) {
            Link.LOG.warn(Messages.WATCHES_SLOW.of(attempt, "a settlement job, or compareSparingly"));
        }
    }
}

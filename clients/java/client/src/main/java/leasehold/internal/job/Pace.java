package leasehold.internal.job;

import java.sql.Connection;
import java.util.Collection;
import java.util.concurrent.atomic.AtomicLong;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.link.Link;

/** Follows the commits of a job's attempt, and keeps the comparisons of its basis to a tenth of the time. */
final class Pace implements Attempt.Pacing {
    private static final long COMPARING_MS = 1000; // and a tenth of the attempt's time

    /** Whether a commit was not compared, so that it may follow a change. */
    volatile boolean hasDeferred;
    private final boolean neverCompares;
    private final Runnable onWriteOutside;
    private final long since = Link.now();
    private final AtomicLong comparedMs = new AtomicLong();

    /** The action is called before the user's code commits a write outside every chunk. */
    Pace(boolean neverCompares, Runnable onWriteOutside) {
        this.onWriteOutside = onWriteOutside;
        this.neverCompares = neverCompares;
    }

    @Override
    public boolean defers(Collection<Connection> used) {
        Chunks.Scope scope = Chunks.scope();
        boolean isOwn = scope != null && scope.isClosing;
        if (!isOwn && (used.isEmpty() || used.stream().anyMatch(Interceptor::mayHaveWritten))) {
            if (scope != null) {
                scope.hasOtherCommits = true;
            } else {
                onWriteOutside.run();
            }
        }
        boolean isCostly = comparedMs.get() > COMPARING_MS + (Link.now() - since) / 10;
        boolean defers = neverCompares || isCostly && !(isOwn && scope.mustCompare);
        if (defers) {
            hasDeferred = true;
        }
        return defers;
    }

    @Override
    public void compared(long ms) {
        comparedMs.addAndGet(ms);
    }
}

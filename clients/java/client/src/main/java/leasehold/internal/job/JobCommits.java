package leasehold.internal.job;

import java.sql.Connection;
import java.util.Collection;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.jdbc.Interceptor;

/** Follows the commits of a job's attempt. The action is called before one writes outside every chunk. */
record JobCommits(boolean canCompare, Runnable onWriteOutside) implements Attempt.Pacing {
    @Override
    public boolean defers(Collection<Connection> used, boolean isSpent) {
        Chunks.Scope scope = Chunks.scope();
        boolean isOwn = scope != null && scope.isClosing;
        if (!isOwn && (used.isEmpty() || used.stream().anyMatch(Interceptor::mayHaveWritten))) {
            if (scope != null) {
                scope.otherCommits++;
            } else {
                onWriteOutside.run();
            }
        }
        return !canCompare || isSpent && !(isOwn && scope.mustCompare);
    }
}

package leasehold.internal.job.chunks;

import java.sql.Connection;
import java.util.Collection;
import java.util.function.Supplier;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.TimeParameter;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.job.store.TransactionScope;

/**
 * Hears each commit under a job's lease. It tells the job's own commits from the application's, and says which of them
 * compare the basis. It ignores single statements, which a subclass in the holder's process follows.
 */
public class CommitListener implements Attempt.Pacing {
    private final boolean canCompare;

    /** A part in another process cannot compare, because it does not have the watched queries. */
    protected CommitListener(boolean canCompare) {
        this.canCompare = canCompare;
    }

    @Override
    public boolean defers(Collection<Connection> used, boolean isSpent) {
        noteCommit(used);
        if (!canCompare) {
            return true;
        }
        return isSpent && !mustCompare();
    }

    @Override
    public boolean mustCompare() {
        TransactionScope scope = TransactionScope.current();
        return scope != null && scope.isCommitting && scope.mustCompare;
    }

    private void noteCommit(Collection<Connection> used) {
        TransactionScope scope = TransactionScope.current();
        if (scope != null && scope.isCommitting) {
            return; // The commit is the job's own.
        }
        boolean mayHaveWritten = used.isEmpty() || used.stream().anyMatch(Interceptor::mayHaveWritten);
        if (!mayHaveWritten) {
            return;
        }
        if (scope != null) {
            scope.otherCommits++;
        } else {
            beforeCommitOutside(used);
        }
    }

    /** A write is about to commit on these connections, while the thread is in none of the job's transactions. */
    protected void beforeCommitOutside(Collection<Connection> used) {}

    @Override
    public void noteTime(TimeParameter time) {}

    @Override
    public void beforeRead(Connection connection, String sql) {}

    @Override
    public void beforeWrite(Connection connection, Supplier<String> updated) {}

    @Override
    public void beforeDelete() {}
}

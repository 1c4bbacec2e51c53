package leasehold.internal.job.store;

import java.sql.Connection;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.Lease;
import leasehold.internal.job.calendar.PeriodSpan;

/**
 * What happens on a thread while it is in one of a job's leased transactions: a chunk, a start-over or a completion.
 */
public final class TransactionScope {
    private static final ThreadLocal<TransactionScope> CURRENT = new ThreadLocal<>();

    public interface Work<T> {
        T in(Transactions.Open transaction, TransactionScope scope) throws Exception;
    }

    public Connection connection;
    /** Only a chunk sets this to its period. It is null in the job's other transactions. */
    public PeriodSpan span;
    /** This counts the writes that the application's code has committed in other transactions meanwhile. */
    public int otherCommits;
    /** This is set once the work has returned, when the next commit is the job's own. */
    public boolean isCommitting;
    /** The work sets this if its commit must compare the basis, however long that takes. */
    public boolean mustCompare;
    boolean hasLentConnection;

    private TransactionScope() {}

    /** Runs the work in a transaction that the lease checks, and returns its result after the commit. */
    public static <T> T run(JobStore store, Lease lease, Work<T> work) {
        if (CURRENT.get() != null) {
            throw new IllegalStateException("a chunk is one transaction, so it cannot contain further chunks");
        }
        var scope = new TransactionScope();
        var result = new AtomicReference<T>();
        lease.check();
        CURRENT.set(scope);
        try {
            store.transact(lease, transaction -> {
                scope.connection = transaction.connection();
                result.set(work.in(transaction, scope));
                scope.isCommitting = true;
            });
        } finally {
            CURRENT.remove();
        }
        return result.get();
    }

    /** Returns null outside a job's transactions. */
    public static TransactionScope current() {
        return CURRENT.get();
    }

    /** Gives the application the connection of the transaction that this thread is in. */
    public static Connection lendConnection() {
        TransactionScope scope = CURRENT.get();
        if (scope == null) {
            throw new IllegalStateException("a job has a connection only inside a chunk, a check or its start-over "
                    + "function");
        }
        scope.hasLentConnection = true;
        return scope.connection;
    }

    /** Returns the period of the chunk that this thread is in. */
    public static PeriodSpan currentSpan() {
        TransactionScope scope = CURRENT.get();
        if (scope == null || scope.span == null) {
            throw new IllegalStateException("a part knows the bounds of its period only inside a chunk");
        }
        return scope.span;
    }
}

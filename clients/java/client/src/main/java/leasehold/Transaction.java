package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import javax.sql.DataSource;

/**
 * For framework integrations: one open transaction of a lease's work. The lease does not finish before it has ended.
 * Applications use {@link Lease#transaction} or the Spring Boot starter instead. One thread uses it at a time.
 */
public final class Transaction {
    /** A framework's view of the calling thread. Implementations are found by {@link java.util.ServiceLoader}. */
    public interface Finder {
        /** Joins the thread's open transaction to the lease. Null if there is none, or it lacks a given connection. */
        Transaction join(Lease lease, Connection connection);

        /** Whether the thread has an open transaction, with the connection unless that is null. */
        boolean isOpen(Connection connection);

        /** Called on the thread that has started a run. */
        void forgetCachedRows();
    }

    public enum Outcome {
        COMMITTED,
        /** It committed, and it enclosed the whole work. */
        COMPLETED,
        /** It rolled back on an exception, which the work may handle. */
        THROWN,
        /** It rolled back without an exception. */
        DISCARDED,
        /** It failed, and only a later commit under the same name makes up for that. */
        FAILED,
        /** It rolled back, but it had written nothing, or the framework retries it, skips it or reports the failure. */
        HANDLED;

        boolean isCommit() {
            return this == COMMITTED || this == COMPLETED;
        }
    }

    final String name;
    final boolean isJob;
    final Set<Pass> passes = new HashSet<>();
    final Set<Pass> undone = new HashSet<>();
    boolean mayWriteLate;
    /** The thread that is about to commit it, once it has passed the checks. */
    volatile Thread committer;
    private final Lease lease;
    private final Map<Connection, List<Pass>> connections = new IdentityHashMap<>();
    private boolean hasDuplicate;
    private Borrowed verdict;
    private LeaseException refusal;

    public Transaction(Lease lease, String name) {
        this(lease, name, false);
        lease.ledger.begin(this);
    }

    private Transaction(Lease lease, String name, boolean isJob) {
        this.lease = lease;
        this.name = name;
        this.isJob = isJob;
    }

    /** Stands for work that has transactions of its own, and that the lease must wait for. */
    public static Transaction ofJob(Lease lease, String name) {
        var job = new Transaction(lease, name, true);
        lease.ledger.begin(job);
        return job;
    }

    /** For the checks alone: the lease neither waits for it nor learns its outcome. */
    static Transaction uncounted(Lease lease) {
        return new Transaction(lease, "JDBC", false);
    }

    /** Whether the lease has reported its ending, so that later transactions are not its work. */
    public static boolean isTooLate(Lease lease) {
        return lease.isEnding;
    }

    /** Whether the client is the test kit's, and the thread's transaction is the test's own, which does not count. */
    public static boolean isOfTest(Leasehold client) {
        return client.backend.isInTestTransaction();
    }

    public static boolean isOfTest(Lease lease) {
        return isOfTest(lease.client);
    }

    /** Says that a rollback may not mean that nothing was written, so that the attempt counts for the basis. */
    public void assumeOutput() {
        lease.ledger.assumeOutput();
    }

    /** Says, before they happen, that writes may commit unseen. Throws LeaseLostException if that comes too late. */
    public void announceOutput() {
        lease.announceOutput();
    }

    /** Says that it encloses the whole work, so that the attempt leaves nothing if it rolls back. */
    public void assumeWholeWork() {
        lease.ledger.seesAllWrites = true;
    }

    /** Says that the framework may still write after {@link #beforeCommit}, as JPA does unless it was flushed. */
    public void assumeLateWrites() {
        mayWriteLate = true;
    }

    public boolean hasPassedGate() {
        return !passes.isEmpty();
    }

    /** Whether {@code once} has recorded an effect in it. */
    public boolean hasEffects() {
        return passes.stream().anyMatch(pass -> pass.effect() != null);
    }

    /** Call it before the first statement. It does not throw; {@link #beforeCommit} does in its place. */
    public void afterBegin(Supplier<Collection<Connection>> used) {
        try {
            lease.afterBegin(used);
        } catch (LeaseException error) {
            refusal = error;
        }
    }

    /**
     * Call it last before the commit, with the transaction's connections. If it throws, roll back. For one chunk of
     * many, pinned rows are not read again; the finish does that.
     */
    public void beforeCommit(Collection<Connection> used, boolean isChunk) {
        if (refusal != null) {
            throw refusal;
        }
        try {
            for (Connection connection : used) {
                requireIntact(connection);
            }
            undone.clear();
            for (var gated : connections.entrySet()) {
                if (!lease.client.backend.isInProcess()) {
                    undone.addAll(Pass.missing(gated.getKey(), gated.getValue()));
                }
            }
        } catch (SQLException error) {
            throw new NotCommittedException(lease + ": its transaction cannot commit: " + error.getMessage(), error);
        }
        if (passes.stream().anyMatch(pass -> !undone.contains(pass) && lease.ledger.isGivenUp(pass))) {
            throw lease instanceof Item ? new Rollback(lease.name())
                    : new NotCommittedException(lease + " was given up after once(), so it rolls back", null);
        }
        check(used, isChunk);
        committer = Thread.currentThread();
    }

    void check(Collection<Connection> used, boolean isChunk) {
        lease.checkWrite();
        lease.beforeCommit(this, used, !isChunk);
        lease.checkWrite();
    }

    /** Sends a run's ending if that waited for this transaction, and may then throw after a commit. Idempotent. */
    public void end(Outcome outcome) {
        returnConnection();
        lease.ledger.end(this, outcome);
    }

    void returnConnection() {
        if (verdict != null) {
            verdict.close();
            verdict = null;
        }
    }

    /** A connection whose locks last until this transaction has ended. */
    Connection borrow(DataSource source) throws SQLException {
        verdict = verdict != null ? verdict : new Borrowed(source, false);
        return verdict.connection;
    }

    void record(Connection connection, List<Pass> admitted, boolean hasSeenDuplicate) {
        passes.addAll(admitted);
        connections.computeIfAbsent(connection, key -> new ArrayList<>()).addAll(admitted);
        hasDuplicate |= hasSeenDuplicate;
    }

    /** Whether it found its work already done, so that a rollback loses nothing. */
    boolean isRedundant() {
        return hasDuplicate && !hasEffects();
    }

    /** Runs the work in a transaction of its own. */
    static <E extends Exception> void run(Lease lease, Connection connection, Handler<Connection, E> work)
            throws E, SQLException {
        if (lease.ledger.find(connection) != null) {
            throw new IllegalStateException("the connection is already in a managed transaction, which " + lease
                    + " checks before its commit; use it directly");
        }
        lease.checkWrite();
        boolean wasAutoCommit = connection.getAutoCommit();
        connection.setAutoCommit(false);
        var transaction = new Transaction(lease, "JDBC");
        lease.ledger.own.put(connection, transaction);
        try {
            lease.afterBegin(() -> List.of(connection));
            work.handle(connection);
            transaction.beforeCommit(List.of(connection), false);
            connection.commit();
        } catch (Throwable error) {
            try {
                connection.rollback();
                connection.setAutoCommit(wasAutoCommit);
            } catch (SQLException second) {
                error.addSuppressed(second);
                transaction.assumeOutput(); // the connection may have broken during the commit
            }
            transaction.end(Outcome.THROWN);
            throw error;
        } finally {
            lease.ledger.own.remove(connection);
        }
        try {
            connection.setAutoCommit(wasAutoCommit);
        } finally {
            transaction.end(Outcome.COMMITTED);
        }
    }

    /** After a failed statement, PostgreSQL turns a commit into a rollback, and its driver reports success. */
    private static void requireIntact(Connection connection) throws SQLException {
        if (Dialect.of(connection) == Dialect.POSTGRESQL) {
            try (var probe = connection.createStatement()) {
                probe.execute("SELECT 1");
            }
        }
    }
}

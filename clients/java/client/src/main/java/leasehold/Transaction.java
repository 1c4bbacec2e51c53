package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Checks;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.attempt.Moment;
import leasehold.internal.attempt.Rollback;
import leasehold.internal.basis.Basis;
import leasehold.internal.jdbc.Database;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Gate;
import leasehold.internal.link.Link;
import leasehold.internal.link.Pass;
import leasehold.internal.link.Wire;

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
        HANDLED
    }

    private final Lease lease;
    private final Attempt attempt;
    private final Ledger.Entry entry;
    private final Map<Connection, List<Pass>> gated = new IdentityHashMap<>();
    private boolean mayWriteLate;
    private Checks.Verdict verdict = Checks.Verdict.NONE;
    private LeaseException refusal;

    public Transaction(Lease lease, String name) {
        this(lease, name, false);
    }

    private Transaction(Lease lease, String name, boolean isJob) {
        this.lease = lease;
        attempt = lease.attempt;
        entry = attempt.ledger.begin(name, isJob);
    }

    /** Stands for work that has transactions of its own, and that the lease must wait for. */
    public static Transaction ofJob(Lease lease, String name) {
        return new Transaction(lease, name, true);
    }

    /** Like {@link Lease#permit}, for a process that may never write. The attempt does not count as having output. */
    public static Permit permitOf(Lease lease) {
        return lease.credentials();
    }

    /** Stands for another process's lease, so that work in this one is verified in the database's guard. */
    public static Lease leaseOf(Leasehold client, Permit permit) {
        JsonNode grant = Wire.object().put("kind", permit.kind()).put("lease", permit.name())
                .put("fence", permit.fence()).put("claim_id", permit.claimId().toString())
                .put("generation", permit.generation());
        long never = Long.MAX_VALUE / 2; // only the database knows when it expires
        var attempt = new Attempt(grant, never, new Attempt.Terms(1000, never, lost -> { }));
        attempt.checks = new Basis(attempt, client.database == null ? null : new Database(client.database));
        return new Lease(client, attempt) { };
    }

    /** Whether the lease has reported its ending, so that later transactions are not its work. */
    public static boolean isTooLate(Lease lease) {
        return lease.attempt.hasReached(Attempt.Phase.REPORTING);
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
        attempt.ledger.note(Ledger.Fact.OUTPUT);
    }

    /** Says, before they happen, that writes may commit unseen. Throws LeaseLostException if that comes too late. */
    public void announceOutput() {
        attempt.announceUnseen();
    }

    /** Says that it encloses the whole work, so that the attempt leaves nothing if it rolls back. */
    public void assumeWholeWork() {
        attempt.ledger.note(Ledger.Fact.ALL_SEEN);
    }

    /** Says that the framework may still write after {@link #beforeCommit}, as JPA does unless it was flushed. */
    public void assumeLateWrites() {
        mayWriteLate = true;
    }

    public boolean hasPassedGate() {
        return !entry.passes.isEmpty();
    }

    /** Whether {@code once} has recorded an effect in it. */
    public boolean hasEffects() {
        return entry.hasEffects();
    }

    /** Call it before the first statement. It does not throw; {@link #beforeCommit} does in its place. */
    public void afterBegin(Supplier<Collection<Connection>> used) {
        try {
            attempt.afterBegin(used);
        } catch (LeaseException error) {
            refusal = error;
        }
    }

    /**
     * Call it last before the commit, with the transaction's connections. If it throws, roll back. {@code isChunk}
     * has no effect.
     */
    public void beforeCommit(Collection<Connection> connections, boolean isChunk) {
        if (refusal != null) {
            throw refusal;
        }
        List<Connection> used = connections.stream().filter(one -> !Dialect.isUnopened(one)).toList();
        Set<Moment.Fact> facts;
        try {
            facts = factsOf(used, connections.isEmpty() || mayWriteLate);
            entry.undone.clear();
            for (var passes : gated.entrySet()) {
                entry.undone.addAll(Gate.missing(passes.getKey(), passes.getValue(), attempt.claimId()));
            }
        } catch (SQLException error) {
            throw new NotCommittedException(lease + ": its transaction cannot commit: " + error.getMessage(), error);
        }
        if (entry.passes.stream().anyMatch(pass -> !entry.undone.contains(pass) && attempt.ledger.isGivenUp(pass))) {
            throw lease instanceof Item ? new Rollback(lease.name())
                    : new NotCommittedException(lease + " was given up after once(), so it rolls back", null);
        }
        verdict.close();
        verdict = attempt.beforeCommit(Moment.TRANSACTION, used, facts);
        if (facts.contains(Moment.Fact.WROTE) && attempt.ledger.has(Ledger.Fact.REFUSAL)) {
            throw new NotCommittedException(lease + " cannot commit: one of its writes was refused", null);
        }
        entry.committer = Thread.currentThread();
    }

    /** Sends a run's ending if that waited for this transaction, and may then throw after a commit. Idempotent. */
    public void end(Outcome outcome) {
        verdict.close();
        verdict = Checks.Verdict.NONE;
        boolean isCommit = outcome == Outcome.COMMITTED || outcome == Outcome.COMPLETED;
        if (isCommit) {
            lease.client.backend.committed(entry.passes);
        }
        try {
            Optional.ofNullable(attempt.ledger.end(entry, outcome)).ifPresent(Runnable::run);
        } catch (LeaseException error) {
            if (isCommit) {
                throw error;
            }
            Link.LOG.warn("{}", error.getMessage()); // it must not replace the cause of the rollback
        }
    }

    void record(Connection connection, List<Pass> admitted, boolean hasDuplicate) {
        entry.passes.addAll(admitted);
        entry.hasDuplicate |= hasDuplicate;
        if (!lease.client.backend.isInProcess()) {
            gated.computeIfAbsent(connection, key -> new ArrayList<>()).addAll(admitted);
        }
    }

    /** Runs the work, and commits or rolls back. */
    <E extends Exception> void run(Connection connection, boolean wasAutoCommit, Handler<Connection, E> work)
            throws E, SQLException {
        try {
            attempt.afterBegin(() -> List.of(connection));
            attempt.beforeWrite.handle(connection);
            work.handle(connection);
            beforeCommit(List.of(connection), false);
            connection.commit();
        } catch (Throwable error) {
            attempt.noteError(error);
            boolean isEmpty = entry.committer == null && !hasPassedGate() && Dialect.hasOnlyRead(connection);
            // Only the server's own refusal of a commit, for a constraint or a conflict, proves that it rolled back.
            if (entry.committer != null && !(error instanceof SQLException sql
                    && String.valueOf(sql.getSQLState()).matches("(23|40(?!003)|LE).*"))) {
                assumeOutput();
            }
            try {
                connection.rollback();
                connection.setAutoCommit(wasAutoCommit);
            } catch (SQLException second) {
                error.addSuppressed(second);
                assumeOutput();
            }
            end(isEmpty ? Outcome.HANDLED : Outcome.THROWN);
            throw error;
        }
        try {
            connection.setAutoCommit(wasAutoCommit);
        } finally {
            end(Outcome.COMMITTED);
        }
    }

    /** Only PostgreSQL's driver is known to enforce a transaction's being read-only. */
    private static Set<Moment.Fact> factsOf(List<Connection> used, boolean mayWriteUnseen) throws SQLException {
        boolean wrote = mayWriteUnseen;
        boolean isReadOnly = true;
        for (Connection connection : used) {
            wrote |= Dialect.mayHaveWritten(connection);
            isReadOnly &= Dialect.of(connection) == Dialect.POSTGRESQL && connection.isReadOnly();
        }
        return wrote ? Set.of(Moment.Fact.WROTE) : isReadOnly ? Set.of(Moment.Fact.READ_ONLY) : Set.of();
    }
}

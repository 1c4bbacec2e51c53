package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.ServiceLoader;
import java.util.Set;
import leasehold.Transaction.Outcome;

/** What became of a lease's transactions, which decides whether it may finish. Thread-safe. */
final class Ledger {
    private static final List<Transaction.Finder> FINDERS = ServiceLoader
            .load(Transaction.Finder.class, Ledger.class.getClassLoader()).stream()
            .map(ServiceLoader.Provider::get).toList();

    /** The open transactions of {@link Lease#transaction}. */
    final Map<Connection, Transaction> own = Collections.synchronizedMap(new IdentityHashMap<>(2));
    /** Whether the work writes only in transactions that are noted here. */
    volatile boolean seesAllWrites;
    private final Lease lease;
    private final Unmanaged unmanaged;
    private final Set<Transaction> open = new HashSet<>();
    private final Set<Pass> owed = new LinkedHashSet<>();
    private final Set<String> discarded = new LinkedHashSet<>();
    private final Set<String> failed = new LinkedHashSet<>();
    private final Set<String> givenUp = new HashSet<>();
    private boolean isAllGivenUp;
    private boolean hasCommit;
    private boolean hasRollback;
    private volatile boolean hasOutput;
    private volatile boolean hasRefusal;
    private boolean hasThrown;
    private boolean isComplete;
    private Runnable ending;

    Ledger(Lease lease) {
        this.lease = lease;
        unmanaged = new Unmanaged(lease);
    }

    /** The managed transaction of the connection or, for null, of the thread. Null if there is none. */
    Transaction find(Connection connection) {
        Transaction known = own.get(connection);
        return known != null ? known : FINDERS.stream().map(finder -> finder.join(lease, connection))
                .filter(Objects::nonNull).findFirst().orElse(null);
    }

    /** Whether this thread is in a framework's transaction that has the connection, or in any for null. */
    static boolean isManaged(Connection connection) {
        return FINDERS.stream().anyMatch(finder -> finder.isOpen(connection));
    }

    static void noteGrant() {
        FINDERS.forEach(Transaction.Finder::forgetCachedRows);
    }

    void record(Connection connection, String xid, List<Pass> admitted, boolean hasDuplicate) throws SQLException {
        Transaction transaction = find(connection);
        if (transaction != null) {
            transaction.record(connection, admitted, hasDuplicate);
            return;
        }
        hasOutput = true;
        if (lease.client.backend.isInProcess()) {
            lease.client.backend.committed(Set.copyOf(admitted));
        } else {
            unmanaged.record(connection, xid, admitted);
        }
    }

    synchronized void begin(Transaction transaction) {
        open.add(transaction);
    }

    void end(Transaction transaction, Outcome outcome) {
        if (outcome.isCommit()) {
            lease.client.backend.committed(transaction.passes);
        }
        Runnable due = note(transaction, outcome);
        try {
            if (due != null) {
                due.run();
            }
        } catch (LeaseException error) {
            if (outcome.isCommit()) {
                throw error;
            }
            Link.LOG.warn("{}", error.getMessage()); // it must not replace the cause of the rollback
        }
    }

    private synchronized Runnable note(Transaction transaction, Outcome outcome) {
        if (!open.remove(transaction)) {
            return null;
        }
        hasRollback |= !outcome.isCommit();
        if (outcome.isCommit()) {
            hasCommit = true;
            isComplete |= outcome == Outcome.COMPLETED;
            failed.remove(transaction.name);
            owed.removeAll(transaction.passes);
            owed.addAll(transaction.undone);
        } else if (!transaction.isRedundant() && (outcome != Outcome.HANDLED || ending != null && open.isEmpty())) {
            owed.addAll(transaction.passes);
            if (outcome == Outcome.THROWN && ending == null) {
                hasThrown = true;
            } else if (outcome == Outcome.FAILED) {
                failed.add(transaction.name);
            } else if (!transaction.hasEffects()) { // otherwise a retry can commit the same effects
                discarded.add(transaction.name);
            }
        }
        Runnable due = open.isEmpty() ? ending : null;
        ending = open.isEmpty() ? null : ending;
        return due;
    }

    /** Whether this thread's next commit is that of a managed transaction, which has been checked. */
    synchronized boolean isCommitting() {
        return open.stream().anyMatch(transaction -> transaction.committer == Thread.currentThread());
    }

    /** Leaves the action to the end of the last open transaction. False if none is open. */
    synchronized boolean defer(Runnable action) {
        ending = open.isEmpty() ? null : action;
        return ending != null;
    }

    /** Whether one transaction enclosed the whole work, and committed. */
    synchronized boolean isComplete() {
        return isComplete;
    }

    /** Whether the checks before a commit come after all of the work. */
    synchronized boolean endsWithCommit() {
        return isComplete || !open.isEmpty() && open.stream().noneMatch(transaction -> transaction.isJob);
    }

    void assumeOutput() {
        hasOutput = true;
    }

    void noteRefusal() {
        hasRefusal = true;
    }

    /** Whether the work wrote only in transactions, and all of them were seen to roll back. */
    synchronized boolean hasLeftNothing() {
        return seesAllWrites && hasRollback && !hasCommit && !hasOutput && open.isEmpty();
    }

    /** An explicit finish says that the work has handled the exceptions so far. */
    synchronized void acceptExceptions() {
        hasThrown = false;
    }

    /** From now on no effect on the resource, or on any for null, may commit, and none is required. */
    synchronized void giveUp(String resource) {
        isAllGivenUp |= resource == null;
        givenUp.add(resource);
    }

    /** Whether an open transaction has made the pass. */
    synchronized boolean isPending(Pass pass) {
        return open.stream().anyMatch(transaction -> transaction.passes.contains(pass));
    }

    synchronized boolean isGivenUp(Pass pass) {
        return pass.effect() != null && (isAllGivenUp || givenUp.contains(pass.resource()));
    }

    /** Keeps a failed attempt's effect keys from being committed later by the application itself. */
    void rollBackUnmanaged() {
        unmanaged.rollBack();
    }

    /** Why the work cannot count as committed, or null. */
    String objection() {
        Map<Pass, Boolean> outcomes = unmanaged.outcomes();
        synchronized (this) {
            outcomes.forEach((pass, isCommitted) -> {
                if (!isCommitted) {
                    owed.add(pass);
                } else {
                    owed.remove(pass);
                }
            });
            if (!open.isEmpty()) {
                return "its transaction is still open (" + open.iterator().next().name + ")";
            }
            for (Pass pass : owed) {
                if (!givenUp.contains(pass.resource())) {
                    return pass + " did not commit";
                }
            }
            if (hasRefusal && !isComplete) {
                return "one of its writes was refused, because the lease was lost or its rows had changed";
            }
            if (isComplete || !givenUp.isEmpty()) {
                return null;
            }
            if (!failed.isEmpty()) {
                return failed.iterator().next() + " did not complete";
            }
            if (!discarded.isEmpty()) {
                return "its transaction rolled back (" + discarded.iterator().next() + ")";
            }
            return hasThrown && !hasCommit ? "none of its transactions committed" : null;
        }
    }
}

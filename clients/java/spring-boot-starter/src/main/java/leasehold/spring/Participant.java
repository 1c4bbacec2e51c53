package leasehold.spring;

import java.sql.Connection;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.Transaction;
import leasehold.Transaction.Outcome;
import leasehold.internal.jdbc.Dialect;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.support.AbstractTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** One lease in one of Spring's transactions. */
final class Participant implements TransactionSynchronization {
    final Lease lease;
    final Transaction transaction;
    /** Null if the transaction began before the lease's work, or in a manager that is not a bean. */
    final TransactionExecution execution;
    /** Whether it is the transaction of the annotated method. */
    final boolean isMethodsOwn;
    boolean hasThrown;
    private boolean isCommitting;
    private boolean isEmpty;
    private boolean isVerified;

    private Participant(Lease lease, TransactionExecution execution) {
        String name = TransactionSynchronizationManager.getCurrentTransactionName();
        this.lease = lease;
        this.execution = execution;
        transaction = new Transaction(lease, Objects.requireNonNullElse(name, "TransactionTemplate"));
        isMethodsOwn = execution != null && AnnotatedCall.isOf(lease, name);
    }

    static Participant register(Lease lease, TransactionExecution execution) {
        var participant = new Participant(lease, execution);
        TransactionSynchronizationManager.registerSynchronization(participant);
        if (participant.isMethodsOwn && AnnotatedCall.isUndeclaredRun()) {
            participant.transaction.assumeWholeWork();
            TransactionSynchronizationManager.registerSynchronization(new Escapes(participant.transaction));
        }
        return participant;
    }

    /** Those of this thread's innermost transaction. */
    static Stream<Participant> current() {
        return !TransactionSynchronizationManager.isSynchronizationActive() ? Stream.empty()
                : TransactionSynchronizationManager.getSynchronizations().stream()
                        .filter(Participant.class::isInstance).map(Participant.class::cast);
    }

    /** Makes the checks of its commit now, instead of then. */
    void verifyEarly() {
        verify();
        isVerified = true;
    }

    void verify() {
        if (isVerified) {
            return;
        }
        if (execution instanceof AbstractTransactionStatus status) {
            if (status.isRollbackOnly()) {
                return; // JPA's commit reports that itself
            }
            StepOutput.flush(status); // JPA would write after the check, and may wait for locks
        } else {
            transaction.assumeLateWrites();
        }
        try {
            transaction.beforeCommit(SpringTransactions.connections(), false);
        } catch (LeaseException refusal) {
            if (SpringTransactions.HAS_BATCH) {
                Execution.stopStep(refusal);
            }
            throw refusal;
        }
    }

    @Override
    public void beforeCommit(boolean isReadOnly) {
        isCommitting = true;
        if (execution == null) {
            verify();
        }
    }

    /** Only afterCommit can throw to the caller. It is registered last, so that it cuts off no other callback. */
    @Override
    public void beforeCompletion() {
        isEmpty = !isCommitting && !transaction.hasPassedGate() && !isSilent() && hasWrittenNothing();
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCommit() {
                transaction.end(outcome(STATUS_COMMITTED));
            }
        });
    }

    @Override
    public void afterCompletion(int status) {
        transaction.end(outcome(status));
    }

    private Outcome outcome(int status) {
        if (status == STATUS_COMMITTED) {
            return isMethodsOwn && !hasThrown ? Outcome.COMPLETED : Outcome.COMMITTED;
        }
        if (status == STATUS_UNKNOWN) {
            transaction.assumeOutput();
        }
        if (isEmpty || isChunk()) {
            return Outcome.HANDLED;
        }
        return isSilent() ? Outcome.DISCARDED : Outcome.THROWN;
    }

    private boolean isChunk() {
        return SpringTransactions.HAS_BATCH && Jobs.leasesOfStep().contains(lease);
    }

    private boolean isSilent() {
        return execution instanceof AbstractTransactionStatus status && status.isLocalRollbackOnly();
    }

    /** False where that is unknown: on another database than PostgreSQL, or after a failed statement. */
    private static boolean hasWrittenNothing() {
        try {
            List<Connection> connections = SpringTransactions.connections();
            return !connections.isEmpty() && connections.stream().allMatch(Dialect::hasOnlyRead)
                    && !FreshStart.hasUnsavedChanges();
        } catch (RuntimeException unknown) {
            return false;
        }
    }
}

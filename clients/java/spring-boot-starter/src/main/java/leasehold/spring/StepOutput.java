package leasehold.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.internal.job.batch.BatchPosition;
import leasehold.internal.job.batch.BatchStep;
import leasehold.internal.job.period.PeriodWork;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.AbstractTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** One transaction of a Spring Batch step under a {@link LeasedJob}, which it reports to the period. */
final class StepOutput implements TransactionSynchronization {
    interface Writer<T> {
        void write(List<T> items) throws Exception;
    }

    private static final String FENCE = "fence";
    /** This is the thread's outermost transaction. One inside it, as for an audit row, is not output. */
    private static final ThreadLocal<StepOutput> OPEN = new ThreadLocal<>();

    private final PeriodWork period;
    private final TransactionExecution execution;
    private final String step = Execution.stepName();
    private final Execution.Counts before = Execution.countsOfStep();
    private final BatchStep.Chunk chunk;
    /** Why its buffered writes could not be sent, or null. */
    private RuntimeException unflushed;

    private StepOutput(PeriodWork period, TransactionExecution execution, Connection connection) {
        this.period = period;
        this.execution = execution;
        try {
            chunk = period.batch().step(step).begin(connection);
        } catch (SQLException error) {
            throw new LeaseException(period.run() + " cannot follow the output of " + step, error);
        }
    }

    /** Batch's own restart would skip steps and items by its own tables, so each attempt is a new instance. */
    static void beforeLaunch(Object[] arguments) {
        PeriodWork period = periodOf(SpringTransactions.leases());
        if (period != null) {
            if (Stream.of(arguments).noneMatch(one -> one != null
                    && Objects.equals(Execution.parameter(one, FENCE), period.run().fence()))) {
                throw new IllegalStateException("launch a Spring Batch job under a @LeasedJob with the parameter "
                        + "addLong(\"fence\", job.fence()), so that each attempt is a new instance. If you do, remove "
                        + "the job's incrementer, such as RunIdIncrementer: with one, Spring Batch 6 ignores the "
                        + "parameters that you pass");
            }
            period.batch().launch(Execution::stepName);
        }
    }

    /** Called when a transaction has begun. */
    static void follow(TransactionExecution execution) {
        PeriodWork period = periodOf(Jobs.leasesOfStep());
        if (period != null && period.isHalted()) {
            Execution.stopStep();
        }
        if (period != null && OPEN.get() == null && !execution.getTransactionName().equals(ChunkTransactions.NAME)
                && period.store().transactions() instanceof ChunkTransactions own && own.connection() != null) {
            OPEN.set(new StepOutput(period, execution, own.connection()));
            TransactionSynchronizationManager.registerSynchronization(OPEN.get());
        }
    }

    /** Called before the job repository saves a step, in a chunk's transaction or after the last. */
    static void beforeSaving(Object step) throws SQLException {
        StepOutput output = OPEN.get();
        PeriodWork period = periodOf(Jobs.leasesOfStep());
        if (output != null) {
            output.endWork();
        } else if (period != null && Execution.isOwnCompletedStep(step)) {
            period.batch().endStep(Execution.stepName());
        }
    }

    /** Passes on the items that no earlier attempt has written. */
    static <T> void write(List<T> items, Function<? super T, ?> keyOf, Writer<T> writer) throws Exception {
        StepOutput output = OPEN.get();
        if (output == null) {
            throw new IllegalStateException(periodOf(Jobs.leasesOfStep()) == null
                    ? "a LeasedWriter needs a step whose job was launched in a @LeasedJob method"
                    : "a LeasedWriter needs its step to have the transaction manager of the job's database");
        }
        BatchPosition.Chunk position = output.chunk.items();
        List<T> fresh = position.select(items, keyOf);
        Runnable count = position.count(fresh, keyOf);
        if (!fresh.isEmpty()) {
            output.chunk.write(() -> writer.write(fresh), output::flushEntities,
                    FreshStart::hasUnsavedChanges);
        }
        count.run();
    }

    @Override
    public void beforeCommit(boolean isReadOnly) {
        flushEntities();
        try {
            chunk.beforeCommit();
        } catch (SQLException | LeaseException error) {
            LeaseException refusal = error instanceof LeaseException own ? own
                    : new LeaseException(period.run() + " cannot record the position of " + step, error);
            Execution.stopStep(refusal);
            throw refusal;
        }
    }

    @Override
    public void afterCompletion(int status) {
        OPEN.remove();
        period.store().table().ended(status == STATUS_COMMITTED);
        if (period.isHalted()) {
            Execution.stopStep();
        }
        if (status != STATUS_COMMITTED && Execution.countsOfStep().hasPassedItems(before)) {
            refuseDrop();
        }
        chunk.end(status == STATUS_COMMITTED);
    }

    /** Batch counts the chunk as done, and would go on. A fault-tolerant step swallows the commit's error. */
    private void refuseDrop() {
        try {
            period.run().check();
        } catch (LeaseException loss) {
            Execution.stopStep(loss);
            return;
        }
        if (unflushed != null) {
            Execution.stopStep(unflushed);
        } else if (execution instanceof AbstractTransactionStatus status && status.isLocalRollbackOnly()) {
            Execution.stopStep(new NotCommittedException("a chunk was marked for rollback, so its items were not "
                    + "written. Look for an exception that was caught after it had left a @Transactional method or "
                    + "JPA", null));
        } else {
            Execution.stopStep();
        }
    }

    /** Sends a transaction's buffered writes, and keeps the error for the step whose chunk it is. */
    static void flush(TransactionStatus status) {
        try {
            status.flush();
        } catch (RuntimeException error) {
            StepOutput output = OPEN.get();
            if (output != null && output.execution == status) {
                output.unflushed = error;
            }
            throw error;
        }
    }

    /** Batch's own rows are no output. */
    private void endWork() throws SQLException {
        if (chunk.isWatched()) {
            flushEntities();
            chunk.endWork();
        }
    }

    private void flushEntities() {
        if (execution instanceof TransactionStatus status && !status.isRollbackOnly()) {
            flush(status);
        }
    }

    private static PeriodWork periodOf(List<Lease> leases) {
        return leases.stream().map(PeriodWork::of).filter(Objects::nonNull).reduce((outer, inner) -> inner)
                .orElse(null);
    }
}

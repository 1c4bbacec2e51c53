package leasehold.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.job.Items;
import leasehold.internal.job.Period;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * One transaction of a Spring Batch step under a {@link LeasedJob}. It commits together with the step's position or, if
 * its writer has none, with a note that a later attempt must start over.
 */
final class StepOutput implements TransactionSynchronization {
    interface Writer<T> {
        void write(List<T> items) throws Exception;
    }

    private static final String FENCE = "fence";
    /** The outermost one. A transaction inside it, such as that of an audit row, is not output. */
    private static final ThreadLocal<StepOutput> OPEN = new ThreadLocal<>();

    private final Period period;
    private final TransactionExecution execution;
    private final Connection connection;
    private final String step = Execution.stepName();
    private Items.Chunk items;
    private Runnable onLooseCommit = () -> { };

    private StepOutput(Period period, TransactionExecution execution, Connection connection) {
        this.period = period;
        this.execution = execution;
        this.connection = connection;
    }

    /** Batch's own restart would skip steps and items by its own tables, so each attempt is a new instance. */
    static void beforeLaunch(Object[] arguments) {
        Period period = periodOf(SpringTransactions.leases());
        if (period != null) {
            if (Stream.of(arguments).noneMatch(one -> one != null
                    && Objects.equals(Execution.parameter(one, FENCE), period.run.fence()))) {
                throw new IllegalStateException("launch a Spring Batch job under a @LeasedJob with the parameter "
                        + "addLong(\"fence\", job.fence()), so that each attempt is a new instance");
            }
            period.launch();
        }
    }

    /** Called when a transaction has begun. */
    static void follow(TransactionExecution execution) {
        Period period = periodOf(Jobs.leasesOfStep());
        if (period != null && OPEN.get() == null && !execution.getTransactionName().equals(ChunkTransactions.NAME)
                && period.history.transactions() instanceof ChunkTransactions own && own.connection() != null) {
            OPEN.set(new StepOutput(period, execution, own.connection()));
            TransactionSynchronizationManager.registerSynchronization(OPEN.get());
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
        output.items = output.items != null ? output.items : output.period.itemsOf(output.step).new Chunk();
        List<T> fresh = output.items.select(items, keyOf);
        Runnable count = output.items.count(fresh, keyOf);
        if (!fresh.isEmpty()) {
            writer.write(fresh);
        }
        count.run();
    }

    @Override
    public void beforeCommit(boolean isReadOnly) {
        if (execution instanceof TransactionStatus status && !status.isRollbackOnly()) {
            status.flush();
        }
        try {
            if (items != null) {
                items.beforeCommit(connection);
            } else if (Interceptor.mayHaveWritten(connection)) {
                onLooseCommit = period.noteLooseOutput(connection, step);
            }
        } catch (SQLException | LeaseException error) {
            Execution.stopStep();
            throw error instanceof LeaseException refusal ? refusal
                    : new LeaseException(period.run + " cannot record the position of " + step, error);
        }
    }

    @Override
    public void afterCompletion(int status) {
        OPEN.remove();
        period.history.table().ended(status == STATUS_COMMITTED);
        if (items != null) {
            items.end(status == STATUS_COMMITTED);
        } else if (status == STATUS_COMMITTED) {
            onLooseCommit.run();
        }
    }

    private static Period periodOf(List<Lease> leases) {
        return leases.stream().map(Period::of).filter(Objects::nonNull).reduce((outer, inner) -> inner).orElse(null);
    }
}

package leasehold.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import leasehold.Lease;
import leasehold.LeaseScope;
import leasehold.Transaction;
import leasehold.internal.jdbc.Dialect;
import org.mybatis.spring.SqlSessionHolder;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/**
 * Joins Spring's transactions to leases: as a listener, those that leased work begins, and as a finder, those in which
 * a lease passes the gate or finishes. Public only for {@link java.util.ServiceLoader}.
 */
public final class SpringTransactions implements Transaction.Finder, TransactionExecutionListener {
    static final SpringTransactions LISTENER = new SpringTransactions();
    static final boolean HAS_BATCH = isPresent(Execution.IN_BATCH_5) || isPresent(Execution.IN_BATCH_6);
    static final boolean HAS_JDBC = isPresent("org.springframework.jdbc.datasource.ConnectionHolder");
    private static final boolean HAS_MYBATIS = isPresent("org.mybatis.spring.SqlSessionHolder");
    // The job repository must be able to record that a job failed for the loss of its lease.
    private static final String JOB_REPOSITORY = "org.springframework.batch.core.";

    static boolean isPresent(String name) {
        return ClassUtils.isPresent(name, SpringTransactions.class.getClassLoader());
    }

    /** The leases whose work this thread is doing, in a method or in a step. */
    static List<Lease> leases() {
        return Stream.concat(LeaseScope.leases().stream(), HAS_BATCH ? Jobs.leasesOfStep().stream() : Stream.empty())
                .distinct().filter(lease -> !Transaction.isTooLate(lease)).toList();
    }

    /** The JDBC connections that are bound to this thread. */
    static List<Connection> connections() {
        return HAS_JDBC ? Jdbc.connections() : List.of();
    }

    @Override
    public Transaction join(Lease lease, Connection connection) {
        if (!isOpen(connection) || Transaction.isOfTest(lease)
                || connection == null && TransactionSynchronizationManager.isCurrentTransactionReadOnly()) {
            return null;
        }
        return Participant.current().filter(one -> one.lease == lease).findFirst()
                .orElseGet(() -> Participant.register(lease, null)).transaction;
    }

    @Override
    public boolean isOpen(Connection connection) {
        return TransactionSynchronizationManager.isSynchronizationActive()
                && TransactionSynchronizationManager.isActualTransactionActive()
                && (connection == null || HAS_JDBC && Jdbc.isBound(connection));
    }

    @Override
    public void forgetCachedRows() {
        if (HAS_MYBATIS) {
            MyBatis.clearCaches();
        }
    }

    @Override
    public void afterBegin(TransactionExecution execution, Throwable failure) {
        if (failure != null || !execution.isNewTransaction() || execution.isReadOnly()
                || !TransactionSynchronizationManager.isSynchronizationActive()) {
            return;
        }
        if (execution.getTransactionName().startsWith(JOB_REPOSITORY)) {
            SplitCommits.noteOwnTransaction();
            return;
        }
        leases().forEach(lease -> Participant.register(lease, execution).transaction
                .afterBegin(SpringTransactions::connections));
        if (HAS_BATCH) {
            StepOutput.follow(execution);
        }
    }

    /** Unlike a synchronization, this comes after all of the application's callbacks. */
    @Override
    public void beforeCommit(TransactionExecution execution) {
        Participant.current().filter(one -> one.execution == execution).forEach(Participant::verify);
    }

    /** Loaded only if the application has the optional library. */
    private static final class MyBatis {
        static void clearCaches() {
            for (Object resource : TransactionSynchronizationManager.getResourceMap().values()) {
                if (resource instanceof SqlSessionHolder holder) {
                    holder.getSqlSession().clearCache();
                }
            }
        }
    }

    /** Loaded only if the application has the optional library. */
    private static final class Jdbc {
        static List<Connection> connections() {
            List<Connection> found = new ArrayList<>();
            for (Object resource : TransactionSynchronizationManager.getResourceMap().values()) {
                if (resource instanceof ConnectionHolder holder && holder.getConnectionHandle() != null) {
                    found.add(holder.getConnection());
                }
            }
            return found;
        }

        static boolean isBound(Connection connection) {
            return connections().stream().anyMatch(bound -> bound == connection
                    || !Dialect.isUnopened(connection) && core(connection) == core(bound));
        }

        private static Connection core(Connection connection) {
            try {
                return Dialect.isUnopened(connection) ? connection
                        : DataSourceUtils.getTargetConnection(connection).unwrap(Connection.class);
            } catch (SQLException closed) {
                return connection;
            }
        }
    }
}

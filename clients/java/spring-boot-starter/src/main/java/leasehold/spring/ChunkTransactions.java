package leasehold.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import javax.sql.DataSource;
import leasehold.Lease;
import leasehold.NotCommittedException;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.jdbc.ReadOnly;
import leasehold.internal.job.store.Transactions;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.orm.jpa.EntityManagerFactoryInfo;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.DefaultTransactionDefinition;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A job's transactions in one of Spring's managers, so that repositories and templates take part in them. */
record ChunkTransactions(PlatformTransactionManager manager) implements Transactions {
    static final String NAME = "leasehold.job";
    private static final boolean HAS_JPA = SpringTransactions.isPresent("jakarta.persistence.EntityManagerFactory")
            && SpringTransactions.isPresent("org.springframework.orm.jpa.EntityManagerFactoryInfo");

    /** A test's transaction stays marked for rollback once a method in it has thrown. */
    private record Current(TransactionStatus status, Connection connection, boolean wasMarked) implements Open {
        @Override
        public void flush() {
            if (status.isRollbackOnly() && !wasMarked) {
                throw new NotCommittedException("a transaction of the job was marked for rollback", null);
            }
            status.flush();
        }

        @Override
        public boolean hasWrites() {
            return Interceptor.mayHaveWritten(connection);
        }
    }

    /** Null if it has no single one. */
    static DataSource sourceOf(PlatformTransactionManager manager) {
        Object factory = manager instanceof ResourceTransactionManager own ? own.getResourceFactory() : null;
        return factory instanceof DataSource source ? source
                : HAS_JPA && factory instanceof EntityManagerFactoryInfo jpa ? jpa.getDataSource() : null;
    }

    /** That of the thread's transaction in the manager's database, or null. */
    Connection connection() {
        DataSource source = sourceOf(manager);
        return source != null && TransactionSynchronizationManager.isActualTransactionActive()
                && TransactionSynchronizationManager.getResource(source) instanceof ConnectionHolder holder
                ? holder.getConnection() : null;
    }

    @Override
    public void run(Lease lease, Work work, boolean isInTest) throws Exception {
        var definition = new DefaultTransactionDefinition(
                isInTest ? TransactionDefinition.PROPAGATION_REQUIRED : TransactionDefinition.PROPAGATION_REQUIRES_NEW);
        definition.setName(NAME);
        TransactionStatus status = manager.getTransaction(definition);
        if (isInTest) {
            inSavepoint(status, work);
            return;
        }
        try {
            work.in(open(status));
        } catch (Throwable error) {
            try {
                manager.rollback(status);
            } catch (RuntimeException broken) {
                error.addSuppressed(broken);
            }
            ReadOnly.leave(() -> sourceOf(manager), error);
            throw error;
        }
        manager.commit(status);
    }

    /** A test's transaction holds its data, and never commits. */
    private void inSavepoint(TransactionStatus status, Work work) throws Exception {
        Current open = open(status);
        open.flush();
        Savepoint savepoint = open.connection.setSavepoint();
        try {
            work.in(open);
        } catch (Throwable error) {
            try {
                open.connection.rollback(savepoint);
                FreshStart.forgetEntities();
            } catch (SQLException broken) {
                error.addSuppressed(broken);
            }
            throw error;
        }
    }

    private Current open(TransactionStatus status) {
        Connection connection = connection();
        if (connection == null) {
            throw new IllegalStateException("a job needs the JDBC connection of its transactions, which "
                    + manager.getClass().getName() + " does not expose; use a JPA or JDBC transaction manager");
        }
        return new Current(status, connection, status.isRollbackOnly());
    }
}

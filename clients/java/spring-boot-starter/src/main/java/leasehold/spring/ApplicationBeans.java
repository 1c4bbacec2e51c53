package leasehold.spring;

import java.sql.Connection;
import java.util.List;
import javax.sql.DataSource;
import leasehold.Run;
import leasehold.RunBuilder;
import leasehold.internal.job.Application;
import leasehold.internal.job.store.Transactions;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.transaction.PlatformTransactionManager;

/**
 * Finds a job's database and transaction manager among the beans.
 *
 * @param hasDefault whether the only or primary DataSource stands in if none is named
 * @param managerName empty if the database decides
 * @param jobs null in a job's own call
 */
record ApplicationBeans(ListableBeanFactory beans, boolean hasDefault, String managerName, DeclaredJobs jobs)
        implements Application {
    @Override
    public Job findJob(String kind, String name) {
        return jobs == null ? null : jobs.find(kind, name);
    }

    @Override
    public DataSource defaultDatabase() {
        return hasDefault ? Databases.usual(beans) : null;
    }

    @Override
    public Connection currentConnection() {
        List<Connection> bound =
                SpringTransactions.LISTENER.isOpen(null) ? SpringTransactions.connections() : List.of();
        return bound.size() == 1 ? bound.get(0) : null;
    }

    @Override
    public Transactions transactionsOf(DataSource database) {
        if (!managerName.isEmpty()) {
            return new ChunkTransactions(beans.getBean(managerName, PlatformTransactionManager.class));
        }
        var managers = beans.getBeanProvider(PlatformTransactionManager.class);
        PlatformTransactionManager usual = managers.getIfUnique();
        List<PlatformTransactionManager> fitting = !SpringTransactions.HAS_JDBC ? List.of()
                : managers.stream().filter(one -> ChunkTransactions.sourceOf(one) == database).toList();
        if (usual != null && (fitting.isEmpty() || fitting.contains(usual)) || fitting.size() == 1) {
            return new ChunkTransactions(fitting.size() == 1 ? fitting.get(0) : usual);
        }
        if (managers.stream().findAny().isPresent()) {
            throw new IllegalStateException("a job needs the transaction manager that commits its output, and there "
                    + "are several: name one as transactionManager in @LeasedJob, or make one primary");
        }
        return Application.super.transactionsOf(database);
    }

    @Override
    public Run start(RunBuilder options) {
        return FreshStart.of(options);
    }
}

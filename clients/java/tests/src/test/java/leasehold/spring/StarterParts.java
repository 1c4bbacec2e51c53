package leasehold.spring;

import javax.sql.DataSource;
import leasehold.Leasehold;
import leasehold.internal.job.Application;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.repository.support.ResourcelessJobRepository;
import org.springframework.beans.factory.support.StaticListableBeanFactory;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;

/** Wires the starter's real parts as its auto-configuration does, which saves a test the start of a context. */
public final class StarterParts {
    public final DataSource database;
    public final DataSourceTransactionManager manager;
    public final Application application;
    private final StaticListableBeanFactory beans = new StaticListableBeanFactory();

    public StarterParts(DataSource pool) {
        var bean = new DelegatingDataSource(pool);
        database = (DataSource) new CheckedDataSources().postProcessAfterInitialization(bean, "dataSource");
        manager = new DataSourceTransactionManager(database);
        manager.addListener(SpringTransactions.LISTENER);
        beans.addBean("transactionManager", manager);
        application = new ApplicationBeans(beans, false, "transactionManager", null);
    }

    public JobRepository newJobRepository() {
        var processor = new Jobs.PostProcessor(beans.getBeanProvider(Leasehold.class), beans);
        return (JobRepository) processor.postProcessAfterInitialization(new ResourcelessJobRepository(), "repository");
    }
}

package shop;

import static leasehold.JobOutcome.FINISHED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.Map;
import javax.sql.DataSource;
import leasehold.JobCall;
import org.junit.jupiter.api.Test;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** An application whose read-only transactions go to a second database, which stands for a replica that lags. */
class ReplicaTest extends Books {
    private static final DataSource REPLICA = new DriverManagerDataSource(System.getenv("REPLICA"));

    static class Routing {
        @Bean
        DataSource dataSource() {
            var routing = new AbstractRoutingDataSource() {
                @Override
                protected Object determineCurrentLookupKey() {
                    return TransactionSynchronizationManager.isCurrentTransactionReadOnly();
                }
            };
            routing.setTargetDataSources(Map.of(false, OTHER.getDataSource(), true, REPLICA));
            routing.afterPropertiesSet();
            return new LazyConnectionDataSourceProxy(routing);
        }
    }

    @Override
    ApplicationContext application() {
        return Distributor.start(new Class<?>[] {Routing.class});
    }

    private JobCall job(String period) {
        return client.job(name, period).reads("contract/*");
    }

    /** Returns what is listed afterwards. */
    private String settle(JobCall call, boolean isReadOnly, String table) throws Exception {
        var jdbc = beans.getBean(JdbcTemplate.class);
        var reading = new TransactionTemplate(beans.getBean(PlatformTransactionManager.class));
        reading.setReadOnly(isReadOnly);
        assertEquals(FINISHED, call.execute(job -> {
            reading.execute(status -> jdbc.queryForList("SELECT * FROM " + table));
            job.step("pay", () -> jdbc.update("INSERT INTO payout (rate) VALUES (70)"));
        }));
        return stuck();
    }

    @Test
    void aProtectedTableThatIsReadThereIsReported() throws Exception {
        assertTrue(settle(job("lagging"), true, "contract").contains("reads contract in another database"), stuck());
        assertEquals("", settle(job("primary"), false, "contract"));
        assertEquals("", settle(job("other"), true, "album"));
        assertTrue(settle(job("watched").watch("SELECT id FROM album"), true, "album").contains("reads album"));
        assertEquals("", settle(job("compared").watch("SELECT id FROM album").replica(REPLICA), true, "album"));
    }
}

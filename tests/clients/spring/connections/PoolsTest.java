package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.BasisChangedException;
import leasehold.LeaseScope;
import leasehold.Run;
import org.apache.commons.dbcp2.BasicDataSource;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/** The client leaves the application's pools, routing and sessions as they are, and reads what the work reads. */
class PoolsTest extends SharedApplication {
    private static final String WATCH = "SELECT rate FROM fx";
    private static final JdbcTemplate TENANT = new JdbcTemplate(new DriverManagerDataSource(TENANT_URL));
    /** A schema beside the guarded one, whose fx has another rate. */
    private static final String SCHEMA = System.getenv("TENANT_SCHEMA");
    private static final ThreadLocal<String> KEY = new ThreadLocal<>();

    private final List<AutoCloseable> open = new ArrayList<>();

    interface Check {
        void on(IntFunction<DataSource> pools) throws Exception;
    }

    @AfterEach
    void tidy() throws Exception {
        KEY.remove();
        for (AutoCloseable pool : open) {
            pool.close();
        }
    }

    private <T extends AutoCloseable> T closed(T pool) {
        open.add(pool);
        return pool;
    }

    private org.apache.tomcat.jdbc.pool.DataSource tomcat(int size) throws SQLException {
        var pool = new org.apache.tomcat.jdbc.pool.DataSource();
        pool.setUrl(URL);
        pool.setDriverClassName(java.sql.DriverManager.getDriver(URL).getClass().getName());
        pool.setInitialSize(size);
        pool.setMaxActive(size);
        open.add(pool::close);
        return pool;
    }

    private DataSource pool(String kind, int size) {
        if (kind.equals("DBCP")) {
            BasicDataSource pool = closed(new BasicDataSource());
            pool.setUrl(URL);
            pool.setMaxTotal(size);
            pool.setMaxWait(Duration.ofSeconds(30));
            return pool;
        }
        try {
            return kind.equals("Tomcat") ? tomcat(size) : closed(hikari(URL, size));
        } catch (SQLException error) {
            throw new AssertionError(error);
        }
    }

    private Stream<DynamicTest> onEachPool(Check check) {
        return Stream.of("Hikari", "Tomcat", "DBCP").map(kind -> DynamicTest.dynamicTest(kind,
                () -> check.on(size -> asBean(pool(kind, size)))));
    }

    private static TransactionTemplate transactions(DataSource source) {
        var manager = new DataSourceTransactionManager(source);
        beans.getBeanFactory().initializeBean(manager, "manager");
        return new TransactionTemplate(manager);
    }

    private DataSource lazyRouting() {
        var routing = new AbstractRoutingDataSource() {
            @Override
            protected Object determineCurrentLookupKey() {
                return KEY.get();
            }
        };
        DataSource main = closed(hikari(URL, 3));
        routing.setTargetDataSources(Map.of("main", main, "tenant", closed(hikari(TENANT_URL, 3))));
        routing.setDefaultTargetDataSource(main);
        routing.afterPropertiesSet();
        return asBean(new LazyConnectionDataSourceProxy(routing));
    }

    private static void enterTenant(Connection connection) throws SQLException {
        connection.createStatement().execute((IS_MYSQL ? "USE " : "SET search_path = ") + SCHEMA);
    }

    private static void awaitExtension(Run run) {
        String query = "SELECT until FROM lease_guard.pinned WHERE fence = " + run.fence();
        String first = OTHER.queryForObject(query, String.class);
        Awaitility.await().until(() -> !OTHER.queryForObject(query, String.class).equals(first));
    }

    @TestFactory
    Stream<DynamicTest> workRunsOnAPoolOfOne() {
        return onEachPool(pools -> {
            DataSource source = asBean(new LazyConnectionDataSourceProxy(pools.apply(1)));
            var jdbc = new JdbcTemplate(source);
            String own = contract();
            guarded(own, source).watch(WATCH).execute(run -> {
                jdbc.update(PAY, own);
                jdbc.update("CALL pay_and_commit(?)", own);
                transactions(source).execute(status -> jdbc.update(PAY, own));
            });
            assertEquals(3, count(OTHER, "payout", own));
        });
    }

    @TestFactory
    Stream<DynamicTest> aPoolLeavesTheConnectionsToAFormerPrimary() {
        return onEachPool(pools -> {
            DataSource source = pools.apply(2);
            try (Connection first = source.getConnection(); Connection second = source.getConnection()) {
                for (Connection connection : List.of(first, second)) {
                    connection.createStatement().execute(IS_MYSQL ? "SET SESSION TRANSACTION READ ONLY"
                            : "SET default_transaction_read_only = on");
                }
            }
            String own = contract();
            List<Exception> refusals = new ArrayList<>();
            Awaitility.await().until(() -> {
                try (Run run = client.run("settlement", contract()).start()) {
                    run.transaction(source, open -> open.createStatement().execute(PAY.replace("?", "'" + own + "'")));
                    return true;
                } catch (SQLException refusal) {
                    return !refusals.add(refusal);
                }
            });
            assertFalse(refusals.isEmpty());
            assertEquals(1, count(OTHER, "payout", own));
        });
    }

    @TestFactory
    Stream<DynamicTest> aRunStartsAndFinishesWhileOthersHaveThePool() {
        return onEachPool(pools -> {
            DataSource source = pools.apply(1);
            Connection taken = source.getConnection();
            try (taken) {
                guarded(contract(), source).resources("album/*").watch(WATCH).execute(run -> { });
            }
        });
    }

    @Test
    void threadsThatHoldTheWholePoolCommitUnderAWatch() throws Exception {
        int size = 3;
        DataSource source = asBean(closed(hikari(URL, size)));
        var together = new CyclicBarrier(size);
        var threads = Executors.newFixedThreadPool(2 * size);
        guarded(name, source).watch(WATCH).execute(run -> {
            Callable<Object> part = () -> {
                var scope = new LeaseScope(run);
                try (scope) {
                    run.transaction(source, connection -> {
                        connection.createStatement().execute(PAY.replace("?", "'" + name + "'"));
                        together.await(60, TimeUnit.SECONDS);
                    });
                }
                return null;
            };
            for (var done : threads.invokeAll(Collections.nCopies(2 * size, part))) {
                done.get();
            }
        });
        threads.shutdown();
        assertEquals(2 * size, count(OTHER, "payout", name));
    }

    @Test
    void aPinKeepsNoConnectionOfThePool() {
        var pool = closed(hikari(URL, 2));
        guarded(name, asBean(pool)).ttl(Duration.ofSeconds(6)).execute(run -> {
            awaitExtension(run);
            assertEquals(0, pool.getHikariPoolMXBean().getActiveConnections());
        });
    }

    @Test
    void aPoolThatTheClientDoesNotKnowGetsItsConnectionsBackUnchanged() throws Exception {
        var pool = tomcat(2);
        pool.setDefaultAutoCommit(false);
        pool.setDefaultTransactionIsolation(Connection.TRANSACTION_SERIALIZABLE);
        var hidden = new DriverManagerDataSource() {
            @Override
            public Connection getConnection() throws SQLException {
                return pool.getConnection();
            }
        };
        guarded(name, hidden).watch(WATCH).execute(run -> assertEquals(1, pool.getActive()));
        Awaitility.await().until(() -> pool.getActive() == 0);
        try (Connection one = pool.getConnection(); Connection two = pool.getConnection()) {
            for (Connection connection : List.of(one, two)) {
                assertEquals(0, connection.getNetworkTimeout());
                assertEquals(Connection.TRANSACTION_SERIALIZABLE, connection.getTransactionIsolation());
                assertFalse(connection.getAutoCommit());
            }
        }
    }

    @TestFactory
    Stream<DynamicTest> aLazyConnectionFollowsAKeyThatIsSetInItsTransaction() {
        return Stream.of(TransactionDefinition.ISOLATION_DEFAULT, TransactionDefinition.ISOLATION_REPEATABLE_READ)
                .map(isolation -> DynamicTest.dynamicTest("isolation " + isolation, () -> {
                    DataSource source = lazyRouting();
                    TransactionTemplate template = transactions(source);
                    template.setIsolationLevel(isolation);
                    String own = contract();
                    KEY.remove();
                    guarded(own, source).execute(run -> template.execute(status -> {
                        KEY.set("tenant");
                        return new JdbcTemplate(source).update(PAY, own);
                    }));
                    assertEquals(List.of(0, 1), List.of(count(OTHER, "payout", own), count(TENANT, "payout", own)));
                }));
    }

    @Test
    void aWatchStaysWithTheTenantOfItsStart() {
        DataSource source = lazyRouting();
        KEY.set("tenant");
        Run unedited = client.run("settlement", name).database(source).watch(WATCH).start();
        Run edited = client.run("settlement", contract()).database(source).watch(WATCH).start();
        KEY.set("main");
        unedited.finish();
        TENANT.update("UPDATE fx SET rate = rate + 1");
        assertTrue(assertThrows(BasisChangedException.class, edited::finish).hasFinished());
    }

    @Test
    void workThatIsRoutedAwayFromItsWatchIsRefused() {
        DataSource source = lazyRouting();
        assertThrows(BasisChangedException.class, () -> client.run("settlement", name).database(source).watch(WATCH)
                .execute(run -> transactions(source).execute(status -> {
                    KEY.set("tenant");
                    new JdbcTemplate(source).update(PAY, name);
                    KEY.remove();
                    return null;
                })));
        assertEquals(0, count(TENANT, "payout", name));
    }

    @Test
    void workInAnotherSchemaIsRefusedUnlessTheWatchNamesIt() throws Exception {
        DataSource source = new DriverManagerDataSource(URL);
        for (String table : List.of("fx", SCHEMA + ".fx")) {
            String own = contract();
            Run run = client.run("settlement", own).database(source).watch("SELECT rate FROM " + table).start();
            Callable<Object> work = () -> {
                run.transaction(source, connection -> {
                    enterTenant(connection);
                    connection.createStatement().execute(PAY.replace("?", "'" + own + "'"));
                });
                run.finish();
                return null;
            };
            try (run) {
                if (table.equals("fx")) {
                    assertThrows(BasisChangedException.class, work::call);
                } else {
                    work.call();
                }
            }
            assertEquals(table.equals("fx") ? 0 : 1, count(OTHER, SCHEMA + ".payout", own));
        }
    }

    @Test
    void aWatchKeepsTheSchemaThatAWrapperSetsAlsoWhileThePoolIsFull() throws Exception {
        DataSource source = new DelegatingDataSource(closed(hikari(URL, 1))) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection connection = super.getConnection();
                enterTenant(connection);
                return connection;
            }
        };
        assertThrows(BasisChangedException.class, () -> client.run("settlement", name).database(source).watch(WATCH)
                .execute(run -> {
                    for (int chunk = 0; chunk < 2; chunk++) {
                        run.transaction(source, connection ->
                                connection.createStatement().execute(PAY.replace("?", "'" + name + "'")));
                        OTHER.update("UPDATE " + SCHEMA + ".fx SET rate = rate + 1");
                    }
                }));
        assertEquals(1, count(OTHER, SCHEMA + ".payout", name));
    }

    @TestFactory
    Stream<DynamicTest> aWatchMayHaveAnyForm() {
        return Stream.of("SELECT rate, rate FROM fx WHERE rate > ?;", "SELECT rate FROM fx WHERE rate > ? -- why?",
                "/* ; */ (SELECT ';' FROM fx WHERE rate > ?) ; -- end", "WITH f AS (SELECT ?) SELECT * FROM f, fx")
                .map(sql -> DynamicTest.dynamicTest(sql, () -> client.run("settlement", contract())
                        .watch(OTHER.getDataSource(), sql, 1).execute(run -> { })));
    }
}

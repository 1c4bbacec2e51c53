package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeFalse;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import java.lang.reflect.Proxy;
import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.BasisChangedException;
import leasehold.LeaseException;
import leasehold.LeaseScope;
import leasehold.Leasehold;
import leasehold.Run;
import leasehold.spring.CurrentRun;
import leasehold.spring.Leased;
import org.apache.ibatis.annotations.Insert;
import org.apache.ibatis.session.SqlSessionFactory;
import org.awaitility.Awaitility;
import org.jooq.DSLContext;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.mybatis.spring.SqlSessionFactoryBean;
import org.mybatis.spring.SqlSessionTemplate;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.jdbc.DataSourceBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Primary;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.orm.jpa.EntityManagerFactoryUtils;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;

/** Writes outside Spring's transactions, in the application's own database. Only the annotation names that. */
class AutocommitTest {
    private static final String URL = System.getenv("DATABASE");
    private static final boolean IS_MYSQL = !URL.startsWith("jdbc:postgresql");
    private static final JdbcTemplate OTHER = new JdbcTemplate(new DriverManagerDataSource(URL));
    private static final String PAY = "INSERT INTO payout (name) VALUES (?)";
    private static final int POOL = 10; // Hikari's default
    private static ConfigurableApplicationContext beans;
    private static DataSource source;
    private static Work work;

    private final String name = contract();

    interface Way {
        void pay(String name) throws Exception;
    }

    interface OnConnection {
        void run(Connection connection) throws Exception;
    }

    interface Payouts {
        @Insert("INSERT INTO payout (name) VALUES (#{name})")
        void pay(String name);
    }

    @Entity(name = "receipt")
    public static class Receipt {
        @Id @GeneratedValue(strategy = GenerationType.TABLE) Long id;
    }

    static final class FinalSource extends DriverManagerDataSource {}

    @EnableAutoConfiguration
    static class Application {
        @Bean
        @Primary
        HikariDataSource dataSource() {
            return DataSourceBuilder.create().type(HikariDataSource.class).url(URL).build();
        }

        @Bean
        DataSource lazy(HikariDataSource pool) {
            return new LazyConnectionDataSourceProxy(pool);
        }

        @Bean
        HikariDataSource manual() {
            HikariDataSource pool = DataSourceBuilder.create().type(HikariDataSource.class).url(URL).build();
            pool.setAutoCommit(false);
            pool.setMaximumPoolSize(2);
            return pool;
        }
    }

    static class Work {
        @Leased(kind = "settlement", name = "#{#name}", resources = "contract/#{#name}", database = "dataSource")
        public Object leased(String name, Callable<?> work) throws Exception {
            return work.call();
        }

        @Leased(kind = "settlement", name = "#{#name}", resources = "contract/#{#name}", database = "dataSource")
        @Transactional
        public Object own(String name, Callable<?> work) throws Exception {
            return work.call();
        }
    }

    @BeforeAll
    static void start() {
        Awaitility.setDefaultTimeout(Duration.ofSeconds(60));
        beans = new SpringApplicationBuilder(Application.class, Work.class).run(
                "--leasehold.brokers=" + System.getenv("BROKERS"), "--leasehold.answer-timeout=90s",
                "--spring.sql.init.mode=never", "--spring.jpa.hibernate.ddl-auto=update");
        source = beans.getBean(DataSource.class);
        work = beans.getBean(Work.class);
    }

    @AfterAll
    static void stop() {
        beans.close();
    }

    private static String contract() {
        String name = UUID.randomUUID().toString();
        OTHER.update("INSERT INTO contract VALUES (?, 70)", name);
        return name;
    }

    private static int paid(String name) {
        return OTHER.queryForObject("SELECT count(*) FROM payout WHERE name = ?", int.class, name);
    }

    private static void edit(String name) {
        OTHER.update("UPDATE contract SET rate = rate + 1 WHERE name = ?", name);
    }

    /** The holder is not told. */
    private static void revokeAndEdit(String name) {
        OTHER.queryForList((IS_MYSQL ? "CALL" : "SELECT") + " lease_guard.revoke_pin(?)", "settlement/" + name);
        edit(name);
    }

    private static void on(DataSource from, OnConnection use) throws Exception {
        try (Connection connection = from.getConnection()) {
            use.run(connection);
        }
    }

    private static void pay(Connection connection, String name) throws SQLException {
        try (var insert = connection.prepareStatement(PAY)) {
            insert.setString(1, name);
            assertEquals(1, insert.executeUpdate());
        }
    }

    private static SqlSessionFactory myBatis(String bean) throws Exception {
        var factory = new SqlSessionFactoryBean();
        factory.setDataSource(beans.getBean(bean, DataSource.class));
        factory.getObject().getConfiguration().addMapper(Payouts.class);
        return factory.getObject();
    }

    private static Way mapper(String bean) {
        return name -> new SqlSessionTemplate(myBatis(bean)).getMapper(Payouts.class).pay(name);
    }

    private static Map<String, Way> ways() {
        var jdbc = new JdbcTemplate(source);
        return Map.ofEntries(
                Map.entry("JdbcTemplate bean", name -> beans.getBean(JdbcTemplate.class).update(PAY, name)),
                Map.entry("own JdbcTemplate", name -> jdbc.update("/* 정산 */ " + PAY, name)),
                Map.entry("batch", name -> jdbc.batchUpdate(PAY, List.<Object[]>of(new Object[] {name}))),
                Map.entry("batch of texts", name -> jdbc.batchUpdate(PAY.replace("?", "'" + name + "'"))),
                Map.entry("procedure", name -> jdbc.update("CALL pay_and_commit(?)", name)),
                Map.entry("MyBatis", mapper("dataSource")),
                Map.entry("MyBatis, lazy proxy", mapper("lazy")),
                Map.entry("MyBatis, pool without autocommit", mapper("manual")),
                Map.entry("jOOQ", name -> beans.getBean(DSLContext.class).execute(PAY, name)),
                Map.entry("own transaction manager", name -> new TransactionTemplate(
                        new DataSourceTransactionManager(source)).execute(status -> jdbc.update(PAY, name))),
                Map.entry("driver", name -> on(source, connection -> pay(connection, name))),
                Map.entry("driver, setAutoCommit commits", name -> on(source, connection -> {
                    connection.setAutoCommit(false);
                    pay(connection, name);
                    connection.setAutoCommit(true);
                })),
                Map.entry("another thread", name -> {
                    Run run = CurrentRun.get();
                    CompletableFuture.runAsync(() -> {
                        var scope = new LeaseScope(run);
                        try (scope) {
                            jdbc.update(PAY, name);
                        }
                    }).join();
                }),
                Map.entry("function", name -> jdbc.queryForList("SELECT pay(?)", name)));
    }

    private static void assertStops(String name, Way way) {
        Throwable error = assertThrows(RuntimeException.class, () -> work.leased(name, () -> {
            way.pay(name);
            revokeAndEdit(name);
            way.pay(name);
            return null;
        }));
        assertEquals(1, paid(name));
        assertTrue(Stream.iterate(error, one -> one != null, Throwable::getCause)
                .anyMatch(LeaseException.class::isInstance), error.toString());
    }

    @TestFactory
    Stream<DynamicTest> nothingCommitsAfterARevocationAndAnEdit() {
        return ways().entrySet().stream().map(way -> DynamicTest.dynamicTest(way.getKey(),
                () -> assertStops(contract(), way.getValue())));
    }

    @Test
    void theBeanKeepsItsClassAndOtherWorkGetsThePoolsConnections() throws Exception {
        assertEquals(POOL, beans.getBean("dataSource", HikariDataSource.class).getMaximumPoolSize());
        var unchecked = new FinalSource();
        assertSame(unchecked, beans.getBeanFactory().initializeBean(unchecked, "unchecked"));
        on(source, connection -> assertFalse(Proxy.isProxyClass(connection.getClass())));
    }

    @Test
    void aWriteKeepsItsKeysAndLeavesAutocommitOnEvenIfItFails() throws Exception {
        work.leased(name, () -> {
            on(source, connection -> {
                try (Statement insert = connection.createStatement()) {
                    assertSame(connection, insert.getConnection());
                    assertThrows(SQLException.class, () -> insert.execute("INSERT INTO absent VALUES (1)"));
                    insert.execute(PAY.replace("?", "'" + name + "'"), Statement.RETURN_GENERATED_KEYS);
                    var keys = insert.getGeneratedKeys();
                    assertTrue(keys.next() && connection.getAutoCommit());
                    assertEquals(name, OTHER.queryForObject(
                            "SELECT name FROM payout WHERE id = ?", String.class, keys.getLong(1)));
                }
            });
            return null;
        });
    }

    @Test
    void aFailedBatchStoresTheRowsThatItsCountsPromise() throws Exception {
        work.leased(name, () -> {
            on(source, connection -> {
                try (Statement batch = connection.createStatement()) {
                    batch.addBatch(PAY.replace("?", "'" + name + "'"));
                    batch.addBatch("INSERT INTO contract VALUES ('" + name + "', 1)");
                    int[] counts = assertThrows(BatchUpdateException.class, batch::executeBatch).getUpdateCounts();
                    assertEquals(Arrays.stream(counts).filter(count -> count == 1).count(), paid(name));
                }
            });
            return null;
        });
    }

    @Test
    void aTransactionThatSqlTextBeganIsNotCommittedEarly() throws Exception {
        work.leased(name, () -> {
            on(source, connection -> {
                connection.createStatement().execute("BEGIN");
                pay(connection, name);
                connection.createStatement().execute("ROLLBACK");
            });
            return null;
        });
        assertEquals(0, paid(name));
    }

    @Test
    void runsThatHoldAllConnectionsOfThePoolCanWrite() throws Exception {
        int runs = POOL;
        var together = new CyclicBarrier(runs);
        var threads = Executors.newFixedThreadPool(runs);
        List<Callable<Object>> calls = Stream.generate(AutocommitTest::contract).limit(runs)
                .<Callable<Object>>map(own -> () -> work.leased(own, () -> {
                    on(source, connection -> {
                        together.await(60, TimeUnit.SECONDS);
                        pay(connection, name);
                        together.await(60, TimeUnit.SECONDS);
                    });
                    return null;
                })).toList();
        for (var call : threads.invokeAll(calls)) {
            call.get();
        }
        threads.shutdown();
        assertEquals(runs, paid(name));
    }

    @Test
    void aSnapshotOfYourOwnOutlastsARenewal() throws Exception {
        assumeFalse(IS_MYSQL);
        String expiry = "SELECT until::text FROM lease_guard.pinned WHERE run = 'settlement/" + name + "'";
        work.leased(name, () -> {
            on(source, connection -> {
                connection.setTransactionIsolation(Connection.TRANSACTION_REPEATABLE_READ);
                connection.setAutoCommit(false);
                pay(connection, name);
                String first = OTHER.queryForObject(expiry, String.class);
                Awaitility.await().until(() -> !OTHER.queryForObject(expiry, String.class).equals(first));
                connection.commit();
            });
            return null;
        });
        assertEquals(1, paid(name));
    }

    @Test
    void aLostRunCanStillReadAndReleaseItsLocks() {
        assumeFalse(IS_MYSQL);
        var jdbc = new JdbcTemplate(source);
        assertInstanceOf(IllegalStateException.class, assertThrows(Exception.class, () -> work.leased(name, () -> {
            revokeAndEdit(name);
            assertThrows(LeaseException.class, () -> jdbc.update(PAY, name));
            assertFalse(CurrentRun.get().isHeld());
            jdbc.execute("SELECT pg_advisory_unlock_all()");
            jdbc.execute("SET application_name = 'a; b'");
            throw new IllegalStateException(jdbc.queryForObject("SELECT min(name) FROM contract", String.class));
        })));
    }

    @Test
    void aProcedureThatCommitsTheMethodsTransactionIsStoppedToo() {
        assumeTrue(IS_MYSQL);
        var jdbc = new JdbcTemplate(source);
        assertThrows(LeaseException.class, () -> work.own(name, () -> {
            jdbc.update("CALL pay_and_commit(?)", name);
            revokeAndEdit(name);
            return jdbc.update("CALL pay_and_commit(?)", name);
        }));
        assertEquals(1, paid(name));
    }

    @Test
    void aProcedureIsOutputOnlyIfItHasCommitted() throws Exception {
        assumeTrue(IS_MYSQL);
        var jdbc = new JdbcTemplate(source);
        for (String procedure : List.of("pay", "pay_and_commit")) {
            assertThrows(IllegalStateException.class, () -> work.own(name, () -> {
                jdbc.update("CALL " + procedure + "(?)", name);
                throw new IllegalStateException("halfway");
            }));
            edit(name);
        }
        assertThrows(BasisChangedException.class, () -> work.own(name, () -> jdbc.update(PAY, name)));
        assertEquals(1, paid(name));
    }

    @Test
    void aProcedureCommitsOnlyAtItsEndAndKeepsItsRowsIfItFails() throws Exception {
        assumeTrue(IS_MYSQL);
        try (Connection blocker = OTHER.getDataSource().getConnection()) {
            blocker.createStatement().execute("DO GET_LOCK('" + name + "', 60)");
            var call = new FutureTask<>(() -> work.leased(name,
                    () -> new JdbcTemplate(source).update("CALL pay_wait_and_fail(?)", name)));
            new Thread(call).start();
            String waits = "SELECT 1 FROM information_schema.processlist WHERE state = 'User lock'";
            Awaitility.await().until(() -> !OTHER.queryForList(waits).isEmpty());
            assertEquals(0, paid(name));
            blocker.createStatement().execute("DO RELEASE_ALL_LOCKS()");
            assertInstanceOf(DataAccessException.class, assertThrows(ExecutionException.class, call::get).getCause());
        }
        assertEquals(1, paid(name));
    }

    @Test
    void aLostAttemptThatCommittedNothingBlocksNoRetryDespiteSeveralDataSources() throws Exception {
        var jdbc = new JdbcTemplate(source);
        assertThrows(LeaseException.class, () -> work.own(name, () -> {
            jdbc.update(PAY, name);
            beans.getBean(Leasehold.class).cancel("settlement", name, "wrong rate");
            revokeAndEdit(name);
            return null;
        }));
        beans.getBean(Leasehold.class).send("settlement", "retry", name, Map.of("actor", "test", "reason", "test"));
        assertTrue(assertThrows(BasisChangedException.class, () -> work.own(name, () -> jdbc.update(PAY, name)))
                .hasFinished());
        assertEquals(1, paid(name));
    }

    /** Fails a run that is declared transactional, edits its row, and starts it again. */
    private void failEditAndRetry(Runnable inTransaction) {
        var options = beans.getBean(Leasehold.class).run("settlement", name).database(source)
                .resources("contract/" + name).transactional(true);
        var template = new TransactionTemplate(beans.getBean(PlatformTransactionManager.class));
        assertThrows(IllegalStateException.class, () -> options.execute(run -> template.execute(status -> {
            inTransaction.run();
            throw new IllegalStateException("halfway");
        })));
        edit(name);
        options.execute(run -> template.execute(status -> new JdbcTemplate(source).update(PAY, name)));
    }

    @Test
    void drawingAnIdIsNoOutput() {
        failEditAndRetry(() -> EntityManagerFactoryUtils
                .getTransactionalEntityManager(beans.getBean(EntityManagerFactory.class)).persist(new Receipt()));
        assertEquals(1, paid(name));
    }

    @Test
    void aWriteBesideTheTransactionIsOutput() {
        assertThrows(BasisChangedException.class, () -> failEditAndRetry(() -> {
            try (Connection beside = source.getConnection()) {
                pay(beside, name);
            } catch (SQLException error) {
                throw new AssertionError(error);
            }
        }));
        assertEquals(1, paid(name));
    }
}

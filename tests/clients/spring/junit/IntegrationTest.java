package shop;

import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.tracing.Span;
import io.micrometer.tracing.Tracer;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import javax.sql.DataSource;
import leasehold.HeldException;
import leasehold.Item;
import leasehold.LeaseException;
import leasehold.Leasehold;
import leasehold.Run;
import leasehold.spring.CurrentRun;
import leasehold.spring.ItemHandler;
import leasehold.spring.Leased;
import leasehold.spring.RowLeasedException;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.awaitility.Awaitility;
import org.jooq.DSLContext;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.mybatis.spring.SqlSessionFactoryBean;
import org.mybatis.spring.SqlSessionTemplate;
import org.springframework.boot.SpringBootVersion;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ReflectionUtils;

/** The starter with other libraries, on a real coordinator. The brokers are known only to spring.kafka. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class IntegrationTest {
    private static final boolean IS_BOOT_4 = SpringBootVersion.getVersion().startsWith("4");
    private static final JdbcTemplate OTHER = new JdbcTemplate(new DriverManagerDataSource(System.getenv("DATABASE")));
    private static final Map<String, Item> ITEMS = new ConcurrentHashMap<>();
    private static final Map<String, String> TRACES = new ConcurrentHashMap<>();
    private static ConfigurableApplicationContext beans;
    private static Leasehold client;
    private static Shop.Work work;

    record Due(LocalDate dueDay, BigDecimal amount) {}

    record Ordered(String name) {}

    interface Rates {
        @Select("SELECT rate FROM contract WHERE name = #{name}")
        int read(String name);

        @Update("UPDATE contract SET rate = 1 WHERE name = #{name}")
        void cut(String name);
    }

    @EnableAutoConfiguration
    static class Application {
        @Bean
        Rates rates(DataSource source) throws Exception {
            var factory = new SqlSessionFactoryBean();
            factory.setDataSource(source);
            factory.getObject().getConfiguration().addMapper(Rates.class);
            return new SqlSessionTemplate(factory.getObject()).getMapper(Rates.class);
        }

        @Bean
        SimpleAsyncTaskScheduler scheduler() { // what Spring Boot uses for virtual threads
            return new SimpleAsyncTaskScheduler();
        }
    }

    static class Listeners {
        @ItemHandler(kind = "delivery")
        public void take(Item item) {
            TRACES.put(item.name(), beans.getBean(Tracer.class).currentSpan().context().traceId());
            ITEMS.put(item.name(), item);
            item.finish(Map.of("echo", item.payload()));
        }

        @Leased(kind = "settlement", name = "daily", again = true, expectEvery = "1s")
        public void daily() {}

        @TransactionalEventListener
        @Leased(kind = "settlement", name = "#{#event.name()}")
        public void onOrder(Ordered event) throws Exception {
            work.tx(() -> pay(event.name()));
        }
    }

    @BeforeAll
    static void start() {
        Awaitility.setDefaultTimeout(Duration.ofSeconds(60));
        beans = new SpringApplicationBuilder(Application.class, Shop.Work.class, Listeners.class).run(
                "--spring.datasource.url=" + System.getenv("DATABASE"), "--leasehold.use-spring-kafka=true",
                "--spring.kafka.bootstrap-servers=" + System.getenv("BROKERS"), "--spring.kafka.properties.acks=1",
                "--spring.jackson.property-naming-strategy=SNAKE_CASE", "--spring.sql.init.mode=never",
                "--leasehold.answer-timeout=90s");
        client = beans.getBean(Leasehold.class);
        work = beans.getBean(Shop.Work.class);
    }

    @AfterAll
    static void stop() {
        beans.close();
    }

    private static int pay(String name) {
        return beans.getBean(JdbcTemplate.class).update("INSERT INTO payout (name) VALUES (?)", name);
    }

    private static String contract(String name) {
        OTHER.update("INSERT INTO contract VALUES (?, 70)", name);
        return name;
    }

    private static List<Object> outcome(String name) {
        return List.of(OTHER.queryForObject("SELECT state FROM lease.leases WHERE lease = ?", String.class, name),
                OTHER.queryForObject("SELECT count(*) FROM payout WHERE name = ?", int.class, name));
    }

    private static Item deliver(String name, Object payload) {
        client.pool("delivery").request(name, payload);
        await().until(() -> outcome(name).contains("finished"));
        return ITEMS.get(name);
    }

    private static JsonNode result(String name) {
        try (var results = client.results(Map.of())) {
            while (true) {
                var result = results.poll(Duration.ofSeconds(60));
                if (result.name().equals(name) && result.outcome().equals("finished")) {
                    return result.data().get("result");
                }
            }
        }
    }

    private static String health() throws Exception {
        Object indicator = beans.getBean("leaseholdHealthIndicator");
        var method = indicator.getClass().getMethod("health");
        ReflectionUtils.makeAccessible(method);
        return method.invoke(indicator).toString();
    }

    @Test
    void payloadsUseTheApplicationsMapperOnBoot4AndKeepTheirFormOnBoot3() {
        var due = new Due(LocalDate.of(2026, 6, 30), new BigDecimal("12345678901234567890.10"));
        Item item = deliver("due", due);
        assertEquals("2026-06-30", item.payload().path(IS_BOOT_4 ? "due_day" : "dueDay").asText());
        assertEquals(due, item.payload(Due.class));
        assertEquals(item.payload(), result("due").get("echo"));
    }

    @Test
    void aKotlinDataClassIsAPayload() throws Exception {
        Class<?> type = Class.forName("payouts.Invoice");
        Object invoice = deliver("kotlin", Map.of("payee", "ann")).payload(type);
        assertEquals("Invoice(payee=ann, lines=1)", invoice.toString());
        assertEquals(invoice, deliver("kotlin again", invoice).payload(type));
    }

    @Test
    void theApplicationsTreesArriveAsJsonWithEitherMapper() throws Exception {
        Class<?> type = Class.forName((IS_BOOT_4 ? "tools" : "com.fasterxml") + ".jackson.databind.ObjectMapper");
        Object tree = type.getMethod("readTree", String.class).invoke(beans.getBean(type), "{\"payee\": \"ann\"}");
        assertEquals("{\"payee\":\"ann\"}", deliver("tree", tree).payload().toString());
        try (var plain = Leasehold.builder().brokers(System.getenv("BROKERS")).build()) {
            plain.pool("delivery").request("nested", Map.of("to", tree));
        }
        await().until(() -> ITEMS.containsKey("nested"));
        assertEquals("ann", ITEMS.get("nested").payload().at("/to/payee").asText());
    }

    @Test
    void myBatisAndJooqThrowRowLeasedException() throws Exception {
        work.leased(contract("edited"), () -> {
            var fromMyBatis = assertThrows(RowLeasedException.class, () -> beans.getBean(Rates.class).cut("edited"));
            var fromJooq = assertThrows(RowLeasedException.class, () -> beans.getBean(DSLContext.class)
                    .execute("UPDATE contract SET rate = 1 WHERE name = 'edited'"));
            assertEquals(List.of("edited", "edited"), List.of(fromMyBatis.run(), fromJooq.run()));
            return null;
        });
    }

    @Test
    void myBatisServesNothingFromBeforeTheGrant() {
        var scope = new TransactionTemplate(beans.getBean(PlatformTransactionManager.class));
        scope.setPropagationBehavior(TransactionDefinition.PROPAGATION_SUPPORTS);
        Rates rates = beans.getBean(Rates.class);
        scope.executeWithoutResult(status -> {
            assertEquals(70, rates.read(contract("cached")));
            OTHER.update("UPDATE contract SET rate = 60 WHERE name = 'cached'");
            assertEquals(70, rates.read("cached"));
            client.run("settlement", "cached").execute(run -> assertEquals(60, rates.read("cached")));
        });
    }

    @Test
    void anAfterCommitListenerIsLeasedAndItsWorkCommits() throws Exception {
        work.tx(() -> {
            beans.publishEvent(new Ordered("ordered"));
            return pay("the order");
        });
        assertEquals(List.of("finished", 1), outcome("ordered"));
    }

    @Test
    void partitionsOfOneRunAreInsideTheGateTogether() throws Exception {
        var together = new CyclicBarrier(4);
        DataSource source = beans.getBean(DataSource.class);
        var threads = Executors.newCachedThreadPool();
        client.run("settlement", "partitions").execute(run -> {
            run.transaction(source, run::gate);
            var partitions = List.of("a", "b", "c", "d").stream().<Callable<Object>>map(key -> () -> {
                run.transaction(source, connection -> {
                    run.gate(connection);
                    assertTrue(run.once(connection, key));
                    together.await(30, TimeUnit.SECONDS);
                });
                return null;
            }).toList();
            for (var partition : threads.invokeAll(partitions)) {
                partition.get();
            }
        });
        threads.shutdown();
    }

    @Test
    void metersCountRunsRefusalsLossesRenewalsAndItems() {
        MeterRegistry meters = beans.getBean(MeterRegistry.class);
        Run run = client.run("file-write", "metered").ttl(Duration.ofSeconds(9)).start();
        var refusal = assertThrows(HeldException.class, () -> client.run("file-write", "metered").start());
        assertTrue(refusal.getMessage().startsWith("file-write/metered is held by " + client.holder() + " until 2"));
        await().until(() -> meters.find("leasehold.renewals").tag("kind", "file-write").timer() != null);
        client.cancel("file-write", "metered", "test");
        await().until(() -> meters.find("leasehold.runs").tag("outcome", "lost").timer() != null);
        client.run("file-write", "metered too").start().finish();
        deliver("counted", null);
        assertEquals(1, meters.get("leasehold.runs").tags("kind", "file-write", "outcome", "finished").timer().count());
        assertEquals(1, meters.get("leasehold.refusals").tag("outcome", "held").counter().count());
        assertEquals(1, meters.get("leasehold.losses").tag("kind", "file-write").counter().count());
        await().until(() -> meters.find("leasehold.items").tag("outcome", "finished").counter() != null);
        assertEquals(false, run.isHeld());
    }

    @Test
    void commandsCarryTheTraceAndHandlersContinueIt() throws Exception {
        Tracer tracer = beans.getBean(Tracer.class);
        Span span = tracer.nextSpan().start();
        var scope = tracer.withSpan(span);
        try (scope) {
            work.leased(contract("traced"), () -> null);
            deliver("traced item", null);
        }
        String query = "SELECT DISTINCT traceparent FROM lease.timeline WHERE subject = ? AND event = ?";
        for (var event : Map.of("traced", "finished", "traced item", "requested").entrySet()) {
            String header = OTHER.queryForObject(query, String.class, event.getKey(), event.getValue());
            assertTrue(header.contains(span.context().traceId() + "-" + span.context().spanId()), header);
        }
        assertEquals(span.context().traceId(), TRACES.get("traced item"));
        deliver("untraced", null);
        deliver("untraced too", null);
        assertNotEquals(TRACES.get("untraced"), TRACES.get("untraced too"));
    }

    @Test
    void aRunThatExpectsToRecurIsReportedWhenItDoesNot() {
        beans.getBean(Listeners.class).daily();
        await().until(() -> !OTHER.queryForList("SELECT 1 FROM lease.jobs WHERE is_overdue").isEmpty());
    }

    @Test
    void healthIsDownForAMissingTopicOrARefusedWorker() throws Exception {
        await().until(() -> health().startsWith("UP"));
        try (var worker = client.worker("cleanup").ttl(Duration.ofDays(1)).start(item -> { })) {
            await().until(() -> health().matches("DOWN.*" + worker.holder() + ".*ttl_above_maximum.*"));
        }
        try (var lost = Leasehold.builder().brokers(System.getenv("BROKERS")).topicPrefix("absent.").build()) {
            assertInstanceOf(LeaseException.class, assertThrows(RuntimeException.class, lost::checkHealth));
        }
    }

    @Test
    @Order(Integer.MAX_VALUE)
    void shutdownWaitsForAScheduledRun() throws Exception {
        DataSource source = beans.getBean(DataSource.class);
        var begun = new CountDownLatch(1);
        var closed = new CompletableFuture<Boolean>();
        beans.getBean(SimpleAsyncTaskScheduler.class).schedule(() -> {
            try {
                work.own(contract("late"), () -> {
                    begun.countDown();
                    closed.completeOnTimeout(false, 5, TimeUnit.SECONDS).get(); // longer than a shutdown takes
                    CurrentRun.get().check();
                    return new JdbcTemplate(source).update("INSERT INTO payout (name) VALUES ('late')");
                });
            } catch (Exception error) {
                throw new IllegalStateException(error);
            }
        }, Instant.now());
        begun.await();
        beans.close();
        closed.complete(true);
        assertEquals(List.of("finished", 1), outcome("late"));
    }
}

package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import jakarta.persistence.EntityManager;
import jakarta.persistence.PersistenceContext;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import leasehold.Every;
import leasehold.Handler;
import leasehold.JobCalendar;
import leasehold.JobCall;
import leasehold.JobPeriod;
import leasehold.Rehearsal;
import org.hibernate.boot.spi.SessionFactoryOptions;
import org.hibernate.cache.cfg.spi.DomainDataRegionBuildingContext;
import org.hibernate.cache.cfg.spi.DomainDataRegionConfig;
import org.hibernate.cache.spi.support.DomainDataStorageAccess;
import org.hibernate.cache.spi.support.RegionFactoryTemplate;
import org.hibernate.cache.spi.support.StorageAccess;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.spi.SharedSessionContractImplementor;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.test.context.TestPropertySource;

/** Jobs that pay at two rates after an edit, and correct ones that look alike. The reset leaves the rates alone. */
@Import(EditsTest.Rates.class)
@TestPropertySource(properties = {"spring.jpa.properties.hibernate.cache.region.factory_class=shop.EditsTest$Regions",
    "spring.jpa.properties.jakarta.persistence.sharedCache.mode=ALL"})
class EditsTest extends Shapes {
    private static final String PAYOUT = "payout.period";
    private static final List<Integer> IDS = IntStream.rangeClosed(1, 40).boxed().toList();

    @Autowired Rates rates;
    @PersistenceContext EntityManager entities;

    @EnableCaching
    static class Rates {
        @Autowired JdbcTemplate jdbc;

        @Bean
        static CacheManager caches() {
            return new ConcurrentMapCacheManager();
        }

        @Cacheable("rates")
        public int of(int id) {
            return jdbc.queryForObject("SELECT rate FROM contract WHERE id = ?", int.class, id);
        }
    }

    /** The storage of Hibernate's second-level cache. */
    public static class Regions extends RegionFactoryTemplate {
        private record Region(Map<Object, Object> values) implements DomainDataStorageAccess {
            public Object getFromCache(Object key, SharedSessionContractImplementor session) {
                return values.get(key);
            }

            public void putIntoCache(Object key, Object value, SharedSessionContractImplementor session) {
                values.put(key, value);
            }

            public boolean contains(Object key) {
                return values.containsKey(key);
            }

            public void evictData() {
                values.clear();
            }

            public void evictData(Object key) {
                values.remove(key);
            }

            public void release() {}
        }

        protected DomainDataStorageAccess createDomainDataStorageAccess(DomainDataRegionConfig config,
                DomainDataRegionBuildingContext context) {
            return new Region(new ConcurrentHashMap<>());
        }

        protected StorageAccess createQueryResultsRegionStorageAccess(String name, SessionFactoryImplementor factory) {
            return new Region(new ConcurrentHashMap<>());
        }

        protected StorageAccess createTimestampsRegionStorageAccess(String name, SessionFactoryImplementor factory) {
            return new Region(new ConcurrentHashMap<>());
        }

        protected void prepareForUse(SessionFactoryOptions options, Map<String, Object> settings) {}

        protected void releaseFromUse() {}
    }

    @BeforeEach
    void addRates() {
        jdbc.batchUpdate("CREATE TABLE contract (id int PRIMARY KEY, rate int)",
                "CREATE TABLE charge (rate decimal(3, 2) CHECK (rate <= 0.7), weight float)",
                "INSERT INTO charge VALUES (0.7, 0.1)");
        IDS.forEach(id -> jdbc.update("INSERT INTO contract VALUES (?, 70)", id));
    }

    @AfterEach
    void findRatesUnchanged() {
        List<Object> found = List.of(sum("rate", "contract"), charge(),
                jdbc.queryForObject("SELECT weight FROM charge", float.class));
        jdbc.batchUpdate("DROP TABLE contract", "DROP TABLE charge");
        assertEquals(List.of(2800, 70, 0.1f), found);
    }

    private int rate(int id) {
        return jdbc.queryForObject("SELECT rate FROM contract WHERE id = ?", int.class, id);
    }

    private int charge() {
        return jdbc.queryForObject("SELECT rate FROM charge", BigDecimal.class).movePointRight(2).intValue();
    }

    private void pay(int sale, int amount) {
        jdbc.update("INSERT INTO payout (period, sale_id, amount, status) VALUES (?, ?, ?, 'NEW')", JUNE, sale, amount);
    }

    private Handler<JobPeriod, Exception> paying(IntUnaryOperator amount) {
        return job -> job.inChunks(0, each(sale -> pay(sale, amount.applyAsInt(sale))));
    }

    private void rehearse(JobCall call, Handler<JobPeriod, Exception> code, Consumer<Rehearsal> more) throws Exception {
        kit.rehearse(this::reset, () -> call.execute(code), more);
    }

    @Test
    void aOneToOneTableThatIsOnlyLoaded() throws Exception {
        jdbc.execute("CREATE TABLE detail (contract_id int, note varchar(9))");
        try {
            var code = paying(id -> jdbc.queryForObject("SELECT c.rate FROM contract c LEFT JOIN detail d "
                    + "ON d.contract_id = c.id WHERE c.id = ?", int.class, id));
            passes(job(PAYOUT).exempt("sale"), code);
            fails(() -> rehearse(job(PAYOUT).exempt("sale"), code, Rehearsal::failOnDoubts), "exempt = \"detail\"",
                    "watch = \"SELECT * FROM detail\"", "[unprotected_read]");
            rehearse(job(PAYOUT).exempt("sale", "detail"), code, Rehearsal::failOnDoubts);
            rehearse(job(PAYOUT).exempt("sale"), code, one -> one.guarded("contract", "detail").failOnDoubts());
        } finally {
            jdbc.execute("DROP TABLE detail");
        }
    }

    @Test
    void anIntegerRateOfOne() {
        jdbc.update("UPDATE contract SET rate = 1");
        fails(job(PAYOUT), paying(rates::of), "an edit (contract.rate + 1)", "@Cacheable");
        jdbc.update("UPDATE contract SET rate = 70");
    }

    @Test
    void aCacheableRate() throws Exception {
        IDS.forEach(rates::of); // as an earlier test may have
        fails(job(PAYOUT), paying(rates::of), "an edit (contract.rate + 8)", "amount=78", "@Cacheable");
        passes(job(PAYOUT), paying(this::rate));
    }

    @Test
    void hibernatesSecondLevelCache() {
        fails(job(PAYOUT), paying(id -> entities.find(Distributor.Contract.class, id).rate), "amount=78", "a cache");
    }

    @Test
    void aField() throws Exception {
        Map<Integer, Integer> kept = new HashMap<>();
        Handler<JobPeriod, Exception> code = paying(id -> kept.computeIfAbsent(id, this::rate));
        fails(job(PAYOUT), code, "reads contract.rate only in its first run", "a field");
        passes(job(PAYOUT), job -> {
            kept.clear();
            code.handle(job);
        });
    }

    @Test
    void aTableThatIsReadBeforeTheLoop() throws Exception {
        Handler<JobPeriod, Exception> code = job -> {
            int charge = charge();
            paying(id -> charge).handle(job);
        };
        fails(job(PAYOUT), code, "charge.rate - 0.1", "charge is neither guarded nor watched");
        passes(job(PAYOUT).watch("SELECT rate FROM charge"), code);
        passes(job(PAYOUT).reads("charge/*"), code);
        passes(job(PAYOUT).exempt("charge"), code);
        rehearse(job(PAYOUT), code, own -> own.guarded("CHARGE"));
        rehearse(job(PAYOUT), code, own -> own.edits(false));
    }

    @Test
    void aTableThatAWatchHasOnlyAsAnAlias() throws Exception {
        var code = paying(id -> charge());
        JobCall call = job(PAYOUT).exempt("sale").watch("SELECT id AS charge FROM contract");
        fails(call, code, "charge is neither guarded nor watched");
        rehearse(call.watch("SELECT rate FROM charge"), code, Rehearsal::failOnDoubts);
    }

    @Test
    void aTableThatIsReadAndWritten() throws Exception {
        Consumer<Integer> settle = sale -> {
            pay(sale, jdbc.queryForObject("SELECT amount FROM sale WHERE id = ?", int.class, sale));
            jdbc.update("UPDATE sale SET settled_at = CURRENT_TIMESTAMP WHERE id = ?", sale);
        };
        var batches = new Batches(beans);
        for (Handler<JobPeriod, Exception> work : List.<Handler<JobPeriod, Exception>>of(
                job -> job.inChunks(0, each(settle::accept)),
                job -> batches.launch(batches.job().start(batches.step("pay", IDS, chunk -> chunk.forEach(settle))
                        .build()).build(), job))) {
            Handler<JobPeriod, Exception> code = job -> {
                job.onStartOver(() -> jdbc.batchUpdate("DELETE FROM payout", "UPDATE sale SET settled_at = NULL"));
                work.handle(job);
            };
            fails(job(PAYOUT), code, "sale is neither guarded nor watched");
            passes(job(PAYOUT).watch("SELECT id, amount FROM sale"), code);
        }
    }

    @Test
    void guardsThatCannotBeKnownAreAssumedUntilTheyAreNamed() throws Exception {
        JobCall call = kit.client().job("sales", JUNE).reads("deal/*").output(PAYOUT);
        passes(call, paying(this::rate));
        fails(() -> rehearse(call, paying(this::rate), Rehearsal::guarded), "contract is neither guarded");
        assertThrows(IllegalArgumentException.class, () -> rehearse(call, paying(this::rate), own -> own.guarded("x")));
    }

    @Test
    void aSingleTransaction() throws Exception {
        var batches = new Batches(beans);
        JobPeriod.Action work = () -> IDS.forEach(id -> pay(id, rate(id)));
        passes(job(PAYOUT), job -> job.step("pay", work));
        passes(job(PAYOUT), job -> batches.launch(batches.job().start(batches.tasklet("pay", work)).build(), job));
        fails(job(PAYOUT), job -> batches.launch(batches.job().start(batches.step("pay", IDS.subList(0, 9),
                chunk -> chunk.forEach(this::pay)).build()).build(), job), "only one chunk");
    }

    @Test
    void aWriterThatOnlyAddsUp() throws Exception {
        var batches = new Batches(beans);
        rehearse(job("summary.period"), job -> {
            int[] total = {0};
            batches.launch(batches.job()
                    .start(batches.step("add", IDS, chunk -> chunk.forEach(id -> total[0] += rate(id))).build())
                    .next(batches.tasklet("store", () -> summarize(total[0]))).build(), job);
        }, own -> { });
        assertEquals(2800, sum("total", "summary"));
    }

    @Test
    void softDeletedOutput() throws Exception {
        JobCall call = job("payout.period WHERE status = 'NEW'", "fee.payout_id REFERENCES payout.id");
        for (boolean isFaulty : new boolean[] {false, true}) {
            Handler<JobPeriod, Exception> code = job -> {
                job.onStartOver(() -> jdbc.update("UPDATE payout SET status = 'DELETED' WHERE status = 'NEW'"));
                job.inChunks(0, each(sale -> {
                    pay(sale, rate(sale));
                    jdbc.update("INSERT INTO fee SELECT id, period FROM payout WHERE sale_id = ? AND status = 'NEW'",
                            sale);
                    if (isFaulty) {
                        pay(sale);
                    }
                }));
            };
            if (isFaulty) {
                fails(call, code, "started over", "status=PENDING");
            } else {
                passes(call, code);
            }
        }
    }

    @Test
    void theLongestDelay() throws Exception {
        kit.setTime(Instant.parse("2027-07-10T00:00:00Z"));
        var months = JobCalendar.of(Every.MONTH, JUNE, "UTC").delay(Duration.ofDays(366));
        passes(kit.client().job("sales", months).reads("contract/*").output(PAYOUT), paying(this::rate));
    }
}

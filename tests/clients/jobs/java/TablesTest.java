package shop;

import static leasehold.JobOutcome.FINISHED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.persistence.EntityManagerFactory;
import java.util.List;
import java.util.stream.IntStream;
import leasehold.BasisChangedException;
import leasehold.Handler;
import leasehold.JobCall;
import leasehold.JobPeriod;
import leasehold.NotCommittedException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.batch.item.database.builder.JpaPagingItemReaderBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.orm.jpa.SharedEntityManagerCreator;

/** The tables that chunks read and write, as the server shows them. */
@ExtendWith(OutputCaptureExtension.class)
class TablesTest extends Earnings {
    private static final String CREDIT = "UPDATE wallet SET balance = balance + 1 WHERE id = 1";
    private static final boolean IS_MYSQL = !System.getenv("DATABASE").startsWith("jdbc:postgresql");

    private static void showLocks(boolean isOn) {
        if (IS_MYSQL) {
            OTHER.update("UPDATE performance_schema.setup_instruments SET enabled = ? WHERE name = ?",
                    isOn ? "YES" : "NO", "wait/lock/metadata/sql/mdl");
        }
    }

    @BeforeEach
    void prepare() {
        showLocks(true);
        OTHER.batchUpdate("CREATE OR REPLACE VIEW exchange AS SELECT amount FROM receipt",
                "CREATE TABLE IF NOT EXISTS fee (wallet_id int, FOREIGN KEY (wallet_id) REFERENCES wallet (id))");
    }

    @AfterEach
    void tidy() {
        OTHER.execute("DROP TABLE fee");
    }

    /** Each chunk also runs the statements. */
    private Handler<JobPeriod, RuntimeException> payAnd(String... statements) {
        return job -> job.inChunks(0, after -> {
            List.of(statements).forEach(jdbc::execute);
            return earn(job.period(), after, "1 = 1");
        });
    }

    private void interrupt(JobCall call, Handler<JobPeriod, RuntimeException> code) {
        failAt(20);
        assertThrows(ArithmeticException.class, () -> call.execute(code));
        setRate(60);
    }

    private void assertReported(String words, CapturedOutput log) throws Exception {
        assertTrue(log.toString().contains(words) && stuck().contains("unprotected") && stuck().contains(words),
                stuck());
    }

    @Test
    void anUnprotectedTableIsListedUntilItIsExempt(CapturedOutput log) throws Exception {
        assertEquals(FINISHED, monthly().execute(payAnd("SELECT * FROM exchange", "SELECT * FROM album")));
        assertReported("read album, receipt, which is neither", log); // album has a guard, but is not in reads
        setDay("2024-08-01");
        assertEquals(FINISHED, beans.getBean(Monthly.class).settle(name,
                payAnd("SELECT * FROM exchange")::handle));
        assertFalse(stuck().contains("unprotected"), stuck());
    }

    @Test
    void aTableThatAWatchHasOnlyAsAnAliasIsADoubt(CapturedOutput log) throws Exception {
        assertEquals(FINISHED, june().watch("SELECT id AS receipt FROM contract")
                .execute(payAnd("SELECT * FROM receipt")));
        assertReported("read receipt, which is neither", log);
        String plan = OTHER.queryForList("SELECT last_position FROM leasehold_job WHERE run LIKE ?", String.class,
                "%/" + name + "/" + JUNE).toString();
        assertTrue(plan.contains("doubts"), plan);
    }

    @Test
    void guardedWatchedAndWrittenTablesRaiseNoAlarm(CapturedOutput log) throws Exception {
        assertEquals(FINISHED, monthly().watch("SELECT amount FROM exchange WHERE amount > ?", 0).execute(payAnd(
                "SELECT * FROM share", "SELECT * FROM receipt", "INSERT INTO fee VALUES (1)", "SELECT * FROM fee")));
        assertEquals(FINISHED, client.job(name + "-2", MONTHS).reads().after(name).execute(job -> job.step("send",
                () -> jdbc.update("INSERT INTO transfer SELECT period, contract_id FROM earning"))));
        assertFalse(log.toString().contains("its chunks") || stuck().contains("unprotected"), log + stuck());
    }

    @Test
    void aWriteThatTheDiscardLeavesBlocksAJobWithOutput() throws Exception {
        interrupt(june(), payAnd(CREDIT));
        assertSays("have written wallet",
                assertThrows(BasisChangedException.class, () -> june().execute(payAnd(CREDIT))));
        assertListed(JUNE, "have written wallet");
        assertEquals("2024-06 20 20 1400", earned());
        assertEquals(FINISHED, june().execute(job -> {
            job.onStartOver(() -> jdbc.batchUpdate("DELETE FROM earning", "UPDATE wallet SET balance = 0"));
            payAnd(CREDIT).handle(job);
        }));
        assertEquals(5, OTHER.queryForObject("SELECT sum(balance) FROM wallet", int.class));
    }

    @Test
    void anExemptLogIsLeft() {
        interrupt(june(), payAnd(CREDIT));
        assertEquals(FINISHED, june().exempt("shop.Wallet").execute(payAnd(CREDIT)));
        assertEarned(60, JUNE);
    }

    @Test
    void aJobWithoutOutputStartsOverAndReportsIt(CapturedOutput log) throws Exception {
        JobCall call = client.job(name, JUNE).reads("contract/*");
        interrupt(call, payAnd(CREDIT));
        assertEquals(FINISHED, call.execute(job -> {
            job.onStartOver(() -> jdbc.update("DELETE FROM earning"));
            payAnd(CREDIT).handle(job);
        }));
        assertReported("have written wallet", log);
    }

    @Test
    void aBatchStepThatWritesAnotherTableDoesNotStartOver() {
        var batches = new Batches(beans);
        Handler<JobPeriod, Exception> code = job -> batches.launch(batches.job().start(batches.step("pay",
                IntStream.rangeClosed(1, 40).boxed().toList(), chunk -> {
                    hook(chunk.getItems().get(0));
                    chunk.forEach(id -> earn(JUNE, id));
                    jdbc.update(CREDIT);
                }).build()).build(), job);
        failAt(21);
        assertThrows(NotCommittedException.class, () -> june().execute(code));
        assertSays("have written wallet,", assertThrows(BasisChangedException.class, () -> june().execute(code)));
    }

    private Handler<JobPeriod, RuntimeException> payAndApart(String statement) {
        return job -> job.inChunks(0, after -> {
            royalties.apart(() -> jdbc.update(statement));
            return earn(job.period(), after, "1 = 1");
        });
    }

    @Test
    void anUpdateInAnotherTransactionIsReported(CapturedOutput log) throws Exception {
        assertEquals(FINISHED, june().execute(payAndApart("INSERT INTO wallet VALUES (1, 0) ON "
                + (IS_MYSQL ? "DUPLICATE KEY UPDATE" : "CONFLICT (id) DO UPDATE SET") + " balance = 1")));
        assertReported("update wallet in another transaction", log);
    }

    @Test
    void anAuditRowOrAnExemptTableIsNot(CapturedOutput log) throws Exception {
        assertEquals(FINISHED, monthly().execute(payAndApart("INSERT INTO audit VALUES ('update')")));
        setDay("2024-08-01");
        assertEquals(FINISHED, monthly().exempt("wallet").execute(payAndApart(CREDIT)));
        assertFalse(log.toString().contains("its chunks") || stuck().contains("unprotected"), log + stuck());
    }

    /** The reader saves its page's changed entities in a transaction of its own, when it reads the next page. */
    private void creditInAJpaReader(boolean merges) throws Exception {
        EntityManagerFactory factory = beans.getBean(EntityManagerFactory.class);
        var reader = new JpaPagingItemReaderBuilder<Distributor.Wallet>().name("wallets")
                .entityManagerFactory(factory).queryString("select w from Wallet w order by w.id").pageSize(10).build();
        var batches = new Batches(beans);
        assertEquals(FINISHED, june().execute(job -> batches.launch(batches.job().start(batches.step("pay", reader,
                chunk -> chunk.forEach(wallet -> {
                    wallet.balance++;
                    earn(JUNE, wallet.id);
                    if (merges) {
                        SharedEntityManagerCreator.createSharedEntityManager(factory).merge(wallet);
                    }
                })).build()).build(), job)));
        assertEquals(40, OTHER.queryForObject("SELECT sum(balance) FROM wallet", int.class));
    }

    @Test
    void anEntityThatOnlyAJpaReaderSavesIsReported(CapturedOutput log) throws Exception {
        creditInAJpaReader(false);
        assertReported("update wallet in another transaction", log);
    }

    @Test
    void anEntityThatTheWriterMergesIsNot(CapturedOutput log) throws Exception {
        creditInAJpaReader(true);
        assertFalse(log.toString().contains("its chunks") || stuck().contains("unprotected"), log + stuck());
    }

    @Test
    void aServerThatCannotTellIsMentionedOnce(CapturedOutput log) {
        showLocks(false);
        setDay("2024-08-01");
        assertEquals(FINISHED, monthly().execute(this::pay));
        assertEquals(IS_MYSQL ? 1 : 0, log.toString().lines().filter(line -> line.contains("cannot see")).count());
    }

    @Test
    void aStartOverThatCannotSeeTheTablesIsReportedIfAWriteMayBeLeft() throws Exception {
        showLocks(false);
        for (String period : List.of("plain", "undone", IS_MYSQL ? "left" : "none")) {
            JobCall call = client.job(name, period).reads("contract/*").output(OUTPUT);
            Handler<JobPeriod, RuntimeException> code = job -> {
                if (period.equals("undone")) {
                    job.onStartOver(() -> jdbc.batchUpdate("DELETE FROM earning", "UPDATE wallet SET balance = 0"));
                }
                payAnd(List.of("undone", "left").contains(period) ? CREDIT : "SELECT 1").handle(job);
            };
            setRate(70);
            interrupt(call, code);
            failAt(20);
            assertThrows(ArithmeticException.class, () -> call.execute(code));
            assertEquals(FINISHED, call.execute(code));
            assertEquals(period.equals("left"), stuck().contains("could not see which tables"), period + stuck());
        }
    }

    @Test
    void theOutboxIsNoOutput() throws Exception {
        leasectl(List.of("outbox", "install", "--app-database", System.getenv("APP_DATABASE")));
        var code = payAnd(IS_MYSQL ? "CALL leasehold_enqueue('files', 'a', NULL, 3600)"
                : "SELECT lease_outbox.enqueue('files', 'a', NULL, interval '1 h')");
        interrupt(june(), code);
        assertEquals(FINISHED, june().execute(code));
        assertEquals("", stuck());
    }

    @Test
    void aWatchThatTheJobChangesIsNamedAsTheCause() throws Exception {
        JobCall call = june().exempt("wallet").watch("SELECT balance FROM wallet");
        assertSays("its own chunks", assertThrows(BasisChangedException.class, () -> call.execute(payAnd(CREDIT))));
        assertListed(JUNE, "its own chunks");
        hooks.put(10, () -> OTHER.update(CREDIT));
        assertFalse(assertThrows(BasisChangedException.class, () -> call.execute(this::pay)).getMessage()
                .contains("its own chunks"));
    }
}

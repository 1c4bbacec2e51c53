package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.sql.PreparedStatement;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import leasehold.Every;
import leasehold.Handler;
import leasehold.JobCalendar;
import leasehold.JobPeriod;
import leasehold.Rehearsal;
import leasehold.TestLeasehold;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.support.ScheduledMethodRunnable;
import org.springframework.transaction.annotation.Transactional;

/** Settlements in loops, each rehearsed in a faulty and a corrected form. */
class LoopShapesTest extends Shapes {
    private static final String PAYOUT = "payout.period";

    private void payAll(JobPeriod job) {
        job.inChunks(0, each(this::pay));
    }

    private Handler<JobPeriod, Exception> payAnd(IntConsumer more, JobPeriod.Action discard) {
        return job -> {
            job.onStartOver(discard);
            job.inChunks(0, each(sale -> {
                pay(sale);
                more.accept(sale);
            }));
        };
    }

    @Test
    void generatedValuesRaiseNoAlarm() throws Exception {
        Rehearsal.Report report = passes(job(PAYOUT, "fee.period"), job -> job.inChunks(0, each(sale -> {
            pay(sale);
            jdbc.update("INSERT INTO fee SELECT id, period FROM payout WHERE sale_id = ?", sale);
        })));
        assertEquals(new Rehearsal.Report(16, Set.of("fee", "history", "payout", "sale", "summary", "wallet"),
                Set.of("fee.payout_id", "payout.code", "payout.created_at", "payout.epoch_seconds", "payout.id")),
                report);
    }

    @Test
    void aTotalInAVariable() throws Exception {
        fails(job(PAYOUT, "summary.period"), job -> {
            int[] total = {0};
            job.inChunks(0, each(sale -> {
                pay(sale);
                total[0] += 70;
            }));
            job.step("summary", () -> summarize(total[0]));
        }, "after chunk 1 of 5 of 'main' in settlement/sales/2026-06", "expected: period=2026-06, total=2800",
                "found: period=2026-06, total=2100", "kept in memory");
        passes(job(PAYOUT, "summary.period"), job -> {
            payAll(job);
            job.step("summary", () -> summarize(sum("amount", "payout")));
        });
    }

    @Test
    void aDeleteBeforeTheLoop() throws Exception {
        Handler<JobPeriod, Exception> code = job -> {
            jdbc.update("DELETE FROM payout");
            payAll(job);
        };
        fails(job(), code, "payout has 30 rows instead of 40", "must move into onStartOver");
        passes(job(PAYOUT), code);
        passes(job(), payAnd(sale -> { }, this::discard));
    }

    @Test
    void aDiscardThatForgetsAFlag() throws Exception {
        for (boolean isFaulty : new boolean[] {true, false}) {
            Handler<JobPeriod, Exception> code = job -> {
                if (!isFaulty) {
                    job.onStartOver(() -> jdbc.batchUpdate("DELETE FROM payout", "UPDATE sale SET settled_at = NULL"));
                }
                job.inChunks(0, each("settled_at IS NULL", sale -> {
                    pay(sale);
                    jdbc.update("UPDATE sale SET settled_at = CURRENT_TIMESTAMP WHERE id = ?", sale);
                }));
            };
            if (isFaulty) {
                fails(job(PAYOUT), code, "started over", "does not undo the changes to sale");
            } else {
                passes(job(PAYOUT), code);
            }
        }
    }

    @Test
    void aDiscardThatForgetsABalance() throws Exception {
        fails(job(), payAnd(this::credit, () -> jdbc.update("DELETE FROM payout")), "balance=140",
                "does not undo the changes to wallet");
        passes(job(), payAnd(this::credit, this::discard));
    }

    @Test
    void aCreditUnderRequiresNew() {
        fails(job(), payAnd(sale -> royalties.apart(() -> credit(sale)), this::discard), "inside chunk 1",
                "balance=140", "REQUIRES_NEW");
    }

    @Test
    void allOutputUnderRequiresNew() {
        fails(job(PAYOUT), job -> job.inChunks(0, each(sale -> royalties.apart(() -> pay(sale)))), "inside chunk 1",
                "did not finish", "REQUIRES_NEW");
    }

    @Test
    void aCreditAfterTheCommit() {
        fails(job(), payAnd(sale -> beans.publishEvent(new Paid(() -> credit(sale))), this::discard), "after chunk 1",
                "balance=0", "AFTER_COMMIT");
    }

    @Test
    void pagesOfAShrinkingSetFailTheCheck() {
        fails(job(PAYOUT), job -> {
            job.inChunks(0, page -> {
                List<Integer> ids = jdbc.queryForList("SELECT id FROM sale WHERE id NOT IN "
                        + "(SELECT sale_id FROM payout) ORDER BY id LIMIT 10 OFFSET " + 10 * page, Integer.class);
                ids.forEach(this::pay);
                return ids.isEmpty() ? null : page + 1;
            });
            job.check("total", () -> sum("amount", "payout") == sum("amount", "sale"));
        }, "even without a crash", "check 'total' failed");
    }

    @Test
    void moneyThatIsSentWithThePayoutsId() throws Exception {
        Consumer<Rehearsal> options = own -> own.compare("bank", () -> bank.values().stream().sorted().toList());
        fails(() -> kit.rehearse(this::reset, () -> job().execute(payAnd(sale -> bank.put(jdbc.queryForObject(
                "SELECT code FROM payout WHERE sale_id = ?", String.class, sale), sale), this::discard)), options),
                "The value 'bank' differs", "idempotency key");
        var months = JobCalendar.of(Every.MONTH, JUNE, "UTC");
        kit.setTime(Instant.parse("2026-07-01T00:00:00Z"));
        Rehearsal.Report report = kit.rehearse(this::reset, () -> {
            kit.client().job("transfers", months).reads().after("sales").execute(job -> job.inChunks(0, each(sale -> {
                bank.put(job.period() + "/" + sale, sale);
                jdbc.update("UPDATE payout SET status = 'SENT' WHERE sale_id = ?", sale);
            })));
            kit.client().job("sales", months).reads("contract/*").output(PAYOUT).execute(this::payAll);
        }, options);
        assertEquals(List.of(24, 40), List.of(report.crashes(), bank.size()));
    }

    @Test
    void aLogOfAttemptsIsIgnoredOnRequest() throws Exception {
        Handler<JobPeriod, Exception> code = job -> {
            jdbc.update("INSERT INTO history VALUES (?)", job.period());
            payAll(job);
        };
        fails(job(PAYOUT), code, "history has 2 rows instead of 1", "ignore it");
        kit.rehearse(this::reset, () -> job(PAYOUT).execute(code), own -> own.ignore("HISTORY", "payout.status"));
        assertTrue(assertThrows(IllegalArgumentException.class, () -> kit.rehearse(this::reset,
                () -> job(PAYOUT).execute(code), own -> own.ignore("typo"))).getMessage().contains("ignore typo"));
    }

    @Test
    void parallelParts() throws Exception {
        passes(job(PAYOUT), job -> job.inParts("pay", 2, 0,
                (part, after) -> each("mod(id, 2) = " + part, this::pay).call(after)));
    }

    @Test
    void aTotalThatOutlivesTheRunIsNoVaryingColumn() {
        int[] total = {0};
        fails(job(PAYOUT, "summary.period"), job -> {
            job.inChunks(0, each(sale -> {
                pay(sale);
                total[0] += 70;
            }));
            job.step("summary", () -> summarize(total[0]));
        }, "Two undisturbed runs", "total=5600", "singleton");
    }

    @Test
    void aRehearsalThatWouldProveNothingIsRefused() {
        sales = 10;
        fails(job(PAYOUT), this::payAll, "only one chunk");
        sales = 40;
        fails(job(), job -> job.inChunks(0, each(sale -> { })), "changed none of the tables");
        fails(() -> kit.rehearse(this::reset, () -> { }), "must use the kit's client");
    }

    @Test
    @Transactional
    void aTestsTransactionIsRefused() {
        assertTrue(assertThrows(IllegalStateException.class, () -> passes(job(PAYOUT), this::payAll)).getMessage()
                .contains("remove @Transactional"));
    }

    @Test
    void aTimerThatIsLeftOnIsRefused() {
        Runnable timer = () -> job(PAYOUT).execute(this::payAll);
        assertTrue(assertThrows(IllegalStateException.class, () -> kit.rehearse(this::reset,
                new ScheduledMethodRunnable(timer, Runnable.class.getMethod("run"))::run))
                .getMessage().contains("timer"));
    }

    @Test
    void plainJdbc() throws Exception {
        var database = new DriverManagerDataSource(System.getenv("DATABASE"));
        try (var own = new TestLeasehold()) {
            Rehearsal.Report report = own.rehearse(this::reset, () -> own.client().job("sales", JUNE)
                    .database(database).reads("contract/*").output(PAYOUT).execute(job -> job.inChunks(0, after -> {
                        try (PreparedStatement insert = job.connection().prepareStatement("INSERT INTO payout (period, "
                                + "sale_id, amount) SELECT '2026-06', id, amount FROM sale "
                                + "WHERE id - ? BETWEEN 1 AND 10")) {
                            insert.setInt(1, after);
                            return insert.executeUpdate() == 0 ? null : after + 10;
                        }
                    })));
            assertEquals(List.of(16, 2800), List.of(report.crashes(), sum("amount", "payout")));
        }
    }
}

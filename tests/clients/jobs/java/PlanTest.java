package shop;

import static leasehold.JobOutcome.FINISHED;
import static leasehold.JobOutcome.NOT_READY;
import static leasehold.JobOutcome.STOPPED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import leasehold.BasisChangedException;
import leasehold.CheckFailedException;
import leasehold.Handler;
import leasehold.JobCall;
import leasehold.JobPart;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.Leasehold;
import org.junit.jupiter.api.Test;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** One period of a job that declares its output, a check or a version. */
class PlanTest extends Earnings {
    private void payInLoops(JobPeriod job, int count) {
        for (int number = 0; number < count; number++) {
            String share = "mod(id, " + count + ") = " + number;
            job.inChunks("pay-" + number, 0, after -> earn(job.period(), after, share));
        }
    }

    private Integer earnOn(Connection connection, String period, int after) throws Exception {
        try (PreparedStatement insert = connection.prepareStatement(
                "INSERT INTO earning SELECT ?, id, rate FROM contract WHERE id > ? AND id <= ?")) {
            insert.setString(1, period);
            insert.setInt(2, after);
            insert.setInt(3, after + size);
            int count = insert.executeUpdate();
            hook(after);
            return count == 0 ? null : after + size;
        }
    }

    @Test
    void itDeletesOnlyItsOwnRowsToStartOver() {
        OTHER.update("INSERT INTO earning VALUES ('2024-05', 1, 5), (?, 1000, 5)", JUNE);
        JobCall call = client.job(name, JUNE).reads("contract/*").output(OUTPUT + " WHERE contract_id < 1000");
        payHalf(call);
        setRate(60);
        assertEquals(FINISHED, call.execute(this::pay));
        assertEquals("2024-05 1 1 5, 2024-06 41 41 2405", earned());
    }

    @Test
    void plainJdbcContinuesAndStartsOver() {
        try (Leasehold own = Leasehold.builder().database(OTHER.getDataSource()).clock(new TestClock()).build()) {
            JobCall call = own.job(name, MONTHS).reads("contract/*").output(OUTPUT);
            Handler<JobPeriod, RuntimeException> code =
                    job -> job.inChunks(0, after -> earnOn(job.connection(), job.period(), after));
            for (int position : new int[] {10, 30}) {
                failAt(position);
                assertThrows(ArithmeticException.class, () -> call.execute(code));
            }
            assertEquals("2024-06 30 30 2100", earned());
            setRate(60);
            assertEquals(FINISHED, call.execute(code));
        }
        assertEarned(60, JUNE);
    }

    @Test
    void aNewVersionStartsOverAndTheOldOneLeavesItAlone() {
        payHalf(june().version(1));
        failAt(10);
        assertThrows(ArithmeticException.class, () -> june().version(2).execute(this::pay));
        assertEquals(NOT_READY, june().version(1).execute(this::pay));
        assertEquals(NOT_READY, june().execute(this::pay));
        assertEquals(FINISHED, june().version(2).execute(this::pay));
        assertEquals(List.of(0, 10, 10, 20, 30, 40), positions);
        assertEarned(70, JUNE);
    }

    @Test
    void fourLoopsInsteadOfTwoStartOver() {
        failAt(19); // in the second loop
        assertThrows(ArithmeticException.class, () -> june().execute(job -> payInLoops(job, 2)));
        assertEquals(FINISHED, june().execute(job -> payInLoops(job, 4)));
        assertEarned(70, JUNE);
    }

    @Test
    void aCorrectionAfterACancelIsNeverFinishedAtTheOldRates() throws Exception {
        assertThrows(LeaseException.class, () -> june().execute(job -> {
            pay(job);
            operateOn(JUNE, "cancel");
        }));
        setRate(60);
        assertEquals(STOPPED, june().execute(this::pay));
        operateOn(JUNE, "retry");
        assertEquals(FINISHED, june().execute(this::pay));
        assertEarned(60, JUNE);
    }

    @Test
    void aPositionThatCyclesFailsThePeriod() throws Exception {
        Handler<JobPeriod, Exception> code = job -> job.inChunks(0, after -> earn(job.period(), after, "1 = 1") % 30);
        assertSays("must be unique", assertThrows(CheckFailedException.class, () -> june().execute(code)));
        assertSays("needs an operator", assertThrows(LeaseException.class, () -> june().execute(code)));
        assertEquals("2024-06 20 20 1400", earned());
        assertListed(JUNE, "returned to the position 0", "retry");
        operateOn(JUNE, "retry");
        assertEquals(FINISHED, june().execute(this::pay));
        assertEarned(70, JUNE);
    }

    /** Albums and then tracks, whose ids overlap. It finds its place in the output. */
    private Integer payTwoTables(int after) throws Exception {
        int done = jdbc.queryForObject("SELECT count(*) FROM earning", int.class);
        hook(done);
        if (done == 6) {
            return null;
        }
        earn(JUNE, done + 1);
        return done % 3 + 1;
    }

    @Test
    void aPositionThatRecursIsRefusedAlsoWithoutDeclarations() {
        assertSays("returned to the position 1", assertThrows(CheckFailedException.class,
                () -> client.job(name, JUNE).reads("contract/*").execute(job -> job.inChunks(0, this::payTwoTables))));
    }

    @Test
    void aPositionThatRecursElsewhereIsRefusedLikewise() {
        Handler<JobPeriod, Exception> code = job -> {
            var part = job.part("pay");
            CompletableFuture.runAsync(() -> part.inChunks(client, 0, this::payTwoTables)).join();
        };
        assertSays("returned to the position 1", assertThrows(RuntimeException.class,
                () -> client.job(name, JUNE).reads("contract/*").execute(code)));
    }

    @Test
    void aFailedCheckWaitsForAnOperatorAndACorrection() throws Exception {
        Handler<JobPeriod, Exception> code = job -> {
            job.check("total", () -> {
                assertThrows(DataAccessException.class, () -> setRate(1));
                return jdbc.queryForObject("SELECT sum(rate) FROM earning", int.class) == 2400;
            });
            pay(job);
        };
        assertSays("check 'total' failed", assertThrows(CheckFailedException.class, () -> june().execute(code)));
        assertThrows(LeaseException.class, () -> june().execute(code));
        assertListed(JUNE, "check 'total' failed");
        operateOn(JUNE, "retry");
        assertThrows(CheckFailedException.class, () -> june().execute(code));
        assertEquals(5, positions.size());
        setRate(60);
        operateOn(JUNE, "retry");
        assertEquals(FINISHED, june().execute(code));
        assertEarned(60, JUNE);
    }

    @Test
    void aCheckThatCannotRunIsTriedAgain() {
        Handler<JobPeriod, RuntimeException> code = job -> {
            pay(job);
            job.check(() -> {
                hook(-1);
                return true;
            });
        };
        failAt(-1);
        assertThrows(ArithmeticException.class, () -> june().execute(code));
        assertEquals(FINISHED, june().execute(code));
        assertEquals(5, positions.size());
    }

    @Test
    void aDeleteBeforeTheLoopStartsOver() {
        payHalf(june());
        assertEquals(FINISHED, june().execute(job -> {
            jdbc.update("DELETE FROM earning WHERE period = ?", JUNE);
            pay(job);
        }));
        assertEarned(70, JUNE);
    }

    @Test
    void rowsThatVanishBetweenAttemptsOrDuringOneAreWrittenAgain() {
        payHalf(june());
        OTHER.update("DELETE FROM earning WHERE contract_id = 3");
        hooks.put(40, () -> jdbc.update("DELETE FROM earning WHERE contract_id = 4"));
        size = 40; // so that the chunk before the loss has surely counted
        assertSays("39 rows, where", assertThrows(BasisChangedException.class, () -> june().execute(this::pay)));
        assertEquals(FINISHED, june().execute(this::pay));
        assertEarned(70, JUNE);
    }

    @Test
    void aLaterStepMayDeleteRowsOfAnEarlierOne() throws Exception {
        Handler<JobPeriod, Exception> code = job -> {
            pay(job);
            job.step("drop small", () -> jdbc.update("DELETE FROM earning WHERE contract_id > 30"));
            job.step("summary", () -> hook(-1));
        };
        failAt(-1);
        assertThrows(ArithmeticException.class, () -> june().execute(code));
        assertEquals(FINISHED, june().execute(code));
        assertEquals(List.of(5, "2024-06 30 30 2100"), List.of(positions.size(), earned()));
    }

    /** test_spring_plan.py reads what this publishes. */
    @Test
    void consumersLearnOfADiscardAndGetExactTotals() throws Exception {
        payHalf(june());
        assertSays("not a Double", assertThrows(IllegalArgumentException.class, () -> june().version(3).execute(job -> {
            job.total("amount", () -> 0.1);
            pay(job);
        })));
        assertEquals(FINISHED, june().version(3).execute(job -> {
            job.total("amount", () -> new BigDecimal("2.8E+3"));
            job.total("fees", () -> null);
            pay(job);
        }));
    }

    @Test
    void aDiscardThatLeavesRowsIsRolledBack() {
        payHalf(june());
        setRate(60);
        assertSays("after discarding", assertThrows(BasisChangedException.class, () -> june().execute(job -> {
            job.onStartOver(() -> jdbc.update("DELETE FROM earning WHERE contract_id > 1"));
            pay(job);
        })));
        assertEquals("2024-06 20 20 1400", earned());
    }

    @Test
    void aWronglyDeclaredOutputIsNotPaidAgainAndAgain() {
        JobCall call = client.job(name, JUNE).reads("contract/*").output("transfer.period");
        for (int attempt = 0; attempt < 2; attempt++) {
            assertSays("may be wrong", assertThrows(BasisChangedException.class, () -> call.execute(this::pay)));
        }
        assertEarned(70, JUNE);
    }

    @Test
    void aBadOutputFailsBeforeAnyWork() {
        assertSays("invalid output", assertThrows(IllegalArgumentException.class, () -> june().output("earning")));
        for (String output : List.of("earnings.period", "earning.month", "earning.rate")) {
            assertSays("cannot use the output \"" + output,
                    assertThrows(LeaseException.class, () -> june().output(output).execute(this::pay)));
        }
        assertEquals(List.of(), positions);
        assertEquals(FINISHED, june().execute(this::pay));
    }

    @Test
    void partsElsewhereKnowTheBoundsAndStartOverWhenTheirNumberChanges() throws Exception {
        try (Leasehold worker = Leasehold.builder().brokers("127.0.0.1:1").database(OTHER.getDataSource()).build()) {
            for (int count : new int[] {4, 2}) {
                size = 40 / count;
                Handler<JobPeriod, Exception> code = job -> {
                    List<JobPart> parts = job.parts("pay", count);
                    for (JobPart part : parts) {
                        CompletableFuture.runAsync(() -> part.inChunks(worker, 0, after -> {
                            assertEquals(job.end(), part.end());
                            earnOn(part.connection(), part.period(), size * parts.indexOf(part));
                            return null;
                        })).get();
                    }
                };
                if (count == 4) {
                    failAt(10);
                    assertTrue(assertThrows(Exception.class, () -> monthly().execute(code)).toString()
                            .contains("currency"));
                } else {
                    assertEquals(FINISHED, monthly().execute(code));
                }
            }
        }
        assertEarned(70, JUNE);
    }

    @Test
    void aJobWaitsForTheReplicaThatItNames() throws Exception {
        var lagging = new DriverManagerDataSource(System.getenv("REPLICA"));
        var replica = new JdbcTemplate(lagging);
        replica.execute("CREATE TABLE receipt (period varchar(20), amount int)");
        OTHER.update("INSERT INTO receipt VALUES (?, 1)", JUNE);
        JobCall call = june().watch("SELECT amount FROM receipt").replica(lagging).waitUpTo(Duration.ZERO);
        assertSays("replica", assertThrows(BasisChangedException.class, () -> call.execute(this::pay)));
        replica.update("INSERT INTO receipt VALUES (?, 1)", JUNE);
        assertEquals(FINISHED, call.execute(this::pay));
    }
}

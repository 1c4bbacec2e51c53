package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The invariants of jobs in RELIABILITY.md. test_jobs.py has the same for Python. */
class JobsTest {

    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    @Test
    void aChunkCommitsTogetherWithItsPosition() {
        assertRefused("that it began at", () -> payroll.job().execute(job -> job.inChunks(0,
                position -> Math.min(1, payroll.payNext(job.connection(), JUNE, position)))));
        assertEquals("1", payroll.paid(JUNE));
        payroll.crashAt(2, payroll.job());
        payroll.assertFinishes(payroll.job(), "1 2 3");
        assertEquals(JobOutcome.ALREADY_FINISHED, payroll.job().execute(payroll::pay));
        assertEquals(List.of(2, 3), payroll.positions);
    }

    @Test
    void aChunkDoesNotCommitAfterItsLeaseIsLost() {
        payroll.hooks.put(1, () -> payroll.kit.expire(KIND, NAME));
        assertThrows(LeaseLostException.class, () -> payroll.job().execute(payroll::pay));
        assertEquals("1", payroll.paid(JUNE));
    }

    @Test
    void aPeriodStartsOverAfterAChangeOfItsBasis() {
        payroll.crashAt(2, payroll.job().watch("SELECT * FROM earning"));
        payroll.earn("ann 10; bo 20; cy 30");
        payroll.assertFinishes(payroll.job().watch("SELECT * FROM earning"), "10 20 30");
    }

    @Test
    void aPeriodDoesNotFinishAfterAChangeDuringItsChunks() {
        payroll.hooks.put(1, () -> payroll.earn("ann 10; bo 20; cy 30"));
        JobCall call = payroll.job().watch("SELECT * FROM earning");
        assertThrows(BasisChangedException.class, () -> call.execute(payroll::pay));
        payroll.assertFinishes(call, "10 20 30");
    }

    @Test
    void aPeriodStartsOverAfterAChangeOfItsVersion() {
        payroll.crashAt(2, payroll.job());
        payroll.earn("ann 10; bo 20; cy 30");
        payroll.assertFinishes(payroll.job().version(1), "10 20 30");
    }

    @Test
    void aPeriodStartsOverAfterAChangeOfItsSteps() {
        payroll.crashAt(2, payroll.job());
        payroll.earn("ann 10; bo 20; cy 30");
        assertEquals(JobOutcome.FINISHED, payroll.job().execute(
                job -> job.inChunks("renamed", 0, position -> payroll.payNext(job.connection(), JUNE, position))));
        assertEquals("10 20 30", payroll.paid(JUNE));
    }

    @Test
    void aPeriodIsLeftAloneByAnOlderVersion() {
        payroll.crashAt(2, payroll.job().version(2));
        assertEquals(JobOutcome.NOT_READY, payroll.job().version(1).execute(payroll::pay));
        assertEquals("1 2", payroll.paid(JUNE));
    }

    @Test
    void rowsThatMustBeKeptBlockAStartOver() {
        payroll.crashAt(2, payroll.job());
        assertRefused("must be kept",
                () -> payroll.job().version(1).keep("payout WHERE payee = 'ann'").execute(payroll::pay));
        assertEquals("1 2", payroll.paid(JUNE));
    }

    @Test
    void rowsThatHaveVanishedAreWrittenAgain() {
        payroll.crashAt(2, payroll.job());
        payroll.query("DELETE FROM payout WHERE payee = 'ann'");
        payroll.assertFinishes(payroll.job(), "1 2 3");
    }

    @Test
    void anAttemptWithASuccessorCommitsNoChunk() {
        List<JobPart> parts = new ArrayList<>();
        JobCall call = payroll.job();
        assertThrows(NotCommittedException.class, () -> call.execute(job -> parts.add(job.part("pay"))));
        assertEquals(JobOutcome.FINISHED, call.execute(job -> {
            JobPart own = job.part("pay");
            assertThrows(LeaseLostException.class, () -> work(parts.get(0)));
            assertEquals("", payroll.paid(JUNE));
            work(own);
        }));
        assertEquals("1 2 3", payroll.paid(JUNE));
    }

    @Test
    void aChunkDoesNotCommitOnceItsRowHasAHigherFence() {
        payroll.hooks.put(1, () -> payroll.query("UPDATE leasehold_job SET fence = fence + 1 WHERE state = 'working'"));
        assertThrows(LeaseLostException.class, () -> payroll.job().execute(payroll::pay));
        assertEquals("1", payroll.paid(JUNE));
    }

    private void work(JobPart part) {
        part.inChunks(payroll.client, 0, position -> payroll.payNext(part.connection(), JUNE, position));
    }

    private JobCall months() {
        return payroll.client.job("pay", JobCalendar.of(Every.MONTH, JUNE, "UTC")).reads("contract/*")
                .output("payout.period");
    }

    @Test
    void aCalendarSettlesEachPeriodOldestFirst() {
        payroll.kit.setTime(Instant.parse("2026-09-01T00:00:00Z"));
        payroll.crashAt(1, months());
        assertEquals(List.of(JUNE), payroll.query("SELECT period FROM payout"));
        assertEquals(JobOutcome.NOT_READY,
                months().readyWhen(period -> !period.name().equals("2026-07")).execute(payroll::pay));
        assertEquals(List.of("1 2 3", ""), List.of(payroll.paid(JUNE), payroll.paid("2026-08")));
        assertEquals("waiting: its readiness function says no", payroll.kit.report(KIND, "pay/2026-07"));
        payroll.kit.closePeriod(KIND, "pay/2026-07");
        assertEquals(JobOutcome.FINISHED, months().execute(payroll::pay));
        assertEquals(List.of(JUNE, "2026-08"), payroll.query("SELECT DISTINCT period FROM payout ORDER BY 1"));
    }

    @Test
    void aCalendarWithAMistypedFirstPeriodPaysNothing() {
        payroll.kit.setTime(Instant.parse("2036-09-01T00:00:00Z"));
        assertRefused("would settle 123 periods", () -> months().execute(payroll::pay));
        assertEquals("", payroll.paid(JUNE));
    }

    @Test
    void aRecordThatIsLostIsNotPaidAgain() {
        JobCall call = payroll.client.job("pay", JUNE).reads("contract/*");
        payroll.assertFinishes(call, "1 2 3");
        payroll.query("DELETE FROM leasehold_job");
        assertRefused("Was the database restored", () -> call.execute(payroll::pay));
        assertEquals("1 2 3", payroll.paid(JUNE));
    }

    @Test
    void foreignRowsBlockThePeriod() {
        payroll.query("INSERT INTO payout (period, amount) VALUES (?, 9)", JUNE);
        assertFinding("foreign_rows", "which the job did not write", () -> payroll.job().execute(payroll::pay));
        assertEquals("9", payroll.paid(JUNE));
    }

    @Test
    void aCheckThatFailsKeepsThePeriodFromFinishing() {
        assertThrows(CheckFailedException.class, () -> payroll.job().execute(job -> {
            payroll.pay(job);
            job.check(() -> false);
        }));
        assertEquals("failed", payroll.kit.state(KIND, NAME));
        assertTrue(payroll.job().result().isEmpty());
    }

    @Test
    void thePlanHasWhatDoctorReportsOfTheJob() {
        payroll.job().seal("payee", "amount").execute(payroll::pay);
        payroll.client.job("bare", "2026-07").reads("contract/*").execute(payroll::pay);
        payroll.client.job("checked", "2026-08").reads("contract/*").output("payout.period").seal("payee", "amount")
                .execute(job -> {
                    payroll.pay(job);
                    job.check(() -> true);
                });
        assertEquals(List.of("no_output", "", "no_check"),
                payroll.query("SELECT last_position FROM leasehold_job WHERE part = '' ORDER BY run").stream()
                        .map(plan -> plan.replaceAll(".*\"lacks\":\\[\"(\\w+)\"].*|.*", "$1")).toList());
    }

    @Test
    void aPeriodWithoutOutputDoesNotFinish() {
        assertEquals(JobOutcome.NOT_READY, payroll.job().execute(job -> job.inChunks(0, position -> null)));
        assertEquals(JobOutcome.FINISHED, payroll.job().allowEmpty().execute(job -> job.inChunks(0, position -> null)));
    }

    private JobCall follower() {
        return payroll.client.job("state", JUNE).reads().after("pay").output("statement.period");
    }

    private static void state(JobPeriod job) {
        job.inChunks(0, position -> {
            job.connection().createStatement().execute("INSERT INTO statement VALUES ('" + JUNE + "', 1)");
            if (position > 0) {
                throw new Payroll.Crash();
            }
            return 1;
        });
    }

    @Test
    void aFollowerWaitsForTheFirstJob() {
        payroll.crashAt(1, payroll.job());
        assertEquals(JobOutcome.NOT_READY, follower().execute(JobsTest::state));
        assertEquals(List.of(), payroll.query("SELECT * FROM statement"));
    }

    @Test
    void aFollowerDeletesNoOutput() {
        payroll.assertFinishes(payroll.job(), "1 2 3");
        assertThrows(Payroll.Crash.class, () -> follower().execute(JobsTest::state));
        assertThrows(BasisChangedException.class,
                () -> follower().version(1).execute(job -> job.inChunks(0, position -> null)));
        assertEquals(List.of(JUNE + " 1"), payroll.query("SELECT * FROM statement"));
    }
}

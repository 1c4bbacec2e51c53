package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Payroll.RUN;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import leasehold.internal.link.Wire;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What a call does before a period's code runs: with other holders, other databases and a damaged record. */
class JobCallsTest {
    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    private JobOutcome call() {
        return payroll.job().waitUpTo(Duration.ZERO).execute(payroll::pay);
    }

    private void answerWith(String outcome, String member, String value) {
        payroll.traffic.editAnswer = answer -> {
            if (Wire.outcome(answer).equals(outcome)) {
                answer.put(member, value);
            }
        };
    }

    @Test
    void aPeriodThatAnotherHostHoldsIsLeftToIt() {
        payroll.kit.run(KIND, NAME);
        assertEquals(JobOutcome.ELSEWHERE, call());
        answerWith("held", "reason", "paused");
        assertEquals(JobOutcome.STOPPED, call());
    }

    @Test
    void rowsThatAnotherRunHoldsAreAnError() {
        payroll.kit.run(KIND, "other", "contract/1");
        assertThrows(HeldException.class, this::call);
    }

    @Test
    void aCallDoesNotWaitForItsOwnClient() {
        payroll.client.run(KIND, NAME).start();
        assertEquals(JobOutcome.ELSEWHERE, payroll.job().execute(payroll::pay));
        assertEquals(0, payroll.log.count("waits for"));
    }

    /** The holder's term grows with each refusal, until an operator pauses the kind. */
    @ParameterizedTest
    @CsvSource({"pay/2026-06, ELSEWHERE, 2", "other, STOPPED, 3"})
    void aCallWaitsUntilItsPeriodsHolderRenews(String holder, JobOutcome outcome, int questions) {
        payroll.kit.run(KIND, holder, "contract/1");
        var refusals = new AtomicInteger();
        payroll.traffic.editAnswer = answer -> {
            if (answer.get("held_by") instanceof ObjectNode lease) {
                lease.put("until", Instant.ofEpochSecond(refusals.incrementAndGet()).toString());
                if (refusals.get() == 3) {
                    answer.put("reason", "paused");
                }
            }
        };
        assertEquals(outcome, payroll.job().ttl(Duration.ofSeconds(1)).execute(payroll::pay));
        assertEquals(questions, refusals.get());
    }

    @Test
    void aFencedTablesRefusalMeansALostLease() {
        assertRefused("a fenced table refused", () -> payroll.job().execute(
                job -> job.step("pay", () -> Payroll.execute(job, "CALL SIGNAL('LE101', 'revoked')"))));
    }

    @Test
    void aRowThatTheDatabaseRefusesIsAnError() {
        call();
        payroll.query("ALTER TABLE leasehold_job ADD CHECK (state <> 'calendar')");
        payroll.kit.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        JobCall call = payroll.client.job("other", JobCalendar.of(Every.MONTH, JUNE, "UTC")).reads();
        assertRefused("Check constraint", () -> call.execute(payroll::pay));
    }

    @Test
    void anInvalidOutputOrDelayIsRefused() {
        var calendar = JobCalendar.of(Every.MONTH, JUNE, "UTC");
        assertRefused("invalid output", () -> payroll.job().output("?"));
        assertRefused("need the zone", () -> payroll.client.job("pay", calendar).output("payout WHERE at < :end"));
        assertRefused("366 days", () -> calendar.delay(Duration.ofDays(367)));
    }

    @Test
    void aFollowerTakesNoLeaseWhileItWaitsAndSaysWhenItStopsWaiting() {
        JobCall follower = payroll.job().after("import");
        follower.execute(payroll::pay);
        assertEquals(List.of(), payroll.traffic.sent("start"));
        payroll.client.job("import", JUNE).reads().execute(job -> job.step("load", () -> { }));
        follower.execute(payroll::pay);
        assertFalse(payroll.traffic.last("report").has("code"));
        assertFalse(payroll.traffic.last("start").has("payload"));
    }

    @Test
    void aCorrectJobLogsNoWarning() {
        long ofKit = payroll.log.count("[WARN]");
        payroll.job().seal("payee", "amount").execute(payroll::pay);
        payroll.release();
        payroll.send();
        assertEquals(ofKit, payroll.log.count("[WARN]"));
    }

    @Test
    void aNewJobAsksOnlyOnceWhetherItsNameIsFree() {
        payroll.databaseIdentity = "production";
        payroll.kit.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        payroll.client.job("pay", JobCalendar.of(Every.MONTH, JUNE, "UTC")).reads().execute(payroll::pay);
        assertEquals(1, payroll.traffic.reported("new").size());
    }

    @Test
    void aPeriodThatIsFinishedClosedOrWaitingTakesNoLease() {
        assertEquals(JobOutcome.NOT_READY, payroll.job().readyWhen(period -> false).execute(payroll::pay));
        assertEquals(JobOutcome.FINISHED, call());
        assertEquals(JobOutcome.ALREADY_FINISHED, call());
        payroll.editRecord("state = 'closed'");
        assertEquals(JobOutcome.STOPPED, call());
        assertEquals(1, payroll.log.count("by an operator"));
        assertEquals(1, payroll.traffic.sent("start").size());
    }

    @ParameterizedTest
    @CsvSource({"closed, STOPPED", "finished, FINISHED"})
    void aRecordThatEndsJustBeforeTheGrantIsNotWorkedOn(String state, JobOutcome outcome) {
        payroll.crashAt(1, payroll.job());
        assertEquals(outcome, payroll.job().readyWhen(period -> {
            payroll.editRecord("state = '" + state + "'");
            return true;
        }).execute(payroll::pay));
        assertEquals("1", payroll.paid(JUNE));
    }

    @Test
    void readinessIsAskedAgainUnderTheLease() {
        var answers = List.of(true, false).iterator();
        assertEquals(JobOutcome.NOT_READY, payroll.job().readyWhen(period -> answers.next()).execute(payroll::pay));
        assertEquals("", payroll.paid(JUNE));
    }

    @Test
    void aWaitingPeriodThatIsCancelledStops() {
        payroll.kit.closePeriod(KIND, NAME);
        assertEquals(JobOutcome.STOPPED, payroll.job().readyWhen(period -> false).execute(payroll::pay));
    }

    @Test
    void codeThatReturnsEarlyIsNotReady() {
        assertEquals(JobOutcome.NOT_READY, payroll.client.job("pay", JUNE).reads().execute(job -> { }));
        assertContains("returned before the first chunk", payroll.kit.report(KIND, NAME));
    }

    @Test
    void aFinishThatTheRecordHasMissedIsCaughtUp() {
        call();
        payroll.editRecord("state = 'complete'");
        assertEquals(JobOutcome.ALREADY_FINISHED, call());
        assertEquals("finished", payroll.recorded("state"));
    }

    @Test
    void aTableThatIsLostAfterAnAttemptNeedsAnOperator() {
        payroll.crashAt(1, payroll.job());
        payroll.query("DROP TABLE leasehold_job");
        assertFinding("record_lost", "has had an attempt", this::call);
        assertEquals("mixed failed record_lost", payroll.ending());
    }

    @Test
    void aLostRecordIsFoundAlthoughThePeriodIsNotReady() {
        payroll.databaseIdentity = "production";
        call();
        payroll.query("DELETE FROM leasehold_job");
        assertFinding("record_lost", "has finished", () -> payroll.job().readyWhen(any -> false).execute(payroll::pay));
    }

    @Test
    void aRecordThatARestoreHasLeftOverIsRefused() {
        call();
        payroll.leftOverPeriods = Set.of(JUNE);
        assertFinding("record_left_over", "did not begin", this::call);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "main"})
    void aRecordWithAHigherFenceIsNotTakenOver(String part) {
        payroll.crashAt(1, payroll.job());
        payroll.query("UPDATE leasehold_job SET fence = 90 WHERE part = ?", part);
        assertThrows(LeaseLostException.class, this::call);
        payroll.client.close(); // The report is sent without waiting for its answer.
        assertEquals(90, payroll.traffic.last("report").path("highest_fence").asInt());
        assertEquals("0 chunks", payroll.traffic.last("fail").path("progress").asText());
        assertEquals("1", payroll.paid(JUNE));
    }

    @ParameterizedTest
    @CsvSource({"final, 1", "reported, 0"})
    void aPeriodThatHasFinishedInAnotherDatabaseStaysFinished(String answerWithPlace, int recordedFence) {
        call();
        payroll.editRecord("state = 'working', fence = " + recordedFence);
        payroll.databaseIdentity = "staging";
        answerWith(answerWithPlace, "place", "production");
        assertFinding("finished_in_copy", "in the database production, but the job also runs in staging", this::call);
        assertEquals("mixed finished", payroll.ending());
    }

    @Test
    void aNewJobDoesNotTakeTheNameOfAnotherDatabasesJob() {
        payroll.databaseIdentity = "staging";
        answerWith("reported", "place", "production");
        assertFinding("name_taken", "settlement/pay belongs", this::call);
        assertFinding("name_taken", "settlement/load belongs", () -> payroll.job().after("load").execute(payroll::pay));
        assertEquals("load", payroll.traffic.last("report").path("after").asText());
        assertEquals(List.of(), payroll.traffic.sent("start"));
    }

    @Test
    void aJobWithAttemptsInItsDatabaseKeepsItsName() {
        payroll.databaseIdentity = "production";
        payroll.crashAt(1, payroll.job());
        assertEquals("production", payroll.traffic.last("start").at("/payload/place").asText());
        answerWith("reported", "place", "elsewhere");
        assertEquals(JobOutcome.FINISHED, call());
    }

    @Test
    void aFailureBeforeTheFirstCommandIsReported() {
        payroll.query("CREATE TABLE leasehold_job (other int)");
        assertRefused("a transaction of the job failed", this::call);
        assertTrue(payroll.traffic.reported("unprepared").get(0).startsWith(RUN));
        assertRefused("a transaction of the job failed", () -> payroll.job().result());
    }

    @Test
    void anInterruptedChunkLeavesTheThreadInterrupted() {
        assertThrows(LeaseException.class, () -> payroll.job().execute(job -> {
            try {
                job.step("wait", () -> {
                    throw new InterruptedException();
                });
            } finally {
                assertTrue(Thread.interrupted());
            }
        }));
    }

    @Test
    void anInvalidSealOrKeepIsRefused() {
        assertRefused("needs output", () -> payroll.client.job("pay", JUNE).reads().seal("a", "b").execute(job -> { }));
        for (JobCall call : List.of(payroll.job().seal("a", "a"), payroll.job().seal("a", " "),
                payroll.job().seal("a", "b").currency(" "))) {
            assertRefused("different columns", () -> call.execute(payroll::pay));
        }
        for (String kept : List.of("advance", "?", "payout REFERENCES advance.payee")) {
            assertRefused("invalid keep", () -> payroll.job().keep(kept).execute(payroll::pay));
        }
    }
}

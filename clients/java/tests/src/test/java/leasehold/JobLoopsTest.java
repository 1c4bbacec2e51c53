package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Payroll.execute;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import leasehold.internal.jdbc.Dialect;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What a job refuses in its loops, steps and parts. */
class JobLoopsTest {
    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    private JobCall bare() {
        return payroll.client.job("pay", JUNE).reads("contract/*");
    }

    private void goRound(JobPeriod job) {
        var positions = Arrays.asList(1, 2, 1, 2, null).iterator();
        job.inChunks(0, position -> {
            payroll.payNext(job.connection(), JUNE, 0);
            return positions.next();
        });
    }

    private void work(JobPart part) {
        part.inChunks(payroll.client, 0, position -> payroll.payNext(part.connection(), JUNE, position));
    }

    /** Runs a step for each word. Its parts follow a colon, and the word "crash" throws. */
    private void runSteps(JobPeriod job, String steps) {
        for (String step : steps.split(" ")) {
            if (step.equals("crash")) {
                throw new Payroll.Crash();
            }
            String[] nameAndParts = (step + ":1").split(":");
            job.inParts(nameAndParts[0], Integer.parseInt(nameAndParts[1]), 0, (part, position) -> {
                execute(job, "INSERT INTO payout (period, amount) VALUES ('2026-06', " + job.fence() + ")");
                return null;
            });
        }
    }

    @Test
    void aLoopThatReturnsToAPositionFailsForGood() {
        assertFinding("check_failed", "must be unique, after 2 chunks, at 2.", () -> bare().execute(this::goRound));
        assertEquals("mixed failed check_failed", payroll.ending());
        assertTrue(payroll.traffic.last("fail").path("reason").asText().startsWith("its part 'main' returned"));
        assertRefused("needs an operator", () -> bare().execute(payroll::pay));
    }

    @Test
    void rowsThatVanishHalfwayStopTheLoop() {
        payroll.hooks.put(2, () -> payroll.query("DELETE FROM payout"));
        assertRefused("where 2 were counted", () -> payroll.job().execute(job -> job.inChunks(0, position -> {
            Integer next = payroll.payNext(job.connection(), JUNE, position);
            return position == 2 ? null : next;
        })));
        assertEquals("mixed free", payroll.ending());
        payroll.assertFinishes(payroll.job(), "1 2 3");
    }

    @Test
    void rowsThatVanishAfterTheLastChunkAreWrittenAgainOnlyOnce() {
        assertRefused("start over twice", () -> payroll.job().execute(job -> {
            payroll.pay(job);
            payroll.query("DELETE FROM payout WHERE payee = 'ann'");
        }));
        assertEquals(List.of(0, 1, 2, 3, 0, 1, 2, 3), payroll.positions);
    }

    @Test
    void rowsThatTheCodeDeletesBeforeItsLoopAreWrittenAgain() {
        payroll.crashAt(1, payroll.job());
        payroll.job().execute(job -> {
            payroll.query("DELETE FROM payout");
            payroll.pay(job);
        });
        assertEquals("1 2 3", payroll.paid(JUNE));
    }

    @Test
    void rowsThatALaterStepDeletesAreNoLoss() {
        Handler<JobPeriod, RuntimeException> code = job -> {
            payroll.pay(job);
            job.step("prune", () -> execute(job, "DELETE FROM payout WHERE amount = 1"));
            if (job.fence() == 1) {
                throw new Payroll.Crash();
            }
        };
        assertThrows(Payroll.Crash.class, () -> payroll.job().execute(code));
        assertEquals("main: done; prune: done", payroll.traffic.last("fail").path("progress").asText());
        assertEquals(JobOutcome.FINISHED, payroll.job().execute(code));
        assertEquals(List.of(0, 1, 2, 3), payroll.positions);
    }

    /** Each row has the fence of the attempt that wrote it. */
    @ParameterizedTest
    @CsvSource({"a, a b, 1 2", "a:2, a:2 b, 1 1 2", "a:2, a:3, 3 3 3", "a, b a, 3 3", "a b, a, 3", "a b, b a, 1 1",
        "pay-1, pay-1 pay-2, 3 3"})
    void changedStepsContinueOrStartOver(String before, String after, String fences) {
        assertThrows(Payroll.Crash.class, () -> payroll.job().execute(job -> runSteps(job, before + " crash")));
        payroll.job().execute(job -> runSteps(job, after));
        assertEquals(fences, payroll.paid(JUNE));
    }

    @ParameterizedTest
    @CsvSource({"a:2, a:3, has 3 parts instead of 2, working", "a, b, comes in place of, working",
        "a b, a, no longer has all of the part, mixed"})
    void changedStepsBlockAJobThatCannotDiscard(String before, String after, String words, String state) {
        assertThrows(Payroll.Crash.class, () -> bare().execute(job -> runSteps(job, before + " crash")));
        assertFinding("basis_changed", words, () -> bare().execute(job -> runSteps(job, after)));
        assertEquals(state + " free basis_changed", payroll.ending());
    }

    @ParameterizedTest
    @CsvSource({"a, true, b a", "pay-1, false, pay-1 pay-2"})
    void aNewStepThatMayBeHarmlessDoesNotBlockAJobThatCannotDiscard(String before, boolean onThread, String after) {
        assertThrows(Payroll.Crash.class, () -> bare().execute(job -> runSteps(job, before + " crash")));
        bare().execute(job -> {
            if (onThread) { // Other threads name their steps in any order.
                CompletableFuture.runAsync(() -> runSteps(job, after)).join();
            } else {
                runSteps(job, after);
            }
        });
        assertEquals("1 2", payroll.paid(JUNE));
    }

    @Test
    void aStepThatIsAddedAfterAFailedCheckStartsOver() {
        assertThrows(CheckFailedException.class, () -> payroll.job().execute(job -> {
            runSteps(job, "a");
            job.check(() -> false);
        }));
        payroll.kit.retry(KIND, NAME);
        payroll.job().execute(job -> runSteps(job, "a b"));
        assertEquals("3 3", payroll.paid(JUNE));
    }

    @Test
    void anOnlyPartThatWasStoredWithItsNumberIsContinued() {
        assertThrows(Payroll.Crash.class, () -> payroll.job().execute(job -> runSteps(job, "a crash")));
        payroll.query("UPDATE leasehold_job SET part = 'a 1/1' WHERE part = 'a'");
        payroll.job().execute(job -> runSteps(job, "a"));
        assertEquals("1", payroll.paid(JUNE));
    }

    @Test
    void misuseOfTheLoopsIsRefused() {
        payroll.job().execute(job -> {
            assertRefused("only inside a chunk", job::connection);
            assertRefused("has no calendar", job::start);
            payroll.pay(job);
            assertRefused("two parts named 'main'", () -> payroll.pay(job));
            assertRefused("before the job's first chunk", () -> job.onStartOver(() -> { }));
        });
        assertRefused("cannot contain further chunks", () -> payroll.client.job("nested", JUNE).reads()
                .execute(job -> job.step("outer", () -> job.step("inner", () -> { }))));
    }

    @Test
    void aChunkThatRollsBackAndGoesOnDoesNotCommit() {
        assertRefused("went on after its transaction had rolled back",
                () -> payroll.job().execute(job -> job.step("pay", () -> job.connection().rollback())));
    }

    @Test
    void aChunkThatCommitsByItselfAndFailsIsNeverContinued() {
        assertRefused("a chunk committed by itself", () -> payroll.job().execute(job -> {
            assertThrows(Payroll.Crash.class, () -> job.step("main", () -> {
                payroll.payNext(job.connection(), JUNE, 0);
                job.connection().commit();
                throw new Payroll.Crash();
            }));
            payroll.pay(job);
        }));
        payroll.assertFinishes(payroll.job(), "1 2 3");
    }

    @Test
    void aLoopThatNeverUsesItsConnectionIsNotContinued() {
        payroll.kit.crashAfter(KIND, NAME, 1);
        assertThrows(LeaseLostException.class, () -> bare().execute(job -> job.inChunks(0, position -> position + 1)));
        assertEquals(1, payroll.log.count("a crash will make it start over"));
        assertFinding("basis_changed", "writes without a position", () -> bare().execute(payroll::pay));
    }

    @Test
    void aHaltThatTheCodeSwallowsStillEndsTheAttempt() {
        assertThrows(CheckFailedException.class,
                () -> payroll.job().execute(job -> assertThrows(CheckFailedException.class, () -> goRound(job))));
    }

    @Test
    void aRemotePartThatReturnsToAPositionMakesThePeriodStartOver() {
        assertRefused("a chunk committed by itself", () -> payroll.job().execute(job -> {
            JobPart part = job.part("main");
            assertRefused("only inside a chunk", part::start);
            assertFinding("position_repeats", "cannot commit", () -> part.inChunks(payroll.client, 0,
                    position -> payroll.payNext(part.connection(), JUNE, position) % 2));
        }));
        payroll.positions.clear();
        payroll.assertFinishes(payroll.job(), "1 2 3");
        assertEquals(List.of(0, 1, 2, 3), payroll.positions);
    }

    @Test
    void rowsOfARemotePartThatVanishAreMissed() {
        assertRefused("start over twice", () -> payroll.job().execute(job -> {
            work(job.part("main"));
            payroll.query("DELETE FROM payout WHERE payee = 'ann'");
        }));
    }

    @Test
    void aHolderWhosePartHasASuccessorDoesNotFinish() {
        assertThrows(LeaseLostException.class, () -> payroll.job().execute(job -> {
            work(job.part("main"));
            payroll.query("UPDATE leasehold_job SET fence = 9 WHERE part = 'main'");
        }));
    }

    @Test
    void aHolderWithASuccessorAddsNoPart() {
        assertThrows(LeaseLostException.class, () -> payroll.job().execute(job -> {
            payroll.editRecord("fence = 9");
            payroll.pay(job);
        }));
        assertEquals("", payroll.paid(JUNE));
    }

    @Test
    void aShutdownStopsALoopAtItsNextChunk() {
        payroll.hooks.put(1, () -> payroll.client.stopJobs(Duration.ZERO));
        assertEquals(JobOutcome.STOPPED, payroll.job().execute(payroll::pay));
        assertEquals(List.of("1 2", "working free"), List.of(payroll.paid(JUNE), payroll.ending()));
        assertEquals(JobOutcome.STOPPED, payroll.job().execute(payroll::pay));
        assertEquals(1, payroll.traffic.sent("start").size());
    }

    @Test
    void aShutdownStopsARemotePart() {
        payroll.hooks.put(1, () -> payroll.client.stopJobs(Duration.ZERO));
        assertRefused("shutting down", () -> payroll.job().execute(job -> work(job.part("main"))));
        assertEquals("1 2", payroll.paid(JUNE));
    }

    @Test
    void aShutdownWaitsForTheOpenChunk() {
        var stopper = new Thread(() -> payroll.client.stopJobs(Duration.ofMinutes(1)));
        payroll.hooks.put(0, () -> {
            stopper.start();
            while (stopper.isAlive() && stopper.getState() != Thread.State.TIMED_WAITING) {
                Thread.yield();
            }
            assertTrue(stopper.isAlive());
        });
        assertEquals(JobOutcome.STOPPED, payroll.job().execute(payroll::pay));
    }

    @Test
    void aShutdownFromInsideAChunkDoesNotWaitForItself() {
        payroll.hooks.put(0, () -> payroll.client.stopJobs(Duration.ofMillis(1)));
        assertEquals(JobOutcome.STOPPED, payroll.job().execute(payroll::pay));
        assertEquals(0, payroll.log.count("have not reached"));
    }

    @Test
    void aShutdownThatRunsOutOfTimeSaysSo() {
        Runnable stop = () -> payroll.client.stopJobs(Duration.ofMillis(1));
        payroll.hooks.put(0, () -> CompletableFuture.runAsync(stop).join());
        assertEquals(JobOutcome.STOPPED, payroll.job().execute(payroll::pay));
        assertEquals(1, payroll.log.count("have not reached"));
    }

    @Test
    void aRemotePartKnowsItsPeriodsBoundsOnlyInItsChunks() {
        payroll.kit.setTime(Instant.parse("2026-07-02T00:00:00Z"));
        payroll.client.job("pay", JobCalendar.of(Every.MONTH, JUNE, "UTC")).reads().execute(job -> {
            JobPart part = job.part("main");
            part.inChunks(payroll.client, 0, position -> {
                assertEquals(job.start(), part.start());
                return null;
            });
            job.check(() -> {
                assertRefused("only inside a chunk", part::start);
                return true;
            });
        });
        assertEquals("finished finished", payroll.ending());
    }

    @Test
    void aRemotePartMayDeleteTheRowsOfAnEarlierStep() {
        payroll.job().execute(job -> {
            payroll.pay(job);
            JobPart part = job.part("prune");
            part.inChunks(payroll.client, 1, amount -> {
                Dialect.query(part.connection(), "DELETE FROM payout WHERE amount = ?", amount);
                return amount == 1 ? 2 : null;
            });
        });
        assertEquals("3", payroll.paid(JUNE));
    }

    @Test
    void aBlockAfterAPartWasHandedOutMarksThePeriod() {
        assertThrows(Payroll.Crash.class, () -> bare().execute(job -> runSteps(job, "a b:2 crash")));
        assertRefused("3 parts instead of 2", () -> bare().execute(job -> {
            job.part("a");
            runSteps(job, "b:3");
        }));
        assertEquals("mixed free basis_changed", payroll.ending());
    }

    @Test
    void aCycleThatIsFoundDuringAShutdownStillFailsForGood() {
        payroll.hooks.put(1, () -> payroll.client.stopJobs(Duration.ZERO));
        assertThrows(CheckFailedException.class, () -> payroll.job().execute(job -> job.inChunks(0, position -> {
            payroll.payNext(job.connection(), JUNE, position);
            if (position == 1) {
                CompletableFuture.runAsync(() -> assertRefused("shutting down", () -> runSteps(job, "b"))).join();
            }
            return 1 - position;
        })));
        assertEquals("mixed failed check_failed", payroll.ending());
    }

    @Test
    void theProgressNamesEachStep() {
        assertThrows(Payroll.Crash.class, () -> bare().execute(job -> {
            runSteps(job, "a");
            job.step("b", () -> runSteps(job, "crash"));
        }));
        assertEquals("a: done; b: 0 chunks", payroll.traffic.last("fail").path("progress").asText());
    }
}

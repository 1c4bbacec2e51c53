package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Payroll.execute;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigDecimal;
import java.util.List;
import leasehold.internal.job.spec.CodeDigest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How a period is completed, started over or blocked, and what its record and the coordinator then have. */
class JobEndingsTest {
    private static final String EARNINGS = "SELECT * FROM earning";

    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    private JobCall watching() {
        return payroll.client.job("pay", JUNE).watch(EARNINGS);
    }

    private JobOutcome payWithDiscard(JobCall call, String discard) {
        return call.execute(job -> {
            job.onStartOver(() -> execute(job, discard));
            payroll.pay(job);
        });
    }

    private void crashAfterLoop(JobCall call) {
        assertThrows(Payroll.Crash.class, () -> call.execute(job -> {
            payroll.pay(job);
            throw new Payroll.Crash();
        }));
    }

    /** Leaves a complete period whose finish has not reached the coordinator. */
    private void loseFinish() {
        payroll.job().execute(payroll::pay);
        payroll.startOver();
        payroll.editRecord("state = 'complete'");
        payroll.positions.clear();
    }

    private void runImport() {
        payroll.client.job("import", JUNE).reads().output("statement.period").execute(
                job -> job.step("load", () -> execute(job, "INSERT INTO statement VALUES ('2026-06', 1)")));
    }

    private void editImport(String change) {
        payroll.query("UPDATE leasehold_job SET " + change + " WHERE run = 'settlement/import/2026-06' AND part = ''");
    }

    @Test
    void thePlanHasItsStoredFormAndKeepsUnknownMembers() {
        runImport();
        JobCall call = payroll.job().version(2).after("import").seal("payee", "amount", "note").currency("currency");
        payroll.crashAt(1, call);
        payroll.editRecord("last_position = concat('{\"future\":[1.50],', substring(last_position, 2))");
        call.execute(job -> {
            payroll.pay(job);
            job.check(() -> true);
        });
        String seal = call.result().orElseThrow().seal();
        assertEquals("""
                {"future":[1.50],"since":2,"version":2,"builds":["%s"],"output":["payout.period"],"after":"import",\
                "sealing":{"table":"payout","payee":"payee","amount":"amount","also":["note"],"currency":"currency"},\
                "sealed":true,"steps":[["main",1]],"seal":"%s","seal_checked":true,"rows":{"payout.period":3},\
                "totals":{},"watched":{},"output_use":"unknown"}""".formatted(CodeDigest.ofApplication(), seal),
                payroll.recorded("last_position"));
        assertEquals("2,3", payroll.recorded("fences"));
        assertTrue(payroll.recorded("basis").endsWith(" v2"));
        assertEquals("{\"version\":2,\"rows\":{\"payout.period\":3},\"seal\":\"" + seal + "\"}",
                payroll.kit.result(KIND, NAME).toString());
    }

    @Test
    void aPlanFromBeforeTheLastStartOverIsIgnored() {
        payroll.crashAt(1, payroll.job().version(2));
        payroll.editRecord("fences = '7'");
        payroll.assertFinishes(payroll.job().version(1), "1 2 3");
    }

    @Test
    void totalsArePublishedExactly() {
        payroll.job().execute(job -> {
            payroll.pay(job);
            job.total("a", () -> new BigDecimal("1E+3"));
            job.total("b", () -> null);
            job.total("c", () -> 2);
            assertRefused("two totals named 'c'", () -> job.total("c", () -> 3));
        });
        assertEquals("{\"a\":\"1000\",\"b\":\"0\",\"c\":\"2\"}",
                payroll.kit.result(KIND, NAME).get("totals").toString());
    }

    @Test
    void aTotalThatIsNotExactIsRefused() {
        assertRefused("not a Double", () -> payroll.job().execute(job -> {
            payroll.pay(job);
            job.total("sum", () -> 0.1);
        }));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', value = {"sum | 5 is not 6 | its check 'sum' failed: 5 is not 6, after done",
        " | | its check failed, after done"})
    void theFirstCheckThatFailsIsNamed(String name, String message, String words) {
        JobPeriod.Check failing = () -> {
            throw new AssertionError(message, null);
        };
        assertFinding("check_failed", words, () -> payroll.job().execute(job -> {
            payroll.pay(job);
            if (name == null) {
                job.check(failing);
            } else {
                job.check(name, failing);
            }
            job.check("later", () -> false);
        }));
        assertEquals("working failed check_failed", payroll.ending());
    }

    @Test
    void aCheckThatFailsAfterAChangeDoesNotFailThePeriodForGood() {
        assertFinding("basis_changed", "changed before its check", () -> watching().execute(job -> {
            payroll.pay(job);
            payroll.earn("ann 10");
            job.check(() -> false);
        }));
        assertEquals("mixed free basis_changed", payroll.ending());
        assertRefused("changed while its chunks ran", () -> watching().execute(payroll::pay));
    }

    @Test
    void aChangeBlocksAJobThatCannotDiscardUntilItIsAccepted() {
        payroll.hooks.put(1, () -> payroll.earn("ann 10; bo 20; cy 30"));
        assertThrows(BasisChangedException.class, () -> watching().execute(payroll::pay));
        assertEquals("working free basis_changed", payroll.ending());
        assertFinding("basis_changed", "undo all of that yourself", () -> watching().execute(payroll::pay));
        payroll.kit.acceptChange(KIND, NAME, "operator");
        payroll.assertFinishes(watching(), "1 20 30");
        PeriodResult.Accepted accepted = watching().result().orElseThrow().accepted().get(0);
        assertEquals("operator", accepted.actor());
        assertContains("changed, after 1 chunk, at 1", accepted.change());
    }

    @Test
    void anAcceptanceDoesNotCoverOutputThatIsMarkedForAnotherCause() {
        payroll.crashAt(1, watching());
        payroll.editRecord("state = 'mixed'");
        assertRefused("marked its output to be discarded", () -> watching().execute(payroll::pay));
        payroll.kit.acceptChange(KIND, NAME, "operator");
        assertRefused("marked its output to be discarded", () -> watching().execute(payroll::pay));
    }

    @Test
    void anOperatorsStartOverCanBeTakenBackByAnAcceptance() {
        watching().execute(payroll::pay);
        payroll.startOver();
        payroll.editRecord("last_position = NULL");
        assertRefused("an operator has started it over", () -> watching().execute(payroll::pay));
        payroll.kit.acceptChange(KIND, NAME, "operator");
        payroll.assertFinishes(watching(), "1 2 3");
    }

    @Test
    void aChangeNeedsNoOperatorIfTheJobCanDiscard() {
        payroll.hooks.put(1, () -> payroll.earn("ann 10"));
        assertThrows(BasisChangedException.class, () -> payWithDiscard(watching(), "DELETE FROM payout"));
        assertEquals("working free", payroll.ending());
        payWithDiscard(watching(), "DELETE FROM payout");
        assertEquals("10", payroll.paid(JUNE));
    }

    @Test
    void aChangeAfterARemotePartMarksThePeriod() {
        assertThrows(BasisChangedException.class, () -> watching().execute(job -> {
            JobPart part = job.part("main");
            part.inChunks(payroll.client, 0, position -> payroll.payNext(part.connection(), JUNE, position));
            payroll.earn("ann 10");
        }));
        assertEquals("mixed free basis_changed", payroll.ending());
    }

    @Test
    void aChangeAfterTheLastChunkDoesNoHarm() {
        assertThrows(BasisChangedException.class, () -> watching().execute(job -> {
            payroll.pay(job);
            payroll.earn("ann 10");
        }));
        assertEquals("working free", payroll.ending());
        payroll.assertFinishes(watching(), "1 2 3");
    }

    @Test
    void aChangeAfterTheLastChunkBlocksAFurtherStep() {
        crashAfterLoop(watching());
        payroll.earn("ann 10");
        assertFinding("basis_changed", "changed", () -> watching().execute(job -> {
            payroll.pay(job);
            job.step("summary", () -> { });
        }));
    }

    @Test
    void aChangeAfterTheLastChunkCountsOnceAnOperatorHasRetriedThePeriod() {
        crashAfterLoop(watching());
        payroll.kit.cancel(KIND, NAME);
        assertEquals(JobOutcome.STOPPED, watching().execute(payroll::pay));
        payroll.earn("ann 10");
        payroll.kit.retry(KIND, NAME);
        assertThrows(BasisChangedException.class, () -> watching().execute(payroll::pay));
        assertEquals("mixed free basis_changed", payroll.ending());
    }

    @Test
    void anotherListOrFormOfDigestsIsAChange() {
        payroll.crashAt(1, watching());
        assertRefused("the list of what it reads changed", () -> watching().watch("SELECT 1").execute(payroll::pay));
        payroll.editRecord("basis = replace(basis, ' ', ' h64:')");
        assertRefused("its stored digests have a form", () -> watching().execute(payroll::pay));
    }

    @Test
    void aDiscardThatLeavesRowsIsRolledBackAndThePeriodCanGoOn() {
        payroll.crashAt(2, payroll.job());
        assertFinding("basis_changed", "after discarding, its output payout.period has 1 rows",
                () -> payWithDiscard(payroll.job().version(1), "DELETE FROM payout WHERE amount = 1"));
        payroll.assertFinishes(payroll.job(), "1 2 3");
        assertEquals(List.of(2, 3), payroll.positions);
    }

    @Test
    void aDiscardThatCommitsByItselfAndFailsLeavesThePeriodMarked() {
        payroll.crashAt(2, payroll.job());
        assertThrows(Payroll.Crash.class, () -> payroll.job().version(1).execute(job -> job.onStartOver(() -> {
            job.connection().commit();
            throw new Payroll.Crash();
        })));
        assertEquals("mixed free", payroll.ending());
    }

    @Test
    void aDiscardMayBookReversalsWhichAreNoOutput() {
        String reverse = "INSERT INTO payout (period, amount) SELECT period, -amount FROM payout";
        payroll.crashAt(1, payroll.job());
        payroll.query("DELETE FROM earning");
        assertEquals(JobOutcome.NOT_READY, payWithDiscard(payroll.job().version(1), reverse));
        payroll.earn("ann 5");
        assertEquals(JobOutcome.FINISHED, payWithDiscard(payroll.job().version(1), "DELETE FROM advance"));
        assertEquals("-1 1 5", payroll.paid(JUNE));
    }

    @Test
    void aRowThatBecomesKeptJustBeforeTheDiscardBlocksIt() {
        payroll.crashAt(2, payroll.job());
        JobCall call = payroll.job().version(1).keep("payout WHERE note = 'paid'");
        assertFinding("must_keep", "2 of its rows must be kept", () -> call.execute(job -> {
            payroll.query("UPDATE payout SET note = 'paid'");
            job.onStartOver(() -> execute(job, "DELETE FROM payout"));
        }));
        assertEquals("working free must_keep", payroll.ending());
        assertFinding("must_keep", "2 of its rows",
                () -> payroll.job().version(1).keep("payout").execute(payroll::pay));
    }

    @Test
    void outputThatIsDeclaredInTheWrongTableBlocksThePeriod() {
        assertFinding("basis_changed", "the declared output may be wrong",
                () -> watching().output("statement.period").execute(payroll::pay));
    }

    @Test
    void anEmptyPeriodThatHasWrittenOtherRowsStartsOverNextTime() {
        JobCall call = watching().output("statement.period", "payout.period");
        assertEquals(JobOutcome.NOT_READY, call.execute(payroll::pay));
        assertEquals("mixed free", payroll.ending());
    }

    @Test
    void aCompletePeriodIsFinishedWithoutItsCode() {
        loseFinish();
        assertEquals(JobOutcome.FINISHED, payroll.job().readyWhen(period -> false).execute(job -> {
            throw new Payroll.Crash();
        }));
    }

    @Test
    void aCompletePeriodThatHasLostRowsStartsOver() {
        loseFinish();
        payroll.query("UPDATE leasehold_job SET basis = NULL WHERE part = 'main'");
        payroll.query("DELETE FROM payout WHERE amount = 1");
        payroll.assertFinishes(payroll.job(), "1 2 3");
    }

    @Test
    void whatThePlanDoubtsIsReportedAfterTheFinish() {
        runImport();
        payroll.query("DELETE FROM statement");
        payroll.crashAt(1, payroll.job().after("import"));
        payroll.editRecord("last_position = concat('{\"blind\":true,', substring(last_position, 2))");
        payroll.job().after("import").execute(payroll::pay);
        for (Object doubts : List.of(payroll.traffic.reported("changed"), payroll.job().result().orElseThrow())) {
            assertContains("[blind_start_over]", doubts);
            assertContains("finished with 1 rows in statement.period, and this job found 0", doubts);
        }
    }

    @Test
    void aFollowerDoesNotFinishIfTheEarlierJobIsRedoneMeanwhile() {
        runImport();
        payroll.hooks.put(1, () -> editImport("fence = 9"));
        assertFinding("basis_changed", "has started this period over, after done. It may have sent money",
                () -> payroll.job().after("import").execute(payroll::pay));
        assertContains("outdated", payroll.recorded("last_position"));
    }

    @Test
    void aFollowerDoesNotFinishIfTheEarlierJobIsRedoneAfterItsLastChunk() {
        runImport();
        crashAfterLoop(payroll.job().after("import"));
        editImport("fence = 9");
        assertRefused("the period of the job import changed",
                () -> payroll.job().after("import").execute(payroll::pay));
    }

    @Test
    void aFollowerDoesNotBeginIfTheEarlierJobIsRedoneJustThen() {
        runImport();
        assertEquals(JobOutcome.NOT_READY, payroll.job().after("import").readyWhen(period -> {
            editImport("fence = fence + 1");
            return true;
        }).execute(payroll::pay));
        editImport("state = 'closed'");
        assertEquals(JobOutcome.NOT_READY, payroll.job().after("import").execute(payroll::pay));
        assertContains("[earlier_closed]", payroll.kit.report(KIND, NAME));
    }

    @Test
    void aFollowerWhoseRowsVanishIsMarkedAndBlocked() {
        runImport();
        assertRefused("where 3 were counted", () -> payroll.job().after("import").execute(job -> {
            payroll.pay(job);
            payroll.query("DELETE FROM payout WHERE amount = 1");
        }));
        assertEquals("mixed free basis_changed", payroll.ending());
    }
}

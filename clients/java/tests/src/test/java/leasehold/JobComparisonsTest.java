package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** When a job compares its watched queries, and what follows if its chunks have left that to the completion. */
class JobComparisonsTest {
    private static final String EARNINGS = "SELECT * FROM earning";

    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    private JobCall watching() {
        return payroll.client.job("pay", JUNE).watch(EARNINGS).output("payout.period").seal("payee", "amount");
    }

    private void payAfterSlowQuery(JobPeriod job) {
        Payroll.noteSlowQuery();
        payroll.pay(job);
    }

    @Test
    void aSlowQueryIsLeftToTheCompletionWhichFindsAChange() {
        payroll.hooks.put(1, () -> payroll.earn("ann 10; bo 20; cy 30"));
        assertThrows(BasisChangedException.class, () -> watching().execute(this::payAfterSlowQuery));
        assertEquals(List.of("1 2 30", "mixed free"), List.of(payroll.paid(JUNE), payroll.ending()));
        payroll.assertFinishes(watching(), "10 20 30");
    }

    @Test
    void aJobWithRowsToKeepComparesEachChunkEvenIfTheQueryIsSlow() {
        payroll.hooks.put(1, () -> payroll.earn("ann 10"));
        assertThrows(BasisChangedException.class, () -> watching().keep("payout").execute(this::payAfterSlowQuery));
        assertEquals("1", payroll.paid(JUNE));
    }

    @Test
    void aLoopWhoseLastChunkWasNotComparedIsNotRecordedAsDone() {
        watching().execute(job -> {
            payAfterSlowQuery(job);
            assertEquals(List.of("ended"), payroll.query("SELECT state FROM leasehold_job WHERE part = 'main'"));
        });
        assertEquals("finished finished", payroll.ending());
    }

    @ParameterizedTest
    @CsvSource({"true, 1", "false, 0"})
    void theApproverIsWarnedOfUncomparedChunks(boolean isSlow, int warnings) {
        watching().execute(isSlow ? this::payAfterSlowQuery : payroll::pay);
        assertEquals(warnings, watching().sealedList().orElseThrow().warnings().size());
    }

    @Test
    void aCompletePeriodThatAnOperatorRetriesAfterAChangeIsMarked() {
        JobCall call = payroll.client.job("pay", JUNE).watch(EARNINGS);
        payroll.crashAt(1, call);
        payroll.editRecord("state = 'complete'");
        payroll.kit.cancel(KIND, NAME);
        payroll.earn("ann 10");
        payroll.kit.retry(KIND, NAME);
        assertThrows(BasisChangedException.class, () -> call.execute(payroll::pay));
        assertEquals("mixed free basis_changed", payroll.ending());
    }

    @Test
    void aNewVersionThatCannotDiscardEverythingLeavesThePeriodToTheOldOne() {
        payroll.crashAt(2, payroll.job());
        payroll.query("ALTER TABLE payout ADD UNIQUE (payee)");
        payroll.query("ALTER TABLE advance ADD CONSTRAINT paid FOREIGN KEY (payee) REFERENCES payout (payee)");
        try {
            assertRefused("cannot use the output", () -> payroll.job().version(1).execute(payroll::pay));
            assertEquals("working free", payroll.ending());
        } finally {
            payroll.query("DROP TABLE advance");
        }
        payroll.assertFinishes(payroll.job(), "1 2 3");
    }
}

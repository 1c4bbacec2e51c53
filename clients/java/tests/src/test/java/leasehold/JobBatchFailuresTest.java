package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import leasehold.spring.LeasedWriter;
import org.junit.jupiter.api.Test;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.step.builder.SimpleStepBuilder;

/** What a job makes of failed steps, failed writers and skipped items of Spring Batch. */
class JobBatchFailuresTest extends BatchFixture {
    @Test
    void skippedItemsAreReported() throws Exception {
        failingItem = 4;
        run(declaring(), () -> leasedStep().faultTolerant().skip(Payroll.Crash.class).skipLimit(1));
        assertEquals("1 2 3 5", payroll.paid(JUNE));
        assertContains("skipped items: 1 in the step 'pay'", payroll.traffic.reported("changed"));
    }

    /** The writer goes on in the same transaction after a failure, as Spring Batch 6 does when it skips an item. */
    private SimpleStepBuilder<Integer, Integer> forgivingStep() {
        var leased = new LeasedWriter<Integer>(item -> item, this::pay);
        return plainStep().writer(chunk -> {
            try {
                leased.write(chunk);
            } catch (Payroll.Crash skipped) {
                written.clear();
            }
        });
    }

    @Test
    void aWriterThatFailsAfterWritingIsRefusedOnceAndThenReported() throws Exception {
        failingItem = 4;
        assertFinding("writer_repeats", "failed after it had written", () -> run(lenient(), this::forgivingStep));
        assertFinding("writer_repeats", "failed after", () -> run(lenient().allowEmpty(), this::forgivingStep));
        assertEquals(JobOutcome.FINISHED, run(lenient(), this::forgivingStep));
        assertContains("[writer_repeats]", doubts());
    }

    private void launchWithFailingMail(JobPeriod period, String mailStatement) throws Exception {
        Step mail = tasklet(() -> {
            jdbc.execute(mailStatement);
            throw new Payroll.Crash();
        });
        launch(period,
                new JobBuilder("payroll", repository).start(mail).on("*").to(leasedStep().build()).end().build());
    }

    @Test
    void aFailedStepThatAFlowPassesOverIsOnlyADoubtIfItWroteNothingInALenientJob() throws Exception {
        failingItem = 3;
        assertFinding("step_failed", "'pay'", () -> lenient().execute(job -> launch(job,
                new JobBuilder("payroll", repository).start(leasedStep().build()).on("*").end().end().build())));
        failingItem = 0;
        assertFinding("step_failed", "'mail'",
                () -> declaring().execute(job -> launchWithFailingMail(job, "SELECT 1")));
        lenient().execute(job -> launchWithFailingMail(job, "SELECT 1"));
        assertContains("[step_failed]", doubts());
    }

    @Test
    void aFailedStepMayBeAllowed() throws Exception {
        declaring().execute(job -> {
            job.allowFailedSteps("mail");
            launchWithFailingMail(job, AUDIT);
        });
        assertEquals("[]", doubts());
    }

    private JobOutcome payAndPassOver(Step failing) throws Exception {
        return lenient().execute(job -> {
            job.step("first", () -> pay(List.of(9)));
            launch(job, new JobBuilder("payroll", repository).start(failing).on("*").end().end().build());
        });
    }

    /** Such a step has left as little as one that fails before its first statement. */
    @Test
    void aFailedStepWhoseOnlyWriteHasRolledBackIsADoubtInALenientJob() throws Exception {
        failingItem = 2;
        assertEquals(JobOutcome.FINISHED, payAndPassOver(plainStep().build()));
        assertEquals("9", payroll.paid(JUNE));
        assertContains("[step_failed]", payroll.traffic.reported("changed"));
    }

    @Test
    void aFailedStepThatHasCommittedKeepsALenientJobFromFinishing() {
        failingItem = 3;
        assertFinding("step_failed", "'pay'", () -> payAndPassOver(plainStep().build()));
    }

    @Test
    void aFailedStepThatHasCommittedElsewhereKeepsALenientJobFromFinishing() {
        failingItem = 3;
        Step step = plainStep().writer(chunk -> commitApart(() -> pay(chunk))).build();
        assertFinding("step_failed", "'pay'", () -> payAndPassOver(step));
    }

    @Test
    void aFailedStepThatCommittedInAnEarlierAttemptKeepsALenientJobFromFinishing() {
        failingItem = 3;
        assertFinding("step_failed", "'pay'", () -> payAndPassOver(leasedStep().build()));
        Step unreadable = leasedStep().reader(() -> {
            throw new Payroll.Crash();
        }).build();
        assertFinding("step_failed", "'pay'", () -> payAndPassOver(unreadable));
    }

    @Test
    void aWriterThatIsRetriedInItsTransactionIsAlwaysRefused() {
        var leased = new LeasedWriter<Integer>(item -> item, this::pay);
        for (int attempt = 0; attempt < 2; attempt++) {
            assertFinding("writer_repeats", "failed after", () -> run(lenient(), () -> plainStep().writer(chunk -> {
                failingItem = 2;
                assertThrows(Payroll.Crash.class, () -> leased.write(chunk));
                failingItem = 0;
                leased.write(chunk);
            })));
        }
        assertEquals("", payroll.paid(JUNE));
    }

    @Test
    void aWriterThatFailsBeforeWritingMayBeSkipped() throws Exception {
        failingItem = 3;
        run(declaring(), this::forgivingStep);
        assertEquals("1 2 5", payroll.paid(JUNE));
    }

    @Test
    void aBatchJobThatFailsWithoutAFailedStepDoesNotFinish() {
        assertRefused("the Batch job payroll did not complete", () -> declaring().execute(job -> launch(job,
                new JobBuilder("payroll", repository).start(leasedStep().build()).on("*").fail().end().build())));
    }
}

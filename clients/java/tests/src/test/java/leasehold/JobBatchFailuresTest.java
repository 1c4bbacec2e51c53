package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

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
    void aWriterThatFailsAfterWritingIsRefusedEachTime() {
        failingItem = 4;
        for (int attempt = 0; attempt < 3; attempt++) {
            assertFinding("writer_repeats", "failed after it had written", () -> run(bare(), this::forgivingStep));
        }
        assertEquals("1 2", payroll.paid(JUNE));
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
    void aFailedStepThatAFlowPassesOverKeepsThePeriodFromFinishing() {
        failingItem = 3;
        assertFinding("step_failed", "'pay'", () -> bare().execute(job -> launch(job,
                new JobBuilder("payroll", repository).start(leasedStep().build()).on("*").end().end().build())));
        failingItem = 0;
        assertFinding("step_failed", "'mail'", () -> bare().execute(job -> launchWithFailingMail(job, "SELECT 1")));
    }

    @Test
    void aFailedStepMayBeAllowed() throws Exception {
        declaring().execute(job -> {
            job.allowFailedSteps("mail");
            launchWithFailingMail(job, AUDIT);
        });
        assertEquals("[]", doubts());
    }

    @Test
    void aWriterThatIsRetriedInItsTransactionIsAlwaysRefused() {
        var leased = new LeasedWriter<Integer>(item -> item, this::pay);
        for (int attempt = 0; attempt < 2; attempt++) {
            assertFinding("writer_repeats", "failed after", () -> run(bare(), () -> plainStep().writer(chunk -> {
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

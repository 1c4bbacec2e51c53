package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Refusals.assertRefused;
import static leasehold.RuleTables.words;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import leasehold.spring.LeasedWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.batch.core.job.SimpleJob;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.item.support.ListItemReader;

/** What the steps of Spring Batch record, and what they show to a rehearsal. */
class JobBatchStepsTest extends BatchFixture {
    /** Launches a step for each word, which pays the fence of its attempt. */
    private void launchSteps(JobPeriod period, String names) throws Exception {
        var job = new SimpleJob("payroll");
        job.setJobRepository(repository);
        var writer = new LeasedWriter<Integer>(item -> item, chunk -> pay(List.of((int) period.fence())));
        for (String name : words(names)) {
            job.addStep(new StepBuilder(name, repository).<Integer, Integer>chunk(2, spring.manager)
                    .reader(new ListItemReader<>(List.of(1))).writer(writer).build());
        }
        launch(period, job);
    }

    /** A name with a colon is that of a partition, and those come in any order. */
    @ParameterizedTest
    @CsvSource({"a, a b, 1 2", "a, b a, 3 3", "pay-1, pay-1 pay-2, 1 2", "pay:1, pay:0 pay:1, 1 2"})
    void changedStepsContinueOrStartOver(String before, String after, String fences) throws Exception {
        assertThrows(Payroll.Crash.class, () -> declaring().execute(job -> {
            launchSteps(job, before);
            throw new Payroll.Crash();
        }));
        declaring().execute(job -> launchSteps(job, after));
        assertEquals(fences, payroll.paid(JUNE));
    }

    @Test
    void aChunkThatIsOnlyReadAgainIsNotCounted() throws Exception {
        crashInSecondChunk(declaring(), this::leasedStep);
        run(declaring(), this::leasedStep);
        assertEquals(List.of("3"), payroll.query("SELECT commits FROM leasehold_job WHERE part = 'pay'"));
    }

    @Test
    void aFailureIsNamedWithoutTheExceptionThatBatchWrapsItIn() {
        items = List.of(3, 3);
        failingItem = 3;
        assertRefused("the step 'pay' failed: leasehold.Payroll$Crash",
                () -> run(declaring(), () -> leasedStep().faultTolerant().skip(Payroll.Crash.class).skipLimit(1)));
    }

    @ParameterizedTest
    @CsvSource({"leased, 3", "plain, 3", "apart, 3", "idle, 0"})
    void aRehearsalCanCrashEachChunkThatWrites(String writer, int chunks) throws Exception {
        run(bare().allowEmpty(), () -> switch (writer) {
            case "leased" -> leasedStep();
            case "plain" -> plainStep();
            case "apart" -> plainStep().writer(chunk -> commitApart(() -> pay(chunk)));
            default -> plainStep().writer(chunk -> { });
        });
        assertEquals(chunks, payroll.chunkEnds.size());
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRehearsalLearnsWhichQueriesBypassTheChunks(boolean isBatch) throws Exception {
        Runnable work = () -> {
            pay(List.of(1));
            jdbc.queryForList("SELECT * FROM earning");
            commitApart(() -> jdbc.queryForList("SELECT * FROM advance"));
        };
        bare().execute(job -> {
            if (isBatch) {
                launch(job, tasklet(work));
            } else {
                job.step("pay", work::run);
            }
        });
        assertEquals(true, payroll.isReadInChunk.get("SELECT * FROM earning"));
        assertEquals(false, payroll.isReadInChunk.get("SELECT * FROM advance"));
    }
}

package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Payroll.KIND;
import static leasehold.Payroll.NAME;
import static leasehold.Refusals.assertContains;
import static leasehold.Refusals.assertFinding;
import static leasehold.Refusals.assertRefused;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import leasehold.spring.LeasedWriter;
import leasehold.spring.StarterParts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.batch.core.JobParametersBuilder;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.builder.SimpleStepBuilder;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.item.support.ListItemReader;
import org.springframework.batch.repeat.RepeatStatus;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionTemplate;

/** Spring Batch under a job. Each chunk has two of the numbers 1 to 5, and pays them as amounts. */
class JobBatchesTest {
    private static final String AUDIT = "INSERT INTO statement VALUES ('audit', 1)";
    private static final String ALL = "1 2 3 4 5";

    private final StarterParts spring = new StarterParts(Payroll.DATABASE);
    private final JdbcTemplate jdbc = new JdbcTemplate(spring.database);
    private final JobRepository repository = spring.newJobRepository();
    private final List<Integer> written = new ArrayList<>();
    private List<Integer> items = List.of(1, 2, 3, 4, 5);
    private int failingItem;
    private final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    /** This job is not strict, and cannot discard. */
    private JobCall lenient() {
        return payroll.client.job("pay", JUNE).reads().application(spring.application);
    }

    private JobCall declaring() {
        return lenient().output("payout.period");
    }

    private void pay(Iterable<? extends Integer> amounts) {
        for (int amount : amounts) {
            if (amount == failingItem) {
                throw new Payroll.Crash();
            }
            jdbc.update("INSERT INTO payout (period, amount) VALUES (?, ?)", JUNE, amount);
            written.add(amount);
        }
    }

    private SimpleStepBuilder<Integer, Integer> plainStep() {
        return new StepBuilder("pay", repository).<Integer, Integer>chunk(2, spring.manager)
                .reader(new ListItemReader<>(items)).writer(this::pay);
    }

    private SimpleStepBuilder<Integer, Integer> leasedStep() {
        return plainStep().writer(new LeasedWriter<Integer>(item -> item, this::pay));
    }

    private Step tasklet(Runnable work) {
        return new StepBuilder("mail", repository).tasklet((contribution, context) -> {
            work.run();
            return RepeatStatus.FINISHED;
        }, spring.manager).build();
    }

    private void launch(JobPeriod period, Step step) throws Exception {
        launch(period, new JobBuilder("payroll", repository).start(step).build());
    }

    private void launch(JobPeriod period, org.springframework.batch.core.Job job) throws Exception {
        var parameters = new JobParametersBuilder().addLong("fence", period.fence()).toJobParameters();
        job.execute(repository.createJobExecution("payroll", parameters));
    }

    private JobOutcome run(JobCall call, Supplier<SimpleStepBuilder<Integer, Integer>> step) throws Exception {
        return call.execute(period -> launch(period, step.get().build()));
    }

    private void crashInSecondChunk(JobCall call, Supplier<SimpleStepBuilder<Integer, Integer>> step) {
        failingItem = 3;
        assertRefused("the step 'pay' failed: leasehold.Payroll$Crash", () -> run(call, step));
        failingItem = 0;
        written.clear();
    }

    private void commitApart(Runnable work) {
        var separate = new TransactionTemplate(spring.manager);
        separate.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
        separate.executeWithoutResult(status -> work.run());
    }

    private String doubts() {
        return lenient().result().orElseThrow().doubts().toString();
    }

    @Test
    void aStepWithAPositionContinues() throws Exception {
        crashInSecondChunk(declaring(), this::leasedStep);
        assertTrue(payroll.traffic.last("fail").path("reason").asText().startsWith("the step 'pay' failed"));
        assertEquals(JobOutcome.FINISHED, run(declaring(), this::leasedStep));
        assertEquals(List.of(ALL, List.of(3, 4, 5), "[]"), List.of(payroll.paid(JUNE), written, doubts()));
    }

    @Test
    void aStepWithoutAPositionStartsOver() throws Exception {
        crashInSecondChunk(declaring(), this::plainStep);
        assertEquals("1 chunk", payroll.traffic.last("fail").path("progress").asText());
        assertRefused("after some chunks", () -> run(lenient(), this::plainStep));
        run(declaring(), this::plainStep);
        assertEquals(List.of(ALL, items), List.of(payroll.paid(JUNE), written));
        assertEquals(List.of("loose"), payroll.query("SELECT DISTINCT state FROM leasehold_job WHERE part <> ''"));
    }

    @Test
    void theKitCanCrashAStepWithoutAPosition() {
        payroll.kit.crashAfter(KIND, NAME, 2);
        assertThrows(LeaseException.class, () -> run(lenient(), this::plainStep));
        assertEquals("1 2 3 4", payroll.paid(JUNE));
        assertEquals(List.of("loose"), payroll.query("SELECT state FROM leasehold_job WHERE part <> ''"));
    }

    @ParameterizedTest
    @CsvSource({"5 4 3, reads other items", "1, no longer has all"})
    void aStepThatReadsOtherItemsIsNotContinued(String numbers, String words) {
        crashInSecondChunk(lenient(), this::leasedStep);
        items = RuleTables.words(numbers).stream().map(Integer::valueOf).toList();
        assertFinding("basis_changed", words, () -> run(lenient(), this::leasedStep));
        assertEquals("1 2", payroll.paid(JUNE));
    }

    @Test
    void aStepThatHasLostItsLeasedWriterIsNotContinued() {
        crashInSecondChunk(lenient(), this::leasedStep);
        assertRefused("writes outside a LeasedWriter", () -> run(lenient(), this::plainStep));
        assertEquals("1 2", payroll.paid(JUNE));
    }

    private SimpleStepBuilder<Integer, Integer> auditingStep() {
        return leasedStep().processor(item -> {
            jdbc.update(AUDIT);
            return item;
        });
    }

    @Test
    void aProcessorsWritesAreNotRepeatedInALenientJob() throws Exception {
        crashInSecondChunk(lenient(), this::auditingStep);
        run(lenient(), this::auditingStep);
        assertEquals(5, payroll.query("SELECT * FROM statement").size());
        assertContains("was rolled back", doubts());
    }

    @Test
    void aProcessorsWritesBlockAStrictJob() {
        crashInSecondChunk(lenient().version(1), this::auditingStep);
        assertRefused("writes outside a LeasedWriter", () -> run(lenient().version(1), this::auditingStep));
    }

    @Test
    void aReplayThatCommitsElsewhereIsADoubt() throws Exception {
        crashInSecondChunk(lenient(), this::leasedStep);
        run(lenient(), () -> leasedStep().processor(item -> {
            if (item == 1) {
                commitApart(() -> jdbc.update(AUDIT));
            }
            return item;
        }));
        assertContains("a step wrote outside its chunks", doubts());
    }

    private JobOutcome runAfter(JobCall call, String statement) throws Exception {
        return call.execute(period -> {
            jdbc.update(statement);
            launch(period, leasedStep().build());
        });
    }

    @ParameterizedTest
    @CsvSource({"true, 5", "false, 3"})
    void aWriteBeforeTheLaunchStartsOverOnlyAJobThatCanDiscard(boolean canDiscard, int writes) throws Exception {
        JobCall call = canDiscard ? declaring() : lenient();
        crashInSecondChunk(call, this::leasedStep);
        runAfter(call, AUDIT);
        assertEquals(List.of(ALL, writes, "[]"), List.of(payroll.paid(JUNE), written.size(), doubts()));
    }

    @Test
    void aDeletionBeforeTheLaunchIsNotContinued() {
        crashInSecondChunk(lenient(), this::leasedStep);
        assertRefused("it wrote outside its steps", () -> runAfter(lenient(), "DELETE FROM payout"));
    }

    @Test
    void aDeletionFromAnotherTableIsOnlyADoubt() throws Exception {
        crashInSecondChunk(lenient(), this::leasedStep);
        payroll.query("UPDATE leasehold_job SET basis = '{\"writes\":[\"payout\"]}' WHERE part = 'pay'");
        runAfter(lenient(), "DELETE FROM advance");
        assertContains("it wrote outside its steps", doubts());
    }

    @ParameterizedTest
    @CsvSource({"2, working free, writes without a position", "3, mixed free, marked its output"})
    void aWriterThatCommitsElsewhereIsNotContinued(int chunkSize, String ending, String words) {
        var writer = new LeasedWriter<Integer>(item -> item,
                chunk -> chunk.forEach(item -> commitApart(() -> pay(List.of(item)))));
        crashInSecondChunk(lenient(), () -> plainStep().chunk(chunkSize).writer(writer));
        assertEquals(ending, payroll.ending());
        assertRefused(words, () -> run(lenient(), this::leasedStep));
    }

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

    @Test
    void aBatchJobThatFailsWithoutAFailedStepDoesNotFinish() {
        assertRefused("the Batch job payroll did not complete", () -> declaring().execute(job -> launch(job,
                new JobBuilder("payroll", repository).start(leasedStep().build()).on("*").fail().end().build())));
    }

    @Test
    void aStepWithAnotherTransactionManagerFailsForGood() {
        var other = new StarterParts(Payroll.DATABASE);
        var otherJdbc = new JdbcTemplate(other.database);
        assertRefused("Give the step 'pay' the transaction manager", () -> run(lenient(),
                () -> plainStep().transactionManager(other.manager).writer(chunk -> otherJdbc.update(AUDIT))));
        assertEquals("mixed failed outside_chunks", payroll.ending());
    }
}

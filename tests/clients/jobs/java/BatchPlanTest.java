package shop;

import static leasehold.JobOutcome.FINISHED;
import static leasehold.JobOutcome.NOT_READY;
import static leasehold.JobOutcome.STOPPED;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import leasehold.BasisChangedException;
import leasehold.JobCall;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.Leasehold;
import leasehold.NotCommittedException;
import leasehold.spring.LeasedWriter;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.batch.core.ExitStatus;
import org.springframework.batch.core.Job;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.JobExecutionListener;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.StepExecution;
import org.springframework.batch.core.StepExecutionListener;
import org.springframework.batch.core.annotation.AfterWrite;
import org.springframework.batch.core.annotation.BeforeStep;
import org.springframework.batch.core.launch.support.RunIdIncrementer;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.item.Chunk;
import org.springframework.batch.item.ExecutionContext;
import org.springframework.batch.item.ItemStream;
import org.springframework.batch.item.ItemWriter;
import org.springframework.batch.repeat.RepeatStatus;
import org.springframework.batch.support.transaction.ResourcelessTransactionManager;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.jdbc.core.JdbcTemplate;

/** Spring Batch jobs with listeners, flows and processors. spring_builds.py migrates it to Spring Batch 6. */
class BatchPlanTest extends Earnings {
    private static final List<Integer> IDS = IntStream.rangeClosed(1, 40).boxed().toList();

    private final List<String> calls = new ArrayList<>();
    private Batches batches;

    /** Batch makes it a listener and a stream because it is the writer. */
    class Totalling implements ItemWriter<Integer>, StepExecutionListener, ItemStream {
        private int total;

        @Override
        public void open(ExecutionContext context) {
            calls.add("open");
        }

        @Override
        public void write(Chunk<? extends Integer> chunk) throws Exception {
            payAll(chunk);
            total += 70 * chunk.size();
        }

        @Override
        public ExitStatus afterStep(StepExecution step) {
            if (step.getFailureExceptions().isEmpty()) {
                jdbc.update("INSERT INTO receipt VALUES (?, ?)", JUNE, total);
            }
            return null;
        }
    }

    public class Annotated implements ItemWriter<Integer> {
        @BeforeStep
        public void begin(StepExecution step) {
            calls.add("begin");
        }

        @Override
        public void write(Chunk<? extends Integer> chunk) throws Exception {
            payAll(chunk);
        }

        @AfterWrite
        public void wrote(Chunk<? extends Integer> chunk) {
            calls.add("wrote");
        }
    }

    @BeforeEach
    void findBatch() {
        batches = new Batches(beans);
    }

    private void payAll(Chunk<? extends Integer> chunk) throws Exception {
        for (int id : chunk) {
            positions.add(id);
            hook(id);
            earn(JUNE, id);
        }
    }

    private static ItemWriter<Integer> wrap(ItemWriter<Integer> writer) {
        return new LeasedWriter<Integer>(id -> id, writer);
    }

    private Step pay(boolean isWrapped) {
        return batches.step("pay", IDS, isWrapped ? wrap(this::payAll) : this::payAll).build();
    }

    private Job only(Step step) {
        return batches.job().start(step).build();
    }

    private Job after(Runnable listener, Step step) {
        return batches.job().listener(new JobExecutionListener() {
            @Override
            public void beforeJob(JobExecution execution) {
                listener.run();
            }
        }).start(step).build();
    }

    private JobCall undeclared() {
        return client.job(name, JUNE).reads("contract/*");
    }

    private JobOutcome settle(JobCall call, Supplier<Job> job) throws Exception {
        return call.execute(period -> batches.launch(job.get(), period));
    }

    /** A job that declares no output, and has a discard function. */
    private JobOutcome settleOrDiscard(Supplier<Job> job) throws Exception {
        return undeclared().execute(period -> {
            period.onStartOver(() -> jdbc.batchUpdate("DELETE FROM earning", "DELETE FROM receipt",
                    "UPDATE wallet SET balance = 0"));
            batches.launch(job.get(), period);
        });
    }

    private void interrupt(int contract, JobPeriod.Action call) {
        failAt(contract);
        assertSays("currency", assertThrows(NotCommittedException.class, call::run));
        positions.clear();
    }

    private static int sum(String columnAndTable) {
        return OTHER.queryForObject("SELECT coalesce(sum(" + columnAndTable.replace(" ", "), 0) FROM "), int.class);
    }

    @Test
    void anUnwrappedStepStartsOverAndItsCauseIsListed() throws Exception {
        interrupt(25, () -> settle(monthly(), () -> only(pay(false))));
        assertListed(JUNE, "the step 'pay' failed: java.lang.ArithmeticException: currency");
        assertListed(JUNE, "progress: 2 chunks");
        assertEquals(FINISHED, settle(monthly(), () -> only(pay(false))));
        assertEarned(70, JUNE);
    }

    @Test
    void aWrappedStepContinuesWithDeclaredOutput() throws Exception {
        interrupt(25, () -> settle(monthly(), () -> only(pay(true))));
        assertEquals(FINISHED, settle(monthly(), () -> only(pay(true))));
        assertEquals(IDS.subList(20, 40), positions);
        assertEarned(70, JUNE);
    }

    @Test
    void aStepThatIsUnwrappedHalfwayStartsOverDespiteAUniqueKey() throws Exception {
        interrupt(25, () -> settle(june(), () -> only(pay(true))));
        Supplier<Job> job = () -> only(batches.step("pay", IDS, chunk -> {
            payAll(chunk);
            chunk.forEach(id -> jdbc.update("INSERT INTO wallet SELECT ?, 0 FROM earning WHERE contract_id = ?",
                    100 + id, id)); // refused if the contract has two rows
        }).build());
        assertThrows(NotCommittedException.class, () -> settle(june(), job));
        assertEquals(FINISHED, settle(june(), job));
        assertEarned(70, JUNE);
    }

    @Test
    void anEmptyPeriodWaitsAlsoWithAHistoryRow() throws Exception {
        assertEquals(NOT_READY, settle(june(), () -> after(() -> jdbc.update("INSERT INTO audit VALUES (?)", name),
                batches.step("pay", List.of(), this::payAll).build())));
        assertEquals(FINISHED, settle(june(), () -> only(pay(false))));
        assertEarned(70, JUNE);
    }

    @Test
    void aProcessorThatWritesIsNotReplayed() throws Exception {
        Supplier<Job> job = () -> only(batches.step("pay", IDS, wrap(this::payAll)).processor(id -> {
            jdbc.update("UPDATE wallet SET balance = balance + 70 WHERE id = ?", id);
            return id;
        }).build());
        interrupt(25, () -> settleOrDiscard(job));
        assertSays("would repeat",
                assertThrows(BasisChangedException.class, () -> settle(undeclared().exempt("audit"), job)));
        assertEquals(1400, sum("balance wallet"));
        assertEquals(FINISHED, settleOrDiscard(job));
        assertEquals(2800, sum("balance wallet"));
    }

    @Test
    void aJobThatCannotDiscardStopsAfterAStepListenerThatWrites() throws Exception {
        Supplier<Job> job = () -> {
            var step = batches.step("pay", IDS, wrap(this::payAll));
            step.listener(new StepExecutionListener() {
                @Override
                public void beforeStep(StepExecution execution) {
                    jdbc.update("INSERT INTO audit VALUES (?)", name);
                }
            });
            return only(step.build());
        };
        interrupt(25, () -> settle(undeclared(), job));
        assertSays("a step wrote outside its chunks",
                assertThrows(BasisChangedException.class, () -> settle(undeclared(), job)));
        assertEquals("2024-06 20 20 1400", earned());
    }

    @Test
    void aJobThatCannotDiscardStopsAfterAListenerThatClearsAnotherTable() throws Exception {
        Supplier<Job> job = () -> after(() -> {
            jdbc.update("INSERT INTO receipt VALUES (?, 0)", JUNE);
            jdbc.update("DELETE FROM receipt WHERE amount = 0");
        }, pay(true));
        interrupt(25, () -> settle(undeclared(), job));
        assertSays("it wrote outside its steps",
                assertThrows(BasisChangedException.class, () -> settle(undeclared(), job)));
        assertEquals("2024-06 20 20 1400", earned());
    }

    @Test
    void aProcessorThatChangesAnEntityIsNotReplayed() throws Exception {
        long[] fence = {0};
        Supplier<Job> job = () -> only(batches.step("pay", IDS, wrap(this::payAll)).processor(id -> {
            royalties.pay(name, royalties.page(id - 1, 1).get(0), fence[0]);
            return id;
        }).build());
        JobPeriod.Action call = () -> undeclared().execute(period -> {
            period.onStartOver(() -> {
                discard();
                jdbc.update("DELETE FROM earning");
            });
            fence[0] = period.fence();
            batches.launch(job.get(), period);
        });
        interrupt(25, call);
        call.run();
        assertAllPaidAt(70);
    }

    @Test
    void aListenerThatClearsThePeriodIsNotContinued() throws Exception {
        Supplier<Job> job = () -> after(() -> jdbc.update("/* old */ DELETE FROM earning"), pay(true));
        interrupt(25, () -> settle(undeclared(), job));
        assertThrows(BasisChangedException.class, () -> settle(undeclared(), job));
        assertEquals(FINISHED, settleOrDiscard(job));
        assertEarned(70, JUNE);
    }

    @Test
    void aHistoryRowNeedsNoOperator() throws Exception {
        for (boolean isWrapped : new boolean[] {false, true}) {
            Supplier<Job> job = () -> after(() -> jdbc.update("INSERT INTO audit VALUES (?)", name), pay(isWrapped));
            interrupt(1, () -> settle(undeclared(), job));
            if (isWrapped) {
                interrupt(25, () -> settle(undeclared(), job));
                assertEquals(FINISHED, settle(undeclared(), job));
            }
        }
        assertEarned(70, JUNE);
    }

    @Test
    void aWrappedWriterRemainsAListenerAndItsTotalIsWhole() throws Exception {
        Supplier<Job> job = () -> only(batches.step("pay", IDS, wrap(new Totalling())).build());
        interrupt(25, () -> settleOrDiscard(job));
        assertEquals(FINISHED, settleOrDiscard(job));
        assertEquals(2800, sum("amount receipt"));
        assertEarned(70, JUNE);
    }

    @Test
    void aWrappedWriterThatIsAlsoRegisteredIsCalledOnce() throws Exception {
        var writer = new Totalling();
        var step = batches.step("pay", IDS, wrap(writer));
        step.stream(writer);
        step.listener((StepExecutionListener) writer);
        assertEquals(FINISHED, settle(june(), () -> only(step.build())));
        assertEquals(List.of(List.of("open"), 2800), List.of(calls, sum("amount receipt")));
    }

    @Test
    void aWrappedWriterKeepsItsAnnotations() throws Exception {
        for (boolean isRegistered : new boolean[] {false, true}) {
            var writer = new Annotated();
            var step = batches.step("pay", IDS.subList(0, 10), wrap(writer));
            if (isRegistered) {
                step.listener((Object) writer);
            }
            calls.clear();
            settle(client.job(name, "2024-" + isRegistered).reads("contract/*"), () -> only(step.build()));
            assertEquals(List.of("begin", "wrote"), calls, "registered: " + isRegistered);
        }
    }

    @Test
    void aFailedStepDoesNotFinishUnlessItMay() throws Exception {
        Supplier<Job> job = () -> {
            Step pay = pay(false);
            Step mail = batches.tasklet("mail", () -> hook(-1));
            Step alert = batches.tasklet("alert", () -> calls.add("alert"));
            return batches.job().start(pay).on("FAILED").to(alert)
                    .from(pay).on("*").to(mail).on("*").end().end().build();
        };
        JobPeriod.Action call = () -> june().execute(period -> {
            period.allowFailedSteps("mail");
            batches.launch(job.get(), period);
        });
        interrupt(25, call);
        failAt(-1);
        call.run();
        assertEquals(List.of("alert"), calls);
        assertEarned(70, JUNE);
    }

    @Test
    void aFailedStepThatWritesNothingDoesNotFinishEither() throws Exception {
        Supplier<Job> job = () -> {
            Step pay = pay(false);
            return batches.job().start(pay).on("*").to(batches.tasklet("mail", () -> hook(-1))).on("*").end().end()
                    .build();
        };
        interrupt(1, () -> settleOrDiscard(job));
        interrupt(25, () -> settleOrDiscard(job));
        interrupt(-1, () -> settleOrDiscard(job));
        assertEquals(FINISHED, settleOrDiscard(job));
        assertEarned(70, JUNE);
    }

    @Test
    void aWriterThatAlwaysFailsAtAnItemNeedsARollback() throws Exception {
        Supplier<Job> job = () -> only(batches.step("pay", IDS, wrap(chunk -> chunk.forEach(
                id -> jdbc.update("UPDATE wallet SET balance = ? WHERE id = ?", 70 + 0 / (id - 25), id))))
                .faultTolerant().skip(ArithmeticException.class).skipLimit(9).build());
        try {
            settle(undeclared(), job);
        } catch (NotCommittedException refusal) { // Spring Batch 6 goes on without a rollback
            assertSays("written twice", assertThrows(NotCommittedException.class, () -> settle(undeclared(), job)));
            assertEquals(20 * 70, sum("balance wallet"));
            return;
        }
        assertEquals(39 * 70, sum("balance wallet"));
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void skippedItemsAreReported(CapturedOutput log) throws Exception {
        assertEquals(FINISHED, settle(june(), () -> only(batches.step("pay", IDS, this::payAll)
                .processor(id -> id + 0 / (id % 20)).faultTolerant().skip(ArithmeticException.class).skipLimit(9)
                .build())));
        assertTrue(log.toString().contains("skipped items: 2 in the step 'pay'"), log.toString());
        assertListed(JUNE, "it has finished, but Spring Batch skipped items: 2", "dismiss");
    }

    @Test
    void aRetriedWriterPaysNothingTwice() throws Exception {
        Supplier<Job> job = () -> only(batches.step("pay", IDS, wrap(this::payAll)).faultTolerant()
                .retry(ArithmeticException.class).retryLimit(2).build());
        failAt(25);
        try {
            settle(june(), job);
        } catch (NotCommittedException refusal) { // Spring Batch 6 retries without a rollback
            assertSays("written twice", refusal);
            assertEquals(FINISHED, settle(june(), job));
        }
        assertEarned(70, JUNE);
    }

    @Test
    void outputInOtherTransactionsStartsOver() throws Exception {
        Supplier<Job> job = () -> only(batches.step("pay", IDS, wrap(chunk -> {
            for (int id : chunk) {
                hook(id);
                royalties.apart(() -> earn(JUNE, id));
            }
        })).build());
        for (int contract : new int[] {5, 21}) {
            interrupt(contract, () -> settle(june(), job));
        }
        assertEquals(FINISHED, settle(june(), job));
        assertEarned(70, JUNE);
    }

    @Test
    void aJobWithAnIncrementerIsToldToDropItIfThatHidesTheFence() throws Exception {
        Supplier<Job> job = () -> batches.job().incrementer(new RunIdIncrementer()).start(pay(false)).build();
        if (Chunk.class.getName().contains("infrastructure")) { // Spring Batch 6 then ignores the parameters
            assertSays("incrementer", assertThrows(IllegalStateException.class, () -> settle(june(), job)));
        } else {
            assertEquals(FINISHED, settle(june(), job));
        }
    }

    @Test
    void aStepOnAnotherTransactionManagerIsToldWhichToUse() throws Exception {
        Step step = new StepBuilder("pay", beans.getBean(JobRepository.class)).tasklet((share, context) -> {
            earn(JUNE, 1);
            return RepeatStatus.FINISHED;
        }, new ResourcelessTransactionManager()).build();
        String remedy = "step 'pay' the transaction manager";
        assertSays(remedy, assertThrows(IllegalStateException.class, () -> settle(june(), () -> only(step))));
        assertListed(JUNE, remedy);
    }

    @Test
    void aClosingClientStopsItAtTheNextChunk() throws Exception {
        try (var closing = Distributor.start(new Class<?>[0])) {
            Leasehold own = closing.getBean(Leasehold.class);
            batches = new Batches(closing);
            jdbc = closing.getBean(JdbcTemplate.class);
            hooks.put(15, () -> own.stopJobs(Duration.ZERO));
            assertEquals(STOPPED,
                    settle(own.job(name, JUNE).reads("contract/*").output(OUTPUT), () -> only(pay(true))));
            assertEquals("2024-06 20 20 1400", earned());
            setRate(60);
        }
    }
}

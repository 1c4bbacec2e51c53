package shop;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import leasehold.Handler;
import leasehold.JobPeriod;
import leasehold.spring.LeasedWriter;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.batch.core.ExitStatus;
import org.springframework.batch.core.Job;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.JobExecutionListener;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.StepExecution;
import org.springframework.batch.core.StepExecutionListener;
import org.springframework.batch.item.Chunk;
import org.springframework.batch.item.ItemWriter;
import org.springframework.batch.item.support.ListItemReader;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Settlements in Spring Batch, each rehearsed in a faulty and a corrected form. */
class BatchShapesTest extends Shapes {
    private static final List<Integer> IDS = IntStream.rangeClosed(1, 40).boxed().toList();

    private Batches batches;

    class Totalling implements ItemWriter<Integer> {
        int total;

        @Override
        public void write(Chunk<? extends Integer> chunk) {
            payAll(chunk);
            total += 70 * chunk.size();
        }
    }

    class Summarizing extends Totalling implements StepExecutionListener {
        @Override
        public ExitStatus afterStep(StepExecution step) {
            summarize(total);
            return null;
        }
    }

    @BeforeEach
    void findBatch() {
        batches = new Batches(beans);
    }

    private void payAll(Chunk<? extends Integer> chunk) {
        chunk.forEach(this::pay);
    }

    private static ItemWriter<Integer> wrapIf(boolean isWrapped, ItemWriter<Integer> writer) {
        return isWrapped ? new LeasedWriter<Integer>(id -> id, writer) : writer;
    }

    private Handler<JobPeriod, Exception> launch(Supplier<Job> job) {
        return period -> {
            period.onStartOver(this::discard);
            batches.launch(job.get(), period);
        };
    }

    private Handler<JobPeriod, Exception> launchStep(Supplier<Step> step) {
        return launch(() -> batches.job().start(step.get()).build());
    }

    @Test
    void aProcessorThatCreditsABalance() throws Exception {
        for (boolean isWrapped : new boolean[] {true, false}) {
            passes(job(), launchStep(() -> batches.step("pay", IDS, wrapIf(isWrapped, this::payAll)).processor(id -> {
                credit(id);
                return id;
            }).build()));
            assertEquals(2800, sum("balance", "wallet"));
        }
    }

    @Test
    void aListenerThatClearsThePeriod() throws Exception {
        for (boolean isWrapped : new boolean[] {true, false}) {
            passes(job(), launch(() -> batches.job().listener(new JobExecutionListener() {
                @Override
                public void beforeJob(JobExecution execution) {
                    jdbc.update("DELETE FROM payout");
                }
            }).start(batches.step("pay", IDS, wrapIf(isWrapped, this::payAll)).build()).build()));
        }
    }

    @Test
    void aTotalThatIsKeptForAfterStep() throws Exception {
        for (boolean isWrapped : new boolean[] {true, false}) {
            passes(job(), launchStep(() -> batches.step("pay", IDS, wrapIf(isWrapped, new Summarizing())).build()));
            assertEquals(2800, sum("total", "summary"));
        }
    }

    @Test
    void aWriterThatOnlyAddsUp() throws Exception {
        var own = new TransactionTemplate(beans.getBean(PlatformTransactionManager.class));
        class Adding extends Summarizing {
            @Override
            public void write(Chunk<? extends Integer> chunk) {
                total += 70 * chunk.size();
            }

            @Override
            public ExitStatus afterStep(StepExecution step) {
                return own.execute(status -> super.afterStep(step));
            }
        }

        var code = launchStep(() -> batches.step("add", IDS, new Adding()).build());
        kit.rehearse(this::reset, () -> job().execute(code));
        assertEquals(2800, sum("total", "summary"));
    }

    @Test
    void aTotalThatIsKeptForALaterStep() throws Exception {
        for (boolean isWrapped : new boolean[] {true, false}) {
            Handler<JobPeriod, Exception> code = launch(() -> {
                var writer = new Totalling();
                return batches.job().start(batches.step("step1", IDS, wrapIf(isWrapped, writer)).build())
                        .next(batches.tasklet("step2", () -> summarize(writer.total))).build();
            });
            if (isWrapped) {
                fails(job(), code, "total=2100", "kept in memory");
            } else {
                assertEquals(16, passes(job(), code).crashes());
            }
        }
    }

    @Test
    void aSingletonReader() throws Exception {
        var reader = new AtomicReference<ListItemReader<Integer>>();
        resets.add(() -> reader.set(new ListItemReader<>(IDS)));
        Handler<JobPeriod, Exception> code =
                launchStep(() -> batches.step("pay", IDS, this::payAll).reader(reader.get()).build());
        fails(job(), code, "payout has 30 rows instead of 40", "@StepScope");
        resets.clear();
        reader.set(new ListItemReader<>(IDS));
        fails(job("payout.period"), code, "second undisturbed run", "@StepScope");
    }

    @Test
    void aFailedStepThatLeadsToAnAlert() throws Exception {
        var isBroken = new AtomicBoolean();
        Handler<JobPeriod, Exception> code = launch(() -> {
            Step pay = batches.step("pay", IDS,
                    chunk -> chunk.forEach(id -> pay(id / (isBroken.get() && id == 25 ? 0 : 1)))).build();
            return batches.job().start(pay).on("FAILED").to(batches.tasklet("alert", () -> { }))
                    .from(pay).on("*").end().end().build();
        });
        passes(job(), code);
        isBroken.set(true);
        fails(job(), code, "the step 'pay' failed: java.lang.ArithmeticException");
    }

    @Test
    void aRetriedWriter() throws Exception {
        var isFlaky = new AtomicBoolean();
        resets.add(() -> isFlaky.set(true));
        for (boolean isFaulty : new boolean[] {false, true}) {
            Handler<JobPeriod, Exception> code = period -> {
                launchStep(() -> batches.step("pay", IDS, chunk -> {
                    for (int id : chunk) { // the corrected form does what may fail before it writes
                        if (id == 25 && isFlaky.getAndSet(false)) {
                            throw new ArithmeticException();
                        }
                        if (isFaulty) {
                            pay(id);
                        }
                    }
                    if (!isFaulty) {
                        payAll(chunk);
                    }
                }).faultTolerant().retry(ArithmeticException.class).retryLimit(2).build()).handle(period);
                period.check("total", () -> sum("amount", "payout") == 2800);
            };
            if (isFaulty && Chunk.class.getName().contains("infrastructure")) { // Spring Batch 5 rolls back first
                fails(job(), code, "check 'total' failed");
            } else {
                passes(job(), code);
            }
        }
    }

    @Test
    void aStepThatCannotStartOver() throws Exception {
        Handler<JobPeriod, Exception> code = period -> batches.launch(batches.job()
                .start(batches.step("create", IDS, this::payAll).build())
                .next(batches.step("complete", IDS, chunk -> chunk.forEach(
                        id -> jdbc.update("UPDATE payout SET status = 'COMPLETED' WHERE sale_id = ?", id))).build())
                .build(), period);
        fails(job(), code, "did not finish", "Declare its output");
        assertEquals(24, passes(job("payout.period"), code).crashes());
    }
}

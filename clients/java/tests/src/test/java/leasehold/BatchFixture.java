package leasehold;

import static leasehold.Payroll.JUNE;
import static leasehold.Refusals.assertRefused;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import leasehold.spring.LeasedWriter;
import leasehold.spring.StarterParts;
import org.junit.jupiter.api.AfterEach;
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
abstract class BatchFixture {
    static final String AUDIT = "INSERT INTO statement VALUES ('audit', 1)";
    static final String ALL = "1 2 3 4 5";

    final StarterParts spring = new StarterParts(Payroll.DATABASE);
    final JdbcTemplate jdbc = new JdbcTemplate(spring.database);
    final JobRepository repository = spring.newJobRepository();
    final List<Integer> written = new ArrayList<>();
    List<Integer> items = List.of(1, 2, 3, 4, 5);
    int failingItem;
    final Payroll payroll = new Payroll();

    @AfterEach
    void close() {
        payroll.close();
    }

    /** This job declares only its basis, so it cannot discard. */
    JobCall bare() {
        return payroll.client.job("pay", JUNE).reads().application(spring.application);
    }

    JobCall declaring() {
        return bare().output("payout.period");
    }

    void pay(Iterable<? extends Integer> amounts) {
        for (int amount : amounts) {
            if (amount == failingItem) {
                throw new Payroll.Crash();
            }
            jdbc.update("INSERT INTO payout (period, amount) VALUES (?, ?)", JUNE, amount);
            written.add(amount);
        }
    }

    SimpleStepBuilder<Integer, Integer> plainStep() {
        return new StepBuilder("pay", repository).<Integer, Integer>chunk(2, spring.manager)
                .reader(new ListItemReader<>(items)).writer(this::pay);
    }

    SimpleStepBuilder<Integer, Integer> leasedStep() {
        return plainStep().writer(new LeasedWriter<Integer>(item -> item, this::pay));
    }

    Step tasklet(Runnable work) {
        return new StepBuilder("mail", repository).tasklet((contribution, context) -> {
            work.run();
            return RepeatStatus.FINISHED;
        }, spring.manager).build();
    }

    void launch(JobPeriod period, Step step) throws Exception {
        launch(period, new JobBuilder("payroll", repository).start(step).build());
    }

    void launch(JobPeriod period, org.springframework.batch.core.Job job) throws Exception {
        var parameters = new JobParametersBuilder().addLong("fence", period.fence()).toJobParameters();
        job.execute(repository.createJobExecution("payroll", parameters));
    }

    JobOutcome run(JobCall call, Supplier<SimpleStepBuilder<Integer, Integer>> step) throws Exception {
        return call.execute(period -> launch(period, step.get().build()));
    }

    void crashInSecondChunk(JobCall call, Supplier<SimpleStepBuilder<Integer, Integer>> step) {
        failingItem = 3;
        assertRefused("the step 'pay' failed: leasehold.Payroll$Crash", () -> run(call, step));
        failingItem = 0;
        written.clear();
    }

    void commitApart(Runnable work) {
        var separate = new TransactionTemplate(spring.manager);
        separate.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
        separate.executeWithoutResult(status -> work.run());
    }

    String doubts() {
        return bare().result().orElseThrow().doubts().toString();
    }
}

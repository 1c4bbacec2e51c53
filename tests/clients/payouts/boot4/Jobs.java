package payouts;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import leasehold.spring.LeasedJobListener;
import org.springframework.batch.core.configuration.support.MapJobRegistry;
import org.springframework.batch.core.job.JobExecution;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.job.parameters.JobParametersBuilder;
import org.springframework.batch.core.launch.support.TaskExecutorJobOperator;
import org.springframework.batch.core.listener.JobExecutionListener;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.Step;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.infrastructure.item.support.AbstractItemCountingItemStreamItemReader;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.core.task.SyncTaskExecutor;
import org.springframework.transaction.PlatformTransactionManager;

/** Like ../boot3/Jobs.java, on Spring Batch 6. */
record Jobs(Call call, List<String> features) {
    static final String JPA_CONFIGURATION =
            "org.springframework.boot.hibernate.autoconfigure.HibernateJpaAutoConfiguration";

    Jobs(Call call, String features) {
        this(call, List.of(features.split("\\.")));
    }

    /** Reads the chunks' positions, and remembers its own for a restart. */
    private static final class Positions extends AbstractItemCountingItemStreamItemReader<Integer> {
        Positions(int count) {
            setName("positions");
            setMaxItemCount(count);
        }

        @Override
        protected Integer doRead() {
            return getCurrentItemCount();
        }

        @Override
        protected void doOpen() {}

        @Override
        protected void doClose() {}
    }

    JobExecution launch(JsonNode chunks) throws Exception {
        var repository = call.beans.getBean(JobRepository.class);
        var listener = new LeasedJobListener(repository, job -> call.options());
        var job = new JobBuilder("payout", repository);
        if (features.contains("listener")) {
            job.listener(listener);
        }
        if (features.contains("notifier")) {
            job.listener(new JobExecutionListener() {
                @Override
                public void afterJob(JobExecution ended) {
                    throw new IllegalStateException("the chat server is down");
                }
            });
        }
        var launcher = new TaskExecutorJobOperator();
        launcher.setJobRegistry(new MapJobRegistry());
        launcher.setJobRepository(repository);
        launcher.setTaskExecutor(features.contains("async") ? new SimpleAsyncTaskExecutor() : new SyncTaskExecutor());
        launcher.afterPropertiesSet();
        JobExecution execution = launcher.start(job.start(step(repository, listener, chunks)).build(),
                new JobParametersBuilder().addString("name", call.name + features.contains("other")).toJobParameters());
        JobExecution stored = repository.getJobExecution(execution.getId());
        call.answer.put("job", stored.getStatus().name());
        call.answer.put("failures", execution.getAllFailureExceptions().toString());
        return execution;
    }

    private Step step(JobRepository repository, LeasedJobListener listener, JsonNode chunks) {
        var step = new StepBuilder("pay", repository)
                .<Integer, Integer>chunk(1).transactionManager(call.beans.getBean(PlatformTransactionManager.class))
                .reader(new Positions(chunks.size() - 1)).writer(chunk -> {
                    call.lease = features.contains("listener") ? listener.run() : call.lease;
                    call.block(chunks.get(chunk.getItems().get(0)), 1);
                });
        if (features.contains("threads")) {
            step.taskExecutor(new SimpleAsyncTaskExecutor());
        }
        return (features.contains("skip") ? step.faultTolerant().skip(Exception.class).skipLimit(9) : step).build();
    }
}

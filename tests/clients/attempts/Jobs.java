package payouts;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.LocalDateTime;
import java.util.List;
import java.util.Map;
import leasehold.spring.LeasedJobListener;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.JobExecutionListener;
import org.springframework.batch.core.JobParametersBuilder;
import org.springframework.batch.core.Step;
import org.springframework.batch.core.StepExecution;
import org.springframework.batch.core.explore.JobExplorer;
import org.springframework.batch.core.job.builder.JobBuilder;
import org.springframework.batch.core.launch.support.TaskExecutorJobLauncher;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.step.builder.StepBuilder;
import org.springframework.batch.item.ExecutionContext;
import org.springframework.batch.item.support.AbstractItemCountingItemStreamItemReader;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.core.task.SyncTaskExecutor;
import org.springframework.transaction.PlatformTransactionManager;

/**
 * The step job:FEATURE.FEATURE(chunk(...) chunk(...)), which launches a Spring Batch job of one step. The features:
 * listener (the job is a run), notifier (another listener throws), skip, threads, async, and other (another instance).
 * With manager, the step makes one partition and waits; another process then runs that with the feature worker.
 * spring_builds.py migrates it to Spring Batch 6.
 */
record Jobs(Call call, List<String> features) {
    static final String JPA_CONFIGURATION =
            "org.springframework.boot.autoconfigure.orm.jpa.HibernateJpaAutoConfiguration";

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
        var listener = new LeasedJobListener(call.beans.getBean(JobExplorer.class), job -> call.options());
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
        var launcher = new TaskExecutorJobLauncher();
        launcher.setJobRepository(repository);
        launcher.setTaskExecutor(features.contains("async") ? new SimpleAsyncTaskExecutor() : new SyncTaskExecutor());
        launcher.afterPropertiesSet();
        var parameters =
                new JobParametersBuilder().addString("name", call.name + features.contains("other")).toJobParameters();
        if (features.contains("recover")) {
            JobExecution crashed = repository.getLastJobExecution("payout", parameters);
            markFailed(repository, crashed);
        }
        if (features.contains("worker")) {
            return work(repository.getLastJobExecution("payout", parameters), step(repository, listener, chunks));
        }
        Step step = features.contains("manager") ? manager(repository) : step(repository, listener, chunks);
        JobExecution execution = launcher.run(job.start(step).build(), parameters);
        JobExecution stored = call.beans.getBean(JobExplorer.class).getJobExecution(execution.getId());
        call.answer.put("job", stored.getStatus().name());
        call.answer.put("failures", execution.getAllFailureExceptions().toString());
        return execution;
    }

    private Step manager(JobRepository repository) {
        return new StepBuilder("manage", repository).partitioner("pay", size -> Map.of("0", new ExecutionContext()))
                .partitionHandler((splitter, manager) -> {
                    var partitions = splitter.split(manager, 1);
                    call.step("wait", "");
                    return partitions.stream().map(this::load).toList();
                }).build();
    }

    /** As Spring Batch's handler of remote partitions does. */
    private JobExecution work(JobExecution job, Step step) throws Exception {
        StepExecution partition = load(job.getStepExecutions().stream()
                .filter(one -> one.getStepName().equals("pay:0")).findFirst().orElseThrow());
        step.execute(partition);
        call.answer.put("job", partition.getStatus().name());
        return job;
    }

    private StepExecution load(StepExecution step) {
        return call.beans.getBean(JobExplorer.class).getStepExecution(step.getJobExecutionId(), step.getId());
    }

    private static void markFailed(JobRepository repository, JobExecution execution) {
        execution.getStepExecutions().forEach(step -> {
            step.setStatus(BatchStatus.FAILED);
            step.setEndTime(LocalDateTime.now());
            repository.update(step);
        });
        execution.setStatus(BatchStatus.FAILED);
        execution.setEndTime(LocalDateTime.now());
        repository.update(execution);
    }

    private Step step(JobRepository repository, LeasedJobListener listener, JsonNode chunks) {
        var step = new StepBuilder("pay", repository)
                .<Integer, Integer>chunk(1, call.beans.getBean(PlatformTransactionManager.class))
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

package leasehold.spring;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import leasehold.LeaseException;
import leasehold.Run;
import leasehold.RunBuilder;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.ChunkListener;
import org.springframework.batch.core.ExitStatus;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.JobExecutionException;
import org.springframework.batch.core.JobExecutionListener;
import org.springframework.batch.core.explore.JobExplorer;
import org.springframework.batch.core.scope.context.ChunkContext;
import org.springframework.batch.core.scope.context.StepContext;
import org.springframework.batch.core.scope.context.StepSynchronizationManager;

/**
 * Makes each execution of a Spring Batch job a run. The job fails if the start is refused, the lease is lost or the
 * basis has changed. As a step's listener, it also checks the lease before each chunk.
 */
public final class LeasedJobListener implements JobExecutionListener, ChunkListener {
    private final JobExplorer jobs;
    private final Function<JobExecution, RunBuilder> describe;
    private final Map<Long, Run> runs = new ConcurrentHashMap<>();
    private boolean allowsRestart;

    public LeasedJobListener(JobExplorer jobs, Function<JobExecution, RunBuilder> describe) {
        this.jobs = jobs;
        this.describe = describe;
    }

    /** Permits restarts although covered rows may have changed, or the generation ended, since the completed steps. */
    public LeasedJobListener allowRestart(boolean allowed) {
        allowsRestart = allowed;
        return this;
    }

    /** The run of the job whose step this thread is executing. */
    public Run run() {
        StepContext step = StepSynchronizationManager.getContext();
        Run run = step == null ? null : runs.get(step.getStepExecution().getJobExecutionId());
        if (run == null) {
            throw new IllegalStateException("this thread is not in a step of a job that has this listener");
        }
        return run;
    }

    @Override
    public void beforeJob(JobExecution job) {
        RunBuilder run = describe.apply(job);
        if (!allowsRestart && (run.hasResources() || run.isRecurring()) && hasEarlierSteps(job)) {
            throw new IllegalStateException("cannot restart the job " + job.getJobInstance().getJobName() + ": "
                    + (run.hasResources() ? "its resources may have changed since" : "a new generation would follow")
                    + " its earlier steps; launch a new job instance, or set allowRestart on the listener");
        }
        runs.put(job.getId(), FreshStart.of(run));
    }

    private boolean hasEarlierSteps(JobExecution job) {
        return jobs.getJobExecutions(job.getJobInstance()).stream().anyMatch(one -> !one.getStepExecutions().isEmpty());
    }

    @Override
    public void beforeChunk(ChunkContext chunk) {
        run().check();
    }

    @Override
    public void afterJob(JobExecution job) {
        Run run = runs.remove(job.getId());
        if (run == null) {
            return;
        }
        Throwable failure = job.getStatus() == BatchStatus.COMPLETED ? null : job.getAllFailureExceptions().stream()
                .findFirst().orElse(new JobExecutionException("the job is " + job.getStatus()));
        try {
            run.complete(failure);
        } catch (LeaseException error) { // Spring Batch would only log it
            job.addFailureException(error);
            job.setStatus(BatchStatus.FAILED);
            job.setExitStatus(ExitStatus.FAILED.addExitDescription(error));
        }
    }
}

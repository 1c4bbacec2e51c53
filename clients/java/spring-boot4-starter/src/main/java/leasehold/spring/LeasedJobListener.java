package leasehold.spring;

import java.util.function.Function;
import leasehold.Run;
import leasehold.RunBuilder;
import org.springframework.batch.core.job.JobExecution;
import org.springframework.batch.core.listener.ChunkListener;
import org.springframework.batch.core.listener.JobExecutionListener;
import org.springframework.batch.core.repository.JobRepository;
import org.springframework.batch.core.scope.context.ChunkContext;
import org.springframework.batch.infrastructure.item.Chunk;

/**
 * Makes each execution of a Spring Batch job a run. The job fails if the start is refused, the lease is lost or the
 * basis has changed. No chunk commits after a known loss. As a step's listener, it also checks before each chunk.
 */
public final class LeasedJobListener implements JobExecutionListener, ChunkListener<Object, Object> {
    private final JobRepository jobs;
    private final Function<JobExecution, RunBuilder> describe;
    private final JobRuns runs = new JobRuns();

    public LeasedJobListener(JobRepository jobs, Function<JobExecution, RunBuilder> describe) {
        this.jobs = jobs;
        this.describe = describe;
    }

    /** Permits restarts although covered rows changed, or the generation ended, since the completed steps. */
    public LeasedJobListener allowRestart(boolean allowed) {
        runs.allowsRestart = allowed;
        return this;
    }

    /** The run of the job whose step this thread is executing. */
    public Run run() {
        return runs.current();
    }

    @Override
    public void beforeJob(JobExecution job) {
        boolean isRestart = jobs.getJobExecutions(job.getJobInstance()).stream()
                .anyMatch(one -> !one.getStepExecutions().isEmpty());
        runs.start(new Execution(job), describe.apply(job), isRestart);
    }

    @Override
    public void beforeChunk(Chunk<Object> chunk) {
        runs.beforeChunk();
    }

    /** Tasklet steps call this form. */
    @Override
    @SuppressWarnings("removal")
    public void beforeChunk(ChunkContext chunk) {
        runs.beforeChunk();
    }

    @Override
    public void afterJob(JobExecution job) {
        runs.end(new Execution(job));
    }
}

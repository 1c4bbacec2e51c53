package leasehold.spring;

import java.util.function.Function;
import leasehold.Run;
import leasehold.RunBuilder;
import org.springframework.batch.core.ChunkListener;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.JobExecutionListener;
import org.springframework.batch.core.explore.JobExplorer;
import org.springframework.batch.core.scope.context.ChunkContext;

/**
 * Makes each execution of a Spring Batch job a run. The job fails if the start is refused, the lease is lost or the
 * basis has changed. No chunk commits after a known loss. As a step's listener, it also checks before each chunk.
 *
 * <p>This class is for Spring Batch 5. On Spring Batch 6, use {@link LeasedJobListener6}.
 */
public final class LeasedJobListener implements JobExecutionListener, ChunkListener {
    private final JobExplorer jobs;
    private final Function<JobExecution, RunBuilder> describe;
    private final JobRuns runs = new JobRuns();

    public LeasedJobListener(JobExplorer jobs, Function<JobExecution, RunBuilder> describe) {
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
        runs.start(new Execution(job), describe.apply(job), jobs);
    }

    @Override
    public void beforeChunk(ChunkContext chunk) {
        runs.beforeChunk();
    }

    @Override
    public void afterJob(JobExecution job) {
        runs.end(new Execution(job));
    }
}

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
 * {@link LeasedJobListener} for Spring Batch 6. One class cannot serve both versions, because each lacks the other's
 * listener interfaces.
 */
public final class LeasedJobListener6 implements JobExecutionListener, ChunkListener<Object, Object> {
    private final JobRepository jobs;
    private final Function<JobExecution, RunBuilder> describe;
    private final JobRuns runs = new JobRuns();

    public LeasedJobListener6(JobRepository jobs, Function<JobExecution, RunBuilder> describe) {
        this.jobs = jobs;
        this.describe = describe;
    }

    /** Permits restarts although covered rows changed, or the generation ended, since the completed steps. */
    public LeasedJobListener6 allowRestart(boolean allowed) {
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

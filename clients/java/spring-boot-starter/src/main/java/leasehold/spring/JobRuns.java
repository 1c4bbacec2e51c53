package leasehold.spring;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.Run;
import leasehold.RunBuilder;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.scope.context.JobContext;
import org.springframework.batch.core.scope.context.JobSynchronizationManager;
import org.springframework.batch.core.scope.context.StepContext;
import org.springframework.batch.core.scope.context.StepSynchronizationManager;

/** The runs of one {@link LeasedJobListener}, in any version of Spring Batch. */
final class JobRuns {
    volatile boolean allowsRestart;
    private final Map<Long, Run> runs = new ConcurrentHashMap<>();

    Run current() {
        StepContext step = StepSynchronizationManager.getContext();
        Run run = step == null ? null : runs.get(step.getStepExecution().getJobExecution().getId());
        if (run == null) {
            throw new IllegalStateException("this thread is not in a step of a job that has this listener");
        }
        return run;
    }

    void start(Execution execution, RunBuilder options, boolean isRestart) {
        boolean isChecked = isRestart && !allowsRestart;
        if (isChecked && options.isRecurring()) {
            throw refusal(execution, "a new generation would follow its earlier steps");
        }
        // A restart keeps earlier work, and the check below is stricter than the client's.
        Run run = FreshStart.of(isRestart ? options.afresh(false).allowMixing(true) : options);
        boolean hasBasis = options.hasResources() || options.hasWatches();
        String objection = isChecked && hasBasis ? objection(execution, run, options.hasWatches()) : null;
        if (objection != null) {
            run.release();
            throw refusal(execution, objection);
        }
        execution.job().getExecutionContext().putLong(Jobs.GENERATION, run.generation());
        execution.job().getExecutionContext().putLong(Jobs.ATTEMPT, run.attempt());
        runs.put(execution.job().getId(), run);
        // Spring Batch skips afterJob once another listener's has thrown.
        Jobs.add(execution, run, () -> end(execution));
        JobContext context = JobSynchronizationManager.getContext();
        if (context != null) { // for a repository that is not a bean
            context.registerDestructionCallback(getClass().getName(), () -> Jobs.end(execution));
        }
    }

    /** Joins the chunk's transaction, in case its manager is not a bean. */
    void beforeChunk() {
        current().check();
        SpringTransactions.LISTENER.join(current(), null);
    }

    void end(Execution execution) {
        var job = execution.job();
        Run run = runs.remove(job.getId());
        if (run == null) {
            return;
        }
        Throwable failure = job.getStatus() == BatchStatus.COMPLETED ? null : job.getAllFailureExceptions().stream()
                .findFirst().orElse(new IllegalStateException("the job is " + job.getStatus()));
        Jobs.failOnError(execution, () -> run.complete(failure));
    }

    /** Why the work that an earlier execution left cannot be continued, or null. */
    private static String objection(Execution execution, Run run, boolean isWatched) {
        var earlier = execution.job().getExecutionContext();
        if ("changed".equals(run.basis())) {
            return "its resources have changed since its earlier steps";
        }
        if (run.basis() == null || !isWatched && !run.unguarded().isEmpty() || !earlier.containsKey(Jobs.ATTEMPT)) {
            return "its resources may have changed since its earlier steps";
        }
        boolean isNext = run.generation() == earlier.getLong(Jobs.GENERATION)
                && run.attempt() <= earlier.getLong(Jobs.ATTEMPT) + 1;
        return isNext ? null : "another attempt has held the lease since its earlier steps";
    }

    private static IllegalStateException refusal(Execution execution, String cause) {
        return new IllegalStateException("cannot restart the job " + execution.job().getJobInstance().getJobName()
                + ": " + cause + "; launch a new job instance, or set allowRestart on the listener");
    }
}

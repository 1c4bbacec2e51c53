package leasehold.spring;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.Run;
import leasehold.RunBuilder;
import org.springframework.batch.core.scope.context.JobContext;
import org.springframework.batch.core.scope.context.JobSynchronizationManager;

/** The runs of one {@link LeasedJobListener} or {@link LeasedJobListener6}. */
final class JobRuns {
    volatile boolean allowsRestart;
    private final Map<Long, Run> runs = new ConcurrentHashMap<>();

    Run current() {
        Execution execution = Execution.ofStep();
        Run run = execution == null ? null : runs.get(execution.id());
        if (run == null) {
            throw new IllegalStateException("this thread is not in a step of a job that has this listener");
        }
        return run;
    }

    void start(Execution execution, RunBuilder options, Object explorer) {
        boolean isRestart = execution.isRestart(explorer);
        boolean isChecked = isRestart && !allowsRestart;
        if (isChecked && options.isRecurring()) {
            throw refusal(execution, "a new generation would follow its earlier steps");
        }
        if (isChecked) {
            SplitCommits.refuseRestart(execution);
        }
        SplitCommits.accept(execution);
        // A restart keeps earlier work, and the check below is stricter than the client's.
        Run run = FreshStart.of(isRestart ? options.afresh(false).allowMixing(true) : options);
        boolean hasBasis = options.hasResources() || options.hasWatches();
        String objection = isChecked && hasBasis ? objection(execution, run, options.hasWatches()) : null;
        if (objection != null) {
            run.release();
            throw refusal(execution, objection);
        }
        execution.put(Jobs.GENERATION, run.generation());
        execution.put(Jobs.ATTEMPT, (long) run.attempt());
        runs.put(execution.id(), run);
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
        Run run = runs.remove(execution.id());
        if (run != null) {
            execution.unwrapRefusals(); // for the listeners that come next
            Jobs.failOnError(execution, () -> run.complete(execution.failure()));
        }
    }

    /** Why the work that an earlier execution left cannot be continued, or null. */
    private static String objection(Execution execution, Run run, boolean isWatched) {
        if ("changed".equals(run.basis())) {
            return "its resources have changed since its earlier steps";
        }
        Number attempt = execution.get(Jobs.ATTEMPT, Number.class);
        if (run.basis() == null || !isWatched && !run.unguarded().isEmpty() || attempt == null) {
            return "its resources may have changed since its earlier steps";
        }
        boolean isNext = run.generation() == execution.get(Jobs.GENERATION, Number.class).longValue()
                && run.attempt() <= attempt.longValue() + 1;
        return isNext ? null : "another attempt has held the lease since its earlier steps";
    }

    private static IllegalStateException refusal(Execution execution, String cause) {
        return new IllegalStateException("cannot restart the job " + execution.jobName()
                + ": " + cause + "; launch a new job instance that discards the earlier output and whose run is "
                + "afresh, or set allowRestart on the listener");
    }
}

package leasehold.internal.job.batch;

import java.sql.Connection;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Stream;
import leasehold.NotCommittedException;
import leasehold.internal.job.chunks.OutputMonitor;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** The Spring Batch jobs of one attempt: how they ended, and what they wrote beside their chunks. Thread-safe. */
public final class BatchWork {
    private record Failed(Reason reason, Throwable cause) {}

    private static final int CAUSES = 20; // A chain of causes can be a circle.

    private final BatchOwner owner;
    private final HeldPeriod held;
    private final OutputMonitor monitor;
    private final Set<String> mayFail = ConcurrentHashMap.newKeySet();
    private final Map<String, BatchStep> steps = new ConcurrentHashMap<>();
    private final AtomicLong markerRows = new AtomicLong();
    /** The chunk that a thread is in. */
    private final ThreadLocal<BatchStep.Chunk> openChunk = new ThreadLocal<>();
    private volatile boolean hasLaunched;
    private volatile boolean isTorn;
    private final Map<String, Long> skipped = new ConcurrentSkipListMap<>();
    /** Failures are kept by the name of the Batch job, so that a later launch can make up for one. */
    private final Map<String, Failed> failures = new ConcurrentSkipListMap<>();
    /** The steps that have committed a write outside their chunks. */
    private final Set<String> writers = ConcurrentHashMap.newKeySet();
    private volatile Supplier<String> currentStep = () -> null;
    /** These two note writes that a continued attempt repeats, or computes from less than all items. */
    private volatile boolean hasWritesInSteps;
    private volatile boolean hasWritesAroundSteps;
    /** This is set once the code has deleted rows outside its chunks. */
    private volatile boolean hasDeleted;

    public BatchWork(BatchOwner owner, HeldPeriod held, OutputMonitor monitor) {
        this.owner = owner;
        this.held = held;
        this.monitor = monitor;
    }

    public void allowFailures(List<String> stepNames) {
        mayFail.addAll(stepNames);
    }

    /**
     * Call this before a Batch job, whose readers must not see output that will be discarded.
     *
     * @param stepOfThread gives null outside a step
     */
    public void launch(Supplier<String> stepOfThread) {
        owner.beforeLaunch();
        currentStep = stepOfThread;
        hasLaunched = true;
    }

    public BatchStep step(String name) {
        return steps.computeIfAbsent(name, key -> new BatchStep(this, owner, held, name, monitor));
    }

    public void endStep(String name) {
        if (steps.containsKey(name)) {
            steps.get(name).end();
        }
    }

    /**
     * Notes how a Batch job has ended. A flow can lead on from a failed step, and Batch then calls the job completed.
     *
     * @param failure null if the job completed
     * @param failedSteps the error of each failed step, in order
     */
    public void end(String job, Throwable failure, Map<String, Throwable> failedSteps, Map<String, Long> skips) {
        skips.forEach((step, count) -> skipped.merge(step, count, Long::sum));
        Failed failed = failure == null
                ? checkCompletedJob(failedSteps)
                : describeFailedJob(job, failure, failedSteps);
        if (failed == null) {
            failures.remove(job);
        } else {
            failures.put(job, failed);
        }
    }

    /** Returns the first failed step that keeps the period from finishing, or null. */
    private Failed checkCompletedJob(Map<String, Throwable> failedSteps) {
        for (String step : failedSteps.keySet()) {
            if (!mayFail.contains(step)) {
                Throwable error = failedSteps.get(step);
                return new Failed(Messages.STEP_FAILED.reason(step, rootOf(error)), error);
            }
        }
        return null;
    }

    private static Failed describeFailedJob(String job, Throwable failure, Map<String, Throwable> failedSteps) {
        if (failedSteps.isEmpty()) {
            return new Failed(reasonOf(failure).prepend("the Batch job " + job + " did not complete: "), failure);
        }
        String step = failedSteps.keySet().iterator().next();
        Throwable error = failedSteps.get(step);
        return new Failed(reasonOf(error).prepend("the step '" + step + "' failed: "), error);
    }

    private static Reason reasonOf(Throwable error) {
        return Reason.quote(rootOf(error));
    }

    public boolean hasLaunched() {
        return hasLaunched;
    }

    /** Tells whether this thread runs a step. */
    public boolean isInStep() {
        return currentStep.get() != null;
    }

    public boolean hasStep(String name) {
        return steps.containsKey(name);
    }

    /** Tells whether the name is that of a step that has not read all items of earlier attempts again. */
    public boolean isBehind(String name) {
        return hasStep(name) && !steps.get(name).hasCaughtUp();
    }

    /** Tells whether a chunk has failed in a way that no later attempt can continue. */
    public boolean isTorn() {
        return isTorn;
    }

    public TableUsage tables() {
        return steps.values().stream().map(BatchStep::tables).reduce(TableUsage.NONE, TableUsage::merge);
    }

    /** Returns the connection of the chunk that this thread is in, or null. */
    public Connection openConnection() {
        return openChunk.get() == null ? null : openChunk.get().connection;
    }

    void enter(BatchStep.Chunk chunk) {
        openChunk.set(chunk);
    }

    void leave() {
        openChunk.remove();
    }

    void noteTear() {
        isTorn = true;
    }

    /** Returns a number for the key of a row that marks writes without a position. */
    long nextMarkerNumber() {
        return markerRows.incrementAndGet();
    }

    /** Throws if a Batch job has failed. */
    public void requireSuccess() {
        failures.values().stream().findFirst().ifPresent(failed -> {
            throw failed.reason.prepend(held.run() + " has not finished: ")
                    .toException(text -> new NotCommittedException(text, failed.cause));
        });
    }

    /** Returns why a Batch job has failed, or null if none has. */
    public Reason findFailure() {
        return failures.values().stream().findFirst().map(Failed::reason).orElse(null);
    }

    /** Returns what operators must check once the period has finished. */
    public List<Reason> doubts() {
        if (skipped.isEmpty()) {
            return List.of();
        }
        var counts = new StringJoiner(", ");
        skipped.forEach((step, count) -> counts.add(count + " in the step '" + step + "'"));
        return List.of(Messages.ITEMS_SKIPPED.reason(counts));
    }

    /** A write outside the job's own transactions is about to commit on these connections. */
    public void noteCommit(Collection<Connection> used) {
        BatchStep.Chunk chunk = openChunk.get();
        if (chunk != null && used.contains(chunk.connection)) {
            return;
        }
        String step = currentStep.get();
        if (chunk != null) {
            chunk.otherCommits++;
            hasWritesInSteps |= chunk.isReplay;
        } else if (step != null) {
            writers.add(step);
            hasWritesInSteps = true;
        } else {
            hasWritesAroundSteps = true;
        }
    }

    /** Returns a step that has written but never used the job's transaction manager, or null. */
    public String findUnfollowedStep() {
        return writers.stream().filter(name -> !hasStep(name)).findFirst().orElse(null);
    }

    public void noteDelete() {
        if (openChunk.get() == null) {
            hasDeleted = true;
        }
    }

    /** Throws if leaving out the items of earlier attempts may give a wrong result. */
    public void checkReplay() {
        String fault = findReplayFault();
        if (fault != null) {
            owner.refuseSteps(fault);
        }
    }

    private String findReplayFault() {
        if (steps.values().stream().noneMatch(BatchStep::hasReplayed)) {
            return null;
        }
        if (hasWritesInSteps) {
            return "a step wrote outside its chunks, which a continued attempt repeats, or makes from too few items";
        }
        // In a job that cannot discard, a listener that deletes nothing is taken to keep only a history.
        boolean mayHaveUndone = hasDeleted && !held.spec().output().isDeclared();
        if (hasWritesAroundSteps && (mayHaveUndone || owner.canDiscard())) {
            return "it wrote outside its steps, which may undo or miss the items of an earlier attempt";
        }
        return null;
    }

    /** Unwraps an error from the exceptions of Batch, which say nothing about it. */
    private static Throwable rootOf(Throwable error) {
        return Stream.iterate(error, cause -> cause != null, Throwable::getCause).limit(CAUSES)
                .filter(cause -> !cause.getClass().getName().startsWith("org.springframework.batch.")
                        && !cause.getClass().getSimpleName().equals("RetryException"))
                .findFirst().orElse(error);
    }
}

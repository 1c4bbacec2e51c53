package leasehold.internal.job.batch;

import java.sql.Connection;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.NotCommittedException;
import leasehold.internal.job.chunks.OutputMonitor;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.period.PeriodWork;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.text.Say;

/** The Spring Batch jobs of one attempt: how they ended, and what they wrote beside their chunks. Thread-safe. */
public final class BatchWork {
    private record Failed(String reason, Throwable cause) {}

    private static final int CAUSES = 20; // a chain of causes can be a circle

    private final PeriodWork period;
    private final HeldPeriod held;
    private final OutputMonitor counts;
    private final Set<String> mayFail = ConcurrentHashMap.newKeySet();
    private final Map<String, BatchStep> steps = new ConcurrentHashMap<>();
    private final AtomicLong looseRows = new AtomicLong();
    /** The chunk that a thread is in. */
    private final ThreadLocal<BatchStep.Chunk> open = new ThreadLocal<>();
    private volatile boolean hasLaunched;
    private volatile boolean isTorn;
    private final Map<String, Long> skipped = new ConcurrentSkipListMap<>();
    /** By the name of the Batch job, so that a later launch can make up for it. */
    private final Map<String, Failed> failures = new ConcurrentSkipListMap<>();
    /** The steps that have committed a write outside their chunks. */
    private final Set<String> writers = ConcurrentHashMap.newKeySet();
    private volatile Supplier<String> currentStep = () -> null;
    /** The writes that a replay repeats, or makes from less than all items. */
    private volatile boolean hasWritesInSteps;
    private volatile boolean hasWritesAroundSteps;
    /** The tables of deletions outside the chunks. An unknown one is empty. */
    private final Set<String> deleted = ConcurrentHashMap.newKeySet();
    /** What a strict job would have been refused for. */
    private final Set<String> doubts = new ConcurrentSkipListSet<>();

    public BatchWork(PeriodWork period, HeldPeriod held, OutputMonitor counts) {
        this.period = period;
        this.held = held;
        this.counts = counts;
    }

    public void allowFailures(List<String> stepNames) {
        mayFail.addAll(stepNames);
    }

    /**
     * Comes before a Batch job, whose readers must not see output that will be discarded.
     *
     * @param stepOfThread gives null outside a step
     */
    public void launch(Supplier<String> stepOfThread) {
        period.beforeLaunch();
        currentStep = stepOfThread;
        hasLaunched = true;
    }

    public BatchStep step(String name) {
        return steps.computeIfAbsent(name, key -> new BatchStep(period, held, name, counts));
    }

    public void endStep(String name) {
        if (steps.containsKey(name)) {
            steps.get(name).end();
        }
    }

    /**
     * A flow can lead on from a failed step, and Batch then calls the job completed.
     *
     * @param failure null if the job completed
     * @param failedSteps the error of each, in order
     * @param hasFailedPartition whether one of them has failed with a partition, which has another name
     */
    public void end(String job, Throwable failure, Map<String, Throwable> failedSteps, boolean hasFailedPartition,
            Map<String, Long> skips) {
        skips.forEach((step, count) -> skipped.merge(step, count, Long::sum));
        Map<String, Throwable> refused = new LinkedHashMap<>(failedSteps);
        refused.keySet().removeAll(failure == null ? mayFail : Set.of());
        if (failure == null && !hasFailedPartition && !period.isStrict() && held.record().hasOutput()
                && refused.keySet().stream().noneMatch(this::hasWritten)) {
            refused.forEach((step, error) -> doubt(Say.STEP_FAILED.of(step, rootOf(error))));
            refused.clear();
        }
        String step = refused.keySet().stream().findFirst().orElse(null);
        if (step == null && failure == null) {
            failures.remove(job);
            return;
        }
        Throwable cause = step != null ? refused.get(step) : failure;
        failures.put(job, new Failed(failure == null ? Say.STEP_FAILED.of(step, rootOf(cause))
                : (step != null ? "the step '" + step + "' failed" : "the Batch job " + job + " did not complete")
                        + ": " + rootOf(cause), cause));
    }

    public boolean allowsFailures() {
        return !mayFail.isEmpty();
    }

    public boolean hasLaunched() {
        return hasLaunched;
    }

    public boolean hasStep(String name) {
        return steps.containsKey(name);
    }

    /** Whether it is a step that has not read all items of earlier attempts again. */
    public boolean isBehind(String name) {
        return hasStep(name) && !steps.get(name).hasCaughtUp();
    }

    /** Whether a chunk has failed in a way that no later attempt can continue. */
    public boolean isTorn() {
        return isTorn;
    }

    public TableUsage touched() {
        return steps.values().stream().map(BatchStep::touched).reduce(TableUsage.NONE, TableUsage::merge);
    }

    /** That of the chunk that this thread is in, or null. */
    public Connection openConnection() {
        return open.get() == null ? null : open.get().connection;
    }

    public void enter(BatchStep.Chunk chunk) {
        open.set(chunk);
    }

    public void leave() {
        open.remove();
    }

    public void noteTear() {
        isTorn = true;
    }

    /** For the key of a row that marks writes without a position. */
    public long nextLooseNumber() {
        return looseRows.incrementAndGet();
    }

    /** Null if no Batch job has failed. */
    public NotCommittedException findFailure() {
        return failures.values().stream().findFirst()
                .map(one -> new NotCommittedException(held.run() + " has not finished: " + one.reason, one.cause))
                .orElse(null);
    }

    /** The same without the run's name. */
    public String describeFailure() {
        return failures.values().stream().findFirst().map(Failed::reason).orElse(null);
    }

    /** What operators must check once the period has finished. */
    public List<String> describeDoubts() {
        List<String> all = new ArrayList<>(doubts);
        if (!skipped.isEmpty()) {
            all.add(0, Say.ITEMS_SKIPPED.of(skipped.entrySet().stream()
                    .map(one -> one.getValue() + " in the step '" + one.getKey() + "'")
                    .collect(Collectors.joining(", "))));
        }
        return all;
    }

    public void doubt(String reason) {
        doubts.add(reason);
    }

    /** A write outside the job's own transactions is about to commit on these connections. */
    public void noteCommit(Collection<Connection> used) {
        BatchStep.Chunk chunk = open.get();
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

    /** A step that has written, and never used the job's transaction manager; or null. */
    public String findUnfollowedStep() {
        return writers.stream().filter(name -> !hasStep(name)).findFirst().orElse(null);
    }

    public void noteDelete(String table) {
        if (open.get() == null) {
            deleted.add(TableUsage.bare(table));
        }
    }

    /**
     * Throws if leaving out the items of earlier attempts may give a wrong result. A job that cannot discard gets the
     * benefit of the doubt for a listener that only keeps a history.
     */
    public void checkReplay() {
        if (steps.values().stream().noneMatch(BatchStep::hasReplayed)) {
            return;
        }
        boolean mayHaveUndone = !deleted.isEmpty() && !held.declared().output().isDeclared();
        String fault = hasWritesInSteps
                ? "a step wrote outside its chunks, which a continued attempt repeats, or makes from too few items"
                : hasWritesAroundSteps && (mayHaveUndone || period.canDiscard())
                ? "it wrote outside its steps, which may undo or miss the items of an earlier attempt" : null;
        if (fault != null && period.mustGoOn() && !mayHaveDeletedOutput()) {
            doubt(Say.REPLAY_DIFFERS.of(fault));
        } else if (fault != null) {
            period.misfit(fault);
        }
    }

    private boolean mayHaveDeletedOutput() {
        TableUsage output = held.record().sumNotes().touched();
        return !deleted.isEmpty() && (!output.hasAllWrites() || deleted.contains("")
                || !Collections.disjoint(deleted, output.writes()));
    }

    /** In this attempt or an earlier one, also if that was rolled back. */
    private boolean hasWritten(String step) {
        return writers.contains(step) || held.record().parts.containsKey(step)
                || steps.containsKey(step) && steps.get(step).isWriter();
    }

    /** Batch wraps an error in its own, which say nothing about it. */
    private static Throwable rootOf(Throwable error) {
        return Stream.iterate(error, one -> one != null, Throwable::getCause).limit(CAUSES)
                .filter(one -> !one.getClass().getName().startsWith("org.springframework.batch.")
                        && !one.getClass().getSimpleName().equals("RetryException"))
                .findFirst().orElse(error);
    }
}

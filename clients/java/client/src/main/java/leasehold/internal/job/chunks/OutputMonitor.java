package leasehold.internal.job.chunks;

import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import leasehold.internal.job.checks.StepCheck;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;

/**
 * Follows, at a bounded cost, how many rows an attempt's output has and which tables its chunks use. Each part has a
 * {@link PartMonitor}, and each of its transactions a {@link ChunkProbe}. Thread-safe.
 */
public final class OutputMonitor {
    private static final long COUNTING_MS = 250;
    private static final long COUNTING_PERCENT = 2;

    /** These are the newest committed counts, by entry of the output. */
    public volatile Map<String, Long> latestCounts = Map.of();
    final Output output;
    final Function<String, RuntimeException> onLoss;
    final String job;
    final boolean isInProcess;
    final TimeBudget countingBudget = new TimeBudget(COUNTING_MS, COUNTING_PERCENT);
    /** This is cleared once the server has failed to say which tables a transaction uses. */
    volatile boolean serverShowsTables;
    private final Map<String, Integer> stepNumbers = new HashMap<>();

    /** The function is told of rows that vanish while a part runs, and returns the error to throw. */
    public OutputMonitor(JobStore store, Output output, Function<String, RuntimeException> onLoss) {
        this.output = output;
        this.onLoss = onLoss;
        job = store.job();
        isInProcess = store.hooks().isInProcess();
        serverShowsTables = !isInProcess;
    }

    /** Begins to follow one loop, or one step of Spring Batch. The row is null if the part has none yet. */
    public synchronized PartMonitor follow(String key, JobRow row) {
        String step = StepCheck.Step.ofKey(key).name().split(":", 2)[0]; // A partition's name follows a colon.
        stepNumbers.putIfAbsent(step, stepNumbers.size());
        return new PartMonitor(this, stepNumbers.get(step), PartNote.of(row));
    }
}

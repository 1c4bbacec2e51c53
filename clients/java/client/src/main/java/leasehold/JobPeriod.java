package leasehold;

import java.sql.Connection;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.annotation.Nullable;
import leasehold.internal.job.period.PeriodWork;
import leasehold.internal.job.store.TransactionScope;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * One period of a job, as its code sees it. Each chunk commits exactly once. The code around the chunks runs again in
 * every attempt, so write the output only inside them. Thread-safe.
 */
public final class JobPeriod {
    /** The work of one transaction. A checked exception is rethrown as the cause of a LeaseException. */
    @FunctionalInterface
    public interface Chunk<P> {
        /** Returns the position for the next call, or null if nothing is left. */
        @Nullable P call(P after) throws Exception;
    }

    @FunctionalInterface
    public interface PartChunk<P> {
        /** Like {@link Chunk#call}. Parts are numbered from 0. */
        @Nullable P call(int part, P after) throws Exception;
    }

    @FunctionalInterface
    public interface Action {
        void run() throws Exception;
    }

    @FunctionalInterface
    public interface Check {
        /** It fails by returning false or throwing an AssertionError. Any other exception only fails the attempt. */
        boolean holds() throws Exception;
    }

    private static final String MAIN = "main";
    private static final int PARTS = 1000;

    private final PeriodWork attempt;

    JobPeriod(PeriodWork attempt) {
        this.attempt = attempt;
    }

    public String period() {
        return attempt.span().name();
    }

    /** The period's first instant, in the calendar's columnZone or else its zone. Throws without a calendar. */
    public ZonedDateTime start() {
        return attempt.span().bounded().start();
    }

    /** The first instant after the period. */
    public ZonedDateTime end() {
        return attempt.span().bounded().end();
    }

    /** The value for the fence column of a fenced table. */
    public long fence() {
        return attempt.run().fence();
    }

    /** The connection of the chunk or check that this thread is in. Do not commit or close it. */
    public Connection connection() {
        return TransactionScope.lendConnection();
    }

    /**
     * Declares how to delete the period's output. It is called, in a transaction, only if committed chunks cannot be
     * continued. Declare it before anything else. Without it, a job deletes the rows of its declared output.
     */
    public void onStartOver(Action discard) {
        attempt.onStartOver(discard);
    }

    /**
     * Declares a check of the period's result, such as a control total. It runs after the job's code has returned, in
     * a transaction, while the rows are still frozen. If it fails, the period waits for an operator.
     */
    public void check(Check check) {
        attempt.addCheck(null, check::holds);
    }

    /** The same, with a name that the operator sees. */
    public void check(String name, Check check) {
        attempt.addCheck(Wire.checkName(name, 100), check::holds);
    }

    /**
     * Declares a sum for the period's published result. It is computed after the checks, in their transaction. It must
     * be a BigDecimal, BigInteger, Long or Integer; null counts as 0.
     */
    public void total(String name, Callable<? extends @Nullable Number> sum) {
        attempt.addTotal(name, sum);
    }

    /**
     * Lets the period finish although these steps of a Spring Batch job have failed, if the Batch job completes. Call
     * it before the launch. What such a step has committed stays, and its other items are never processed.
     */
    public void allowFailedSteps(String... names) {
        attempt.batch().allowFailures(List.of(names));
    }

    /** Calls the work until it returns null, beginning where the last attempt stopped or else at {@code start}. */
    public <P> void inChunks(P start, Chunk<P> work) {
        inChunks(MAIN, start, work);
    }

    /** The same, for a job with several loops. Each has a name and a position, and they may run at the same time. */
    public <P> void inChunks(String name, P start, Chunk<P> work) {
        attempt.inChunks(Wire.checkName(name, 100), start, work);
    }

    /** Work that is one transaction, such as a summary after the chunks. */
    public void step(String name, Action work) {
        inChunks(name, 0, after -> {
            work.run();
            return null;
        });
    }

    /** Runs {@code count} loops on as many threads, and waits for them. If one fails, the others stop. */
    public <P> void inParts(String name, int count, P start, PartChunk<P> work) {
        List<String> keys = divide(name, count);
        // Other threads would not see the writes of a test's transaction.
        Executor threads = Transaction.isOfTest(attempt.run())
                ? Runnable::run
                : task -> Link.daemon("leasehold-part", task).start();
        var failure = new AtomicReference<Throwable>();
        List<CompletableFuture<Void>> loops = new ArrayList<>();
        for (int number = 0; number < count; number++) {
            int part = number;
            Runnable loop = () -> attempt.inChunks(keys.get(part), start, after -> {
                if (failure.get() != null) {
                    throw new NotCommittedException("another part has failed", null);
                }
                return work.call(part, after);
            });
            loops.add(CompletableFuture.runAsync(loop, threads).exceptionally(error -> {
                failure.compareAndSet(null, error.getCause());
                return null;
            }));
        }
        loops.forEach(CompletableFuture::join);
        if (failure.get() instanceof Error error) {
            throw error;
        }
        if (failure.get() != null) {
            throw (RuntimeException) failure.get();
        }
    }

    /** A loop for another process to run. Wait until that has ended it before the job's code returns. */
    public JobPart part(String name) {
        return handOut(Wire.checkName(name, 100));
    }

    /** The same for {@code count} loops that divide one step. The job starts over if their number changes. */
    public List<JobPart> parts(String name, int count) {
        return divide(name, count).stream().map(this::handOut).toList();
    }

    private List<String> divide(String name, int count) {
        Wire.checkRange("the number of parts", count, 1, PARTS);
        return attempt.divide(Wire.checkName(name, 100), count);
    }

    private JobPart handOut(String key) {
        attempt.handOut(key);
        return new JobPart(attempt.run().permit(), period(), key);
    }
}

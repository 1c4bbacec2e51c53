package leasehold.internal.job;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.Handler;
import leasehold.JobPeriod;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.LeaseScope;
import leasehold.NotCommittedException;
import leasehold.Run;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.job.Decision.Action;
import leasehold.internal.job.Decision.Fact;
import leasehold.internal.job.Steps.Step;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * A period while the user's code works on it. The code names its steps as it goes, so the decision is made again before
 * each. {@link PeriodAttempt} does what comes before and after. Thread-safe.
 */
public final class Period implements Chunks.Owner {
    private static final long REPORT_MS = 5000;
    private static final int PART_BYTES = 120;
    private static final Map<Lease, Period> WORKING = new ConcurrentHashMap<>();

    public final Run run;
    public final History history;
    public final BatchWork batch = new BatchWork(this);
    public final Totals totals = new Totals();
    final Declared declared;
    final PeriodRecord record;
    final Findings findings;
    final Counts counts;
    final Digested basis;
    final List<Closing.Check> checks = new CopyOnWriteArrayList<>();
    final AtomicReference<Halt> halt = new AtomicReference<>();
    final AtomicLong commitsOutside = new AtomicLong();
    /** The keys of the parts that the code has named. */
    final Set<String> named = ConcurrentHashMap.newKeySet();
    final Set<String> handedOut = ConcurrentHashMap.newKeySet();
    Steps steps;
    /** The key of the part that committed last in this attempt, or null. */
    volatile String lastPart;
    /** The key of the loop that the code named last, or null. */
    volatile String lastNamed;
    private final RunAttempt attempt;
    private final Stopping stopping;
    private final Reporter reporter;
    private final Thread ownThread = Thread.currentThread();
    /** The tables that the code of this attempt's chunks has updated in other transactions. */
    private final Set<String> updatedApart = ConcurrentHashMap.newKeySet();
    private Map<String, Long> firstCounts = Map.of();
    private volatile JobPeriod.Action discard;
    private volatile long reportAt;
    /** By their kind. Each report replaces the last one, so it has them all. */
    private final Map<String, String> warnings = new LinkedHashMap<>();

    Period(Call call, Run run, RunAttempt attempt, PeriodRecord record, String afterDigest) {
        this.run = run;
        this.attempt = attempt;
        this.record = record;
        history = call.history();
        declared = call.declared();
        stopping = call.stopping();
        reporter = call.reporter();
        basis = new Digested(attempt.checks.sources(), declared, afterDigest);
        findings = new Findings(record, declared);
        steps = new Steps(record.plan(), record.parts);
        counts = new Counts(history, declared.output(), loss -> halt(Halt.Kind.LOSS, loss, true));
        attempt.pacing = new JobCommits(true, this::noteWriteOutside, batch::noteDelete, this::noteWrite);
        attempt.pace.isSparing = true;
    }

    /** Null unless the lease is that of a job whose code is running. */
    public static Period of(Lease lease) {
        return WORKING.get(lease);
    }

    @Override
    public Span span() {
        return declared.period();
    }

    public synchronized void onStartOver(JobPeriod.Action action) {
        if (hasWorked()) {
            throw new IllegalStateException("call onStartOver before the job's first chunk");
        }
        discard = Objects.requireNonNull(action);
        findings.noteFunction();
        distrustLastChunks();
        obey(true);
    }

    /** The name may be null. */
    public void check(String name, Callable<Boolean> test) {
        checks.add(new Closing.Check(name, Objects.requireNonNull(test)));
    }

    /** Comes before the parts of a step, and returns their keys. */
    public synchronized List<String> divide(String name, int count) {
        var step = new Step(name, count);
        List<String> keys = count == 1 && record.parts.containsKey(name + " 1/1") ? List.of(name + " 1/1")
                : IntStream.range(0, count).mapToObj(step::key).toList();
        admit(step, keys, null);
        return keys;
    }

    public <P> void inChunks(String part, P start, JobPeriod.Chunk<P> work) {
        Row first = enter(part);
        State.Part last = mustCompareAtClose() ? State.Part.ENDED : State.Part.DONE;
        new Chunks<>(history, run, this, part, start, work).run(first, counts.new Part(part, first), last);
    }

    /** Makes the part's row, for another process. */
    public void handOut(String part) {
        enter(part);
        handedOut.add(part);
        attempt.pace.hasDeferred = true;
    }

    /** Whether no further chunk may begin. */
    public boolean isHalted() {
        if (stopping.isRequested()) {
            halt.compareAndSet(null, new Halt(Halt.Kind.STOP, "the application is shutting down", false));
        }
        return halt.get() != null;
    }

    @Override
    public void beforeChunk() {
        if (isHalted()) {
            throw halt.get().toException(run, record.describe());
        }
    }

    @Override
    public void beforeCommit(String part, boolean endsLoop) {
        history.backend().beforeCommit(new ChunkEnd(history.run(), part, endsLoop, canDiscard()));
    }

    @Override
    public void committed(String part, Row row) {
        record.parts.put(part, row);
        lastPart = part;
        warn("repeat", Note.of(row).repeat());
        afterChunk();
    }

    void afterChunk() {
        if (Link.now() >= reportAt) {
            reportAt = Link.now() + REPORT_MS;
            attempt.reportProgress(Wire.reason("at least " + record.describe(), PeriodRecord.PROGRESS_CHARACTERS));
        }
        history.backend().afterChunk(history.run());
    }

    @Override
    public boolean isStrict() {
        return declared.isStrict() || !checks.isEmpty() || !totals.isEmpty() || !batch.mayFail.isEmpty();
    }

    /** Whether a doubt about committed output is only reported, since a start-over would wait for an operator. */
    boolean mustGoOn() {
        return !isStrict() && !canDiscard();
    }

    @Override
    public LeaseException refuteCycle(String reason) {
        return halt(Halt.Kind.REFUTE, reason, true);
    }

    <E extends Exception> void call(Handler<Period, E> code) throws E {
        var scope = new LeaseScope(run);
        WORKING.put(run, this);
        try (scope) {
            code.handle(this);
        } finally {
            WORKING.remove(run);
        }
    }

    boolean canDiscard() {
        return discard != null || declared.output().isDeclared() && declared.after() == null;
    }

    /** Earlier code may have been content with the comparison of its last chunks. */
    void distrustLastChunks() {
        if (mustCompareAtClose()) {
            findings.noteMoreWork();
        }
    }

    boolean hasWorked() {
        return !named.isEmpty() || batch.hasLaunched;
    }

    /** Counts the output as the attempt finds it. */
    synchronized void countAtFirst() {
        if (declared.output().isDeclared()) {
            history.transact(null, open -> {
                firstCounts = declared.output().count(open.connection());
                declared.output().checkTypes(open.connection());
            });
            counts.latest = firstCounts;
            findings.noteCounts(record.sumNotes(), record.expectedRows(), firstCounts);
        }
    }

    /** Once all steps have ended, because a later one may write what an earlier one reads. A failure only warns. */
    synchronized void reportUnprotected() {
        Touched touched = batch.steps.values().stream().map(BatchStep::touched)
                .reduce(record.sumNotes().touched(), Touched::merge);
        reportRepeat();
        try {
            warn("apart", declared.coverage().findUpdatedApart(updatedApart, declared, touched));
            warn("read", declared.coverage().findUnprotected(history, declared, touched));
        } catch (LeaseException error) {
            Link.LOG.warn("{} cannot tell whether the tables that it reads are protected: {}", run, error.getMessage());
        }
    }

    /** That of an earlier attempt, or of another process. */
    void reportRepeat() {
        warn("repeat", record.sumNotes().repeat());
    }

    /** The first halt stands, unless a later one finds fault with the output. Returns the error to throw. */
    LeaseException halt(Halt.Kind kind, String reason, boolean spoils) {
        var next = new Halt(kind, reason, spoils);
        return halt.updateAndGet(first -> first == null || spoils && !first.spoils() ? next : first)
                .toException(run, record.describe());
    }

    /** Committed output has turned out not to fit this attempt's steps. Always throws. */
    synchronized void misfit(String cause) {
        findings.note(Fact.STEPS, cause);
        findings.facts.add(Fact.SOME);
        record.spoil();
        obey(false);
    }

    /**
     * Acts on the findings so far. Code that has run may have read the output, or be writing on other threads, so then
     * the discarding is left to a new attempt.
     */
    synchronized void obey(boolean isBeforeCode) {
        beforeChunk();
        Decision decision = Decision.atBeginning(findings.facts);
        String reason = findings.explain(decision.cause());
        if (decision.is(Action.BLOCK)) {
            throw halt(Halt.Kind.BLOCK, reason, lastPart != null || !handedOut.isEmpty());
        }
        if (decision.is(Action.START_OVER)) {
            record.spoil(); // also in case the function commits a part of its work
            if (!isBeforeCode) {
                throw halt(Halt.Kind.REPEAT, reason, true);
            }
            Link.LOG.warn("{} starts over after {}: {}", run, record.describe(), reason);
            attempt.announceDiscard(reason);
            discard();
        }
    }

    /** Leaves a record without chunks. */
    synchronized void reset() {
        Row[] reset = {null};
        history.transact(null, open -> reset[0] = record.reset(open.connection(), declared, basis.text()));
        forget(reset[0]);
    }

    /** A step of Spring Batch passes the connection of its chunk, because the pool may have no other. */
    synchronized void admit(Step step, List<String> keys, Connection ofBatch) {
        keys.forEach(key -> Wire.checkName(key, PART_BYTES));
        if (!steps.named.containsKey(step.name()) && steps.hasCommits(step) && declared.output().isDeclared()) {
            countAgain(ofBatch);
        }
        // Batch's partitions come in any order, and the keys of their items show a new division.
        boolean isInOrder = Thread.currentThread() == ownThread && !(ofBatch != null && step.name().contains(":"));
        findings.note(Fact.STEPS, steps.findMisfit(step, isInOrder, ofBatch == null && findings.canDiscard()));
        if (!record.parts.keySet().containsAll(keys)) {
            findings.noteMoreWork();
        }
        obey(false);
        steps.named.put(step.name(), step.count());
    }

    /** Other processes, and chunks whose commit had no answer, may have changed them. */
    synchronized void readPartsAgain() {
        Map<String, Row> rows = history.read();
        rows.remove(History.PERIOD);
        if (rows.values().stream().anyMatch(row -> row.fence() > run.fence())) {
            throw history.lost(run.fence());
        }
        if (rows.values().stream().anyMatch(row -> row.is(State.Part.TORN))) {
            throw new NotCommittedException(run + ": a chunk committed by itself, and then failed", null);
        }
        record.parts.putAll(rows);
    }

    private boolean mustCompareAtClose() {
        return attempt.checks.compareAtClose() && !mustGoOn();
    }

    private synchronized Row enter(String part) {
        if (named.contains(part)) {
            if (record.parts.containsKey(part) && record.parts.get(part).hasEnded()) {
                throw new IllegalStateException("the job has two parts named '" + part + "'; give each its own name");
            }
            readPartsAgain();
        }
        admit(Step.ofKey(part), List.of(part), null);
        named.add(part);
        lastNamed = part;
        if (!record.parts.containsKey(part)) {
            Row first = Row.of(run.fence(), 0, State.Part.WORKING);
            Chunks.transact(history, run, (open, scope) -> history.add(open.connection(), part, first));
            record.parts.put(part, first);
        }
        return record.parts.get(part);
    }

    /** The code before a step may have deleted its rows. This attempt's own steps may have deleted some, too. */
    private void countAgain(Connection open) {
        Map<String, Long> expected = counts.latest;
        List<Map<String, Long>> found = new ArrayList<>();
        if (open == null) {
            Chunks.transact(history, run, (own, scope) -> found.add(declared.output().count(own.connection())));
        } else {
            try {
                found.add(declared.output().count(open));
            } catch (SQLException error) {
                throw new LeaseException(run + ": " + error.getMessage(), error);
            }
        }
        if (Counts.findLoss(expected, found.get(0)) != null) {
            findings.note(Fact.GONE, Counts.findLoss(firstCounts, found.get(0)));
        }
    }

    private void discard() {
        Row[] reset = {null};
        String[] undiscarded = {null};
        Chunks.transact(history, run, (open, scope) -> {
            if (discard != null) {
                discard.run();
            } else {
                declared.output().delete(open.connection());
            }
            open.flush();
            undiscarded[0] = declared.coverage().findUndiscarded(open.connection(), history.job(), declared,
                    record.sumNotes().touched());
            if (undiscarded[0] != null && declared.output().isDeclared()) {
                throw halt(Halt.Kind.BLOCK, "it must start over, but " + undiscarded[0], true);
            }
            String left = Findings.describeRows(declared.output().count(open.connection()));
            if (left != null) {
                throw halt(Halt.Kind.BLOCK, "it must start over, but after discarding, " + left, true);
            }
            reset[0] = record.reset(open.connection(), declared, basis.text());
            scope.mustCompare = true;
        });
        forget(reset[0]);
        warn("undiscarded", undiscarded[0]);
    }

    /** Reports the first reason of each kind. The reason may be null. */
    private void warn(String kind, String reason) {
        synchronized (warnings) {
            if (reason != null && warnings.putIfAbsent(kind, reason) == null) {
                Link.LOG.warn("{}: {}", run, reason);
                reporter.tryToReport(span().name(), Reporter.Code.UNPROTECTED,
                        String.join(". Also, ", warnings.values()));
            }
        }
    }

    private void forget(Row reset) {
        record.forget(reset);
        findings.forgetRecord();
        steps = new Steps(record.plan(), record.parts);
        firstCounts = Map.of();
        counts.latest = firstCounts;
        history.backend().beforeFirstChunk(history.run(), history.transactions());
    }

    private void noteWrite(Connection connection, Supplier<String> updated) {
        Chunks.Scope scope = Chunks.scope();
        BatchStep.Chunk ofBatch = batch.open.get();
        Connection own = scope != null && scope.span != null ? scope.connection
                : ofBatch != null ? ofBatch.connection : connection;
        if (own != connection && Interceptor.isIntercepted(own)) {
            Stream.ofNullable(updated.get()).map(Touched::bare).filter(Touched::isUsers).forEach(updatedApart::add);
        }
    }

    private void noteWriteOutside(Collection<Connection> used) {
        batch.noteCommit(used);
        if (commitsOutside.getAndIncrement() == 0 && !batch.hasLaunched) {
            Link.LOG.warn("{} wrote outside its chunks, which a later attempt would repeat; put output in a step", run);
        }
    }
}

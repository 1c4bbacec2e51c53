package leasehold.internal.job.period;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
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
import leasehold.internal.job.batch.BatchWork;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.StepCheck;
import leasehold.internal.job.checks.StepCheck.Step;
import leasehold.internal.job.checks.Warnings;
import leasehold.internal.job.chunks.ChunkLoop;
import leasehold.internal.job.chunks.CommitListener;
import leasehold.internal.job.chunks.OutputMonitor;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Action;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.spec.JobOutline;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.ChunkEnd;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * A period while the user's code works on it. The code names its steps as it goes, so the decision is made again before
 * each. {@link PeriodAttempt} does what comes before and after. Thread-safe.
 */
public final class PeriodWork implements ChunkLoop.Owner {
    private static final long REPORT_MS = 5000;
    private static final int PART_BYTES = 120;
    private static final Map<Lease, PeriodWork> WORKING = new ConcurrentHashMap<>();

    private final HeldPeriod held;
    private final Run run;
    private final JobStore history;
    private final JobSpec declared;
    private final PeriodRecord record;
    private final RunAttempt attempt;
    private final PeriodFacts findings;
    private final BasisDigests basis;
    private final HaltSignal halts;
    private final Progress progress;
    private final Warnings warnings;
    private final OutputMonitor counts;
    private final CompletionTransaction closing;
    private final BatchWork batch;
    private final Thread ownThread = Thread.currentThread();
    private StepCheck steps;
    private Map<String, Long> firstCounts = Map.of();
    private volatile JobPeriod.Action discard;
    private volatile long reportAt;

    public PeriodWork(HeldPeriod held, RunAttempt attempt, PeriodFacts findings, BasisDigests basis, HaltSignal halts, Progress progress,
            Warnings warnings) {
        this.held = held;
        run = held.run();
        history = held.history();
        declared = held.declared();
        record = held.record();
        this.attempt = attempt;
        this.findings = findings;
        this.basis = basis;
        this.halts = halts;
        this.progress = progress;
        this.warnings = warnings;
        steps = new StepCheck(record.plan(), record.parts);
        counts = new OutputMonitor(history, declared.output(), loss -> halts.add(Halt.Kind.LOSS, loss, true));
        closing = new CompletionTransaction(held, findings, basis);
        batch = new BatchWork(this, held, counts);
        attempt.pacing = new CommitListener(true, this::noteWriteOutside, batch::noteDelete, this::noteWrite,
                this::noteRead, warnings::noteTime);
        attempt.pace.isSparing = true;
        attempt.pace.isRedoable = isRedoable();
    }

    /** Null unless the lease is that of a job whose code is running. */
    public static PeriodWork of(Lease lease) {
        return WORKING.get(lease);
    }

    public Run run() {
        return run;
    }

    public JobStore history() {
        return history;
    }

    public BatchWork batch() {
        return batch;
    }

    @Override
    public PeriodSpan span() {
        return declared.period();
    }

    public synchronized void onStartOver(JobPeriod.Action action) {
        if (hasWorked()) {
            throw new IllegalStateException("call onStartOver before the job's first chunk");
        }
        discard = Objects.requireNonNull(action);
        findings.noteFunction();
        attempt.pace.isRedoable = isRedoable();
        distrustLastChunks();
        obey(true);
    }

    /** The name may be null. */
    public void check(String name, Callable<Boolean> test) {
        closing.addCheck(name, test);
    }

    public void total(String name, Callable<? extends Number> sum) {
        closing.addTotal(name, sum);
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
        JobRow first = enter(part);
        RowState.Part last = mustCompareAtClose() ? RowState.Part.ENDED : RowState.Part.DONE;
        new ChunkLoop<>(history, run, this, part, start, work).run(first, counts.new Part(part, first), last);
    }

    /** Makes the part's row, for another process. */
    public void handOut(String part) {
        enter(part);
        progress.noteHandedOut(part);
        attempt.pace.hasDeferred = true;
    }

    /** Whether no further chunk may begin. */
    public boolean isHalted() {
        return halts.poll();
    }

    @Override
    public void beforeChunk() {
        halts.poll();
        halts.throwIfAny();
    }

    @Override
    public boolean defers(boolean endsLoop) {
        return attempt.pace.isSpent() && (attempt.pace.isRedoable || !endsLoop);
    }

    @Override
    public void beforeCommit(String part, boolean endsLoop) {
        history.backend().beforeCommit(new ChunkEnd(history.run(), part, endsLoop, canDiscard()));
    }

    @Override
    public void committed(String part, JobRow row) {
        record.parts.put(part, row);
        progress.noteCommit(part);
        warnings.add(PartNote.of(row).repeat());
        afterChunk();
    }

    public void afterChunk() {
        if (Link.now() >= reportAt) {
            reportAt = Link.now() + REPORT_MS;
            attempt.reportProgress(Wire.reason("at least " + record.describe(), PeriodRecord.PROGRESS_CHARACTERS));
        }
        history.backend().afterChunk(history.run());
    }

    @Override
    public boolean isStrict() {
        return declared.isStrict() || !closing.isEmpty() || batch.allowsFailures();
    }

    /** Whether a doubt about committed output is only reported, since a start-over would wait for an operator. */
    public boolean mustGoOn() {
        return !isStrict() && !canDiscard();
    }

    @Override
    public LeaseException refuteCycle(String reason) {
        return halts.add(Halt.Kind.REFUTE, reason, true);
    }

    public <E extends Exception> void call(Handler<PeriodWork, E> code) throws E {
        var scope = new LeaseScope(run);
        WORKING.put(run, this);
        try (scope) {
            code.handle(this);
        } finally {
            WORKING.remove(run);
        }
    }

    public boolean canDiscard() {
        return discard != null || declared.output().isDeclared() && declared.after() == null;
    }

    /** Earlier code may have been content with the comparison of its last chunks. */
    public void distrustLastChunks() {
        if (mustCompareAtClose()) {
            findings.noteMoreWork();
        }
    }

    public boolean hasWorked() {
        return !progress.named().isEmpty() || batch.hasLaunched();
    }

    /** Steps of Spring Batch have written, but never in a transaction of the job's manager. */
    public boolean hasOutputElsewhere() {
        return progress.named().isEmpty() && progress.lastCommitted() == null && batch.findUnfollowedStep() != null;
    }

    /** Counts the output as the attempt finds it. */
    public synchronized void countAtFirst() {
        if (declared.output().isDeclared()) {
            history.transact(null, open -> {
                firstCounts = declared.output().count(open.connection());
                declared.output().checkTypes(open.connection());
                findings.note(Fact.KEPT, declared.output().findKept(open.connection(), false));
            });
            counts.latest = firstCounts;
            findings.noteCounts(record.sumNotes(), record.expectedRows(), firstCounts);
        }
    }

    /** Throws unless the code that has returned has done all that this attempt and the earlier ones began. */
    public void requireAllWork() {
        if (progress.hasHandedOut()) {
            readPartsAgain();
            if (progress.lastLoopElsewhere() != null) { // otherwise a later step has counted here
                counts.latest = PartNote.of(record.parts.get(progress.lastLoopElsewhere())).rows();
            }
        }
        for (String part : progress.named()) {
            JobRow row = record.parts.get(part);
            if (!batch.hasStep(part) && (row == null || !row.hasEnded())) {
                throw new NotCommittedException(run + " has not finished: its code returned before the part '" + part
                        + "' had ended", null);
            }
        }
        batch.checkReplay();
        record.parts.forEach((part, row) -> {
            boolean isMissed = !progress.named().contains(part) || batch.isBehind(part);
            if (isMissed && row.commits() > 0 && !row.isUntrusted()) {
                misfit("it no longer has all of the part '" + part + "'");
            }
        });
    }

    /** Records the steps, and checks the result. The period has the state {@code passed} if this returns FINISH. */
    public PeriodDecision close(RowState.Period passed, List<String> doubts) {
        Set<String> writes = record.sumNotes().touched().merge(batch.touched()).writes();
        Plan plan = record.plan().declaring(declared, record.period.fences()).sealing(steps.named)
                .withAny("input", writes.isEmpty() ? null : warnings.addChangedInput(writes));
        record.update(record.period.next(RowState.Period.WORKING, plan.text()));
        return closing.decide(counts.latest, passed, doubts);
    }

    /** Comes before a Batch job, whose steps are not known yet. */
    public synchronized void beforeLaunch() {
        findings.noteMoreWork();
        obey(false);
    }

    /** For a step that has a position. It passes the connection of its chunk, because the pool may have no other. */
    public void admitBatchStep(String name, Connection connection) {
        admit(Step.ofKey(name), List.of(name), connection);
        progress.noteBatchStep(name);
    }

    public boolean hasHalt() {
        return halts.get() != null;
    }

    /** Committed output has turned out not to fit this attempt's steps. Always throws. */
    public synchronized void misfit(String cause) {
        findings.note(Fact.STEPS, cause);
        findings.facts.add(Fact.SOME);
        record.spoil();
        obey(false);
    }

    /**
     * Acts on the findings so far. Code that has run may have read the output, or be writing on other threads, so then
     * the discarding is left to a new attempt.
     */
    public synchronized void obey(boolean isBeforeCode) {
        beforeChunk();
        PeriodDecision decision = PeriodDecision.atBeginning(findings.facts);
        String reason = findings.explain(decision.cause());
        if (decision.is(Action.BLOCK)) {
            throw halts.add(Halt.Kind.ofBlock(decision.cause()), reason,
                    progress.lastCommitted() != null || progress.hasHandedOut());
        }
        if (decision.is(Action.START_OVER)) {
            if (!isBeforeCode) {
                boolean isFoundAgain = Set.of(PeriodDecision.Cause.BASIS, PeriodDecision.Cause.VERSION).contains(decision.cause())
                        && !record.areAllDone() && !hasWorked();
                if (!isFoundAgain) {
                    record.spoil();
                }
                throw halts.add(Halt.Kind.REPEAT, reason, !isFoundAgain);
            }
            Link.LOG.warn("{} starts over after {}: {}", run, record.describe(), reason);
            attempt.announceDiscard(reason);
            forget(new StartOverTransaction(held, halts, warnings).run(discard, basis.text()));
        }
    }

    /** Leaves a record without chunks. */
    public synchronized void reset() {
        JobRow[] reset = {null};
        Plan carried = Plan.of(null).withAny("reversed", record.plan().reversed())
                .withAny("input", warnings.addChangedInput(Set.of()));
        history.transact(null, open -> reset[0] = record.reset(open.connection(), declared, basis.text(), carried));
        forget(reset[0]);
    }

    private synchronized void admit(Step step, List<String> keys, Connection ofBatch) {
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
    private synchronized void readPartsAgain() {
        Map<String, JobRow> rows = history.read();
        rows.remove(JobStore.PERIOD);
        if (rows.values().stream().anyMatch(row -> row.fence() > run.fence())) {
            throw history.lost(run.fence());
        }
        if (rows.values().stream().anyMatch(row -> row.is(RowState.Part.TORN))) {
            throw new NotCommittedException(run + ": a chunk committed by itself, and then failed", null);
        }
        record.parts.putAll(rows);
    }

    /** Whether a change of a watched query makes it start over without an operator, whatever it has committed. */
    private boolean isRedoable() {
        return attempt.checks.haveWatches() && canDiscard() && declared.output().kept().isEmpty();
    }

    private boolean mustCompareAtClose() {
        return attempt.checks.compareAtClose() && !mustGoOn();
    }

    private synchronized JobRow enter(String part) {
        if (progress.named().contains(part)) {
            if (record.parts.containsKey(part) && record.parts.get(part).hasEnded()) {
                throw new IllegalStateException("the job has two parts named '" + part + "'; give each its own name");
            }
            readPartsAgain();
        }
        admit(Step.ofKey(part), List.of(part), null);
        progress.noteLoop(part);
        if (!record.parts.containsKey(part)) {
            JobRow first = JobRow.of(run.fence(), 0, RowState.Part.WORKING);
            ChunkLoop.transact(history, run, (open, scope) -> history.add(open.connection(), part, first));
            record.parts.put(part, first);
        }
        return record.parts.get(part);
    }

    /** The code before a step may have deleted its rows. This attempt's own steps may have deleted some, too. */
    private void countAgain(Connection open) {
        Map<String, Long> expected = counts.latest;
        List<Map<String, Long>> found = new ArrayList<>();
        if (open == null) {
            ChunkLoop.transact(history, run, (own, scope) -> found.add(declared.output().count(own.connection())));
        } else {
            try {
                found.add(declared.output().count(open));
            } catch (SQLException error) {
                throw new LeaseException(run + ": " + error.getMessage(), error);
            }
        }
        if (OutputMonitor.findLoss(expected, found.get(0)) != null) {
            findings.note(Fact.GONE, OutputMonitor.findLoss(firstCounts, found.get(0)));
        }
    }

    private void forget(JobRow reset) {
        record.forget(reset);
        findings.forgetRecord();
        steps = new StepCheck(record.plan(), record.parts);
        firstCounts = Map.of();
        counts.latest = firstCounts;
        history.backend().beforeFirstChunk(history.run(), history.transactions(), new JobOutline(declared));
    }

    private void noteWrite(Connection connection, Supplier<String> updated) {
        ChunkLoop.Scope scope = ChunkLoop.scope();
        Connection own = scope != null && scope.span != null ? scope.connection
                : Objects.requireNonNullElse(batch.openConnection(), connection);
        if (own != connection && Interceptor.isIntercepted(own)) {
            Stream.ofNullable(updated.get()).map(TableUsage::bare).filter(TableUsage::isUsers)
                    .forEach(warnings::noteUpdateApart);
        }
    }

    private void noteRead(Connection connection, String sql) {
        ChunkLoop.Scope scope = ChunkLoop.scope();
        boolean isInChunk = connection == (scope != null ? scope.connection : batch.openConnection());
        history.backend().beforeRead(sql, isInChunk);
        if (!isInChunk) {
            warnings.detours.note(connection, sql);
        }
    }

    private void noteWriteOutside(Collection<Connection> used) {
        batch.noteCommit(used);
        if (progress.noteCommitOutside() && !batch.hasLaunched()) {
            Link.LOG.warn("{} wrote outside its chunks, which a later attempt would repeat; put output in a step", run);
        }
    }
}

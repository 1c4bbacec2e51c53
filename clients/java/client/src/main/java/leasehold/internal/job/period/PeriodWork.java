package leasehold.internal.job.period;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import leasehold.Handler;
import leasehold.JobPeriod;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.LeaseScope;
import leasehold.NotCommittedException;
import leasehold.Run;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.job.batch.BatchOwner;
import leasehold.internal.job.batch.BatchWork;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.StepCheck;
import leasehold.internal.job.checks.StepCheck.Step;
import leasehold.internal.job.checks.Warnings;
import leasehold.internal.job.chunks.ChunkLoop;
import leasehold.internal.job.chunks.OutputMonitor;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Action;
import leasehold.internal.job.rules.PeriodDecision.Cause;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.spec.JobOutline;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.ChunkEnd;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.TransactionScope;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Reason;

/**
 * An attempt's second step: the job's code works on the period. The code names its steps as it goes, so the decision to
 * continue or start over is made again before each of them. Thread-safe.
 */
public final class PeriodWork implements BatchOwner {
    private static final long REPORT_INTERVAL_MS = 5000;
    private static final int PART_BYTES = 120;
    private static final Map<Lease, PeriodWork> RUNNING = new ConcurrentHashMap<>();

    // The attempt's other steps read these fields.
    final HeldPeriod held;
    final RunAttempt runAttempt;
    final BasisDigests basis;
    final PeriodFacts facts;
    final HaltSignal halts;
    final Warnings warnings;
    final OutputMonitor monitor;
    final Progress progress = new Progress();
    final List<ResultCheck> checks = new CopyOnWriteArrayList<>();
    final Totals totals = new Totals();

    private final Run run;
    private final JobStore store;
    private final JobSpec spec;
    private final PeriodRecord record;
    private final BatchWork batch;
    private final Thread callingThread = Thread.currentThread();
    private StepCheck steps;
    private Map<String, Long> firstCounts = Map.of();
    private volatile JobPeriod.Action discardFunction;
    private volatile long nextReportAt;

    PeriodWork(PeriodCall call, HeldPeriod held, RunAttempt runAttempt, BasisDigests basis) {
        this.held = held;
        this.runAttempt = runAttempt;
        this.basis = basis;
        run = held.run();
        store = held.store();
        spec = held.spec();
        record = held.record();
        facts = new PeriodFacts(record, spec);
        halts = new HaltSignal(held, call.shutdown());
        warnings = new Warnings(held, call.reporter());
        steps = new StepCheck(record.plan(), record.parts);
        monitor = new OutputMonitor(store, spec.output(),
                loss -> halts.raiseAndSpoil(Halt.Kind.LOSS, Reason.plain(loss)));
        batch = new BatchWork(this, held, monitor);
        runAttempt.pacing = new StatementListener(held, batch, warnings, progress);
        runAttempt.pace.isSparing = true;
        runAttempt.pace.isRedoable = isRedoable();
    }

    // The job's code and the frameworks call the following methods.

    /** Returns null unless the lease is that of a job whose code is running. */
    public static PeriodWork of(Lease lease) {
        return RUNNING.get(lease);
    }

    public Run run() {
        return run;
    }

    public JobStore store() {
        return store;
    }

    public BatchWork batch() {
        return batch;
    }

    public synchronized void onStartOver(JobPeriod.Action action) {
        if (hasWorked()) {
            throw new IllegalStateException("call onStartOver before the job's first chunk");
        }
        discardFunction = Objects.requireNonNull(action);
        facts.noteDiscardFunction();
        runAttempt.pace.isRedoable = isRedoable();
        startOverIfNeeded();
    }

    /** The name may be null. */
    public void addCheck(String name, Callable<Boolean> test) {
        checks.add(new ResultCheck(name, test));
    }

    public void addTotal(String name, Callable<? extends Number> sum) {
        totals.add(name, sum);
    }

    /** Admits a step that has that many parts, and returns their keys. */
    public synchronized List<String> divide(String name, int count) {
        var step = new Step(name, count);
        List<String> keys = IntStream.range(0, count).mapToObj(step::key).toList();
        if (count == 1 && record.parts.containsKey(name + " 1/1")) { // An earlier release has numbered the only part.
            keys = List.of(name + " 1/1");
        }
        admit(step, keys, null);
        return keys;
    }

    public <P> void inChunks(String part, P start, JobPeriod.Chunk<P> work) {
        JobRow first = enterPart(part);
        RowState.Part lastState = runAttempt.checks.compareAtClose() ? RowState.Part.ENDED : RowState.Part.DONE;
        new ChunkLoop<>(store, run, this, part, start, work).run(first, monitor.follow(part, first), lastState);
    }

    /** Makes the row of a part that another process will run. */
    public void handOut(String part) {
        enterPart(part);
        progress.noteHandedOut(part);
        runAttempt.pace.hasDeferred = true;
    }

    /** Tells whether no further chunk may begin. */
    public boolean isHalted() {
        return halts.poll();
    }

    // Loops and the steps of Spring Batch call the following methods.

    @Override
    public PeriodSpan span() {
        return spec.period();
    }

    @Override
    public void beforeChunk() {
        halts.poll();
        halts.throwIfAny();
    }

    @Override
    public boolean defersComparison(boolean endsLoop) {
        return runAttempt.pace.isSpent() && (runAttempt.pace.isRedoable || !endsLoop);
    }

    @Override
    public void beforeCommit(String part, boolean endsLoop) {
        store.hooks().beforeCommit(new ChunkEnd(store.run(), part, endsLoop, canDiscard()));
    }

    @Override
    public void committed(String part, JobRow row) {
        record.parts.put(part, row);
        progress.noteCommit(part);
        afterChunk();
    }

    @Override
    public void afterChunk() {
        if (Link.now() >= nextReportAt) {
            nextReportAt = Link.now() + REPORT_INTERVAL_MS;
            runAttempt.reportProgress(Wire.reason("at least " + record.describe(), PeriodRecord.PROGRESS_CHARACTERS));
        }
        store.hooks().afterChunk(store.run());
    }

    @Override
    public boolean canDiscard() {
        return discardFunction != null || spec.canDeleteOutput();
    }

    @Override
    public boolean hasHalt() {
        return halts.get() != null;
    }

    @Override
    public LeaseException refuseCycle(Reason reason) {
        return halts.raiseAndSpoil(Halt.Kind.REFUTE, reason);
    }

    @Override
    public synchronized void refuseSteps(String cause) {
        facts.note(Fact.STEPS, cause);
        facts.add(Fact.SOME);
        record.markToStartOver();
        enforceDecision();
    }

    @Override
    public synchronized void beforeLaunch() {
        facts.noteUncomparedWork();
        enforceDecision();
    }

    @Override
    public void admitBatchStep(String name, Connection connection) {
        admit(Step.ofKey(name), List.of(name), connection);
        progress.noteBatchStep(name);
    }

    // The attempt's other steps call the following methods.

    /** Counts the output as the attempt finds it. */
    synchronized void countFirst() {
        Output output = spec.output();
        if (!output.isDeclared()) {
            return;
        }
        store.transactUnleased(connection -> {
            firstCounts = output.count(connection);
            output.checkTypes(connection);
            facts.note(Fact.KEPT, output.findKept(connection));
        });
        monitor.latestCounts = firstCounts;
        facts.noteCounts(record.expectedRows(), firstCounts);
    }

    /** Leaves a record without chunks. It discards no output. */
    synchronized void resetRecord() {
        Plan carried = Plan.EMPTY
                .withReversedRows(record.plan().reversedRows())
                .withInputDoubt(warnings.checkInput(Set.of()));
        adoptReset(store.query(connection -> record.reset(connection, spec, basis.text(), carried)));
    }

    /** Takes over what the previous attempt of the same call has learned when it found that it must start over. */
    void learnFrom(PeriodWork earlier) {
        if (record.is(RowState.Period.MUST_START_OVER)) {
            facts.note(Fact.MIXED, earlier.halts.get().reason());
        }
        if (earlier.facts.has(Fact.BUILT_IN)) { // The code has shown that it declares no discard function.
            startOverIfNeeded();
        }
    }

    /** Calls the job's code. Throws if the attempt was halted, even if the code has swallowed that exception. */
    <E extends Exception> void runCode(Handler<PeriodWork, E> code) throws E {
        var scope = new LeaseScope(run);
        RUNNING.put(run, this);
        try (scope) {
            code.handle(this);
        } finally {
            RUNNING.remove(run);
        }
        halts.throwIfAny();
    }

    boolean hasWorked() {
        return !progress.named().isEmpty() || batch.hasLaunched();
    }

    /** Tells whether steps of Spring Batch have written, but never in a transaction of the job's manager. */
    boolean hasOutputElsewhere() {
        return progress.named().isEmpty() && progress.lastCommitted() == null && batch.findUnfollowedStep() != null;
    }

    /** Returns the tables that the chunks of this attempt and of earlier ones have used. */
    TableUsage tables() {
        return record.sumNotes().tables().merge(batch.tables());
    }

    Map<String, Integer> namedSteps() {
        return steps.named;
    }

    /** Other processes, and chunks whose commit had no answer, may have changed the parts' rows. */
    synchronized void readPartsAgain() {
        Map<String, JobRow> rows = store.read();
        rows.remove(JobStore.PERIOD);
        if (rows.values().stream().anyMatch(row -> row.fence() > run.fence())) {
            throw store.takenOverError(run.fence());
        }
        if (rows.values().stream().anyMatch(row -> row.is(RowState.Part.TORN))) {
            throw new NotCommittedException(run + ": a chunk committed by itself, and then failed", null);
        }
        record.parts.putAll(rows);
    }

    /** Admits a part, and returns its row. */
    private synchronized JobRow enterPart(String part) {
        if (progress.named().contains(part)) {
            if (record.parts.containsKey(part) && record.parts.get(part).hasEnded()) {
                throw new IllegalStateException("the job has two parts named '" + part + "'; give each its own name");
            }
            readPartsAgain(); // The code has caught the loop's exception, and tries again.
        }
        admit(Step.ofKey(part), List.of(part), null);
        progress.noteLoop(part);
        if (!record.parts.containsKey(part)) {
            JobRow first = JobRow.of(run.fence(), 0, RowState.Part.WORKING);
            TransactionScope.run(store, run, (transaction, scope) -> store.add(transaction.connection(), part, first));
            record.parts.put(part, first);
        }
        return record.parts.get(part);
    }

    /** Throws unless the step may add to the committed output. Only a step of Spring Batch passes a connection. */
    private synchronized void admit(Step step, List<String> keys, Connection batchConnection) {
        keys.forEach(key -> Wire.checkName(key, PART_BYTES));
        boolean resumesStep = !steps.named.containsKey(step.name()) && steps.hasCommits(step);
        if (resumesStep && spec.output().isDeclared()) {
            noteLostRows(batchConnection);
        }
        // Batch's partitions come in any order, and the keys of their items show a new division.
        boolean isBatch = batchConnection != null;
        boolean isPartition = isBatch && step.name().contains(":");
        boolean isInOrder = Thread.currentThread() == callingThread && !isPartition;
        boolean suspectsNumbers = !isBatch && facts.canDiscard();
        facts.note(Fact.STEPS, steps.findMismatch(step, isInOrder, suspectsNumbers));
        if (!record.parts.keySet().containsAll(keys)) {
            facts.noteUncomparedWork();
        }
        enforceDecision();
        steps.named.put(step.name(), step.count());
    }

    /** The code before a step may have deleted the step's rows. What this attempt's own steps deleted is no loss. */
    private void noteLostRows(Connection batchConnection) {
        Map<String, Long> expected = monitor.latestCounts;
        Map<String, Long> found = countOutput(batchConnection);
        if (Output.findLoss(expected, found) != null) {
            facts.note(Fact.GONE, Output.findLoss(firstCounts, found));
        }
    }

    private Map<String, Long> countOutput(Connection batchConnection) {
        Output output = spec.output();
        if (batchConnection == null) {
            return TransactionScope.run(store, run, (transaction, scope) -> output.count(transaction.connection()));
        }
        try {
            return output.count(batchConnection);
        } catch (SQLException error) {
            throw new LeaseException(run + ": " + error.getMessage(), error);
        }
    }

    /**
     * Throws unless the work may go on. Code that has run may have read the output, or may be writing on other threads,
     * so a start-over is left to a new attempt.
     */
    private void enforceDecision() {
        PeriodDecision decision = decideOrBlock();
        if (!decision.is(Action.START_OVER)) {
            return;
        }
        boolean isChange = Set.of(Cause.BASIS, Cause.VERSION, Cause.CODE).contains(decision.cause());
        if (isChange && !record.areAllDone() && !hasWorked()) { // The next attempt finds the same without a mark.
            throw halts.raise(Halt.Kind.REPEAT, facts.explain(decision));
        }
        record.markToStartOver();
        throw halts.raiseAndSpoil(Halt.Kind.REPEAT, facts.explain(decision));
    }

    /** Discards the output in this attempt, which is safe only before the code has done anything else. */
    private synchronized void startOverIfNeeded() {
        PeriodDecision decision = decideOrBlock();
        if (decision.is(Action.START_OVER)) {
            Reason reason = facts.explain(decision);
            Link.LOG.warn("{} starts over after {}: {}", run, record.describe(), reason);
            runAttempt.announceDiscard(reason.toString());
            adoptReset(new StartOverTransaction(held, halts, warnings, discardFunction).run(basis.text()));
        }
    }

    private PeriodDecision decideOrBlock() {
        beforeChunk();
        PeriodDecision decision = facts.decideAtBeginning();
        if (decision.is(Action.BLOCK)) {
            boolean mayHaveAddedOutput = progress.lastCommitted() != null || progress.hasHandedOut();
            throw halts.raise(Halt.ofBlock(decision.cause(), facts.explain(decision), mayHaveAddedOutput));
        }
        return decision;
    }

    private void adoptReset(JobRow reset) {
        record.adoptReset(reset);
        facts.forgetRecord();
        steps = new StepCheck(record.plan(), record.parts);
        firstCounts = Map.of();
        monitor.latestCounts = firstCounts;
        store.hooks().beforeFirstChunk(store.run(), store.transactions(), new JobOutline(spec));
    }

    /** Tells whether a changed watched query makes the period start over by itself, whatever it has committed. */
    private boolean isRedoable() {
        return runAttempt.checks.haveWatches() && canDiscard() && spec.output().kept().isEmpty();
    }
}

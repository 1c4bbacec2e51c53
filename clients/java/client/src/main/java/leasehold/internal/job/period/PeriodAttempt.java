package leasehold.internal.job.period;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import leasehold.BasisChangedException;
import leasehold.Handler;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.Run;
import leasehold.UnsendableException;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Moment;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.checks.Warnings;
import leasehold.internal.job.chunks.ChunkLoop;
import leasehold.internal.job.rules.FailureDecision;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Action;
import leasehold.internal.job.rules.PeriodDecision.Cause;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Message;
import leasehold.internal.text.Say;

/** One grant of a period's run: what precedes the user's code, and how the run ends. Used on the caller's thread. */
public final class PeriodAttempt {
    private final PeriodCall call;
    private final Run run;
    private final RunAttempt attempt;
    private final JobStore history;
    private final Progress progress = new Progress();
    /** Null until the record has been taken over, as are the following. */
    private PeriodRecord record;
    private PeriodFacts findings;
    private BasisDigests basis;
    private HaltSignal halts;
    private Warnings warnings;
    private PeriodWork period;

    public PeriodAttempt(PeriodCall call, Run run) {
        this.call = call;
        this.run = run;
        attempt = call.attemptOf().apply(run);
        history = call.history();
    }

    /**
     * Null if another attempt must follow.
     *
     * @param hasNewTable whether this call had to create leasehold_job
     * @param earlier the attempt that this one repeats, or null
     */
    public <E extends Exception> JobOutcome execute(Handler<PeriodWork, E> code, boolean hasNewTable, PeriodAttempt earlier)
            throws E {
        try {
            if (hasNewTable && call.declared().release() == null && run.attempt() > 1 && history.read().isEmpty()) {
                throw disown("has had an attempt");
            }
            JobOutcome early = begin();
            if (early != null) {
                return early;
            }
            if (earlier != null && record.is(RowState.Period.MUST_START_OVER)) {
                findings.note(Fact.MIXED, earlier.halts.get().reason());
            }
            if (earlier != null && earlier.findings.facts.contains(Fact.BUILT_IN)) {
                period.obey(true); // the code has shown that it has no discard function
            }
            period.call(code);
            return end();
        } catch (Throwable error) {
            if (attempt.hasReached(Attempt.Phase.CLOSING) || !endAfter(error)) {
                if (error instanceof BasisChangedException && !findOwnChange().isEmpty()) {
                    throw new BasisChangedException(Message.extend(error.getMessage(), findOwnChange()), null);
                }
                throw error;
            }
            return halts.get().kind() == Halt.Kind.STOP ? JobOutcome.STOPPED : null;
        }
    }

    public boolean hasWorked() {
        return period.hasWorked();
    }

    /** Only an operator can tell whether the output was lost with the record. Returns the error to throw. */
    public LeaseException disown(String fact) {
        String cause = Say.RECORD_LOST.of(fact);
        failForGood(cause, "record_lost");
        return new LeaseException(run + " did not begin: " + cause);
    }

    /** Null if the user's code must run. */
    private JobOutcome begin() {
        record = new PeriodRecord(history, history.takeOver(run.fence()));
        if (record.is(RowState.Period.CLOSED)) {
            run.release();
            return JobOutcome.STOPPED;
        }
        if (call.declared().release() != null && !record.plan().isRelease()
                && !(record.plan().json().isEmpty() && record.parts.isEmpty())) {
            run.release();
            call.reporter().tryToReport(call.declared().period().name(), Reporter.Code.BLOCKED,
                    Say.SENT_BY_EARLIER_CODE.of());
            throw new LeaseException(run + " did not begin: " + Say.SENT_BY_EARLIER_CODE.of());
        }
        Readiness earlierJob = Readiness.ofEarlierJob(history, call.declared());
        inspect(earlierJob);
        if (attempt.grant.has("accepted_by") && earlierJob.obstacle() == null) {
            accept(attempt.grant.get("accepted_by").asText(), earlierJob);
        }
        if (PeriodDecision.atBeginning(findings.facts).is(Action.FINISH)) {
            addWarnings();
            return finish(new ArrayList<>());
        }
        findings.note(Fact.UNREADY, earlierJob.obstacle() != null ? earlierJob.obstacle()
                : Readiness.find(history, call.declared()).obstacle());
        PeriodDecision decision = PeriodDecision.atBeginning(findings.facts);
        String reason = findings.explain(decision.cause());
        if (decision.is(Action.WAIT)) {
            return leaveWaiting(reason);
        }
        if (decision.cause() == Cause.FOREIGN) {
            run.release();
            call.reporter().tryToReport(call.declared().period().name(), Reporter.Code.FOREIGN, reason);
            throw new LeaseException(Say.FOREIGN_ROWS_REFUSAL.of(run, reason));
        }
        if (decision.is(Action.BEGIN)) {
            period.reset();
            // From here on, leasectl start-over of the earlier job finds this period's plan.
            if (!earlierJob.equals(Readiness.ofEarlierJob(history, call.declared()))) {
                return leaveWaiting(Say.EARLIER_STARTED_OVER.of(call.declared().after()));
            }
        } else if (decision.is(Action.CONTINUE) && !findings.facts.contains(Fact.CHANGED)) {
            Link.LOG.info("{} continues after {}", run, record.describe());
            String fences = record.period.fences() + "," + run.fence();
            record.update(record.period.next(RowState.Period.WORKING, record.plan().declaring(call.declared(), fences)
                    .text()).over(basis.text(), fences));
            warnings.addRecorded();
        }
        return null;
    }

    private void accept(String actor, Readiness earlierJob) {
        Set<Fact> facts = EnumSet.of(Fact.ACCEPTED);
        facts.addAll(findings.facts);
        PeriodDecision decision = PeriodDecision.atBeginning(facts);
        if (decision.is(Action.ACCEPT)) {
            String change = findings.explain(decision.cause());
            Link.LOG.warn("{} goes on, because {} has accepted that {}", run, actor, change);
            Plan plan = record.plan().accepting(actor, change + ", after " + record.describe(),
                    call.declared().version(), record.period.fences());
            record.update(record.period.next(RowState.Period.WORKING, plan.text())
                    .over(basis.text(), record.period.fences()));
            inspect(earlierJob);
        }
    }

    private void inspect(Readiness earlierJob) {
        var held = new HeldPeriod(run, history, call.declared(), record);
        basis = new BasisDigests(attempt.checks.sources(), call.declared(), earlierJob.afterDigest());
        findings = new PeriodFacts(record, call.declared());
        halts = new HaltSignal(held, call.stopping());
        warnings = new Warnings(held, call.reporter());
        period = new PeriodWork(held, attempt, findings, basis, halts, progress, warnings);
        findings.note(Fact.CHANGED, basis.findChange(record.period.basis()));
        if (!basis.followsSamePeriod(record.period.basis())) {
            findings.noteMoreWork(); // no chunk compares that, so a loop may have ended for lack of its input
        }
        period.distrustLastChunks();
        if (attempt.grant.path("reopened").asBoolean()) {
            findings.facts.add(Fact.REOPENED);
            if (findings.facts.contains(Fact.CHANGED) && !findings.facts.contains(Fact.FINISHED)
                    && !Collections.disjoint(findings.facts, Set.of(Fact.ALL, Fact.COMPLETE))) {
                record.outdate(); // a later attempt must not finish it either
            }
        }
        period.countAtFirst();
    }

    private JobOutcome end() {
        halts.throwIfAny();
        if (!period.hasWorked() || period.hasOutputElsewhere()) {
            return endWithoutChunks();
        }
        requireCommits();
        period.requireAllWork();
        addWarnings();
        boolean mustConfirm = attempt.checks.compareAtClose();
        List<String> doubts = new ArrayList<>(period.batch().describeDoubts());
        if (mustConfirm && !basis.hasSameRows(record.period.basis())) {
            doubts.add(Say.ROWS_UNCOMPARED.of());
        }
        PeriodDecision decision = period.close(mustConfirm ? RowState.Period.WORKING : RowState.Period.COMPLETE,
                Stream.concat(warnings.toDoubts().stream(), doubts.stream()).toList());
        if (mustConfirm && (decision.is(Action.FINISH) || decision.cause() == Cause.CHECK)) {
            confirm(decision.is(Action.FINISH));
        }
        if (decision.cause() == Cause.BASIS || findings.facts.contains(Fact.UNREADY)) {
            record.outdate();
        }
        if (decision.is(Action.FINISH) && basis.findChange(record.period.basis()) == null) {
            call.reporter().noteCompared(call.declared().period().name());
        }
        String reason = findings.explain(decision.cause());
        return switch (decision.action()) {
            case FINISH -> finish(doubts);
            case WAIT -> endEmpty(reason);
            case START_OVER -> throw halts.add(Halt.Kind.REPEAT, reason, true);
            default -> throw halts.add(Halt.Kind.ofBlock(decision.cause()), reason,
                    !Collections.disjoint(findings.facts, Set.of(Fact.GONE, Fact.UNREADY)));
        };
    }

    /** Closes the pin, which compares all of its rows. Until then, no part counts as having compared them. */
    private void confirm(boolean hasPassed) {
        String verdict = attempt.activity.reporting("checking its rows before the finish",
                () -> attempt.checks.conclude(Set.of(Moment.Fact.ENCLOSED)));
        if ("changed".equals(verdict)) {
            record.outdate();
            throw halts.add(Halt.Kind.LOSS, Say.CHANGED_WITHOUT_TRIGGER.of(), true);
        }
        if (verdict == null) {
            throw new NotCommittedException(Say.ROWS_NOT_COMPARED.of(run), null);
        }
        if (hasPassed) {
            record.update(record.period.next(RowState.Period.COMPLETE));
        }
    }

    private void addWarnings() {
        warnings.addRecorded();
        warnings.addTables(period.batch().touched());
    }

    /** Adds to the doubts. */
    private JobOutcome finish(List<String> doubts) {
        attempt.checks.confirmPrimary();
        attempt.finishChecked(record.plan().result());
        history.markFinished();
        if (record.plan().isBlind()) {
            doubts.add(Say.BLIND_START_OVER.of());
        }
        doubts.addAll(record.plan().texts("input"));
        // Like a late sale, they are listed until someone has made up for them. A sealed result lists them itself.
        for (String doubt : record.plan().seal() == null ? doubts : record.plan().lostMarks()) {
            Link.LOG.warn("{} has finished, but {}", run, doubt);
            call.reporter().tryToReport(call.declared().period().name(), Reporter.Code.CHANGED, doubt);
        }
        return JobOutcome.FINISHED;
    }

    private JobOutcome leaveWaiting(String reason) {
        run.release();
        return call.reportWaiting(reason);
    }

    /** The usual cause is a late import, so the next call must read everything again. */
    private JobOutcome endEmpty(String reason) {
        if (record.sumNotes().wrote()) {
            record.spoil();
        } else {
            period.reset();
        }
        return leaveWaiting(reason);
    }

    /** Code that only looked, and returned, is not ready. Code that wrote would write again at each call. */
    private JobOutcome endWithoutChunks() {
        if (progress.commitsOutside() > 0) {
            failForGood(describeOutside(), FailureDecision.OUTSIDE);
            throw new IllegalStateException(run + " has failed: " + describeOutside());
        }
        run.release();
        return call.declared().isEmpty() ? JobOutcome.NOT_READY
                : call.reportWaiting("its code returned before the first chunk");
    }

    private void requireCommits() {
        if (period.batch().findFailure() != null) {
            throw period.batch().findFailure();
        }
        String cause = attempt.ledger.objection(true);
        if (cause != null) {
            throw new NotCommittedException(run + " has not finished: " + cause, null);
        }
    }

    /** Ends the run after an exception. Returns whether it was released, so that the exception is no failure. */
    private boolean endAfter(Throwable error) {
        Halt halt = period == null ? null : halts.get();
        FailureDecision failure = FailureDecision.of(period == null ? Set.of() : findFailureFacts(halt, error));
        try {
            if (failure.mark() == FailureDecision.Mark.MIXED) {
                record.spoil();
            } else if (failure.mark() == FailureDecision.Mark.OUTDATED) {
                record.outdate();
            } else if (progress.lastCommitted() != null && call.declared().output().isDeclared()) {
                storeExactCounts(progress.lastCommitted());
            }
            if (failure.ending() == FailureDecision.Ending.RELEASE) {
                Link.LOG.warn("{} ends its attempt after {}: {}", run, record.describe(), halt.reason());
                run.release();
                return true;
            }
        } catch (RuntimeException second) {
            error.addSuppressed(second);
        }
        ObjectNode more = Wire.object().put("progress", record == null ? "0 chunks" : record.describe());
        if (failure.code() != null) {
            more.put("code", failure.code());
        }
        if (failure.ending() == FailureDecision.Ending.FAIL_FOR_GOOD) {
            more.put("retry", false);
        }
        try {
            attempt.abort(halt != null ? halt.reason() : FailureDecision.OUTSIDE.equals(failure.code()) ? describeOutside()
                    : describe(error) + findOwnChange(), more);
        } catch (LeaseException second) {
            error.addSuppressed(second);
        }
        return false;
    }

    /** The halt may be null. */
    private Set<FailureDecision.Fact> findFailureFacts(Halt halt, Throwable error) {
        boolean isOutside = period.hasOutputElsewhere()
                || !period.hasWorked() && progress.commitsOutside() > ChunkLoop.AUDIT_COMMITS;
        Set<FailureDecision.Fact> facts = EnumSet.noneOf(FailureDecision.Fact.class);
        Map.of(FailureDecision.Fact.OUTSIDE, halt == null && isOutside,
                FailureDecision.Fact.SPOILED, halt != null && halt.spoils() || period.batch().isTorn(),
                FailureDecision.Fact.CHANGED, attempt.checks.haveChanged(),
                FailureDecision.Fact.UNSENDABLE, error instanceof UnsendableException,
                FailureDecision.Fact.DEFERRED, attempt.pace.hasDeferred,
                FailureDecision.Fact.UNCOMPARED, attempt.checks.compareAtClose() && !attempt.checks.haveChangedWatch(),
                FailureDecision.Fact.SOME, record.hasOutput(),
                FailureDecision.Fact.ALL, !progress.named().isEmpty() && record.areAllDone(),
                FailureDecision.Fact.DISCARDS, findings.canDiscard())
                .forEach((fact, holds) -> facts.addAll(holds ? Set.of(fact) : Set.of()));
        if (halt != null) {
            facts.add(FailureDecision.Fact.valueOf(halt.kind().name()));
        }
        return facts;
    }

    private String describeOutside() {
        String step = period.batch().findUnfollowedStep();
        return Say.OUTSIDE_CHUNKS.of(step == null
                ? "Write the output in inChunks or step, and write nothing before an early return"
                : "Give the step '" + step + "' the transaction manager of the job's output, or name the step's "
                        + "manager as the job's transactionManager");
    }

    /** Empty unless the job may have changed a watched query itself. */
    private String findOwnChange() {
        return period == null || !attempt.checks.haveChangedWatch() ? ""
                : call.declared().coverage().findOwnChange(record.sumNotes().touched().merge(period.batch().touched()));
    }

    /** Code that has seen its Batch job fail may throw an error of its own, which says less. */
    private String describe(Throwable error) {
        String ofBatch = period == null ? null : period.batch().describeFailure();
        return error instanceof UnsendableException ? error.getMessage() : ofBatch == null ? error.toString() : ofBatch;
    }

    /** The last chunks may not have counted. A lower count is not stored: the next attempt must see the loss. */
    private void storeExactCounts(String part) {
        JobRow row = record.parts.get(part);
        history.transact(null, open -> {
            Map<String, Long> counts = call.declared().output().count(open.connection());
            history.table().replace(open.connection(), history.run(), part, row,
                    row.noting(PartNote.of(row).merge(new PartNote(false, counts))));
        });
    }

    /** The table says so too, because the coordinator forgets a failed run after 30 days. */
    private void failForGood(String cause, String code) {
        try {
            record = Objects.requireNonNullElseGet(record,
                    () -> new PeriodRecord(history, history.takeOver(run.fence())));
            record.spoil();
        } finally {
            attempt.abort(cause, Wire.object().put("code", code).put("retry", false));
        }
    }
}

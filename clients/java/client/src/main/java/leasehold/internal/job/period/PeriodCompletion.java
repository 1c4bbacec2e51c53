package leasehold.internal.job.period;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import leasehold.NotCommittedException;
import leasehold.internal.attempt.Moment;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.job.batch.BatchWork;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Action;
import leasehold.internal.job.rules.PeriodDecision.Cause;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** An attempt's third step: once the code has returned, it makes the period complete if all work is there and sound. */
final class PeriodCompletion {
    /** The doubts are those that have not been reported yet. */
    record Result(PeriodDecision decision, List<Reason> doubts) {}

    private final PeriodWork work;
    private final Reporter reporter;
    private final RunAttempt runAttempt;
    private final PeriodRecord record;

    PeriodCompletion(PeriodWork work, Reporter reporter) {
        this.work = work;
        this.reporter = reporter;
        runAttempt = work.runAttempt;
        record = work.held.record();
    }

    /** The period is complete if the decision is to finish. */
    Result complete() {
        requireCommits();
        readRemoteParts();
        requireAllParts();
        work.warnings.checkAfterWork(work.tables());

        // On MySQL, only closing the pin compares all guarded rows. The period is not complete before that.
        boolean mustClosePin = runAttempt.checks.compareAtClose();
        List<Reason> unreported = work.batch().doubts();
        List<Reason> doubts = new ArrayList<>(work.warnings.toDoubts());
        doubts.addAll(unreported);
        recordSteps();
        RowState.Period stateIfPassed = mustClosePin ? RowState.Period.WORKING : RowState.Period.COMPLETE;
        PeriodDecision decision = new CompletionTransaction(work).run(stateIfPassed, doubts);
        if (mustClosePin && decision.is(Action.FINISH)) {
            closePin();
            record.update(record.period.next(RowState.Period.COMPLETE));
        } else if (mustClosePin && decision.cause() == Cause.CHECK) {
            closePin(); // Changed rows would explain the failed check.
        }

        if (decision.cause() == Cause.BASIS || work.facts.has(Fact.UNREADY)) {
            record.markOutdated();
        }
        if (decision.is(Action.FINISH) && work.basis.findChange(record.period.basis()) == null) {
            reporter.noteCompared(work.span().name());
        }
        return new Result(decision, unreported);
    }

    private void requireCommits() {
        work.batch().requireSuccess();
        String objection = runAttempt.ledger.objection(true);
        if (objection != null) {
            throw notFinished(objection);
        }
    }

    private void readRemoteParts() {
        if (!work.progress.hasHandedOut()) {
            return;
        }
        work.readPartsAgain();
        String lastLoop = work.progress.lastLoopElsewhere();
        if (lastLoop != null) { // Otherwise a later step has counted the output in this process.
            work.monitor.latestCounts = PartNote.of(record.parts.get(lastLoop)).rows();
        }
    }

    /** Throws unless the code has ended every part that this attempt or an earlier one has begun. */
    private void requireAllParts() {
        BatchWork batch = work.batch();
        Set<String> named = work.progress.named();
        for (String part : named) {
            JobRow row = record.parts.get(part);
            boolean hasEnded = row != null && row.hasEnded();
            if (!hasEnded && !batch.hasStep(part)) {
                throw notFinished("its code returned before the part '" + part + "' had ended");
            }
        }
        batch.checkReplay();
        record.parts.forEach((part, row) -> {
            boolean isMissed = !named.contains(part) || batch.isBehind(part);
            if (isMissed && row.commits() > 0 && !row.isUntrusted()) {
                work.refuseSteps("it no longer has all of the part '" + part + "'");
            }
        });
    }

    /** Commits the whole list of steps, so that a later attempt notices a new one even if a check now fails. */
    private void recordSteps() {
        Plan plan = record.plan().withSpec(work.held.spec(), record.period.fences()).withAllSteps(work.namedSteps());
        Set<String> writes = work.tables().writes();
        if (!writes.isEmpty()) { // If its writes are unknown, the job may have changed its input itself.
            plan = plan.withInputDoubt(work.warnings.checkInput(writes));
        }
        record.update(record.period.next(RowState.Period.WORKING, plan.toJson()));
    }

    /** Throws unless the pin, which compares all of its rows when it closes, finds them unchanged. */
    private void closePin() {
        String verdict = runAttempt.activity.reporting("checking its rows before the finish",
                () -> runAttempt.checks.conclude(Set.of(Moment.Fact.ENCLOSED)));
        if ("changed".equals(verdict)) {
            record.markOutdated();
            throw work.halts.raiseAndSpoil(Halt.Kind.LOSS, Messages.CHANGED_WITHOUT_TRIGGER.reason());
        }
        if (verdict == null) {
            throw new NotCommittedException(Messages.ROWS_NOT_COMPARED.of(work.run()), null);
        }
    }

    private NotCommittedException notFinished(String cause) {
        return new NotCommittedException(work.run() + " has not finished: " + cause, null);
    }
}

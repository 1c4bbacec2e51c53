package leasehold.internal.job.period;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;
import leasehold.JobOutcome;
import leasehold.Run;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.job.checks.ContradictionCheck;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** An attempt's last step: it finishes, releases or fails the run. {@link FailureEnding} follows an exception. */
record PeriodEnding(PeriodCall call, Run run, RunAttempt runAttempt) {
    /** Acts on the completion's decision. To start over or block, it halts the attempt and throws. */
    JobOutcome end(PeriodWork work, PeriodCompletion.Result completion) {
        PeriodDecision decision = completion.decision();
        Reason reason = work.facts.explain(decision);
        boolean isOutputUnusable = work.facts.has(Fact.GONE) || work.facts.has(Fact.UNREADY);
        return switch (decision.action()) {
            case FINISH -> finish(work.held.record().plan(), completion.doubts());
            case WAIT -> endEmpty(work, reason);
            case START_OVER -> throw work.halts.raiseAndSpoil(Halt.Kind.REPEAT, reason);
            default -> throw work.halts.raise(Halt.ofBlock(decision.cause(), reason, isOutputUnusable));
        };
    }

    /** Finishes a complete period, and then reports what operators must check. */
    JobOutcome finish(Plan plan, List<Reason> unreportedDoubts) {
        runAttempt.checks.confirmPrimary();
        runAttempt.finishChecked(plan.toPublishedResult());
        call.store().markFinished();
        for (Reason report : reportsAfterFinish(plan, unreportedDoubts)) {
            Link.LOG.warn("{} has finished, but {}", run, report);
            call.reporter().tryToReport(call.periodName(), Reporter.Code.CHANGED, report.toString());
        }
        return JobOutcome.FINISHED;
    }

    JobOutcome leaveWaiting(Reason reason) {
        run.release();
        return call.reportWaiting(reason.toString());
    }

    /** Code that has only read, and then returned, is not ready. Code that has written would do so at each call. */
    JobOutcome endWithoutChunks(PeriodWork work) {
        if (work.progress.commitsOutside() > 0) {
            Reason reason = describeWritesOutside(work);
            failForGood(work.held::record, reason);
            throw new IllegalStateException(run + " has failed: " + reason);
        }
        return leaveWaiting(Reason.plain("its code returned before the first chunk"));
    }

    /**
     * Fails the run with the reason's code, even if the record cannot be had. The record is marked too, because the
     * coordinator forgets a failed run after 30 days.
     */
    void failForGood(Supplier<PeriodRecord> record, Reason reason) {
        try {
            record.get().markToStartOver();
        } finally {
            runAttempt.abort(reason.toString(), Wire.object().put("code", reason.code()).put("retry", false));
        }
    }

    static Reason describeWritesOutside(PeriodWork work) {
        String step = work.batch().findUnfollowedStep();
        if (step == null) {
            return Messages.OUTSIDE_CHUNKS.reason(
                    "Write the output in inChunks or step, and write nothing before an early return");
        }
        return Messages.OUTSIDE_CHUNKS.reason("Give the step '" + step + "' the transaction manager of the job's "
                + "output, or name the step's manager as the job's transactionManager");
    }

    /** The usual cause of an empty period is a late import, so the next call must read everything again. */
    private JobOutcome endEmpty(PeriodWork work, Reason reason) {
        PeriodRecord record = work.held.record();
        if (record.sumNotes().wrote()) {
            record.markToStartOver();
        } else {
            work.resetRecord();
        }
        return leaveWaiting(reason);
    }

    /** Like a late change, each is listed until an operator has dealt with it. A sealed result lists its own doubts. */
    private static List<Reason> reportsAfterFinish(Plan plan, List<Reason> unreportedDoubts) {
        List<Reason> reports = new ArrayList<>();
        Stream.ofNullable(plan.lostMarks()).forEach(reports::add);
        if (plan.seal() != null) {
            return reports;
        }
        reports.addAll(unreportedDoubts);
        plan.doubts().stream()
                .filter(doubt -> doubt.code() != null && ContradictionCheck.CODES.contains(doubt.code()))
                .forEach(reports::add);
        if (plan.startedOverBlind()) {
            reports.add(Messages.BLIND_START_OVER.reason());
        }
        reports.addAll(plan.inputDoubts());
        return reports;
    }
}

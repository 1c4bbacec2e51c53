package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.function.Predicate;
import leasehold.PeriodResult;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RedoCheck;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Decides whether a finished period may be released: an operator must have dismissed its doubts, and the application
 * must approve its result.
 *
 * @param reporter reports on the periods of the sealed job, and not on those of the release
 */
public record ReleaseApproval(Predicate<PeriodResult> approved, Reporter reporter) {
    /** Returns why the release must wait, or null. */
    String findObstacle(JobStore sealedPeriod) {
        Plan plan = Plan.of(sealedPeriod.readPeriod());
        if (plan.seal() == null || plan.sealFault() != null) {
            return null; // The release fails for such a period, and needs no approval to say so.
        }
        String lateDoubt = findLateDoubt(sealedPeriod, plan);
        if (lateDoubt != null) {
            return lateDoubt;
        }
        String period = sealedPeriod.periodName();
        if (!plan.doubts().isEmpty() && !areDoubtsDismissed(reporter.reportNoObstacle(period))) {
            return Messages.RELEASE_IN_DOUBT.of(sealedPeriod.run());
        }
        if (!approved.test(plan.toResult(period))) {
            return Messages.AWAITING_APPROVAL.of(sealedPeriod.run(), plan.seal());
        }
        return null;
    }

    /**
     * Looks for a doubt about a redo that the plan lacks. A payment may have been recorded since the redo finished, or
     * an older client may have finished it.
     */
    private String findLateDoubt(JobStore sealedPeriod, Plan plan) {
        RedoCheck check = sealedPeriod.hooks().redoCheck();
        List<Reason> doubts = sealedPeriod.query(connection -> check.findDoubts(connection, sealedPeriod, plan));
        List<String> knownCodes = plan.doubts().stream().map(Reason::code).toList();
        List<Reason> newDoubts = doubts.stream().filter(doubt -> !knownCodes.contains(doubt.code())).toList();
        if (newDoubts.isEmpty()) {
            return null;
        }
        String period = sealedPeriod.periodName();
        Reason reason = Messages.REDO_IN_DOUBT.reason(newDoubts.get(0));
        if (!areDoubtsDismissed(reporter.report(period, Reporter.Code.BLOCKED, reason.toString()))) {
            return Messages.RELEASE_IN_DOUBT.reason(sealedPeriod.run()).append("; " + reason.text()).toString();
        }
        reporter.reportNoObstacle(period); // This takes the report back.
        return null;
    }

    private static boolean areDoubtsDismissed(JsonNode answer) {
        return answer.has("doubts_dismissed_by");
    }
}

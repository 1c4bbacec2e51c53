package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.Supplier;
import leasehold.PeriodResult;
import leasehold.internal.job.CalendarRow;
import leasehold.internal.job.LateChangeCheck;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.seal.SealedRows;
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
 * @param inputCheck gives the sealed job's check for late changes, or null if this process does not have it
 * @param keepsOrder whether the release has a calendar, and so sends no period before an earlier one
 * @param seenCounts each period's count of decisions before the application was last asked; see {@link ApprovalRow}
 */
public record ReleaseApproval(Predicate<PeriodResult> approved, Reporter reporter, Differences differences,
        Supplier<LateChangeCheck> inputCheck, boolean keepsOrder, Map<String, Long> seenCounts) {
    /** The application is asked about so many later periods, which is a month of days. */
    private static final int LATER_MAX = 31;

    /** Returns why the release must wait, or null. */
    String findObstacle(JobStore sealedPeriod) {
        Plan plan = Plan.of(sealedPeriod.readPeriod());
        ApprovalRow row = sealedPeriod.query(connection -> new ApprovalRow(connection, sealedPeriod));
        seenCounts.put(sealedPeriod.periodName(), row.count());
        String obstacle = decide(sealedPeriod, plan);
        // The wait for a comparison ends by itself, so the approval page must not call the money held.
        boolean isPassing = obstacle == null || obstacle.equals(Messages.RELEASE_UNCOMPARED.of(sealedPeriod.run()));
        String code = isPassing ? "" : Objects.toString(Reason.parse(obstacle).code(), "");
        if (!code.equals(row.readObstacle(plan))) {
            sealedPeriod.transactUnleased(connection -> row.writeObstacle(connection, plan, code));
        }
        return obstacle;
    }

    private String decide(JobStore sealedPeriod, Plan plan) {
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
        boolean isApproved = isApproved(sealedPeriod, plan);
        // The comparison comes second, so that it finds each change from before the approval.
        String hold = findHold(sealedPeriod, plan, isApproved);
        if (plan.hasStatement() && paysDebtor(sealedPeriod, isApproved)) {
            hold = Messages.RELEASE_OUTDATED.of(sealedPeriod.run());
        }
        return isApproved ? hold : explainMissingApproval(sealedPeriod, plan);
    }

    private boolean isApproved(JobStore sealedPeriod, Plan plan) {
        ApprovalRow row = sealedPeriod.query(connection -> new ApprovalRow(connection, sealedPeriod));
        return !row.lacksApprover(plan.seal()) && approved.test(plan.toResult(sealedPeriod.periodName()));
    }

    private String findHold(JobStore sealedPeriod, Plan plan, boolean mayAskJob) {
        if (hasHoldingChange(sealedPeriod)) {
            return Messages.RELEASE_OUTDATED.of(sealedPeriod.run());
        }
        LateChangeCheck check = inputCheck.get();
        if (check != null) {
            check.compare(List.of(plan.span(sealedPeriod.periodName())), true);
        } else if (mayAskJob && !CalendarRow.hasJobCompared(sealedPeriod, plan)) {
            return Messages.RELEASE_UNCOMPARED.of(sealedPeriod.run());
        }
        return hasHoldingChange(sealedPeriod) ? Messages.RELEASE_OUTDATED.of(sealedPeriod.run()) : null;
    }

    /** A released period takes no further entry, so a redo could not deduct the debt there. */
    private boolean paysDebtor(JobStore sealedPeriod, boolean mayTakeBack) {
        Reason debtors = sealedPeriod.query(connection -> {
            boolean isReleased = sealedPeriod.ofReleaseNote().readPeriod(connection) != null;
            return isReleased ? null : differences.findDebtors(connection, sealedPeriod);
        });
        if (debtors != null) {
            return !reporter.reportChange(sealedPeriod.periodName(), debtors).has("dismissed_by");
        }
        if (mayTakeBack) {
            reporter.takeBack(sealedPeriod.periodName(), Messages.PAYS_DEBTOR.reason("", 0));
        }
        return false;
    }

    private boolean hasHoldingChange(JobStore sealedPeriod) {
        return LateChangeCheck.reportUnanswered(sealedPeriod, reporter, true).holdsRelease();
    }

    /** Rows that differ from the seal give the approver no list, so the period would wait for good. */
    private String explainMissingApproval(JobStore sealedPeriod, Plan plan) {
        String edit = sealedPeriod.query(connection -> {
            SealedRows rows = plan.sealedRows(connection, sealedPeriod);
            boolean isEdited = plan.isSealChecked() && !rows.digest(rows.amounts()).equals(plan.seal());
            return isEdited ? Messages.PAYOUTS_EDITED.of(sealedPeriod.run(), rows.table) : null;
        });
        return edit != null ? edit : explainWait(sealedPeriod, plan.seal());
    }

    /** Waiting is normal, unless somebody has approved a later period, and expects its money to leave. */
    private String explainWait(JobStore sealedPeriod, String seal) {
        JobStore job = sealedPeriod.ofRun(sealedPeriod.job());
        List<String> laterPeriods = !keepsOrder ? List.of() : job
                .query(connection -> job.table().readFinished(connection, job.run() + "/")).keySet().stream()
                .filter(period -> period.compareTo(sealedPeriod.periodName()) > 0)
                .sorted(Comparator.reverseOrder()).limit(LATER_MAX).sorted().toList();
        for (String period : laterPeriods) {
            JobStore later = job.ofPeriod(period);
            Plan plan = Plan.of(later.readPeriod());
            boolean isUnreleased = plan.seal() != null && later.ofReleaseNote().readPeriod() == null;
            if (isUnreleased && isApproved(later, plan)) {
                return Messages.APPROVAL_SKIPPED.of(later.run(), sealedPeriod.run(), seal);
            }
        }
        return Messages.AWAITING_APPROVAL.of(sealedPeriod.run(), seal);
    }

    /** Looks for a doubt that the plan lacks. A payment may have been recorded since a redo finished. */
    private String findLateDoubt(JobStore sealedPeriod, Plan plan) {
        RedoCheck check = sealedPeriod.hooks().redoCheck();
        List<Reason> doubts = sealedPeriod.query(connection -> check.findDoubts(connection, sealedPeriod, plan));
        List<String> knownCodes = plan.doubts().stream().map(Reason::code).toList();
        List<Reason> newDoubts = doubts.stream().filter(doubt -> !knownCodes.contains(doubt.code())).toList();
        String period = sealedPeriod.periodName();
        for (Reason doubt : newDoubts) {
            boolean isAboutRedo = !Messages.MAY_BE_PAID.code().equals(doubt.code());
            Reason reason = isAboutRedo ? Messages.REDO_IN_DOUBT.reason(doubt) : doubt;
            if (!areDoubtsDismissed(reporter.report(period, Reporter.Code.BLOCKED, reason.toString()))) {
                return Messages.RELEASE_IN_DOUBT.reason(sealedPeriod.run()).append("; " + reason.text()).toString();
            }
            reporter.reportNoObstacle(period); // This takes the report back.
        }
        return null;
    }

    private static boolean areDoubtsDismissed(JsonNode answer) {
        return answer.has("doubts_dismissed_by");
    }
}

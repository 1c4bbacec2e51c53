package leasehold.internal.job.period;

import java.util.List;
import java.util.stream.Stream;
import leasehold.JobOutcome;
import leasehold.PeriodResult;
import leasehold.Run;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Action;
import leasehold.internal.job.rules.PeriodDecision.Cause;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** An attempt's first step: it takes the record over, compares it with the present, and begins or continues. */
final class PeriodBeginning {
    private final PeriodCall call;
    private final Run run;
    private final RunAttempt runAttempt;
    private final PeriodEnding ending;
    private final JobStore store;
    private final JobSpec spec;
    private PeriodRecord record;
    private PeriodWork work;

    PeriodBeginning(PeriodCall call, Run run, RunAttempt runAttempt, PeriodEnding ending) {
        this.call = call;
        this.run = run;
        this.runAttempt = runAttempt;
        this.ending = ending;
        store = call.store();
        spec = call.spec();
    }

    /** Returns null if the job's code must run. Otherwise the run has been ended, and this is the call's outcome. */
    JobOutcome begin() {
        takeOver();
        if (record.is(RowState.Period.CLOSED)) {
            run.release();
            return JobOutcome.STOPPED;
        }
        if (spec.isRelease() && wasBegunByEarlierCode()) {
            run.release();
            throw call.reporter().refuse(call.periodName(), run, Messages.SENT_BY_EARLIER_CODE.reason());
        }
        Readiness earlierJob = Readiness.ofEarlierJob(store, spec);
        gatherFacts(earlierJob);
        if (runAttempt.grant.has("accepted_by") && earlierJob.obstacle() == null) {
            acceptChange(runAttempt.grant.get("accepted_by").asText(), earlierJob);
        }
        if (work.facts.decideAtBeginning().is(Action.FINISH)) { // An earlier attempt has completed the period.
            work.warnings.checkAfterWork(work.tables());
            return ending.finish(record.plan(), List.of());
        }
        String obstacle = earlierJob.obstacle() != null ? earlierJob.obstacle() : Readiness.findObstacle(store, spec);
        work.facts.note(Fact.UNREADY, obstacle);
        return actOn(work.facts.decideAtBeginning(), earlierJob);
    }

    /** Takes the period's rows over, so that no earlier attempt can commit any more. */
    PeriodRecord takeOver() {
        record = new PeriodRecord(store, store.takeOver(run.fence()));
        return record;
    }

    /** Returns null until the record has been taken over. */
    PeriodRecord record() {
        return record;
    }

    /** Returns the attempt's next step, or null if this one has failed before it could prepare that. */
    PeriodWork work() {
        return work;
    }

    private boolean wasBegunByEarlierCode() {
        boolean hasBegun = !record.plan().isEmpty() || !record.parts.isEmpty();
        return hasBegun && !record.plan().isRelease();
    }

    private void gatherFacts(Readiness earlierJob) {
        var basis = new BasisDigests(runAttempt.checks.sources(), spec, earlierJob.earlierJobDigest());
        work = new PeriodWork(call, new HeldPeriod(run, store, spec, record), runAttempt, basis);
        PeriodFacts facts = work.facts;
        facts.note(Fact.CHANGED, basis.findChange(record.period.basis()));
        if (!basis.hasSameEarlierPeriod(record.period.basis())) {
            // No chunk compares the earlier job's period, so a loop may have ended for lack of input.
            facts.noteUncomparedWork();
        }
        if (runAttempt.checks.compareAtClose()) { // On MySQL, only closing the pin sees every change.
            facts.noteUncomparedWork();
        }
        if (runAttempt.grant.path("reopened").asBoolean()) {
            facts.add(Fact.REOPENED);
            boolean hasAllOutput = facts.has(Fact.ALL) || facts.has(Fact.COMPLETE);
            if (hasAllOutput && facts.has(Fact.CHANGED) && !facts.has(Fact.FINISHED)) {
                record.markOutdated(); // A later attempt must not finish the period either.
            }
        }
        work.countFirst();
    }

    /** Gives the record the present basis and version, if that change is all that blocks the period. */
    private void acceptChange(String actor, Readiness earlierJob) {
        PeriodDecision decision = work.facts.decideIfAccepted();
        if (!decision.is(Action.ACCEPT)) {
            return;
        }
        Reason change = work.facts.explain(decision);
        Link.LOG.warn("{} goes on, because {} has accepted that {}", run, actor, change);
        var accepted = new PeriodResult.Accepted(actor, change + ", after " + record.describe());
        String fences = record.period.fences();
        Plan plan = record.plan().withAcceptedChange(accepted, spec.version(), fences);
        recordAsWorking(plan.withBuilds(spec.builds()), fences);
        gatherFacts(earlierJob);
    }

    /** Starting over and blocking are left to {@link PeriodWork}, because the code may declare a discard function. */
    private JobOutcome actOn(PeriodDecision decision, Readiness earlierJob) {
        Reason reason = work.facts.explain(decision);
        if (decision.is(Action.WAIT)) {
            return ending.leaveWaiting(reason);
        }
        if (decision.cause() == Cause.FOREIGN) {
            run.release();
            call.reporter().tryToReport(call.periodName(), Reporter.Code.FOREIGN, reason.toString());
            throw Messages.FOREIGN_ROWS_REFUSAL.reason(run, reason).toException();
        }
        if (decision.is(Action.BEGIN)) {
            work.resetRecord();
            // Only from here on does leasectl find this period's plan when it starts the earlier job over.
            if (!earlierJob.equals(Readiness.ofEarlierJob(store, spec))) {
                return ending.leaveWaiting(Messages.EARLIER_STARTED_OVER.reason(spec.earlierJob()));
            }
        } else if (decision.is(Action.CONTINUE) && !work.facts.has(Fact.CHANGED)) {
            Link.LOG.info("{} continues after {}", run, record.describe());
            String fences = record.period.fences() + "," + run.fence();
            recordAsWorking(record.plan().withSpec(spec, fences).withBuilds(listBuilds()), fences);
        }
        return null;
    }

    /** Returns the builds whose output the period will have if this attempt continues it. */
    private List<String> listBuilds() {
        Plan plan = record.plan();
        boolean hasAllOutput = plan.hasAllSteps() && record.parts.values().stream().allMatch(JobRow::hasEnded);
        if (hasAllOutput) {
            return plan.builds();
        }
        return Stream.concat(plan.builds().stream(), spec.builds().stream()).distinct().toList();
    }

    private void recordAsWorking(Plan plan, String fences) {
        record.update(record.period.next(RowState.Period.WORKING, plan.toJson()).withBasis(work.basis.text(), fences));
    }
}

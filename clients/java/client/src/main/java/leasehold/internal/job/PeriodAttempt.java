package leasehold.internal.job;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import leasehold.Handler;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.Run;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Moment;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.job.Decision.Action;
import leasehold.internal.job.Decision.Cause;
import leasehold.internal.job.Decision.Fact;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/** One grant of a period's run: what precedes the user's code, and how the run ends. Used on the caller's thread. */
final class PeriodAttempt {
    private static final String NO_CHUNK = "it committed writes but no chunk, so a later call could repeat them. Write "
            + "the output in inChunks or step, and write nothing before an early return. Then see leasectl stuck";

    private static final String UNCOMPARED = "its guarded rows changed before it had finished, and it could not "
            + "compare all of them after its last chunk. Its amounts are right unless that change fired no trigger, as "
            + "by replication, and came while chunks ran";

    private final Call call;
    private final Run run;
    private final RunAttempt attempt;
    private final History history;
    /** Null until the record has been taken over, as is the period. */
    private PeriodRecord record;
    private Period period;

    PeriodAttempt(Call call, Run run) {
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
    <E extends Exception> JobOutcome execute(Handler<Period, E> code, boolean hasNewTable, PeriodAttempt earlier)
            throws E {
        try {
            if (hasNewTable && run.attempt() > 1 && history.read().isEmpty()) {
                throw disown("has had an attempt");
            }
            JobOutcome early = begin();
            if (early != null) {
                return early;
            }
            if (earlier != null && record.is(State.Whole.MUST_START_OVER)) {
                period.findings.note(Fact.MIXED, earlier.period.halt.get().reason());
            }
            if (earlier != null && earlier.period.findings.facts.contains(Fact.BUILT_IN)) {
                period.obey(true); // the code has shown that it has no discard function
            }
            period.call(code);
            return end();
        } catch (Throwable error) {
            Halt.Kind kind = attempt.hasReached(Attempt.Phase.CLOSING) ? null : fail(error);
            if (kind != Halt.Kind.REPEAT && kind != Halt.Kind.STOP) {
                throw error;
            }
            return kind == Halt.Kind.STOP ? JobOutcome.STOPPED : null;
        }
    }

    boolean hasWorked() {
        return period.hasWorked();
    }

    /** Only an operator can tell whether the output was lost with the record. Returns the error to throw. */
    LeaseException disown(String fact) {
        String cause = "it " + fact + ", but " + Table.NAME + " in this database does not show that. Was the database "
                + "restored, or does another one use the same job name? If the output is incomplete, delete it and use "
                + "leasectl start-over";
        failForGood(cause, "record_lost");
        return new LeaseException(run + " did not begin: " + cause);
    }

    /** Null if the user's code must run. */
    private JobOutcome begin() {
        record = new PeriodRecord(history, history.takeOver(run.fence()));
        if (record.is(State.Whole.CLOSED)) {
            run.release();
            return JobOutcome.STOPPED;
        }
        Readiness earlierJob = Readiness.ofEarlierJob(history, call.declared());
        period = new Period(call, run, attempt, record, earlierJob.afterDigest());
        Findings findings = inspect();
        if (Decision.atBeginning(findings.facts).is(Action.FINISH)) {
            period.reportUnprotected();
            return finish();
        }
        findings.note(Fact.UNREADY, earlierJob.obstacle() != null ? earlierJob.obstacle()
                : Readiness.find(history, call.declared()).obstacle());
        Decision decision = Decision.atBeginning(findings.facts);
        String reason = findings.explain(decision.cause());
        if (decision.is(Action.WAIT)) {
            return leaveWaiting(reason);
        }
        if (decision.cause() == Cause.FOREIGN) {
            run.release();
            call.reporter().tryToReport(call.declared().period().name(), Reporter.Code.FOREIGN, reason);
            throw new LeaseException(run + " did not begin: " + reason + ". If the period has been paid, use leasectl "
                    + "close --paid-elsewhere, or move the calendar's first period past it. Otherwise delete the rows");
        }
        if (decision.is(Action.BEGIN)) {
            period.reset();
            // From here on, leasectl start-over of the earlier job finds this period's plan.
            if (!earlierJob.equals(Readiness.ofEarlierJob(history, call.declared()))) {
                return leaveWaiting("the job " + call.declared().after() + " has started this period over");
            }
        } else if (decision.is(Action.CONTINUE) && !findings.facts.contains(Fact.CHANGED)) {
            Link.LOG.info("{} continues after {}", run, record.describe());
            String fences = record.period.fences() + "," + run.fence();
            record.update(record.period.next(State.Whole.WORKING, record.plan().declaring(call.declared(), fences)
                    .text()).over(period.basis.text(), fences));
            period.reportRepeat();
        }
        return null;
    }

    private Findings inspect() {
        Findings findings = period.findings;
        findings.note(Fact.CHANGED, period.basis.findChange(record.period.basis()));
        if (!period.basis.followsSamePeriod(record.period.basis())) {
            findings.noteMoreWork(); // no chunk compares that, so a loop may have ended for lack of its input
        }
        period.distrustLastChunks();
        if (attempt.grant.path("reopened").asBoolean()) {
            findings.facts.add(Fact.REOPENED);
            if (findings.facts.contains(Fact.CHANGED) && !findings.facts.contains(Fact.FINISHED)
                    && !Collections.disjoint(findings.facts, Set.of(Fact.ALL, Fact.COMPLETE))) {
                record.spoil(); // a later attempt must not finish it either
            }
        }
        period.countAtFirst();
        return findings;
    }

    private JobOutcome end() {
        if (period.halt.get() != null) {
            period.beforeChunk();
        }
        if (!period.batch.hasLaunched && period.named.isEmpty() || hasOutputElsewhere()) {
            return endWithoutChunks();
        }
        requireAllWork();
        period.reportUnprotected();
        record.update(record.period.next(State.Whole.WORKING,
                record.plan().declaring(call.declared(), record.period.fences()).sealing(period.steps.named).text()));
        boolean mustConfirm = attempt.checks.compareAtClose();
        Decision decision = new Closing(history, run, call.declared(), record, period.findings, period.basis).decide(
                period.counts.latest, period.checks, period.totals,
                mustConfirm ? State.Whole.WORKING : State.Whole.COMPLETE);
        if (mustConfirm && (decision.is(Action.FINISH) || decision.cause() == Cause.CHECK)) {
            confirm(decision.is(Action.FINISH));
        }
        String reason = period.findings.explain(decision.cause());
        return switch (decision.action()) {
            case FINISH -> finishWork();
            case WAIT -> endEmpty(reason);
            case START_OVER -> throw period.halt(Halt.Kind.REPEAT, reason, true);
            default -> throw period.halt(decision.cause() == Cause.CHECK ? Halt.Kind.REFUTE : Halt.Kind.BLOCK, reason,
                    !Collections.disjoint(period.findings.facts, Set.of(Fact.GONE, Fact.UNREADY)));
        };
    }

    /** Closes the pin, which compares all of its rows. Until then, no part counts as having compared them. */
    private void confirm(boolean hasPassed) {
        String verdict = attempt.activity.reporting("checking its rows before the finish",
                () -> attempt.checks.conclude(Set.of(Moment.Fact.ENCLOSED)));
        if ("changed".equals(verdict)) {
            throw period.halt(Halt.Kind.LOSS, "its guarded rows changed without a trigger, as by replication", true);
        }
        if (verdict == null) {
            throw new NotCommittedException(run + " has not finished: its guarded rows could not be compared", null);
        }
        if (hasPassed) {
            record.update(record.period.next(State.Whole.COMPLETE));
        }
    }

    /** Steps of Spring Batch have written, but never in a transaction of the job's manager. */
    private boolean hasOutputElsewhere() {
        return period.named.isEmpty() && period.lastPart == null && period.batch.hasUnfollowedStep();
    }

    private JobOutcome finishWork() {
        finish();
        List<String> doubts = new ArrayList<>(period.batch.describeDoubts());
        if (attempt.checks.compareAtClose() && !period.basis.hasSameRows(record.period.basis())) {
            doubts.add(UNCOMPARED);
        }
        if (!doubts.isEmpty()) { // like a late sale, they are listed until someone has made up for them
            String reason = String.join(". Also, ", doubts);
            Link.LOG.warn("{} has finished, but {}", run, reason);
            call.reporter().tryToReport(call.declared().period().name(), Reporter.Code.CHANGED, reason);
        }
        return JobOutcome.FINISHED;
    }

    private JobOutcome finish() {
        attempt.checks.confirmPrimary();
        attempt.finishChecked(record.plan().result());
        history.markFinished();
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
        if (period.commitsOutside.get() > 0) {
            failForGood(NO_CHUNK, "outside_chunks");
            throw new IllegalStateException(run + " has failed: " + NO_CHUNK);
        }
        run.release();
        return call.declared().isEmpty() ? JobOutcome.NOT_READY
                : call.reportWaiting("its code returned before the first chunk");
    }

    private void requireAllWork() {
        if (period.batch.findFailure() != null) {
            throw period.batch.findFailure();
        }
        String cause = attempt.ledger.objection(true);
        if (cause != null) {
            throw new NotCommittedException(run + " has not finished: " + cause, null);
        }
        if (!period.handedOut.isEmpty()) {
            period.readPartsAgain();
            if (period.handedOut.contains(period.lastNamed)) { // otherwise a later step has counted here
                period.counts.latest = Note.of(record.parts.get(period.lastNamed)).rows();
            }
        }
        for (String part : period.named) {
            Row row = record.parts.get(part);
            if (!period.batch.steps.containsKey(part) && (row == null || !row.hasEnded())) {
                throw new NotCommittedException(run + " has not finished: its code returned before the part '" + part
                        + "' had ended", null);
            }
        }
        period.batch.checkReplay();
        record.parts.forEach((part, row) -> {
            BatchStep step = period.batch.steps.get(part);
            boolean isMissed = !period.named.contains(part) || step != null && !step.hasCaughtUp();
            if (isMissed && row.commits() > 0 && !row.isUntrusted()) {
                period.misfit("it no longer has all of the part '" + part + "'");
            }
        });
    }

    /** Ends the run after an exception. Returns the kind of the halt that caused it, or null. */
    private Halt.Kind fail(Throwable error) {
        Halt halt = period == null ? null : period.halt.get();
        Halt.Kind kind = halt == null ? null : halt.kind();
        boolean isAllDone = period != null && !period.named.isEmpty() && record.areAllDone();
        boolean hasChanged = period != null && attempt.checks.haveChanged()
                && !(isAllDone && (!attempt.checks.compareAtClose() || attempt.checks.haveChangedWatch()));
        try {
            if (period != null && halt == null && (hasOutputElsewhere()
                    || !period.hasWorked() && period.commitsOutside.get() > Chunks.AUDIT_COMMITS)) {
                failForGood(NO_CHUNK, "outside_chunks");
                return null;
            }
            if (halt != null && halt.spoils() || hasChanged && (attempt.pace.hasDeferred || isAllDone)
                    || period != null && period.batch.isTorn) {
                record.spoil();
            } else if (period != null && period.lastPart != null && call.declared().output().isDeclared()) {
                storeExactCounts(period.lastPart);
            }
            if (kind == Halt.Kind.REPEAT || kind == Halt.Kind.STOP) {
                Link.LOG.warn("{} ends its attempt after {}: {}", run, record.describe(), halt.reason());
                run.release();
                return kind;
            }
        } catch (RuntimeException second) {
            error.addSuppressed(second);
        }
        ObjectNode more = Wire.object().put("progress", record == null ? "0 chunks" : record.describe());
        boolean mustDiscard = kind == Halt.Kind.LOSS || hasChanged && record.hasOutput();
        if (kind == Halt.Kind.REFUTE) {
            more.put("code", "check_failed").put("retry", false);
        } else if (kind == Halt.Kind.BLOCK || mustDiscard && !period.findings.canDiscard()) {
            more.put("code", "basis_changed");
        }
        try {
            attempt.abort(halt != null ? halt.reason() : describe(error), more);
        } catch (LeaseException second) {
            error.addSuppressed(second);
        }
        return null;
    }

    /** Code that has seen its Batch job fail may throw an error of its own, which says less. */
    private String describe(Throwable error) {
        Throwable ofBatch = period == null ? null : period.batch.findFailure();
        return ofBatch == null ? error.toString() : ofBatch.getMessage().replace(run + " has not finished: ", "");
    }

    /** The last chunks may not have counted. A lower count is not stored: the next attempt must see the loss. */
    private void storeExactCounts(String part) {
        Row row = record.parts.get(part);
        history.transact(null, open -> {
            Map<String, Long> counts = call.declared().output().count(open.connection());
            history.table().replace(open.connection(), history.run(), part, row,
                    row.noting(Note.of(row).merge(new Note(false, counts))));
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

package leasehold.internal.job.period;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.EnumSet;
import java.util.Set;
import leasehold.BasisChangedException;
import leasehold.LeaseException;
import leasehold.UnsendableException;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Checks;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.job.checks.TableProtectionCheck;
import leasehold.internal.job.chunks.ChunkLoop;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.rules.FailureDecision;
import leasehold.internal.job.rules.FailureDecision.Fact;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Reason;

/**
 * Ends an attempt's run after an exception, as {@link FailureDecision} says.
 *
 * @param record null if the attempt has failed before it took the record over
 * @param work null if the attempt has failed before it prepared its work
 */
record FailureEnding(RunAttempt runAttempt, PeriodRecord record, PeriodWork work) {
    /**
     * Returns true if it has released the run, because the exception was only the client's way to stop the code. A
     * further error is added to the first as suppressed.
     */
    boolean endRun(Throwable error) {
        if (runAttempt.hasReached(Attempt.Phase.CLOSING)) {
            return false; // The run's ending has been chosen already.
        }
        if (work == null) {
            fail(FailureDecision.of(Set.of()), describe(error), error);
            return false;
        }
        Halt halt = work.halts.get();
        FailureDecision decision = FailureDecision.of(gatherFacts(halt, error));
        try {
            switch (decision.mark()) {
                case MIXED -> record.markToStartOver();
                case OUTDATED -> record.markOutdated();
                case KEEP -> storeExactCounts();
            }
            if (decision.ending() == FailureDecision.Ending.RELEASE) {
                Link.LOG.warn("{} ends its attempt after {}: {}", work.run(), record.describe(), halt.reason());
                work.run().release();
                return true;
            }
        } catch (RuntimeException further) {
            error.addSuppressed(further);
        }
        fail(decision, chooseReason(halt, decision, error), error);
        return false;
    }

    /** If the job may have changed one of its watched queries itself, this throws the error anew with that hint. */
    void throwIfOwnChange(Throwable error) {
        if (error instanceof BasisChangedException changed && !findOwnChange().isEmpty()) {
            throw Reason.of(changed).append(findOwnChange()).toException(text -> new BasisChangedException(text, null));
        }
    }

    private Set<Fact> gatherFacts(Halt halt, Throwable error) {
        Checks checks = runAttempt.checks;
        Set<Fact> facts = EnumSet.noneOf(Fact.class);
        if (halt != null) {
            facts.add(Fact.valueOf(halt.kind().name()));
        } else if (hasOutputOutsideChunks()) {
            facts.add(Fact.OUTSIDE);
        }
        if (work.batch().isTorn() || (halt != null && halt.spoilsOutput())) {
            facts.add(Fact.SPOILED);
        }
        if (error instanceof UnsendableException) {
            facts.add(Fact.UNSENDABLE);
        }
        if (checks.haveChanged()) {
            facts.add(Fact.CHANGED);
        }
        if (runAttempt.pace.hasDeferred) {
            facts.add(Fact.DEFERRED);
        }
        if (checks.compareAtClose() && !checks.haveChangedWatch()) {
            facts.add(Fact.UNCOMPARED);
        }
        if (record.hasOutput()) {
            facts.add(Fact.SOME);
        }
        if (!work.progress.named().isEmpty() && record.areAllDone()) {
            facts.add(Fact.ALL);
        }
        if (work.facts.canDiscard()) {
            facts.add(Fact.DISCARDS);
        }
        return facts;
    }

    private boolean hasOutputOutsideChunks() {
        boolean hasOnlyOwnCommits = !work.hasWorked() && work.progress.commitsOutside() > ChunkLoop.AUDIT_COMMITS;
        return hasOnlyOwnCommits || work.hasOutputElsewhere();
    }

    /** The last chunks may not have counted the output. A lower count is not stored, so that a loss stays visible. */
    private void storeExactCounts() {
        String part = work.progress.lastCommitted();
        Output output = work.held.spec().output();
        if (part == null || !output.isDeclared()) {
            return;
        }
        JobStore store = work.store();
        JobRow row = record.parts.get(part);
        store.transactUnleased(connection -> {
            PartNote note = PartNote.of(row).merge(PartNote.ofCounts(output.count(connection)));
            store.table().replace(connection, store.run(), part, row, row.withNote(note));
        });
    }

    private void fail(FailureDecision decision, String reason, Throwable error) {
        ObjectNode details = Wire.object().put("progress", record == null ? "0 chunks" : record.describe());
        if (decision.code() != null) {
            details.put("code", decision.code());
        }
        if (decision.ending() == FailureDecision.Ending.FAIL_FOR_GOOD) {
            details.put("retry", false);
        }
        try {
            runAttempt.abort(reason, details);
        } catch (LeaseException further) {
            error.addSuppressed(further);
        }
    }

    private String chooseReason(Halt halt, FailureDecision decision, Throwable error) {
        if (halt != null) {
            return halt.reason().toString();
        }
        if (FailureDecision.OUTSIDE_CHUNKS.equals(decision.code())) {
            return PeriodEnding.describeWritesOutside(work).toString();
        }
        return describe(error) + findOwnChange();
    }

    private String describe(Throwable error) {
        if (error instanceof UnsendableException) {
            return error.getMessage();
        }
        // Code that has seen its Batch job fail may throw an error of its own, which says less.
        Reason ofBatch = work == null ? null : work.batch().findFailure();
        return ofBatch == null ? error.toString() : ofBatch.toString();
    }

    /** The hint is empty unless the job may have changed a watched query itself. */
    private String findOwnChange() {
        if (work == null || !runAttempt.checks.haveChangedWatch()) {
            return "";
        }
        return new TableProtectionCheck(work.store(), work.held.spec()).findOwnChange(work.tables());
    }
}

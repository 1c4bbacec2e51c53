package leasehold.internal.job.period;

import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.RowState;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** The facts that an attempt has found for {@link PeriodDecision}, each with its reason. Not thread-safe. */
final class PeriodFacts {
    private final Set<Fact> facts = EnumSet.noneOf(Fact.class);
    private final Map<Fact, Reason> reasons = new EnumMap<>(Fact.class);
    private final PeriodRecord record;
    private final int version;
    private int storedVersion;

    /** Begins with the facts that need only the record and the job's declaration. */
    PeriodFacts(PeriodRecord record, JobSpec spec) {
        this.record = record;
        version = spec.version();
        storedVersion = record.plan().version();
        noteState();
        if (record.hasOutput()) {
            facts.add(progressOfParts());
        }
        if (version > storedVersion) {
            facts.add(Fact.NEWER);
        } else if (version < storedVersion) {
            facts.add(Fact.OLDER);
        }
        // A job that follows another may have sent money, so a mere deployment never makes it start over.
        List<String> builds = record.plan().builds();
        if (record.hasOutput() && !builds.isEmpty() && !builds.equals(spec.builds()) && !spec.hasEarlierJob()) {
            facts.add(Fact.RECODED);
        }
        if (spec.canDeleteOutput()) {
            facts.add(Fact.BUILT_IN);
        }
    }

    PeriodDecision decideAtBeginning() {
        return PeriodDecision.atBeginning(facts);
    }

    PeriodDecision decideIfAccepted() {
        Set<Fact> withAcceptance = EnumSet.of(Fact.ACCEPTED);
        withAcceptance.addAll(facts);
        return PeriodDecision.atBeginning(withAcceptance);
    }

    PeriodDecision decideAtEnd() {
        return PeriodDecision.atEnd(facts);
    }

    boolean has(Fact fact) {
        return facts.contains(fact);
    }

    boolean canDiscard() {
        return has(Fact.FUNCTION) || has(Fact.BUILT_IN);
    }

    void add(Fact fact) {
        facts.add(fact);
    }

    /** Adds the fact unless the reason is null, which is how a check says that it has found nothing. */
    void note(Fact fact, Reason reason) {
        if (reason != null) {
            facts.add(fact);
            reasons.put(fact, reason);
        }
    }

    void note(Fact fact, String reason) {
        note(fact, reason == null ? null : Reason.plain(reason));
    }

    /** Compares the output's present counts with the expected ones, and with what the parts have noted. */
    void noteCounts(Map<String, Long> expected, Map<String, Long> counts) {
        note(Fact.ROWS, findRows(counts));
        note(Fact.GONE, Output.findLoss(expected, counts));
        facts.remove(Fact.UNSEEN);
        PartNote noted = record.sumNotes();
        boolean isOutputEmpty = !counts.isEmpty() && counts.values().stream().allMatch(count -> count == 0);
        if (isOutputEmpty && noted.wrote() && !noted.hasRows()) {
            note(Fact.UNSEEN, Messages.OUTPUT_UNSEEN.reason(String.join(", ", counts.keySet())));
        }
    }

    /** Notes that there is work that no committed chunk has compared with the basis. */
    void noteUncomparedWork() {
        if (facts.remove(Fact.ALL)) {
            facts.add(Fact.SOME);
        }
    }

    void noteDiscardFunction() {
        facts.remove(Fact.BUILT_IN);
        facts.add(Fact.FUNCTION);
    }

    /** Keeps only the facts about the job's code, because the record has been reset. */
    void forgetRecord() {
        facts.retainAll(Set.of(Fact.FUNCTION, Fact.BUILT_IN));
        storedVersion = version;
    }

    /** Returns the words for the decision's cause. */
    Reason explain(PeriodDecision decision) {
        return switch (decision.cause()) {
            case NONE -> Reason.plain("");
            case UNREADY -> reasons.get(Fact.UNREADY);
            case SUPERSEDED ->
                Reason.plain("version " + storedVersion + " has begun it, and this host has version " + version);
            case EMPTY -> reasons.get(Fact.EMPTY);
            case FOREIGN -> reasons.get(Fact.ROWS);
            case MIXED -> reasons.getOrDefault(Fact.MIXED, Messages.MARKED_TO_DISCARD.reason());
            case UNTRUSTED -> Reason.plain("it has writes without a position, as those of a Batch step are");
            case GONE -> reasons.get(Fact.GONE);
            case VERSION -> Messages.VERSION_CHANGED.reason(storedVersion, version);
            case STEPS -> reasons.get(Fact.STEPS);
            case BASIS -> reasons.get(has(Fact.UNREADY) ? Fact.UNREADY : Fact.CHANGED);
            case CODE -> Messages.CODE_DEPLOYED.reason();
            case UNSEEN -> reasons.get(Fact.UNSEEN);
            case KEPT -> reasons.get(Fact.KEPT);
            case CHECK -> reasons.get(Fact.REFUTED);
        };
    }

    private void noteState() {
        if (record.is(RowState.Period.COMPLETE)) {
            facts.add(Fact.COMPLETE);
        } else if (record.is(RowState.Period.FINISHED)) {
            facts.add(Fact.FINISHED);
        } else if (record.is(RowState.Period.MUST_START_OVER)) {
            facts.add(Fact.MIXED);
            noteAcceptableCause();
        }
    }

    /** An operator may accept the output of a period that was marked for one of these two causes. */
    private void noteAcceptableCause() {
        if (record.wasStartedOverByOperator()) {
            facts.add(Fact.OUTDATED);
            reasons.put(Fact.MIXED, Reason.plain("an operator has started it over"));
        } else if (record.plan().isOutdated()) {
            facts.add(Fact.OUTDATED);
            reasons.put(Fact.MIXED, Messages.CHANGED_WHILE_RUNNING.reason());
        }
    }

    private Fact progressOfParts() {
        if (record.parts.values().stream().anyMatch(JobRow::isUntrusted)) {
            return Fact.UNTRUSTED;
        }
        return record.areAllDone() ? Fact.ALL : Fact.SOME;
    }

    /** Describes the first entry that has rows, or returns null. Rows that are reversed already are no output. */
    private Reason findRows(Map<String, Long> counts) {
        Map<String, Long> reversed = record.plan().reversedRows();
        for (String entry : counts.keySet()) {
            if (counts.get(entry) > reversed.getOrDefault(entry, 0L)) {
                return Messages.FOREIGN_ROWS.reason(entry, counts.get(entry) + " rows");
            }
        }
        return null;
    }
}

package leasehold.internal.job.period;

import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import leasehold.internal.job.chunks.OutputMonitor;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Cause;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.text.Say;

/** The facts that an attempt has found for {@link PeriodDecision}, and the words for them. Not thread-safe. */
public final class PeriodFacts {
    final Set<Fact> facts = EnumSet.noneOf(Fact.class);
    private final Map<Fact, String> details = new EnumMap<>(Fact.class);
    private final int version;
    private int storedVersion;
    /** The rows that are reversed already, and so are no output. */
    private final Supplier<Map<String, Long>> reversed;

    public PeriodFacts(PeriodRecord record, JobSpec declared) {
        version = declared.version();
        storedVersion = record.plan().version();
        reversed = () -> record.plan().reversed();
        facts.addAll(record.facts(version));
        if (facts.contains(Fact.OUTDATED)) {
            details.put(Fact.MIXED, record.isWithdrawn() ? "an operator has started it over"
                    : Say.CHANGED_WHILE_RUNNING.of());
        }
        if (declared.output().isDeclared() && declared.after() == null) {
            facts.add(Fact.BUILT_IN);
        }
    }

    /** Adds the fact unless the detail is null. */
    public void note(Fact fact, String detail) {
        if (detail != null) {
            facts.add(fact);
            details.put(fact, detail);
        }
    }

    /** Compares the output's present counts with the sum of the parts' notes, and with the counts to expect. */
    public void noteCounts(PartNote noted, Map<String, Long> expected, Map<String, Long> counts) {
        counts.keySet().stream().filter(entry -> counts.get(entry) > reversed.get().getOrDefault(entry, 0L)).findFirst()
                .ifPresent(entry -> note(Fact.ROWS, Say.FOREIGN_ROWS.of(entry, counts.get(entry) + " rows")));
        note(Fact.GONE, OutputMonitor.findLoss(expected, counts));
        facts.remove(Fact.UNSEEN);
        if (!counts.isEmpty() && noted.wrote() && !noted.hasRows()
                && counts.values().stream().allMatch(one -> one == 0)) {
            note(Fact.UNSEEN, Say.OUTPUT_UNSEEN.of(String.join(", ", counts.keySet())));
        }
    }

    /** Names the first entry that passes the test. Null if none does. */
    public static String describeRows(Map<String, Long> counts, Predicate<String> test) {
        return counts.keySet().stream().filter(test).findFirst()
                .map(entry -> "its output " + entry + " has " + counts.get(entry) + " rows of this period")
                .orElse(null);
    }

    /** There is work that no committed chunk has compared with the basis. */
    public void noteMoreWork() {
        if (facts.remove(Fact.ALL)) {
            facts.add(Fact.SOME);
        }
    }

    public void noteFunction() {
        facts.remove(Fact.BUILT_IN);
        facts.add(Fact.FUNCTION);
    }

    public boolean canDiscard() {
        return facts.contains(Fact.FUNCTION) || facts.contains(Fact.BUILT_IN);
    }

    /** The record has been reset. */
    public void forgetRecord() {
        facts.retainAll(Set.of(Fact.FUNCTION, Fact.BUILT_IN));
        storedVersion = version;
    }

    public String explain(Cause cause) {
        return switch (cause) {
            case NONE -> "";
            case UNREADY -> details.get(Fact.UNREADY);
            case SUPERSEDED -> "version " + storedVersion + " has begun it, and this host has version " + version;
            case EMPTY -> details.get(Fact.EMPTY);
            case FOREIGN -> details.get(Fact.ROWS);
            case MIXED -> details.getOrDefault(Fact.MIXED,
                    Say.MARKED_TO_DISCARD.of());
            case UNTRUSTED -> "it has writes without a position, as those of a Batch step are";
            case GONE -> details.get(Fact.GONE);
            case VERSION -> Say.VERSION_CHANGED.of(storedVersion, version);
            case STEPS -> details.get(Fact.STEPS);
            case BASIS -> details.get(facts.contains(Fact.UNREADY) ? Fact.UNREADY : Fact.CHANGED);
            case UNSEEN -> details.get(Fact.UNSEEN);
            case KEPT -> details.get(Fact.KEPT);
            case CHECK -> details.get(Fact.REFUTED);
        };
    }
}

package leasehold.internal.job.rules;

import java.util.Set;

/**
 * How an attempt at a period ends after an exception, as tests/clients/rules/failures.txt decides.
 *
 * @param code the code for the command {@code fail}, or null
 */
public record FailureDecision(Mark mark, Ending ending, String code) {
    public static final String OUTSIDE_CHUNKS = "outside_chunks";

    /** The record stays as it is, is marked to start over, or is marked so only because the basis has changed. */
    public enum Mark { KEEP, MIXED, OUTDATED }

    public enum Ending { RELEASE, FAIL, FAIL_FOR_GOOD }

    /** What a failed attempt can know. The names are the words of the rule table. */
    public enum Fact {
        // The client has halted the attempt. Each of these six is the kind of halt with the same name.
        REPEAT, STOP, LOSS, BLOCK, KEEP, REFUTE,
        /** A release has found rows that differ from their seal, or cannot be sent. */
        UNSENDABLE,
        /** The code has committed its output outside any chunk. */
        OUTSIDE,
        /** The halt or a failed chunk has left output that must never be continued. */
        SPOILED,
        /** A commit has found the basis changed. */
        CHANGED,
        /** Chunks have committed without comparing the basis, so some may have followed the change. */
        DEFERRED,
        /** The change is one that a chunk cannot see in full, as with guarded rows on MySQL. */
        UNCOMPARED,
        /** Some chunks have committed. */
        SOME,
        /** All parts have ended, and the last chunk of each has compared the basis. */
        ALL,
        /** The job can discard its output. */
        DISCARDS
    }

    public static FailureDecision of(Set<Fact> facts) {
        if (facts.contains(Fact.OUTSIDE)) {
            return new FailureDecision(Mark.MIXED, Ending.FAIL_FOR_GOOD, OUTSIDE_CHUNKS);
        }
        Mark mark = chooseMark(facts);
        if (facts.contains(Fact.REPEAT) || facts.contains(Fact.STOP)) {
            return new FailureDecision(mark, Ending.RELEASE, null);
        }
        if (facts.contains(Fact.REFUTE)) {
            return new FailureDecision(mark, Ending.FAIL_FOR_GOOD, "check_failed");
        }
        if (facts.contains(Fact.KEEP)) {
            return new FailureDecision(mark, Ending.FAIL, "must_keep");
        }
        if (facts.contains(Fact.UNSENDABLE)) {
            return new FailureDecision(mark, Ending.FAIL, "unsendable");
        }
        return new FailureDecision(mark, Ending.FAIL, needsOperator(facts) ? "basis_changed" : null);
    }

    private static Mark chooseMark(Set<Fact> facts) {
        if (facts.contains(Fact.SPOILED)) {
            return Mark.MIXED;
        }
        boolean mayFollowChange = facts.contains(Fact.ALL) || facts.contains(Fact.DEFERRED);
        return isOutdated(facts) && mayFollowChange ? Mark.OUTDATED : Mark.KEEP;
    }

    private static boolean needsOperator(Set<Fact> facts) {
        if (facts.contains(Fact.BLOCK)) {
            return true;
        }
        boolean hasOutdatedOutput = isOutdated(facts) && (facts.contains(Fact.ALL) || facts.contains(Fact.SOME));
        boolean mustDiscard = facts.contains(Fact.LOSS) || hasOutdatedOutput;
        return mustDiscard && !facts.contains(Fact.DISCARDS);
    }

    /** A change does no harm once the last chunks of all parts have compared the whole basis. */
    private static boolean isOutdated(Set<Fact> facts) {
        boolean isFullyCompared = facts.contains(Fact.ALL) && !facts.contains(Fact.UNCOMPARED);
        return facts.contains(Fact.CHANGED) && !isFullyCompared;
    }
}

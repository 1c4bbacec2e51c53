package leasehold.internal.job.rules;

import java.util.Set;

/**
 * How an attempt at a period ends after an exception, as tests/clients/rules/failures.txt decides.
 *
 * @param mark whether the record must say that its output is not to be continued, and if only a change is the cause
 * @param code that of the command fail, or null
 */
public record FailureDecision(Mark mark, Ending ending, String code) {
    public static final String OUTSIDE = "outside_chunks";

    public enum Mark { KEEP, MIXED, OUTDATED }

    public enum Ending { RELEASE, FAIL, FAIL_FOR_GOOD }

    /** The rule table defines each. */
    public enum Fact {
        REPEAT, STOP, LOSS, BLOCK, KEEP, REFUTE, UNSENDABLE, OUTSIDE, SPOILED,
        CHANGED, DEFERRED, UNCOMPARED, SOME, ALL, DISCARDS
    }

    public static FailureDecision of(Set<Fact> facts) {
        if (facts.contains(Fact.OUTSIDE)) {
            return new FailureDecision(Mark.MIXED, Ending.FAIL_FOR_GOOD, OUTSIDE);
        }
        boolean isAll = facts.contains(Fact.ALL);
        boolean isOutdated = facts.contains(Fact.CHANGED) && (!isAll || facts.contains(Fact.UNCOMPARED));
        boolean isMixed = isOutdated && (isAll || facts.contains(Fact.DEFERRED));
        Mark mark = facts.contains(Fact.SPOILED) ? Mark.MIXED : isMixed ? Mark.OUTDATED : Mark.KEEP;
        if (facts.contains(Fact.REPEAT) || facts.contains(Fact.STOP)) {
            return new FailureDecision(mark, Ending.RELEASE, null);
        }
        if (facts.contains(Fact.REFUTE)) {
            return new FailureDecision(mark, Ending.FAIL_FOR_GOOD, "check_failed");
        }
        if (facts.contains(Fact.KEEP) || facts.contains(Fact.UNSENDABLE)) {
            return new FailureDecision(mark, Ending.FAIL, facts.contains(Fact.KEEP) ? "must_keep" : "unsendable");
        }
        boolean mustDiscard = facts.contains(Fact.LOSS) || isOutdated && (isAll || facts.contains(Fact.SOME));
        boolean isBlocked = facts.contains(Fact.BLOCK) || mustDiscard && !facts.contains(Fact.DISCARDS);
        return new FailureDecision(mark, Ending.FAIL, isBlocked ? "basis_changed" : null);
    }
}

package leasehold.internal.job;

import java.util.Set;

/**
 * How an attempt at a period ends after an exception, as tests/clients/rules/failures.txt decides.
 *
 * @param spoils whether the record must say that its output is never to be continued
 * @param code that of the command fail, or null
 */
public record Failure(boolean spoils, Ending ending, String code) {
    static final String OUTSIDE = "outside_chunks";

    public enum Ending { RELEASE, FAIL, FAIL_FOR_GOOD }

    /** The rule table defines each. */
    public enum Fact {
        REPEAT, STOP, LOSS, BLOCK, REFUTE, OUTSIDE, SPOILED,
        CHANGED, DEFERRED, UNCOMPARED, SOME, ALL, DISCARDS
    }

    public static Failure of(Set<Fact> facts) {
        if (facts.contains(Fact.OUTSIDE)) {
            return new Failure(true, Ending.FAIL_FOR_GOOD, OUTSIDE);
        }
        boolean isAll = facts.contains(Fact.ALL);
        boolean isOutdated = facts.contains(Fact.CHANGED) && (!isAll || facts.contains(Fact.UNCOMPARED));
        boolean spoils = facts.contains(Fact.SPOILED) || isOutdated && (isAll || facts.contains(Fact.DEFERRED));
        if (facts.contains(Fact.REPEAT) || facts.contains(Fact.STOP)) {
            return new Failure(spoils, Ending.RELEASE, null);
        }
        if (facts.contains(Fact.REFUTE)) {
            return new Failure(spoils, Ending.FAIL_FOR_GOOD, "check_failed");
        }
        boolean mustDiscard = facts.contains(Fact.LOSS) || isOutdated && (isAll || facts.contains(Fact.SOME));
        boolean isBlocked = facts.contains(Fact.BLOCK) || mustDiscard && !facts.contains(Fact.DISCARDS);
        return new Failure(spoils, Ending.FAIL, isBlocked ? "basis_changed" : null);
    }
}

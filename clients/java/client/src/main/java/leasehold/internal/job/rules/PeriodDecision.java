package leasehold.internal.job.rules;

import java.util.Collections;
import java.util.Set;

/** What an attempt at a period does, and why, as tests/clients/rules/periods.txt decides. */
public record PeriodDecision(Action action, Cause cause) {
    public enum Action { BEGIN, CONTINUE, START_OVER, FINISH, WAIT, BLOCK, ACCEPT }

    public enum Cause {
        NONE, UNREADY, SUPERSEDED, EMPTY, FOREIGN, MIXED, UNTRUSTED, GONE, VERSION, STEPS, BASIS, UNSEEN, KEPT, CHECK
    }

    /** The rule table defines each. */
    public enum Fact {
        MIXED, COMPLETE, FINISHED, SOME, ALL, UNTRUSTED,
        NEWER, OLDER, STEPS, CHANGED, REOPENED, UNREADY, FUNCTION, BUILT_IN,
        ROWS, KEPT, GONE, UNSEEN, EMPTY, REFUTED, ACCEPTED, OUTDATED
    }

    private static final Set<Fact> BEGUN = Set.of(Fact.MIXED, Fact.COMPLETE, Fact.SOME, Fact.ALL, Fact.UNTRUSTED);

    /** Before any work, and again when the code names a step or returns. */
    public static PeriodDecision atBeginning(Set<Fact> facts) {
        Cause objection = findObjection(facts);
        if (facts.contains(Fact.FINISHED) || facts.contains(Fact.COMPLETE) && objection == Cause.NONE) {
            return new PeriodDecision(Action.FINISH, Cause.NONE);
        }
        if (facts.contains(Fact.UNREADY)) {
            return new PeriodDecision(Action.WAIT, Cause.UNREADY);
        }
        if (Collections.disjoint(facts, BEGUN)) {
            return facts.contains(Fact.ROWS) ? new PeriodDecision(Action.BLOCK, Cause.FOREIGN)
                    : new PeriodDecision(Action.BEGIN, Cause.NONE);
        }
        if (facts.contains(Fact.OLDER)) {
            return new PeriodDecision(Action.WAIT, Cause.SUPERSEDED);
        }
        if (objection != Cause.NONE && facts.contains(Fact.ACCEPTED) && isOnlyChange(facts)) {
            return new PeriodDecision(Action.ACCEPT, objection);
        }
        return objection == Cause.NONE ? new PeriodDecision(Action.CONTINUE, Cause.NONE) : redo(facts, objection);
    }

    /** In the transaction that would make the period complete. */
    public static PeriodDecision atEnd(Set<Fact> facts) {
        if (facts.contains(Fact.UNREADY)) {
            return redo(facts, Cause.BASIS);
        }
        if (facts.contains(Fact.GONE)) {
            return redo(facts, Cause.GONE);
        }
        if (facts.contains(Fact.EMPTY)) {
            return wouldDiscardNothing(facts) ? new PeriodDecision(Action.BLOCK, Cause.UNSEEN)
                    : new PeriodDecision(Action.WAIT, Cause.EMPTY);
        }
        if (facts.contains(Fact.REFUTED)) {
            return facts.contains(Fact.CHANGED) ? redo(facts, Cause.BASIS) : new PeriodDecision(Action.BLOCK, Cause.CHECK);
        }
        return new PeriodDecision(Action.FINISH, Cause.NONE);
    }

    public boolean is(Action some) {
        return action == some;
    }

    /** Why the committed output cannot be kept. */
    private static Cause findObjection(Set<Fact> facts) {
        boolean isComplete = facts.contains(Fact.COMPLETE);
        boolean isReopened = facts.contains(Fact.REOPENED);
        if (facts.contains(Fact.MIXED)) {
            return Cause.MIXED;
        }
        if (facts.contains(Fact.UNTRUSTED) && !isComplete) {
            return Cause.UNTRUSTED;
        }
        if (facts.contains(Fact.GONE)) {
            return Cause.GONE;
        }
        if (isComplete && !isReopened) {
            return Cause.NONE;
        }
        if (facts.contains(Fact.NEWER)) {
            return Cause.VERSION;
        }
        if (facts.contains(Fact.STEPS)) {
            return Cause.STEPS;
        }
        return facts.contains(Fact.CHANGED) && (isReopened || !facts.contains(Fact.ALL)) ? Cause.BASIS : Cause.NONE;
    }

    /** Whether the output is whole, and its positions say how far it has come. */
    private static boolean isOnlyChange(Set<Fact> facts) {
        return Collections.disjoint(facts, Set.of(Fact.UNTRUSTED, Fact.GONE, Fact.STEPS))
                && (!facts.contains(Fact.MIXED) || facts.contains(Fact.OUTDATED));
    }

    private static PeriodDecision redo(Set<Fact> facts, Cause cause) {
        if (facts.contains(Fact.KEPT)) {
            return new PeriodDecision(Action.BLOCK, Cause.KEPT);
        }
        if (wouldDiscardNothing(facts)) {
            return new PeriodDecision(Action.BLOCK, Cause.UNSEEN);
        }
        boolean canDiscard = facts.contains(Fact.FUNCTION) || facts.contains(Fact.BUILT_IN);
        return new PeriodDecision(canDiscard ? Action.START_OVER : Action.BLOCK, cause);
    }

    /** The chunks write somewhere else than the job declares, so a redo would pay again. */
    private static boolean wouldDiscardNothing(Set<Fact> facts) {
        return facts.contains(Fact.UNSEEN) && facts.contains(Fact.BUILT_IN);
    }
}

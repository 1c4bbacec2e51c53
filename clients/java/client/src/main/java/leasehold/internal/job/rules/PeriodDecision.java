package leasehold.internal.job.rules;

import java.util.Collections;
import java.util.Set;

/** What an attempt at a period does, and why, as tests/clients/rules/periods.txt decides. */
public record PeriodDecision(Action action, Cause cause) {
    public enum Action { BEGIN, CONTINUE, START_OVER, FINISH, WAIT, BLOCK, ACCEPT }

    public enum Cause {
        NONE, UNREADY, SUPERSEDED, EMPTY, FOREIGN, MIXED, UNTRUSTED, GONE, VERSION, STEPS, BASIS, CODE, UNSEEN, KEPT,
        CHECK
    }

    /** What an attempt can know. The names are the words of the rule table. */
    public enum Fact {
        /** The record says that the output must be discarded. */
        MIXED,
        /** All work has committed and passed its checks. */
        COMPLETE,
        /** The coordinator has finished the run. */
        FINISHED,
        /** Some chunks have committed. */
        SOME,
        /** All parts have ended, and the last chunk of each has compared the basis. */
        ALL,
        /** A part has committed writes that no position shows. */
        UNTRUSTED,
        /** This code has a higher version than the record. */
        NEWER,
        /** This code has a lower version than the record. */
        OLDER,
        /** Other code of the same version has written output, and the job follows no other. */
        RECODED,
        /** The steps, their order or their numbers of parts differ from the record's. */
        STEPS,
        /** Guarded rows, a watched query or the earlier job's period have changed. */
        CHANGED,
        /** An operator has retried the period after a cancel or a failed check. */
        REOPENED,
        /** The readiness function says no, or the earlier job has not finished this period. */
        UNREADY,
        /** The job has a discard function. */
        FUNCTION,
        /** The job has no discard function, but may delete its declared output. */
        BUILT_IN,
        /** The declared output has rows of the period. */
        ROWS,
        /** Some rows of the output must never be discarded. */
        KEPT,
        /** A table of the output has fewer rows than were counted. */
        GONE,
        /** Chunks have changed rows, but no row of the declared output was ever counted. */
        UNSEEN,
        /** The output's first table has no row of the period, and the job does not allow that. */
        EMPTY,
        /** One of the job's checks has failed. */
        REFUTED,
        /** An operator has accepted a change for this attempt. */
        ACCEPTED,
        /** The period is MIXED only because of a change, or because an operator has started it over. */
        OUTDATED
    }

    private static final Set<Fact> BEGUN = Set.of(Fact.MIXED, Fact.COMPLETE, Fact.SOME, Fact.ALL, Fact.UNTRUSTED);

    /** Decides before any work, and again whenever the code names a step. */
    public static PeriodDecision atBeginning(Set<Fact> facts) {
        Cause objection = findObjection(facts);
        boolean isCompleteAndSound = facts.contains(Fact.COMPLETE) && objection == Cause.NONE;
        if (facts.contains(Fact.FINISHED) || isCompleteAndSound) {
            return new PeriodDecision(Action.FINISH, Cause.NONE);
        }
        if (facts.contains(Fact.UNREADY)) {
            return new PeriodDecision(Action.WAIT, Cause.UNREADY);
        }
        boolean isNew = Collections.disjoint(facts, BEGUN);
        if (isNew && facts.contains(Fact.ROWS)) {
            return new PeriodDecision(Action.BLOCK, Cause.FOREIGN);
        }
        if (isNew) {
            return new PeriodDecision(Action.BEGIN, Cause.NONE);
        }
        if (facts.contains(Fact.OLDER)) {
            return new PeriodDecision(Action.WAIT, Cause.SUPERSEDED);
        }
        if (objection == Cause.NONE) {
            return new PeriodDecision(Action.CONTINUE, Cause.NONE);
        }
        if (facts.contains(Fact.ACCEPTED) && isOnlyChange(facts)) {
            return new PeriodDecision(Action.ACCEPT, objection);
        }
        return startOverOrBlock(facts, objection);
    }

    /** Decides in the transaction that would make the period complete. */
    public static PeriodDecision atEnd(Set<Fact> facts) {
        if (facts.contains(Fact.UNREADY)) {
            return startOverOrBlock(facts, Cause.BASIS);
        }
        if (facts.contains(Fact.GONE)) {
            return startOverOrBlock(facts, Cause.GONE);
        }
        if (facts.contains(Fact.EMPTY) && wouldDiscardNothing(facts)) {
            return new PeriodDecision(Action.BLOCK, Cause.UNSEEN);
        }
        if (facts.contains(Fact.EMPTY)) {
            return new PeriodDecision(Action.WAIT, Cause.EMPTY);
        }
        if (facts.contains(Fact.REFUTED) && facts.contains(Fact.CHANGED)) {
            return startOverOrBlock(facts, Cause.BASIS);
        }
        if (facts.contains(Fact.REFUTED)) {
            return new PeriodDecision(Action.BLOCK, Cause.CHECK);
        }
        return new PeriodDecision(Action.FINISH, Cause.NONE);
    }

    public boolean is(Action expected) {
        return action == expected;
    }

    /** Returns why the committed output cannot be kept, or NONE. */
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
        // A change after the last chunks does no harm, unless an operator has reopened the period to pick it up.
        if (facts.contains(Fact.ALL) && !isReopened) {
            return Cause.NONE;
        }
        if (facts.contains(Fact.CHANGED)) {
            return Cause.BASIS;
        }
        // Most deployments keep the formula. So a period that cannot start over goes on, and finishes with a doubt.
        boolean canStartOver = startOverOrBlock(facts, Cause.CODE).is(Action.START_OVER);
        return facts.contains(Fact.RECODED) && canStartOver ? Cause.CODE : Cause.NONE;
    }

    /** Tells whether the output is whole, and its positions say how far it has come. */
    private static boolean isOnlyChange(Set<Fact> facts) {
        return Collections.disjoint(facts, Set.of(Fact.UNTRUSTED, Fact.GONE, Fact.STEPS))
                && (!facts.contains(Fact.MIXED) || facts.contains(Fact.OUTDATED));
    }

    private static PeriodDecision startOverOrBlock(Set<Fact> facts, Cause cause) {
        if (facts.contains(Fact.KEPT)) {
            return new PeriodDecision(Action.BLOCK, Cause.KEPT);
        }
        if (wouldDiscardNothing(facts)) {
            return new PeriodDecision(Action.BLOCK, Cause.UNSEEN);
        }
        boolean canDiscard = facts.contains(Fact.FUNCTION) || facts.contains(Fact.BUILT_IN);
        return new PeriodDecision(canDiscard ? Action.START_OVER : Action.BLOCK, cause);
    }

    /** Tells whether the chunks write somewhere else than the job declares, so that a redo would pay again. */
    private static boolean wouldDiscardNothing(Set<Fact> facts) {
        return facts.contains(Fact.UNSEEN) && facts.contains(Fact.BUILT_IN);
    }
}

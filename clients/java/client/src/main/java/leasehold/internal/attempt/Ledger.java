package leasehold.internal.attempt;

import java.util.EnumSet;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.Transaction.Outcome;
import leasehold.internal.link.Pass;
import leasehold.internal.text.Messages;

/** What became of an attempt's transactions, which decides whether it may finish. Thread-safe. */
public final class Ledger {
    public enum Fact {
        /** The work writes only in transactions that are noted here. */
        ALL_SEEN,
        /** Something may have committed. */
        OUTPUT,
        /** A transaction that is noted here committed. */
        COMMIT,
        /** One transaction enclosed the whole work, and committed. */
        COMPLETE,
        /** A transaction rolled back on an exception, and the work has not said that it handled that. */
        THROWN,
        /** The client or a fenced table refused a write. */
        REFUSAL
    }

    /** One open transaction, or a job that has transactions of its own. */
    public static final class Entry {
        public final Set<Pass> passes = ConcurrentHashMap.newKeySet();
        /** The passes that a rollback to a savepoint has taken back. */
        public final Set<Pass> undone = new HashSet<>();
        public boolean hasDuplicate;
        /** The thread that is about to commit it, once it has passed the checks. */
        public volatile Thread committer;
        private final String name;
        private final boolean isJob;

        private Entry(String name, boolean isJob) {
            this.name = name;
            this.isJob = isJob;
        }

        public boolean hasEffects() {
            return passes.stream().anyMatch(pass -> pass.effect() != null);
        }
    }

    /** The gated transactions that the application ends itself. */
    public interface Unseen {
        enum State { ABORTED, OPEN, COMMITTED }

        /** Leaves out the passes whose state is unknown. */
        Map<Pass, State> states();

        /** Keeps a failed attempt's effect keys from being committed later. */
        void rollBack();
    }

    public volatile Unseen unseen;
    private final Set<Fact> facts = EnumSet.noneOf(Fact.class);
    private final Set<Entry> open = new HashSet<>();
    private final Set<Pass> owed = new LinkedHashSet<>();
    private final Set<String> discarded = new LinkedHashSet<>();
    private final Set<String> failed = new LinkedHashSet<>();
    /** Resources, and null for all of them. */
    private final Set<String> givenUp = new HashSet<>();
    private Runnable ending;

    public synchronized void note(Fact fact) {
        facts.add(fact);
    }

    public synchronized boolean has(Fact fact) {
        return facts.contains(fact);
    }

    /** A write that follows the commit of the whole work is not part of it. */
    public synchronized void noteRefusal() {
        if (!has(Fact.COMPLETE)) {
            note(Fact.REFUSAL);
        }
    }

    public synchronized Entry begin(String name, boolean isJob) {
        var entry = new Entry(name, isJob);
        open.add(entry);
        return entry;
    }

    /** Returns the ending that waited for this transaction, or null. Idempotent. */
    public synchronized Runnable end(Entry entry, Outcome outcome) {
        if (!open.remove(entry)) {
            return null;
        }
        boolean isRedundant = entry.hasDuplicate && !entry.hasEffects(); // it found its work already done
        if (outcome == Outcome.COMMITTED || outcome == Outcome.COMPLETED) {
            facts.addAll(List.of(Fact.OUTPUT, Fact.COMMIT));
            if (outcome == Outcome.COMPLETED) {
                note(Fact.COMPLETE);
            }
            failed.remove(entry.name);
            owed.removeAll(entry.passes);
            owed.addAll(entry.undone);
        } else if (!isRedundant && (outcome != Outcome.HANDLED || ending != null && open.isEmpty())) {
            owed.addAll(entry.passes);
            if (outcome == Outcome.THROWN && ending == null) {
                note(Fact.THROWN);
            } else if (outcome == Outcome.FAILED) {
                failed.add(entry.name);
            } else if (!entry.hasEffects()) { // otherwise a retry can commit the same effects
                discarded.add(entry.name);
            }
        }
        Runnable due = open.isEmpty() ? ending : null;
        ending = open.isEmpty() ? null : ending;
        return due;
    }

    /** Whether this thread's next commit is that of a managed transaction, which has been checked. */
    public synchronized boolean isCommitting() {
        return open.stream().anyMatch(entry -> entry.committer == Thread.currentThread());
    }

    /** An explicit finish says that the work has handled the exceptions so far. */
    public synchronized void acceptExceptions() {
        facts.remove(Fact.THROWN);
    }

    /** From now on no effect on the resource, or on any for null, may commit, and none is required. */
    public synchronized void giveUp(String resource) {
        givenUp.add(resource);
    }

    /** Gives up all effects, also those in the application's own open transactions. */
    public void abandon() {
        giveUp(null);
        unseen.rollBack();
    }

    /** Whether an open transaction has made the pass. */
    public synchronized boolean isPending(Pass pass) {
        return open.stream().anyMatch(entry -> entry.passes.contains(pass));
    }

    public synchronized boolean isGivenUp(Pass pass) {
        return pass.effect() != null && (givenUp.contains(null) || givenUp.contains(pass.resource()));
    }

    /** Why the work cannot count as committed, or null. A pin or watched query cannot vouch for a later commit. */
    public String objection(boolean isChecked) {
        Map<Pass, Unseen.State> states = unseen.states();
        if (isChecked && states.containsValue(Unseen.State.OPEN)) {
            return "its gated transaction is still open, and its rows cannot be checked after the finish";
        }
        synchronized (this) {
            states.forEach((pass, state) -> {
                if (state == Unseen.State.ABORTED) {
                    owed.add(pass);
                } else {
                    owed.remove(pass);
                }
            });
            return objection();
        }
    }

    /** Leaves the action to the end of the last open transaction. False if none is open. */
    synchronized boolean defer(Runnable action) {
        ending = open.isEmpty() ? null : action;
        return ending != null;
    }

    /** Whether the checks before a commit come after all of the work. */
    synchronized boolean endsWithCommit() {
        return has(Fact.COMPLETE) || !open.isEmpty() && open.stream().noneMatch(entry -> entry.isJob);
    }

    synchronized boolean hasLeftNothing() {
        return has(Fact.ALL_SEEN) && !has(Fact.OUTPUT) && open.isEmpty();
    }

    private String objection() {
        if (!open.isEmpty()) {
            return "its transaction is still open (" + open.iterator().next().name + ")";
        }
        for (Pass pass : owed) {
            if (!givenUp.contains(pass.resource())) {
                return pass + " did not commit";
            }
        }
        if (has(Fact.REFUSAL)) {
            return Messages.WRITE_REFUSED.of();
        }
        if (has(Fact.COMPLETE) || !givenUp.isEmpty()) {
            return null;
        }
        if (!failed.isEmpty()) {
            return failed.iterator().next() + " did not complete";
        }
        if (!discarded.isEmpty()) {
            return "its transaction rolled back (" + discarded.iterator().next() + ")";
        }
        return has(Fact.THROWN) && !has(Fact.COMMIT) ? "none of its transactions committed" : null;
    }
}

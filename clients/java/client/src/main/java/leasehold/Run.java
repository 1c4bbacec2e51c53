package leasehold;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import leasehold.annotation.Nullable;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * A run in progress. Call {@link #finish} last in its try block: closing a run that has not ended fails it. If one of
 * its managed transactions is open, the ending is sent when that transaction ends.
 */
public final class Run extends Lease implements AutoCloseable {
    private final RunAttempt run;
    /** The effects that this attempt has recorded; null unless it is afresh. */
    private final Set<String> ownEffects;
    private volatile boolean warnsOfOnce;

    Run(Leasehold client, RunAttempt run, boolean isAfresh) {
        super(client, run);
        this.run = run;
        ownEffects = isAfresh ? new ConcurrentSkipListSet<>() : null;
        warnsOfOnce = grant.path("unfinished_predecessor").asBoolean();
    }

    /** The covered resource types that no guard protects. */
    public Set<String> unguarded() {
        return Collections.unmodifiableSet(run.unguarded);
    }

    /**
     * Whether covered rows were edited since the generation's first attempt: "unchanged" or "changed". Null if there
     * is nothing to compare. After "changed", the finish will report that too.
     */
    public @Nullable String basis() {
        return run.basis;
    }

    /** The last recorded step, which may be a predecessor's, or null. */
    public @Nullable String step() {
        return run.step;
    }

    /** The other process is assumed to commit, so the coordinator is told first. */
    @Override
    public Permit permit() {
        run.announceUnseen();
        return super.permit();
    }

    /** In an attempt that is afresh, it throws rather than skip an effect whose output may have been discarded. */
    @Override
    public boolean once(Connection connection, String effect) throws SQLException {
        run.usesOnce = true;
        if (warnsOfOnce) {
            warnsOfOnce = false;
            Link.LOG.warn(Messages.ONCE_STARTS_ANEW.of(this, "a job, or resume"));
        }
        boolean isNew = super.once(connection, effect);
        if (ownEffects != null && ownEffects.add(effect) && !isNew) {
            ownEffects.remove(effect);
            throw new LeaseException(Messages.ONCE_WOULD_SKIP.of(this, '"' + effect + '"'), null);
        }
        return isNew;
    }

    /** Records the kind's next step. */
    public void advance(String next) {
        check();
        run.call("advance", Wire.object().put("step", next), "advanced");
    }

    public void finish() {
        finish(null);
    }

    /**
     * Reports success, even after an expiry. Throws BasisChangedException if guarded or watched rows changed since the
     * first attempt. If the work did not commit, fails the run and throws NotCommittedException.
     */
    public void finish(@Nullable Object result) {
        run.ledger.acceptExceptions();
        finishWith(toResult(result));
    }

    /** Reports failure. With {@code retry} the generation stays open for another attempt. */
    public void fail(@Nullable String reason, boolean retry) {
        run.giveUp("fail", Wire.failure(reason, retry), "failed");
    }

    /** Returns the lease without an outcome. */
    public void release() {
        run.giveUp("release", Wire.object(), "released");
    }

    /** For code that wraps work: unless the run has ended, fails it with the error, or finishes it if that is null. */
    public void complete(@Nullable Throwable error) {
        if (run.hasReached(Attempt.Phase.CLOSING)) {
            return;
        }
        if (error == null) {
            if (!run.ledger.has(Ledger.Fact.COMPLETE)) {
                run.checkOrAbort(); // the work may have stopped early because the lease was lost
            }
            finishWith(Wire.object());
            return;
        }
        try {
            if (run.ledger.has(Ledger.Fact.COMPLETE)) { // the error came after the commit
                finishWith(Wire.object());
            } else {
                run.abort(error.toString());
            }
        } catch (LeaseException second) {
            error.addSuppressed(second);
        }
    }

    @Override
    public void close() {
        if (!run.hasReached(Attempt.Phase.CLOSING)) {
            run.checkOrAbort();
            Link.LOG.warn("{} was closed without finish() and has failed", this);
            run.abort("closed without finish()");
        }
    }

    private void finishWith(ObjectNode data) {
        findTransaction(null);
        run.finish(data);
    }
}

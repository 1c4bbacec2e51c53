package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Supplier;

/**
 * A run in progress. Call {@link #finish} last in its try block: closing a run that has not ended fails it. If one of
 * its managed transactions is open, the ending is sent when that transaction ends.
 */
public final class Run extends Lease implements AutoCloseable {
    private static final long GIVE_BACK_MS = 2000;

    final Basis reads;
    /** When the work began. NEVER before that, and once the observer knows how it ended. */
    volatile long startedAt = Command.NEVER;
    private final Renewals<Run> renewals;
    private final Set<String> types;
    private final boolean isRecurring;
    private final Set<String> unguarded = new ConcurrentSkipListSet<>();
    /** The effects that this attempt has recorded; null unless it is afresh. */
    private final Set<String> ownEffects;
    private volatile String step;
    private volatile String basis;
    private volatile boolean hasEarlierCommits;
    private volatile boolean hasEnding;
    private volatile boolean isLostToDatabase;

    Run(RunBuilder options, Command start, Terms terms, Basis.Plan plan) {
        super(options.client, start.grant, start.firstSent, terms);
        renewals = options.renewals;
        types = options.types();
        isRecurring = options.isRecurring();
        ownEffects = options.isAfresh() ? new ConcurrentSkipListSet<>() : null;
        reads = new Basis(this, plan);
        ledger.seesAllWrites = options.isTransactional();
        note(grant);
        note(start.result);
    }

    /** The covered resource types that no guard protects. */
    public Set<String> unguarded() {
        return Collections.unmodifiableSet(unguarded);
    }

    /**
     * Whether covered rows were edited since the generation's first attempt: "unchanged" or "changed". Null if there
     * is nothing to compare. After "changed", the finish will report that too.
     */
    public String basis() {
        return basis;
    }

    /** The last recorded step, which may be a predecessor's, or null. */
    public String step() {
        return step;
    }

    /** The other process is assumed to commit, so the coordinator is told first. */
    @Override
    public Permit permit() {
        announceOutput();
        return super.permit();
    }

    @Override
    void announceOutput() {
        ledger.assumeOutput();
        reads.announce();
    }

    /** In an attempt that is afresh, it throws rather than skip an effect whose output may have been discarded. */
    @Override
    public boolean once(Connection connection, String effect) throws SQLException {
        boolean isNew = super.once(connection, effect);
        if (ownEffects != null && ownEffects.add(effect) && !isNew) {
            ownEffects.remove(effect);
            throw new LeaseException(this + " is afresh, but once would skip \"" + effect + "\", which an earlier "
                    + "attempt committed. Use gate for work that is redone", null);
        }
        return isNew;
    }

    /** Records the kind's next step. */
    public void advance(String next) {
        check();
        call("advance", Wire.object().put("step", next), "advanced");
    }

    public void finish() {
        finish(null);
    }

    /**
     * Reports success, even after an expiry. Throws BasisChangedException if guarded or watched rows changed since the
     * first attempt. If the work did not commit, fails the run and throws NotCommittedException.
     */
    public void finish(Object result) {
        ledger.acceptExceptions();
        finishWith(Wire.result(this, result));
    }

    /** Reports failure. With {@code retry} the generation stays open for another attempt. */
    public void fail(String reason, boolean retry) {
        giveUp();
        afterTransactions(() -> end("fail", Wire.failure(reason, retry), "failed"));
    }

    /** Returns the lease without an outcome. */
    public void release() {
        giveUp();
        afterTransactions(() -> end("release", Wire.object(), "released"));
    }

    /** For code that wraps work: unless the run has ended, fails it with the error, or finishes it if that is null. */
    public void complete(Throwable error) {
        if (hasEnding) {
            return;
        }
        if (error == null) {
            if (!ledger.isComplete()) {
                checkOrGiveUp(); // the work may have stopped early because the lease was lost
            }
            finishWith(Wire.object());
            return;
        }
        try {
            if (ledger.isComplete()) { // the error came after the commit
                finishWith(Wire.object());
            } else {
                abort(error.toString());
            }
        } catch (LeaseException second) {
            error.addSuppressed(second);
        }
    }

    @Override
    public void close() {
        if (!hasEnding) {
            checkOrGiveUp();
            Link.LOG.warn("{} was closed without finish() and has failed", this);
            abort("closed without finish()");
        }
    }

    private void finishWith(ObjectNode data) {
        ledger.find(null);
        boolean isFinalCommit = ledger.endsWithCommit();
        afterTransactions(() -> {
            String objection = ledger.objection();
            if (objection != null) {
                abort(objection);
                throw new NotCommittedException(this + " has not finished: " + objection, null);
            }
            progressed = Link.now();
            reads.conclude(data, !isFinalCommit);
            JsonNode answer = sendFinish(data);
            boolean isUnknown = reads.isHolders() ? !answer.path("basis").asText().equals("unchanged")
                    : !types.isEmpty() && answer.has("original") && !answer.has("basis");
            if (isUnknown || answer.path("basis").asText().equals("changed")) {
                throw new BasisChangedException(answer);
            }
        });
    }

    private JsonNode sendFinish(ObjectNode data) {
        try {
            return end("finish", data, "finished");
        } catch (UnansweredException silence) { // a late finish still keeps the work from being repeated
            renewals.link.tell(kind(), "finish", name(), data);
            throw silence;
        }
    }

    private void afterTransactions(Runnable ending) {
        hasEnding = true;
        Runnable whole = () -> {
            try {
                despiteInterrupt(ending);
            } finally {
                client.letGo(this);
            }
        };
        client.keepOpenFor(this);
        if (!ledger.defer(whole)) {
            whole.run();
        }
    }

    private void checkOrGiveUp() {
        if (!isHeld()) {
            try {
                abort("its pin was lost");
            } catch (LeaseException refusal) {
                Link.LOG.debug("{}", refusal.getMessage());
            }
        }
        check();
    }

    private void giveUp() {
        ledger.giveUp(null);
        ledger.rollBackUnmanaged();
    }

    /** Fails the run at once, so that none of its open transactions can commit. A lost run has already failed. */
    private void abort(String reason) {
        giveUp();
        if (isHeld() || isLostToDatabase) {
            hasEnding = true;
            isLostToDatabase = false;
            despiteInterrupt(() -> end("fail", Wire.failure(reason, !isRecurring), "failed"));
        } else {
            despiteInterrupt(reads::abandon);
        }
    }

    /** Interrupted work must still be able to end its run. */
    private static void despiteInterrupt(Runnable ending) {
        boolean wasInterrupted = Thread.interrupted();
        try {
            ending.run();
        } finally {
            if (wasInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    @Override
    void afterBegin(Supplier<Collection<Connection>> used) {
        reads.afterBegin(used);
    }

    @Override
    void beforeCommit(Transaction transaction, Collection<Connection> used, boolean mayBeLast) {
        reads.beforeCommit(transaction, used, mayBeLast);
    }

    @Override
    void beforeUnseenCommit(Connection connection) throws SQLException {
        reads.atGate(connection);
    }

    @Override
    void noteLoss() {
        super.noteLoss();
        observeEnd("lost");
    }

    private void observeEnd(String outcome) {
        if (startedAt != Command.NEVER) {
            client.observer.runEnded(kind(), outcome, Duration.ofMillis(Link.now() - startedAt));
            startedAt = Command.NEVER;
        }
    }

    boolean coversGuardedRows() {
        return !unguarded.containsAll(types);
    }

    /** Whether its work would follow commits that were made over other rows. */
    boolean wouldMix() {
        return hasEarlierCommits && "changed".equals(basis);
    }

    /** The application's database has ended the run, and the coordinator may not know yet. */
    void loseToDatabase(String cause) {
        Link.LOG.warn("{}: {}", this, cause);
        renewals.link.monitor.run(() -> {
            isLostToDatabase |= isHeld();
            renewals.lose(this);
        });
    }

    /** A renewal that tells the coordinator something. Throws LeaseLostException if it is refused. */
    void renew(ObjectNode data) {
        check();
        String compared = basis;
        try {
            call("renew", data.put("ttl_ms", terms.ttlMs()), "renewed");
            basis = data.has("digest") ? basis : compared; // a first attempt has nothing to be "unchanged" from
        } catch (LeaseLostException | FinalException refusal) {
            renewals.link.monitor.run(() -> renewals.refuse(this));
            throw new LeaseLostException(this + " is no longer held", refusal);
        }
    }

    /** Between two tries. */
    void pause() {
        try {
            Thread.sleep(Link.RETRY_MS);
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            throw new LeaseException("interrupted while waiting for the database of " + this, interrupt);
        }
    }

    /** Returns a grant under which no work has begun. */
    void giveBack() {
        despiteInterrupt(reads::abandon);
        renewals.link.monitor.run(() -> {
            renewals.remove(this);
            Command release = renewals.link.giveBack(grant);
            if (!Thread.currentThread().isInterrupted()) { // so that the caller can start again at once
                renewals.link.await(() -> release.result != null, GIVE_BACK_MS);
            }
        });
    }

    /** Fails a grant under which no work has begun. */
    void failUnused(String reason) {
        try {
            despiteInterrupt(() -> end("fail", Wire.failure(reason, true).put("rolled_back", true), "failed"));
        } catch (LeaseException error) {
            Link.LOG.warn("{}", error.getMessage());
        }
    }

    JsonNode call(String verb, ObjectNode data, String expected) {
        data.put("holder", holder()).setAll(Wire.credentials(grant));
        return note(renewals.link.call(kind(), verb, name(), data, expected));
    }

    private JsonNode note(JsonNode result) {
        result.path("unguarded").forEach(type -> unguarded.add(type.asText()));
        basis = result.has("basis") ? result.get("basis").asText() : basis;
        hasEarlierCommits |= result.path("earlier_commits").asBoolean();
        step = result.has("step") ? result.get("step").asText() : step;
        return result;
    }

    private JsonNode end(String verb, ObjectNode data, String expected) {
        if (!verb.equals("finish") && ledger.hasLeftNothing()) {
            data.put("rolled_back", true);
        }
        if (!verb.equals("finish")) {
            reads.abandon();
        }
        return renewals.link.monitor.get(() -> {
            renewals.beginEnding(this);
            String outcome = "lost";
            try {
                JsonNode answer = call(verb, data, expected);
                outcome = expected;
                return answer;
            } catch (RefusedException | UnansweredException error) {
                outcome = error instanceof RefusedException refusal ? refusal.outcome() : "unanswered";
                throw error;
            } finally {
                observeEnd(outcome);
                renewals.remove(this);
            }
        });
    }
}

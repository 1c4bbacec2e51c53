package leasehold.internal.attempt;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import leasehold.BasisChangedException;
import leasehold.FinalException;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.NotCommittedException;
import leasehold.RefusedException;
import leasehold.UnansweredException;
import leasehold.internal.link.Command;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/** An attempt of a run: what it tells the coordinator, and how it ends, as tests/clients/rules/endings.txt decides. */
public final class RunAttempt extends Attempt {
    private static final long GIVE_BACK_MS = 2000;
    private static final String MIXED = "02" + "0".repeat(64); // a digest that differs from every other

    /** The covered resource types that no guard protects. */
    public final Set<String> unguarded = new ConcurrentSkipListSet<>();
    public volatile String step;
    public volatile String basis;
    /** If so, the next generation of a recurring run must learn that this one has committed. */
    public volatile boolean usesOnce;
    private final Renewals renewals;
    private final Link link;
    private final Set<String> types;
    private final boolean isRecurring;
    private final Object announcing = new Object();
    private volatile boolean hasEarlierCommits;
    private boolean isAnnounced;
    /** When the work began. NEVER before that, and once the observer knows how it ended. */
    private volatile long startedAt = Command.NEVER;

    public RunAttempt(Renewals renewals, Command start, Terms terms, Set<String> types, boolean isRecurring) {
        super(start.grant, start.firstSent, terms);
        this.renewals = renewals;
        this.types = types;
        this.isRecurring = isRecurring;
        link = renewals.link;
        note(grant);
        note(start.result);
    }

    /**
     * Lets the coordinator compare the digest, which may be null, with earlier attempts. Work that is not transactional
     * may commit unseen at any moment, so it is announced now. The renewal follows the pin, so it is refused after a
     * cancel that found no pin to revoke.
     */
    public void report(String digest) {
        ObjectNode report = Wire.object();
        Wire.flag(report, "committing", !ledger.has(Ledger.Fact.ALL_SEEN) && hasBasis());
        if (digest != null) {
            report.put("digest", digest);
        }
        if (!report.isEmpty() || checks.exist()) {
            renew(report);
        }
    }

    /** Whether its work would follow commits that were made over other rows. */
    public boolean wouldMix() {
        return hasEarlierCommits && "changed".equals(basis);
    }

    public void beginWork() {
        startedAt = Link.now();
        enter(Phase.WORKING);
    }

    /**
     * Tells the coordinator, once, that this attempt leaves output, which a later one must not mix with other rows. If
     * the start has said so already, this still learns of a cancel before the first commit.
     */
    @Override
    public void announce() {
        synchronized (announcing) {
            if (!isAnnounced && (hasBasis() || isRecurring && usesOnce)) {
                renew(Wire.object().put("committing", true));
                isAnnounced = true;
            }
        }
    }

    @Override
    public void disown(String cause) {
        super.disown(cause);
        link.monitor.run(() -> renewals.lose(this, Hold.DISOWNED));
    }

    public void finish(ObjectNode data) {
        Set<Moment.Fact> facts = ledger.endsWithCommit() ? Set.of(Moment.Fact.ENCLOSED) : Set.of();
        afterTransactions(() -> {
            String objection = ledger.objection(checks.exist());
            if (objection != null) {
                abort(objection);
                throw new NotCommittedException(this + " has not finished: " + objection, null);
            }
            noteProgress();
            String verdict = conclude(facts);
            JsonNode answer = sendFinish(verdict == null ? data : data.put("basis", verdict));
            boolean isUnknown = checks.haveDigest() ? !answer.path("basis").asText().equals("unchanged")
                    : !types.isEmpty() && answer.has("original") && !answer.has("basis");
            if (isUnknown || answer.path("basis").asText().equals("changed")) {
                throw new BasisChangedException(answer);
            }
        });
    }

    /** For a job, whose last transaction has confirmed the basis. */
    public void finishChecked(ObjectNode result) {
        enter(Phase.CLOSING);
        despiteInterrupt(() -> {
            checks.abandon();
            ObjectNode data = Wire.object().set("result", result);
            sendFinish(checks.haveDigest() ? data.put("basis", "unchanged") : data);
        });
    }

    /** Consumers must learn of it before a job's output goes. */
    public void announceDiscard(String cause) {
        renew(Wire.object().put("started_over", Wire.reason(cause, Wire.REASON_CHARACTERS)));
    }

    public void reportProgress(String progress) {
        link.tell(kind(), "renew", name(), Wire.credentials(grant).put("ttl_ms", terms.ttlMs())
                .put("progress", progress));
    }

    /** Sends fail or release. */
    public void giveUp(String verb, ObjectNode data, String expected) {
        ledger.abandon();
        afterTransactions(() -> end(verb, data, expected));
    }

    /** Fails the run at once, so that none of its open transactions can commit. A lost run has already failed. */
    public void abort(String reason) {
        abort(reason, Wire.object());
    }

    /** The same, with further fields of the fail. */
    public void abort(String reason, ObjectNode more) {
        ledger.abandon();
        if (isHeld() || hold() == Hold.DISOWNED && !hasReached(Phase.REPORTING)) {
            enter(Phase.CLOSING);
            despiteInterrupt(() -> end("fail", Wire.failure(reason, !isRecurring).setAll(more), "failed"));
        } else {
            despiteInterrupt(checks::abandon);
        }
    }

    /** Like {@link #check}, and first tells the coordinator of a loss that it may not know. */
    public void checkOrAbort() {
        if (!isHeld()) {
            try {
                abort("its pin was lost");
            } catch (LeaseException refusal) {
                Link.LOG.debug("{}", refusal.getMessage());
            }
        }
        check();
    }

    /** Returns a grant under which no work has begun. */
    public void giveBack() {
        despiteInterrupt(checks::abandon);
        link.monitor.run(() -> {
            renewals.remove(this);
            Command release = link.giveBack(grant);
            if (!Thread.currentThread().isInterrupted()) { // so that the caller can start again at once
                link.await(() -> release.result != null, GIVE_BACK_MS);
            }
        });
    }

    /** Fails a grant under which no work has begun. */
    public void failUnused(String reason, String code) {
        ObjectNode data = Wire.failure(reason, true).put("code", code).put("rolled_back", true);
        try {
            despiteInterrupt(() -> end("fail", data, "failed"));
        } catch (LeaseException error) {
            Link.LOG.warn("{}", error.getMessage());
        }
    }

    public JsonNode call(String verb, ObjectNode data, String expected) {
        data.put("holder", link.holder).setAll(Wire.credentials(grant));
        return note(link.call(kind(), verb, name(), data, expected));
    }

    public void observeEnd(String outcome) {
        if (startedAt != Command.NEVER) {
            renewals.observer.runEnded(kind(), outcome, Duration.ofMillis(Link.now() - startedAt));
            startedAt = Command.NEVER;
        }
    }

    private boolean hasBasis() {
        return checks.haveDigest() || !unguarded.containsAll(types);
    }

    /** A renewal that tells the coordinator something. Throws LeaseLostException if it is refused. */
    private void renew(ObjectNode data) {
        check();
        String compared = basis;
        try {
            call("renew", data.put("ttl_ms", terms.ttlMs()), "renewed");
            basis = data.has("digest") ? basis : compared; // a first attempt has nothing to be "unchanged" from
        } catch (LeaseLostException | FinalException refusal) {
            link.monitor.run(() -> renewals.lose(this, Hold.REVOKED));
            throw new LeaseLostException(this + " is no longer held", refusal);
        }
    }

    /** Commits may have followed the change, so undoing it must not let a later attempt continue. */
    private void reportMixture() {
        try {
            call("renew", Wire.object().put("digest", MIXED).put("ttl_ms", terms.ttlMs()), "renewed");
        } catch (LeaseException refusal) {
            Link.LOG.debug("{}", refusal.getMessage());
        }
    }

    private String conclude(Set<Moment.Fact> facts) {
        try {
            return activity.reporting("checking its rows before the finish", () -> checks.conclude(facts));
        } catch (LeaseLostException lost) {
            checkOrAbort();
            throw lost;
        }
    }

    private JsonNode sendFinish(ObjectNode data) {
        try {
            return end("finish", data, "finished");
        } catch (UnansweredException silence) { // a late finish still keeps the work from being repeated
            link.tell(kind(), "finish", name(), data);
            throw silence;
        }
    }

    private void afterTransactions(Runnable ending) {
        enter(Phase.CLOSING);
        Runnable whole = () -> {
            try {
                despiteInterrupt(ending);
            } finally {
                renewals.letGo(this);
            }
        };
        renewals.keepOpenFor(this);
        if (!ledger.defer(whole)) {
            whole.run();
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

    private JsonNode note(JsonNode result) {
        result.path("unguarded").forEach(type -> unguarded.add(type.asText()));
        basis = result.has("basis") ? result.get("basis").asText() : basis;
        hasEarlierCommits |= result.path("earlier_commits").asBoolean();
        step = result.has("step") ? result.get("step").asText() : step;
        return result;
    }

    private JsonNode end(String verb, ObjectNode data, String expected) {
        if (!verb.equals("finish")) {
            if (ledger.hasLeftNothing()) {
                data.put("rolled_back", true);
            } else if (checks.haveChanged() && pace.hasDeferred) {
                reportMixture();
            }
            checks.abandon();
        }
        return link.monitor.get(() -> {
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
                enter(Phase.ENDED);
            }
        });
    }
}

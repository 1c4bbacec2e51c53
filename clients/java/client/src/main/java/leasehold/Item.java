package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import leasehold.annotation.Nullable;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.BundledAttempt;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.attempt.Rollback;
import leasehold.internal.jdbc.ReadOnly;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * An item of a pool. Returning from the handler finishes it, and an exception fails the attempt. The methods here
 * choose another ending, which is sent when the handler returns. After {@code once} has returned true, {@code fail}
 * and {@code release} also throw, to roll back its transaction if that is still open.
 */
public final class Item extends Lease {
    record Verdict(String verb, ObjectNode data) {}

    volatile Verdict verdict;
    /** What a Sender tells the coordinator with any ending, or null. */
    volatile JsonNode transferReport;
    /** From this time on, a plain handler is given no further item of this bundle. */
    volatile long stopAt = Long.MAX_VALUE;
    private volatile boolean isRecorded;

    Item(Leasehold client, JsonNode grant, long asked, Attempt.Terms terms) {
        super(client, new Attempt(grant, asked, terms));
    }

    /** One item of a bundle, as a plain handler sees it. */
    Item(Item bundle, String name, JsonNode payload) {
        super(bundle.client, new BundledAttempt(grantOf(bundle, name, payload), bundle.attempt));
    }

    private static JsonNode grantOf(Item bundle, String name, JsonNode payload) {
        ObjectNode own = Wire.object().setAll((ObjectNode) bundle.grant);
        own.remove(List.of("count", "attempt"));
        return own.put("lease", name).set("payload", payload);
    }

    @Override
    public boolean once(Connection connection, String effect) throws SQLException {
        boolean isNew = super.once(connection, effect);
        if (isNew) {
            isRecorded = true;
        }
        return isNew;
    }

    /**
     * Reports success, even if the lease has expired, unless the work did not commit. The result is null or maps to a
     * JSON object.
     */
    public void finish(@Nullable Object result) {
        attempt.ledger.acceptExceptions();
        verdict = new Verdict("finish", toResult(result));
    }

    /** Fails the attempt. Without {@code retry} the item is dead. */
    public void fail(@Nullable String reason, boolean retry) {
        giveUp("fail", Wire.failure(reason, retry));
    }

    /** Fails the attempt, with a delay that replaces the kind's backoff. */
    public void fail(@Nullable String reason, Duration delay) {
        long delayMs = Wire.checkRange("delay in milliseconds", delay.toMillis(), 0, TimeUnit.DAYS.toMillis(30));
        giveUp("fail", Wire.failure(reason, true).put("delay_ms", delayMs));
    }

    /** Returns the item to the pool without using an attempt. */
    public void release() {
        giveUp("release", Wire.object());
    }

    /** Ends the handler by throwing, and returns the item for that long without using an attempt. */
    public void later(Duration delay) {
        later(delay, null);
    }

    /** The same, with a reason that operators see as they see a failure's. It may be null. */
    public void later(Duration delay, @Nullable String reason) {
        long delayMs = Wire.checkRange("delay in milliseconds", delay.toMillis(), 1, TimeUnit.DAYS.toMillis(30));
        verdict = new Verdict("release", Wire.object().put("delay_ms", delayMs));
        if (reason != null) {
            verdict.data.put("reason", Wire.reason(reason, Wire.REASON_CHARACTERS));
        }
        attempt.ledger.giveUp(null);
        throw new Rollback(name(), "was put off");
    }

    private void giveUp(String verb, ObjectNode data) {
        verdict = new Verdict(verb, data);
        if (isRecorded) {
            attempt.ledger.giveUp(null);
            throw new Rollback(name());
        }
    }

    void handle(Handler<Item, ?> handler) {
        if (!isHeld()) {
            release();
            return;
        }
        call(handler);
        // After a loss the handler may have returned early, so only an explicit finish counts.
        if (verdict == null && hasDoneAll()) {
            verdict = new Verdict("finish", Wire.object());
        }
        String objection = is("finish") ? attempt.ledger.objection(false) : null;
        if (objection != null) {
            Link.LOG.warn("{} failed: {}", this, objection);
            verdict = new Verdict("fail", Wire.failure(objection, true));
        }
        if (!is("finish")) {
            attempt.ledger.abandon();
        }
    }

    /** Floors are published under a bundle's name. */
    @Override
    Boolean[] require(Connection connection, List<String> resources, String effect) throws SQLException {
        if (attempt instanceof BundledAttempt bundled) {
            super.require(connection, List.of(Wire.label(bundled.bundle().grant)), null);
        }
        return super.require(connection, resources, effect);
    }

    boolean isBundle() {
        return grant.has("count");
    }

    boolean hasDoneAll() {
        return isHeld() || attempt.ledger.has(Ledger.Fact.COMPLETE);
    }

    boolean is(String verb) {
        return verdict != null && verdict.verb.equals(verb);
    }

    /** Whether the lease ran out, and the handler has reported no progress within its timeout. */
    boolean hangs(long now) {
        return !isHeld() && attempt.isStalled(now);
    }

    private void call(Handler<Item, ?> handler) {
        var scope = new LeaseScope(this);
        try (scope) {
            client.tracing.inSpan(this, grant.path("traceparent").textValue(), handler);
        } catch (Rollback rollback) {
            Link.LOG.debug("{}", rollback.getMessage());
        } catch (Exception | Error error) {
            ReadOnly.leave(() -> client.database != null ? client.database : client.application.defaultDatabase(),
                    error);
            if (attempt.ledger.has(Ledger.Fact.COMPLETE)) {
                Link.LOG.warn("{} threw after its work had committed", this, error);
            } else {
                Link.LOG.warn("{} failed", this, error);
                verdict = new Verdict("fail", Wire.failure(error.toString(), true));
            }
        }
    }

    JsonNode toJson() {
        ObjectNode json = Wire.item(grant).setAll(verdict.data);
        return transferReport == null ? json : json.set("transfer", transferReport);
    }
}

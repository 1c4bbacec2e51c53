package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * An item of a pool. Returning from the handler finishes it, and an exception fails the attempt. The methods here
 * choose another ending, which is sent when the handler returns.
 */
public final class Item extends Lease {
    record Verdict(String verb, ObjectNode data) {}

    /** Set by the one thread that either starts the item or gives it back. */
    final AtomicBoolean isTaken = new AtomicBoolean();
    volatile Verdict verdict;

    Item(JsonNode grant, long asked, Terms terms) {
        super(grant, asked, terms);
    }

    /** Reports success, even if the lease has expired. The result is null or maps to a JSON object. */
    public void finish(Object result) {
        try {
            verdict = new Verdict("finish", Wire.payload("result", result));
        } catch (IllegalArgumentException error) {
            Link.LOG.error("{} has an invalid result: {}", this, error.getMessage());
            fail(error.getMessage(), false); // another attempt would repeat the work and end the same way
        }
    }

    /** Fails the attempt. Without {@code retry} the item is dead. */
    public void fail(String reason, boolean retry) {
        verdict = new Verdict("fail", Wire.failure(reason, retry));
    }

    /** Fails the attempt, with a delay that replaces the kind's backoff. */
    public void fail(String reason, Duration delay) {
        long delayMs = Wire.checkRange("delay in milliseconds", delay.toMillis(), 0, TimeUnit.DAYS.toMillis(30));
        verdict = new Verdict("fail", Wire.failure(reason, true).put("delay_ms", delayMs));
    }

    /** Returns the item to the pool without using an attempt. */
    public void release() {
        verdict = new Verdict("release", Wire.object());
    }

    void handle(Handler<Item, ?> handler) {
        if (!isHeld()) {
            release();
            return;
        }
        progressed = Link.now();
        try {
            handler.handle(this);
            // After a loss the handler may have returned early, so only an explicit finish counts.
            if (verdict == null && isHeld()) {
                finish(null);
            }
        } catch (Exception | Error error) {
            Link.LOG.warn("{} failed", this, error);
            fail(error.toString(), true);
        }
    }

    JsonNode toJson() {
        return Wire.item(grant).setAll(verdict.data);
    }
}

package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * An item of a pool. Returning from the handler finishes it, and an exception fails the attempt. The methods here
 * choose another ending, which is sent when the handler returns. After {@code once} has returned true, {@code fail}
 * and {@code release} also throw, to roll back its transaction if that is still open.
 */
public final class Item extends Lease {
    record Verdict(String verb, ObjectNode data) {}

    /** Set by the one thread that either starts the item or gives it back. */
    final AtomicBoolean isTaken = new AtomicBoolean();
    volatile Verdict verdict;
    private volatile boolean isRecorded;

    Item(JsonNode grant, long asked, Terms terms) {
        super(grant, asked, terms);
    }

    @Override
    public boolean once(Connection connection, String effect) throws SQLException {
        boolean isNew = super.once(connection, effect);
        if (isNew) {
            isRecorded = true;
        }
        return isNew;
    }

    /** Reports success, even if the lease has expired. The result is null or maps to a JSON object. */
    public void finish(Object result) {
        try {
            verdict = new Verdict("finish", Wire.payload("result", result));
        } catch (IllegalArgumentException error) {
            Link.LOG.error("{} has an invalid result: {}", this, error.getMessage());
            // Another attempt would repeat the work and end the same way.
            verdict = new Verdict("fail", Wire.failure(error.getMessage(), false));
        }
    }

    /** Fails the attempt. Without {@code retry} the item is dead. */
    public void fail(String reason, boolean retry) {
        giveUp("fail", Wire.failure(reason, retry));
    }

    /** Fails the attempt, with a delay that replaces the kind's backoff. */
    public void fail(String reason, Duration delay) {
        long delayMs = Wire.checkRange("delay in milliseconds", delay.toMillis(), 0, TimeUnit.DAYS.toMillis(30));
        giveUp("fail", Wire.failure(reason, true).put("delay_ms", delayMs));
    }

    /** Returns the item to the pool without using an attempt. */
    public void release() {
        giveUp("release", Wire.object());
    }

    private void giveUp(String verb, ObjectNode data) {
        verdict = new Verdict(verb, data);
        if (isRecorded) {
            throw new Rollback(name());
        }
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
        } catch (Rollback rollback) {
            Link.LOG.debug("{}", rollback.getMessage());
        } catch (Exception | Error error) {
            Link.LOG.warn("{} failed", this, error);
            verdict = new Verdict("fail", Wire.failure(error.toString(), true));
        }
    }

    JsonNode toJson() {
        return Wire.item(grant).setAll(verdict.data);
    }
}

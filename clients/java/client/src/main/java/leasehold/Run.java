package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;

/** A run in progress. Call {@link #finish} last in its try block: closing a run that has not ended fails it. */
public final class Run extends Lease implements AutoCloseable {
    private final Renewals<Run> renewals;
    private final boolean hasResources;
    private final boolean isRecurring;
    private final Set<String> unguarded = new ConcurrentSkipListSet<>();
    private volatile String step;

    Run(Renewals<Run> renewals, Command start, Terms terms, boolean hasResources, boolean isRecurring) {
        super(start.grant, start.firstSent, terms);
        this.renewals = renewals;
        this.hasResources = hasResources;
        this.isRecurring = isRecurring;
        note(start.result);
    }

    /** The covered resource types that no guard protects. */
    public Set<String> unguarded() {
        return Collections.unmodifiableSet(unguarded);
    }

    /** The last recorded step, which may be a predecessor's, or null. */
    public String step() {
        return step;
    }

    /** Records the kind's next step. */
    public void advance(String next) {
        check();
        call("advance", Wire.object().put("step", next), "advanced");
    }

    public void finish() {
        finish(null);
    }

    /** Reports success, even after an expiry. Throws BasisChangedException if guarded rows changed during the run. */
    public void finish(Object result) {
        JsonNode answer = end("finish", Wire.payload("result", result), "finished");
        if (answer.path("basis").asText().equals("changed") || hasResources && answer.has("original")) {
            throw new BasisChangedException(answer);
        }
    }

    /** Reports failure. With {@code retry} the generation stays open for another attempt. */
    public void fail(String reason, boolean retry) {
        end("fail", Wire.failure(reason, retry), "failed");
    }

    /** Returns the lease without an outcome. */
    public void release() {
        end("release", Wire.object(), "released");
    }

    /** For code that wraps work: unless the run has ended, fails it with the error, or finishes it if that is null. */
    public void complete(Throwable error) {
        if (isEnding) {
            return;
        }
        if (error == null) {
            check(); // the work may have stopped early because the lease was lost
            finish();
        } else if (isHeld()) {
            try {
                fail(error.toString(), !isRecurring);
            } catch (LeaseException second) {
                error.addSuppressed(second);
            }
        }
    }

    @Override
    public void close() {
        if (!isEnding) {
            check();
            Link.LOG.warn("{} was closed without finish() and has failed", this);
            fail("closed without finish()", !isRecurring);
        }
    }

    JsonNode call(String verb, ObjectNode data, String expected) {
        data.put("holder", holder()).setAll(Wire.credentials(grant));
        return note(renewals.link.call(kind(), verb, name(), data, expected));
    }

    private JsonNode note(JsonNode result) {
        result.path("unguarded").forEach(type -> unguarded.add(type.asText()));
        step = result.has("step") ? result.get("step").asText() : step;
        return result;
    }

    private JsonNode end(String verb, ObjectNode data, String expected) {
        boolean wasInterrupted = Thread.interrupted(); // interrupted work must still be able to end its run
        synchronized (renewals.link) {
            renewals.beginEnding(this);
            try {
                return call(verb, data, expected);
            } finally {
                renewals.remove(this);
                if (wasInterrupted) {
                    Thread.currentThread().interrupt();
                }
            }
        }
    }
}

package leasehold.internal.link;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import leasehold.RefusedException;
import leasehold.internal.text.Messages;

/** Sends a run's start, and queues until it is granted. Used under the link's monitor. */
public record Start(Link link, String kind, String name, ObjectNode data, long ttlMs, long until,
        Predicate<JsonNode> givesUp) {
    private static final long BUSY_MS = 2000; // how long a start that does not queue retries a locked row
    private static final long REPEAT_MAX_MS = 2000;
    /** Of the TTL: an older grant could be lost before its first renewal is answered. */
    private static final double STALE = 0.75;

    /** Hands the granted command to the taker. Null if the grant came late and there is time to queue again. */
    public <T> T obtain(boolean mayQueue, Function<Command, T> taker) {
        Deque<Command> starts = new ArrayDeque<>();
        long interval = Math.min(ttlMs / 6, REPEAT_MAX_MS);
        try {
            Command winner = queue(starts, interval);
            link.require(winner, () -> winner.grant != null, () -> isQueued(starts));
            link.await(() -> winner.is("granted"), interval); // only the result has `unguarded`
            long now = Link.now();
            if (now - winner.firstSent > STALE * ttlMs && now < until) {
                Link.LOG.warn(Messages.GRANT_LATE.of(kind, name));
                return null;
            }
            T taken = taker.apply(winner);
            winner.grant = null; // otherwise the link gives it back
            return taken;
        } finally {
            Command last = starts.peekLast();
            if (mayQueue && last != null && (last.result == null || last.is("waiting"))) {
                link.tell(kind, "leave", name, Wire.object());
            }
            starts.forEach(link::forget);
        }
    }

    /** A queued start is repeated, because the deadline counts from the start that the grant names. */
    private Command queue(Deque<Command> starts, long interval) {
        String said = "";
        while (granted(starts) == null) {
            if (starts.size() > 1) {
                link.forget(starts.removeFirst());
            }
            long left = until - Link.now();
            Command start = link.ask(kind, "start", name, data.put("wait_ms", left > 0 ? 3 * interval : 0));
            starts.add(start);
            link.require(start, () -> start.result != null, () -> isQueued(starts));
            if (granted(starts) != null) { // also an earlier start, whose grant this result names as the obstacle
                break;
            }
            if (left > 0 && (start.is("waiting") || start.is("held") || start.is("busy"))) {
                if (givesUp.test(start.result)) {
                    throw RefusedException.of(start.result.<ObjectNode>deepCopy().put("outcome", "held"));
                }
                if (!said.equals(obstacleOf(start))) {
                    said = obstacleOf(start);
                    Link.LOG.info("{}/{} waits for {}", kind, name, said);
                }
                link.await(() -> granted(starts) != null, Math.min(interval, left));
            } else if (start.is("busy") && !isLimit(start) && left > -BUSY_MS) {
                link.await(() -> false, Link.RETRY_MS);
            } else {
                throw RefusedException.of(start.result);
            }
        }
        return granted(starts);
    }

    private static String obstacleOf(Command start) {
        JsonNode other = start.result.path("held_by");
        return other.has("lease") ? Wire.label(other) + " of " + other.path("holder").asText()
                : isLimit(start) ? "its kind, which is " + start.result.path("reason").asText() : "a locked row";
    }

    private boolean isQueued(Deque<Command> starts) {
        return starts.size() > 1 && Link.now() < until;
    }

    /** An operator's limit on the kind, which does not pass in a moment as a row lock does. */
    private static boolean isLimit(Command start) {
        return Set.of("paused", "max_held").contains(start.result.path("reason").asText());
    }

    private static Command granted(Deque<Command> starts) {
        return starts.stream().filter(start -> start.grant != null || start.is("granted")).findFirst().orElse(null);
    }
}

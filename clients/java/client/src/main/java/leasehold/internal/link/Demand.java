package leasehold.internal.link;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.Map;
import leasehold.LeaseException;
import leasehold.RefusedException;

/** A worker's claims. Used under the link's monitor. */
public final class Demand {
    private static final int CLAIMS_KEPT = 4096; // a grant that names an older claim is released
    private static final long SILENCE_MS = 3600000; // the coordinator forgets a worker that is silent for 30 days
    private static final long GRACE_MS = 300; // grants are on another topic, so they may follow the last claim's result
    private static final long DELIVERY_MS = 1000; // A Kafka that works has taken a claim by then.

    private final Link link;
    private final String kind;
    private final long ttlMs;
    private final Map<Long, Command> claims = new HashMap<>();
    private long asked;
    private long granted;
    private long refresh;
    private long claimedAt;
    private long grantedWhenEmpty = -1;
    private long closedAt = Command.NEVER;
    private long waitedAt = Long.MIN_VALUE;
    private long unansweredSince = Command.NEVER;
    private boolean isClosing;

    public Demand(Link link, String kind, long ttlMs) {
        this.link = link;
        this.kind = kind;
        this.ttlMs = ttlMs;
    }

    public LeaseException error() {
        return claims.isEmpty() ? null : claims.get(refresh).error;
    }

    public boolean isClosed() {
        return asked == granted || Link.now() >= closedAt || error() != null || isClosing && isCutOff();
    }

    /** A closing worker does not wait for Kafka to come back. */
    private boolean isCutOff() {
        boolean isUndeliverable = claims.get(refresh).deliveries == 0 && Link.now() - claimedAt > DELIVERY_MS;
        return isUndeliverable && Link.now() - unansweredSince > Link.OVERDUE_MS;
    }

    /** When the coordinator last had no item for a claim. */
    public long waitedAt() {
        return waitedAt;
    }

    public void keepOpen(int room, long now) {
        long wanted = Math.max(asked, granted + room);
        if (wanted > asked || now - claimedAt >= (wanted > granted ? ttlMs / 6 : SILENCE_MS)) {
            asked = wanted;
            claim(ttlMs / 3);
        }
    }

    public void close() {
        isClosing = true;
        if (claims.values().stream().allMatch(claim -> claim.firstSent == Command.NEVER)) {
            asked = granted;
        }
        claim(0);
    }

    /** Keeps the link from waiting for a last claim that cannot be delivered. */
    public void abandon() {
        if (isClosing && isCutOff()) {
            link.forget(claims.get(refresh));
        }
    }

    /** Counts the grant and returns when its claim was sent. */
    public long take(JsonNode grant) {
        unansweredSince = Command.NEVER;
        granted = Math.min(granted + 1, asked);
        Command claim = claims.get(grant.path("refresh").asLong());
        return claim == null ? Long.MIN_VALUE : claim.firstSent;
    }

    private void claim(long waitMs) {
        if (!claims.isEmpty()) {
            link.forget(claims.get(refresh));
        }
        claimedAt = Link.now();
        unansweredSince = Math.min(unansweredSince, claimedAt);
        ObjectNode data = Wire.object().put("credit_total", asked).put("refresh", ++refresh)
                .put("wait_ms", waitMs).put("ttl_ms", ttlMs);
        Wire.flag(data, "bundles", true);
        Command claim = link.ask(kind, "claim", link.holder, data);
        claim.traceparent = link.claimTrace;
        claim.onResult = this::answered;
        claims.put(refresh, claim);
        claims.remove(refresh - CLAIMS_KEPT);
    }

    private void answered(Command claim) {
        unansweredSince = Command.NEVER;
        if (isClosing) {
            closedAt = Link.now() + GRACE_MS;
        } else if (claim.is("waiting")) {
            waitedAt = Link.now();
        } else if (claim.is("malformed")) {
            claim.error = RefusedException.of(claim.result);
            Link.LOG.error("claims are refused: {}", claim.error.getMessage());
        } else if (claim.is("empty") && grantedWhenEmpty == granted && granted < asked) {
            Link.LOG.warn("{} grants never arrived; claiming again", asked - granted);
            granted = asked;
        }
        grantedWhenEmpty = claim.is("empty") ? granted : -1;
        claim.result = null; // thousands of claims are kept
    }
}

package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.UUID;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/** A run or an item, as the in-process coordinator keeps it. */
final class LeaseRow {
    final String kind;
    final String name;
    final boolean isItem;
    final Set<String> resources = new LinkedHashSet<>();
    String state;
    String holder;
    long fence;
    UUID claimId;
    long generation = 1;
    int attempt;
    long grantedAt;
    long until;
    long readyAt;
    boolean hasLapsed;
    JsonNode payload;
    JsonNode result;
    String step;
    /** That of the last failure, or of an operator's close. */
    String code;
    /** Whether an operator has retried it since it was last finished. */
    boolean isReopened;
    /** What the grants of a transfer say about its retry, or null. */
    JsonNode remembered;
    /** The operators who have accepted a change for its next attempt, and dismissed its doubts. */
    String acceptedBy;
    String dismissedBy;
    /** These are the reports of late changes that an operator has dismissed. */
    String dismissedChanges = "";
    String traceparent;
    Basis earlier = Basis.NONE;
    Basis current = Basis.NONE;

    /** What attempts have left. The digest is null without a watched query. */
    record Basis(boolean exists, boolean hasChanged, boolean hasCommits, String digest) {
        static final Basis NONE = new Basis(false, false, false, null);

        Basis changed() {
            return new Basis(exists, exists, hasCommits, digest);
        }
    }

    LeaseRow(String kind, String name, boolean isItem) {
        this.kind = kind;
        this.name = name;
        this.isItem = isItem;
        reopen();
    }

    boolean is(String other) {
        return state.equals(other);
    }

    boolean isFinal() {
        return !is("free") && !is("ready") && !is("held");
    }

    void reopen() {
        state = isItem ? "ready" : "free";
    }

    void beginGeneration(long number) {
        generation = number;
        attempt = 0;
        step = null;
        remembered = "waiting".equals(code) ? remembered : null;
        code = null;
        isReopened = false;
        result = null;
        current = Basis.NONE;
        reopen();
    }

    /** Null if they have none in common. */
    String shared(Iterable<JsonNode> wanted) {
        for (JsonNode one : wanted) {
            String type = one.asText().split("/", 2)[0] + "/";
            for (String own : one.asText().equals(type + "*") ? resources : Set.of(one.asText())) {
                if (own.startsWith(type) && (resources.contains(own) || resources.contains(type + "*"))) {
                    return own;
                }
            }
        }
        return null;
    }

    ObjectNode describe() {
        ObjectNode fields = Wire.object().put("kind", kind).put("lease", name).put("state", state);
        if (is("held")) {
            fields.put("holder", holder).put("fence", fence).put("claim_id", claimId.toString());
            fields.put("until", Instant.now().plusMillis(until - Link.now()).toString());
        }
        return step == null ? fields : fields.put("step", step);
    }

    ObjectNode answer(String outcome) {
        return describe().put("outcome", outcome);
    }

    ObjectNode withBasis(ObjectNode record) {
        Wire.flag(record, "earlier_commits", earlier.hasCommits);
        return record.put("basis", current.hasChanged ? "changed" : "unchanged");
    }
}

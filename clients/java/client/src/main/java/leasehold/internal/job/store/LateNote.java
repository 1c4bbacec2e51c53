package leasehold.internal.job.store;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** What has happened to a period's input since its finish. Only this class knows the JSON's keys. Immutable. */
public final class LateNote {
    private final ObjectNode json;

    LateNote(JsonNode stored) {
        json = stored instanceof ObjectNode object ? object : Wire.object();
    }

    public boolean isEmpty() {
        return json.isEmpty();
    }

    /** Returns the latest change of each finding, unless an operator has dismissed it. */
    public List<Reason> unanswered() {
        return changes().stream().filter(change -> !json.path("answers").has(keyOf(change))).toList();
    }

    public boolean holdsRelease() {
        return json.path("holds").asBoolean() && !unanswered().isEmpty();
    }

    /** Returns the digests of the queries that the latest deployment has replaced. Another host may still run those. */
    public Map<String, String> formerDigests() {
        return StoredJson.membersOf(json.path("former"), JsonNode::asText);
    }

    public LateNote withChange(Reason change) {
        ObjectNode next = json.deepCopy();
        next.withObject("/changes").put(keyOf(change), Wire.reason(change.toString(), Wire.REASON_CHARACTERS));
        next.withObject("/answers").remove(keyOf(change));
        return new LateNote(next);
    }

    /** The actor is empty if an earlier client has left it unknown. A later change leaves the period corrected. */
    public LateNote withAnswer(Reason change, String actor) {
        ObjectNode next = json.deepCopy().put("corrected", true);
        next.withObject("/answers").put(keyOf(change), actor);
        return new LateNote(next);
    }

    public LateNote afterComparison(Map<String, String> formerDigests, boolean holdsOnChange) {
        ObjectNode next = json.deepCopy().put("holds", holdsOnChange);
        formerDigests.forEach(next.putObject("former")::put);
        return new LateNote(next);
    }

    /** A change that would hold the release needs a known answer, so an operator is asked again. */
    public LateNote beforeRelease() {
        ObjectNode next = json.deepCopy();
        for (Reason change : changes()) {
            if (json.path("holds").asBoolean() && json.path("answers").path(keyOf(change)).asText().isEmpty()) {
                next.withObject("/answers").remove(keyOf(change));
            }
        }
        return new LateNote(next);
    }

    public List<String> toWarnings() {
        List<String> warnings = new ArrayList<>();
        for (Reason change : changes()) {
            String actor = json.path("answers").path(keyOf(change)).asText();
            String warning = actor.isEmpty() ? Messages.CHANGE_UNANSWERED.of(change.text())
                    : Messages.CHANGE_ANSWERED.of(change.text(), actor);
            warnings.add(new Reason(warning, change.code()).toString());
        }
        return warnings;
    }

    ObjectNode toJson() {
        return json;
    }

    private List<Reason> changes() {
        return StoredJson.textsIn(json.path("changes")).stream().map(Reason::parse).toList();
    }

    private static String keyOf(Reason change) {
        return Objects.toString(change.code(), "");
    }
}

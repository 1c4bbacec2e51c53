package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.annotation.Nullable;
import leasehold.internal.link.Wire;

/** The coordinator refused a command and changed nothing. */
public class RefusedException extends LeaseException {
    private final JsonNode result;

    RefusedException(JsonNode result) {
        super(describe(result));
        this.result = result;
    }

    public String outcome() {
        return Wire.outcome(result);
    }

    /** A stable code, or null. */
    public @Nullable String reason() {
        return result.path("reason").textValue();
    }

    /** The coordinator's whole answer. */
    public JsonNode result() {
        return result;
    }

    public static LeaseException of(JsonNode result) {
        return switch (Wire.outcome(result)) {
            case "stale", "lapsed" -> new LeaseLostException(describe(result), null);
            case "held", "busy" -> new HeldException(result);
            case "final" -> new FinalException(result);
            default -> new RefusedException(result);
        };
    }

    /** A sentence, followed by the codes that the docs list. */
    private static String describe(JsonNode result) {
        String detail = result.has("detail") ? ": " + result.get("detail").asText() : "";
        String codes = Stream.of("reason", "field").filter(result::has)
                .map(key -> ", " + key + " " + result.get(key).asText()).collect(Collectors.joining());
        return Wire.label(result) + " " + predicate(result) + detail + " (" + Wire.outcome(result) + codes + ")";
    }

    private static String predicate(JsonNode result) {
        String reason = result.path("reason").asText();
        return switch (Wire.outcome(result)) {
            case "held" -> held(result, reason);
            case "busy" -> reason.equals("paused") ? "cannot start while its kind is paused"
                    : reason.equals("max_held") ? "cannot start while its kind holds as many leases as it may"
                    : "cannot go on while another transaction has locked one of its rows";
            case "final" -> "is already " + result.path("state").asText("over") + ", and only again reuses its name";
            case "stale" -> "was taken from this holder";
            case "lapsed" -> "has expired";
            case "unknown" -> reason.equals("not_guarded") ? "needs a guard that is missing or damaged"
                    : "does not exist, or names a resource that does not";
            case "out_of_step" -> "cannot take that step now";
            case "incomplete" -> "has not covered all of its resources";
            case "malformed" -> "was sent an invalid command";
            default -> "was refused";
        };
    }

    private static String held(JsonNode result, String reason) {
        JsonNode other = result.path("held_by");
        String until = other.has("until") ? " until " + other.get("until").asText() : "";
        if (reason.equals("min_hold")) {
            return "ran recently, and cannot run again" + (until.isEmpty() ? " yet" : until);
        }
        String holder = other.path("holder").asText("another holder");
        if (Wire.label(other).equals(Wire.label(result))) {
            return "is held by " + holder + until;
        }
        String run = other.has("lease") ? Wire.label(other) + " of " + holder : "another run";
        return "cannot have " + other.path("resource").asText("its resources") + ", which " + run + " holds" + until;
    }
}

package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.stream.Stream;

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
    public String reason() {
        return result.path("reason").textValue();
    }

    /** The coordinator's whole answer. */
    public JsonNode result() {
        return result;
    }

    static LeaseException of(JsonNode result) {
        return switch (Wire.outcome(result)) {
            case "stale", "lapsed" -> new LeaseLostException(describe(result), null);
            case "held", "busy" -> new HeldException(result);
            case "final" -> new FinalException(result);
            default -> new RefusedException(result);
        };
    }

    private static String describe(JsonNode result) {
        var text = new StringBuilder(Wire.label(result) + ": " + Wire.outcome(result));
        Stream.of("state", "reason", "field", "detail").filter(result::has)
                .forEach(key -> text.append(", " + key + " " + result.get(key).asText()));
        result.path("held_by").properties()
                .forEach(field -> text.append(", " + field.getKey() + " " + field.getValue().asText()));
        return text.toString();
    }
}

package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import leasehold.annotation.Nullable;
import leasehold.internal.link.Wire;

/** Guarded or watched rows changed: the run finished all the same, or its commit or a later attempt was refused. */
public final class BasisChangedException extends LeaseException {
    private final JsonNode result;

    public BasisChangedException(JsonNode result) {
        super(Wire.label(result) + " finished, but its rows " + switch (result.path("basis").asText()) {
            case "changed" -> "changed";
            case "unknown" -> "may have changed: its database could not tell";
            default -> "may have changed: the result was lost";
        });
        this.result = result;
    }

    public BasisChangedException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
        result = Wire.object();
    }

    /** Whether the run is finished for good. Otherwise it was stopped in time, and can be started again. */
    public boolean hasFinished() {
        return !result.isEmpty();
    }

    /** The edits, oldest first, if the coordinator recorded them and its result arrived. */
    public JsonNode changes() {
        return result.path("changes");
    }
}

package leasehold;

import com.fasterxml.jackson.databind.JsonNode;

/** The run finished, but guarded rows changed under it. */
public final class BasisChangedException extends LeaseException {
    private final JsonNode result;

    BasisChangedException(JsonNode result) {
        super(Wire.label(result) + " finished, but its rows "
                + (result.has("basis") ? "changed" : "may have changed: the result was lost"));
        this.result = result;
    }

    /** The edits, oldest first. Empty if the result was lost. */
    public JsonNode changes() {
        return result.path("changes");
    }
}

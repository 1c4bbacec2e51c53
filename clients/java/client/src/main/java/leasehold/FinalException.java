package leasehold;

import com.fasterxml.jackson.databind.JsonNode;

/** The name has ended. Set {@code again} to use it again. */
public final class FinalException extends RefusedException {
    FinalException(JsonNode result) {
        super(result);
    }
}

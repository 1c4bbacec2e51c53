package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import org.jspecify.annotations.NullMarked;

/** The name has ended. Set {@code again} to use it again. */
@NullMarked
public final class FinalException extends RefusedException {
    FinalException(JsonNode result) {
        super(result);
    }
}

package leasehold;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** The base class. Thrown itself for a missing topic, a missing ACL, an interrupt or a closed client. */
@NullMarked
public class LeaseException extends RuntimeException {
    public LeaseException(@Nullable String message) {
        super(message);
    }

    public LeaseException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}

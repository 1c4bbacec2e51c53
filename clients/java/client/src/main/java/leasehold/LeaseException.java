package leasehold;

import leasehold.annotation.Nullable;

/** The base class. Thrown itself for a missing topic, a missing ACL, an interrupt or a closed client. */
public class LeaseException extends RuntimeException {
    public LeaseException(@Nullable String message) {
        super(message);
    }

    public LeaseException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}

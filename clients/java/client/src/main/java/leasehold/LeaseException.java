package leasehold;

import java.util.Optional;
import leasehold.annotation.Nullable;
import leasehold.internal.text.Reason;

/** The base class. Thrown itself for a missing topic, a missing ACL, an interrupt or a closed client. */
public class LeaseException extends RuntimeException {
    public LeaseException(@Nullable String message) {
        super(message);
    }

    public LeaseException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** The code of its cause, if it has one. {@code leasectl explain} takes it. */
    public Optional<String> finding() {
        return Optional.ofNullable(getMessage()).map(Reason::parse).map(Reason::code);
    }
}

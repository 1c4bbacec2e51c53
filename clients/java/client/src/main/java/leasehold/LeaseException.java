package leasehold;

import java.util.Optional;
import leasehold.annotation.Nullable;
import leasehold.internal.text.Reason;

/** The base class. Thrown itself for a missing topic, a missing ACL, an interrupt or a closed client. */
public class LeaseException extends RuntimeException {
    /** This is the latest release's value, so that its serialized exceptions load. */
    private static final long serialVersionUID = -6821696299215146825L;

    private @Nullable String finding;

    public LeaseException(@Nullable String message) {
        super(message);
    }

    public LeaseException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** The code of its cause, if it has one. {@code leasectl explain} takes it. */
    public Optional<String> finding() {
        return Optional.ofNullable(finding);
    }

    /** For framework integrations. It is internal, as its parameter is, and may change in any release. */
    public void initFinding(Reason reason) {
        finding = reason.code();
    }
}

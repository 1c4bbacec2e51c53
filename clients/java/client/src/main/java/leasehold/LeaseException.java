package leasehold;

/** The base class. Thrown itself for a missing topic, a missing ACL, an interrupt or a closed client. */
public class LeaseException extends RuntimeException {
    public LeaseException(String message) {
        super(message);
    }

    public LeaseException(String message, Throwable cause) {
        super(message, cause);
    }
}

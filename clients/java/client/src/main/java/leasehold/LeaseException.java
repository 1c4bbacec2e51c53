package leasehold;

/** The base class. Thrown itself for a missing topic, a missing ACL, an interrupt or a closed client. */
public class LeaseException extends RuntimeException {
    LeaseException(String message) {
        super(message);
    }

    LeaseException(String message, Throwable cause) {
        super(message, cause);
    }
}
